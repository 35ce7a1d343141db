//! What a cluster's operator tells clients about itself, so that their plans match its behaviour.

use serde::{Deserialize, Serialize};

/// The operator's settings that change what a plan does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the abilities are independent"
)]
pub struct OperatorProfile {
    /// The name of its backend.
    pub backend: String,
    /// The backend can roll back.
    pub rollback: bool,
    /// The backend can install from package trees.
    pub trees: bool,
    /// The backend keeps volumes on request.
    pub keeps_volumes: bool,
    /// The backend writes the objects that the built-in Helm SDK would, so a client can preview them.
    pub previews: bool,
    /// The version of the operator; empty if it has not published one.
    pub version: String,
    /// The namespace and name of the platform values Secret.
    pub values_secret: Option<(String, String)>,
    /// The registry that it fetches all charts from.
    pub mirror: Option<String>,
    /// What it does with the images of rendered workloads.
    pub images: ImageSettings,
}

/// What an operator does with the images of rendered workloads. By default, nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct ImageSettings {
    /// Images that the package pins are rewritten to their digests.
    pub pin: bool,
    /// They are also rewritten to their copies in this mirror.
    pub mirror: Option<String>,
    /// What happens to the other images.
    pub policy: ImagePolicy,
}

/// What happens to a rendered image that its package does not pin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ImagePolicy {
    /// It is applied.
    #[default]
    Off,
    /// It is applied and reported.
    Warn,
    /// Its component is refused.
    Enforce,
}

impl OperatorProfile {
    /// The annotation of the Package CRD that holds the profile as JSON.
    pub const ANNOTATION: &str = "kubepkg.dev/operator";

    /// Reads the profile from the metadata of the Package CRD. Without one, the operator has the default flags.
    pub fn of(crd: &kube::core::ObjectMeta) -> Self {
        let text = crd
            .annotations
            .as_ref()
            .and_then(|all| all.get(Self::ANNOTATION));
        let mut profile: Self = text
            .and_then(|text| serde_json::from_str(text).ok())
            .unwrap_or_default();
        // An operator that publishes no version does not publish these either.
        if profile.version.is_empty() && profile.backend != "helm" {
            (profile.keeps_volumes, profile.previews) = (false, false);
        }
        profile
    }
}

impl Default for OperatorProfile {
    fn default() -> Self {
        Self {
            backend: "helm".to_owned(),
            rollback: true,
            trees: true,
            keeps_volumes: true,
            previews: true,
            version: String::new(),
            values_secret: None,
            mirror: None,
            images: ImageSettings::default(),
        }
    }
}
