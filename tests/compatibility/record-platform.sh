#!/usr/bin/env bash
# Records what a release stores for a whole platform: record-platform.sh RELEASED_BIN_DIR testdata/NAME.tar.gz
# Needs kubectl, git, docker-registry and python3. Signatures last a century, and the private keys are discarded.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
if [ "$1" != --in-sandbox ]; then
	PATH=$(realpath "$1"):$PATH archive=$(realpath "$2") work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	cd "$work"
	HOME=$work kubepkg sandbox --bare --dir sandbox -- "$here/record-platform.sh" --in-sandbox
	tar --owner=0 --group=0 --numeric-owner -czf "$archive" \
		recipes dist registry site root.pub platform.tar platform.lock git draft cluster.txt sandbox/state sandbox/log-*
	exit
fi
. "$here/servers.sh"
start_operator
python3 -m http.server --bind 127.0.0.1 --directory site 18615 2>/dev/null &

# recipe NAME VERSION, with the rest of the spec on standard input
recipe() {
	mkdir -p "recipes/$1-$2"
	printf 'apiVersion: kubepkg.dev/v1\nkind: Recipe\nmetadata: {name: %s}\nspec:\n  version: %s\n  build: 1\n%s\n' \
		"$1" "$2" "$(cat)" >"recipes/$1-$2/recipe.yaml"
}
# single NAME VERSION SOURCE [MORE OF THE CHART]
single() {
	recipe "$1" "$2" <<END
  sources: {main: $3}
  charts: {$1: {from: [main], ${4:-}}}
  package:
    rollback: {safe: true}
    variants: [{name: default, components: [{name: $1, path: $1, install: {namespace: apps}}]}]
END
}

# Drafts: two published revisions, and an edited draft with the first as its subpackage.
git init -q --bare --template= git/drafts.git
eventually kubepkg draft list
kubepkg draft repo add drafts --url file:///git/drafts.git
kubepkg draft init base --repository drafts --workspace v1
for workspace in v1 v2; do
	[ $workspace = v1 ] || kubepkg draft copy drafts.base.v1 --workspace $workspace
	kubepkg draft pull drafts.base.$workspace $workspace
	kubectl create configmap base --from-literal upstream=$workspace --from-literal local=default --dry-run=client -o yaml >$workspace/base.yaml
	kubepkg draft push drafts.base.$workspace $workspace
	kubepkg draft propose drafts.base.$workspace
	kubepkg draft approve drafts.base.$workspace
done
kubepkg draft init app --repository drafts --workspace v1
kubepkg draft clone drafts.base.v1 drafts.app.v1 --subpackage-dir base
kubepkg draft pull drafts.app.v1 draft
sed -i 's/local: default/local: edited/' draft/base/base.yaml
kubepkg draft push drafts.app.v1 draft

# Recipes: charts, a meta package, manifests with a CRD, a patched draft and an application.
for version in 1.0.0 1.1.0; do
	for name in member configured suspended rolled-back; do
		single $name $version '{dir: chart}'
		chart=recipes/$name-$version/chart
		mkdir -p $chart/templates
		printf 'apiVersion: v2\nname: %s\nversion: %s\n' $name $version >$chart/Chart.yaml
		echo 'text: default' >$chart/values.yaml
		cat >$chart/templates/config.yaml <<END
apiVersion: v1
kind: ConfigMap
metadata: {name: $name, labels: {recorded: "true"}}
data: {version: $version, text: "{{ .Values.text }}"}
END
	done
	recipe platform $version <<END
  package:
    variants:
      - name: default
        requires:
          - {package: member, version: ~$version, components: {member: {values: {text: passed}}}}
          - {capability: greetings}
END
done
cp -RL "$here/../../examples/recipes/greeting-api" recipes
single drafted 1.0.0 "{plugin: draft, with: $(kubectl get draftrevision drafts.base.v1 -o jsonpath='{.status.selfLock.git}')}" \
	"patches: [{kind: ConfigMap, name: base, merge: {data: {local: '{{ text }}'}}}]"
single shop 1.0.0 '{plugin: oam, with: {application: app.yaml, profile: nginx.yaml}}'
cp "$here"/../../examples/applications/{shop/*,profiles/nginx.yaml} recipes/shop-1.0.0
kubepkg build recipes --registry oci://$REGISTRY/packages --plain-http

# A repository whose root has been rotated once.
for key in root retired index; do kubepkg repo keygen $key; done
kubepkg trust root new -o site/root.yaml --expires 876000h --root-key root.pub --root-threshold 1 --index-key retired.pub --index-threshold 1
kubepkg trust sign site/root.yaml --key root.key
kubepkg trust root next site/root.yaml --expires 876000h --index-key index.pub
kubepkg trust sign site/root.yaml --key root.key
kubepkg repo index dist -o site/index.yaml --expires 876000h --sign-key index.key
kubepkg repo add main $SITE/index.yaml --root-key root.pub
kubepkg bundle create platform -o platform.tar --plain-http

kubepkg install platform@1.0.0 --yes --wait
kubepkg lock -o platform.lock
kubepkg install {configured,suspended,rolled-back}@1.0.0 --yes --wait
kubectl -n apps create secret generic text --from-literal text=referenced
kubectl patch package configured --type merge -p 'spec: {components: {configured: {
  valuesFrom: [{kind: Secret, name: text, valuesKey: text, targetPath: text}],
  patches: [{target: {kind: ConfigMap}, patch: "data: {extra: patched}"}]}}}'
kubepkg status configured --wait
kubepkg suspend suspended
kubectl patch package suspended --type merge -p 'spec: {version: 1.1.0}'
kubepkg install rolled-back@1.1.0 --yes --wait
kubepkg rollback rolled-back --wait
cluster_state >cluster.txt
