# The drafts guide, against the operator in a pod and a Git server on HTTP.
start_network
bootstrap --set replicas=1,drafts=true,plainHTTP=true
eventually kubepkg draft list

mkdir -p git/cgi-bin
for name in blueprints deployments; do
	git init --quiet --bare --template= "git/$name.git"
	git -C "git/$name.git" config http.receivepack true
done
printf '#!/bin/sh\nGIT_PROJECT_ROOT=%s GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n' "$PWD/git" >git/cgi-bin/git
chmod +x git/cgi-bin/git
serve git 8080
GIT_URL=http://$NODE_IP:8080/cgi-bin/git

step follow the guide
sed -n '/^```sh$/,/^```$/{/^```/!p}' "$STAGE/docs/guides/drafts.md" >guide
. ./guide
prints 'shop http2 60s 8' kubectl -n shop get configmap proxy \
	-o jsonpath='{.metadata.labels.team} {.data.protocol} {.data.timeout} {.data.workers}'

step run a script in the pod
kubepkg draft init scripted --repository deployments --workspace v1
kubepkg draft pull deployments.scripted.v1 scripted
cp networking/proxy.yaml scripted
cat >>scripted/Kptfile <<'YAML'
pipeline:
  mutators:
    - image: starlark
      configMap:
        source: |
          for item in ctx.resource_list["items"]:
            if item["metadata"]["name"] == "proxy":
              item["data"]["workers"] = str(6 * 7)
YAML
kubepkg draft push deployments.scripted.v1 scripted
kubepkg draft pull deployments.scripted.v1 scripted
grep 'workers: .42.' scripted/proxy.yaml

step start the other transports
in_pod() { kubectl -n kubepkg-system exec deployment/kubepkg-operator -- /bin/sh -ec "$1" 2>&1; }
in_pod 'ssh -G git.example.org' | grep -x 'user nonroot'
in_pod 'git init --quiet --bare /tmp/empty; git ls-remote /tmp/empty'
in_pod "git ls-remote https://$NODE_IP:6443/none.git || true" | grep 'could not read Username\|returned error: 40'
