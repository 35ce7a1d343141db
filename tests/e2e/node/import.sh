# Importing Helm releases replaces no pod and runs no hook, and remove --orphan gives them back to Helm.
start_network
bootstrap --set replicas=1

mkdir -p app/templates charts
echo '{apiVersion: v2, name: app, version: 1.0.0}' >app/Chart.yaml
for kind in Deployment StatefulSet DaemonSet; do
	name="{{ .Release.Name }}-${kind,,}"
	echo "---
apiVersion: apps/v1
kind: $kind
metadata: {name: $name}
spec: {selector: {matchLabels: {app: $name}}, template: {
  metadata: {labels: {app: $name, chart: {{ .Chart.Name }}-{{ .Chart.Version }} }, annotations: {sum: {{ sha1sum .Values.login | quote }} }},
  spec: {terminationGracePeriodSeconds: 0, containers: [{name: main, image: '$BUSYBOX', args: [sleep inf]}]}}}"
done >app/templates/workloads.yaml
echo 'apiVersion: v1
kind: Secret
metadata: {name: {{ .Release.Name }} }
stringData: {login: {{ .Values.login }} }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hook-ran, annotations: {helm.sh/hook: pre-upgrade}}' >app/templates/others.yaml
helm package app --destination charts
helm repo index charts
serve charts 8080
helm repo add own "http://$NODE_IP:8080"

step install with Helm
helm install one own/app -n shop --create-namespace --set login=quince-jam
helm install two own/app -n shop --set login=plum-jam --server-side=false --wait
pods() { kubectl -n shop get pods -o jsonpath='{range .items[*]}{.metadata.uid} {.status.containerStatuses[0].restartCount} {end}'; }
generations() { kubectl -n shop get deployments,statefulsets,daemonsets -o jsonpath='{..metadata.generation}'; }
eventually kubectl -n shop wait --for=condition=Ready pods --all --timeout=0
before=$(pods) unchanged=$(generations)
prints 12 wc -w <<<"$before"

step import
kubepkg import -n shop --yes --wait
prints "$before" pods
prints "$unchanged" generations
prints '' kubectl -n shop get configmap hook-ran --ignore-not-found

step give back
kubepkg remove one two --orphan --yes --wait
helm upgrade one own/app -n shop --reuse-values --wait
helm upgrade two own/app -n shop --reuse-values --wait
prints "$before" pods
