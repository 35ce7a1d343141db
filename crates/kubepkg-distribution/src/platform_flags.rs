//! The flags that fit the operator into a platform: where packages come from, and what every release gets.

use std::path::PathBuf;

use clap::Args;
use kubepkg_api::v1::SetRepository;
use kubepkg_api::{ImagePolicy, ImageSettings, OperatorProfile};
use kubepkg_backend::Feature;
use kubepkg_controller::package::Platform;

/// Flags without a field in [`Flags`](crate::Flags), which cannot grow without breaking its users.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Platform")]
#[group(id = "built-in-platform")]
#[allow(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(crate) struct PlatformFlags {
    /// Create this Repository at startup; SPEC is its spec as JSON (repeatable)
    #[arg(long, value_name = "NAME=SPEC", value_parser = repository)]
    pub(crate) repository: Vec<SetRepository>,
    /// Do not create the Repositories that are built into this operator
    #[arg(long)]
    pub(crate) no_default_repositories: bool,
    /// Accept only packages from this registry or path prefix (repeatable)
    #[arg(long, value_name = "HOST[/PATH]")]
    pub(crate) allowed_registry: Vec<String>,
    /// Fetch every chart and package tree from this oci:// location
    #[arg(long, value_name = "URL")]
    pub(crate) mirror: Option<String>,
    /// Rewrite the images of rendered workloads to the digests that their package pins
    #[arg(long)]
    pin_images: bool,
    /// Like --pin-images, and also rewrite them to their copies in the mirror
    #[arg(long, requires = "mirror")]
    mirror_images: bool,
    /// Report (warn) or refuse (enforce) rendered images that their package does not pin; `off` if not set
    #[arg(long, value_name = "POLICY", value_parser = image_policy)]
    image_policy: Option<ImagePolicy>,
    /// Image pull Secret with registry logins, tried before --registry-config (repeatable)
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = secret)]
    pub(crate) registry_secret: Vec<SecretName>,
    /// Trust the certificate authorities in this PEM file for registries and repositories
    #[arg(long, value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Layer this Secret's values.yaml under the values of every component
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = secret)]
    values_secret: Option<SecretName>,
    /// Label the namespaces that packages create (repeatable)
    #[arg(long, value_name = "KEY=VALUE", value_parser = label)]
    namespace_label: Vec<(String, String)>,
    /// Install the draft CRDs and run their controller; requires git
    #[cfg(feature = "drafts")]
    #[arg(long)]
    pub(crate) drafts: bool,
    /// Run this executable for a function image in the pipelines of drafts (repeatable)
    #[cfg(feature = "drafts")]
    #[arg(long, value_name = "IMAGE=FILE", requires = "drafts")]
    pub(crate) draft_function: Vec<kubepkg_draft::Mapping>,
    /// Kubeconfig to use instead of the pod's service account or `KUBECONFIG`
    #[arg(long, value_name = "FILE")]
    pub(crate) kubeconfig: Option<std::path::PathBuf>,
    /// Secrets in each release's namespace that Flux pulls charts with. Without a host, a Docker config for the hosts that it names
    #[cfg(feature = "flux")]
    #[arg(long, value_name = "[HOST=]NAME[,...]", help_heading = "Backends")]
    pub(crate) flux_source_secret: Option<String>,
    /// Namespace of Argo CD Applications; `argocd` if not set
    #[cfg(feature = "argo")]
    #[arg(long, value_name = "NAMESPACE", help_heading = "Backends")]
    pub(crate) argo_namespace: Option<String>,
    /// Project of Argo CD Applications; `default` if not set
    #[cfg(feature = "argo")]
    #[arg(long, value_name = "NAME", help_heading = "Backends")]
    pub(crate) argo_project: Option<String>,
    /// Program that the werf backend runs; `nelm` if not set
    #[cfg(feature = "werf")]
    #[arg(long, value_name = "FILE", help_heading = "Backends")]
    pub(crate) nelm_binary: Option<PathBuf>,
}

impl PlatformFlags {
    pub(crate) fn profile(
        &self,
        backend: &dyn kubepkg_backend::v2::Backend,
        version: &str,
    ) -> OperatorProfile {
        let (mut profile, capabilities) = (OperatorProfile::default(), backend.capabilities());
        backend.name().clone_into(&mut profile.backend);
        (profile.rollback, profile.trees) = (capabilities.rollback, capabilities.trees);
        profile.values_secret = self
            .values_secret
            .clone()
            .map(|secret| (secret.namespace, secret.name));
        profile.keeps_volumes = backend.supports(Feature::KeepVolumes);
        // A wrapper of the released trait forwards the name, but no feature.
        profile.previews = backend.supports(Feature::Preview) || backend.name() == "helm";
        version.clone_into(&mut profile.version);
        profile.mirror.clone_from(&self.mirror);
        profile.images = self.images();
        profile
    }

    fn images(&self) -> ImageSettings {
        let mut images = ImageSettings::default();
        images.pin = self.pin_images || self.mirror_images;
        images.mirror = self.mirror.clone().filter(|_| self.mirror_images);
        images.policy = self.image_policy.unwrap_or_default();
        images
    }

    pub(crate) fn settings(&self) -> Platform {
        let mut platform = Platform::default().with_images(self.images());
        if let Some(SecretName { namespace, name }) = &self.values_secret {
            platform = platform.with_values_secret(namespace, name);
        }
        for (key, value) in &self.namespace_label {
            platform = platform.with_namespace_label(key, value);
        }
        platform
    }
}

#[derive(Debug, Clone)]
pub(crate) struct SecretName {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

fn is_name(text: &str) -> bool {
    let alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    text.len() <= 253
        && text.starts_with(alphanumeric)
        && text.ends_with(alphanumeric)
        && text
            .chars()
            .all(|c| alphanumeric(c) || matches!(c, '-' | '.'))
}

fn image_policy(text: &str) -> Result<ImagePolicy, &'static str> {
    serde_json::from_value(text.into()).map_err(|_| "expected off, warn or enforce")
}

fn secret(text: &str) -> Result<SecretName, &'static str> {
    match text.split_once('/') {
        Some((namespace, name)) if is_name(namespace) && is_name(name) => Ok(SecretName {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        }),
        _ => Err("expected NAMESPACE/NAME"),
    }
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    let is_word =
        |word: &str| word.len() <= 63 && is_name(&word.to_ascii_lowercase().replace('_', "-"));
    let is_key = |key: &str| match key.split_once('/') {
        Some((prefix, name)) => is_name(prefix) && is_word(name),
        None => is_word(key),
    };
    match text.split_once('=') {
        Some((key, value)) if is_key(key) && (value.is_empty() || is_word(value)) => {
            Ok((key.to_owned(), value.to_owned()))
        }
        _ => Err("expected a Kubernetes label, such as example.org/team=platform"),
    }
}

fn repository(text: &str) -> Result<SetRepository, String> {
    let (name, spec) = text
        .split_once('=')
        .filter(|(name, _)| is_name(name))
        .ok_or(r#"expected NAME={"url": ...} with a lower-case name"#)?;
    let given: serde_json::Value = serde_json::from_str(spec).map_err(|error| error.to_string())?;
    let spec: kubepkg_api::v1::RepositorySpec =
        serde_json::from_value(given.clone()).map_err(|error| error.to_string())?;
    match unknown_field(&given, &serde_json::json!(spec)) {
        Some(field) => Err(format!("unknown field {field:?}")),
        None => Ok(SetRepository::new(name, spec)),
    }
}

/// A field with a value that was lost in decoding.
fn unknown_field<'a>(given: &'a serde_json::Value, decoded: &serde_json::Value) -> Option<&'a str> {
    given
        .as_object()?
        .iter()
        .find_map(|(key, value)| match decoded.get(key) {
            Some(kept) => unknown_field(value, kept),
            None if matches!(value.to_string().as_str(), "null" | "false" | "0" | "[]") => None,
            None => Some(key),
        })
}
