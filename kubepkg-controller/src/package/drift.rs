//! Checks a package for drift once per resync interval, and corrects it.

use kubepkg_api::{DriftReason, chain, keys};
use kubepkg_backend::v2::DriftRequest;

use super::conditions;
use super::context::Context;
use super::events::Notice;
use super::state::{Drifted, State};

/// Looks for drift, if a check is due or some was reported.
pub(super) async fn check(ctx: &Context, s: &State) -> Drifted {
    let is_due = ctx.drift_checks.take_turn(&s.package, ctx.settings.recheck)
        || s.condition(keys::DRIFTED)
            .is_some_and(|drifted| drifted.status == "True");
    if is_due && !s.package.spec.suspend {
        compare(ctx, s, false).await
    } else {
        Drifted::Unknown
    }
}

pub(super) async fn correct(ctx: &Context, s: &mut State) {
    s.answers.drift = Some(compare(ctx, s, true).await);
    if let Some((reason @ DriftReason::DriftCorrected, note)) = conditions::drift(s) {
        let notice = Notice {
            warning: true,
            reason: reason.as_str(),
            action: "CheckDrift",
            note,
        };
        ctx.publish(&s.package, &notice).await;
    }
}

async fn compare(ctx: &Context, s: &State, correct: bool) -> Drifted {
    let (package, mut found) = (s.name(), Vec::new());
    for component in s.latest().map_or(&[][..], |latest| &latest.components) {
        let mut request = DriftRequest::check(package, &component.placement);
        request.correct = correct;
        match ctx.backend.drift(request).await {
            Ok(drift) => found.extend(drift),
            Err(error) if error.is_transient() => {
                tracing::warn!(
                    package,
                    error = s.secrets.redact(&chain(&error)),
                    "failed to check for drift"
                );
                return Drifted::Unknown;
            }
            Err(error) => return Drifted::Failed(chain(&error)),
        }
    }
    Drifted::Found(found)
}
