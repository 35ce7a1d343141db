//! Everything besides the application that determines a build.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::document::{CapabilityDefinition, ClusterProfile, EnvironmentPolicy};
use crate::error::{Error, Result};
use crate::format::Format;
use crate::naming::Naming;
use crate::peers::Peer;
use crate::remote::{ChartRenderer, ManifestFetcher};
use crate::syntax::{self, Syntax};

/// The target of a build. Start from the default and set fields.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Options {
    /// The version of the output. Read the documents with the same one: [`crate::Source::with_format`].
    pub format: Format,
    /// How the cluster provides capabilities.
    pub profile: ClusterProfile,
    /// Limits, defaults and permissions.
    pub policy: EnvironmentPolicy,
    /// What the profile may supply for custom trait types.
    pub definitions: Vec<CapabilityDefinition>,
    /// Makes a custom capability that nothing validates an error instead of a warning.
    pub strict_capabilities: bool,
    /// Overrides the application's namespace.
    pub namespace: Option<String>,
    /// The namespace for Flux objects and the ConfigMaps and Secrets that they read.
    pub flux_namespace: Option<String>,
    /// Identifies the cluster to custom handlers. The built-in types do not use it.
    pub cluster_id: Option<String>,
    /// The prefix of the component label and the tier annotation; `gokure.dev` if unset.
    pub domain: Option<String>,
    /// Replaces `DOMAIN/component` as the key of the component label.
    pub component_label_key: Option<String>,
    /// Connections to allow, by component name.
    pub peers: BTreeMap<String, Vec<Peer>>,
    /// Replaces generated names, instead of the registry's hook.
    pub naming: Option<Arc<dyn Naming>>,
    /// Needed for `helmtemplate`.
    pub charts: Option<Arc<dyn ChartRenderer>>,
    /// Needed for `manifests` and `crd` with a `url`.
    pub manifests: Option<Arc<dyn ManifestFetcher>>,
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("namespace", &self.namespace)
            .field("policy", &self.policy)
            .finish_non_exhaustive()
    }
}

impl Options {
    pub(crate) fn key(&self, name: &str) -> String {
        format!("{}/{name}", self.domain.as_deref().unwrap_or("gokure.dev"))
    }

    pub(crate) fn label_key(&self) -> String {
        self.component_label_key
            .clone()
            .unwrap_or_else(|| self.key("component"))
    }

    pub(crate) fn validate(&self) -> Result<()> {
        let mut errors = self
            .policy
            .validate()
            .err()
            .unwrap_or_default()
            .about("environment policy");
        let checks: [(_, _, Syntax); 4] = [
            ("namespace", &self.namespace, syntax::label),
            ("Flux namespace", &self.flux_namespace, syntax::label),
            ("domain", &self.domain, syntax::subdomain),
            (
                "component label key",
                &self.component_label_key,
                syntax::qualified_name,
            ),
        ];
        for (name, value, check) in checks {
            if let Some(Err(problem)) = value.as_deref().map(check) {
                errors.merge(Error::new(format!("{name} {problem}")));
            }
        }
        errors.or(())
    }
}
