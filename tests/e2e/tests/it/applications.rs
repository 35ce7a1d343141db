//! OAM applications with the real program, registry and API server.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use kubepkg_e2e::Guide;
use serde_json::{Value, json};

/// Defines `document KIND SPEC`, `app TYPE PROPERTIES`, `build ARGS...`, `fails TEXT COMMAND...` and `has TEXT`.
const FUNCTIONS: &str = r#"
document() { echo "{apiVersion: launcher.gokure.dev/v1alpha1, kind: $1, metadata: {name: app}, spec: $2}"; }
app() { document Application "{components: [{name: web, type: $1, properties: $2}]}" > app.yaml; }
build() { kubepkg app build --profile examples/applications/profiles/nginx.yaml --plain-http "$@"; }
has() { tee /dev/stderr | tr -s ' \n' ' ' | grep -cF -- "$1"; }
fails() { local code=0; "${@:2}" > out 2>&1 || code=$?; has "$1" < out; test $code = 1; }
"#;

/// The types that need an operator's CRD or a download, by a part of their names.
const NEEDS_MORE: &str = "alertmanager artifactgenerator backendtlspolicy bucket certificate cilium cnpg crd external flux \
    gateway helm image issuer listenerset manifests metallb monitor oci postgresql prometheus referencegrant \
    replicationdestination replicationsource repository resourceset route secretstore volsync";

fn guide() -> Guide {
    Guide::new("guides/applications.md").unwrap()
}

fn run(guide: &Guide, script: &str) -> String {
    guide
        .shell(&format!("{FUNCTIONS}{script}"))
        .unwrap_or_else(|error| panic!("{error}"))
}

/// Writes an application for the minimal and the full form of each type that yields only Kubernetes' own kinds.
fn write_catalog(guide: &Guide) {
    let table = kubepkg_yaml::load(include_bytes!(
        "../../../../crates/kubepkg-oam/tests/cases/catalog.yaml"
    ))
    .unwrap();
    for position in ["component", "trait"] {
        for (name, forms) in table[position]
            .as_object()
            .unwrap()
            .iter()
            .filter(|(name, _)| !NEEDS_MORE.split(' ').any(|part| name.contains(part)))
        {
            let mut properties = serde_json::Map::new();
            for (index, form) in forms.as_array().unwrap().iter().enumerate() {
                properties.extend(form.as_object().unwrap().clone());
                let mut component = json!({"type": name, "properties": properties});
                if position == "trait" {
                    component = json!({"type": "webservice", "properties": {"image": "web:1"}, "traits": [component]});
                }
                component["name"] = name.as_str().into();
                let application = json!({
                    "apiVersion": "launcher.gokure.dev/v1alpha1", "kind": "Application",
                    "metadata": {"name": format!("{position}-{name}-{index}")}, "spec": {"components": [component]},
                });
                std::fs::write(
                    guide
                        .directory()
                        .join(format!("{position}-{name}-{index}.app")),
                    application.to_string(),
                )
                .unwrap();
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_runs_and_the_api_server_accepts_the_catalogue() {
    let guide = guide()
        .with_registry("REGISTRY")
        .unwrap()
        .with_cluster(&["--plain-http"])
        .await
        .unwrap();
    let output = guide.run().unwrap_or_else(|error| panic!("{error}"));
    for part in [
        "launcher.gokure.dev/component: web",
        "shop: ok",
        "the order of orders-00, orders-01 is lost",
        "path: ./clusters/prod/orders/orders-01",
        "error: shop/app.yaml:7:7: ",
        "replicas 9 exceeds",
        " nginx:1.29 ",
    ] {
        assert!(output.contains(part), "{part} is not in {output}");
    }
    write_catalog(&guide);
    let output = run(
        &guide,
        r"
kubectl get deployment web -n shop -o wide | has ' nginx:1.28 '
has 'kustomize.toolkit.fluxcd.io/prune: disabled' < deploy/orders.yaml
for application in *.app hello.yaml shop; do build $application -o all 2> /dev/null; done
build orders.yaml --group orders-01 -o all
kubectl create --dry-run=server --validate=strict -f all",
    );
    assert!(output.matches("(server dry run)").count() > 150, "{output}");
}

#[test]
fn a_package_requires_the_apis_of_its_objects() {
    run(
        &guide().with_registry("REGISTRY").unwrap(),
        r#"
cp -r examples/applications/ orders
package() {
  echo "{kind: Recipe, metadata: {name: orders}, spec: {version: $1, sources: {a: {plugin: oam, with: {application: orders.yaml, $2}}},
    charts: {a: {from: [a]}}, package: {variants: [{name: default, components: [{name: a, path: a, install: {namespace: a}}]}]}}}" > orders/recipe.yaml
  kubepkg build orders --registry "oci://$REGISTRY/p" --plain-http 2>&1
}
package 1.0.0 'profile: profiles/gateway.yaml' | has 'ordered groups orders-00, orders-01'
grep -o 'api:.*' dist/orders-1.0.0* | has 'api:gateway.networking.k8s.io/v1 api:helm.toolkit.fluxcd.io/v2 api:postgresql.cnpg.io/v1 api:source'
package 2.0.0 'profile: profiles/gateway.yaml, group: orders-01'
test "$(grep -o 'api:.*' dist/orders-2.0.0*)" = api:gateway.networking.k8s.io/v1
fails 'outside the recipe directory' package 3.0.0 'profile: ../examples/applications/profiles/nginx.yaml'
fails 'unknown field `profil`' package 3.0.0 'profil: a'"#,
    );
}

#[test]
fn flags_select_environments_and_errors_leave_files_alone() {
    let guide = guide();
    run(
        &guide,
        r#"
cp -r examples/applications/shop examples/applications/profiles/gateway.yaml .
cp gateway.yaml shop; ln -s ../gateway.yaml shop/link.yaml; echo 'tag: 1.30' > shop/prod.yaml
document EnvironmentSet '{environments: [{name: prod, profile: gateway.yaml, values: prod.yaml}, {name: link, profile: link.yaml}]}' > shop/environments.yaml
kubepkg app build shop --environment prod -n team --domain example.org -o deploy
for part in nginx:1.30 HTTPRoute 'namespace: team' example.org/component; do has "$part" < deploy/shop.yaml; done
fails "outside the file's directory" kubepkg app build shop --environment link
fails 'expected integer' build shop --set replicas=x -o deploy
has nginx:1.30 < deploy/shop.yaml
app manifests '{inline: "---"}'
build . 2>&1 | has 'warning: no resources generated'
app secret {}
fails 'require a kurel.yaml' build . --set a=b
fails 'is an input document' build . -o .
mkdir definitions; document CapabilityDefinition '{rendering: {propertys: {}}}' > definitions/a.yaml
fails 'definitions/a.yaml:1:' build .
rm -r definitions"#,
    );
    let report = run(
        &guide,
        "app job '{image: a:1, hostPID: true}'; kubepkg app validate app.yaml -o json || test $? = 1",
    );
    let error = &serde_json::from_str::<Value>(&report).unwrap()["errors"][0];
    assert_eq!(
        json!([error["file"], error["line"], error["class"]]),
        json!(["app.yaml", 1, "host-namespace"])
    );
}

/// A server that redirects `/URL` to `URL`. Returns its address.
fn redirector() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head: Vec<_> = BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let target = &head[0].split(' ').nth(1).unwrap()[1..];
            write!(stream, "HTTP/1.1 302 Found\r\nLocation: {target}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n").unwrap();
        }
    });
    address
}

#[test]
fn charts_and_manifests_are_downloaded_and_held_to_the_policy() {
    let guide = guide()
        .with_registry("REGISTRY")
        .unwrap()
        .with_site("SITE", "site")
        .unwrap()
        .env("REDIRECTOR", redirector());
    run(
        &guide,
        r#"
helm create demo; helm package demo -d site; helm repo index site; helm push site/demo-0.1.0.tgz "oci://$REGISTRY/charts" --plain-http
app helmtemplate "{chart: demo, source: {url: '$SITE'}, values: {replicaCount: 3}}"
build . > rendered.yaml
app helm "{delivery: template, version: 0.1.0, source: {url: 'oci://$REGISTRY/charts/demo'}, values: {replicaCount: 3}}"
build . | diff - rendered.yaml
fails 'replicas 3 exceeds enforced maximum 2' build . --policy <(document EnvironmentPolicy '{maxReplicas: 2}')

helm template web demo --set replicaCount=3 --skip-tests > site/helm.yaml
app manifests "{url: 'http://$REDIRECTOR/${SITE%/}/helm.yaml'}"
build . | diff - rendered.yaml
allow() { build . --policy <(document EnvironmentPolicy "{allowedRegistries: [docker.io, $1]}"); }
allow "'$REDIRECTOR', '${SITE#http://}'" | diff - rendered.yaml
fails 'is not from an allowed registry' allow "'$REDIRECTOR'""#,
    );
}
