# Runs today's programs on what record-platform.sh stored.
runs() { diff <(kubectl -n apps get configmap "$1" -o jsonpath='{.data.version} {.data.text} {.data.extra}' | xargs) - <<<"$2"; }
WAIT=(--wait --timeout 2m)

# A stale status shows when the new operator has reconciled an object.
for object in $(kubectl get pkgrepo,packages -o name); do
	kubectl get "$object" -o json | sed 's/"observedGeneration": [0-9]*/"observedGeneration": 0/' |
		kubectl replace --subresource=status --validate=false -f -
done
start_operator
reconciled() {
	kubectl get pkgrepo,packages -o jsonpath='{range .items[*]}{.metadata.generation} {.status.conditions[?(@.type=="Ready")].observedGeneration} {.metadata.name}{"\n"}{end}' |
		awk '$1 != $2 { print; stale = 1 } END { exit stale }'
}
eventually reconciled
kubectl wait --for=condition=Ready --timeout=2m pkgrepo/main package/{platform,member,configured}

# Recipes build the same digests; the root, the index, the bundle, the lock file and the draft open.
kubepkg build recipes --registry "oci://$REGISTRY/packages" --plain-http -o rebuilt
diff -r dist rebuilt
kubepkg bundle import platform.tar --root-key root.pub --mirror "oci://$REGISTRY/mirror" --site imported --plain-http
cmp site/index.yaml imported/main/index.yaml
kubepkg sandbox -- bash -ec "$(declare -f runs)
	kubepkg repo add main $SITE/index.yaml --root-key root.pub
	kubepkg install --locked platform.lock --yes ${WAIT[*]}
	runs member '1.0.0 passed'"
kubepkg draft pull drafts.app.v1 pulled
diff -r draft pulled

# Meanwhile the operator has created no revision and changed no release.
cluster_state | diff cluster.txt -

# Work continues from the recorded state.
kubepkg draft upgrade drafts.app.v1 --subpackage-dir base
kubepkg draft pull drafts.app.v1 draft
grep 'upstream: v2' draft/base/base.yaml
grep 'local: edited' draft/base/base.yaml
kubepkg resume suspended "${WAIT[@]}"
runs suspended '1.1.0 default'
kubepkg install platform@1.1.0 configured@1.1.0 --yes "${WAIT[@]}"
runs member '1.1.0 passed'
runs configured '1.1.0 referenced patched'
kubepkg rollback configured "${WAIT[@]}"
runs configured '1.0.0 referenced patched'
runs rolled-back '1.0.0 default'
kubepkg remove platform configured suspended rolled-back --autoremove --yes "${WAIT[@]}"
test -z "$(kubectl -n apps get configmaps -l recorded -o name)"
