//! How a Package waits for, and reports on, the selection of its source from repositories.

use std::time::Duration;

use kubepkg_api::PackageReason;

use super::super::report::{Next, Settled};
use super::super::selections::{Selection, Selections};
use super::graph::Graph;

/// The report while selection is under way. Its result wakes the package.
pub(crate) fn selecting() -> Settled {
    Settled::progressing(
        "selecting a version from the repositories".to_owned(),
        Duration::from_secs(5),
    )
}

/// Corrects a report on a missing or unsuitable source that is not hand-written.
pub(crate) fn explain(mut settled: Settled, selection: &Selection) -> Settled {
    use PackageReason::{
        InvalidConfiguration, PackageSourceNotFound, VariantNotFound, VersionMismatch,
    };
    let report = &mut settled.report;
    match (report.reason, selection) {
        (
            PackageSourceNotFound | VersionMismatch,
            Selection::Pending | Selection::Selected(..) | Selection::Held(_),
        )
        | (VariantNotFound | InvalidConfiguration, Selection::Pending) => return selecting(),
        (PackageSourceNotFound | VersionMismatch, Selection::Loading) => {
            report.reason = PackageReason::VersionNotAvailable;
            report.message = "waiting for the repository indexes to load".into();
            report.next = Next::Operator;
        }
        (PackageSourceNotFound, Selection::Unavailable(why)) => {
            report.reason = PackageReason::VersionNotAvailable;
            report.message.clone_from(why);
            report.next = Next::Operator;
        }
        (VersionMismatch, Selection::Unavailable(why)) => {
            report.message = format!("{} ({why})", report.message);
        }
        _ => {}
    }
    settled
}

/// Whether some Package is about to get a source, which may shape others, take over their objects or have to move first.
/// Without `is_patient`, only a move that is already decided counts.
pub(crate) fn is_under_way(graph: &Graph, selections: &Selections, is_patient: bool) -> bool {
    let mut selected = graph.nodes().filter(|node| node.is_selected());
    selected.any(|node| match (selections.get(&node.meta), &node.offer) {
        (Selection::Selected(digest, _), Some(offer)) => digest != offer.digest,
        (Selection::Pending | Selection::Selected(..), _) => is_patient,
        (Selection::Loading, _) => is_patient && node.accepted().is_none(),
        (Selection::Held(_) | Selection::NoRepositories | Selection::Unavailable(_), _) => false,
    })
}

#[cfg(test)]
mod tests {
    use PackageReason::*;

    use super::*;

    #[test]
    fn a_source_is_reported_as_missing_or_wrong_only_after_selection() {
        let unavailable = || Some(Selection::Unavailable("no match".into()));
        for (found, selection, reported) in [
            (PackageSourceNotFound, None, Progressing),
            (
                PackageSourceNotFound,
                Some(Selection::Loading),
                VersionNotAvailable,
            ),
            (PackageSourceNotFound, unavailable(), VersionNotAvailable),
            (
                PackageSourceNotFound,
                Some(Selection::NoRepositories),
                PackageSourceNotFound,
            ),
            (VersionMismatch, None, Progressing),
            (VersionMismatch, unavailable(), VersionMismatch),
            (
                ReconciliationSucceeded,
                unavailable(),
                ReconciliationSucceeded,
            ),
        ] {
            assert_eq!(
                explain(
                    Settled::stalled(found, String::new()),
                    &selection.unwrap_or(Selection::Pending)
                )
                .report
                .reason,
                reported
            );
        }
    }
}
