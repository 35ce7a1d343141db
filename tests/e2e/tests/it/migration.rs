//! Importing and adopting releases that the real Helm installed.

use kubepkg_e2e::Guide;

/// A chart `app` in the guide's repository, with a Secret and a hook, and `has TEXT`, which searches the last output.
const SETUP: &str = r#"
mkdir -p app/templates
printf 'apiVersion: v2\nname: app\nversion: 1.0.0\n' > app/Chart.yaml
echo 'size: 1' > app/values.yaml
cat > app/templates/all.yaml <<'EOF'
apiVersion: v1
kind: Secret
metadata: {name: {{ .Release.Name }} }
data: {a: {{ .Values.login | default (randAlpha 9) | b64enc }} }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }} }
data: {v: "{{ .Chart.Name }} {{ .Chart.Version }} {{ .Values.size }}"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hook, annotations: {helm.sh/hook: "pre-upgrade,pre-rollback"}}
{{- with .Values.role }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ . }} }
{{- end }}
EOF
helm package app -d site; helm repo index site; helm repo update
run() { code=0; kubepkg "$@" > out 2>&1 || code=$?; cat out; }
has() { [[ $(tr -s ' \n' ' ' < out) == *"$1"* ]]; }
"#;

const IMPORT: &str = r#"
grep -q 'package: cache' packages/reports.yaml
for namespace in a b; do helm install db shop/app -n $namespace --create-namespace --set login=hunter2,size=null; done
helm install random shop/app -n a
helm install edited shop/app -n a --set login=mine
kubectl -n a patch configmap edited -p '{"data": {"v": "other"}}'
run import -n a -o files
has 'a/random: the chart does not render what is running'; has 'generated anew'; has 'data.v of ConfigMap a/edited would change'
grep -q kubepkg-values-db files/db.yaml; test -z "$(grep -r hunter2 files out)"
run import a/db b/db --dry-run; test $code = 3
run import a/db b/db --yes --wait; test $code = 0
test -z "$(kubectl get packages a-db b-db -o yaml | grep hunter2)"
test -z "$(kubectl get configmaps -A -o name | grep hook)"
test "$(kubectl -n b get secret db -o jsonpath='{.data.a}' | base64 -d)" = hunter2
test "$(kubectl -n b get configmap db -o jsonpath='{.data.v}')" = 'app 1.0.0 '
run import a/db; has 'keep a/db a-db'; test $code = 0
run import a/random --yes; test $code = 1
"#;

const FLUX: &str = r#"
kubectl create -f - <<EOF
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: helmreleases.helm.toolkit.fluxcd.io}
spec: {group: helm.toolkit.fluxcd.io, scope: Namespaced, names: {kind: HelmRelease, plural: helmreleases}, versions: [
  {name: v2, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}
EOF
helm install managed shop/app -n a --set login=hunter2
kubectl -n a create secret generic given --from-literal=key=hunter2
cat > release.yaml <<EOF
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: managed, namespace: a}
spec:
  chart: {spec: {chart: app, version: 1.x, sourceRef: {kind: HelmRepository, name: own}}}
  valuesFrom: [{kind: Secret, name: given, valuesKey: key, targetPath: login}]
EOF
printf '\357\273\277---\r\n---\r\n{kind: HelmRepository, metadata: {name: own, namespace: a}, spec: {url: "%s"}}\r\n' "$SITE_URL" > source.yaml
for _ in $(seq 60); do kubectl create -f release.yaml && break; sleep 0.5; done
run import managed --yes; test $code = 1; has 'flux suspend helmrelease managed -n a'
kubectl -n a patch helmrelease managed --type merge -p '{"spec": {"suspend": true}}'
run import -f release.yaml -f source.yaml --repository-config none --yes --wait; test $code = 0
test "$(kubectl get package managed -o jsonpath='{..valuesFrom[*].name}')" = given
"#;

const ARGO: &str = r"
helm install synced shop/app -n a --set login=mine
kubectl -n a annotate configmap/synced secret/synced 'argocd.argoproj.io/tracking-id=team_shop:/ConfigMap:a/synced'
run import synced --dry-run; has 'argocd app delete shop --cascade=false'
";

const ADOPT: &str = r#"
kubepkg init recipes/agent --chart shop/app --no-images
kubepkg build recipes/agent --registry "oci://$REGISTRY/packages" --plain-http
helm install agent shop/app -n b --set login=mine
run adopt agent -f dist/*.yaml --plain-http --diff --yes --wait; test $code = 0; has b/agent
test "$(kubectl -n b get configmap agent -o jsonpath='{.data.v}')" = 'app 1.0.0 1'

helm install other shop/app -n a --set login=mine,role=held
echo 'role: held' > app/values.yaml; helm package app --version 2.0.0 -d site
echo 'size: 2' > app/values.yaml
printf 'apiVersion: none.example/v1\nkind: Absent\nmetadata: {name: a}\n' > app/templates/absent.yaml
helm package app --version 3.0.0 -d site; helm repo index site
offer() {
  printf '%s\n' 'apiVersion: kubepkg.dev/v1' 'kind: PackageSource' 'metadata: {name: edited}' "spec: {version: $1, variants: [{name: default,
    components: [{name: edited, chart: {repository: '$SITE_URL', name: app, version: $1}, install: {namespace: a}}]}]}" > source.yaml
}
offer 2.0.0
run adopt edited -f source.yaml --yes; test $code = 1; has 'ClusterRole held belongs to release a/other'
offer 3.0.0
run adopt edited -f source.yaml --diff --dry-run; has 'does not serve Absent'

# The operator refuses too, for a Package that a person annotates.
offer 2.0.0; kubectl create -f source.yaml
printf 'apiVersion: kubepkg.dev/v1\nkind: Package\nmetadata: {name: edited, annotations: {kubepkg.dev/adopt: "true"}}\n' | kubectl create -f -
kubectl wait package/edited --for=jsonpath='{.status.conditions[?(@.type=="Ready")].reason}'=UpgradeFailed --timeout=2m
run status edited; has 'belongs to release a/other'
kubepkg remove edited --yes --wait
test "$(kubectl get clusterrole held -o jsonpath='{.metadata.annotations.meta\.helm\.sh/release-name}')" = other

# A failed adoption is undone without the client.
sed -i 's/name: Absent//; s/none.example.v1/v1/; s/Absent/Service/' app/templates/absent.yaml
echo 'spec: {type: Wrong}' >> app/templates/absent.yaml
mv app/templates/absent.yaml app/templates/hook.yaml; sed -i 's/{name: a}/{name: a, annotations: {helm.sh\/hook: post-upgrade}}/' app/templates/hook.yaml
helm package app --version 4.0.0 -d site; helm repo index site; offer 4.0.0
run adopt edited -f source.yaml --yes; test $code = 0
kubectl wait --for=delete package/edited --timeout=2m
test "$(kubectl -n a get configmap edited -o jsonpath='{.data.v}')" = 'app 1.0.0 1'
"#;

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_runs_and_releases_are_taken_over_with_care() {
    let guide = Guide::new("guides/migration.md").unwrap();
    let guide = guide.with_cluster(&["--plain-http"]).await.unwrap();
    let guide = guide.with_registry("REGISTRY").unwrap();
    let guide = guide.with_site("SITE_URL", "site").unwrap();
    let output = guide.run().unwrap_or_else(|error| panic!("{error}"));
    for part in [
        "front: ready, version 1.0.0, revision 1",
        "~ spec.replicas: 1 -> 2",
        "wrote packages/cache.yaml",
    ] {
        assert!(output.contains(part), "{part} is not in {output}");
    }
    guide
        .shell(&[SETUP, IMPORT, FLUX, ARGO, ADOPT].concat())
        .unwrap_or_else(|error| panic!("{error}"));
}
