//! [`v1::hub`] for the released types.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use crate::extended::PackageSet;
pub use crate::v1::hub::{
    CLUSTER_FINALIZER, KEEP_PACKAGES, Key, MemberObject, ObjectKind, Objects, Step, Wanted,
};
use crate::{Cluster, v1};

/// Every set of a hub, by name.
#[deprecated(note = "use `v1::hub::Sets`")]
pub type Sets = BTreeMap<String, Set>;

/// A PackageSet with its selectors parsed and its objects indexed.
#[derive(Clone, Debug)]
#[deprecated(note = "use `v1::hub::Set`")]
pub struct Set {
    set: v1::hub::Set,
    object: PackageSet,
}

impl Borrow<v1::hub::Set> for Set {
    fn borrow(&self) -> &v1::hub::Set {
        &self.set
    }
}

impl Set {
    /// Prepares a set. An invalid one has a [`problem`](Self::problem).
    pub fn new(object: PackageSet) -> Self {
        Self {
            set: v1::hub::Set::new(object.clone().into()),
            object,
        }
    }

    /// Marks the set as invalid.
    #[must_use]
    pub fn with_problem(mut self, problem: String) -> Self {
        self.set = self.set.with_problem(problem);
        self
    }

    /// The PackageSet.
    pub fn object(&self) -> &PackageSet {
        &self.object
    }

    /// Its name.
    pub fn name(&self) -> &str {
        self.set.name()
    }

    /// The ID of its current change.
    pub fn change(&self) -> &str {
        self.set.change()
    }

    /// The objects it wants on each cluster that it selects.
    pub fn wanted(&self) -> &BTreeMap<Key, Wanted> {
        self.set.wanted()
    }

    /// Why the set is invalid. An invalid set keeps what it has and changes nothing until it is fixed or deleted.
    pub fn problem(&self) -> Option<&str> {
        self.set.problem()
    }

    /// Whether it is being deleted.
    pub fn is_deleting(&self) -> bool {
        self.set.is_deleting()
    }

    /// The clusters that the status names. A set writes to a cluster only once it is recorded here.
    pub fn recorded(&self) -> impl Iterator<Item = &str> {
        self.set.recorded()
    }

    /// Whether the selector matches the cluster and neither is being deleted.
    pub fn selects(&self, cluster: &Cluster) -> bool {
        self.set.selects(&cluster.clone().into())
    }

    /// Whether the canary selector matches the cluster.
    pub fn is_canary(&self, cluster: &Cluster) -> bool {
        self.set.is_canary(&cluster.clone().into())
    }

    /// Whether the object belongs to this set and has its current change.
    pub fn has_marked(&self, object: &MemberObject) -> bool {
        self.set.has_marked(object)
    }

    /// The step for each object that the set wants or owns on a cluster. `sets` includes this set.
    ///
    /// Wanted repositories come first, then wanted packages, unwanted packages and unwanted repositories.
    pub fn steps<'a>(
        &'a self,
        sets: &'a Sets,
        cluster: &Cluster,
        objects: &'a Objects,
    ) -> Vec<(&'a Key, Step<'a>)> {
        self.set.steps_among(sets, &cluster.clone().into(), objects)
    }
}
