//! What an adoption would take, and from whom.

use std::collections::BTreeSet;

use kubepkg_api::{chain, keys};
use kubepkg_backend::{ObjectAction, ObjectChange};
use kubepkg_helm::{
    Helm, HelmOptions, ObjectId, RELEASE_NAME_ANNOTATION, RELEASE_NAMESPACE_ANNOTATION,
    ReleaseStatus,
};
use serde_json::Value;

use super::{Adoption, Placement, refusal};
use crate::error::ClientError;
use crate::install::Installer;
use crate::owner;

impl Installer {
    /// Checks the objects that an adoption writes, as [`Previewer::diff`](crate::Previewer::diff) lists them. Returns
    /// warnings about pods that restart, and about Flux or Argo CD managing the objects.
    ///
    /// # Errors
    /// [`ClientError::Adopt`] if an object belongs to a live release that is not adopted.
    pub async fn check_adoption(
        &self,
        adoption: &Adoption,
        changes: &[ObjectChange],
    ) -> Result<Vec<String>, ClientError> {
        let helm = Helm::new(self.cluster.client(), HelmOptions::default());
        let package = adoption.proposal.packages().first();
        let package = package.map(|it| it.name.as_str()).unwrap_or_default();
        let places: Vec<_> = adoption.components.iter().map(|it| &it.placement).collect();
        let (mut warnings, mut taken) = (Vec::new(), Vec::new());
        for change in changes
            .iter()
            .filter(|it| it.action == ObjectAction::Update)
        {
            let id = ObjectId::new(&change.group, &change.kind, &change.namespace, &change.name);
            if change.restarts_pods() {
                warnings.push(format!("the pods of {id} will restart"));
            }
            let Ok(Some(live)) = helm.cluster().read(&id).await else {
                continue;
            };
            let annotation = |key: &str| live["metadata"]["annotations"][key].as_str();
            if let Some((namespace, release)) =
                annotation(RELEASE_NAMESPACE_ANNOTATION).zip(annotation(RELEASE_NAME_ANNOTATION))
                && id.kind != "Namespace"
                && !places
                    .iter()
                    .any(|it| it.namespace == namespace && it.release == release)
                && objects(&helm, namespace, release).await.contains(&id)
            {
                let problem = format!(
                    "{id} belongs to release {namespace}/{release}; name that release for its component"
                );
                return Err(refusal(package, problem));
            }
            taken.push(live);
        }
        let helm_releases = owner::list(&helm, owner::HELM_RELEASE).await;
        for Placement {
            namespace, release, ..
        } in places
        {
            let mut live = live_objects(&helm, namespace, release).await;
            live.extend_from_slice(&taken);
            let found = owner::find(&helm, &helm_releases, (namespace, release), &live).await;
            warnings.extend(found.map(|it| format!("{namespace}/{release}: {}", it.advice)));
        }
        Ok(warnings)
    }
}

/// The objects of a release that is not uninstalled.
async fn objects(helm: &Helm, namespace: &str, name: &str) -> BTreeSet<ObjectId> {
    let release = helm.get(namespace, name, None).await.ok();
    let Some(release) = release.filter(|it| it.info.status != ReleaseStatus::Uninstalled) else {
        return BTreeSet::new();
    };
    let objects = helm.objects(&release.manifest, namespace).await;
    objects.into_iter().flatten().map(|(id, _)| id).collect()
}

/// A few live objects of a release. A delivery tool marks all of them.
pub(crate) async fn live_objects(helm: &Helm, namespace: &str, name: &str) -> Vec<Value> {
    let mut live = Vec::new();
    for id in objects(helm, namespace, name).await.iter().take(8) {
        live.extend(helm.cluster().read(id).await.ok().flatten());
    }
    live
}

/// Looks in all namespaces for the release of a component that is not where the package would install it.
///
/// Only a release with the component's release name and one of `charts`, or `version`, is taken. Any other of those names
/// is an error, since the package would start a second copy beside it.
pub(super) async fn locate(
    helm: &Helm,
    default: &Placement,
    (charts, version): (&[&str], &str),
    claimed: &[Placement],
) -> Result<Option<Placement>, String> {
    // A user who may not list all namespaces is protected by the operator, which takes nothing from a live release.
    let heads = helm.list("").await.unwrap_or_default();
    let (mut certain, mut possible) = (Vec::new(), Vec::new());
    for head in heads {
        if head.status == ReleaseStatus::Uninstalled
            || head.labels.contains_key(keys::PACKAGE_LABEL)
            || claimed
                .iter()
                .any(|it| it.namespace == head.namespace && it.release == head.name)
        {
            continue;
        }
        let record = helm
            .get(&head.namespace, &head.name, Some(head.revision))
            .await;
        let has_name = head.name == default.release;
        let has_chart = record.as_ref().is_ok_and(|it| {
            let versions = [
                it.chart_version(),
                owner::text(&it.chart, "/metadata/appVersion"),
            ];
            let has_version = versions
                .iter()
                .any(|it| it.trim_start_matches('v') == version.trim_start_matches('v'));
            charts.contains(&it.chart_name()) || has_name && has_version
        });
        if let (Err(error), true) = (&record, has_name) {
            return Err(format!(
                "may be the one in {}, which cannot be read: {}",
                head.namespace,
                chain(error)
            ));
        }
        let place = Placement {
            component: default.component.clone(),
            namespace: head.namespace,
            release: head.name,
        };
        match (has_name, has_chart) {
            (true, true) => certain.push(place),
            (false, false) => {}
            _ => possible.push(place),
        }
    }
    if certain.len() == 1 || certain.len() + possible.len() == 0 {
        return Ok(certain.pop());
    }
    let names = certain.iter().chain(&possible);
    let names: Vec<_> = names
        .map(|it| format!("{}={}/{}", it.component, it.namespace, it.release))
        .collect();
    Err(format!(
        "was not found; name the release to adopt, {}, or {}={}/{} to take over objects without a release",
        names.join(" or "),
        default.component,
        default.namespace,
        default.release
    ))
}
