//! The stages of a compilation: check, lower, order, generate, synthesize and label.
//!
//! An element that fails a stage is left out of the later ones while the others continue, so that
//! one run reports as many problems as possible.

mod autoscaled;
mod capabilities;
mod check;
mod collisions;
mod enforce;
mod entries;
mod generate;
mod holders;
mod lower;
mod network;
mod order;
mod ownership;
mod raw;
mod references;
mod session;

pub(crate) use capabilities::evaluate_profile;
pub use collisions::check_collisions;
pub(crate) use entries::check_policy_entries;
pub(crate) use session::Session;

use crate::document::Application;
use crate::error::Result;
use crate::output::Build;

pub(crate) fn run(mut session: Session<'_>, mut application: Application) -> Result<Build> {
    let source = application.source.take();
    let result = stages(&mut session, application);
    let build = session.errors.collect(result).unwrap_or_default();
    match source {
        Some(source) => source.locate(session.errors).or(build),
        None => session.errors.sorted().or(build),
    }
}

fn stages(session: &mut Session<'_>, mut application: Application) -> Result<Build> {
    application.stamp_origins();
    session.check_authored(&application);
    let application = session.lower(application)?;
    let plan = session.plan(&application)?;
    let (mut groups, components) = session.generate(&application, &plan);
    session.synthesize(&application, &components, &mut groups);
    let mut groups = groups.into_iter();
    let mut build = Build {
        name: application.name.clone(),
        namespace: session
            .document_context(&application)
            .namespace()
            .to_owned(),
        bundle: groups.next().unwrap_or_default(),
        groups: groups.collect(),
        warnings: std::mem::take(&mut session.state.warnings),
        consumed_capabilities: std::mem::take(&mut session.state.consumed),
        extensions: plan.extensions,
    };
    session
        .errors
        .collect(ownership::apply(&mut build, session.options));
    build.warnings.extend(collisions::forced_volumes(&build));
    if session.enforces {
        let result = enforce::check_operator_workloads(&build, &session.options.policy);
        session
            .errors
            .collect(session.options.format.refuses(result, &mut build.warnings));
    }
    autoscaled::release_replicas(&mut build, session.options.format);
    build
        .warnings
        .extend(references::check(&build, &session.options.label_key()));
    collisions::check_units(&build).map(|()| build)
}
