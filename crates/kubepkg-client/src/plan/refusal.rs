//! Why a plan cannot be made: one variant for each rule, with the objects that break it.

use kubepkg_api::shape::ShapeError;
use kubepkg_resolve::SolveError;

use super::step::{Origin, Why};

/// Why no plan can be made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// Nothing in the cluster says what the package is.
    #[error("there is no PackageSource {package} in the cluster{}", because(why))]
    NoSource {
        /// The package.
        package: String,
        /// Who needs it.
        why: Why,
        /// Sources of similar name or with such a capability.
        similar: Vec<String>,
    },
    /// The package was asked for twice with different constraints.
    #[error("{package} is requested twice, as {first:?} and as {second:?}")]
    AskedTwice {
        /// The package.
        package: String,
        /// One constraint.
        first: String,
        /// The other.
        second: String,
    },
    /// A constraint or version that cannot be parsed.
    #[error("{field} of {object} is not valid: {problem}")]
    Invalid {
        /// The object, such as `PackageSource a`.
        object: String,
        /// The field with the text, such as `version "x"`.
        field: String,
        /// What is wrong with it.
        problem: String,
    },
    /// The one version there is does not fit.
    #[error("{package} {version} does not satisfy {constraint:?}{}", because(why))]
    VersionMismatch {
        /// The package.
        package: String,
        /// The version its source holds.
        version: String,
        /// What it must satisfy.
        constraint: String,
        /// Who says so.
        why: Why,
        /// Where the version comes from.
        origin: Origin,
    },
    /// The source has no such variant.
    #[error("{package} {version} has no variant {variant:?}{}", because(why))]
    NoVariant {
        /// The package.
        package: String,
        /// The version its source holds.
        version: String,
        /// The variant that is wanted.
        variant: String,
        /// Who wants it.
        why: Why,
        /// The variants there are.
        available: Vec<String>,
    },
    /// Requirers, or a requirer and the Package itself, want different variants.
    #[error(
        "{package} cannot run both variant {first:?} ({first_by}) and variant {second:?} ({second_by})"
    )]
    VariantConflict {
        /// The package.
        package: String,
        /// One variant.
        first: String,
        /// Who wants it.
        first_by: String,
        /// The other.
        second: String,
        /// Who wants that.
        second_by: String,
    },
    /// Requirers pass different values for one key.
    #[error("{package} gets {first_value} for {path} {first_by} and {second_value} {second_by}")]
    ValuesConflict {
        /// The package.
        package: String,
        /// Component and path of the key.
        path: String,
        /// One value.
        first_value: String,
        /// Who passes it.
        first_by: String,
        /// The other value.
        second_value: String,
        /// Who passes that.
        second_by: String,
    },
    /// Nothing offers a capability.
    #[error("nothing in the cluster provides {capability}{}", because(why))]
    NoProvider {
        /// The capability.
        capability: String,
        /// Who needs it.
        why: Why,
    },
    /// Two packages exclude each other.
    #[error("{package} conflicts with {}{other}: {rule}", if *installed { "installed " } else { "" })]
    Conflict {
        /// The package of the plan.
        package: String,
        /// The other package.
        other: String,
        /// Whether the other one is installed and not part of the plan.
        installed: bool,
        /// Which entry says so.
        rule: String,
    },
    /// An installed package would lose what it requires.
    #[error("{package} {version} would break installed {requirer}, which requires {requirement}")]
    Breaks {
        /// The package of the plan.
        package: String,
        /// The version it would run.
        version: String,
        /// The installed package.
        requirer: String,
        /// What that requires.
        requirement: String,
    },
    /// Two packages list the same CRD.
    #[error("{package} and {owner} both own CRD {crd}")]
    CrdOwner {
        /// One package.
        package: String,
        /// The CRD.
        crd: String,
        /// The other package.
        owner: String,
    },
    /// Packages that wait for each other.
    #[error("packages require each other: {}", path.join(" -> "))]
    Cycle {
        /// The packages, the first one again at the end.
        path: Vec<String>,
    },
    /// No repository carries a requested package.
    #[error("package {package} was not found in any repository")]
    #[non_exhaustive]
    NotFound {
        /// The package.
        package: String,
        /// Packages with a similar name, or that provide it as a capability.
        similar: Vec<String>,
    },
    /// A package to upgrade is not installed.
    #[error("package {package} is not installed")]
    #[non_exhaustive]
    NotInstalled {
        /// The package.
        package: String,
    },
    /// The cluster cannot reproduce a lock file.
    #[error("cannot reproduce the lock file:\n  {}", differences.join("\n  "))]
    #[non_exhaustive]
    LockMismatch {
        /// One sentence for each difference.
        differences: Vec<String>,
    },
    /// No combination of versions satisfies the request.
    #[error("{error}")]
    #[non_exhaustive]
    Unsatisfiable {
        /// The facts that contradict each other.
        error: SolveError,
        /// Why the repositories offer no other versions.
        notes: Vec<String>,
    },
    /// Several packages could provide a capability, and nothing selects one.
    #[error("{requirer} requires {capability}, which several packages provide: {}", providers.join(", "))]
    #[non_exhaustive]
    AmbiguousProvider {
        /// The capability.
        capability: String,
        /// The package that requires it.
        requirer: String,
        /// The providers that would work.
        providers: Vec<String>,
    },
    /// A requirer passes values that the required package cannot take.
    #[error(transparent)]
    Shape(ShapeError),
    /// A component was named that the plan does not have.
    #[error("unknown component {component}")]
    #[non_exhaustive]
    UnknownComponent {
        /// The name that was given.
        component: String,
        /// The valid names.
        available: Vec<String>,
    },
    /// Several packages of the plan have a component of this name.
    #[error("component {component} is ambiguous; use one of {}", candidates.join(", "))]
    #[non_exhaustive]
    AmbiguousComponent {
        /// The name that was given.
        component: String,
        /// The matches, as `PACKAGE/COMPONENT`.
        candidates: Vec<String>,
    },
    /// The package is being removed.
    #[error("{package} is being removed")]
    BeingRemoved {
        /// The package.
        package: String,
    },
    /// The operator's backend cannot install from a package tree.
    #[error(
        "{package} comes from a package tree, which the operator's {backend} backend cannot install; publish its charts"
    )]
    NeedsTrees {
        /// The package.
        package: String,
        /// The backend.
        backend: String,
    },
    /// A repository that may be the one to supply a package cannot be read.
    #[error(
        "repository {repository} cannot be read, and {package} may come from it; nothing was written"
    )]
    #[non_exhaustive]
    RepositoryUnavailable {
        /// The package.
        package: String,
        /// The repository.
        repository: String,
    },
    /// A Package has settings for a component that the planned version lacks.
    #[error(
        "{package} {version} has no component {component} (it has {}), but the Package has settings for it; move spec.components.{component} in the same edit that changes spec.version",
        available.join(", ")
    )]
    #[non_exhaustive]
    StaleSettings {
        /// The package.
        package: String,
        /// The planned version.
        version: String,
        /// The component.
        component: String,
        /// The components of the planned variant.
        available: Vec<String>,
    },
}

fn because(why: &Why) -> String {
    match why {
        Why::Requested => String::new(),
        Why::Required { .. } => format!(", {why}"),
    }
}

impl PlanError {
    /// Refuses to plan a package whose offer is unknown.
    pub(super) fn check_readable(
        supply: &kubepkg_plan::Supply<'_>,
        package: &str,
    ) -> Result<(), Self> {
        supply.outage(package).map_or(Ok(()), |outage| {
            Err(Self::RepositoryUnavailable {
                package: package.to_owned(),
                repository: outage.repository.clone(),
            })
        })
    }

    /// Fails unless `constraint` is blank or valid.
    pub(super) fn check_constraint(
        constraint: &str,
        object: impl FnOnce() -> String,
    ) -> Result<(), Self> {
        match kubepkg_resolve::Constraint::parse(constraint) {
            Err(error) if !constraint.trim().is_empty() => Err(Self::Invalid {
                object: object(),
                field: format!("constraint {constraint:?}"),
                problem: error.to_string(),
            }),
            _ => Ok(()),
        }
    }
}
