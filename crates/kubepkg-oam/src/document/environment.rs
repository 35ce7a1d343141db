//! A deployer's documents: named environments, and the policy that an environment enforces.

use serde::Deserialize;

use super::envelope;
use crate::error::{Error, RefusalClass, Result, suggestion};
use crate::json::Json;
use crate::schema::Schema;
use crate::source::Source;
use crate::syntax;

/// One entry of an `EnvironmentSet`. Paths are relative to the set's directory.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Environment {
    /// The ClusterProfile file.
    pub profile: String,
    /// The values file.
    pub values: Option<String>,
}

impl Environment {
    /// Finds the environment `name` in an `EnvironmentSet`.
    ///
    /// # Errors
    /// The document is invalid or has no such environment.
    pub fn find(set: &Source, name: &str) -> Result<Self> {
        let (source, set) = envelope::read(set, "EnvironmentSet")?;
        let entries = set.items("spec.environments");
        let entry = entries
            .iter()
            .find(|entry| entry["name"] == name)
            .ok_or_else(|| {
                let names: Vec<_> = entries.iter().map(|entry| entry.text("name")).collect();
                let message = format!("no environment {name:?} (defined: {})", names.join(", "));
                source.locate(Error::at(
                    "spec.environments",
                    message + &suggestion(name, names),
                ))
            })?;
        Ok(Self {
            profile: entry.text("profile").to_owned(),
            values: entry["values"].as_str().map(str::to_owned),
        })
    }
}

/// Limits, defaults and permissions of an environment.
///
/// The default has no limits, and denies host namespaces, host paths and privileged containers.
/// An empty list does not restrict anything.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent permissions")]
pub struct EnvironmentPolicy {
    /// The most replicas of a workload, autoscaler or database.
    pub max_replicas: Option<u32>,
    /// The largest CPU request or limit.
    #[serde(rename = "maxCPU")]
    pub max_cpu: Option<String>,
    /// The largest memory request or limit.
    pub max_memory: Option<String>,
    /// The largest claim or volume.
    pub max_storage_size: Option<String>,
    /// The hosts that images, charts, manifests and Flux sources may come from.
    pub allowed_registries: Vec<String>,
    /// Replicas when the author sets none.
    pub default_replicas: Option<u32>,
    /// The CPU request when the author sets none.
    #[serde(rename = "defaultCPURequest")]
    pub default_cpu_request: Option<String>,
    /// The CPU limit when the author sets none.
    #[serde(rename = "defaultCPULimit")]
    pub default_cpu_limit: Option<String>,
    /// The memory request when the author sets none.
    pub default_memory_request: Option<String>,
    /// The memory limit when the author sets none.
    pub default_memory_limit: Option<String>,
    /// The size of a claim when the author sets none.
    pub default_storage_size: Option<String>,
    /// `minReplicas` of a scaler when the author sets none.
    pub default_scaler_min_replicas: Option<u32>,
    /// `maxReplicas` of a scaler when the author sets none.
    pub default_scaler_max_replicas: Option<u32>,
    /// Allows `hostNetwork`.
    pub allow_host_network: bool,
    /// Allows `hostPID`.
    #[serde(rename = "allowHostPID")]
    pub allow_host_pid: bool,
    /// Allows `hostIPC`.
    #[serde(rename = "allowHostIPC")]
    pub allow_host_ipc: bool,
    /// Allows privileged and HostProcess containers.
    pub allow_privileged: bool,
    /// Allows volumes that are paths on the node.
    pub allow_host_path_volumes: bool,
    /// The trait types that authors may use.
    pub allowed_capabilities: Vec<String>,
    /// The trait types that authors must not use.
    pub forbidden_capabilities: Vec<String>,
    /// The trait types that every application must use.
    pub required_capabilities: Vec<String>,
    /// The Linux capabilities that containers may add.
    pub allowed_container_capabilities: Vec<String>,
    /// The Linux capabilities that containers must not add.
    pub forbidden_container_capabilities: Vec<String>,
    /// Whether a document may contain secret values. Unset allows them.
    pub allow_explicit_secrets: Option<bool>,
    /// Whether a build may contain cluster-scoped objects. Unset allows them.
    pub allow_cluster_scoped_objects: Option<bool>,
    /// The kinds that a build may contain: `Service`, `Deployment.apps`, `*.batch`, or `*` for the core group.
    pub allowed_object_kinds: Vec<String>,
    /// The kinds that a build must not contain.
    pub forbidden_object_kinds: Vec<String>,
    /// Label and annotation keys that authors must not set. An entry that ends in `/` is a prefix.
    pub reserved_metadata_keys: Vec<String>,
}

impl EnvironmentPolicy {
    /// Reads an `EnvironmentPolicy` document.
    ///
    /// # Errors
    /// The document is invalid.
    pub fn parse(source: &Source) -> Result<Self> {
        let (source, document) = envelope::read(source, "EnvironmentPolicy")?;
        let policy =
            Self::deserialize(&document["spec"]).map_err(|error| Error::new(error.to_string()))?;
        policy
            .validate()
            .map_err(|error| source.locate(error.under("spec")))?;
        Ok(policy)
    }

    pub(crate) fn validate(&self) -> Result<()> {
        let mut errors = Error::default();
        let quantity = Schema::parse("amount")?;
        for (name, value) in [
            ("maxCPU", &self.max_cpu),
            ("maxMemory", &self.max_memory),
            ("maxStorageSize", &self.max_storage_size),
            ("defaultCPURequest", &self.default_cpu_request),
            ("defaultCPULimit", &self.default_cpu_limit),
            ("defaultMemoryRequest", &self.default_memory_request),
            ("defaultMemoryLimit", &self.default_memory_limit),
            ("defaultStorageSize", &self.default_storage_size),
        ] {
            if let Some(value) = value {
                errors.collect(
                    quantity
                        .decode(&mut value.as_str().into())
                        .map_err(|error| error.under(name)),
                );
            }
        }
        for (index, entry) in self.reserved_metadata_keys.iter().enumerate() {
            if let Err(problem) = entry
                .strip_suffix('/')
                .map_or_else(|| syntax::qualified_name(entry), syntax::subdomain)
            {
                errors.add(&format!("reservedMetadataKeys[{index}]"), problem);
            }
        }
        for (name, kinds) in [
            ("allowedObjectKinds", &self.allowed_object_kinds),
            ("forbiddenObjectKinds", &self.forbidden_object_kinds),
        ] {
            for (index, kind) in kinds.iter().enumerate() {
                if !kind.starts_with(|c: char| c.is_ascii_uppercase() || c == '*')
                    || kind.contains('/')
                {
                    errors.add(
                        &format!("{name}[{index}]"),
                        format!("{kind:?} must be Kind, Kind.group or *.group"),
                    );
                }
            }
        }
        errors.or(())
    }

    /// Refuses `what` unless `host` is an allowed registry.
    pub(crate) fn check_host(&self, host: &str, what: &str) -> Result<()> {
        let allowed = &self.allowed_registries;
        if allowed.is_empty()
            || allowed
                .iter()
                .any(|entry| entry.trim_end_matches('/') == host)
        {
            return Ok(());
        }
        let message = format!(
            "{what} is not from an allowed registry [{}]",
            allowed.join(", ")
        );
        Err(Error::violation(RefusalClass::Registry, message))
    }

    /// Checks the host of a URL against the allowed registries.
    ///
    /// # Errors
    /// A violation of class [`RefusalClass::Registry`].
    pub fn check_url(&self, url: &str) -> Result<()> {
        let host = syntax::url_host(url).unwrap_or_default();
        // Registry clients read oci://team/app as a Docker Hub repository, whatever hosts exist.
        let implicit = url.starts_with("oci://")
            && kubepkg_syntax::ImageRef::split(&format!("{host}/"))
                .registry
                .is_none();
        self.check_host(
            if implicit { "" } else { &host },
            &format!("source at {host:?}"),
        )
    }

    /// Refuses `what` if documents must not contain secret values.
    pub(crate) fn check_secret(&self, what: &str) -> Result<()> {
        if self.allow_explicit_secrets == Some(false) {
            let message = format!(
                "{what}: explicit secrets are not allowed by environment policy; use external-secret"
            );
            return Err(Error::violation(RefusalClass::ExplicitSecret, message));
        }
        Ok(())
    }
}
