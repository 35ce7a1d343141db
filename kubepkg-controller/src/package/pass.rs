//! One pass over one package: decide, answer or perform, and repeat until there is nothing to do.

use std::time::Duration;

use kubepkg_api::{chain, keys};
use kubepkg_backend::{Outcome, Placement, with_shared_reads};

use super::answer::answer;
use super::cache::{Versions, version};
use super::context::Context;
use super::decide::next_step;
use super::desired::digest;
use super::error::{Error, MAX_STEPS};
use super::observe::{self, Objects};
use super::perform::{perform, save};
use super::relations::{Basis, Graph, Link, Node, Offer};
use super::report::Settled;
use super::state::State;
use super::status::status_of;
use super::step::{self, Action, Question, Step, Verdict};
use super::stored::Stored;
use super::write;

/// What a pass leaves to be waited for.
#[derive(Default)]
pub(super) struct Rest {
    /// When to look again; `None` waits for a change of the package or its source.
    pub look_again: Option<Duration>,
    /// Releases that wait for their objects.
    pub awaited: Vec<Placement>,
}

pub(super) async fn pass(ctx: &Context, name: &str) -> Result<Rest, Error> {
    match with_shared_reads(Box::pin(attempt(ctx, name))).await {
        // An object changed during the pass, or the cache was behind. The second attempt reads from the API server.
        Err(error) if error.is_conflict() => with_shared_reads(Box::pin(attempt(ctx, name))).await,
        result => result,
    }
}

async fn attempt(ctx: &Context, name: &str) -> Result<Rest, Error> {
    let Some(objects) = Box::pin(observe::observe(ctx, name)).await? else {
        ctx.relations
            .with(|graph| graph.update(name, |node| node.set_package(None)));
        ctx.forget(name);
        return Ok(Rest::default());
    };
    let source_version = objects.source.iter().flatten().map(version).sum();
    let (mut state, basis) = ctx.relations.with(|graph| begin(ctx, graph, objects));
    let newest = state.newest();
    let verdict = Box::pin(run(ctx, &mut state)).await;
    // A revision that was reserved and not recorded blocks nobody.
    state.reserved = None;
    ctx.relations.with(|graph| publish(graph, &state));
    let verdict = match verdict {
        Ok(Some(verdict)) => verdict,
        Ok(None) => {
            ctx.forget(name);
            return Ok(Rest::default());
        }
        Err(error) => return Err(reported(ctx, &mut state, error).await),
    };
    let versions = Versions {
        package: version(&state.package),
        source: source_version,
        revisions: state
            .revisions
            .iter()
            .map(|r| (r.number, r.resource_version.clone()))
            .collect(),
    };
    ctx.cache.finish(name, versions);
    let has_recorded = state.newest() != newest;
    // This tells dependents that the status is up to date.
    ctx.relations.with(|graph| {
        graph.update(name, |node| {
            node.set_package(Some(&state.package));
            // The pass itself may have begun or ended a hold.
            let is_held = if has_recorded { node.is_held } else { basis.2 };
            node.settled = Some((basis.0, basis.1, is_held));
        });
    });
    let outcomes = state.answers.outcomes.into_iter();
    let awaited = outcomes.filter(|(_, outcome)| matches!(outcome, Ok(Outcome::Waiting { .. })));
    Ok(Rest {
        look_again: verdict.settled.look_again,
        awaited: awaited.map(|(release, _)| release).collect(),
    })
}

/// Takes steps until the status is written; `None` once the package is let go.
async fn run(ctx: &Context, state: &mut State) -> Result<Option<Verdict>, Error> {
    // Every message of the pass is masked with the secrets among these values.
    Box::pin(answer(ctx, state, Question::Plan(step::Basis::Offered))).await?;
    for _ in 0..MAX_STEPS {
        // Backend calls take time, and deadlines count from the moment that a component starts.
        state.now = ctx.now();
        state.answers.redact(&state.secrets);
        match ctx.relations.with(|graph| decide(graph, state)) {
            Step::Ask(question) => Box::pin(answer(ctx, state, *question)).await?,
            Step::Act(action) => {
                // Only the variant is logged, since its fields may hold values.
                let kind = || {
                    format!("{action:?}")
                        .chars()
                        .take_while(char::is_ascii_alphabetic)
                        .collect::<String>()
                };
                tracing::debug!(package = state.name(), action = kind(), "acting");
                let is_last = matches!(*action, Action::RemoveFinalizer(_));
                Box::pin(perform(ctx, state, *action)).await?;
                if is_last {
                    return Ok(None);
                }
            }
            Step::Settle(verdict) => {
                if state.has_finalizer(keys::CLEANUP_FINALIZER) || !state.is_deleted() {
                    save(ctx, state).await?;
                    let status = status_of(state, &verdict);
                    write::status(ctx, state, &verdict.settled.report, status).await?;
                }
                return Ok(Some(*verdict));
            }
        }
    }
    Err(Error::Restless {
        package: state.name().to_owned(),
    })
}

/// The next step. A reservation takes effect before the graph is unlocked.
fn decide(graph: &mut Graph, state: &mut State) -> Step {
    publish(graph, state);
    let step = next_step(state, graph);
    if let Step::Act(action) = &step
        && matches!(**action, Action::Reserve(_))
    {
        state.assume(action);
        publish(graph, state);
    }
    step
}

/// Tells other packages what this one may have in the cluster.
fn publish(graph: &mut Graph, state: &State) {
    let since = state.running().map_or(0, |running| running.number);
    let deployed = state
        .revisions
        .iter()
        .filter(|r| r.number >= since)
        .map(Stored::summary);
    let deployed = deployed.chain(state.reserved.clone()).collect();
    graph.update(state.name(), |node| node.set_revisions(deployed));
}

/// Puts what the pass has read into the graph, and the package's shape into its state.
fn begin(ctx: &Context, graph: &mut Graph, objects: Objects) -> (State, Basis) {
    let source = objects.source.clone().and_then(Result::ok);
    let mut state = observe::state_of(ctx, objects);
    let name = state.name().to_owned();
    let legacy = state
        .latest()
        .filter(|latest| latest.record.source.is_none());
    let is_edited = legacy
        .zip(state.offer.source.spec())
        .is_some_and(|(latest, source)| {
            let unshaped = kubepkg_api::shape::Shape::of(&state.package.spec);
            digest(&state.package, source, &unshaped)
                .is_ok_and(|digest| digest != latest.desired_digest)
        });
    graph.update(&name, |node| {
        node.set_package(Some(&state.package));
        node.set_source(source.as_ref());
        node.edited = is_edited;
    });
    publish(graph, &state);
    let node = graph.node(&name);
    state.shape = node.and_then(|node| node.shape.clone());
    let mut involved = graph.linked(Link::Shapes, &name).into_iter().chain(node);
    state.is_shape_deferred = state.shape.is_some() && involved.all(Node::is_legacy);
    let selections = ctx
        .selections
        .as_ref()
        .filter(|_| !state.offer.is_hand_written());
    state.offer.selection = selections.map(|all| all.get(&state.package.metadata));
    let basis = (
        source.as_ref().map(Offer::of),
        state.shape.clone(),
        node.is_some_and(|node| node.is_held),
    );
    (state, basis)
}

/// Puts a refusal by the API server into the package's status, where users see it, and passes the error on.
async fn reported(ctx: &Context, state: &mut State, error: Error) -> Error {
    if error.is_refusal() {
        let message = format!(
            "the API server refused a request of the operator: {}",
            chain(&error)
        );
        let verdict = Verdict::from(Settled::progressing(message, Duration::ZERO));
        let status = status_of(state, &verdict);
        // Failing to write the status too is the lesser error.
        let _ = write::status(ctx, state, &verdict.settled.report, status).await;
    }
    error
}
