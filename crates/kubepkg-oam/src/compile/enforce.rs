//! Enforces the environment policy on finished objects, so that it holds whatever produced them:
//! a built-in type, a vendor's handler, a passthrough object or a rendered chart.

use serde_json::Value;

use crate::document::EnvironmentPolicy;
use crate::error::{Error, RefusalClass as Class, Result};
use crate::json::{Json, join};
use crate::kinds::{Kinds, Scope};
use crate::object::{POD_KINDS, describe, group_kind, group_of, kind_of, template_path};
use crate::output::Build;
use crate::syntax;
use crate::units::Quantity;

/// What a field means to the policy.
#[derive(Clone, Copy)]
enum Field {
    Pod,
    Security,
    Resources,
    Replicas,
    Storage,
    Claim,
    HostPath,
    Image,
    /// An image name without a tag.
    Repository,
    /// A block whose `image` the operator chooses unless it is set.
    OperatorImage,
    Url,
    Bucket,
    Secret,
    /// A kind that another controller is told to create.
    Manifest,
    /// A VolSync rsync mover, which runs with fixed capabilities.
    Rsync,
}

const RSYNC_CAPABILITIES: [&str; 7] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "SETGID",
    "SETUID",
    "SYS_CHROOT",
];

const MONITORING: &[(&str, Field)] = &[
    ("", Field::Pod),
    ("", Field::OperatorImage),
    ("replicas", Field::Replicas),
    ("storage.volumeClaimTemplate.spec", Field::Claim),
    ("storage.ephemeral.volumeClaimTemplate.spec", Field::Claim),
    ("thanos", Field::OperatorImage),
    ("thanos.resources", Field::Resources),
];

/// The fields below `spec` that the policy covers, besides pod templates.
fn fields(kind: &str) -> &'static [(&'static str, Field)] {
    use Field as F;
    match kind.split_once('.').unwrap_or((kind, "")) {
        ("Deployment" | "ReplicaSet" | "StatefulSet", "apps") | ("ReplicationController", "") => &[
            ("replicas", F::Replicas),
            ("volumeClaimTemplates.*.spec", F::Claim),
        ],
        ("PersistentVolumeClaim", "") => &[("", F::Claim)],
        ("PersistentVolume", "") => &[
            ("capacity.storage", F::Storage),
            ("hostPath|local", F::HostPath),
        ],
        ("HorizontalPodAutoscaler", "autoscaling") => &[("maxReplicas", F::Replicas)],
        ("HelmRepository" | "OCIRepository" | "GitRepository", "source.toolkit.fluxcd.io")
        | ("ResourceSetInputProvider", "fluxcd.controlplane.io") => &[("url", F::Url)],
        ("Bucket", "source.toolkit.fluxcd.io") => &[("", F::Bucket)],
        ("ImageRepository", "image.toolkit.fluxcd.io") => &[("image", F::Repository)],
        ("Certificate", "cert-manager.io") => &[("keystores.*.password", F::Secret)],
        ("Issuer" | "ClusterIssuer", "cert-manager.io") => &[(
            "acme.solvers.*.http01.*.podTemplate.spec.resources",
            F::Resources,
        )],
        ("ExternalSecret", "external-secrets.io") => &[("target.manifest", F::Manifest)],
        ("ClusterExternalSecret", "external-secrets.io") => {
            &[("externalSecretSpec.target.manifest", F::Manifest)]
        }
        ("SecretStore" | "ClusterSecretStore", "external-secrets.io") => &[
            (
                "provider.*.clientSecret|secretKey|password.value",
                F::Secret,
            ),
            (
                "provider.*.auth.apiKey|certificateKey|clientSecret.value",
                F::Secret,
            ),
            ("provider.fake.data.*", F::Secret),
        ],
        ("Cluster", "postgresql.cnpg.io") => &[
            ("instances", F::Replicas),
            ("resources", F::Resources),
            ("imageName", F::Image),
            ("postgresql.extensions.*.image.reference", F::Image),
            ("securityContext|podSecurityContext", F::Security),
            ("storage|walStorage.size", F::Storage),
            ("storage|walStorage.pvcTemplate", F::Claim),
            ("tablespaces.*.storage.size", F::Storage),
            ("tablespaces.*.storage.pvcTemplate", F::Claim),
            ("ephemeralVolumeSource.volumeClaimTemplate.spec", F::Claim),
        ],
        ("Pooler", "postgresql.cnpg.io") => {
            &[("template.spec", F::Pod), ("pgbouncer", F::OperatorImage)]
        }
        ("ImageCatalog" | "ClusterImageCatalog", "postgresql.cnpg.io") => &[
            ("images|componentImages.*.image", F::Image),
            ("images.*.extensions.*.image.reference", F::Image),
        ],
        ("ObjectStore", "barmancloud.cnpg.io") => {
            &[("instanceSidecarConfiguration.resources", F::Resources)]
        }
        ("ReplicationSource" | "ReplicationDestination", "volsync.backube") => &[
            ("*.capacity|cacheCapacity|configCapacity", F::Storage),
            ("*.moverResources", F::Resources),
            ("*.moverSecurityContext", F::Security),
            ("rsync", F::Rsync),
        ],
        ("Alertmanager", "monitoring.coreos.com") => MONITORING,
        ("BGPPeer", "metallb.io") => &[("password", F::Secret)],
        _ => &[],
    }
}

/// Like [`fields`], for kinds that run pods and have no component type.
fn operator_workload_fields(kind: &str) -> &'static [(&'static str, Field)] {
    use Field as F;
    match kind.split_once('.').unwrap_or_default() {
        ("Prometheus" | "PrometheusAgent" | "ThanosRuler", "monitoring.coreos.com") => MONITORING,
        ("Rollout", "argoproj.io")
        | ("DeploymentConfig", "apps.openshift.io")
        | ("Service" | "Configuration", "serving.knative.dev")
        | ("CloneSet" | "StatefulSet" | "DaemonSet" | "BroadcastJob", "apps.kruise.io") => &[
            ("template.spec", F::Pod),
            ("replicas", F::Replicas),
            ("volumeClaimTemplates.*.spec", F::Claim),
        ],
        ("ScaledJob" | "ScaledObject", "keda.sh") => &[
            ("jobTargetRef.template.spec", F::Pod),
            ("maxReplicaCount", F::Replicas),
        ],
        ("JobSet", "jobset.x-k8s.io") => {
            &[("replicatedJobs.*.template.spec.template.spec", F::Pod)]
        }
        ("LeaderWorkerSet", "leaderworkerset.x-k8s.io") => &[
            ("leaderWorkerTemplate.*.spec", F::Pod),
            ("replicas", F::Replicas),
        ],
        _ => &[],
    }
}

/// Separate from [`check`], because format 1 only warns about these kinds.
pub(super) fn check_operator_workloads(build: &Build, policy: &EnvironmentPolicy) -> Result<()> {
    let mut errors = Error::default();
    for unit in build.units() {
        for object in &unit.objects {
            let mut checker = Checker {
                policy,
                is_rendered: false,
                errors: Error::default(),
            };
            checker.below(
                &object["spec"],
                "spec",
                operator_workload_fields(&kind_of(object)),
            );
            errors.collect(
                checker
                    .errors
                    .or(())
                    .map_err(|error| unit.origin.blame(error.about(&describe(object)))),
            );
        }
    }
    errors.or(())
}

/// Checks one object. Secret values are allowed in one that `is_rendered` from a chart.
pub(super) fn check(
    object: &Value,
    policy: &EnvironmentPolicy,
    kinds: &Kinds,
    is_rendered: bool,
) -> Result<()> {
    let (mut checker, kind) = (
        Checker {
            policy,
            is_rendered,
            errors: Error::default(),
        },
        kind_of(object),
    );
    checker.kind(&kind, kinds);
    checker.below(&object["spec"], "spec", fields(&kind));
    if let Some(template) = template_path(object) {
        checker.below(object.at(template), template, &[("spec", Field::Pod)]);
    }
    if kind == "Secret" {
        checker.field(object, "data", Field::Secret);
    }
    checker
        .errors
        .or(())
        .map_err(|error| error.about(&describe(object)))
}

struct Checker<'a> {
    policy: &'a EnvironmentPolicy,
    is_rendered: bool,
    errors: Error,
}

impl Checker<'_> {
    fn refuse(&mut self, class: Class, path: &str, message: impl Into<String>) {
        self.errors
            .merge(Error::violation(class, message).under(path));
    }

    fn deny(&mut self, class: Class, what: &str) {
        self.refuse(
            class,
            "",
            format!("{what} is not allowed by environment policy"),
        );
    }

    fn require(&mut self, path: &str, result: Result<()>) {
        self.errors
            .collect(result.map_err(|error| error.under(path)));
    }

    fn kind(&mut self, kind: &str, kinds: &Kinds) {
        let (policy, (_, group)) = (self.policy, kind.split_once('.').unwrap_or_default());
        let lists = |entries: &[String]| {
            entries
                .iter()
                .any(|entry| entry == kind || *entry == group_kind(group, "*"))
        };
        if lists(&policy.forbidden_object_kinds)
            || !policy.allowed_object_kinds.is_empty() && !lists(&policy.allowed_object_kinds)
        {
            self.deny(Class::ObjectKind, &format!("kind {kind}"));
        } else if policy.allow_cluster_scoped_objects == Some(false) {
            match kinds.scope(kind) {
                Some(Scope::Cluster) => self.deny(Class::ObjectKind, "a cluster-scoped object"),
                None => self.deny(
                    Class::ObjectKind,
                    "a kind of unknown scope, which counts as cluster-scoped,",
                ),
                Some(_) => {}
            }
        }
    }

    fn below(&mut self, parent: &Value, path: &str, fields: &[(&str, Field)]) {
        for (pattern, field) in fields {
            for (rest, value) in parent.select(pattern) {
                self.field(value, &join(path, &rest), *field);
            }
        }
    }

    fn field(&mut self, value: &Value, path: &str, field: Field) {
        let (policy, text) = (self.policy, value.text(""));
        match field {
            Field::Pod => self.pod(value, path),
            Field::Security => self.security(value, path),
            Field::Resources => self.resources(value, path),
            Field::Replicas => {
                let maximum = policy.max_replicas.map(Value::from);
                self.limit(Class::ReplicaMaximum, path, "replicas", value, maximum);
            }
            Field::Storage => {
                let maximum = policy.max_storage_size.as_deref().map(Value::from);
                self.limit(Class::StorageMaximum, path, "storage", value, maximum);
            }
            Field::Claim => self.below(
                value,
                path,
                &[("resources.requests.storage", Field::Storage)],
            ),
            Field::HostPath if policy.allow_host_path_volumes => {}
            Field::HostPath => self.refuse(
                Class::HostPath,
                path,
                "hostPath volumes are not allowed by environment policy",
            ),
            Field::Image => match syntax::image(text) {
                Ok(()) => self.field(value, path, Field::Repository),
                Err(problem) => self.refuse(Class::Unclassified, path, problem),
            },
            Field::Repository => {
                let host = kubepkg_syntax::ImageRef::split(text)
                    .registry
                    .unwrap_or("docker.io");
                self.require(path, policy.check_host(host, &format!("image {text:?}")));
            }
            Field::OperatorImage if value.has("image") || value.has("imageCatalogRef") => {
                self.below(value, path, &[("image", Field::Image)]);
            }
            Field::OperatorImage => self.require(
                &join(path, "image"),
                policy.check_host("", "must be set: the operator's default"),
            ),
            Field::Url => self.require(path, policy.check_url(text)),
            Field::Bucket => self.bucket(value, path),
            Field::Secret if self.is_rendered => {}
            Field::Secret => self.require("", policy.check_secret(path)),
            Field::Manifest => self.manifest(value, path),
            Field::Rsync => RSYNC_CAPABILITIES
                .iter()
                .for_each(|name| self.capability(name, path)),
        }
    }

    fn pod(&mut self, pod: &Value, path: &str) {
        let policy = self.policy;
        for (key, allowed) in [
            ("hostNetwork", policy.allow_host_network),
            ("hostPID", policy.allow_host_pid),
            ("hostIPC", policy.allow_host_ipc),
        ] {
            if pod.is_true(key) && !allowed {
                self.deny(Class::HostNamespace, &join(path, key));
            }
        }
        if !pod.items("ephemeralContainers").is_empty() {
            self.refuse(
                Class::Unclassified,
                path,
                "ephemeralContainers can only be added to a running pod",
            );
        }
        let fields = [
            ("containers|initContainers.*.image", Field::Image),
            ("containers|initContainers.*.resources", Field::Resources),
            (
                "containers|initContainers.*.securityContext",
                Field::Security,
            ),
            ("resources", Field::Resources),
            ("securityContext", Field::Security),
            ("volumes.*.hostPath", Field::HostPath),
            ("volumes.*.image.reference", Field::Image),
            ("volumes.*.ephemeral.volumeClaimTemplate.spec", Field::Claim),
        ];
        self.below(pod, path, &fields);
    }

    fn security(&mut self, context: &Value, path: &str) {
        for key in ["privileged", "windowsOptions.hostProcess"] {
            if context.is_true(key) && !self.policy.allow_privileged {
                self.deny(Class::Privileged, &join(path, key));
            }
        }
        for name in context.texts("capabilities.add") {
            self.capability(name, path);
        }
    }

    fn capability(&mut self, name: &str, path: &str) {
        let normalize = |name: &str| name.to_uppercase().trim_start_matches("CAP_").to_owned();
        let lists =
            |entries: &[String], name: &str| entries.iter().any(|entry| normalize(entry) == name);
        let (allowed, forbidden) = (
            &self.policy.allowed_container_capabilities,
            &self.policy.forbidden_container_capabilities,
        );
        let name = normalize(name);
        let is_forbidden = lists(forbidden, &name)
            || lists(forbidden, "ALL")
            || name == "ALL" && !forbidden.is_empty();
        if is_forbidden || !allowed.is_empty() && !lists(allowed, &name) {
            self.deny(
                Class::ContainerCapability,
                &format!("{path}: capability {name}"),
            );
        }
    }

    fn resources(&mut self, resources: &Value, path: &str) {
        for (name, maximum) in [
            ("cpu", &self.policy.max_cpu),
            ("memory", &self.policy.max_memory),
        ] {
            for (key, noun) in [("requests", "request"), ("limits", "limit")] {
                if let (Some(value), Some(maximum)) = (resources[key].get(name), maximum) {
                    self.limit(
                        Class::ResourceMaximum,
                        path,
                        &format!("{name} {noun}"),
                        value,
                        Some(maximum.as_str().into()),
                    );
                }
            }
        }
    }

    fn limit(
        &mut self,
        class: Class,
        path: &str,
        what: &str,
        value: &Value,
        maximum: Option<Value>,
    ) {
        let Some(maximum) = maximum.filter(|_| !value.is_null()) else {
            return;
        };
        match Quantity::amount(value) {
            None => self.refuse(
                Class::UnreadableObject,
                path,
                format!("{what} {value} is not a quantity"),
            ),
            amount if amount > Quantity::amount(&maximum) => self.refuse(
                class,
                path,
                format!("{what} {value} exceeds enforced maximum {maximum}"),
            ),
            Some(_) => {}
        }
    }

    fn bucket(&mut self, spec: &Value, path: &str) {
        let result = match (spec.text("provider"), spec.text("endpoint")) {
            ("gcp", _) => self.policy.check_url("storage.googleapis.com"),
            ("" | "generic" | "aws", endpoint) if endpoint.contains("amazonaws") => self
                .policy
                .check_host("", "an Amazon S3 bucket, whose host the client chooses,"),
            (_, endpoint) => self.policy.check_url(endpoint),
        };
        self.require(&join(path, "endpoint"), result);
    }

    fn manifest(&mut self, manifest: &Value, path: &str) {
        let kind = kind_of(manifest);
        if kind == "Secret" {
            self.field(manifest, path, Field::Secret);
        } else if !fields(&kind).is_empty()
            || POD_KINDS
                .iter()
                .any(|row| group_kind(group_of(row.0), row.1) == kind)
        {
            self.refuse(Class::UnreadableObject, path, format!("a {kind} created in the cluster cannot be checked against the environment policy"));
        }
    }
}
