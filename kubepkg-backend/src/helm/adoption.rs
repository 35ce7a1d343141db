//! Limits of an adoption: it runs no hook if it only changes the owner, and takes nothing from another live release.

use kubepkg_helm::{ApiError, Chart, ObjectId, RecordHead, ReleaseStatus};
use serde_json::Value;

use super::outcome::as_api_error;
use super::records::Records;
use super::{HelmBackend, marks};
use crate::{BackendError, Component, Rollout, Target};

impl HelmBackend {
    /// Whether the release of a component already runs its templates with its values. Adopting it then runs no hook.
    ///
    /// # Errors
    /// The chart or the release cannot be read.
    pub async fn is_running(&self, component: &Component) -> Result<bool, BackendError> {
        let chart = self
            .charts
            .load(&component.chart, &component.chart_digest)
            .await?;
        let heads = self.records.heads(&component.target.placement).await?;
        self.runs(component, &chart, &heads).await
    }

    pub(super) async fn runs(
        &self,
        component: &Component,
        chart: &Chart,
        heads: &[RecordHead],
    ) -> Result<bool, BackendError> {
        let Some(head) = heads
            .iter()
            .rfind(|it| it.status == ReleaseStatus::Deployed)
        else {
            return Ok(false);
        };
        let running = self.records.release(head).await?;
        let values = Value::Object(component.values.clone());
        Ok(running
            .chart()
            .is_some_and(|running| is_same_chart(&running, chart))
            && is_same_values(&running.config, &values))
    }

    /// Whether a rollback undoes an adoption that ran no hook.
    pub(super) async fn hands_back_as_is(
        &self,
        target: &Target,
        heads: &[RecordHead],
        to: u64,
    ) -> Result<bool, BackendError> {
        let before = heads.iter().find(|head| u64::from(head.revision) == to);
        let (0, Some(before), Some(last)) = (target.revision, before, heads.last()) else {
            return Ok(false);
        };
        let (before, last) = (
            self.records.release(before).await?,
            self.records.release(last).await?,
        );
        Ok(
            matches!((before.chart(), last.chart()), (Some(a), Some(b)) if is_same_chart(&a, &b))
                && is_same_values(&before.config, &last.config),
        )
    }
}

fn is_same_chart(a: &Chart, b: &Chart) -> bool {
    // Flux appends the digest of an OCI artifact to the version.
    let version = |chart: &Chart| chart.metadata.version.split('+').next().map(str::to_owned);
    let has_templates = |a: &Chart, b: &Chart| {
        let mut all = a.templates.iter();
        all.all(|a| {
            b.templates
                .iter()
                .any(|b| a.name == b.name && a.data == b.data)
        })
    };
    a.name() == b.name() && version(a) == version(b) && has_templates(a, b) && has_templates(b, a)
}

/// A record has null for no values, and every number as a float.
fn is_same_values(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Null, Value::Object(map)) | (Value::Object(map), Value::Null) => map.is_empty(),
        (Value::Object(a), Value::Object(b)) => {
            let has = |(key, a)| b.get::<String>(key).is_some_and(|b| is_same_values(a, b));
            a.len() == b.len() && a.iter().all(has)
        }
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same_values(a, b))
        }
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        _ => a == b,
    }
}

/// Fails if a live release outside the package has the object.
pub(super) async fn check_unheld(
    records: &Records,
    rollout: &Rollout,
    object: &ObjectId,
    live: &Value,
) -> Result<(), ApiError> {
    let Some(holder) = marks::holder(live).filter(|holder| !rollout.wanted.contains(holder)) else {
        return Ok(());
    };
    let heads = records.heads(&holder).await.map_err(|e| as_api_error(&e))?;
    let Some(last) = heads.last().filter(|last| {
        last.status != ReleaseStatus::Uninstalled
            && marks::foreign(last, &rollout.package).is_some()
    }) else {
        return Ok(());
    };
    let rendered = records
        .object_ids(last)
        .await
        .map_err(|e| as_api_error(&e))?;
    if !rendered.contains(object) {
        return Ok(());
    }
    Err(ApiError::Status {
        code: 422,
        reason: "Invalid".to_owned(),
        message: format!(
            "{object} belongs to release {holder}; adopt that release instead, or remove the object's meta.helm.sh annotations"
        ),
        retry_after: None,
    })
}
