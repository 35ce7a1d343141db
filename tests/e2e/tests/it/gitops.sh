# Runs the operator with each backend, flux and argo under the chart's roles, and writes those tools' status in their place.
set -E
eventually() { for _ in $(seq 400); do "$@" > last 2>&1 && return; sleep 0.3; done; echo "never: $*"; cat last operator.log; return 1; }
reports() { kubectl get package shop -o 'jsonpath={.status.conditions}' | tee /dev/stderr | grep -F -- "$1"; }
refuses() { if kubepkg "${@:2}" > last 2>&1; then return 1; fi; cat last; grep -F "$1" last; }
stop() { if [ -n "${operator:-}" ]; then kill $operator; wait $operator || true; fi; }
trap stop EXIT

start() {
  stop
  helm template $1 "$CHART" --set backend=$1,clusterAdmin=false,argo.namespace=default,image.repository=unused -s templates/rbac.yaml | kubectl apply -f -
  cp "$KUBECONFIG" limited
  KUBECONFIG=limited kubectl config set-credentials operator --token "$(kubectl create token $1-operator)"
  KUBECONFIG=limited kubectl config set-context --current --user operator
  KUBECONFIG=limited kubepkg-operator --backend $1 --argo-namespace default --plain-http --cache-dir cache \
    --retry-backoff 1h --retry-backoff-max 1h --metrics-bind-address 0 --health-probe-bind-address 0 > operator.log 2>&1 &
  operator=$!
}

start_as_admin() {
  stop
  kubepkg-operator --backend $1 --nelm-binary "$NELM" --kubeconfig "$PWD/admin" --plain-http --cache-dir cache \
    --metrics-bind-address 0 --health-probe-bind-address 0 > operator.log 2>&1 &
  operator=$!
}

crd() {
  kubectl apply -f - <<EOF
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $2.$3}
spec:
  group: $3
  scope: Namespaced
  names: {kind: $1, plural: $2}
  versions: [{name: $4, served: true, storage: true, subresources: {$5}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
EOF
}

# BACKEND_status REVISION good|bad
flux_status() {
  generation=$(kubectl get helmreleases -l kubepkg.dev/revision=$1 -o 'jsonpath={.items[0].metadata.generation}') || return
  [ $2 = good ] && type=Ready || type=Stalled
  kubectl patch helmrelease web --subresource status --type merge \
    -p "status: {observedGeneration: $generation, conditions: [{type: $type, status: 'True', message: scripted}]}"
}
argo_status() {
  source=$(kubectl get applications -l kubepkg.dev/revision=$1 -o 'jsonpath={.items[0].spec.source}') || return
  revision=$(kubectl get applications -o 'jsonpath={.items[0].spec.source.targetRevision}')
  [ $2 = good ] && phase=Succeeded || phase=Failed
  kubectl patch "$(kubectl get applications -o name)" --type merge -p "metadata: {finalizers: null}
operation: null
status: {health: {status: Healthy}, operationState: {phase: $phase, syncResult: {source: $source}}, sync: {status: Synced, revision: '$revision', comparedTo: {source: $source}}}"
}

want() {
  kubectl apply -f - <<EOF
apiVersion: kubepkg.dev/v1
kind: Package
metadata: {name: shop, annotations: {${annotations:-}}}
spec: {components: {web: {values: {message: $1}}}}
EOF
}

life() {
  want first; eventually $1_status 1 good; eventually reports 'succeeded, revision 1'
  want broken; eventually $1_status 2 bad; eventually reports UpgradeFailed; reports 'cannot roll back'
  want fixed; eventually $1_status 3 good; eventually reports 'succeeded, revision 3'
  refuses 'cannot roll back' rollback shop
  refuses 'cannot preview' plan shop --diff
  sed 's/^  version: 1.0.0/  version: 2.0.0/' source.yaml | kubepkg plan -f - | grep -F "the $1 backend cannot roll back"
  kubectl patch package shop --type merge -p 'spec: {components: {web: {valuesFrom: [{kind: Secret, name: login}]}}}'
}

remove() {
  kubectl delete package shop --timeout 2m
  test -z "$(kubectl get helmreleases,ocirepositories,applications -o name)"
}

cp "$KUBECONFIG" admin; ln -s "$(command -v helm)" helm
kubepkg-operator crds | kubectl apply --server-side -f -
helm package examples/recipes/hello/chart --version 1.0.0
helm push ./*.tgz "oci://$REGISTRY/charts" --plain-http
cat > source.yaml <<EOF
apiVersion: kubepkg.dev/v1
kind: PackageSource
metadata: {name: shop}
spec:
  version: 1.0.0
  rollback: {safe: true}
  variants:
    - name: default
      components: [{name: web, install: {namespace: default, waitStrategy: legacy}, chart: {repository: "oci://$REGISTRY/charts", name: $(basename ./*.tgz -1.0.0.tgz), version: 1.0.0}}]
EOF
eventually kubectl apply -f source.yaml

start flux
want early; eventually reports 'install Flux'
test -z "$(kubectl get packagerevisions -o name)"
kubectl delete package shop --timeout 2m
crd HelmRelease helmreleases helm.toolkit.fluxcd.io v2 'status: {}'
crd OCIRepository ocirepositories source.toolkit.fluxcd.io v1 'status: {}'
crd Application applications argoproj.io v1alpha1 ''
crd Greeting greetings example.org v1 ''
eventually kubectl get helmreleases,ocirepositories,applications
kubectl create secret generic login --from-literal 'values.yaml=token: made-up'
life flux
eventually flux_status 4 good; eventually reports 'succeeded, revision 4'
test "$(kubectl get helmrelease web -o 'jsonpath={.spec.waitStrategy.name}')" = legacy
[[ $(kubectl get helmrelease web -o yaml) != *made-up* ]]
kubectl get secret "$(kubectl get helmrelease web -o 'jsonpath={.spec.valuesFrom[0].name}')" -o 'jsonpath={.data.values\.yaml}' | base64 -d | grep made-up

start argo; eventually reports 'installed by the flux backend'
start flux; remove
kubectl delete packagerevisions --all
[[ $(kubectl get secrets -o name) != *kubepkg.values* ]]
start argo; life argo; eventually reports 'would copy the Secret'; remove

# Helm installs the package, and Flux takes it over once; the annotation stays in the manifest.
start_as_admin helm
want first; eventually reports 'succeeded, revision'
start flux; eventually reports 'or move it with the annotation'
annotations='kubepkg.dev/adopt: "true"'; want first
eventually kubectl get helmrelease web
eventually flux_status "$(kubectl get helmrelease web -o 'jsonpath={.metadata.labels.kubepkg\.dev/revision}')" good
kubectl wait package/shop --for='jsonpath={.metadata.annotations.kubepkg\.dev/adopted}=true' --timeout 2m
test "$(kubectl get package shop -o 'jsonpath={.metadata.annotations.kubepkg\.dev/adopt}')" = true

# A new namespace is created.
sed 's/name: shop/name: other/; s/namespace: default/namespace: fresh/' source.yaml | kubepkg install -f - --plain-http --yes
eventually kubectl -n fresh get helmrelease web

kubectl delete package other --timeout 2m

# The package moves on to werf, is upgraded and rolled back there, and is removed.
start_as_admin werf; eventually reports 'installed by the flux backend'
kubectl annotate package shop kubepkg.dev/adopted-
eventually reports 'succeeded, revision 3'
test -z "$(kubectl get helmreleases,ocirepositories -o name)"
greets() { test "$(kubectl get greeting web -o 'jsonpath={.spec.message}')" = $1; }
want second; eventually reports 'succeeded, revision 4'; greets second
refuses 'applied by the flux backend' rollback shop --to 2 --yes --wait
kubepkg rollback shop --yes --wait; greets first
remove
test -z "$(kubectl get greetings,deployments -o name)"
