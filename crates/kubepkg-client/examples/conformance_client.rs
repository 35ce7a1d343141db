//! Plans every package of a published index, alone and in pairs, and checks each result against the index itself.
//!
//! The argument is a directory that contains `real-inputs/repository/index.yaml`.
#![allow(clippy::print_stdout, reason = "example")]

use std::error::Error;
use std::path::PathBuf;

use kubepkg_api::Variant;
use kubepkg_api::conflict::Party;
use kubepkg_client::plan::{PlanError, Request};
use kubepkg_client::{Resolved, resolve};
use kubepkg_repo::{Accepted, Admission, Catalog, Index};

fn party(package: &Resolved) -> Party<'_> {
    Party::of(&package.name, &package.source)
}

fn clash(a: &Resolved, b: &Resolved) -> bool {
    party(a).conflict_with(&party(b)).is_some()
        || (a.name != b.name && a.source.crds.iter().any(|crd| b.source.crds.contains(crd)))
}

/// The plan has the requests, the operator selects its versions, and earlier packages meet each one's requirements.
fn is_sound(catalog: &Catalog, requests: &[Request], plan: &[Resolved]) -> bool {
    let is_installable = |(position, package): (usize, &Resolved)| {
        let earlier = &plan[..position];
        let needs = package
            .source
            .variant(&package.variant)
            .map(Variant::requirements)
            .unwrap_or_default();
        needs.iter().all(|need| {
            need.optional
                || earlier.iter().any(|other| {
                    party(other).offers(need.target())
                        && need.accepts(&other.source.version) == Ok(true)
                })
        }) && !earlier.iter().any(|other| clash(package, other))
            && catalog
                .select(&package.name, &package.package.version, None)
                .is_ok_and(|selected| *selected.release.spec() == package.source)
    };
    plan.iter().enumerate().all(is_installable)
        && requests.iter().all(|request| {
            plan.iter()
                .any(|package| package.name == request.package.as_str())
        })
}

fn main() -> Result<(), Box<dyn Error>> {
    let directory = PathBuf::from(
        std::env::args_os()
            .nth(1)
            .ok_or("usage: conformance_client DIR")?,
    );
    let index = Index::parse(&std::fs::read(
        directory.join("real-inputs/repository/index.yaml"),
    )?)?;
    let catalog = Catalog::new([Accepted::trusted("main", 0, index)], Admission::default());
    let mut alone = Vec::new();
    for offer in catalog.offers() {
        let request: Request = offer.package().name().parse()?;
        let plan = resolve(&catalog, std::slice::from_ref(&request), None)?;
        if !is_sound(&catalog, std::slice::from_ref(&request), &plan) {
            return Err(format!("unsound plan for {}", request.package).into());
        }
        alone.push((request, plan));
    }
    let (mut planned, mut refused) = (0, 0);
    for (position, (first, first_plan)) in alone.iter().enumerate() {
        for (second, second_plan) in &alone[..position] {
            let requests = [first.clone(), second.clone()];
            let clashes = first_plan
                .iter()
                .any(|a| second_plan.iter().any(|b| clash(a, b)));
            match resolve(&catalog, &requests, None) {
                Ok(plan) if is_sound(&catalog, &requests, &plan) => planned += 1,
                Err(PlanError::Unsatisfiable { .. } | PlanError::CrdOwner { .. }) if clashes => {
                    refused += 1;
                }
                other => {
                    return Err(format!(
                        "wrong result for {} with {}: {:?}",
                        first.package,
                        second.package,
                        other.err()
                    )
                    .into());
                }
            }
        }
    }
    println!(
        "client: all {} packages plan; {planned} pairs plan and {refused} are refused for a declared conflict or a shared CRD",
        alone.len()
    );
    Ok(())
}
