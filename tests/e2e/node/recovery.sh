# One upgrade breaks a StatefulSet, adds a webhook that never answers, and renames the workloads that hold a host port and an
# exclusive claim. The successors must start, the rollback must restore everything, and the cause must outlive the broken pod.
start_network
bootstrap --set replicas=1

# workload KIND NAME SCRIPT [CONTAINER FIELDS [POD FIELDS]]
workload() {
	echo "---
{apiVersion: apps/v1, kind: $1, metadata: {name: $2}, spec: {selector: {matchLabels: {app: $2}}, template: {metadata: {labels: {app: $2}},
  spec: {terminationGracePeriodSeconds: 0, containers: [{name: main, image: '$BUSYBOX', args: ['$3; touch /tmp/up; sleep inf'],
  readinessProbe: {periodSeconds: 1, exec: {command: [cat, /tmp/up]}}, ${4:-}}], ${5:-}}}}}"
}

# chart MAJOR SCRIPT: its database runs SCRIPT first.
chart() {
	mkdir -p shop/templates
	echo "{apiVersion: v2, name: shop, version: $1.0.0}" >shop/Chart.yaml
	{
		echo "{apiVersion: v1, kind: Secret, metadata: {name: login, labels: {checked: v$1}}, stringData: {password: quince-jam}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files}, spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Mi}}}}"
		workload StatefulSet db "$2" 'envFrom: [{secretRef: {name: login}}]'
		workload DaemonSet "agent-$1" true 'ports: [{containerPort: 80, hostPort: 9100}]'
		workload Deployment "files-$1" true '' 'volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]'
	} >shop/templates/objects.yaml
	helm package shop --destination charts
}

offer() {
	kubectl apply -f - <<<"apiVersion: kubepkg.dev/v1
kind: PackageSource
metadata: {name: shop}
spec: {version: $1, rollback: {safe: true}, variants: [{name: default, components: [
  {name: shop, chart: {repository: 'http://$NODE_IP:8080', name: shop, version: $1}, install: {namespace: default}}]}]}"
}
set_timeout() {
	kubectl apply -f - <<<"apiVersion: kubepkg.dev/v1
kind: Package
metadata: {name: shop}
spec: {upgrade: {timeout: $1}}"
}
runs() { for app; do kubectl wait pod --for=condition=Ready --timeout=0 -l "app=$app" || return; done; }

chart 1 true
echo "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: shop}, webhooks: [{name: shop.example.org,
  sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {name: missing, namespace: default}},
  objectSelector: {matchLabels: {checked: v1}}, rules: [{apiGroups: [''], apiVersions: [v1], resources: [secrets], operations: [UPDATE]}]}]}" >shop/templates/webhook.yaml
chart 2 'echo cannot log in with $password; exit 7'
helm repo index charts --url "http://$NODE_IP:8080"
serve charts 8080
kubectl apply -f - <<<"apiVersion: v1
kind: PersistentVolume
metadata: {name: files}
spec: {accessModes: [ReadWriteOncePod], capacity: {storage: 1Mi}, hostPath: {path: /var/lib/files}}"

step install
offer 1.0.0
set_timeout 3m
eventually prints True ready shop status

step upgrade
set_timeout 60s
offer 2.0.0
eventually runs agent-2 files-2

step roll back
eventually prints UpgradeRolledBack ready shop reason
kubepkg status shop >status 2>&1 || true
cat status
runs db agent-1 files-1
ready shop message | grep 'pod default/db-0: .*code 7'
grep -F 'cannot log in with (secret)' status
