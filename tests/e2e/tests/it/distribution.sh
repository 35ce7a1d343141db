# The starter's gate and backend, in its own sandbox.
set -Eeuo pipefail
trap 'echo "line $LINENO: $BASH_COMMAND"; nimbus status' ERR
eventually() { for _ in $(seq 300); do "$@" && return; sleep 0.2; done; false; }
has() { [[ $(nimbus status hello) == *"$1"* ]]; }
publish() { nimbus publish hello --to "oci://$REGISTRY/nimbus" --sign-key release.key; }

cp -R examples/starter/recipes/hello .
nimbus repo keygen release; publish
nimbus repo add main "oci://$REGISTRY/nimbus" --public-key release.pub
kubectl create configmap freeze
nimbus install hello --yes --wait
[[ $(kubectl get packagerevisions -o yaml) == *'backend: nimbus'* ]]

# A request waits and records nothing.
[[ $(nimbus install hello --set hello.message=second --diff --yes) == *'"hello" -> "second"'* ]]
eventually has 'Gated: changes are frozen; delete ConfigMap default/freeze'
test "$(kubectl get packagerevisions -o name | wc -l)" = 1
kubectl delete configmap freeze
nimbus status hello --wait

# A new release is set aside, and the package stays ready. A rollback is never held.
kubectl create configmap freeze
sed -i 's/1\.0\.0/1.0.1/' hello/recipe.yaml hello/chart/Chart.yaml; publish
kubectl annotate pkgrepo main --overwrite kubepkg.dev/requested-at=again
eventually has 'Available 1.0.1: held back: changes are frozen'
has 'ready, version 1.0.0, revision 2'
nimbus rollback hello --yes --wait
has 'revision 3'
