# usage: stage.sh CHECKOUT BUILT DEBIAN KUBERNETES
# Fills the current directory with what the clusters run, readable by every user.
set -euo pipefail
CHECKOUT=$1 BUILT=$2 DEBIAN=$3 KUBERNETES=$4 STAGE=$PWD

mkdir bin
cp -R "$CHECKOUT/tests/e2e/node" "$CHECKOUT/docs" .
cp -R "$DEBIAN" debian
cp "$KUBERNETES"/bin/{etcd,helm,kubectl,kubelet,kube-{apiserver,controller-manager,scheduler,proxy}} bin
cp -R "$CHECKOUT/examples/starter" .
cp "$BUILT"/{kubepkg,nimbus,examples/push_image} bin
for name in kubepkg nimbus; do strip -o bin/$name-operator "$BUILT/$name-operator"; done

. node/cluster/environment.sh
openssl req -config /dev/null -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=ca \
	-addext basicConstraints=critical,CA:TRUE 2>/dev/null
"$BUILT/xtask" image --binary bin/kubepkg-operator --ca-roots ca.crt --uncompressed --out images/operator
"$BUILT/xtask" image --binary bin/nimbus-operator --ca-roots ca.crt --uncompressed --no-git --out images/nimbus

chmod -R a+rX .
mkdir -m 1777 clusters
