# usage: start.sh STAGE SCENARIO
# Starts a one-node cluster without a pod network, runs a scenario on it, and prints the cluster's state if that fails.
set -euo pipefail
[ $$ = 1 ] && ! grep -q '^ *0 *0 ' /proc/self/uid_map || { echo "error: run this only through isolate.sh" >&2; exit 1; }
export STAGE=$1 HOME=$1/clusters/$2 NO_COLOR=1
export KUBECONFIG=$HOME/kubeconfig
umask 022
mkdir -p "$HOME"/{cni,certs.d,logs,work}
cd "$HOME"
. "$STAGE/node/cluster/environment.sh"
. "$STAGE/node/cluster/functions.sh"

report() {
	set +e
	tail -n 60 "$HOME/output"
	for kinds in nodes,pods packages.kubepkg.dev,packagerevisions.kubepkg.dev events; do
		kubectl get "$kinds" -A -o wide --request-timeout=10s | tail -n 40
	done
	tail -n 40 /var/log/pods/kubepkg-system_*/*/*.log
	tail -n 5 "$HOME"/logs/* | cut -c-300
} 2>&1
# Descriptor 3 is for progress; everything else is shown only after a failure.
exec 3>&1 >output 2>&1
trap '[ $? = 0 ] || report >&3' EXIT

for directory in /run /var/lib /var/log; do mount -t tmpfs tmpfs $directory; done
mount --make-rshared /
export TMPDIR=$HOME/tmp
mkdir "$TMPDIR"
busybox hostname node
ip link set lo up
ip link add node0 type veth peer name node1
ip address add "$NODE_IP/24" dev node0
ip link set node0 up
ip link set node1 up
ip route add default dev node0

openssl req -config /dev/null -CA "$STAGE/ca.crt" -CAkey "$STAGE/ca.key" -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt \
	-subj /CN=node -addext "subjectAltName=IP:$NODE_IP,IP:127.0.0.1,IP:198.51.100.1"
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
cat >kubeconfig <<YAML
apiVersion: v1
kind: Config
current-context: node
clusters: [{name: node, cluster: {server: 'https://127.0.0.1:6443', certificate-authority: $STAGE/ca.crt}}]
users: [{name: node, user: {token: '$token'}}]
contexts: [{name: node, context: {cluster: node, user: node}}]
YAML
cat >containerd.toml <<TOML
version = 2
root = "$HOME/containerd"
[plugins."io.containerd.internal.v1.opt"]
path = "$HOME/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost:5000/pause:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {bin_dir = "$STAGE/debian/usr/lib/cni", conf_dir = "$HOME/cni"}
registry.config_path = "$HOME/certs.d"
TOML
cat >kubelet.yaml <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true}
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
failCgroupV1: false
localStorageCapacityIsolation: false
evictionHard: {nodefs.available: '0%'}
imageGCHighThresholdPercent: 100
nodeStatusUpdateFrequency: 2s
resolvConf: ''
volumePluginDir: $HOME/volume-plugins
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
YAML

start etcd --unsafe-no-fsync
start containerd --config containerd.toml
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$NODE_IP" --service-cluster-ip-range=198.51.100.0/24 \
	--tls-cert-file=tls.crt --tls-private-key-file=tls.key --token-auth-file=tokens.csv --authorization-mode=RBAC \
	--service-account-issuer=https://kubernetes.default.svc --service-account-key-file=tls.key \
	--service-account-signing-key-file=tls.key --kubelet-preferred-address-types=InternalIP --allow-privileged
start_registry 5000
for image in pause busybox operator; do push_image "$STAGE/images/$image" "localhost:5000/$image:1"; done
eventually kubectl get --raw /readyz
eventually ctr version
start kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --node-monitor-grace-period=10m \
	--service-account-private-key-file=tls.key --root-ca-file="$STAGE/ca.crt"
start kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
start kubelet --config=kubelet.yaml --kubeconfig=kubeconfig --node-ip="$NODE_IP"
eventually kubectl get node/node serviceaccount/default

cd work
timeout 15m bash -Eeuo pipefail -c 'trap "echo failed: \$BASH_COMMAND >&2" ERR; . "$0"; . "$1"' \
	"$STAGE/node/cluster/functions.sh" "$STAGE/node/$2.sh"
