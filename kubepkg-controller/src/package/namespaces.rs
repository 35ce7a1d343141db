//! Creates namespaces with the platform's labels, and keeps them privileged while a package needs that.
//!
//! Each such package has a label `privileged.<group>/<package>` on the namespace. The last one to leave restores the
//! pod security level that the namespace had before.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Namespace;
use kube::ResourceExt;
use kube::api::{Api, ListParams, PostParams};
use kubepkg_api::keys::{self, POD_SECURITY, POD_SECURITY_ENFORCE_LABEL as ENFORCE};

use super::context::Context;
use super::error::Error;
use super::settings::MANAGER;

const PRIVILEGED: &str = "privileged";
/// Annotation: the level that `privileged` replaced.
const PREVIOUS_LEVEL: &str = "kubepkg.dev/previous-pod-security";

fn parameters() -> PostParams {
    PostParams {
        field_manager: Some(MANAGER.to_owned()),
        ..PostParams::default()
    }
}

fn claim_label(ctx: &Context, package: &str) -> String {
    format!("{PRIVILEGED}.{}/{package}", ctx.group)
}

/// Returns a namespace, creating it if necessary.
pub(super) async fn ensure(ctx: &Context, name: &str) -> Result<Namespace, Error> {
    let api = Api::<Namespace>::all(ctx.client.clone());
    let failed = |error| Error::api("creating", "Namespace", name, error);
    if let Some(existing) = api.get_opt(name).await.map_err(failed)? {
        return Ok(existing);
    }
    let mut namespace = Namespace::default();
    namespace.metadata.name = Some(name.to_owned());
    // Helm sets this label too, and network policies select on it.
    namespace
        .labels_mut()
        .insert("name".to_owned(), name.to_owned());
    namespace
        .labels_mut()
        .extend(ctx.platform.namespace_labels.clone());
    namespace.annotations_mut().insert(
        keys::HELM_RESOURCE_POLICY.to_owned(),
        keys::HELM_KEEP.to_owned(),
    );
    match api.create(&parameters(), &namespace).await {
        Err(kube::Error::Api(status)) if status.code == 409 => api.get(name).await.map_err(failed),
        created => created.map_err(failed),
    }
}

/// Makes namespaces privileged on behalf of a package.
pub(super) async fn grant(
    ctx: &Context,
    package: &str,
    names: &BTreeSet<String>,
) -> Result<(), Error> {
    for name in names {
        let mut namespace = ensure(ctx, name).await?;
        add_claim(&mut namespace, claim_label(ctx, package));
        store(ctx, &namespace).await?;
    }
    Ok(())
}

/// Withdraws a package's claim from every namespace except `needed`.
pub(super) async fn revoke(
    ctx: &Context,
    package: &str,
    needed: &BTreeSet<String>,
) -> Result<(), Error> {
    let label = claim_label(ctx, package);
    let claimed = match Api::<Namespace>::all(ctx.client.clone())
        .list(&ListParams::default().labels(&label))
        .await
    {
        // An operator without access to namespaces has labelled none.
        Err(kube::Error::Api(status)) if status.code == 403 => return Ok(()),
        listed => listed
            .map_err(|error| Error::api("listing the namespaces of", "Package", package, error))?,
    };
    for mut namespace in claimed {
        if !needed.contains(&namespace.name_any()) {
            remove_claim(&mut namespace, &label);
            store(ctx, &namespace).await?;
        }
    }
    Ok(())
}

async fn store(ctx: &Context, namespace: &Namespace) -> Result<(), Error> {
    let name = namespace.name_any();
    let stored = Api::all(ctx.client.clone())
        .replace(&name, &parameters(), namespace)
        .await;
    stored
        .map(drop)
        .map_err(|error| Error::api("labelling", "Namespace", &name, error))
}

fn add_claim(namespace: &mut Namespace, claim: String) {
    namespace.labels_mut().insert(claim, "true".to_owned());
    let previous = namespace
        .labels_mut()
        .insert(ENFORCE.to_owned(), PRIVILEGED.to_owned());
    if previous.as_deref() != Some(PRIVILEGED) {
        let annotations = namespace.annotations_mut();
        annotations.insert(POD_SECURITY.to_owned(), PRIVILEGED.to_owned());
        annotations.extend(previous.map(|level| (PREVIOUS_LEVEL.to_owned(), level)));
    }
}

fn remove_claim(namespace: &mut Namespace, claim: &str) {
    namespace.labels_mut().remove(claim);
    if namespace
        .labels()
        .keys()
        .any(|key| key.starts_with("privileged."))
    {
        return;
    }
    let set_by_us = namespace.annotations_mut().remove(POD_SECURITY).is_some();
    let previous = namespace.annotations_mut().remove(PREVIOUS_LEVEL);
    let labels = namespace.labels_mut();
    if set_by_us && labels.get(ENFORCE).is_some_and(|level| level == PRIVILEGED) {
        labels.remove(ENFORCE);
        labels.extend(previous.map(|level| (ENFORCE.to_owned(), level)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_package_to_leave_restores_the_previous_level() {
        for before in [None, Some("restricted"), Some(PRIVILEGED)] {
            let mut namespace = Namespace::default();
            namespace
                .labels_mut()
                .extend(before.map(|level| (ENFORCE.to_owned(), level.to_owned())));
            let original = namespace.labels().clone();
            add_claim(&mut namespace, "privileged.g/a".to_owned());
            add_claim(&mut namespace, "privileged.g/b".to_owned());
            remove_claim(&mut namespace, "privileged.g/a");
            assert_eq!(namespace.labels()[ENFORCE], PRIVILEGED);
            remove_claim(&mut namespace, "privileged.g/b");
            assert_eq!(*namespace.labels(), original);
            assert!(namespace.annotations().is_empty());
        }
    }
}
