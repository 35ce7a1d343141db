//! One operator at a time: leader election on a Lease.
//!
//! Every write of the Lease carries the resource version it was read at, so two candidates can never both believe that
//! they took it. Whether the holder is alive is judged by this process's own clock: a Lease that has not changed for its
//! whole duration since it was first *seen* like that is free. Clocks of different machines are never compared. A leader
//! that could not renew for [`Timing::renew_deadline`] gives up before others may take over; the process then ends and
//! is started again, which is the only way to be sure that it writes nothing more (as controller-runtime does).
//! `kube` has no leader election of its own.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{Api, ObjectMeta, PostParams};
use kube::{Client, ResourceExt};
use tokio::time::Instant;

/// How fast a dead leader is replaced, and how often a living one shows itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// A Lease not renewed for this long is free.
    pub lease_duration: Duration,
    /// A leader that could not renew for this long gives up; shorter than `lease_duration`.
    pub renew_deadline: Duration,
    /// The wait between two looks.
    pub retry_period: Duration,
}

impl Default for Timing {
    /// The defaults of client-go: 15, 10 and 2 seconds.
    fn default() -> Self {
        Self {
            lease_duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry_period: Duration::from_secs(2),
        }
    }
}

/// A candidate for leadership.
#[derive(Debug, Clone)]
pub struct Candidate {
    leases: Api<Lease>,
    name: String,
    identity: String,
    timing: Timing,
    /// The Lease as last seen, and when it was first seen so.
    seen: Option<(Lease, Instant)>,
    /// The Lease as this candidate last wrote it, which saves reading it before a renewal.
    held: Option<Lease>,
    /// When the last successful write was sent.
    renewed: Option<Instant>,
}

/// What one look at the Lease came to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Look {
    /// It is ours, renewed.
    Ours,
    /// Somebody else holds it.
    Theirs,
}

impl Candidate {
    /// A candidate called `identity` for the Lease `name` in `namespace`.
    pub fn new(
        client: Client,
        namespace: &str,
        name: &str,
        identity: &str,
        timing: Timing,
    ) -> Self {
        Self {
            leases: Api::namespaced(client, namespace),
            name: name.to_owned(),
            identity: identity.to_owned(),
            timing,
            seen: None,
            held: None,
            renewed: None,
        }
    }

    /// Waits until this candidate leads.
    pub async fn lead(&mut self) {
        loop {
            if self.attempt().await == Some(Look::Ours) {
                return;
            }
            // Polling twice per period keeps a failover within one period of the lease duration.
            tokio::time::sleep(self.timing.retry_period / 2).await;
        }
    }

    /// Keeps leading; returns when another candidate holds the Lease or no renewal succeeds within the renew deadline.
    pub async fn hold(&mut self) {
        let Timing {
            renew_deadline,
            retry_period,
            ..
        } = self.timing;
        loop {
            // Counted from when the last write was sent: other candidates may have seen it at once.
            let due = self.renewed.unwrap_or_else(Instant::now) + retry_period;
            tokio::time::sleep_until(due).await;
            if tokio::time::timeout_at(due + renew_deadline, self.renew()).await != Ok(Look::Ours) {
                return;
            }
        }
    }

    async fn renew(&mut self) -> Look {
        loop {
            if let Some(look) = self.attempt().await {
                return look;
            }
            tokio::time::sleep(self.timing.retry_period).await;
        }
    }

    /// One look; `None` if it failed. A conflict is such a failure: it does not say who holds the Lease.
    async fn attempt(&mut self) -> Option<Look> {
        match self.look().await {
            Ok(look) => return Some(look),
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            Err(error) => {
                tracing::warn!(lease = %self.name, %error, "failed to acquire or renew the lease");
            }
        }
        None
    }

    /// Like client-go, gives a request half the renew deadline, so that one lost request leaves time for another.
    async fn bounded<T>(
        &self,
        request: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, kube::Error> {
        let response = tokio::time::timeout(self.timing.renew_deadline / 2, request).await;
        response.map_err(|elapsed| kube::Error::Service(elapsed.into()))?
    }

    /// Gives leadership back, so that the next candidate need not wait for it to run out.
    pub async fn release(&mut self) {
        self.held = None;
        let Ok(Some(mut lease)) = self.bounded(self.leases.get_opt(&self.name)).await else {
            return;
        };
        let Some(spec) = lease.spec.as_mut() else {
            return;
        };
        if spec.holder_identity.as_deref() != Some(self.identity.as_str()) {
            return;
        }
        spec.holder_identity = None;
        spec.lease_duration_seconds = Some(1);
        spec.renew_time = Some(MicroTime(Timestamp::now()));
        if let Err(error) = self
            .leases
            .replace(&self.name, &PostParams::default(), &lease)
            .await
        {
            tracing::warn!(lease = %self.name, %error, "failed to release the lease");
        }
    }

    /// Looks at the Lease once; takes or renews it where that is allowed.
    async fn look(&mut self) -> Result<Look, kube::Error> {
        let current = match self.held.take() {
            Some(lease) => Some(lease),
            None => self.bounded(self.leases.get_opt(&self.name)).await?,
        };
        let Some(lease) = current else {
            let lease = Lease {
                metadata: ObjectMeta {
                    name: Some(self.name.clone()),
                    ..ObjectMeta::default()
                },
                spec: Some(self.spec(None)),
            };
            return self.write(&lease).await;
        };
        let spec = lease.spec.clone().unwrap_or_default();
        let holder = spec.holder_identity.clone().unwrap_or_default();
        let ours = holder == self.identity;
        if !ours && !holder.is_empty() && !self.has_run_out(&lease) {
            return Ok(Look::Theirs);
        }
        let renewed = Lease {
            spec: Some(self.spec(Some((&spec, ours)))),
            metadata: lease.metadata.clone(),
        };
        self.write(&renewed).await
    }

    async fn write(&mut self, lease: &Lease) -> Result<Look, kube::Error> {
        let (sent, params) = (Instant::now(), PostParams::default());
        self.held = Some(match lease.resource_version() {
            Some(_) => {
                self.bounded(self.leases.replace(&self.name, &params, lease))
                    .await?
            }
            None => self.bounded(self.leases.create(&params, lease)).await?,
        });
        self.renewed = Some(sent);
        Ok(Look::Ours)
    }

    /// Whether the Lease has stood unchanged for its whole duration under our own eyes.
    fn has_run_out(&mut self, lease: &Lease) -> bool {
        let unchanged = self.seen.as_ref().filter(|(before, _)| {
            before.resource_version() == lease.resource_version() && before.spec == lease.spec
        });
        let Some((_, since)) = unchanged else {
            self.seen = Some((lease.clone(), Instant::now()));
            return false;
        };
        let seconds = lease
            .spec
            .as_ref()
            .and_then(|s| s.lease_duration_seconds)
            .unwrap_or(0);
        let duration = u64::try_from(seconds)
            .ok()
            .filter(|n| *n > 0)
            .map_or(self.timing.lease_duration, Duration::from_secs);
        since.elapsed() >= duration
    }

    fn spec(&self, before: Option<(&LeaseSpec, bool)>) -> LeaseSpec {
        let now = MicroTime(Timestamp::now());
        let transitions = before
            .and_then(|(spec, _)| spec.lease_transitions)
            .unwrap_or(0);
        let (acquired, transitions) = match before {
            Some((spec, true)) => (spec.acquire_time.clone(), transitions),
            Some((_, false)) => (Some(now.clone()), transitions.saturating_add(1)),
            None => (Some(now.clone()), 0),
        };
        LeaseSpec {
            holder_identity: Some(self.identity.clone()),
            lease_duration_seconds: i32::try_from(self.timing.lease_duration.as_secs()).ok(),
            acquire_time: acquired,
            renew_time: Some(now),
            lease_transitions: Some(transitions),
            ..LeaseSpec::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{Request, Response};
    use kube::client::Body;
    use serde_json::json;

    use super::*;

    /// Latency in milliseconds, status, and the holder of the Lease.
    type Reply = (u64, u16, &'static str);
    const PROMPT: Reply = (0, 200, "me");

    /// The simulated seconds until leadership is lost, when the server replies so to the requests after the election.
    async fn lost_after(reply: fn(u32) -> Reply) -> Option<u64> {
        let mut count = 0_u32;
        let server = tower::service_fn(move |_: Request<Body>| {
            let (latency, code, holder) = count.checked_sub(2).map_or(PROMPT, reply);
            count += 1;
            let body = match code {
                200 => {
                    json!({"metadata": {"resourceVersion": "1"}, "spec": {"holderIdentity": holder}})
                }
                _ => json!({"status": "Failure", "code": code}),
            };
            async move {
                tokio::time::sleep(Duration::from_millis(latency)).await;
                Response::builder()
                    .status(code)
                    .body(Body::from(body.to_string().into_bytes()))
            }
        });
        let mut candidate = Candidate::new(
            Client::new(server, "ns"),
            "ns",
            "lease",
            "me",
            Timing::default(),
        );
        candidate.lead().await;
        let elected = Instant::now();
        tokio::time::timeout(Duration::from_mins(2), candidate.hold())
            .await
            .ok()?;
        Some(elected.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn survives_latency_conflicts_errors_and_a_lost_request() {
        assert_eq!(lost_after(|_| (4500, 200, "me")).await, None);
        assert_eq!(
            lost_after(|n| if n % 4 == 0 { (0, 409, "") } else { PROMPT }).await,
            None
        );
        assert_eq!(
            lost_after(|n| if n < 4 { (0, 500, "") } else { PROMPT }).await,
            None
        );
        assert_eq!(
            lost_after(|n| if n == 1 { (600_000, 200, "me") } else { PROMPT }).await,
            None
        );
    }

    /// One retry period and the renew deadline are 12 s; others take over after 15 s.
    #[tokio::test(start_paused = true)]
    async fn gives_up_before_the_lease_expires_or_when_another_holds_it() {
        assert_eq!(lost_after(|_| (600_000, 200, "me")).await, Some(12));
        assert_eq!(lost_after(|_| (0, 409, "")).await, Some(12));
        assert_eq!(
            lost_after(|n| (0, if n == 0 { 409 } else { 200 }, "other")).await,
            Some(4)
        );
    }
}
