//! Finds entries of an environment policy that forbid nothing.

use crate::catalog::Catalog;
use crate::definition::{Definition, Position};
use crate::document::EnvironmentPolicy;
use crate::error::{Error, Result, suggestion};
use crate::kinds::kubernetes_kinds;

/// From capabilities(7).
const LINUX_CAPABILITIES: &str = "ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN \
    DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE \
    MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN \
    SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM";

/// An entry that cannot match is an error, and one that probably does not is a warning.
pub(crate) fn check_policy_entries(
    catalog: &Catalog,
    policy: &EnvironmentPolicy,
    warnings: &mut Vec<String>,
) -> Result<()> {
    let unknown = |field: &str, entry: &str, noun: &str, hint: &str| {
        format!("environment policy: {field}: {entry:?} matches no known {noun}{hint}")
    };
    for entry in &policy.forbidden_capabilities {
        if catalog.get(Position::Trait, entry).is_none() {
            let hint = suggestion(entry, catalog.at(Position::Trait).map(Definition::name));
            warnings.push(unknown("forbiddenCapabilities", entry, "trait type", &hint));
        }
    }
    for entry in &policy.forbidden_container_capabilities {
        let (name, known) = (entry.to_uppercase(), || LINUX_CAPABILITIES.split(' '));
        if known().all(|known| known != name.trim_start_matches("CAP_")) {
            warnings.push(unknown(
                "forbiddenContainerCapabilities",
                entry,
                "capability",
                &suggestion(&name, known()),
            ));
        }
    }
    let known = || {
        kubernetes_kinds()
            .keys()
            .chain(catalog.kinds.scopes.keys())
            .map(String::as_str)
    };
    let mut errors = Error::default();
    for entry in &policy.forbidden_object_kinds {
        let (kind, group) = split(entry);
        let is_known_group = known().any(|known| split(known).1 == group);
        if kind == "*" && is_known_group || known().any(|known| known == entry) {
            continue;
        }
        let hint = match known().find(|known| split(known).0.eq_ignore_ascii_case(kind)) {
            Some(known) => format!("; did you mean {known:?}?"),
            None => "; check its spelling, or supply its CRD".to_owned(),
        };
        let problem = unknown("forbiddenObjectKinds", entry, "kind", &hint);
        // The group of a custom resource has a dot. Other Kubernetes versions have other kinds in the named groups.
        if group.contains('.') || is_known_group && !group.is_empty() {
            warnings.push(problem);
        } else {
            errors.add("", problem);
        }
    }
    errors.or(())
}

fn split(kind: &str) -> (&str, &str) {
    kind.split_once('.').unwrap_or((kind, ""))
}
