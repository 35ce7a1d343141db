//! Which packages a removal takes, and why it may be refused: a pure function of a [`Inventory`].

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::PackageName;

#[allow(deprecated, reason = "released path")]
pub use crate::compat::removal;
use crate::inventory::{Inventory, dependency_reason, stays};

/// A package that goes, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Removed {
    /// The package.
    pub package: String,
    /// `requested`, or why nothing keeps it.
    pub reason: String,
}

/// Why packages cannot be removed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RemovalError {
    /// There is no such package.
    #[error("there is no package {package} in the cluster")]
    NotInstalled {
        /// The name that was given.
        package: String,
    },
    /// Packages that stay need them.
    #[error("cannot remove: {}", reasons.join("; "))]
    Needed {
        /// One sentence for each need.
        reasons: Vec<String>,
        /// What was to be removed.
        asked: Vec<String>,
        /// The packages that need it.
        requirers: Vec<String>,
    },
}

impl Inventory {
    /// The packages that go, those that need others before what they need.
    ///
    /// # Errors
    /// [`RemovalError`] when a package is unknown, or when one that stays requires it: by name, or by a capability
    /// that no other package would provide any more. Optional requirements do not count, and neither does a
    /// capability that the API server serves or that nobody declares.
    pub fn removal(
        &self,
        asked: &[PackageName],
        autoremove: bool,
    ) -> Result<Vec<Removed>, RemovalError> {
        let mut going: BTreeMap<String, String> = BTreeMap::new();
        for name in asked {
            if !self.packages.contains_key(name.as_str()) {
                return Err(RemovalError::NotInstalled {
                    package: name.to_string(),
                });
            }
            going.insert(name.to_string(), "requested".to_owned());
        }
        let mut reasons = Vec::new();
        let mut requirers = BTreeSet::new();
        for package in going.keys() {
            for (requirer, reason) in needed_by(self, package, &going) {
                reasons.push(reason);
                requirers.insert(requirer);
            }
        }
        if !reasons.is_empty() {
            return Err(RemovalError::Needed {
                reasons,
                asked: going.into_keys().collect(),
                requirers: requirers.into_iter().collect(),
            });
        }
        if autoremove {
            while let Some((name, reason)) = orphan(self, &going) {
                going.insert(name, reason);
            }
        }
        let order = self.requirers_first(going.keys().map(String::as_str));
        Ok(order
            .into_iter()
            .map(|name| Removed {
                package: name.to_owned(),
                reason: going[name].clone(),
            })
            .collect())
    }
}

/// The first package that was installed as a requirement and that nothing staying requires.
fn orphan(view: &Inventory, going: &BTreeMap<String, String>) -> Option<(String, String)> {
    view.packages.iter().find_map(|(name, package)| {
        let reason = dependency_reason(package)?;
        let free = stays(package)
            && !going.contains_key(name)
            && needed_by_staying(view, name, going).is_empty();
        let text = format!("no longer required (installed as a requirement: {reason})");
        free.then(|| (name.clone(), text))
    })
}

/// Who, of the packages that stay, loses what it requires when `package` goes with the others, and how.
fn needed_by(
    view: &Inventory,
    package: &str,
    going: &BTreeMap<String, String>,
) -> Vec<(String, String)> {
    let mut needs = Vec::new();
    for requirer in staying(view, going) {
        for need in view.installed_needs(requirer) {
            if need.package == package {
                needs.push((
                    requirer.clone(),
                    format!("{package} is required by {requirer}"),
                ));
            } else if !need.capability.is_empty() && loses(view, package, &need.capability, going) {
                let capability = &need.capability;
                needs.push((
                    requirer.clone(),
                    format!("{package} provides {capability}, which {requirer} requires"),
                ));
            }
        }
    }
    needs
}

/// As [`needed_by`], for a package that is not going yet.
fn needed_by_staying(
    view: &Inventory,
    package: &str,
    going: &BTreeMap<String, String>,
) -> Vec<(String, String)> {
    let mut with = going.clone();
    with.insert(package.to_owned(), String::new());
    needed_by(view, package, &with)
}

/// Whether the capability is lost with the packages that go, and `package` is one of those that provide it.
fn loses(
    view: &Inventory,
    package: &str,
    capability: &str,
    going: &BTreeMap<String, String>,
) -> bool {
    view.provides(package, capability)
        && !staying(view, going).any(|other| view.provides(other, capability))
}

fn staying<'a>(
    view: &'a Inventory,
    going: &'a BTreeMap<String, String>,
) -> impl Iterator<Item = &'a String> {
    let packages = view.packages.iter().filter(|(_, package)| stays(package));
    packages
        .map(|(name, _)| name)
        .filter(|name| !going.contains_key(*name))
}
