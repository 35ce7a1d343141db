//! Objects that move between related packages keep their UIDs.

use kubepkg_backend::Outcome;

use super::package::{CLAIM, Package, claim, config, site};
use super::site::Site;

async fn related(site: &Site) -> (Package, Package) {
    let (mut giver, mut taker) = (Package::new(site, "giver"), Package::new(site, "taker"));
    giver.rollout.related.insert("taker".into());
    taker.rollout.related.insert("giver".into());
    giver.deploy(&[config("old"), claim()]).await;
    taker.deploy(&[]).await;
    (giver, taker)
}

async fn uids(site: &Site) -> [Option<String>; 2] {
    [
        site.uid("ConfigMap", "settings").await,
        site.uid(CLAIM, "data").await,
    ]
}

#[tokio::test]
async fn the_giver_can_change_first() {
    let site = site().await;
    let (mut giver, mut taker) = related(&site).await;
    let before = uids(&site).await;
    giver.rollout.moving.insert("taker".into());
    assert_eq!(
        giver.deploy(&[]).await.deferred,
        ["ConfigMap default/settings"]
    );
    taker.deploy(&[config("new"), claim()]).await;
    giver.rollout.moving.clear();
    assert_eq!(giver.prune().await, kubepkg_backend::Pruned::default());
    assert_eq!(uids(&site).await, before);

    // They go back in the same order.
    giver.roll_back(1).await;
    assert_eq!(
        site.get("ConfigMap", "settings").await["data"]["value"],
        "new"
    );
    assert!(taker.roll_back(1).await.retained.is_empty());
    assert_eq!(
        site.get("ConfigMap", "settings").await["data"]["value"],
        "old"
    );
    assert_eq!(uids(&site).await, before);
}

#[tokio::test]
async fn the_taker_can_change_first_and_gives_back_what_it_drops() {
    let site = site().await;
    let (mut giver, mut taker) = related(&site).await;
    let before = uids(&site).await;
    taker.rollout.moving.insert("giver".into());
    taker.deploy(&[config("new"), claim()]).await;
    taker.roll_back(1).await;
    assert_eq!(
        site.get("ConfigMap", "settings").await["data"]["value"],
        "old"
    );
    taker.deploy(&[config("new"), claim()]).await;
    giver.rollout.keep_volumes = false;
    giver.deploy(&[]).await;
    giver.remove().await;
    assert_eq!(uids(&site).await, before);
}

#[tokio::test]
async fn nothing_is_taken_from_a_package_at_rest_or_an_unrelated_one() {
    let site = site().await;
    let (mut giver, mut taker) = related(&site).await;
    let before = uids(&site).await;
    assert!(matches!(
        taker.render(&[config("new")]).apply().await,
        Outcome::Failed { .. }
    ));
    giver.rollout.moving.insert("taker".into());
    giver.deploy(&[]).await;
    assert!(matches!(
        Package::new(&site, "other")
            .render(&[claim()])
            .apply()
            .await,
        Outcome::Failed { .. }
    ));
    giver.rollout.moving.clear();
    assert!(giver.prune().await.deferred.is_empty());
    assert_eq!(uids(&site).await, [None, before[1].clone()]);
}
