//! A PackageSet, compared with the objects of a member.

use std::borrow::{Borrow, Cow};
use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::ResourceExt;
use kube::core::{Selector, SelectorExt};
use serde_json::{Value, json};

use super::object::{Key, MemberObject, ObjectKind, Objects};
use super::variables;
use crate::Digest;
use crate::v1::{Cluster, PackageSet};

/// The name of a set is the value of a label.
const MAX_NAME: usize = 63;

/// Every set of a hub, by name.
pub type Sets = BTreeMap<String, Set>;

/// An object as a set wants it.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Wanted {
    /// Its spec.
    pub spec: Value,
    /// The [`MemberObject::digest`] of an object with that spec.
    pub digest: Option<Digest>,
}

/// What a set has to do to one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Step<'a> {
    /// Nothing: it is as the set wants it.
    Keep,
    /// Create it.
    Create,
    /// Change its spec.
    Update,
    /// Mark it with the current change; its spec stays.
    Mark,
    /// Take it from this set, which no longer wants it.
    TakeOver(&'a str),
    /// Give it to this set, which wants it.
    HandOver(&'a str),
    /// Delete it.
    Delete,
    /// Wait until it is gone.
    Terminating,
    /// Leave it alone: it belongs to this other set, or was made by hand.
    Conflict(Option<&'a str>),
    /// Leave it alone: its values name this property of the cluster, which is not set.
    Unset(&'a str),
}

/// A PackageSet with its selectors parsed and its objects indexed.
#[derive(Clone, Debug)]
pub struct Set {
    object: PackageSet,
    change: String,
    wanted: BTreeMap<Key, Wanted>,
    /// The selectors of clusters and of canaries.
    selectors: Result<[Option<Selector>; 2], String>,
}

impl Set {
    /// Prepares a set. An invalid one has a [`problem`](Self::problem).
    pub fn new(object: PackageSet) -> Self {
        let spec = &object.spec;
        let repositories = spec
            .repositories
            .iter()
            .map(|entry| (ObjectKind::Repository, &entry.name, json!(entry.spec)));
        let packages = spec.packages.iter().map(|entry| {
            (
                ObjectKind::Package,
                &entry.name,
                json!(entry.spec.clone().unwrap_or_default()),
            )
        });
        let wanted = repositories
            .chain(packages)
            .map(|(kind, name, spec)| {
                (
                    kind.key(name),
                    Wanted {
                        digest: kind.digest(&spec),
                        spec,
                    },
                )
            })
            .collect();
        let (change, selectors) = match spec.change() {
            Ok(change) => (change, selectors(&object)),
            Err(error) => (String::new(), Err(error.to_string())),
        };
        Self {
            object,
            change,
            wanted,
            selectors,
        }
    }

    /// Marks the set as invalid.
    #[must_use]
    pub fn with_problem(mut self, problem: String) -> Self {
        self.selectors = Err(problem);
        self
    }

    /// The PackageSet.
    pub fn object(&self) -> &PackageSet {
        &self.object
    }

    /// Its name.
    pub fn name(&self) -> &str {
        self.object.metadata.name.as_deref().unwrap_or_default()
    }

    /// The ID of its current change.
    pub fn change(&self) -> &str {
        &self.change
    }

    /// The objects it wants on each cluster that it selects.
    pub fn wanted(&self) -> &BTreeMap<Key, Wanted> {
        &self.wanted
    }

    /// An object as the set wants it on one cluster: with that cluster's values, and unless the cluster is a canary,
    /// pinned to the source that the canaries have passed. `None` if the set does not want it.
    ///
    /// # Errors
    /// A variable that has no value on this cluster.
    pub fn wanted_on(&self, key: &Key, cluster: &Cluster) -> Result<Option<Cow<'_, Wanted>>, &str> {
        let Some(wanted) = self.wanted.get(key) else {
            return Ok(None);
        };
        let status = self
            .object
            .status
            .as_ref()
            .filter(|status| status.change == self.change);
        let approved = status
            .and_then(|status| status.approved.get(&key.name))
            .filter(|_| {
                key.kind == ObjectKind::Package
                    && wanted.spec["digest"].is_null()
                    && !self.is_canary(cluster)
            });
        let components = wanted.spec["components"].as_object().into_iter().flatten();
        let mut varying = components
            .filter(|(_, own)| variables::occur_in(&own["values"]))
            .peekable();
        if approved.is_none() && varying.peek().is_none() {
            return Ok(Some(Cow::Borrowed(wanted)));
        }
        let mut spec = wanted.spec.clone();
        for (name, own) in varying {
            spec["components"][name]["values"] = variables::substitute(&own["values"], cluster)?;
        }
        if let Some(digest) = approved {
            spec["digest"] = digest.as_str().into();
        }
        let digest = key.kind.digest(&spec);
        Ok(Some(Cow::Owned(Wanted { spec, digest })))
    }

    /// The number of its current change.
    pub fn sequence(&self) -> i64 {
        self.object
            .status
            .as_ref()
            .map_or(0, |status| status.sequence)
    }

    /// The objects of a member that the set would change although this hub, as it is now, did not write them: another
    /// hub did, a set that is gone, or a later change. `hub` is this hub's identity.
    pub fn foreign<'a>(
        &'a self,
        hub: Option<&'a str>,
        sets: &'a Sets,
        objects: &'a Objects,
    ) -> impl Iterator<Item = (&'a Key, &'a MemberObject)> {
        let taken_over_at = self
            .object
            .status
            .as_ref()
            .map_or(0, |status| status.taken_over_at);
        objects.iter().filter(move |(key, object)| {
            let Some(owner) = object
                .owner
                .as_deref()
                .filter(|owner| *owner == self.name() || self.wanted.contains_key(key))
            else {
                return false;
            };
            let is_of_others = object.hub.as_deref().is_some_and(|writer| {
                hub.is_some_and(|hub| hub != writer) || !sets.contains_key(owner)
            });
            if is_of_others {
                object.sequence >= taken_over_at
            } else {
                owner == self.name() && object.sequence > self.sequence()
            }
        })
    }

    /// Why the set is invalid. An invalid set keeps what it has and changes nothing until it is fixed or deleted.
    pub fn problem(&self) -> Option<&str> {
        self.selectors
            .as_ref()
            .err()
            .filter(|_| !self.is_deleting())
            .map(String::as_str)
    }

    /// Whether it is being deleted.
    pub fn is_deleting(&self) -> bool {
        self.object.metadata.deletion_timestamp.is_some()
    }

    /// Whether the selector matches the cluster and neither is being deleted.
    pub fn selects(&self, cluster: &Cluster) -> bool {
        let matches = |[selector, _]: &[Option<Selector>; 2]| {
            selector
                .as_ref()
                .is_none_or(|selector| selector.matches(cluster.labels()))
        };
        !self.is_deleting()
            && cluster.metadata.deletion_timestamp.is_none()
            && self.selectors.as_ref().is_ok_and(matches)
    }

    /// Whether the canary selector matches the cluster.
    pub fn is_canary(&self, cluster: &Cluster) -> bool {
        matches!(&self.selectors, Ok([_, Some(canary)]) if canary.matches(cluster.labels()))
    }

    /// The clusters that the status names. A set writes to a cluster only once it is recorded here.
    pub fn recorded(&self) -> impl Iterator<Item = &str> {
        let names = self.object.status.iter().flat_map(|status| {
            status
                .clusters
                .iter()
                .map(|row| &row.name)
                .chain(&status.pending_cleanup)
        });
        names.map(String::as_str)
    }

    /// Whether the object belongs to this set and has its current change.
    pub fn has_marked(&self, object: &MemberObject) -> bool {
        !object.terminating
            && object.owner.as_deref() == Some(self.name())
            && object.change.as_deref() == Some(self.change())
            && object.sequence == self.sequence()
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
        self.steps_among(sets, cluster, objects)
    }

    pub(crate) fn steps_among<'a>(
        &'a self,
        sets: &'a BTreeMap<String, impl Borrow<Set>>,
        cluster: &Cluster,
        objects: &'a Objects,
    ) -> Vec<(&'a Key, Step<'a>)> {
        if self.problem().is_some() {
            return Vec::new();
        }
        let selected = self.selects(cluster);
        let wants = |set: &Set, key| set.wanted.contains_key(key) && set.selects(cluster);
        let keeps = |owner: &str, key| {
            sets.get(owner)
                .map(Borrow::<Set>::borrow)
                .is_some_and(|set| set.problem().is_some() || wants(set, key))
        };
        let wanted = self.wanted.keys().filter(|_| selected).map(|key| {
            let digest = match self.wanted_on(key, cluster) {
                Ok(wanted) => wanted.and_then(|wanted| wanted.digest.clone()),
                Err(variable) => return (key, Step::Unset(variable)),
            };
            // Sets share a Repository that they list alike.
            let is_shared = |other: Option<&Digest>| {
                key.kind == ObjectKind::Repository && other == digest.as_ref()
            };
            let Some(object) = objects.get(key) else {
                let differs = |set: &Set| {
                    set.name() == self.name()
                        || !is_shared(
                            set.wanted
                                .get(key)
                                .and_then(|wanted| wanted.digest.as_ref()),
                        )
                };
                let rival = oldest(sets, |set| wants(set, key) && differs(set))
                    .filter(|first| *first != self.name());
                return (
                    key,
                    rival.map_or(Step::Create, |rival| Step::Conflict(Some(rival))),
                );
            };
            let step = match object.owner.as_deref() {
                None => Step::Conflict(None),
                _ if object.terminating => Step::Terminating,
                Some(owner) if owner != self.name() && keeps(owner, key) => {
                    if is_shared(object.digest.as_ref()) {
                        Step::Keep
                    } else {
                        Step::Conflict(Some(owner))
                    }
                }
                Some(owner) if owner != self.name() => Step::TakeOver(owner),
                _ if object.digest != digest => Step::Update,
                _ if self.has_marked(object) => Step::Keep,
                _ => Step::Mark,
            };
            (key, step)
        });
        let owned = objects
            .iter()
            .rev()
            .filter(|(_, object)| object.owner.as_deref() == Some(self.name()));
        let unwanted = owned
            .filter(|(key, _)| !(selected && self.wanted.contains_key(key)))
            .map(|(key, object)| {
                // An invalid set that lists the object may turn out to want it here.
                let heir = oldest(sets, |set| {
                    set.wanted.contains_key(key) && keeps(set.name(), key)
                });
                (
                    key,
                    if object.terminating {
                        Step::Terminating
                    } else {
                        heir.map_or(Step::Delete, Step::HandOver)
                    },
                )
            });
        wanted.chain(unwanted).collect()
    }
}

/// Of several sets that want one object, the oldest gets it. A set that is only planned is the youngest.
fn oldest(sets: &BTreeMap<String, impl Borrow<Set>>, wants: impl Fn(&Set) -> bool) -> Option<&str> {
    let age = |set: &&Set| {
        (
            set.object.creation_timestamp().is_none(),
            set.object.creation_timestamp(),
        )
    };
    sets.values()
        .map(Borrow::<Set>::borrow)
        .filter(|set| wants(set))
        .min_by_key(age)
        .map(Set::name)
}

fn selectors(set: &PackageSet) -> Result<[Option<Selector>; 2], String> {
    if set.name_any().len() > MAX_NAME {
        return Err(format!(
            "metadata.name: at most {MAX_NAME} characters, since it is used as a label value"
        ));
    }
    let parse = |field: &str, selector: Option<&LabelSelector>| {
        let mut expressions = selector
            .into_iter()
            .flat_map(|selector| selector.match_expressions.iter().flatten());
        if expressions.any(|expression| {
            expression.operator.ends_with("In")
                && expression.values.as_ref().is_none_or(Vec::is_empty)
        }) {
            return Err(format!("{field}: the operators In and NotIn need values"));
        }
        selector
            .cloned()
            .map(Selector::try_from)
            .transpose()
            .map_err(|_| format!("{field}: the operator must be In, NotIn, Exists or DoesNotExist"))
    };
    let canary = set
        .spec
        .rollout
        .as_ref()
        .and_then(|rollout| rollout.canary.as_ref());
    Ok([
        parse("spec.clusterSelector", set.spec.cluster_selector.as_ref())?,
        parse("spec.rollout.canary", canary)?,
    ])
}
