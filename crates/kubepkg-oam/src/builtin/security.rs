//! The `security-context` trait. It keeps what the author wrote unless the trait or its Pod Security
//! Standard says otherwise, and warns about every setting that it changes.

use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Error, Result};
use crate::json::{Json, fill, plain};
use crate::target::Target;

/// The values that the baseline standard allows in a security context, by field and path.
const BASELINE: [(&str, &str, &str); 9] = [
    ("privileged", "", "false"),
    ("procMount", "", "Default"),
    ("windowsOptions", "hostProcess", "false"),
    ("seccompProfile", "type", "RuntimeDefault Localhost"),
    ("appArmorProfile", "type", "RuntimeDefault Localhost"),
    ("seLinuxOptions", "user|role", ""),
    (
        "seLinuxOptions",
        "type",
        "container_t container_init_t container_kvm_t container_engine_t",
    ),
    (
        "sysctls",
        "*.name",
        "kernel.shm_rmid_forced net.ipv4.ip_local_port_range net.ipv4.ip_local_reserved_ports \
         net.ipv4.ip_unprivileged_port_start net.ipv4.ping_group_range net.ipv4.tcp_syncookies net.ipv4.tcp_fin_timeout \
         net.ipv4.tcp_keepalive_time net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes",
    ),
    (
        "capabilities.add",
        "*",
        "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID \
         SETPCAP SETUID SYS_CHROOT",
    ),
];
const RESTRICTED: (&str, &str, &str) = ("capabilities.add", "*", "NET_BIND_SERVICE");

pub(super) fn security_context(
    properties: &Value,
    target: &mut Target<'_>,
    context: &mut Context<'_>,
) -> Result<()> {
    let level = properties.text("psaLevel");
    let mut for_pod = properties.only(&["runAsNonRoot", "runAsUser", "runAsGroup", "fsGroup"]);
    let mut for_container = properties.only(&[
        "runAsNonRoot",
        "allowPrivilegeEscalation",
        "readOnlyRootFilesystem",
    ]);
    if level == "restricted" {
        let shared = json!({"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}});
        fill(&mut for_pod, &shared);
        fill(&mut for_container, &shared);
        for_container.set("allowPrivilegeEscalation", false);
        for_container.set("readOnlyRootFilesystem", true);
        for_container.push("capabilities.drop", "ALL".into());
    }
    let linux_only = properties.without(&["psaLevel", "runAsNonRoot", "scope"]);
    for pod in target.pod_specs("psaLevel")? {
        let is_windows = pod.text("os.name") == "windows";
        if let Some((key, _)) = linux_only.entries("").find(|_| is_windows) {
            return Err(Error::at(key, "cannot be set for a Windows pod"));
        }
        let inherited = pod.at("securityContext.seccompProfile").clone();
        let mut apply = |owner: &mut Value, wanted: &Value| {
            let wanted = if is_windows {
                wanted.only(&["runAsNonRoot"])
            } else {
                wanted.clone()
            };
            let name = owner
                .get("name")
                .map_or("the pod".to_owned(), |name| format!("container {name}"));
            let authored = owner.remove("securityContext");
            let merged = merge(&authored, &inherited, &wanted, level);
            if merged != wanted
                && !context.corrects(&format!("replaces the securityContext of {name}"))
            {
                return owner.set("securityContext", wanted);
            }
            for (key, value) in authored
                .entries("")
                .filter(|(key, value)| merged[key] != **value)
            {
                context.warn(&format!(
                    "changes securityContext.{key} of {name} from {value} to {}",
                    merged[key]
                ));
            }
            owner.set("securityContext", merged);
        };
        apply(pod, &for_pod);
        for list in ["containers", "initContainers"] {
            for container in pod.items_mut(list) {
                apply(container, &for_container);
            }
        }
    }
    Ok(())
}

fn merge(authored: &Value, pod_seccomp: &Value, wanted: &Value, level: &str) -> Value {
    let mut merged = wanted.clone();
    fill(&mut merged, authored);
    let seccomp = authored.get("seccompProfile").unwrap_or(pod_seccomp);
    if seccomp["type"] == "Localhost" && wanted.has("seccompProfile") {
        merged.set("seccompProfile", seccomp.clone());
    }
    // Combinations with which no container starts.
    if merged.is_true("runAsNonRoot")
        && merged["runAsUser"] == 0
        && (authored.has("runAsUser") || authored.has("runAsNonRoot"))
    {
        merged.remove(if wanted.has("runAsUser") {
            "runAsNonRoot"
        } else {
            "runAsUser"
        });
    }
    if wanted["allowPrivilegeEscalation"] == false && merged.is_true("privileged") {
        merged.remove("privileged");
    }
    let rules = BASELINE.into_iter().filter(|_| level != "privileged");
    for (field, path, allowed) in rules.chain((level == "restricted").then_some(RESTRICTED)) {
        let is_allowed =
            |(_, value): &(_, &Value)| allowed.split(' ').any(|entry| entry == plain(value));
        if !merged.at(field).select(path).iter().all(is_allowed) {
            let (parent, key) = field.split_once('.').unwrap_or(("", field));
            merged.slot(parent).remove(key);
        }
    }
    merged
}
