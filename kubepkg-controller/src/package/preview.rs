//! What the controller would hand to its backend for a package: a pass whose actions are assumed, not performed.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use kubepkg_api::keys;
use kubepkg_api::shape::Shape;
use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_backend::{Component, Outcome, Rollout, Target};

use super::answer::answer;
use super::context::Context;
use super::decide::next_step;
use super::error::{Error, MAX_STEPS};
use super::observe::{self, Objects};
use super::relations::Graph;
use super::report::Next;
use super::state::State;
use super::step::{Action, Basis, Call, Question, Step};

/// A change of a package to preview. Its objects need not be stored yet.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PreviewRequest {
    /// The Package, as it would be written. It counts as not suspended.
    pub package: Package,
    /// Its PackageSource.
    pub source: Option<PackageSource>,
    /// What its requirers pass; `None` for nothing.
    pub shape: Option<Shape>,
    /// The packages that it requires or is required by.
    pub related: BTreeSet<String>,
    /// Those among them that change with it.
    pub moving: BTreeSet<String>,
    /// The name of the operator's backend, if the backend of the preview stands in for another.
    pub backend: Option<String>,
}

impl PreviewRequest {
    /// Previews the next revision.
    pub fn revision(package: Package, source: PackageSource, shape: Shape) -> Self {
        Self {
            source: Some(source),
            shape: Some(shape),
            ..Self::of(package)
        }
    }

    /// Previews a rollback to a revision.
    pub fn rollback(mut package: Package, revision: u64) -> Self {
        package
            .annotations_mut()
            .insert(keys::ROLLBACK_TO.to_owned(), revision.to_string());
        Self::of(package)
    }

    /// Previews the removal.
    pub fn removal(mut package: Package) -> Self {
        package.metadata.deletion_timestamp = Some(Time(jiff::Timestamp::UNIX_EPOCH));
        // Without the finalizer the operator would have nothing to do.
        let finalizers = package.finalizers_mut();
        finalizers.retain(|finalizer| finalizer != keys::CLEANUP_FINALIZER);
        finalizers.push(keys::CLEANUP_FINALIZER.to_owned());
        Self::of(package)
    }

    fn of(package: Package) -> Self {
        Self {
            package,
            source: None,
            shape: None,
            related: BTreeSet::new(),
            moving: BTreeSet::new(),
            backend: None,
        }
    }
}

/// The next revision of a package. It is empty if there would be none.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Preview {
    /// The rollout of the whole revision. [`Rollout::done`] has the releases that would stay untouched.
    pub rollout: Rollout,
    /// The components that would be applied, in order, each with its own rollout.
    pub components: Vec<(Rollout, Component)>,
    /// The releases that would be rolled back, in order, each with the backend's own revision.
    pub rollbacks: Vec<(Target, u64)>,
}

/// Why there is no preview.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PreviewError {
    /// The package is invalid, or a chart or referenced value is unavailable.
    #[error("{0}")]
    Blocked(String),
    /// The cluster cannot be read.
    #[error(transparent)]
    Read(#[from] Error),
    /// The operator would refuse the rollback.
    #[error("{0}")]
    Refused(String),
}

/// Previews a change, by the rules of the controller but without those between packages. Nothing is written.
///
/// # Errors
/// [`PreviewError`].
///
/// # Examples
/// ```no_run
/// # use kubepkg_controller::package::{Context, PreviewError, PreviewRequest, predict};
/// # async fn show(context: &Context, package: kubepkg_api::v1::Package) -> Result<(), PreviewError> {
/// for (target, revision) in predict(context, PreviewRequest::rollback(package, 2)).await?.rollbacks {
///     println!("{} returns to its revision {revision}", target.placement);
/// }
/// # Ok(())
/// # }
/// ```
pub async fn predict(ctx: &Context, request: PreviewRequest) -> Result<Preview, PreviewError> {
    let PreviewRequest {
        mut package,
        source,
        shape,
        related,
        moving,
        backend,
    } = request;
    package.spec.suspend = false;
    let revisions = if package.uid().is_some() {
        observe::revisions(ctx, &package.name_any()).await?
    } else {
        Vec::new()
    };
    // The revisions of a Package that is not stored yet need an owner too.
    package.metadata.uid.get_or_insert_default();
    let source = source.map(Ok);
    let mut state = observe::state_of(
        ctx,
        Objects {
            package,
            source,
            revisions,
        },
    );
    state.shape = shape.map(Ok);
    if let Some(backend) = backend {
        state.operator.backend = backend;
    }
    // Waits for a retry are over.
    (
        state.operator.settings.retry_backoff,
        state.operator.settings.retry_backoff_max,
    ) = Default::default();
    answer(ctx, &mut state, Question::Plan(Basis::Offered)).await?;
    let mut preview = Box::pin(drive(ctx, &mut state)).await?;
    let written = preview
        .components
        .iter()
        .map(|(_, component)| &component.target.placement);
    let written: BTreeSet<_> = written
        .chain(
            preview
                .rollbacks
                .iter()
                .map(|(target, _)| &target.placement),
        )
        .cloned()
        .collect();
    preview.rollout.done = &preview.rollout.wanted - &written;
    let done = preview.rollout.done.clone();
    for rollout in preview
        .components
        .iter_mut()
        .map(|(rollout, _)| rollout)
        .chain([&mut preview.rollout])
    {
        (rollout.related, rollout.moving, rollout.done) =
            (related.clone(), moving.clone(), done.clone());
    }
    Ok(preview)
}

/// Takes steps until the revision would prune.
async fn drive(ctx: &Context, s: &mut State) -> Result<Preview, PreviewError> {
    let (graph, mut preview) = (Graph::default(), Preview::default());
    for _ in 0..MAX_STEPS {
        match next_step(s, &graph) {
            Step::Ask(question) => {
                let is_read =
                    matches!(&*question, Question::CrdChanges(asked) if !asked.restores.is_empty());
                if is_read || !s.answers.assume(&question, s.newest()) {
                    Box::pin(answer(ctx, s, *question)).await?;
                    // The change would start once a running migration has ended.
                    s.answers
                        .releases
                        .values_mut()
                        .flatten()
                        .for_each(|release| release.running_hook = None);
                }
            }
            Step::Act(action) => match *action {
                Action::RefuseRollback(why) => return Err(PreviewError::Refused(why)),
                Action::RemoveFinalizer(_) => return Ok(preview),
                Action::Backend(_, Call::Prune(_))
                    if s.latest().is_some_and(|r| !r.is_in_flight()) && !s.is_deleted() =>
                {
                    return Ok(preview);
                }
                Action::Backend(rollout, Call::Prune(_)) => {
                    return Ok(Preview {
                        rollout: *rollout,
                        ..preview
                    });
                }
                Action::Backend(rollout, call) => {
                    let outcome = match call.clone() {
                        Call::Uninstall(_) | Call::Resume(_) => Outcome::Gone,
                        Call::Apply(component) if !rollout.standalone => {
                            preview.components.push((*rollout, component));
                            Outcome::Ready { revision: u64::MAX }
                        }
                        Call::Rollback(target, to) => {
                            preview.rollbacks.push((target, to));
                            Outcome::Ready { revision: u64::MAX }
                        }
                        Call::Apply(_) | Call::Prune(_) => Outcome::Ready { revision: u64::MAX },
                    };
                    s.observe(&call, Ok(outcome));
                }
                action => s.assume(&action),
            },
            Step::Settle(verdict) if verdict.settled.report.next == Next::Nobody => {
                // A preview is of a request, so a version that would be set aside is refused.
                return verdict.available.map_or(Ok(preview), |available| {
                    Err(PreviewError::Blocked(available.held_by))
                });
            }
            Step::Settle(verdict) => {
                return Err(PreviewError::Blocked(verdict.settled.report.message));
            }
        }
    }
    Err(Error::Restless {
        package: s.name().to_owned(),
    }
    .into())
}
