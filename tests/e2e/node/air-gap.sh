# One registry and no node configuration: a bundle installs, a second one upgrades, and a moved tag changes nothing.
ORIGIN=$NODE_IP:5001
# Nodes reach a registry on localhost without TLS.
MIRROR=oci://localhost:5000/mirror

# release VERSION: publishes a package whose workload names its image by tag, and bundles it.
release() {
	mkdir -p web/manifests
	cat >web/manifests/web.yaml <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      terminationGracePeriodSeconds: 0
      containers: [{name: web, image: '$ORIGIN/upstream/tools:1', imagePullPolicy: Always, args: ['echo $1; sleep inf']}]
YAML
	cat >web/recipe.yaml <<YAML
apiVersion: kubepkg.dev/v1
kind: Recipe
metadata: {name: web}
spec:
  version: $1
  sources: {manifests: {dir: manifests}}
  charts: {web: {from: [manifests]}}
  package:
    images: ['$ORIGIN/upstream/tools:1@$DIGEST']
    variants: [{name: default, components: [{name: web, path: web, install: {namespace: web}}]}]
YAML
	kubepkg publish web --to "oci://$ORIGIN/packages" --sign-key release.key --plain-http
	kubepkg bundle create web -o "$1.tar" --repo "oci://$ORIGIN/packages" --public-key release.pub --plain-http "${@:2}"
}
import() { kubepkg bundle import "$@" --public-key release.pub --mirror "$MIRROR"; }
says() { eventually prints "$1" kubectl -n web logs deployment/web; }

step publish and bundle
start_registry 5001
origin=$!
DIGEST=$(push_image "$STAGE/images/busybox" "$ORIGIN/upstream/tools:1" --plain-http | grep -o 'sha256:.*')
kubepkg repo keygen release
release 1.0.0
release 1.1.0 --since 1.0.0.tar
kill "$origin"
wait "$origin" || true

step import and install
import 1.0.0.tar
bootstrap --host-network --set "mirror=$MIRROR,mirrorImages=true,imagePolicy=enforce"
kubepkg repo add main "$MIRROR/repositories/main" --public-key release.pub
kubepkg install web --yes --wait
says 1.0.0

step move the tag and upgrade
mirrored=localhost:5000/mirror/${ORIGIN/:/-}/upstream/tools:1
import 1.1.0.tar
push_image "$STAGE/images/pause" "$mirrored"
kubepkg upgrade web --yes --wait
says 1.1.0
eventually prints "$mirrored@$DIGEST" kubectl -n web get pods -o 'jsonpath={.items[*].spec.containers[0].image}'
