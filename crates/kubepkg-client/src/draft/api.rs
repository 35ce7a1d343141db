//! Reads, writes and awaits the draft objects of one namespace, and registers repositories.

use std::fmt::Debug;
use std::time::Duration;

use futures::StreamExt;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Client, ResourceExt};
use kubepkg_api::draft::{
    self, DraftObject, DraftRepository, DraftRepositorySpec, DraftRevision, DraftRevisionSpec,
    DraftSpec, RENDER_REQUEST,
};
use kubepkg_api::{ApiGroup, condition, keys};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::error::DraftError;
use super::revisions::Revisions;
use crate::error::failed;

pub(super) trait Spec:
    DraftSpec<Status: Send> + Clone + Debug + DeserializeOwned + Send + 'static
{
}

impl Spec for DraftRepositorySpec {}
impl Spec for DraftRevisionSpec {}

/// The draft packages of one namespace.
#[derive(Clone)]
pub struct Drafts {
    pub(super) client: Client,
    pub(super) group: ApiGroup,
    pub(super) namespace: String,
    timeout: Duration,
    pub(super) waits: bool,
    pub(super) functions: kubepkg_draft::Functions,
}

impl Debug for Drafts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Drafts")
            .field("namespace", &self.namespace)
            .finish_non_exhaustive()
    }
}

impl Drafts {
    /// Checks that the cluster serves drafts. The namespace defaults to the client's.
    ///
    /// # Errors
    /// It does not, or it cannot be reached.
    pub async fn open(
        client: Client,
        group: ApiGroup,
        namespace: Option<&str>,
    ) -> Result<Self, DraftError> {
        match client
            .list_api_group_resources(&format!("{}/{}", draft::group(&group), draft::VERSION))
            .await
        {
            Err(kube::Error::Api(status)) if status.code == 404 => {
                return Err(DraftError::NotEnabled {
                    group: draft::group(&group),
                });
            }
            served => served.map_err(failed("discover the draft API"))?,
        };
        let namespace = namespace.unwrap_or(client.default_namespace()).to_owned();
        Ok(Self {
            client,
            group,
            namespace,
            timeout: Duration::from_mins(5),
            waits: true,
            functions: kubepkg_draft::Functions::default(),
        })
    }

    /// How long to wait for the operator; five minutes by default.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Whether changes wait for their result, as they do by default, or return once they are requested.
    #[must_use]
    pub fn wait(mut self, waits: bool) -> Self {
        self.waits = waits;
        self
    }

    /// One revision.
    ///
    /// # Errors
    /// It does not exist, or the request fails.
    pub async fn revision(&self, name: &str) -> Result<DraftRevision, DraftError> {
        self.get(name).await
    }

    /// Every revision.
    ///
    /// # Errors
    /// The request fails.
    pub async fn revisions(&self) -> Result<Revisions, DraftError> {
        self.list().await.map(Revisions)
    }

    /// Every repository.
    ///
    /// # Errors
    /// The request fails.
    pub async fn repositories(&self) -> Result<Vec<DraftRepository>, DraftError> {
        self.list().await
    }

    /// Registers a repository or updates its registration, and waits until its revisions are discovered.
    ///
    /// # Errors
    /// The URL is invalid, or the operator cannot fetch it. In that case it stays registered and is retried.
    pub async fn add_repository(
        &self,
        name: &str,
        spec: DraftRepositorySpec,
    ) -> Result<DraftRepository, DraftError> {
        kubepkg_draft::git::check_url(&spec.git.repo)?;
        let object = Patch::Apply(DraftRepository::new(&self.group, name, spec));
        let applied = self
            .api()
            .patch(name, &PatchParams::apply("kubepkg").force(), &object)
            .await;
        let mut repository: DraftRepository =
            applied.map_err(failed(format!("register repository {name}")))?;
        if self.waits {
            let generation = repository.metadata.generation;
            repository = self
                .until(name, |now: &DraftRepository| {
                    Some(now.status.observed_generation) >= generation
                })
                .await?;
            check_ready(name, &repository.status.conditions)?;
            for revision in self.revisions_in(name).await? {
                self.settled(revision).await?;
            }
        }
        Ok(repository)
    }

    /// Unregisters a repository and removes the objects of its revisions. Nothing changes in Git.
    ///
    /// # Errors
    /// It is not registered, or a request fails.
    pub async fn remove_repository(&self, name: &str) -> Result<(), DraftError> {
        self.get::<DraftRepositorySpec>(name).await?;
        self.remove::<DraftRepositorySpec>(name).await?;
        for revision in self.revisions_in(name).await? {
            self.remove::<DraftRevisionSpec>(&revision.name_any())
                .await?;
        }
        Ok(())
    }

    async fn revisions_in(&self, repository: &str) -> Result<Vec<DraftRevision>, DraftError> {
        let mut revisions: Vec<DraftRevision> = self.list().await?;
        revisions.retain(|revision| revision.spec.repository == repository);
        Ok(revisions)
    }

    pub(super) fn api<S: Spec>(&self) -> Api<DraftObject<S>> {
        Api::namespaced_with(self.client.clone(), &self.namespace, &self.group)
    }

    fn not_found<S: Spec>(&self, name: &str) -> DraftError {
        DraftError::NotFound {
            kind: S::KIND,
            name: name.to_owned(),
            namespace: self.namespace.clone(),
        }
    }

    pub(super) async fn get<S: Spec>(&self, name: &str) -> Result<DraftObject<S>, DraftError> {
        let found = self
            .api()
            .get_opt(name)
            .await
            .map_err(failed(format!("get {} {name}", S::KIND)))?;
        found.ok_or_else(|| self.not_found::<S>(name))
    }

    async fn list<S: Spec>(&self) -> Result<Vec<DraftObject<S>>, DraftError> {
        Ok(self
            .api()
            .list(&ListParams::default())
            .await
            .map_err(failed(format!("list {}", S::PLURAL)))?
            .items)
    }

    /// Deletes an object and waits until it is gone.
    pub(super) async fn remove<S: Spec>(&self, name: &str) -> Result<(), DraftError> {
        let held = match self.api::<S>().delete(name, &DeleteParams::default()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => None,
            deleted => deleted
                .map_err(failed(format!("delete {} {name}", S::KIND)))?
                .left(),
        };
        if let Some(uid) = held.filter(|_| self.waits).map(|held| held.uid())
            && let Err(error @ DraftError::Timeout { .. }) =
                self.until::<S>(name, |now| now.uid() != uid).await
        {
            return Err(error);
        }
        Ok(())
    }

    pub(super) async fn patch(
        &self,
        name: &str,
        patch: Value,
    ) -> Result<DraftRevision, DraftError> {
        Ok(self
            .api()
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await
            .map_err(failed(format!("change DraftRevision {name}")))?)
    }

    /// Makes the operator look at Git now.
    pub(super) async fn request_render(&self, name: &str) -> Result<DraftRevision, DraftError> {
        self.patch(name, json!({ "metadata": { "annotations": { RENDER_REQUEST: jiff::Timestamp::now().to_string() } } })).await
    }

    /// The revision once the operator has acted on this version of it.
    pub(super) async fn settled(
        &self,
        written: DraftRevision,
    ) -> Result<DraftRevision, DraftError> {
        let generation = written.metadata.generation;
        let is_settled = |now: &DraftRevision| {
            Some(now.status.observed_generation) >= generation
                && now
                    .annotations()
                    .get(RENDER_REQUEST)
                    .is_none_or(|request| *request == now.status.observed_render_request)
        };
        if !self.waits || is_settled(&written) {
            Ok(written)
        } else {
            self.until(&written.name_any(), is_settled).await
        }
    }

    /// Fails if the operator has reported a problem with a revision that was waited for.
    ///
    /// # Errors
    /// [`DraftError::Failed`] with the message of the Ready condition.
    pub fn check(&self, revision: &DraftRevision) -> Result<(), DraftError> {
        if self.waits {
            check_ready(&revision.name_any(), &revision.status.conditions)
        } else {
            Ok(())
        }
    }

    pub(super) async fn until<S: Spec>(
        &self,
        name: &str,
        done: impl Fn(&DraftObject<S>) -> bool,
    ) -> Result<DraftObject<S>, DraftError> {
        let mut states = watcher::watch_object(self.api(), name)
            .default_backoff()
            .boxed();
        let wait = async {
            loop {
                let state = match states.next().await {
                    Some(Ok(state)) => state.ok_or_else(|| self.not_found::<S>(name))?,
                    // Without a working watch, each of its retries is a poll.
                    _ => self.get(name).await?,
                };
                if done(&state) {
                    return Ok(state);
                }
            }
        };
        tokio::time::timeout(self.timeout, wait)
            .await
            .map_err(|_| DraftError::Timeout {
                name: name.to_owned(),
            })?
    }
}

fn check_ready(name: &str, conditions: &[Condition]) -> Result<(), DraftError> {
    let failure = condition::find(conditions, keys::READY).filter(|ready| ready.status != "True");
    failure.map_or(Ok(()), |ready| {
        Err(DraftError::Failed {
            name: name.to_owned(),
            message: ready.message.clone(),
        })
    })
}
