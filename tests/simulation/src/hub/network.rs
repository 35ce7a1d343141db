//! The hub's connections. All its requests pass one [`Wire`], which numbers them and crashes the hub. A partition is
//! silent: requests, responses and watch events hang until it ends.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use http_body_util::{BodyStream, StreamBody};
use kube::Client;
use kubepkg_api::ApiGroup;
use kubepkg_controller::hub::Hub;
use kubepkg_sandbox::{ApiFaults, ApiServer};
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::servers::{self, Outcome};
use crate::clock::SimulatedClock;
use crate::wire::{Crash, Wire};

/// The canary sorts last, so that name order does not put it first.
pub(super) const MEMBERS: [&str; 3] = ["a", "b", CANARY];
pub(super) const CANARY: &str = "c";
/// Longer than the hub needs to notice.
pub(super) const PARTITION: Duration = Duration::from_secs(100);

pub(super) struct Network {
    pub(super) hub: ApiServer,
    pub(super) hub_faults: ApiFaults,
    pub(super) members: BTreeMap<&'static str, ApiServer>,
    pub(super) wire: Wire,
    /// By member: the number of requests after which it is cut off, and when that ends once it has begun.
    partitions: Mutex<BTreeMap<&'static str, (usize, Option<Instant>)>>,
}

impl Network {
    pub(super) async fn new(
        crash: Option<Crash>,
        partition: Option<(usize, &'static str)>,
    ) -> Outcome<Self> {
        let (hub, hub_faults, mut members) = (
            servers::server(0).await?,
            ApiFaults::default(),
            BTreeMap::new(),
        );
        for (seed, name) in (1..).zip(MEMBERS) {
            let member = servers::server(seed).await?;
            tokio::spawn(servers::operate(member.clone(), Duration::from_secs(1)));
            members.insert(name, member);
        }
        let wire = Wire::new(
            &hub,
            &hub_faults,
            &Arc::new(SimulatedClock::new(hub.now())),
            crash.as_slice(),
        );
        let partitions = Mutex::new(
            partition
                .into_iter()
                .map(|(at, name)| (name, (at, None)))
                .collect(),
        );
        Ok(Self {
            hub,
            hub_faults,
            members,
            wire,
            partitions,
        })
    }

    pub(super) async fn register(&self, name: &str, group: &str) -> Outcome {
        let kubeconfig = json!({
            "current-context": name,
            "contexts": [{"name": name, "context": {"cluster": name, "namespace": name}}],
            "clusters": [{"name": name, "cluster": {"server": "https://member.invalid"}}],
        });
        servers::register(
            &self.hub,
            name,
            json!({"name": name, "group": group}),
            &kubeconfig.to_string(),
        )
        .await
    }

    pub(super) fn cut_off(&self, member: &'static str) {
        self.partitions
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(member, (0, None));
    }

    /// Runs the hub, and a new one after each crash.
    pub(super) async fn run_hub(self: Arc<Self>) {
        loop {
            let network = Arc::clone(&self);
            let hub = Hub::new(self.wire.client(None), ApiGroup::default())
                .connector(move |config| Ok(network.connect(&config.default_namespace)));
            hub.run(async {
                self.wire.end().await;
            })
            .await;
        }
    }

    fn connect(self: &Arc<Self>, member: &str) -> Client {
        let client = self.wire.to(&self.members[member]).client(None);
        let (network, member) = (Arc::clone(self), member.to_owned());
        let service = tower::service_fn(move |request| {
            let (client, network, member) = (client.clone(), Arc::clone(&network), member.clone());
            async move {
                network.pass(&member, ()).await;
                let response = client.send(request).await?;
                Ok::<_, kube::Error>(response.map(|body| {
                    StreamBody::new(
                        BodyStream::new(body).then(move |frame| network.pass(&member, frame)),
                    )
                }))
            }
        });
        Client::new(service, "default")
    }

    /// Holds a message while the member is cut off.
    fn pass<T>(&self, member: &str, message: T) -> impl Future<Output = T> + use<T> {
        let mut partitions = self
            .partitions
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let begun = partitions
            .get_mut(member)
            .filter(|(after, _)| self.wire.count() > *after);
        let end = begun.map(|(_, end)| *end.get_or_insert_with(|| Instant::now() + PARTITION));
        async move {
            if let Some(end) = end {
                sleep_until(end).await;
            }
            message
        }
    }
}
