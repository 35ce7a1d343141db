//! What both draft reconcilers share: the API, credentials, and one Git store per repository.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt};
use kubepkg_api::ApiGroup;
use kubepkg_api::draft::{DraftObject, DraftRepository, DraftSpec, GitRepository, NameRef};
use kubepkg_draft::Functions;
use kubepkg_draft::git::{Credentials, Store};
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

/// How often Git is checked for pushes that nobody announced.
pub(super) const POLL: Duration = Duration::from_secs(30);

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error(transparent)]
    Api(Box<kube::Error>),
    #[error(transparent)]
    Content(#[from] kubepkg_draft::Error),
    #[error(transparent)]
    Interrupted(#[from] tokio::task::JoinError),
    #[error("{role} {name:?} not found")]
    NotFound { role: &'static str, name: String },
    #[error("{role} {name:?} must be published")]
    NotPublished { role: &'static str, name: String },
    #[error("{0} and {1} are not revisions of the same package")]
    DifferentPackages(String, String),
    #[error("exactly one kind of source or operation must be set")]
    EmptyRequest,
    #[error("the workspace already exists in Git; choose another workspaceName")]
    WorkspaceTaken,
    #[error(
        "the revision has no branch or tag in Git; restore it, or create a revision with spec.source"
    )]
    NoContent,
    #[error(
        "the revision must be a Draft for a subpackage operation; set spec.lifecycle to Draft or remove the operation"
    )]
    NotDraft,
    #[error("a published revision is deleted only once its lifecycle is DeletionProposed")]
    DeletionNotProposed,
    #[error("the revision cannot be deleted while it is the upstream of {0}")]
    InUse(String),
}

impl From<kube::Error> for Error {
    fn from(error: kube::Error) -> Self {
        Self::Api(Box::new(error))
    }
}

/// A store, with the settings it was opened with.
pub(super) type Slot = Option<(Store, (GitRepository, Credentials))>;

pub(super) struct Context {
    pub(super) client: Client,
    pub(super) group: ApiGroup,
    pub(super) functions: Functions,
    /// By UID of the DraftRepository.
    stores: Mutex<BTreeMap<Option<String>, Arc<AsyncMutex<Slot>>>>,
}

impl Context {
    pub(super) fn new(client: Client, group: ApiGroup) -> Self {
        Self {
            client,
            group,
            functions: Functions::default(),
            stores: Mutex::default(),
        }
    }

    /// The objects in the namespace of `near`.
    pub(super) fn api<S: DraftSpec>(&self, near: &impl ResourceExt) -> Api<DraftObject<S>> {
        Api::namespaced_with(
            self.client.clone(),
            &near.namespace().unwrap_or_default(),
            &self.group,
        )
    }

    pub(super) async fn repository(
        &self,
        near: &impl ResourceExt,
        name: &str,
    ) -> Result<DraftRepository, Error> {
        self.api(near)
            .get_opt(name)
            .await?
            .ok_or_else(|| Error::NotFound {
                role: "DraftRepository",
                name: name.to_owned(),
            })
    }

    pub(super) async fn credentials(
        &self,
        near: &impl ResourceExt,
        secret: Option<&NameRef>,
    ) -> Result<Credentials, Error> {
        let Some(NameRef { name, .. }) = secret else {
            return Ok(Credentials::default());
        };
        let secrets =
            Api::<Secret>::namespaced(self.client.clone(), &near.namespace().unwrap_or_default());
        let secret = secrets
            .get_opt(name)
            .await?
            .ok_or_else(|| Error::NotFound {
                role: "Secret",
                name: name.clone(),
            })?;
        Ok(Credentials::from_secret(
            secret
                .data
                .into_iter()
                .flatten()
                .map(|(key, value)| (key, value.0)),
        )?)
    }

    /// Fetches the repository and runs `work` on a blocking thread. The store stays locked while the guard lives.
    pub(super) async fn with_store<T: Send + 'static>(
        &self,
        repository: &DraftRepository,
        work: impl FnOnce(&mut Store) -> T + Send + 'static,
    ) -> Result<(T, OwnedMutexGuard<Slot>), Error> {
        let git = &repository.spec.git;
        let settings = (
            git.clone(),
            self.credentials(repository, git.secret_ref.as_ref())
                .await?,
        );
        let slot = Arc::clone(
            self.stores
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .entry(repository.uid())
                .or_default(),
        );
        let mut slot = slot.lock_owned().await;
        let task = tokio::task::spawn_blocking(move || {
            let (git, credentials) = &settings;
            // A store that fails to fetch is dropped, in case its directory is the cause.
            let store = match slot.take() {
                Some((mut store, opened_with)) if opened_with == settings => {
                    store.refresh().map(|()| store)?
                }
                _ => Store::open(&git.repo, &git.branch, &git.directory, credentials.clone())?,
            };
            let result = work(&mut slot.insert((store, settings)).0);
            Ok((result, slot))
        });
        task.await?
    }

    /// Removes the local copy of a repository.
    pub(super) fn forget(&self, repository: &DraftRepository) {
        self.stores
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .remove(&repository.uid());
    }
}
