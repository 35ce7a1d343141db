//! One pass over a DraftRevision.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::runtime::controller::Action;
use kube::{Api, Resource, ResourceExt};
use kubepkg_api::draft::{
    CONTENT_FINALIZER, DraftRepository, DraftRevision, LATEST_LABEL, Lifecycle, RENDER_REQUEST,
    RENDERED, REPOSITORY_LABEL,
};
use kubepkg_api::{chain, condition, keys};
use kubepkg_draft::git::{Remotes, Revision, Store};
use serde_json::json;

use super::context::{Context, Error, POLL};
use super::decide::{Step, decide};
use super::inputs::Resolver;
use super::{content, status};

/// More steps than this mean that other writers keep changing the draft.
const MAX_STEPS: usize = 20;
const PUBLISHED_RESYNC: Duration = Duration::from_mins(10);

pub(super) async fn reconcile(
    cached: Arc<DraftRevision>,
    ctx: Arc<Context>,
) -> Result<Action, Error> {
    let (api, name): (Api<DraftRevision>, _) = (ctx.api(&*cached), cached.name_any());
    let is_released = |revision: &DraftRevision| {
        revision.metadata.deletion_timestamp.is_some() && !is_held(revision)
    };
    let Some(before) = api
        .get_opt(&name)
        .await?
        .filter(|revision| !is_released(revision))
    else {
        return Ok(Action::await_change());
    };
    let mut pass = Pass {
        ctx: &ctx,
        revision: before.clone(),
        stored: None,
        is_latest: false,
    };
    pass.revision.status.observed_generation = before.metadata.generation.unwrap_or_default();
    pass.revision.status.observed_render_request = before
        .annotations()
        .get(RENDER_REQUEST)
        .cloned()
        .unwrap_or_default();
    let outcome = if before.metadata.deletion_timestamp.is_some() {
        pass.delete().await
    } else {
        pass.converge().await
    };
    let mut revision = pass.revision;
    if is_released(&revision) {
        return outcome.map(|()| Action::await_change());
    }
    status::conclude(&mut revision, &outcome);
    if revision.status != before.status {
        api.replace_status(&name, &PostParams::default(), &revision)
            .await?;
    }
    Ok(Action::requeue(match outcome {
        Ok(()) if revision.status.revision > 0 => PUBLISHED_RESYNC,
        Ok(()) => POLL,
        Err(error) => {
            tracing::warn!(
                revision = name,
                error = chain(&error),
                "the draft revision is not ready; retrying"
            );
            backoff(&revision)
        }
    }))
}

/// Waiting as long as the failure has lasted doubles the delay without a counter.
fn backoff(revision: &DraftRevision) -> Duration {
    let since = condition::find(&revision.status.conditions, keys::READY)
        .map(|ready| ready.last_transition_time.0);
    Timestamp::now()
        .duration_since(since.unwrap_or_default())
        .unsigned_abs()
        .clamp(Duration::from_secs(1), 2 * POLL)
}

fn is_held(revision: &DraftRevision) -> bool {
    revision
        .finalizers()
        .iter()
        .any(|finalizer| finalizer == CONTENT_FINALIZER)
}

struct Pass<'a> {
    ctx: &'a Context,
    revision: DraftRevision,
    /// The commit that the status reflects. Every push is conditional on it.
    stored: Option<Revision>,
    is_latest: bool,
}

impl Pass<'_> {
    async fn converge(&mut self) -> Result<(), Error> {
        let repository = self
            .ctx
            .repository(&self.revision, &self.revision.spec.repository)
            .await?;
        self.observe(&repository).await?;
        let mut stale = Ok(());
        for _ in 0..MAX_STEPS {
            self.adopt(&repository).await?;
            let Some(step) = decide(&self.revision)? else {
                return Ok(());
            };
            match self.perform(step, &repository).await {
                Err(error @ Error::Content(kubepkg_draft::Error::Stale { .. })) => {
                    stale = Err(error);
                    self.observe(&repository).await?;
                }
                result => result?,
            }
        }
        stale
    }

    async fn perform(&mut self, step: Step, repository: &DraftRepository) -> Result<(), Error> {
        let mut resolver = Resolver {
            ctx: self.ctx,
            revision: &self.revision,
            remotes: Remotes::default(),
        };
        let spec = self.revision.spec.clone();
        let functions = self.ctx.functions.clone();
        match (step, self.stored.clone()) {
            (Step::Create, _) | (_, None) => {
                let (source, remotes) = (resolver.source().await?, resolver.remotes);
                self.git(repository, move |store| {
                    content::create(store, &spec, &source, &remotes, functions).map(Some)
                })
                .await
            }
            (Step::Operate, Some(draft)) => {
                let (operation, remotes) = (resolver.operation().await?, resolver.remotes);
                let request = spec.subpackage_operation.unwrap_or_default();
                self.git(repository, move |store| {
                    content::operate(store, &draft, &request, &operation, &remotes, functions)
                        .map(Some)
                })
                .await
            }
            (Step::Render, Some(draft)) => {
                self.git(repository, move |store| {
                    content::render(store, &draft, &functions).map(Some)
                })
                .await?;
                status::say(
                    &mut self.revision.status,
                    RENDERED,
                    true.into(),
                    RENDERED,
                    "",
                );
                Ok(())
            }
            (Step::Advance, Some(stored)) => {
                if spec.lifecycle == Lifecycle::DeletionProposed {
                    self.check_unused().await?;
                }
                self.git(repository, move |store| {
                    store
                        .advance(&stored, status::stage(spec.lifecycle))
                        .map(Some)
                })
                .await
            }
        }
    }

    async fn observe(&mut self, repository: &DraftRepository) -> Result<(), Error> {
        let spec = self.revision.spec.clone();
        self.git(repository, move |store| {
            Ok(store.find(&spec.package_name, &spec.workspace_name))
        })
        .await
    }

    /// Runs `work` and makes the status reflect the revision that it returns.
    async fn git(
        &mut self,
        repository: &DraftRepository,
        work: impl FnOnce(&mut Store) -> Result<Option<Revision>, kubepkg_draft::Error> + Send + 'static,
    ) -> Result<(), Error> {
        let mut revision = self.revision.clone();
        let done = self.ctx.with_store(repository, move |store| {
            let stored = work(store)?;
            status::reflect(&mut revision, store, stored.as_ref())?;
            let is_latest = stored.as_ref().is_some_and(|own| {
                own.number > 0 && own.number == store.latest_number(&own.package)
            });
            Ok::<_, Error>((revision, stored, is_latest))
        });
        (self.revision, self.stored, self.is_latest) = done.await?.0?;
        Ok(())
    }

    /// Sets the finalizer, the owner and the labels.
    async fn adopt(&mut self, repository: &DraftRepository) -> Result<(), Error> {
        let mut wanted = self.revision.clone();
        if !is_held(&wanted) {
            wanted.finalizers_mut().push(CONTENT_FINALIZER.to_owned());
        }
        if owner(&wanted).is_none() {
            wanted
                .owner_references_mut()
                .extend(repository.owner_ref(&self.ctx.group));
        }
        wanted.labels_mut().extend([
            (REPOSITORY_LABEL.to_owned(), repository.name_any()),
            (LATEST_LABEL.to_owned(), self.is_latest.to_string()),
        ]);
        self.write_metadata(wanted).await
    }

    async fn write_metadata(&mut self, wanted: DraftRevision) -> Result<(), Error> {
        if wanted.metadata != self.revision.metadata {
            let patch = Patch::Merge(json!({ "metadata": {
                "resourceVersion": wanted.resource_version(),
                "finalizers": wanted.finalizers(),
                "labels": wanted.labels(),
                "ownerReferences": wanted.owner_references(),
            }}));
            let stored: DraftRevision = self
                .ctx
                .api(&wanted)
                .patch(&wanted.name_any(), &PatchParams::default(), &patch)
                .await?;
            self.revision.metadata = wanted.metadata;
            self.revision.metadata.resource_version = stored.metadata.resource_version;
        }
        Ok(())
    }

    /// Removes the Git refs, unless the revision goes because its repository was unregistered.
    async fn delete(&mut self) -> Result<(), Error> {
        let repository: Option<DraftRepository> = self
            .ctx
            .api(&self.revision)
            .get_opt(&self.revision.spec.repository)
            .await?;
        let is_current = |repository: &DraftRepository| {
            repository.metadata.deletion_timestamp.is_none()
                && repository.metadata.uid.as_ref() == owner(&self.revision)
        };
        if let Some(repository) = repository.filter(is_current) {
            self.observe(&repository).await?;
            let is_own = !matches!(decide(&self.revision), Err(Error::WorkspaceTaken));
            if let Some(stored) = self.stored.clone().filter(|_| is_own) {
                if stored.number > 0 {
                    if self.revision.spec.lifecycle != Lifecycle::DeletionProposed {
                        return Err(Error::DeletionNotProposed);
                    }
                    self.check_unused().await?;
                }
                self.git(&repository, move |store| {
                    store.delete(&stored).map(|()| None)
                })
                .await?;
            }
        }
        let mut released = self.revision.clone();
        released
            .finalizers_mut()
            .retain(|finalizer| finalizer != CONTENT_FINALIZER);
        self.write_metadata(released).await
    }

    async fn check_unused(&self) -> Result<(), Error> {
        let all: Vec<DraftRevision> = self
            .ctx
            .api(&self.revision)
            .list(&ListParams::default())
            .await?
            .items;
        let dependents: Vec<_> = all
            .iter()
            .filter(|other| other.depends_on(&self.revision))
            .map(ResourceExt::name_any)
            .collect();
        if dependents.is_empty() {
            Ok(())
        } else {
            Err(Error::InUse(dependents.join(", ")))
        }
    }
}

/// The UID of the repository that the revision was adopted by.
fn owner(revision: &DraftRevision) -> Option<&String> {
    revision
        .owner_references()
        .iter()
        .find(|owner| owner.kind == "DraftRepository")
        .map(|owner| &owner.uid)
}
