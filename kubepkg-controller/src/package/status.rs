//! The Package's status, computed from its state and the verdict of a pass.
//!
//! A pure function, so that a pass that changes nothing computes exactly the status that is there and writes nothing.
//! `Reconciling` and `Stalled` are there only while they hold, as kstatus reads them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kubepkg_api::v1::PackageStatus;
use kubepkg_api::{HistoryEntry, Retry, keys};

use super::conditions::{self, set, set_while};
use super::report::{Next, whole_seconds};
use super::selections::Selection;
use super::state::State;
use super::step::Verdict;
use super::stored::note;

pub(super) fn status_of(s: &State, verdict: &Verdict) -> PackageStatus {
    let mut wanted = s.package.status.clone().unwrap_or_default();
    let report = &verdict.settled.report;
    let (all, reason, message) = (
        &mut wanted.conditions,
        report.reason.as_str(),
        report.message.as_str(),
    );
    set(
        s,
        all,
        keys::READY,
        report.reason.status().into(),
        reason,
        message,
    );
    let activity = if report.retry.is_some() {
        "RetryScheduled"
    } else {
        reason
    };
    set_while(
        s,
        all,
        keys::RECONCILING,
        (report.next == Next::Operator).then_some((activity, message)),
    );
    set_while(
        s,
        all,
        keys::STALLED,
        (report.next == Next::Person).then_some((reason, message)),
    );
    conditions::update(s, all);
    wanted.observed_generation = s.package.metadata.generation.unwrap_or_default();
    wanted.retry = report.retry.map(|retry| Retry {
        attempts: i32::try_from(retry.attempts).unwrap_or(i32::MAX),
        next_attempt: Some(Time(whole_seconds(retry.at))),
    });
    wanted.available = match &s.offer.selection {
        _ if verdict.available.is_some() => verdict.available.clone(),
        Some(Selection::Selected(_, available) | Selection::Held(available)) => available.clone(),
        Some(Selection::Pending | Selection::Loading) => wanted.available,
        Some(Selection::NoRepositories | Selection::Unavailable(_)) | None => None,
    };
    // Without revisions the status is the only record of what was installed, and of the numbers that were used.
    if s.revisions.is_empty() {
        return wanted;
    }
    let running = s.running();
    let external = conditions::external_changes(s)
        .next()
        .map(|(_, version)| version);
    external
        .or(running.map(|r| r.version.as_str()))
        .unwrap_or_default()
        .clone_into(&mut wanted.version);
    let provenance = running.and_then(|r| r.record.provenance.as_ref());
    let published = provenance.filter(|provenance| !provenance.repository.is_empty());
    wanted.digest = published
        .map(|provenance| provenance.digest.clone())
        .unwrap_or_default();
    wanted.variant = running.map(|r| r.variant.clone()).unwrap_or_default();
    wanted.current_revision = running.map_or(0, |r| signed(r.number));
    wanted.retained_volumes = running
        .into_iter()
        .flat_map(|r| r.listed(note::RETAINED))
        .collect();
    let newest = s
        .revisions
        .iter()
        .rev()
        .take(s.package.spec.history_limit());
    let entries = newest.map(|r| HistoryEntry {
        revision: signed(r.number),
        version: r.version.clone(),
        phase: Some(r.phase),
    });
    wanted.history = entries.collect();
    wanted
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
