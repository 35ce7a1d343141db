# The distribution guide, with the project that `cargo xtask new-distribution` writes.
start_network
cp -R "$STAGE/starter/recipes" .
push_image "$STAGE/images/nimbus" localhost:5000/nimbus-operator:0.1.0
sed -i "s|^image: .*|image: $BUSYBOX|" recipes/hello/chart/values.yaml

step follow the guide
sed -n '/^```sh$/,/^```$/{/^```/!p}' "$STAGE/docs/guides/distribution.md" |
	sed "s/^nimbus bootstrap/& --set replicas=1,plainHTTP=true/; s/^nimbus \(publish\|repo add\|install\|plan\) .*/& --plain-http/" >guide
. ./guide
eventually prints thawed kubectl -n hello logs deployment/hello

step the brand reaches the pod
logs=$(kubectl -n nimbus-system logs deployment/nimbus-operator)
[[ $logs == *'backend="nimbus"'* && $logs == *'audit: hello/hello runs revision 2'* ]]
[[ $(kubectl get --raw /api/v1/namespaces/nimbus-system/services/nimbus-metrics:metrics/proxy/metrics) == *'nimbus_package_ready{package="hello"} 1'* ]]
[[ $(nimbus doctor -o json) == *'leads, with the nimbus backend'* ]]
