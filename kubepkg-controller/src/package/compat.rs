//! The released functions that take the deprecated resource types, as thin calls of the current ones.

#![allow(deprecated, reason = "this module implements the deprecated items")]

mod shapes;

use std::sync::Arc;

use kube::Client;
use kubepkg_api::shape::Shape;
use kubepkg_api::{
    ApiGroup, Package, PackageRevision, PackageSource, PackageSourceSpec, PackageStatus, Variant,
    extended, keys,
};
use kubepkg_backend::{Pruned, Redactor};

pub use self::shapes::{Action, Decision, Observed, Question};
use super::context::Context;
use super::decide::next_step;
use super::desired::{ConfigurationError, Desired, desired_state};
use super::error::MAX_STEPS;
use super::gates;
use super::inputs::secret_values;
use super::platform::Platform;
use super::preview::{Preview, PreviewError, PreviewRequest, predict};
use super::relations::Graph;
use super::report::Report;
use super::revision::{NewRevision, Revision};
use super::settings::Settings;
use super::state::{Offer, Operator, State};
use super::step::{self, Call, Step};
use super::stored::{Stored, note};
use super::telemetry::Telemetry;

impl Context {
    /// Like [`with_backend`](Self::with_backend), for the deprecated backend trait.
    #[deprecated(note = "use `Context::with_backend`")]
    pub fn new(
        client: Client,
        group: ApiGroup,
        backend: Arc<dyn kubepkg_backend::Backend>,
        settings: Settings,
        telemetry: Arc<dyn Telemetry>,
    ) -> Self {
        Self::with_backend(
            client,
            group,
            kubepkg_backend::adapt(backend),
            settings,
            telemetry,
        )
    }
}

impl Revision {
    /// Reads the stored object.
    #[deprecated(note = "use `of`")]
    pub fn read(object: &PackageRevision) -> Self {
        Self::of(&object.clone().into())
    }
}

impl NewRevision {
    /// The object to create.
    #[deprecated(note = "it lacks what a revision records about its source")]
    pub fn object(&self, group: &ApiGroup, package: &Package) -> PackageRevision {
        self.to_object(group, &package.clone().into()).into()
    }
}

/// The state that `package` asks for of `variant` of `source`.
///
/// # Errors
/// [`ConfigurationError`].
#[deprecated(note = "use `desired_state`")]
pub fn desired(
    package: &Package,
    source: &PackageSourceSpec,
    variant: &Variant,
) -> Result<Desired, ConfigurationError> {
    desired_state(&package.clone().into(), source, variant)
}

/// Previews a Package and PackageSource that need not be stored yet.
///
/// # Errors
/// [`PreviewError`].
#[deprecated(note = "use `predict`")]
pub async fn preview(
    ctx: &Context,
    package: extended::Package,
    source: PackageSource,
    shape: Shape,
) -> Result<Preview, PreviewError> {
    Box::pin(predict(
        ctx,
        PreviewRequest::revision(package.into(), source.into(), shape),
    ))
    .await
}

/// The values that a package gets from Secrets, for masking output.
#[deprecated(note = "use `secret_values`")]
pub async fn secrets(
    client: &Client,
    platform: &Platform,
    spec: &extended::PackageSpec,
    variant: Option<&Variant>,
) -> Redactor {
    secret_values(client, platform, &spec.clone().into(), variant).await
}

/// The status that says what `report` says.
#[deprecated(note = "it lacks the conditions besides Ready; use `reconcile`")]
pub fn status(o: &Observed, report: &Report) -> PackageStatus {
    let settled = super::Settled {
        report: report.clone(),
        look_again: None,
    };
    super::status::status_of(&state_of(o), &settled.into()).into()
}

fn state_of(o: &Observed) -> State {
    let operator = Operator::ideal(o.settings.clone());
    let mut package = kubepkg_api::v1::Package::from(o.package.clone());
    // Revisions need an owner, or they would count as orphaned.
    package.metadata.uid.get_or_insert_default();
    let revisions = o.revisions.iter().map(|r| {
        let new = NewRevision {
            number: r.number,
            version: r.version.clone(),
            variant: r.variant.clone(),
            rollback_safe: r.rollback_safe,
            restored_from: r.restored_from,
            requested: r.requested,
            attempt: r.attempt,
            desired_digest: r.desired_digest.clone(),
            components: r.components.clone(),
        };
        let mut stored = Stored::read(new.to_object(&operator.group, &package));
        stored.update(|revision| revision.clone_from(r));
        stored.annotate(&[(note::FORMAT, Some("2".to_owned()))].into());
        stored
    });
    let revisions = revisions.collect();
    let mut s = State::new(
        o.now,
        operator,
        package,
        Offer::new(o.source.clone()),
        revisions,
    );
    let releases = o
        .releases
        .iter()
        .map(|(at, state)| (at.clone(), state.clone().map(Into::into)));
    s.answers.releases = releases.collect();
    s.answers.charts.clone_from(&o.charts);
    s.answers.marked.clone_from(&o.marked);
    s.answers.outcomes.clone_from(&o.outcomes);
    s
}

/// Decides what happens to the package next, by the controller's own function.
///
/// Steps that [`Decision`] cannot express are taken as done: pruning across releases, readiness checks and notes on
/// revisions. A package with pre-upgrade hooks is refused, so that it is never upgraded without them.
#[deprecated(note = "use `predict` or `reconcile`, which apply every rule")]
pub fn decide(o: &Observed) -> Decision {
    let mut s = state_of(o);
    for _ in 0..MAX_STEPS {
        let decision = match next_step(&s, &Graph::default()) {
            Step::Ask(question) => ask(&mut s, *question).map(Decision::Ask),
            Step::Act(action) => act(&mut s, *action).map(Decision::Act),
            Step::Settle(verdict) => Some(Decision::Settle(verdict.settled)),
        };
        if let Some(decision) = decision {
            return decision;
        }
    }
    Decision::Settle(s.back_off("no decision was reached".to_owned()))
}

fn ask(s: &mut State, question: step::Question) -> Option<Question> {
    match question {
        step::Question::Charts(charts) => return Some(Question::Charts(charts)),
        step::Question::Releases(releases) => return Some(Question::Releases(releases)),
        step::Question::Marked => return Some(Question::Marked),
        step::Question::Plan(basis) => {
            let plan = gates::source(s, basis)
                .and_then(|(source, inputs)| gates::plan(s, basis, source, inputs));
            let plan =
                plan.and_then(
                    |plan| match plan.hooks.first().map(|hook| hook.name.clone()) {
                        Some(component) => Err(gates::invalid(
                            ConfigurationError::Hook { component }.to_string(),
                        )),
                        None => Ok(plan),
                    },
                );
            s.answers.plans.insert(basis, plan);
        }
        other => drop(s.answers.assume(&other, s.newest())),
    }
    None
}

fn act(s: &mut State, action: step::Action) -> Option<Action> {
    use step::Action as Core;
    Some(match action {
        Core::AddFinalizer => Action::AddFinalizer,
        Core::RemoveFinalizer(_) => Action::RemoveFinalizer,
        Core::AcceptRollback => Action::DropRollbackRequest,
        Core::RefuseRollback(message) => Action::RefuseRollback { message },
        Core::Record(draft) => Action::Record(draft.revision),
        Core::RecordComponent {
            revision,
            component,
            backend_revision,
        } => Action::RecordComponent {
            revision,
            component,
            backend_revision,
        },
        Core::SetPhase {
            revision,
            phase,
            message,
            permanent,
        } => Action::SetPhase {
            revision,
            phase,
            message,
            permanent,
        },
        Core::Note(revision, mut notes) if notes.contains_key(keys::DESIRED_DIGEST) => {
            Action::Restamp {
                revision,
                desired_digest: notes.remove(keys::DESIRED_DIGEST).flatten()?,
            }
        }
        Core::Forget(revision) => Action::Prune { revision },
        Core::Backend(_, Call::Apply(component)) => Action::Apply(Box::new(component)),
        Core::Backend(_, Call::Rollback(target, to)) => Action::Rollback { target, to },
        Core::Backend(_, Call::Uninstall(target)) => Action::Uninstall(target),
        Core::Backend(_, Call::Prune(stage)) => {
            s.answers
                .pruned
                .insert((s.newest(), stage), Ok(Pruned::default()));
            return None;
        }
        Core::Backend(_, call) => {
            s.observe(&call, Ok(kubepkg_backend::Outcome::Gone));
            return None;
        }
        other => {
            s.assume(&other);
            return None;
        }
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kubepkg_api::Digest;
    use serde_json::json;

    use super::super::settings::Source;
    use super::*;

    #[test]
    fn the_released_decide_adds_the_finalizer_and_reads_the_chart_before_it_records() {
        let chart =
            json!({"repository": "oci://example.org/charts", "name": "web", "version": "1.0.0"});
        let component = json!({"name": "web", "chart": chart, "install": {"namespace": "shop"}});
        let source = json!({"version": "1.0.0", "variants": [{"name": "default", "components": [component]}]});
        let package = json!({"metadata": {"name": "shop"}, "spec": {}});
        let mut o = Observed {
            now: jiff::Timestamp::UNIX_EPOCH,
            package: serde_json::from_value(package).unwrap(),
            source: Source::Present(serde_json::from_value(source).unwrap()),
            revisions: Vec::new(),
            charts: BTreeMap::new(),
            releases: BTreeMap::new(),
            marked: Some(Ok(Vec::new())),
            outcomes: BTreeMap::new(),
            settings: Settings::new(kubepkg_backend::Capabilities {
                rollback: true,
                trees: true,
                synchronous: true,
            }),
        };
        assert_eq!(decide(&o), Decision::Act(Action::AddFinalizer));
        o.package.metadata.finalizers = Some(vec![keys::CLEANUP_FINALIZER.into()]);
        for _ in 0..4 {
            match decide(&o) {
                Decision::Ask(Question::Charts(charts)) => {
                    o.charts
                        .insert(charts[0].to_string(), Ok(Digest::of(b"web")));
                }
                Decision::Ask(Question::Releases(releases)) => {
                    let absent = Ok(kubepkg_backend::State::absent());
                    o.releases.insert(releases[0].clone(), absent);
                }
                Decision::Act(Action::Record(revision)) => {
                    assert_eq!((revision.number, &*revision.version), (1, "1.0.0"));
                    assert_eq!(o.charts.len(), 1);
                    return;
                }
                other => panic!("unexpected: {other:?}"),
            }
        }
        panic!("no revision was recorded");
    }
}
