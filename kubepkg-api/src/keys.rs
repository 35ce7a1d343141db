//! Keys of annotations, labels, finalizers and condition types: exact strings.
//!
//! They stay `kubepkg.dev/...` under every API group, with the one exception of [`privileged`].

use crate::group::ApiGroup;

/// On a CRD: the package that owns it.
pub const OWNED_BY: &str = "kubepkg.dev/owned-by";
/// On a Package: decimal number of the revision to apply again; the operator removes it when it is handled.
pub const ROLLBACK_TO: &str = "kubepkg.dev/rollback-to";
/// On a PackageRevision: `"true"` when the rollback was requested, not automatic.
pub const ROLLBACK_REQUESTED: &str = "kubepkg.dev/rollback-requested";
/// On a Package: any value; another value is another desired state, so a failed revision is retried at once.
pub const RETRY: &str = "kubepkg.dev/retry";
/// On a Package: `"true"` lets the next revision take over existing objects; removed once a revision applied.
pub const ADOPT: &str = "kubepkg.dev/adopt";
/// On a Package whose manifest has [`ADOPT`]: `"true"` once that has served, instead of its removal.
pub const ADOPTED: &str = "kubepkg.dev/adopted";
/// On a Package: why the CLI installed it (`required by virtualization 1.0.0`).
pub const DEPENDENCY: &str = "kubepkg.dev/dependency";
/// On a PackageRevision: digest of the desired state it was made from.
pub const DESIRED_DIGEST: &str = "kubepkg.dev/desired-digest";
/// On a PackageRevision: `"true"` once its pre-upgrade hooks succeeded.
pub const HOOKS_DONE: &str = "kubepkg.dev/hooks-done";
/// In the `Chart.yaml` of a built chart: the upstream chart's version, which templates see as `.Chart.Version`.
pub const UPSTREAM_VERSION: &str = "kubepkg.dev/upstream-version";
/// On a PackageSource: `"true"` keeps platform values away from the package.
pub const SKIP_PLATFORM_VALUES: &str = "kubepkg.dev/skip-platform-values";
/// On a release: comma-joined values files.
pub const VALUES_FILES: &str = "kubepkg.dev/values-files";
/// On a PackageSource from a repository: digest of the index entry it came from.
pub const SPEC_DIGEST: &str = "kubepkg.dev/spec-digest";
/// On a recipe or PackageSource: what the package is.
pub const DESCRIPTION: &str = "kubepkg.dev/description";
/// On a recipe or PackageSource: where the package's own site is.
pub const HOME: &str = "kubepkg.dev/home";
/// On a PackageSource: JSON list of signatures by delegated keys.
pub const SIGNATURES: &str = "kubepkg.dev/signatures";
/// On a member's Package or Repository: the change of its set that it carries.
pub const PACKAGE_SET_CHANGE: &str = "kubepkg.dev/package-set-change";
/// On a Namespace: `privileged` when kubepkg set that pod security level.
pub const POD_SECURITY: &str = "kubepkg.dev/pod-security";
/// On an object of a package: `ignore` exempts it from drift checks.
pub const DRIFT: &str = "kubepkg.dev/drift";
/// Any value, such as a time. A new one requests a fetch of a Repository, or a drift check of a Package.
pub const REQUESTED_AT: &str = "kubepkg.dev/requested-at";
/// On a Package: `"true"` skips the charts' hooks when it is removed.
pub const NO_HOOKS: &str = "kubepkg.dev/no-hooks";
/// On a Package: `"true"`, or the one version it applies to, skips the CRD upgrade safety check.
pub const ALLOW_UNSAFE_CRD_UPGRADE: &str = "kubepkg.dev/allow-unsafe-crd-upgrade";
/// On a Package: any value; a new one drops the variant and values that former requirers passed.
pub const RESET_SHAPE: &str = "kubepkg.dev/reset-shape";
/// On a Package: an atomic plan or a platform rollback that the operator carries out, as JSON.
pub const PLAN: &str = "kubepkg.dev/plan";

/// Label on revisions, releases and objects of backends: the package.
pub const PACKAGE_LABEL: &str = "kubepkg.dev/package";
/// Label on a PackageSource: the repository it came from; its absence means hand-written.
pub const REPOSITORY_LABEL: &str = "kubepkg.dev/repository";
/// Label on a member's Package or Repository: the set that owns it.
pub const PACKAGE_SET_LABEL: &str = "kubepkg.dev/package-set";
/// Label on a Namespace: `warn` or `enforce`.
pub const IMAGE_POLICY_LABEL: &str = "kubepkg.dev/image-policy";
/// Kubernetes' own label on a Namespace for its pod security level.
pub const POD_SECURITY_ENFORCE_LABEL: &str = "pod-security.kubernetes.io/enforce";
/// Helm's annotation that keeps an object when its release goes.
pub const HELM_RESOURCE_POLICY: &str = "helm.sh/resource-policy";
/// The value of [`HELM_RESOURCE_POLICY`] that keeps.
pub const HELM_KEEP: &str = "keep";
/// Annotation of an object: with `"true"`, it is recreated when an immutable field changes.
pub const FORCE_REPLACE: &str = "kubepkg.dev/force-replace";
/// Annotation of an object: kubepkg added its `helm.sh/resource-policy: keep`, and lifts it for a requested deletion.
pub const ADDED_KEEP: &str = "kubepkg.dev/added-keep";

/// Finalizer on a Package: what it installed is removed first.
pub const CLEANUP_FINALIZER: &str = "kubepkg.dev/cleanup";
/// Finalizer on a PackageSet: what it wrote is removed first.
pub const PACKAGE_SET_CLEANUP_FINALIZER: &str = "kubepkg.dev/package-set-cleanup";

/// Condition: the object is as wanted, with a reason of [`reason`](crate::reason).
pub const READY: &str = "Ready";
/// Condition, as kstatus reads it: True while the operator works towards the wanted state.
pub const RECONCILING: &str = "Reconciling";
/// Condition, as kstatus reads it: True when the operator cannot continue until an object is changed.
pub const STALLED: &str = "Stalled";
/// Condition of a Package: True while fields that it set have other values. Absent until that first happens.
pub const DRIFTED: &str = "Drifted";
/// Condition of a Package: present and True while it is suspended.
pub const SUSPENDED: &str = "Suspended";
/// Condition of an installed Package: False while one of its workloads lacks available pods.
pub const HEALTHY: &str = "Healthy";
/// Condition of a Package: present and True after a refused rollback, until the package changes.
pub const ROLLBACK_REFUSED: &str = "RollbackRefused";
/// Condition of a Package: present and True after the plan that it led was undone or failed.
pub const PLAN_FAILED: &str = "PlanFailed";
/// Condition of a Package: present and True if the backend lacks a protection, which the message names.
pub const UNPROTECTED: &str = "Unprotected";
/// Condition of a PackageSet: True while its rollout is stopped after a failure.
pub const ROLLOUT_PAUSED: &str = "RolloutPaused";
/// Condition of a Repository: True when its accepted index or root expires soon.
pub const EXPIRING: &str = "Expiring";

/// Label on a release whose namespace is privileged, `<group>/privileged`: the one key that follows the group.
pub fn privileged(group: &ApiGroup) -> String {
    format!("{group}/privileged")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_privileged_label_follows_the_group() {
        let group = ApiGroup::new("packages.example.org").unwrap();
        assert_eq!(privileged(&group), "packages.example.org/privileged");
        assert_eq!(PACKAGE_LABEL, "kubepkg.dev/package");
    }
}
