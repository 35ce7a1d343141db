//! Ends an adoption, so that it happens once even if its annotation stays in a manifest.

use kube::ResourceExt as _;
use kubepkg_api::keys;
use kubepkg_api::v1::Package;

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The annotation to set, or with `None` to remove.
pub(super) fn end(package: &Package) -> (&'static str, Option<&'static str>) {
    if !package.annotations().contains_key(keys::ADOPT) {
        (keys::ADOPTED, None)
    } else if is_declared(package) {
        (keys::ADOPTED, Some("true"))
    } else {
        (keys::ADOPT, None)
    }
}

/// Whether the adopt annotation comes from a manifest, which would bring it back.
fn is_declared(package: &Package) -> bool {
    let field = format!("f:{}", keys::ADOPT);
    let mut appliers = package.managed_fields().iter().filter(|entry| {
        entry.operation.as_deref() == Some("Apply") || entry.manager.as_deref() == Some("helm")
    });
    let last_applied = package.annotations().get(LAST_APPLIED);
    last_applied.is_some_and(|manifest| manifest.contains(&format!("\"{}\"", keys::ADOPT)))
        || appliers.any(|entry| {
            let fields = entry.fields_v1.as_ref();
            fields.is_some_and(|fields| fields.0["f:metadata"]["f:annotations"][&field].is_object())
        })
}
