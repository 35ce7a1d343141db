//! Checks what a backend deletes, and what it must not.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kubepkg_api::Digest;

use super::{NAME, Suite, Violation, apply, rollout, violation};
use crate::v2::Backend;
use crate::{Feature, Outcome};

impl Suite {
    pub(super) async fn check_pruning(
        &self,
        backend: &dyn Backend,
        digest: &Digest,
    ) -> Result<(), Violation> {
        for (revision, extra) in [(8, true), (9, false)] {
            let mut component = self.component(digest, revision, "pruning");
            component.values.insert("extra".to_owned(), extra.into());
            self.deliver(backend, &component).await?;
            let found = self.config_maps.get_opt(&format!("{NAME}-extra")).await;
            require!("an object must exist only while it is rendered", found, Ok(found) if found.is_some() == extra);
        }
        self.check_removal(backend, 10).await
    }

    pub(super) async fn check_volumes(
        &self,
        backend: &dyn Backend,
        digest: &Digest,
    ) -> Result<(), Violation> {
        if !backend.supports(Feature::KeepVolumes) {
            return Ok(());
        }
        self.deliver(backend, &self.component(digest, 11, "volumes"))
            .await?;
        let mut component = self.component(digest, 12, "volumes");
        component.values.insert("claim".to_owned(), true.into());
        // The suite needs no storage: the next revision replaces this one as soon as the claim exists.
        let create = || async {
            let outcome = apply(backend, &component).await?;
            Ok(if matches!(self.claim().await, Ok(Some(_))) {
                Outcome::Gone
            } else {
                outcome
            })
        };
        require!(
            "a claim must be created",
            self.settle(backend, create).await,
            Ok(Outcome::Gone)
        );
        let uid = self.claim().await?;
        let dropped = self.component(digest, 13, "volumes");
        self.deliver(backend, &dropped).await?;
        require!("keep_volumes must keep a claim that is no longer rendered", self.claim().await?, found if *found == uid);
        // Neither the status nor the revisions since the baseline mention the claim.
        let later = crate::Rollout {
            baseline: 13,
            ..rollout(&dropped.target)
        };
        require!("prune must list a retained claim", self.prune(backend, &later).await?, pruned if pruned.retained.len() == 1);
        self.check_removal(backend, 14).await?;
        require!(
            "a removal without keep_volumes must delete a retained claim",
            self.claim().await,
            Ok(None)
        );
        Ok(())
    }

    /// The UID of the claim, unless it is gone or being deleted.
    async fn claim(&self) -> Result<Option<String>, Violation> {
        let claims = kube::Api::<PersistentVolumeClaim>::namespaced(
            self.config_maps.clone().into_client(),
            &self.placement.namespace,
        );
        let claim = claims
            .get_opt(NAME)
            .await
            .map_err(|error| violation("the claim must be readable", &error))?;
        Ok(claim
            .filter(|claim| claim.metadata.deletion_timestamp.is_none())
            .and_then(|claim| claim.metadata.uid))
    }
}
