//! The operator as it is deployed: its chart, `bootstrap`, and replicas with the chart's arguments and permissions.

use kubepkg_e2e::{Chart, Error, Guide, Source, Stage};
use kubepkg_sandbox::{DockerRegistry, Fault};
use serde_json::{Value, json};

const CHART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../charts/kubepkg");

const PUBLISH: &str = r#"
kubectl create namespace kubepkg-system
kubectl label namespace kubepkg-system pod-security.kubernetes.io/enforce=restricted
kubepkg chart login "$REGISTRY" -u "$REGISTRY_USER" --password-stdin <<< "$REGISTRY_PASSWORD"
for chart in web-*/; do kubepkg chart push "$(kubepkg chart package "$chart")" "oci://$REGISTRY/charts"; done
kubepkg repo keygen release
mkdir -p site
kubepkg repo index packages -o site/index.yaml --sign-key release.key
"#;

/// Pods are simulated, so the replicas are processes: without CA roots, a home or a temporary directory.
const FAIL_OVER: &str = r#"
eventually() { for _ in $(seq 400); do "$@" > /dev/null 2>&1 && return; sleep 0.3; done; "$@"; }
is() { test "$(kubectl get "$1" -n shop -o "jsonpath={$2}")" = "$3"; }
trap 'kill $(jobs -p) || true; cat ./*.log' EXIT

kubectl config view --raw --flatten > pod.yaml
kubectl --kubeconfig pod.yaml config set-credentials pod --token "$(kubectl -n kubepkg-system create token kubepkg-operator)"
kubectl --kubeconfig pod.yaml config set-context --current --user pod
mapfile -t args < <(kubectl -n kubepkg-system get deployment kubepkg-operator \
  -o 'jsonpath={range .spec.template.spec.containers[0].args[*]}{@}{"\n"}{end}')
replica() {
  env -i KUBECONFIG=missing:pod.yaml TMPDIR=/dev/null SSL_CERT_FILE=/dev/null "$(command -v "$OPERATOR")" "${args[@]}" \
    --metrics-bind-address=0 --health-probe-bind-address=0 > "$1.log" 2>&1 &
}
kubectl patch crd packages.kubepkg.dev --subresource status --type merge -p '{"status":{"storedVersions":["v1beta1","v1"]}}'
kubectl apply -f - <<< '{"apiVersion":"kubepkg.dev/v1","kind":"Package","metadata":{"name":"shop"},"spec":{"version":"1.0.0"}}'
replica first; leader=$!
eventually is pkgrev/shop-1 .status.phase Applied
eventually is crd/packages.kubepkg.dev .status.storedVersions '["v1"]'
replica second

kubectl -n shop rollout pause deployment/shop-web
kubectl patch package shop --type merge -p '{"spec":{"version":"1.1.0"}}'
eventually is configmap/shop-web .data.version 1.1.0
kill -9 "$leader"; SECONDS=0
is pkgrev/shop-2 .status.phase Applying
kubectl -n shop rollout resume deployment/shop-web
eventually is pkgrev/shop-2 .status.phase Applied
echo "failover took $SECONDS s"
"#;

fn write(guide: &Guide, path: &str, content: &[u8]) {
    let path = guide.directory().join(path);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, content).unwrap();
}

/// `KUBEPKG_TEST_OPERATOR` names another operator binary, such as the one unpacked from the image.
#[tokio::test(flavor = "multi_thread")]
async fn the_guide_gives_replicas_that_install_signed_private_packages_and_fail_over()
-> Result<(), Error> {
    let registry = DockerRegistry::start_with_password()?;
    let operator = std::env::var_os("KUBEPKG_TEST_OPERATOR").unwrap_or("kubepkg-operator".into());
    let guide = Guide::new("guides/production.md")?
        .with_empty_cluster()
        .await?
        .with_site("REPOSITORY_URL", "site")?
        .env("OPERATOR", operator)
        .env("REGISTRY", registry.address().to_string())
        .env("REGISTRY_USER", DockerRegistry::USER)
        .env("REGISTRY_PASSWORD", DockerRegistry::PASSWORD);
    for version in ["1.0.0", "1.1.0"] {
        for (path, content) in Chart::new("web", version).files() {
            write(&guide, &format!("web-{version}/{path}"), &content);
        }
        let spec = Source::new(version, &[("web", version)]).spec(
            "shop",
            "shop",
            &format!("oci://{}/charts", registry.address()),
        );
        let source = json!({"apiVersion": "kubepkg.dev/v1", "kind": "PackageSource", "metadata": {"name": "shop"}, "spec": spec});
        write(
            &guide,
            &format!("packages/{version}.yaml"),
            source.to_string().as_bytes(),
        );
    }
    guide.shell(PUBLISH)?;
    let output = guide.run()?;
    assert!(
        output.contains("2/2") && output.contains("revision 3"),
        "{output}"
    );
    println!("{}", guide.shell(FAIL_OVER)?);
    assert_eq!(
        guide.shell("kubectl get pkgrev -o name")?.lines().count(),
        2
    );
    Ok(())
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn helm_and_bootstrap_manage_the_same_release_and_its_crds() -> Result<(), Error> {
    let stage = Stage::new("chart").await?;
    let (namespace, group) = (&stage.namespace, format!("own.{}", stage.group));
    let values =
        format!("--set=apiGroup={group},image.tag=v1,replicas=0,metrics.dashboard.enabled=true");
    stage.helm(&["install", "kubepkg", CHART, &values])?.ok()?;
    let objects = || -> Result<String, Error> { stage.helm(&words("get manifest kubepkg"))?.ok() };
    let by_helm = objects()?;
    let crd = format!("packages.{group}");
    let spec = || Ok::<Value, Error>(stage.get("crd", &crd)?.unwrap()["spec"].take());
    let installed = spec()?;
    let generated = stage.get("crd", &stage.kind("packages"))?.unwrap();
    assert_eq!(installed["versions"][0], generated["spec"]["versions"][0]);
    assert!(!installed.to_string().contains("kubepkg.dev/v1"));

    // The CRD as an older chart would have applied it.
    let mut older = stage.get("crd", &crd)?.unwrap();
    older["spec"]["versions"].as_array_mut().unwrap().pop();
    older["metadata"]
        .as_object_mut()
        .unwrap()
        .remove("resourceVersion");
    stage
        .kubectl_in(
            &words("apply --server-side --field-manager=helm -f -"),
            &older.to_string(),
        )?
        .ok()?;
    let bootstrap = |more: &str| {
        stage.kubepkg(&words(&format!(
            "bootstrap --no-wait -n {namespace} --image=localhost/kubepkg-operator:v1 {more}"
        )))
    };
    bootstrap(&format!("--set=apiGroup={group}"))?.ok()?;
    assert_eq!((objects()?, spec()?), (by_helm, installed));

    for (flags, expected) in [
        ("--set=replicas=0", "add --api-group own."),
        ("--release=b --set=replcias=1", "replcias"),
        ("--release=b --set=clusterAdmin=false", "clusterAdmin=true"),
        ("--release=b -f missing.yaml", "missing.yaml"),
        ("--release=b", "--take-ownership"),
    ] {
        let refused = bootstrap(flags)?;
        assert!(
            refused.code == 1 && refused.err.contains(expected),
            "{refused:?}"
        );
    }
    bootstrap("--release=b --set=replicas=0 --take-ownership")?.ok()?;
    stage.helm(&words("uninstall kubepkg b"))?.ok()?;
    assert!(stage.get("crd", &crd)?.is_some());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn host_network_values_last_until_a_flag_names_them() -> Result<(), Error> {
    let stage = Stage::new("host").await?;
    let (namespace, group) = (&stage.namespace, &stage.group);
    let bootstrap = |more: &str| {
        stage.kubepkg(&words(&format!(
            "bootstrap --no-wait -n {namespace} --image=localhost/operator:1 --set=apiGroup={group},crds.install=false {more}"
        )))
    };
    let path = "jsonpath={.spec.replicas} {.spec.strategy.rollingUpdate.maxSurge} {..hostNetwork} {..dnsPolicy} {..containerPort} {..env[*].value}";
    for (flags, expected) in [
        (
            "--host-network --api-server=[2001:db8::1]:7445",
            "1 0 true Default 9652 9653 /tmp 2001:db8::1 7445",
        ),
        (
            "--host-network --set=healthPort=99,replicas=3",
            "3 0 true Default 9652 99 /tmp 2001:db8::1 7445",
        ),
        ("--host-network=false", "3 25%  ClusterFirst 8080 99 /tmp"),
    ] {
        bootstrap(flags)?.ok()?;
        let shown = stage.kubectl(&[
            "get",
            "-n",
            namespace,
            "deployment/kubepkg-operator",
            "-o",
            path,
        ])?;
        assert_eq!(shown.ok()?, expected, "{flags}");
    }
    for (flags, expected) in [
        ("--api-server=https://example.org", "apiServer"),
        ("--set=metricsPort=99", "must differ"),
    ] {
        let refused = bootstrap(flags)?;
        assert!(
            refused.code == 1 && refused.err.contains(expected),
            "{refused:?}"
        );
    }
    Ok(())
}

#[test]
fn promtool_accepts_the_alerts() -> Result<(), Error> {
    let script = r#"
        promtool test rules "$CHART/tests/alerts.yaml"
        helm lint --strict "$CHART"
        test "$(helm template "$CHART" --set crds.serveDeprecatedVersions=false | grep -c 'served: true')" = 6
        helm template "$CHART" -s templates/monitoring.yaml \
          --set metrics.service=false,metrics.prometheusRule.enabled=true,metrics.prometheusRule.indexMaxAge=2d |
          sed '1,/^spec:/d' | tee rules.yaml
        promtool check rules rules.yaml"#;
    let output = Guide::new("guides/production.md")?
        .env("CHART", CHART)
        .shell(script)?;
    assert!(
        output.contains("> 172800") && output.contains("12 rules found"),
        "{output}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rate_limited_package_holds_no_worker() -> Result<(), Error> {
    let stage = Stage::new("limited").await?;
    let archive = stage.charts.archive_path("slow", "1.0.0");
    stage.charts.fault(
        &archive,
        Fault::RateLimited {
            retry_after: 280,
            times: 100,
        },
    );
    let _operator = stage.operator(&["--package-workers=1"])?;
    for name in ["slow", "web"] {
        stage.chart(&Chart::new(name, "1.0.0"))?;
        stage.source(name, &Source::new("1.0.0", &[(name, "1.0.0")]))?;
        stage.package(name, json!({}))?;
        stage.until_message_has("slow", "429").await?;
    }
    stage
        .until_ready_is("web", "True ReconciliationSucceeded")
        .await
}
