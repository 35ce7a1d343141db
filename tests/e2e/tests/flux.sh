# The life of a package with volumes under the real Flux controllers, and its moves between backends.
trap 'status=$?; kill $(jobs -p); wait; [ $status = 0 ] || { kubectl get packages,helmreleases,pvc -A -o yaml; tail -n 20 ./*.log; }' EXIT
eventually() { for _ in $(seq 200); do "$@" > last 2>&1 && return; sleep 0.3; done; echo "never: $*"; cat last; return 1; }
field() { kubectl -n shop get "$1" -o "jsonpath={$2}"; }
reports() { [[ $(field package/shop .status.conditions) == *"$1"* ]]; }
has_claims() { test "$(kubectl -n shop get pvc -o 'jsonpath={.items[*].metadata.name}')" = "$1"; }
put() { kubepkg install -f source.yaml --plain-http --yes --wait --timeout 1m "$@"; }

start() {
  if [ -n "${operator:-}" ]; then kill $operator; wait $operator || true; fi
  kubepkg-operator --backend $1 --kubeconfig $2 --plain-http --cache-dir cache --metrics-bind-address 0 --health-probe-bind-address 0 > operator.log 2>&1 &
  operator=$!
}

move() {
  start "$@"; eventually reports 'or move it with the annotation'
  kubectl annotate package shop kubepkg.dev/adopt=true
  eventually reports 'succeeded, revision'
}

kubectl apply --server-side -f "$KUBEPKG_PEER_CRDS"
kubepkg-operator crds | kubectl apply --server-side -f -
kubectl wait crd --all --for condition=Established
mkdir storage
flags='--metrics-addr=0 --health-addr=0 --requeue-dependency=1s'
"$KUBEPKG_SOURCE_CONTROLLER" $flags --storage-path="$PWD/storage" --storage-addr=$STORAGE --storage-adv-addr=$STORAGE > source.log 2>&1 &
"$KUBEPKG_HELM_CONTROLLER" $flags > helm.log 2>&1 &
for number in 1 2 3; do
  printf -- "---\n{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk-$number}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /unused}}}\n" | kubectl create -f -
done
helm template flux "$CHART" --set backend=flux,clusterAdmin=false,image.repository=unused -s templates/rbac.yaml | kubectl apply -f -
cp "$KUBECONFIG" limited
KUBECONFIG=limited kubectl config set-credentials operator --token "$(kubectl create token flux-operator)"
KUBECONFIG=limited kubectl config set-context --current --user operator

mkdir -p web/templates
printf 'apiVersion: v2\nname: web\nversion: 1.0.0\n' > web/Chart.yaml
echo '{data: true, spare: true, precious: true, message: first}' > web/values.yaml
cat > web/templates/all.yaml <<'END'
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data: {message: {{ quote .Values.message }}, token: {{ quote (default "" .Values.token) }}}
{{- range $name := list "data" "spare" "precious" }}{{ if get $.Values $name }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  {{- if eq $name "precious" }}
  annotations: {helm.sh/resource-policy: keep}
  {{- end }}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
{{- end }}{{ end }}
END
helm package web
helm push web-1.0.0.tgz "oci://$REGISTRY/charts" --plain-http
cat > source.yaml <<END
apiVersion: kubepkg.dev/v1
kind: PackageSource
metadata: {name: shop}
spec:
  version: 1.0.0
  variants:
    - name: default
      components: [{name: web, install: {namespace: shop}, chart: {repository: "oci://$REGISTRY/charts", name: web, version: 1.0.0}}]
END

# Flux installs into a new namespace, and a value from a Secret stays in Secrets.
start flux limited
put
uids=$(field pvc '.items[*].metadata.uid')
kubectl -n shop create secret generic login --from-literal 'values.yaml=token: made-up'
kubectl patch package shop --type merge -p 'spec: {components: {web: {valuesFrom: [{kind: Secret, name: login}]}}}'
eventually reports 'succeeded, revision 2'
test "$(field configmap/web .data.token)" = made-up
[[ $(kubectl -n shop get helmrelease web -o yaml) != *made-up* ]]

# A claim that is no longer rendered stays, is listed, and is taken back.
put --set web.spare=false
test "$(field package/shop '.status.retainedVolumes[*]')" = 'PersistentVolumeClaim shop/spare'
put --set web.spare=true
test -z "$(field package/shop .status.retainedVolumes)"

# To Helm, where the claim is dropped, and back to Flux, where another is.
move helm "$KUBECONFIG"
eventually test -z "$(kubectl -n shop get helmreleases,ocirepositories -o name)"
put --set web.spare=false
move flux limited
put --set web.data=false
test "$(field package/shop '.status.retainedVolumes[*]')" = 'PersistentVolumeClaim shop/data PersistentVolumeClaim shop/spare'
test "$(field pvc '.items[*].metadata.uid')" = "$uids"

# They outlive a removal that keeps them, and go with one that does not, unless the chart keeps them.
put --set web.data=true --set web.spare=true
kubepkg remove shop --keep-volumes --yes --wait
test "$(field pvc '.items[*].metadata.uid')" = "$uids"
put
kubectl patch package shop --type merge -p 'spec: {volumePolicy: Delete}'
put --set web.spare=false
eventually has_claims 'data precious'
kubepkg remove shop --yes --wait
has_claims precious
test -z "$(kubectl -n shop get helmreleases,ocirepositories,configmaps --field-selector metadata.name!=kube-root-ca.crt -o name)"
