image:
  # Where `cargo xtask image --push` put it.
  repository: localhost/kubepkg-operator
  # Defaults to the chart's appVersion, unless a digest is set.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
# One replica leads; the others stand by. The default is 2, or 1 with hostNetwork, where each needs a node of its own.
# replicas: 2

# Run on the node's network and tolerate a node that is not ready, so that the operator can install the network plugin.
hostNetwork: false
# HOST:PORT of the API server, for a cluster in which the `kubernetes` Service does not work yet.
apiServer: ""
# With hostNetwork the default is Default: the node's resolver, which does not know the names of Services.
dnsPolicy: ""
# The defaults are 8080 and 8081, or 9652 and 9653 with hostNetwork.
# metricsPort: 8080
# healthPort: 8081

apiGroup: kubepkg.dev
crds:
  # Install and upgrade the CRDs. Uninstalling never deletes them.
  install: true
  # Serve v1beta1 and v1alpha1 too. The API server caches each version separately, so turn this off if no client uses them.
  serveDeprecatedVersions: true

# helm, werf, flux, argo, or a backend of your own operator. Empty means the operator's default, which is helm for kubepkg.
backend: ""
# Bind the operator to cluster-admin. The helm and werf backends require it.
clusterAdmin: true
# More rules for the operator's ClusterRole, such as read access for readyWhen and CRD upgrade checks.
extraRules: []
flux:
  # A Secret in each release's namespace that Flux pulls charts with.
  sourceSecret: ""
argo:
  namespace: argocd
  project: default
packageWorkers: 4

# Repositories that the operator applies at startup: a name and the fields of a Repository's spec.
repositories: []
# Accept only packages from these HOST[/PATH] prefixes. Empty accepts all.
allowedRegistries: []
# Fetch every chart and package tree from this oci:// location.
mirror: ""
# Rewrite the images of rendered workloads to the digests that their package pins.
pinImages: false
# Like pinImages, and also rewrite them to their copies in the mirror, so that nodes need no configuration.
mirrorImages: false
# Report (warn) or refuse (enforce) rendered images that their package does not pin.
imagePolicy: "off"
# Image pull Secrets with registry logins, as NAME (in this namespace) or NAMESPACE/NAME.
registrySecrets: []
# A ConfigMap in this namespace whose ca.crt is also trusted for registries and repositories.
caConfigMap: ""
plainHTTP: false
# A Secret whose values.yaml is layered under every component's values, as NAME or NAMESPACE/NAME.
valuesSecret: ""
# Labels for the namespaces that packages create.
namespaceLabels: {}
# Run the draft controller. It needs git in the image.
drafts: false

metrics:
  # The prefix of the operator's metrics in the alerts and the dashboard. Only a distribution has another.
  prefix: kubepkg
  service: true
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
    # Alert when an index is older than this: a whole number of s, m, h or d.
    indexMaxAge: 168h
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 1Gi
extraArgs: []
# For example HTTPS_PROXY or RUST_LOG.
env: []
serviceAccountAnnotations: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
