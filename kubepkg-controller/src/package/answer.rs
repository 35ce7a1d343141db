//! Answers one question, and puts the answer into the state. Nothing is written to the cluster.

use std::time::Duration;

use kubepkg_api::Kind as _;
use kubepkg_api::v1::Package;
use kubepkg_backend::Feature;
use kubepkg_backend::v2::{PrepareRequest, ReleaseRequest, ReleasesRequest};

use super::context::Context;
use super::error::Error;
use super::relations::{neighbours, selection};
use super::settings::Problem;
use super::state::{Peers, State, WorkloadHealth};
use super::step::Question;
use super::{approval, crds, drift, health, inputs, observe};

/// The longest that a revision waits for other packages that are requested with it.
const PATIENCE: Duration = Duration::from_secs(5);

pub(super) async fn answer(ctx: &Context, s: &mut State, question: Question) -> Result<(), Error> {
    let (name, newest) = (s.name().to_owned(), s.newest());
    let problem = |error| Problem::of(&error);
    match question {
        Question::Plan(basis) => inputs::plan(ctx, s, basis).await?,
        Question::Charts(charts) => {
            for chart in charts {
                let digest = ctx.backend.prepare(PrepareRequest::new(&chart)).await;
                s.answers
                    .charts
                    .insert(chart.to_string(), digest.map_err(problem));
            }
        }
        Question::Releases(placements) => {
            for at in placements {
                let release = ctx.backend.status(ReleaseRequest::new(&name, &at)).await;
                s.answers.releases.insert(at, release.map_err(problem));
            }
        }
        Question::Marked => {
            let uid = s.package.metadata.uid.clone().unwrap_or_default();
            s.answers.marked = Some(
                ctx.backend
                    .releases(ReleasesRequest::new(&uid))
                    .await
                    .map_err(problem),
            );
        }
        Question::Records(at) => {
            let records = ctx.backend.records(ReleaseRequest::new(&name, &at)).await;
            s.answers.records.insert(at, records.map_err(problem));
        }
        Question::Checks(component, at, install) => {
            s.answers
                .checks
                .insert((newest, component), health::check(ctx, &at, &install).await);
        }
        Question::Api(api) => {
            let is_served = discover(ctx, s, &api).await?;
            s.answers.apis.insert(api, is_served);
        }
        Question::Crds(names) => s.answers.crds.extend(crds::read(ctx, names).await?),
        Question::ReleaseOf(package, at) => {
            let release = ctx.backend.status(ReleaseRequest::new(&package, &at)).await;
            s.answers.other_releases.insert(
                (package, at),
                release.ok().map(|release| release.state.phase),
            );
        }
        Question::CrdChanges(question) => {
            let changes = crds::changes(ctx, &name, &question).await;
            s.answers.crd_changes.push((question, changes));
        }
        Question::Peers => s.answers.peers = Some(peers(ctx, s)),
        Question::Platform(revision) => {
            let cluster = observe::snapshot(ctx, None).await?;
            s.answers.platform = Some(cluster.rollback(&name, Some(revision)));
        }
        Question::OwnCrd => {
            let own = crds::read(ctx, vec![Package::crd_name(&ctx.group)]).await?;
            let is_deleted = own.iter().any(|(_, crd)| {
                crd.as_ref()
                    .is_none_or(|crd| crd.metadata.deletion_timestamp.is_some())
            });
            s.answers.is_own_crd_deleted = Some(is_deleted);
        }
        Question::Drift => s.answers.drift = Some(drift::check(ctx, s).await),
        Question::Gates(revision, source) => {
            let answer = approval::ask(&ctx.gates, s, &revision, &source).await;
            s.answers
                .gates
                .insert((revision.number, revision.desired_digest), answer);
        }
        Question::Workloads => {
            let running = s
                .running()
                .filter(|_| s.operator.supports(Feature::HelmOwnership));
            let health = running.map(|running| ctx.workloads.health(running.placements()));
            s.answers.workloads = Some(health.unwrap_or(WorkloadHealth::Unwatched));
        }
    }
    Ok(())
}

/// Whether a group version is served; `None` while its server does not answer.
async fn discover(ctx: &Context, s: &State, api: &str) -> Result<Option<bool>, Error> {
    let is_served = match ctx.client.list_api_group_resources(api).await {
        Ok(_) => true,
        Err(kube::Error::Api(status)) if status.code == 404 => false,
        Err(kube::Error::Api(status)) if status.code == 503 => return Ok(None),
        Err(_) if s.running().is_some() => return Ok(None),
        Err(error) => return Err(Error::api("discovering", "API", api, error)),
    };
    ctx.relations.with(|graph| graph.set_served(api, is_served));
    Ok(Some(is_served))
}

fn peers(ctx: &Context, s: &State) -> Peers {
    let selections = ctx
        .selections
        .as_ref()
        .filter(|_| s.offer.selection.is_some());
    let is_waiting = ctx.relations.with(|graph| {
        neighbours::awaits_requirer(graph, s.name(), PATIENCE)
            || selections.is_some_and(|all| {
                selection::is_under_way(graph, all, all.age(s.name()) < PATIENCE)
            })
    });
    if is_waiting {
        Peers::Arriving
    } else {
        Peers::Settled
    }
}
