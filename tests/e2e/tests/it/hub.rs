//! A hub and two members, each a real control plane with its own operator.

use kubepkg_e2e::Guide;

/// A signed repository with two versions of `web`, and `shop`, which requires it.
const REPOSITORY: &str = r#"
for version in 1.0.0 1.1.0; do
  helm package examples/charts/web --version $version --app-version $version
  helm push web-$version.tgz "oci://$REGISTRY/upstream" --plain-http
  kubepkg init $version/web --chart "oci://$REGISTRY/upstream/web@$version" --no-images --plain-http
  kubepkg build $version/web --registry "oci://$REGISTRY/packages" --plain-http
done
echo '{apiVersion: kubepkg.dev/v1, kind: PackageSource, metadata: {name: shop},
  spec: {version: 1.0.0, variants: [{name: default, requires: [{package: web, version: ">=1.1"}, {package: db}]}]}}' > dist/shop.yaml
kubepkg repo keygen release
mkdir -p site
kubepkg repo index dist -o site/index.yaml --sign-key release.key --expires 720h
"#;

const WEB_ON_EDGE_1: &str = r"
export KUBECONFIG=$EDGE_1
kubectl get deployments -A -o jsonpath='{.items[*].metadata.uid} '
kubectl get package web -o jsonpath='{.metadata.uid} generation {.metadata.generation}: {.status.history[*].version}'
";

#[track_caller]
fn expect(guide: &Guide, script: &str, parts: &[&str]) -> String {
    let output = guide
        .shell(script)
        .unwrap_or_else(|error| panic!("{error}"));
    let output = output.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(
            output.contains(part),
            "no {part:?} in the output of {script}:\n{output}"
        );
    }
    output
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fleet_rolls_out_pauses_resumes_hands_over_and_cleans_up()
-> Result<(), kubepkg_e2e::Error> {
    let mut guide = Guide::new("guides/several-clusters.md")?
        .with_registry("REGISTRY")?
        .with_site("SITE_URL", "site")?;
    for (index, variable) in ["EDGE_1", "EDGE_2", "HUB"].into_iter().enumerate() {
        guide = guide.with_cluster(&["--plain-http"]).await?;
        let kubeconfig = guide.planes()[index].kubeconfig().to_owned();
        guide = guide.env(variable, kubeconfig);
    }
    expect(&guide, REPOSITORY, &[]);
    let mut rest = guide.script();
    let mut run_until = |next: &str, parts: &[&str]| {
        let (now, later) = rest.split_at(rest.find(next).unwrap());
        rest = later;
        expect(&guide, now, parts);
    };

    run_until(
        "sed -i",
        &[
            "edge-2 (canary) Package web create 1.0.0 edge-1 Repository main create",
            "base edge-1 true 1/1",
            "rollout paused: edge-2: web",
            "edge-1 false 1.0.0",
        ],
    );
    expect(&guide, WEB_ON_EDGE_1, &["generation 1: 1.0.0"]);
    check_plans(&guide);
    check_credentials(&guide);
    expect(
        &guide,
        "export KUBECONFIG=$EDGE_1; ! kubepkg remove web --yes && ! kubepkg install web@1.1.0 --yes --plain-http",
        &["web is managed by PackageSet base"],
    );

    // The canary's pods are held, so that the member can be seen waiting for it.
    let held = guide.planes()[1].pods().hold("web", "")?;
    run_until("kubectl wait", &[]);
    expect(
        &guide,
        "kubectl wait packageset/base --for=jsonpath='{.status.clusters[0].message}'='waiting for the canary clusters' --timeout=5m",
        &[],
    );
    expect(&guide, WEB_ON_EDGE_1, &["generation 1: 1.0.0"]);
    drop(held);
    run_until("sed 's/name", &["set base paused"]);
    let before = expect(&guide, WEB_ON_EDGE_1, &["generation 2: 1.1.0 1.0.0"]);

    run_until("kubectl delete", &[]);
    assert_eq!(
        expect(&guide, WEB_ON_EDGE_1, &[]),
        // A set without a canary pins no digest.
        before.replace("generation 2", "generation 3"),
        "the hand-over changed the package"
    );

    expect(&guide, rest, &[]);
    let left = "for member in $EDGE_1 $EDGE_2; do kubectl --kubeconfig $member get packages,repositories,deployments -A -o name; done
        kubectl get secrets -n kubepkg-system -o name";
    assert_eq!(expect(&guide, left, &[]), "secret/cluster-edge-2");
    Ok(())
}

fn check_plans(guide: &Guide) {
    expect(
        guide,
        "(cat base.yaml; echo '    - name: shop') > more.yaml; kubepkg set plan -f more.yaml || echo exit $?",
        &[
            "edge-1 Package shop create 1.0.0",
            "shop requires web >=1.1, but the version would be 1.0.0",
            "shop requires db, which neither the set nor the cluster has (on edge-2, edge-1)",
            "exit 1",
        ],
    );
    let outage = r#"sed "s|^  repositories:|&\n    - {name: first, spec: {url: '$SITE_URL/none.yaml', allowUnsigned: true, priority: 9}}|" more.yaml > down.yaml
        kubepkg set plan -f down.yaml || true"#;
    let output = expect(guide, outage, &["lower repositories are not used"]);
    assert!(!output.contains("shop requires"), "{output}");
    expect(
        guide,
        "sed s/prod/none/ base.yaml > none.yaml; kubepkg set plan -f none.yaml || echo exit $?",
        &["edge-1 Package web remove", "exit 3"],
    );
    expect(
        guide,
        "sed s/rollout/rolout/ base.yaml > typo.yaml; ! kubepkg set plan -f typo.yaml",
        &["typo.yaml", "rolout"],
    );
}

fn check_credentials(guide: &Guide) {
    let account = "kubectl get secret -n kubepkg-system cluster-edge-1 -o jsonpath='{.data.kubeconfig}' | base64 -d > account
        ! kubectl --kubeconfig account get secrets";
    expect(
        guide,
        account,
        &["system:serviceaccount:kubepkg-system:hub.kubepkg.dev\" cannot list"],
    );

    let plugin = "kubectl --kubeconfig account config set-credentials hub.kubepkg.dev --exec-command=no-such-plugin --exec-api-version=client.authentication.k8s.io/v1beta1
        ! kubepkg cluster add other --kubeconfig account";
    expect(guide, plugin, &["uses exec", "--create-service-account"]);
    let stored = r#"kubectl patch secret -n kubepkg-system cluster-edge-1 -p "{\"data\": {\"kubeconfig\": \"$(base64 -w0 account)\"}}"
        kubectl wait --for=condition=Ready=False clusters/edge-1 --timeout=5m
        kubepkg cluster list"#;
    expect(
        guide,
        stored,
        &["Secret kubepkg-system/cluster-edge-1: the kubeconfig uses exec"],
    );

    let rotated = "kubectl --kubeconfig $EDGE_1 delete secret -n kubepkg-system hub.kubepkg.dev
        KUBECONFIG=missing kubepkg --kubeconfig $HUB cluster add edge-1 --kubeconfig $EDGE_1 --create-service-account --label region=eu
        kubectl wait --for=condition=Ready clusters/edge-1 --timeout=5m
        kubepkg cluster list";
    expect(guide, rotated, &["True env=prod,region=eu"]);
}
