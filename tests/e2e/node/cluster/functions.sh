# What the scenarios use. The addresses are from the ranges for documentation, and nothing routes out of the cluster.
NODE_IP=192.0.2.1
REGISTRY=$NODE_IP:5000
# Runs its argument as a shell script.
BUSYBOX=localhost:5000/busybox:1
CNI_CONFIG='{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "203.0.113.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}'

step() { echo "$SECONDS s: $*" >&3; echo "== $*"; }

# eventually COMMAND...: repeats it until it succeeds. The deadline is for a busy machine.
eventually() {
	local deadline=$((SECONDS + 240))
	while ((SECONDS < deadline)); do
		"$@" >/dev/null 2>&1 && return
		sleep 1
	done
	"$@"
}

# prints TEXT COMMAND...
prints() {
	local output
	output=$("${@:2}") && [ "$output" = "$1" ] && return
	echo "expected '$1' from ${*:2}, got '$output'"
	return 1
}

# ready PACKAGE FIELD: a field of its Ready condition.
ready() { kubectl get packages.kubepkg.dev "$1" -o "jsonpath={.status.conditions[?(@.type=='Ready')].$2}"; }

start() { "$@" >>"$HOME/logs/$1" 2>&1 & }
listens() { (: <"/dev/tcp/127.0.0.1/$1"); }

# start_registry PORT: its process is $!.
start_registry() {
	echo "{version: 0.1, storage: {filesystem: {rootdirectory: $HOME/registry-$1}}, http: {addr: ':$1'}}" >"$HOME/registry-$1.yaml"
	start docker-registry serve "$HOME/registry-$1.yaml"
	eventually listens "$1"
}

# serve DIRECTORY PORT
serve() {
	start busybox httpd -f -h "$1" -p "$2"
	eventually listens "$2"
}

start_proxy() {
	start kube-proxy --kubeconfig="$KUBECONFIG" --proxy-mode=nftables --conntrack-max-per-core=0 \
		--conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
	eventually nft list chain ip kube-proxy services
}

start_network() {
	echo "$CNI_CONFIG" >"$HOME/cni/pods.conflist"
	start_proxy
	eventually kubectl wait --for=condition=Ready node/node --timeout=0
}

bootstrap() { kubepkg bootstrap --image localhost:5000/operator:1 "$@"; }
