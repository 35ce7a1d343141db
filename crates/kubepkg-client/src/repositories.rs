//! A cluster's repositories, loaded with the checks that its operator applies.

use std::cmp::Reverse;

use futures::future::join_all;
use jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::ListParams;
use kubepkg_api::v1::Repository;
use kubepkg_api::{chain, keys};
use kubepkg_plan::Outage;
use kubepkg_repo::{Accepted, Catalog, Loader};

use crate::cluster::Cluster;
use crate::error::ClientError;

/// The repositories that a plan selects from. The default has none.
#[derive(Clone, Debug, Default)]
pub struct Repositories {
    catalog: Catalog,
    loaded: Vec<Repository>,
    pub(crate) outages: Vec<Outage>,
    warnings: Vec<String>,
}

/// Drops the repositories that an unreadable one may shadow.
pub(crate) fn unshadowed(mut catalog: Catalog, outages: &[Outage]) -> Catalog {
    let shadowing = outages.iter().filter(|outage| outage.shadows);
    let highest = shadowing
        .map(|outage| (Reverse(outage.priority), outage.repository.as_str()))
        .min();
    catalog.retain(|other| {
        highest.is_none_or(|down| (Reverse(other.priority()), other.name()) < down)
    });
    catalog
}

impl Repositories {
    /// Fetches and verifies the index of each Repository. One that fails is left out with a warning, and a plan
    /// that it could matter to is refused.
    ///
    /// A cluster without any Repository gets `defaults`; they are created when something is installed from them.
    ///
    /// # Errors
    /// [`ClientError::Request`].
    pub async fn fetch(
        cluster: &Cluster,
        loader: &Loader,
        defaults: Vec<Repository>,
    ) -> Result<Self, ClientError> {
        let (objects, mut warnings) = match cluster.list::<Repository>(ListParams::default()).await
        {
            Ok(listed) if listed.objects.is_empty() && listed.warnings.is_empty() => {
                (defaults, Vec::new())
            }
            Ok(listed) => (listed.objects.into_values().collect(), listed.warnings),
            // Hand-written sources can be installed without access to repositories.
            Err(error) if error.status_code() == Some(404) => (Vec::new(), Vec::new()),
            Err(error) if error.status_code() == Some(403) => (Vec::new(), vec![chain(&error)]),
            Err(error) => return Err(error),
        };
        let has_mirror = !objects.is_empty() && cluster.profile().await.mirror.is_some();
        let loader = &if has_mirror {
            loader.clone().for_mirror()
        } else {
            loader.clone()
        };
        let now = Timestamp::now();
        let results = join_all(objects.iter().map(|object| loader.fetch(object, now))).await;
        let (mut indexes, mut usable, mut outages) = (Vec::new(), Vec::new(), Vec::new());
        for (object, result) in objects.into_iter().zip(results) {
            match result {
                Ok(accepted) => {
                    warnings.extend(accepted.warnings(now));
                    indexes.push(accepted);
                    usable.push(object);
                }
                Err(error) => {
                    let name = object.name_any();
                    warnings.push(format!("repository {name} left out: {}", chain(&error)));
                    let has_worked = object
                        .status
                        .is_some_and(|status| status.index_digest.is_some());
                    outages.push(Outage::new(&name, object.spec.priority, has_worked));
                }
            }
        }
        Ok(Self {
            catalog: Catalog::new(indexes, loader.admission().clone()),
            loaded: usable,
            outages,
            warnings,
        })
    }

    /// The accepted indexes.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// The accepted indexes that no unreadable repository may shadow.
    pub fn unshadowed(&self) -> Catalog {
        unshadowed(self.catalog.clone(), &self.outages)
    }

    /// Repositories and versions that were left out, and indexes that expire soon.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Makes the operator select from the indexes that the plan was made from.
    pub(crate) async fn synchronize(
        &self,
        cluster: &Cluster,
        dry_run: bool,
    ) -> Result<(), ClientError> {
        for object in &self.loaded {
            let name = object.name_any();
            let ours = self
                .catalog
                .repository(&name)
                .map(|accepted| accepted.index().digest());
            let theirs = object
                .status
                .as_ref()
                .and_then(|status| status.index_digest.as_ref());
            // An import can add to the mirror without changing the index.
            if object.uid().is_none() {
                cluster.create(object, dry_run).await?;
            } else if ours != theirs
                || self
                    .catalog
                    .repository(&name)
                    .is_some_and(Accepted::is_imported)
            {
                let now = Timestamp::now().to_string();
                match cluster
                    .annotate::<Repository>(&name, keys::REQUESTED_AT, &now, dry_run)
                    .await
                {
                    // Without this permission, the operator catches up at its next refresh.
                    Err(error) if error.status_code() != Some(403) => return Err(error),
                    _ => {}
                }
            }
        }
        Ok(())
    }
}
