# Shared by record-platform.sh and its test: what runs beside a bare sandbox, from the data in the working directory.
set -euo pipefail
REGISTRY=127.0.0.1:18614 SITE=http://127.0.0.1:18615
# Recorded Git URLs do not depend on the directory.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.$PWD/git/.insteadOf" GIT_CONFIG_VALUE_0=file:///git/

eventually() {
	local end=$((SECONDS + 120))
	until "$@" >/dev/null 2>&1; do ((SECONDS < end)) || { "$@"; return; }; sleep 0.3; done
}
listens() { (: <"/dev/tcp/127.0.0.1/$1"); }

# Everything that a new operator must leave as it is.
cluster_state() {
	local row='{range .items[*]}{.kind}/{.metadata.name} {.metadata.uid} '
	kubectl get packages -o jsonpath="$row"'{.spec} {.status.version}{"\n"}{end}'
	kubectl get packagerevisions -o jsonpath="$row"'{.spec} {.status.phase}{"\n"}{end}'
	kubectl get draftrevisions -o jsonpath="$row"'{.spec} {.status.selfLock}{"\n"}{end}'
	kubectl -n apps get secrets -l owner=helm -o jsonpath="$row"'{.metadata.labels.status}{"\n"}{end}'
	kubectl -n apps get configmaps -l recorded -o jsonpath="$row"'{.data}{"\n"}{end}'
}

start_operator() {
	kubepkg-operator crds | kubectl apply --server-side --force-conflicts --validate=false -f -
	kubepkg-operator --drafts --plain-http --cache-dir cache --metrics-bind-address=0 --health-probe-bind-address=0 >operator.log 2>&1 &
}

trap 'echo "failed: $BASH_COMMAND" >&2; tail -n 30 operator.log >&2' ERR
trap 'kill $(jobs -p); wait' EXIT
echo "{version: 0.1, storage: {filesystem: {rootdirectory: '$PWD/registry'}}, http: {addr: '$REGISTRY'}}" >registry.yaml
docker-registry serve registry.yaml >registry.log 2>&1 &
eventually listens 18614
