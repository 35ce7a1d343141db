//! From a source and a Package to the desired state, or to the report on why there is none.
//!
//! What is refused here leaves the running revision alone: nothing is rendered, recorded or removed.

use kubepkg_api::shape::{Member, Shape, ShapeError, shapes};
use kubepkg_api::{PackageReason, PackageSourceSpec, UNVERSIONED, keys};
use kubepkg_plan::{Provenance, Terms, annotation};
use kubepkg_resolve::satisfies;

use super::desired::{self, Inputs, Plan};
use super::report::{Next, Settled};
use super::settings::Source;
use super::state::State;
use super::step::Basis;

pub(super) fn invalid(message: String) -> Settled {
    Settled::stalled(PackageReason::InvalidConfiguration, message)
}

/// The source of a basis, and its inputs other than values from objects.
pub(super) fn source(s: &State, basis: Basis) -> Result<(&PackageSourceSpec, Inputs), Settled> {
    let name = s.name();
    let live = s
        .shape
        .clone()
        .and_then(Result::ok)
        .filter(|_| !s.is_shape_deferred);
    let mut shape = live.unwrap_or_else(|| Shape::of(&s.package.spec));
    let mut provenance = Provenance::default();
    let source = match (basis, &s.offer.source) {
        (Basis::Running(number) | Basis::Recorded(number), _) => {
            let record = s.revision(number).map(|stored| &stored.record);
            let recorded = record.and_then(|r| r.whole_source().zip(r.provenance.as_ref()));
            let (source, recorded) = recorded.ok_or_else(|| {
                invalid(format!("revision {number} does not record its source, so its settings cannot change; upgrade the package"))
            })?;
            provenance.repository.clone_from(&recorded.repository);
            provenance.digest.clone_from(&recorded.digest);
            if basis == Basis::Recorded(number) {
                let member = Member::of(name, &s.package.spec, source).staying_at(None);
                let kept = shapes([member.keeping(Some(&recorded.passed))]).remove(name);
                shape = kept.and_then(Result::ok).unwrap_or(shape);
            }
            source.as_ref()
        }
        (Basis::Offered, Source::Present(source)) => {
            provenance.repository = s.offer.repository.clone().unwrap_or_default();
            provenance.digest.clone_from(&s.offer.digest);
            source.as_ref()
        }
        (Basis::Offered, Source::Missing) => {
            return Err(Settled::stalled(
                PackageReason::PackageSourceNotFound,
                format!(
                    "there is no PackageSource {name} and no repository is in use; create the PackageSource"
                ),
            ));
        }
        (Basis::Offered, Source::Malformed(why)) => {
            return Err(invalid(format!(
                "PackageSource {name} cannot be read: {why}"
            )));
        }
    };
    provenance.build = source.build;
    provenance.terms = Terms::of(&s.package.spec);
    provenance.passed.clone_from(shape.passed_by());
    annotation(&s.package, keys::RESET_SHAPE).clone_into(&mut provenance.reset);
    let inputs = Inputs {
        shape,
        group: s.operator.group.clone(),
        provenance,
        ..Inputs::default()
    };
    Ok((source, inputs))
}

/// The desired state, if every gate lets it pass.
pub(super) fn plan(
    s: &State,
    basis: Basis,
    source: &PackageSourceSpec,
    inputs: Inputs,
) -> Result<Plan, Settled> {
    let name = s.name();
    let accepted = if basis == Basis::Offered {
        version(s, name, &source.version)
    } else {
        Ok(())
    };
    let is_shaped =
        accepted.is_ok() && !s.is_shape_deferred && !matches!(basis, Basis::Recorded(_));
    if let Some(Err(error)) = s.shape.as_ref().filter(|_| is_shaped) {
        return Err(disagreement(error));
    }
    let wanted = inputs.variant(&s.package);
    let Some(variant) = source.variants.iter().find(|v| v.name == wanted) else {
        let known: Vec<&str> = source.variants.iter().map(|v| v.name.as_str()).collect();
        let known = if known.is_empty() {
            "none".to_owned()
        } else {
            known.join(", ")
        };
        return Err(Settled::stalled(
            PackageReason::VariantNotFound,
            format!(
                "PackageSource {name} has no variant {wanted}; it has {known}; set spec.variant of the Package"
            ),
        ));
    };
    accepted?;
    let plan = desired::plan(&s.package, source, variant, inputs)
        .map_err(|error| invalid(error.to_string()))?;
    match &plan.inputs.problem {
        Some(problem) if !plan.installs.is_empty() => Err(invalid(problem.clone())),
        _ => Ok(plan),
    }
}

fn disagreement(error: &ShapeError) -> Settled {
    let advice = if matches!(error, ShapeError::UnknownComponent { .. }) {
        "correct the requirement"
    } else {
        "change or remove one of them"
    };
    let mut settled = Settled::stalled(
        PackageReason::ConflictingRequirements,
        format!("{error}; {advice}"),
    );
    // Requirers that are upgraded together disagree for a moment.
    settled.report.next = Next::Operator;
    settled
}

/// Whether the source's version is one the Package accepts.
fn version(s: &State, name: &str, version: &str) -> Result<(), Settled> {
    let version = if version.is_empty() {
        UNVERSIONED
    } else {
        version
    };
    let constraint = s.package.spec.version.as_str();
    let refuse = |message| Err(Settled::stalled(PackageReason::VersionMismatch, message));
    match satisfies(version, constraint) {
        Ok(true) if ["", &s.offer.digest].contains(&s.package.spec.digest.as_str()) => Ok(()),
        Ok(true) => refuse(format!(
            "PackageSource {name} has digest {}, not the pinned one; change or remove spec.digest of the Package",
            s.offer.digest
        )),
        Ok(false) => refuse(format!(
            "PackageSource {name} has version {version}, which does not satisfy {constraint}; change spec.version of the Package or the source"
        )),
        Err(error) => refuse(format!(
            "version {version} of PackageSource {name} cannot be compared with spec.version {constraint}: {error}"
        )),
    }
}
