//! A requested rollback holds its version until a person asks to move the package.

use kubepkg_api::v1::{Package, PackageSpec};
use kubepkg_api::{canonical, keys};
use serde::{Deserialize, Serialize};

/// What was requested of a package when it was rolled back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Hold {
    /// The digest of all that asks for a version. Another one ends the hold.
    pub request: String,
    /// The digest of the Package's variant and components. Others are applied to the version that is held.
    pub settings: String,
    /// The package with which it was rolled back, if any. Moving that one ends this hold too.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub leader: String,
    /// The ID of the plan that rolled it back, if any.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub plan: String,
}

/// An annotation of a Package; empty if it is absent.
pub fn annotation<'a>(package: &'a Package, key: &str) -> &'a str {
    let all = package.metadata.annotations.as_ref();
    all.and_then(|all| all.get(key)).map_or("", String::as_str)
}

fn digest(value: &impl Serialize) -> String {
    canonical::digest(value)
        .map(|d| d.hex().to_string())
        .unwrap_or_default()
}

impl Hold {
    /// A hold on a package as it is requested now. `hand_written` is the digest of its source, unless that is selected.
    pub fn of(package: &Package, hand_written: Option<&str>) -> Self {
        let spec = package.spec.without_defaults();
        Self {
            request: Self::request_of(&spec, annotation(package, keys::RETRY), hand_written),
            settings: digest(&(&spec.variant, &spec.components)),
            ..Self::default()
        }
    }

    /// The [`request`](Self::request) of a Package with this spec and retry annotation.
    pub fn request_of(spec: &PackageSpec, retry: &str, hand_written: Option<&str>) -> String {
        digest(&(
            &spec.version,
            &spec.repository,
            &spec.digest,
            retry,
            hand_written,
        ))
    }

    /// Whether a hold lasts. `stands` says of a package whether its request is still that of its own hold, and is
    /// `None` if the package is gone.
    pub fn lasts(&self, package: &str, stands: impl Fn(&str) -> Option<bool>) -> bool {
        stands(package) == Some(true) && stands(&self.leader) != Some(false)
    }
}
