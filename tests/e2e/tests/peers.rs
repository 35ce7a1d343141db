//! The operator with the real Flux controllers. Run with `cargo xtask peers`.
#![cfg(test)]

use kubepkg_e2e::Guide;

#[tokio::test(flavor = "multi_thread")]
async fn a_package_lives_with_the_real_flux_and_moves_to_helm_and_back() {
    let port = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let mut guide = Guide::new("guides/gitops.md")
        .unwrap()
        .env("STORAGE", port.to_string())
        .env(
            "CHART",
            concat!(env!("CARGO_MANIFEST_DIR"), "/../../charts/kubepkg"),
        );
    for name in [
        "KUBEPKG_PEER_CRDS",
        "KUBEPKG_SOURCE_CONTROLLER",
        "KUBEPKG_HELM_CONTROLLER",
    ] {
        guide = guide.env(
            name,
            std::env::var_os(name).unwrap_or_else(|| panic!("set {name}")),
        );
    }
    let guide = guide.with_registry("REGISTRY").unwrap();
    let guide = guide.with_empty_cluster().await.unwrap();
    guide
        .shell(include_str!("flux.sh"))
        .unwrap_or_else(|error| panic!("{error}"));
}
