# From a cluster without a network plugin to an upgraded operator, with data that survives a failed upgrade and a lost leader.
ORIGIN=$NODE_IP:5001

# publish NAME VERSION [REQUIREMENTS]: builds the manifests on standard input into a package.
publish() {
	mkdir -p "$1/manifests"
	cat >"$1/manifests/objects.yaml"
	cat >"$1/recipe.yaml" <<YAML
apiVersion: kubepkg.dev/v1
kind: Recipe
metadata: {name: $1}
spec:
  version: $2
  sources: {manifests: {dir: manifests}}
  charts: {$1: {from: [manifests]}}
  package:
    images: ['$IMAGE']
    rollback: {safe: true}
    variants: [{name: default, requires: [${3:-}], components: [{name: $1, path: $1, install: {namespace: $1}}]}]
YAML
	kubepkg build "$1" --registry "oci://$ORIGIN/packages" --plain-http
}

# database SCRIPT: its pod runs SCRIPT before it serves its volume.
database() {
	cat <<YAML
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: db
          image: $IMAGE
          args: ['$1; exec httpd -f -h /data']
          readinessProbe: {periodSeconds: 1, tcpSocket: {port: 80}}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
YAML
}

operator() { kubectl -n kubepkg-system "$@"; }
leader() { operator get leases -o 'jsonpath={.items[0].spec.holderIdentity}'; }
read_data() { busybox wget -qO- "http://$(kubectl -n db get pod db-0 -o 'jsonpath={.status.podIP}')/orders"; }
identity() { kubectl get packagerevisions.kubepkg.dev -o name && kubectl -n db get pod db-0 -o 'jsonpath={.metadata.uid}'; }
# reconcile TIMEOUT: changes a setting that needs no revision, and waits until an operator has seen it.
reconcile() {
	local generation
	generation=$(kubectl patch packages.kubepkg.dev db --type merge -p "{\"spec\": {\"upgrade\": {\"timeout\": \"$1\"}}}" -o 'jsonpath={.metadata.generation}')
	eventually prints "$generation" ready db observedGeneration
	eventually prints True ready db status
}

step publish and bundle
start_registry 5001
origin=$!
IMAGE=$(push_image "$STAGE/images/busybox" "$ORIGIN/upstream/tools:1" --plain-http)
publish network 1.0.0 <<YAML
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: network}
spec:
  selector: {matchLabels: {app: network}}
  template:
    metadata: {labels: {app: network}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers:
        - name: install
          image: $IMAGE
          args: ['echo "\$CONFIG" >/cni/new; mv /cni/new /cni/pods.conflist; sleep inf']
          env: [{name: CONFIG, value: '${CNI_CONFIG//$'\n'/}'}]
          volumeMounts: [{name: cni, mountPath: /cni}]
      volumes: [{name: cni, hostPath: {path: $HOME/cni}}]
YAML
database true | publish db 1.0.0 '{package: network}'
database 'echo unknown schema; exit 3' | publish db 2.0.0 '{package: network}'
kubepkg repo keygen release
kubepkg repo index dist --sign-key release.key
for version in 1.0.0 2.0.0; do
	kubepkg bundle create "db@$version" -o "db-$version.tar" --repo index.yaml --public-key release.pub --plain-http
done
kill "$origin"
wait "$origin" || true
for bundle in db-*.tar; do
	kubepkg bundle import "$bundle" --public-key release.pub --mirror "oci://$REGISTRY/mirror" --site site --node-config nodes --plain-http
done
cp -R nodes/containerd/certs.d "$HOME"
# The operator's usual metrics port is taken on this node.
serve site 8080

step bootstrap without a network plugin or a Service proxy
kubectl taint node node node-role.kubernetes.io/control-plane:NoSchedule
bootstrap --host-network --set "mirror=oci://$REGISTRY/mirror,plainHTTP=true"
prints 1 operator get deployment kubepkg-operator -o 'jsonpath={.status.readyReplicas}'
prints False kubectl get node node -o "jsonpath={.status.conditions[?(@.type=='Ready')].status}"

step install the network plugin
kubepkg repo add main "http://$NODE_IP:8080/main/index.yaml" --public-key release.pub
kubepkg install network --yes --wait
eventually kubectl wait --for=condition=Ready node/node --timeout=0
kubectl taint node node node-role.kubernetes.io/control-plane-

step install the database and write to it
kubectl apply -f - <<<"apiVersion: v1
kind: PersistentVolume
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /var/lib/data}}"
kubepkg install db@1.0.0 --yes --wait
kubectl -n db exec db-0 -- sh -c 'echo 3 quinces >/data/orders'

step fail an upgrade and delete the leader during it
kubectl patch packages.kubepkg.dev db --type merge -p '{"spec": {"version": "2.0.0", "upgrade": {"timeout": "60s"}}}'
eventually prints 3 kubectl -n db get pod db-0 -o 'jsonpath={.status.containerStatuses[0].lastState.terminated.exitCode}'
first=$(leader)
operator delete pod -l app.kubernetes.io/name=kubepkg
eventually prints UpgradeRolledBack ready db reason
[ "$(leader)" != "$first" ]
eventually prints '3 quinces' read_data
kubepkg status db >status 2>&1 || true
grep 'unknown schema' status
kubepkg install db@1.0.0 --yes --wait
before=$(identity)

step upgrade the operator on its only node
push_image "$STAGE/images/operator" localhost:5000/operator:2
kubepkg bootstrap --image localhost:5000/operator:2
prints '1 1 true' operator get deployment kubepkg-operator -o 'jsonpath={.status.updatedReplicas} {.status.readyReplicas} {..hostNetwork}'
eventually prints localhost:5000/operator:2 operator get pods -o 'jsonpath={.items[*].spec.containers[0].image}'
reconcile 4m

step move the operator to the pod network
start_proxy
kubepkg bootstrap --image localhost:5000/operator:2 --host-network=false
eventually prints 'ClusterFirst ClusterFirst' operator get pods -o 'jsonpath={.items[*].spec.dnsPolicy}'
reconcile 5m

step read the data
prints "$before" identity
prints '3 quinces' read_data
