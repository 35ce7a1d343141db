//! Reads and writes the content of revisions in Git, and computes operations without performing them.

use std::fs;
use std::path::Path;

use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kubepkg_api::draft::{
    DraftRepository, DraftRevision, NameRef, PackageUpgrade, UpstreamPackage,
};
use kubepkg_draft::git::{Change, Credentials, Remotes, Revision, Store};
use kubepkg_draft::{
    CHECKOUT_FILE, Error, Fetch, Files, Functions, Location, Merged, SubpackageDir, Upgrade,
    combine, validate,
};
use tokio::task::spawn_blocking;

use super::api::Drafts;
use super::error::DraftError;
use super::lifecycle::wrong_lifecycle;
use super::revisions::location;
use crate::error::failed;

/// A package before and after a change.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Preview {
    /// The content before.
    pub before: Files,
    /// The content after, with the conflicts.
    pub after: Merged,
}

impl Drafts {
    /// Sets the functions that previews render with. They should be the operator's.
    #[must_use]
    pub fn functions(mut self, functions: Functions) -> Self {
        self.functions = functions;
        self
    }

    /// The content of a revision.
    ///
    /// # Errors
    /// The revision does not exist or cannot be read from Git.
    pub async fn files(&self, name: &str) -> Result<Files, DraftError> {
        self.with_store(name, |store, stored| Ok(store.read(&stored)?))
            .await
    }

    /// What a revision changes, compared with what was published when it began.
    ///
    /// # Errors
    /// As [`files`](Self::files).
    pub async fn changes(&self, name: &str) -> Result<Preview, DraftError> {
        self.with_store(name, |store, stored| {
            Ok(Preview {
                before: store.read_previous(&stored)?,
                after: store.read(&stored)?.into(),
            })
        })
        .await
    }

    /// What an upgrade of a revision, or of one of its subpackages, would change before rendering.
    ///
    /// # Errors
    /// Those that the operator would report.
    pub async fn preview_upgrade(
        &self,
        name: &str,
        directory: Option<SubpackageDir>,
        upgrade: &PackageUpgrade,
    ) -> Result<Preview, DraftError> {
        let mut remotes = Remotes::default();
        let old = self.published(&upgrade.old_upstream, &mut remotes).await?;
        let new = self.published(&upgrade.new_upstream, &mut remotes).await?;
        let strategy: kubepkg_draft::Strategy = upgrade.strategy().parse()?;
        let functions = self.functions.clone();
        self.with_store(name, move |store, stored| {
            let before = store.read(&stored)?;
            let after = Upgrade::new(&before, &remotes)
                .subpackage(directory)
                .strategy(strategy)
                .functions(functions)
                .between(&remotes.fetch(&old)?, &remotes.fetch(&new)?)?;
            Ok(Preview { before, after })
        })
        .await
    }

    /// Where an upstream package is, and remotes with the credentials to fetch it.
    ///
    /// # Errors
    /// It names a revision that is not published, or a Secret that is missing.
    pub async fn locate(
        &self,
        upstream: &UpstreamPackage,
    ) -> Result<(Location, Remotes), DraftError> {
        let mut remotes = Remotes::default();
        if let Some(reference) = &upstream.upstream_ref {
            return Ok((self.published(reference, &mut remotes).await?, remotes));
        }
        let git = upstream.git.clone().unwrap_or_default();
        let credentials = self.credentials(git.secret_ref.as_ref()).await?;
        remotes.authenticate(&git.repo, credentials);
        Ok((
            Location::new(&git.repo, &git.directory, &git.reference),
            remotes,
        ))
    }

    /// Writes the content of a revision to a directory. In a directory that was pulled before, local edits stay.
    ///
    /// # Errors
    /// The directory holds something else, or its edits conflict with those in Git. It is then unchanged.
    pub async fn pull(&self, name: &str, directory: &Path) -> Result<(), DraftError> {
        let checkout = Checkout::open(name, directory, Files::read_or_empty(directory)?);
        self.with_store(name, move |store, stored| {
            let base = match checkout.base(store, &stored) {
                _ if checkout.files.is_empty() => Files::default(),
                Some(base) => base,
                None => {
                    return Err(DraftError::ForeignDirectory {
                        name: checkout.name,
                        directory: checkout.directory.display().to_string(),
                    });
                }
            };
            Ok(checkout.update(
                &combine(&base, &store.read(&stored)?, &checkout.files)?,
                &stored,
            )?)
        })
        .await
    }

    /// Commits a directory to a draft, combined with what others pushed since it was pulled, and has it rendered. The
    /// directory gets their changes too. With `force`, the directory replaces the content.
    ///
    /// # Errors
    /// The directory is not a valid package, the revision is not a draft, or the edits conflict. Nothing is then pushed.
    pub async fn push(
        &self,
        name: &str,
        directory: &Path,
        message: &str,
        force: bool,
    ) -> Result<DraftRevision, DraftError> {
        let checkout = Checkout::open(name, directory, Files::read(directory)?);
        checkout.files.get("Kptfile").ok_or(Error::NoKptfile)?;
        validate(&checkout.files)?;
        self.settled(self.draft(name).await?).await?;
        let change = Change::new(message);
        self.with_store(name, move |store, stored| {
            // A directory that was not pulled is taken as an edit of the draft's first content.
            let base = match (checkout.base(store, &stored), store.source(&stored)?) {
                _ if force => None,
                (Some(base), _) => Some(base),
                (None, Some(first)) => {
                    Some(store.fetch(&stored.lock.clone().at(&first.commit))?.files)
                }
                (None, None) => {
                    return Err(DraftError::UnknownBase {
                        name: checkout.name,
                    });
                }
            };
            let (pushed, files) = store.transact(|store| {
                let head = store.get(&stored.package, &stored.workspace)?;
                let Some(base) = &base else {
                    return Ok((
                        store.write(&head, &checkout.files, &change)?,
                        checkout.files.clone(),
                    ));
                };
                let theirs = store.read(&head)?;
                let files = combine(base, &theirs, &checkout.files)?;
                Ok((
                    if files == theirs {
                        head
                    } else {
                        store.write(&head, &files, &change)?
                    },
                    files,
                ))
            })?;
            Ok(checkout.update(&files, &pushed)?)
        })
        .await?;
        self.settled(self.request_render(name).await?).await
    }

    async fn with_store<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce(&mut Store, Revision) -> Result<T, DraftError> + Send + 'static,
    ) -> Result<T, DraftError> {
        let spec = self.revision(name).await?.spec;
        let repository: DraftRepository = self.get(&spec.repository).await?;
        let git = repository.spec.git;
        let credentials = self.credentials(git.secret_ref.as_ref()).await?;
        let task = spawn_blocking(move || {
            let mut store = Store::open(&git.repo, &git.branch, &git.directory, credentials)?;
            let stored = store.get(&spec.package_name, &spec.workspace_name)?;
            work(&mut store, stored)
        });
        task.await?
    }

    async fn published(
        &self,
        reference: &NameRef,
        remotes: &mut Remotes,
    ) -> Result<Location, DraftError> {
        let revision = self.revision(&reference.name).await?;
        let lock = revision
            .status
            .self_lock
            .as_ref()
            .filter(|_| revision.status.revision > 0)
            .ok_or_else(|| wrong_lifecycle(&revision, "published"))?;
        let repository: DraftRepository = self.get(&revision.spec.repository).await?;
        let credentials = self
            .credentials(repository.spec.git.secret_ref.as_ref())
            .await?;
        remotes.authenticate(&repository.spec.git.repo, credentials);
        Ok(location(lock))
    }

    /// A user who may not read the Secret uses their own Git credentials.
    async fn credentials(&self, secret: Option<&NameRef>) -> Result<Credentials, DraftError> {
        let Some(NameRef { name, .. }) = secret else {
            return Ok(Credentials::default());
        };
        let data = match Api::<Secret>::namespaced(self.client.clone(), &self.namespace)
            .get(name)
            .await
        {
            Err(kube::Error::Api(status)) if status.code == 403 => {
                return Ok(Credentials::default());
            }
            secret => secret.map_err(failed(format!("get Secret {name}")))?.data,
        };
        Ok(Credentials::from_secret(
            data.into_iter()
                .flatten()
                .map(|(key, value)| (key, value.0)),
        )?)
    }
}

/// A working directory. Its [`CHECKOUT_FILE`] holds the name of the revision and the commit it last agreed with.
struct Checkout {
    name: String,
    directory: std::path::PathBuf,
    files: Files,
}

impl Checkout {
    fn open(name: &str, directory: &Path, files: Files) -> Self {
        Self {
            name: name.to_owned(),
            directory: directory.to_owned(),
            files,
        }
    }

    fn base(&self, store: &Store, stored: &Revision) -> Option<Files> {
        let record = fs::read_to_string(self.directory.join(CHECKOUT_FILE)).ok()?;
        let (_, commit) = record
            .trim()
            .split_once(' ')
            .filter(|(name, _)| *name == self.name)?;
        Some(store.fetch(&stored.lock.clone().at(commit)).ok()?.files)
    }

    fn update(&self, files: &Files, stored: &Revision) -> Result<(), Error> {
        let mut files = files.clone();
        files.insert(
            CHECKOUT_FILE,
            format!("{} {}\n", self.name, stored.lock.commit),
        )?;
        files.write(&self.directory, &self.files)
    }
}
