//! The labels of a release record that tell whose it is and what it was made for.
//!
//! `kubepkg.dev/package` names the package, `kubepkg.dev/revision` the revision of the package,
//! `kubepkg.dev/package-uid` the object whose revision that is: a package that was made anew under an old name begins at
//! revision 1 again. Helm shows and keeps them; a record without the first one was made by somebody else.

use std::collections::BTreeMap;

use kubepkg_api::keys;
use kubepkg_helm::{
    ObjectId, RELEASE_NAME_ANNOTATION, RELEASE_NAMESPACE_ANNOTATION, RecordHead, Release,
    ReleaseStatus,
};
use serde_json::Value;

pub(super) use crate::component::{CONTENT_LABEL, REVISION_LABEL, UID_LABEL};
use crate::{Placement, Redactor, Rollout, Target};

/// On a record: another release has taken over some of its objects, so it must be applied again to be relied on.
pub(super) const INCOMPLETE_LABEL: &str = "kubepkg.dev/incomplete";
/// On an object: it existed before a package took it over. An annotation would change a Deployment's generation.
pub(super) const ADOPTED_LABEL: &str = "kubepkg.dev/adopted";
/// On a CRD created from `crds/`, next to the package label: the namespace of the release that created it.
pub(super) const NAMESPACE_LABEL: &str = "kubepkg.dev/release-namespace";
/// On a record: its own number. Helm copies labels to the records that it writes, where the number is then wrong.
pub(super) const RECORD_LABEL: &str = "kubepkg.dev/record";
/// On a record: the package version, with `_` for `+`.
pub(super) const VERSION_LABEL: &str = "kubepkg.dev/version";
/// On a record: its operation replaced the CRDs of `crds/`.
pub(super) const REPLACED_CRDS_LABEL: &str = "kubepkg.dev/replaced-crds";
/// On a record, followed by a number: which of its values are secret.
const SECRETS_LABEL: &str = "kubepkg.dev/secret-values-";
/// How many places fit into the 63 characters of a label.
const PLACES_PER_LABEL: usize = 9;
/// With more secret places than this, all values count as secret.
const MAX_PLACES: usize = 180;
/// Starts the content label of a rollback.
pub(super) const ROLLBACK: &str = "rollback-";
/// The value that takes a label off the next record.
const REMOVE: &str = "null";
/// The part after the slash of `<group>/privileged`, the one label that a component may stop to have.
const PRIVILEGED: &str = "privileged";

/// Why a release does not belong to a package; `None` when it does.
pub(super) fn foreign(head: &RecordHead, package: &str) -> Option<String> {
    match head.labels.get(keys::PACKAGE_LABEL) {
        Some(owner) if owner == package => None,
        Some(owner) => Some(format!("belongs to package {owner}; remove that package or set another releaseName for this component")),
        None => {
            Some("was not made by the operator; annotate the Package with kubepkg.dev/adopt=true to take it over".to_owned())
        }
    }
}

/// The package revision that a record was made for.
pub(super) fn package_revision(head: &RecordHead) -> Option<u64> {
    head.labels.get(REVISION_LABEL)?.parse().ok()
}

/// Whether a record was made for this revision of this package object.
pub(super) fn is_for(head: &RecordHead, target: &Target) -> bool {
    package_revision(head) == Some(target.revision)
        && head.labels.get(UID_LABEL) == Some(&target.uid)
}

/// The labels of a new record: the owner's marks and the component's own. Others that the last record has stay, as
/// Helm does it, but for the mark of a privileged namespace.
pub(super) fn labels(
    target: &Target,
    own: &BTreeMap<String, String>,
    last: Option<&RecordHead>,
) -> BTreeMap<String, String> {
    let mut labels = own.clone();
    labels.insert(keys::PACKAGE_LABEL.to_owned(), target.package.clone());
    labels.insert(REVISION_LABEL.to_owned(), target.revision.to_string());
    labels.insert(UID_LABEL.to_owned(), target.uid.clone());
    for key in last.iter().flat_map(|head| head.labels.keys()) {
        let privileged = key
            .rsplit_once('/')
            .is_some_and(|(_, name)| name == PRIVILEGED);
        if privileged && !labels.contains_key(key) {
            labels.insert(key.clone(), REMOVE.to_owned());
        }
    }
    labels
}

/// The labels of a record that inherits from an older one, as upgrades and rollbacks do.
pub(super) fn inheriting(mut labels: BTreeMap<String, String>) -> BTreeMap<String, String> {
    labels.insert(INCOMPLETE_LABEL.to_owned(), REMOVE.to_owned());
    labels
}

/// Whether a label describes one operation, so that a later record must not inherit it.
fn is_provenance(key: &str) -> bool {
    [VERSION_LABEL, REPLACED_CRDS_LABEL].contains(&key) || key.starts_with(SECRETS_LABEL)
}

/// Takes the provenance of the `last` record off the labels of an upgrade.
pub(super) fn disinherit(labels: &mut BTreeMap<String, String>, last: Option<&RecordHead>) {
    for key in last
        .iter()
        .flat_map(|head| head.labels.keys())
        .filter(|key| is_provenance(key))
    {
        labels
            .entry(key.clone())
            .or_insert_with(|| REMOVE.to_owned());
    }
}

/// The labels that say what the record after `heads` is written from. A version that is no label value is left out.
pub(super) fn provenance(
    rollout: &Rollout,
    heads: &[RecordHead],
    content: String,
    replaces_crds: bool,
) -> BTreeMap<String, String> {
    let number = heads
        .last()
        .map_or(1, |last| last.revision.saturating_add(1));
    let mut labels = BTreeMap::from([
        (RECORD_LABEL.to_owned(), number.to_string()),
        (CONTENT_LABEL.to_owned(), content),
    ]);
    let version = &rollout.version;
    let fits = (1..=63).contains(&version.len())
        && version.trim_matches(['-', '.', '+']) == version
        && version
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-.+".contains(c));
    labels.extend(fits.then(|| (VERSION_LABEL.to_owned(), version.replace('+', "_"))));
    labels.extend(replaces_crds.then(|| (REPLACED_CRDS_LABEL.to_owned(), "true".to_owned())));
    labels
}

/// The package version that a record was made for.
pub(super) fn version(head: &RecordHead) -> Option<String> {
    Some(head.labels.get(VERSION_LABEL)?.replace('_', "+"))
}

/// The labels from which [`add_secrets`] recognises secret values after the Package has stopped referring to them.
pub(super) fn secret_labels(secrets: &Redactor) -> BTreeMap<String, String> {
    let places = Some(secrets.places())
        .filter(|places| places.len() <= MAX_PLACES)
        .unwrap_or_else(|| vec!["all".to_owned()]);
    places
        .chunks(PLACES_PER_LABEL)
        .enumerate()
        .map(|(index, chunk)| (format!("{SECRETS_LABEL}{index}"), chunk.join(".")))
        .collect()
}

/// Adds the values of a record that were secret when it was written, or whose place is secret now.
pub(super) fn add_secrets(secrets: &mut Redactor, release: &Release) {
    secrets.add_earlier(&release.config);
    let labels = release
        .labels
        .iter()
        .filter(|(key, _)| key.starts_with(SECRETS_LABEL));
    let places: Vec<_> = labels.flat_map(|(_, places)| places.split('.')).collect();
    if !places.is_empty() {
        secrets.add_where(&release.config, |_, place| {
            places == ["all"] || places.contains(&place)
        });
    }
}

/// The earlier record whose labels `head` has.
pub(super) fn origin<'a>(heads: &'a [RecordHead], head: &RecordHead) -> Option<&'a RecordHead> {
    heads.iter().find(|earlier| {
        earlier.revision < head.revision
            && [UID_LABEL, REVISION_LABEL, RECORD_LABEL]
                .iter()
                .all(|key| earlier.labels.get(*key) == head.labels.get(*key))
    })
}

/// Whether another tool wrote a record that has a package's labels.
pub(super) fn is_external(heads: &[RecordHead], head: &RecordHead) -> bool {
    match head.labels.get(RECORD_LABEL) {
        Some(number) => *number != head.revision.to_string(),
        None => {
            package_revision(head).is_some()
                && origin(heads, head).is_some_and(|origin| origin.status != ReleaseStatus::Failed)
        }
    }
}

/// Whether a rollback to revision `to` restores the CRDs of `crds/`, because they were replaced since.
pub(super) fn restores_crds(heads: &[RecordHead], to: u64) -> bool {
    heads
        .last()
        .is_some_and(|last| last.status != ReleaseStatus::Uninstalled)
        && heads.iter().any(|head| {
            u64::from(head.revision) > to && head.labels.contains_key(REPLACED_CRDS_LABEL)
        })
}

/// The Secret that stores a record.
pub(super) fn secret(head: &RecordHead) -> ObjectId {
    let name = format!("sh.helm.release.v1.{}.v{}", head.name, head.revision);
    ObjectId::new("", "Secret", &head.namespace, &name)
}

/// The release that a live object belongs to, by Helm's annotations.
pub(super) fn holder(live: &Value) -> Option<Placement> {
    let annotation = |key: &str| {
        live["metadata"]["annotations"][key]
            .as_str()
            .map(str::to_owned)
    };
    Some(Placement {
        namespace: annotation(RELEASE_NAMESPACE_ANNOTATION)?,
        release: annotation(RELEASE_NAME_ANNOTATION)?,
    })
}

/// The last good record from before `package` adopted a release, if it did so after its revision `revision`.
pub(super) fn adopted_after<'a>(
    heads: &'a [RecordHead],
    package: &str,
    revision: u64,
) -> Option<&'a RecordHead> {
    let adoption = heads
        .iter()
        .rposition(|head| foreign(head, package).is_some())?
        + 1;
    let (before, ours) = heads.split_at(adoption);
    let good = before
        .iter()
        .rfind(|head| head.status != ReleaseStatus::Failed)?;
    (good.status != ReleaseStatus::Uninstalled && package_revision(ours.first()?)? > revision)
        .then_some(good)
}
