//! Claims, releases and deletes CRDs. Every write is conditional on the resource version that was read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, PartialObjectMeta, Patch, PatchParams, Preconditions};
use kube::{Api, ResourceExt};
use kubepkg_api::{CrdPolicy, keys};
use kubepkg_backend::{Phase, Placement};
use serde_json::{Value, json};

use super::super::desired::is_requested;
use super::super::observed::Observed;
use super::super::report::Settled;
use super::super::{Context, Error, MANAGER};
use super::graph::Link;
use super::ownership;

/// Annotation of a kept CRD: the package that owned it last. Any package that lists the CRD may take it.
const RELEASED_BY: &str = "kubepkg.dev/released-by";
/// Annotation of an owned CRD: the API group of its owner.
const OWNER_GROUP: &str = "kubepkg.dev/owner-group";
const KIND: &str = "CustomResourceDefinition";
const CONCURRENT_READS: usize = 8;

pub(super) type Crd = PartialObjectMeta<CustomResourceDefinition>;

pub(super) fn owner(crd: &Crd) -> Option<&str> {
    crd.annotations().get(keys::OWNED_BY).map(String::as_str)
}

/// The Helm release that rendered the CRD.
fn release(crd: &Crd) -> Option<Placement> {
    let annotation = |key: &str| crd.annotations().get(key).cloned();
    Some(Placement {
        namespace: annotation("meta.helm.sh/release-namespace")?,
        release: annotation("meta.helm.sh/release-name")?,
    })
}

/// The report while a CRD is terminating.
pub(super) fn terminating(crd: &str, alternative: &str) -> Settled {
    let message = format!(
        "waiting for CRD {crd} to be deleted; if it stays Terminating, remove the finalizers of its objects{alternative}"
    );
    Settled::progressing(message, Duration::from_secs(15))
}

/// CRD operations on behalf of one package.
pub(super) struct Crds<'a> {
    ctx: &'a Context,
    observed: &'a Observed,
    package: String,
    api: Api<CustomResourceDefinition>,
}

impl<'a> Crds<'a> {
    pub(super) fn new(ctx: &'a Context, observed: &'a Observed) -> Self {
        Self {
            ctx,
            observed,
            package: observed.package.name_any(),
            api: Api::all(ctx.client.clone()),
        }
    }

    /// The metadata of those among `names` that exist.
    pub(super) async fn read(&self, names: Vec<String>) -> Result<BTreeMap<String, Crd>, Error> {
        let reads = stream::iter(names).map(|name| async move {
            self.api
                .get_metadata_opt(&name)
                .await
                .map_err(|error| Error::api("reading", KIND, &name, error))
        });
        let found: Vec<_> = reads.buffered(CONCURRENT_READS).try_collect().await?;
        Ok(found
            .into_iter()
            .flatten()
            .map(|crd| (crd.name_any(), self.qualified(crd)))
            .collect())
    }

    /// Operators for two API groups can share a cluster. An owner in the other group is not our package of the same name.
    fn qualified(&self, mut crd: Crd) -> Crd {
        if let Some((owner, group)) = owner(&crd).zip(crd.annotations().get(OWNER_GROUP))
            && group != self.ctx.group.as_str()
        {
            let owner = format!("{owner} of {group}");
            crd.annotations_mut()
                .insert(keys::OWNED_BY.to_owned(), owner);
        }
        crd
    }

    /// Takes a CRD that [`ownership::check`] allows, before a revision. One that something else installed is left alone.
    pub(super) async fn take(&self, crd: &Crd) -> Result<(), Error> {
        match owner(crd) {
            Some(owner) if owner == self.package => Ok(()),
            None if !self.is_adoptable(crd).await => Ok(()),
            // The previous owner's release must not delete it.
            _ => {
                self.claim(crd, json!({ keys::HELM_RESOURCE_POLICY: keys::HELM_KEEP }))
                    .await
            }
        }
    }

    /// Whether a release of `package` rendered the CRD, even one that never became ready.
    async fn is_rendered_by(&self, package: &str, crd: &Crd) -> bool {
        let Some(at) = release(crd) else {
            return false;
        };
        let state = self
            .ctx
            .backend
            .status(kubepkg_backend::v2::ReleaseRequest::new(package, &at))
            .await
            .map(|release| release.state);
        state.is_ok_and(|state| !matches!(state.phase, Phase::Absent | Phase::Foreign))
    }

    async fn is_adoptable(&self, crd: &Crd) -> bool {
        if crd.annotations().contains_key(RELEASED_BY)
            || is_requested(&self.observed.package, keys::ADOPT)
        {
            return true;
        }
        // A package installed it, and its revision ended before the CRD was annotated.
        let listers: Vec<String> = self.ctx.relations.with(|graph| {
            graph
                .linked(Link::ListsCrd, &crd.name_any())
                .iter()
                .map(|node| node.name().to_owned())
                .collect()
        });
        for package in listers {
            if self.is_rendered_by(&package, crd).await {
                return true;
            }
        }
        // Charts set the keep annotation too, so it means "kept" only once the release is gone.
        let is_kept = crd
            .annotations()
            .get(keys::HELM_RESOURCE_POLICY)
            .is_some_and(|policy| policy == keys::HELM_KEEP);
        let Some(at) = release(crd).filter(|_| is_kept) else {
            return false;
        };
        self.ctx
            .backend
            .status(kubepkg_backend::v2::ReleaseRequest::new(&self.package, &at))
            .await
            .map(|release| release.state)
            .is_ok_and(|state| state.phase == Phase::Absent)
    }

    /// Annotates the unowned CRDs that the newest revision lists, once that has finished.
    pub(super) async fn claim_installed(&self) -> Result<(), Error> {
        let Some(newest) = self.observed.latest().filter(|r| !r.is_in_flight()) else {
            return Ok(());
        };
        let names =
            self.ctx.relations.with(|graph| {
                let node = graph.node(&self.package)?;
                // At rest the watch reports a CRD that appears; right after a revision it may lag.
                let at_rest =
                    node.is_ready()
                        && self.observed.package.status.as_ref().is_some_and(|s| {
                            u64::try_from(s.current_revision) == Ok(newest.number)
                        });
                let listed = node.installed().last()?.crds.iter();
                let unowned =
                    listed.filter(|crd| graph.crds.get(*crd).map_or(!at_rest, Option::is_none));
                Some(unowned.cloned().collect())
            });
        for (name, crd) in self.read(names.unwrap_or_default()).await? {
            let contested = self
                .ctx
                .relations
                .with(|graph| ownership::check(graph, &self.package, &name, None).is_some());
            if owner(&crd).is_none()
                && ((newest.is_good() && !contested)
                    || self.is_rendered_by(&self.package, &crd).await)
            {
                self.claim(&crd, json!({})).await?;
            }
        }
        Ok(())
    }

    /// Keeps and releases the package's CRDs that `listed` lacks.
    ///
    /// With `crdPolicy: Delete`, only those that it has stopped listing and another package lists.
    pub(super) async fn release_except(&self, listed: &[String]) -> Result<(), Error> {
        let mut names = self.candidates();
        names.retain(|crd| !listed.contains(crd));
        if self.observed.package.spec.crd_policy() == CrdPolicy::Delete {
            self.ctx.relations.with(|graph| {
                names.retain(|crd| {
                    graph
                        .linked(Link::ListsCrd, crd)
                        .iter()
                        .any(|node| node.name() != self.package)
                });
            });
        }
        for crd in self.read(names).await?.values() {
            let is_own = match owner(crd) {
                Some(owner) => owner == self.package,
                None => {
                    !crd.annotations().contains_key(RELEASED_BY)
                        && self.is_rendered_by(&self.package, crd).await
                }
            };
            if is_own {
                let kept = json!({ keys::OWNED_BY: null, OWNER_GROUP: null, RELEASED_BY: self.package, keys::HELM_RESOURCE_POLICY: keys::HELM_KEEP });
                self.annotate("releasing", crd, kept).await?;
            }
        }
        Ok(())
    }

    /// Deletes the package's CRDs. Returns the report to wait with while one of them remains.
    pub(super) async fn delete(&self) -> Result<Option<Settled>, Error> {
        let mut owned = self.read(self.candidates()).await?;
        owned.retain(|_, crd| owner(crd) == Some(&self.package));
        for (name, crd) in &owned {
            if crd.metadata.deletion_timestamp.is_none() {
                let unchanged = Preconditions {
                    resource_version: crd.resource_version(),
                    uid: crd.uid(),
                };
                let deleted = self
                    .api
                    .delete(name, &DeleteParams::default().preconditions(unchanged))
                    .await;
                deleted.map_err(|error| Error::api("deleting", KIND, name, error))?;
            }
        }
        Ok(owned
            .keys()
            .next()
            .map(|crd| terminating(crd, ", or set spec.crdPolicy to Retain to stop waiting")))
    }

    /// The CRDs that the package may own.
    fn candidates(&self) -> Vec<String> {
        self.ctx.relations.with(|graph| {
            let declared = graph
                .node(&self.package)
                .into_iter()
                .flat_map(|node| node.installed().chain(node.chosen()));
            let mut names: BTreeSet<&String> =
                declared.flat_map(|declared| &declared.crds).collect();
            names.extend(
                graph
                    .crds
                    .iter()
                    .filter(|(_, owner)| owner.as_ref() == Some(&self.package))
                    .map(|(crd, _)| crd),
            );
            names.into_iter().cloned().collect()
        })
    }

    async fn claim(&self, crd: &Crd, mut annotations: Value) -> Result<(), Error> {
        annotations[keys::OWNED_BY] = json!(self.package);
        annotations[OWNER_GROUP] = json!(self.ctx.group.as_str());
        annotations[RELEASED_BY] = Value::Null;
        self.annotate("claiming", crd, annotations).await
    }

    async fn annotate(
        &self,
        doing: &'static str,
        crd: &Crd,
        annotations: Value,
    ) -> Result<(), Error> {
        let name = crd.name_any();
        let patch = json!({ "metadata": { "resourceVersion": crd.resource_version(), "annotations": annotations } });
        let params = PatchParams {
            field_manager: Some(MANAGER.to_owned()),
            ..PatchParams::default()
        };
        let patched = self
            .api
            .patch_metadata(&name, &params, &Patch::Merge(patch))
            .await;
        patched
            .map(drop)
            .map_err(|error| Error::api(doing, KIND, &name, error))
    }
}
