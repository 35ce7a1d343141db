//! What the user does: rolls out, breaks, fixes, moves a member to another set, and deletes.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kube::api::DeleteParams;
use kubepkg_api::v1::{Cluster, Package, PackageSet};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::invariants::{FOREIGN, Monitor, PACED, PACKAGES};
use super::network::{CANARY, MEMBERS, Network, PARTITION};
use super::servers::{BROKEN, Outcome, api, apply, until_set};

const ALL_READY: Option<&str> = Some("AllReady");

pub(super) async fn run(network: &Network, monitor: &Monitor, is_calm: bool) -> Outcome {
    let (hub, [db, web]) = (&network.hub, PACKAGES);
    apply::<Package>(&network.members["b"], FOREIGN, json!({}), json!({})).await?;
    for member in MEMBERS {
        network.register(member, PACED).await?;
    }
    for (version, outcome) in [
        ("1.0.0", ALL_READY),
        (BROKEN, Some("ClusterFailed")),
        ("2.0.0", ALL_READY),
    ] {
        let spec = json!({
            "clusterSelector": {"matchLabels": {"group": PACED}},
            "rollout": {"maxInProgress": 1, "canary": {"matchLabels": {"name": CANARY}}},
            "repositories": [{"name": "main", "spec": {"url": "https://packages.invalid/index.yaml", "allowUnsigned": true}}],
            "packages": [{"name": db}, {"name": web, "spec": {"version": version}}],
        });
        apply::<PackageSet>(hub, PACED, json!({}), spec).await?;
        until_set(hub, PACED, outcome).await?;
        sleep(Duration::from_secs(3)).await;
    }
    if is_calm {
        Box::pin(disturb(network, monitor)).await?;
    }

    // The label moves before the new set exists, and `web` must survive that.
    monitor.allow_deletion("b/db");
    monitor.allow_deletion("b/main");
    network.register("b", "edge").await?;
    sleep(Duration::from_secs(1)).await;
    let packages = json!([{"name": FOREIGN}, {"name": web, "spec": {"version": "3.0.0"}}]);
    apply::<PackageSet>(
        hub,
        "edge",
        json!({}),
        json!({"clusterSelector": {"matchLabels": {"group": "edge"}}, "packages": packages}),
    )
    .await?;
    until_set(hub, "edge", Some("3.0.0")).await?;

    // A Cluster is deleted before its set.
    monitor.allow_deletion("");
    api::<Cluster>(hub)
        .delete("a", &DeleteParams::default())
        .await?;
    for set in [PACED, "edge"] {
        api::<PackageSet>(hub)
            .delete(set, &DeleteParams::default())
            .await?;
        until_set(hub, set, None).await?;
    }
    sleep(Duration::from_secs(10)).await;
    match (monitor.present(), api::<Cluster>(hub).get_opt("a").await?) {
        (left, None) if left == [format!("b/{FOREIGN}")] => Ok(()),
        (left, cluster) => Err(format!("left after deletion: {left:?} {cluster:?}").into()),
    }
}

/// The checks that another fault at the same time would make ambiguous.
async fn disturb(network: &Network, monitor: &Monitor) -> Outcome {
    let (hub, wire) = (&network.hub, &network.wire);
    // Idling, and restarting while the hub's own lists cannot be read, write nothing.
    let before = wire.count();
    sleep(Duration::from_mins(2)).await;
    if let Some(request) = wire.sent()[before..]
        .iter()
        .find(|sent| !sent.uri.starts_with("/version") && !sent.is_watch())
    {
        return Err(format!("an idle hub sent {request}").into());
    }
    network.hub_faults.partition(true);
    wire.kill();
    sleep(Duration::from_secs(10)).await;
    network.hub_faults.partition(false);
    sleep(Duration::from_mins(1)).await;
    if let Some(request) = wire.sent()[before..].iter().find(|sent| sent.is_write()) {
        return Err(format!("a restarted hub sent {request}").into());
    }

    // A missing Secret removes nothing, and a new one is picked up.
    Api::<Secret>::namespaced(hub.client(), "default")
        .delete("a", &DeleteParams::default())
        .await?;
    until_set(hub, PACED, Some("Secret default/a: not found")).await?;
    sleep(Duration::from_secs(10)).await;
    network.register("a", PACED).await?;
    until_set(hub, PACED, ALL_READY).await?;

    // A member that hangs delays no other, and deletion waits for it. The time is simulated.
    network.cut_off("a");
    apply::<PackageSet>(
        hub,
        "all",
        json!({}),
        json!({"packages": [{"name": "extra"}]}),
    )
    .await?;
    timeout(
        Duration::from_secs(2),
        until_set(hub, "all", Some("2 of 3 clusters ready")),
    )
    .await??;
    for object in ["a/extra", "b/extra", "c/extra"] {
        monitor.allow_deletion(object);
    }
    api::<PackageSet>(hub)
        .delete("all", &DeleteParams::default())
        .await?;
    timeout(
        PARTITION,
        until_set(hub, "all", Some("waiting to clean up a (unreachable")),
    )
    .await??;
    until_set(hub, "all", None).await
}
