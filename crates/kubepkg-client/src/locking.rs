//! Makes a [`Lock`] from a cluster, from a resolution or from a file.

use std::path::Path;

use kubepkg_api::v1::PackageSpec;
use kubepkg_api::{DEFAULT_VARIANT, PackageName, PackageSourceSpec, keys, spec_digest};
use kubepkg_plan::Supply;

use crate::error::ClientError;
use crate::files;
use crate::goal::is_ready;
use crate::inventory::{Inventory, dependency_reason, stays};
use crate::lock::{Lock, Locked};
use crate::plan::Resolved;

impl Lock {
    /// Locks what a cluster runs.
    ///
    /// # Errors
    /// [`ClientError::Lock`] if a package is not ready, or has an unpinned chart.
    pub fn of_running(view: &Inventory) -> Result<Self, ClientError> {
        let supply = Supply::new(view, None, &[]);
        let staying = view.packages.iter().filter(|(_, package)| stays(package));
        let entries = staying.map(|(name, package)| {
            let version = package
                .status
                .as_ref()
                .map(|status| status.version.as_str());
            let source = supply.running(name).or_else(|| supply.stored(name));
            let source =
                source.filter(|source| is_ready(package) && Some(source.version()) == version);
            let source = source.ok_or_else(|| {
                refusal(name, "it is not ready at a version whose source is known")
            })?;
            let variant = view
                .installed_variant(name)
                .map_or(DEFAULT_VARIANT, |variant| &variant.name);
            entry(
                name,
                source.spec,
                &package.spec,
                variant,
                dependency_reason(package),
            )
        });
        Ok(Self {
            lock_version: Self::VERSION,
            packages: entries.collect::<Result<_, _>>()?,
        })
    }

    /// Locks the result of [`resolve`](crate::resolve).
    ///
    /// # Errors
    /// [`ClientError::Lock`] if a package has an unpinned chart.
    pub fn of_resolved(packages: &[Resolved]) -> Result<Self, ClientError> {
        let entries = packages.iter().map(|package| {
            let dependency = package
                .annotations
                .get(keys::DEPENDENCY)
                .and_then(Option::as_deref);
            entry(
                &package.name,
                &package.source,
                &package.package,
                &package.variant,
                dependency,
            )
        });
        Ok(Self {
            lock_version: Self::VERSION,
            packages: entries.collect::<Result<_, _>>()?,
        })
    }

    /// Reads a lock file in YAML or JSON; `-` is standard input.
    ///
    /// # Errors
    /// The file cannot be read, is larger than 16 MiB, or is not a lock file of a supported version.
    pub fn read(path: &Path) -> Result<Self, ClientError> {
        let documents = files::documents(path, &files::bytes(path)?)?;
        let [(number, document)] = &documents[..] else {
            return Err(files::invalid(
                path,
                1,
                "a lock file has exactly one document",
            ));
        };
        let invalid = |problem: String| files::invalid(path, *number, problem);
        if document["lockVersion"] != Self::VERSION {
            return Err(invalid(format!("expected lockVersion: {}", Self::VERSION)));
        }
        let lock: Self = serde_path_to_error::deserialize(document)
            .map_err(|error| invalid(error.to_string()))?;
        if let Some(error) = lock.names().find_map(|name| PackageName::new(name).err()) {
            return Err(invalid(error.to_string()));
        }
        if lock.packages.is_empty() {
            return Err(invalid("it lists no packages".to_owned()));
        }
        Ok(lock)
    }
}

fn refusal(package: &str, problem: impl std::fmt::Display) -> ClientError {
    ClientError::Lock {
        package: package.to_owned(),
        problem: problem.to_string(),
    }
}

fn entry(
    name: &str,
    source: &PackageSourceSpec,
    spec: &PackageSpec,
    variant: &str,
    dependency: Option<&str>,
) -> Result<(String, Locked), ClientError> {
    let has_pinned_tree = source
        .source_ref
        .as_ref()
        .is_some_and(|tree| tree.url.contains("@sha256:"));
    let mut components = source
        .variant(variant)
        .into_iter()
        .flat_map(|variant| &variant.components);
    if let Some(unpinned) = components.find(|component| {
        component
            .chart
            .as_ref()
            .map_or(!has_pinned_tree, |chart| chart.digest.is_empty())
    }) {
        return Err(refusal(
            name,
            format!(
                "the chart of component {} has no digest; add one to the PackageSource",
                unpinned.name
            ),
        ));
    }
    let locked = Locked {
        version: source.version_or_unversioned().to_owned(),
        build: source.build,
        digest: spec_digest(source).map_err(|error| refusal(name, error))?,
        variant: variant.to_owned(),
        variant_from_requirers: spec.variant.is_empty() && variant != DEFAULT_VARIANT,
        dependency: dependency.map(str::to_owned),
    };
    Ok((name.to_owned(), locked))
}
