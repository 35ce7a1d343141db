//! Refreshes one Repository on its interval. A failed or refused refresh keeps the accepted index, unless that has
//! expired or its key was revoked.

use std::time::Duration;

use jiff::Timestamp;
use kube::api::PostParams;
use kubepkg_api::reason::ExpiryReason;
use kubepkg_api::v1::Repository;
use kubepkg_api::{RepositoryReason, chain, condition, keys};
use kubepkg_repo::{Accepted, Expiry, LoadError};
use tokio::sync::watch::Sender;

use super::context::Context;
use super::state::State;

const MIN_WAIT: Duration = Duration::from_secs(1);
/// The shortest time between a refresh and one that a missing version causes.
const DEMAND_GAP: Duration = Duration::from_secs(5);
const RETRY: Duration = Duration::from_mins(1);
const MAX_RETRY_AFTER: Duration = Duration::from_hours(1);

pub(super) async fn run(context: Context, state: Sender<State>, name: String) {
    let mut backoff = MIN_WAIT;
    loop {
        let wait = match Box::pin(refresh(&context, &state, &name)).await {
            Ok(wait) => {
                backoff = MIN_WAIT;
                wait
            }
            Err(error) => {
                tracing::warn!(
                    repository = name,
                    error = chain(&error),
                    "failed to update the Repository"
                );
                context.count_error();
                backoff = RETRY.min(backoff * 2);
                backoff
            }
        };
        let answered = state
            .borrow()
            .subscriptions
            .get(&name)
            .and_then(|own| own.answered);
        let demanded = async {
            tokio::time::sleep(DEMAND_GAP).await;
            context.demand.exceeds(answered.unwrap_or(u64::MAX)).await;
        };
        // Either way, it is time for the next refresh.
        let _ = tokio::time::timeout(wait, demanded).await;
    }
}

async fn refresh(
    context: &Context,
    state: &Sender<State>,
    name: &str,
) -> Result<Duration, kube::Error> {
    let (api, demand) = (context.api::<Repository>(), context.demand.count());
    // Not from the cache: a stale status would permit a rollback.
    let mut repository = api.get(name).await?;
    let before = repository.status.clone();
    let previous = state
        .borrow()
        .subscriptions
        .get(name)
        .and_then(|subscription| subscription.accepted.clone());
    // The fetch may take minutes, in which nothing must be selected from an expired index.
    if previous
        .as_ref()
        .and_then(Accepted::expires)
        .is_some_and(|at| at <= (context.now)())
    {
        state.send_modify(|state| {
            if let Some(expired) = state.subscriptions.get_mut(name) {
                expired.accepted = None;
            }
        });
    }
    let result = context
        .loader
        .update(&mut repository, previous.as_ref(), (context.now)())
        .await;
    if let Err(error) = &result {
        tracing::warn!(
            repository = name,
            error = chain(error),
            "failed to refresh the index"
        );
    }
    let now = (context.now)();
    let wait = conclude(&mut repository, result.as_ref(), now);
    let answered = result.is_ok().then_some(demand);
    let usable = result
        .ok()
        .or_else(|| previous.filter(|old| old.is_trusted_by(&repository, now)));
    let left = usable
        .as_ref()
        .and_then(Accepted::expires)
        .map(|at| now.duration_until(at));
    let wait = left.map_or(wait, |left| wait.min(left.try_into().unwrap_or_default()));
    // The status is stored before the index is used, so a crash cannot forget what was accepted.
    if repository.status != before {
        api.replace_status(name, &PostParams::default(), &repository)
            .await?;
    }
    state.send_if_modified(|state| {
        state
            .subscriptions
            .get_mut(name)
            .is_some_and(|subscription| {
                let was_awaited =
                    std::mem::replace(&mut subscription.answered, answered) != answered;
                subscription.finish(usable) || was_awaited
            })
    });
    if let (Some(observer), Some(status)) = (&context.observer, &repository.status) {
        observer.refreshed(name, status);
    }
    Ok(wait)
}

/// Sets the conditions for the result of a refresh, and returns the time until the next one.
fn conclude(
    repository: &mut Repository,
    result: Result<&Accepted, &LoadError>,
    now: Timestamp,
) -> Duration {
    let generation = repository.metadata.generation.unwrap_or_default();
    let status = repository.status.get_or_insert_default();
    status.observed_generation = generation;
    let (reason, summary, note) = match result {
        Ok(accepted) => {
            let noun = if status.packages == 1 {
                "package"
            } else {
                "packages"
            };
            (
                RepositoryReason::IndexLoaded,
                format!("{} {noun}", status.packages),
                accepted.skipped(),
            )
        }
        Err(error) => (
            error.reason(),
            chain(error),
            error.hint().map(str::to_owned),
        ),
    };
    let message = note
        .iter()
        .fold(summary, |summary, note| format!("{summary}; {note}"));
    condition::set(
        &mut status.conditions,
        keys::READY,
        result.is_ok().into(),
        reason.as_str(),
        &message,
        generation,
        now,
    );

    if status.index_expires.is_some() || status.root_expires.is_some() {
        let expiry = Expiry::of_status(status, now);
        let reason = expiry.map_or(ExpiryReason::NotExpiring, |expiry| expiry.reason());
        let message = expiry.map(|expiry| expiry.to_string()).unwrap_or_default();
        condition::set(
            &mut status.conditions,
            keys::EXPIRING,
            expiry.is_some().into(),
            reason.as_str(),
            &message,
            generation,
            now,
        );
    } else {
        condition::remove(&mut status.conditions, keys::EXPIRING);
    }

    let interval = repository
        .spec
        .interval()
        .to_std()
        .unwrap_or_default()
        .max(MIN_WAIT);
    match result {
        Ok(_) => interval,
        Err(error) => error
            .retry_after()
            .unwrap_or_default()
            .clamp(interval.min(RETRY), MAX_RETRY_AFTER),
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use kubepkg_api::v1::RepositorySpec;
    use kubepkg_api::{ApiGroup, Kind};
    use kubepkg_repo::Index;

    use super::*;

    #[test]
    fn conditions_and_the_next_refresh_follow_the_result() {
        let now = Timestamp::UNIX_EPOCH;
        let accepted =
            Accepted::trusted("main", 0, Index::parse(b"kind: RepositoryIndex").unwrap());
        let mut repository =
            Repository::new(&ApiGroup::default(), "main", RepositorySpec::default());
        let mut step = |result, root_days: Option<u64>| {
            repository.status.get_or_insert_default().root_expires =
                root_days.map(|days| Time(now + Duration::from_hours(24 * days)));
            let wait = conclude(&mut repository, result, now);
            let conditions = &repository.status.as_ref().unwrap().conditions;
            let shown: Vec<_> = conditions
                .iter()
                .map(|c| format!("{} {}", c.status, c.reason))
                .collect();
            format!("{} in {wait:?}", shown.join(", "))
        };
        assert_eq!(
            step(Ok(&accepted), Some(31)),
            "True IndexLoaded, False NotExpiring in 600s"
        );
        assert_eq!(
            step(Err(&LoadError::NoKeys), Some(29)),
            "False IndexRefused, True RootExpiring in 60s"
        );
        assert_eq!(step(Ok(&accepted), None), "True IndexLoaded in 600s");
    }
}
