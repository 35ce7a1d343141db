# The commands that look at a cluster, with the example recipes, on an embedded cluster.
set -Eeuo pipefail
trap 'echo "line $LINENO: $BASH_COMMAND"; cat out' ERR
# says CODE TEXT COMMAND...: its exit code, and a part of its output with white space folded.
says() {
  code=0; "${@:3}" > out 2>&1 || code=$?
  [[ $code = "$1" && $(tr -s ' \n' ' ' < out) == *"$2"* ]]
}
lacks() { [[ $(< out) != *"$1"* ]]; }
on_terminal() { TERM=xterm script -qec "stty cols 100; $*" /dev/null; }

says 0 '0 of 0 packages are ready' kubepkg status
says 0 'nothing to remove' kubepkg remove --autoremove
kubepkg repo keygen release
says 0 'building hello (0s)' on_terminal kubepkg publish examples/recipes --to "oci://$REGISTRY/packages" --sign-key release.key
says 0 'pushing (0s)' on_terminal kubepkg build examples/recipes --registry "oci://$REGISTRY/packages"
says 0 'already published' kubepkg build examples/recipes --registry "oci://$REGISTRY/packages"; lacks $'\e'; lacks 'pushing'
kubepkg repo add main "oci://$REGISTRY/packages" --public-key release.pub
says 0 'downloading' on_terminal kubepkg bundle create greeting-api -o bundle.tar
says 0 'platform: ready' "$(dirname "$(command -v kubepkg)")/examples/install_and_wait" platform

says 0 'Package platform: ready, version 1.0.0, revision 1 └─ Package hello' kubepkg tree; lacks Component
says 0 '"Capability/greetings" -> "Package/greeting-api"; "Package/hello" -> "Capability/greetings";' kubepkg tree --dot
says 1 'did you mean: hello' kubepkg tree helo
says 0 'ok version: the operator and this program are' kubepkg doctor

# The values agree with those of the release, and a Secret's stay hidden.
says 0 'configure hello 1.0.0 1.0.0' on_terminal kubepkg install hello --set web.replicas=2 --yes --wait
[[ $(< out) == *'waiting (0s)'* ]]; lacks 'follow them'
says 0 '"action": "keep"' kubepkg plan hello --set web.replicas=3 -o json
kubectl -n hello create secret generic login --from-literal password=made-up
kubectl patch package hello --type merge -p 'spec: {components: {web: {valuesFrom: [{kind: Secret, name: login, valuesKey: password, targetPath: auth.password}]}}}'
kubepkg status --wait
message=$(helm -n hello get values web -o json | grep -o '"message":"[^"]*"')
says 0 "web.auth.password Secret hello/login \"(secret)\" web.message package platform ${message#*:} web.replicas spec 2" kubepkg values hello
says 0 '"path": "image", "value": "nginx' kubepkg values hello --all -o json; lacks made-up

# A failure is printed once, and the views of the whole cluster lead to it.
kubectl patch package hello --type merge -p 'spec: {components: {web: {valuesFrom: [{kind: Secret, name: lost}]}}}'
says 1 'error: hello failed: InvalidConfiguration' kubepkg install hello --yes --wait
test "$(tr -s ' \n' ' ' < out | grep -o 'Secret hello/lost was not found' | wc -l)" = 1
says 0 '2 of 3 packages are ready' kubepkg status
says 0 'Package hello: InvalidConfiguration' kubepkg status
says 1 'error package hello: InvalidConfiguration' kubepkg doctor
says 1 'hello failed' kubepkg status hello --wait; lacks 'try:'

kubepkg uninstall platform hello --yes --wait
says 0 'remove greeting-api (no longer required' kubepkg remove --autoremove --yes --wait
test -z "$(kubepkg list -o name)"
