//! `bootstrap`: installs or upgrades the operator from the embedded chart, as a release that Helm can manage too.

mod chart;
mod host_network;

use std::time::Duration;

use kubepkg_api::{ApiGroup, GoDuration};
use kubepkg_helm::{
    ApplyError, Failure, FailureReason, Helm, HelmOptions, NamespaceSpec, OperationError,
    Preflight, ReleaseOptions, ReuseValues, UpgradeRequest, ValueSources, Values, Wait,
};
use kubepkg_syntax::ImageRef;
use serde_json::{Value, json};

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;

const OWNERSHIP_HINT: &str =
    "name the existing release with --namespace and --release, or add --take-ownership";

/// The top-level commands of this group.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Install or upgrade the operator and its CRDs
    Bootstrap(Arguments),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Operator image, with a tag or a digest
    #[arg(long, value_name = "REF", value_parser = image)]
    image: Value,
    /// Namespace of the operator; without a default, this program's name followed by -system
    #[arg(short, long)]
    namespace: Option<String>,
    /// Name of the Helm release; this program's name if not set
    #[arg(long, value_name = "NAME")]
    release: Option<String>,
    #[command(flatten)]
    network: host_network::Arguments,
    /// Chart values from a YAML file (repeatable)
    #[arg(short = 'f', long, value_name = "FILE")]
    values: Vec<String>,
    /// Set a chart value (repeatable)
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Set a chart value to the content of a file (repeatable)
    #[arg(long, value_name = "KEY=FILE")]
    set_file: Vec<String>,
    /// Discard the values of earlier runs instead of keeping them
    #[arg(long)]
    reset_values: bool,
    /// Adopt existing objects, such as CRDs applied with kubectl, and overwrite fields changed by others
    #[arg(long)]
    take_ownership: bool,
    /// Return without waiting for the operator to become ready
    #[arg(long)]
    no_wait: bool,
    /// How long to wait for the operator
    #[arg(long, value_name = "DURATION", default_value = "5m")]
    timeout: GoDuration,
}

/// Splits an image reference into the chart's values, whose schema checks the parts.
fn image(reference: &str) -> Result<Value, &'static str> {
    let image = ImageRef::split(reference);
    let [repository, tag, digest] =
        [Some(image.name), image.tag, image.digest].map(Option::unwrap_or_default);
    if repository.contains("://") || (tag.is_empty() && digest.is_empty()) {
        return Err("expected HOST/PATH:TAG or HOST/PATH@sha256:DIGEST");
    }
    Ok(json!({ "repository": repository, "tag": tag, "digest": digest }))
}

impl Arguments {
    fn values(&self, group: &ApiGroup) -> Result<Values, CliError> {
        let sources = ValueSources {
            files: self.values.clone(),
            set: self.set.clone(),
            set_files: self.set_file.clone(),
            ..ValueSources::default()
        };
        let mut read = |path: &str| {
            std::fs::read(path).map_err(|error| format!("failed to read {path}: {error}"))
        };
        let mut values = Values::from_json(json!({ "apiGroup": group.as_str() }));
        values.merge(sources.merge(&mut read).map_err(CliError::other)?);
        values.merge(Values::from_json(json!({ "image": self.image })));
        self.network.apply(&mut values);
        Ok(values)
    }

    fn request(
        &self,
        extensions: &Extensions,
        context: &Context,
    ) -> Result<UpgradeRequest, CliError> {
        let program = &context.program;
        let values = self.values(&context.group)?;
        let mut namespace = NamespaceSpec::default();
        let host_network = values
            .as_map()
            .get("hostNetwork")
            .or(extensions.chart_values.get("hostNetwork"));
        if host_network == Some(&Value::Bool(true)) {
            // No stricter level admits the node's network, and some clusters enforce one by default.
            let label = "pod-security.kubernetes.io/enforce";
            namespace.labels.insert(label.into(), "privileged".into());
        }
        Ok(UpgradeRequest {
            name: self.release.clone().unwrap_or_else(|| program.clone()),
            namespace: self
                .namespace
                .clone()
                .unwrap_or_else(|| format!("{program}-system")),
            chart: chart::load(extensions)?.into(),
            values,
            options: ReleaseOptions {
                create_namespace: Some(namespace),
                wait: if self.no_wait {
                    Wait::Hooks
                } else {
                    Wait::Ready
                },
                timeout: self
                    .timeout
                    .to_std()
                    .ok_or_else(|| CliError::other("--timeout cannot be negative"))?,
                reuse_values: if self.reset_values {
                    ReuseValues::Reset
                } else {
                    ReuseValues::ResetThenReuse
                },
                take_ownership: self.take_ownership,
                force_conflicts: self.take_ownership,
                preflight: Preflight::Always,
                ..ReleaseOptions::default()
            },
        })
    }
}

/// Runs a command of this group.
pub(crate) async fn run(
    command: &Command,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let Command::Bootstrap(arguments) = command;
    let mut request = arguments.request(extensions, context)?;
    let (name, namespace) = (request.name.clone(), request.namespace.clone());
    let helm = Helm::new(context.connection.client().await?, HelmOptions::default());
    let earlier = prepare_upgrade(&helm, &request, context).await?;
    let kept = earlier.get("apiServer").filter(|_| !arguments.reset_values);
    arguments
        .network
        .find_api_server(&helm, &mut request, kept, context)
        .await?;
    let install = helm.upgrade_or_install(request);
    let outcome = crate::progress::during("installing the operator", &mut context.out, install)
        .await
        .map_err(refused)?;
    if let Some(mut failure) = outcome.failure {
        add_pod_faults(&helm, &mut failure).await;
        return failed(failure, &namespace, context);
    }
    let revision = outcome.release.revision;
    match context.format {
        Format::Json | Format::Yaml => context
            .write(&json!({ "release": name, "namespace": namespace, "revision": revision }))?,
        Format::Name => context.out.result(&name)?,
        _ => {
            let verb = if revision == 1 {
                "installed"
            } else {
                "upgraded"
            };
            context.out.result(&format!(
                "{verb} the operator in namespace {namespace} (release {name}, revision {revision})"
            ))?;
        }
    }
    Ok(Exit::Done)
}

/// Refuses to replace another chart or to orphan the packages of another group, and unblocks an interrupted run.
/// Returns the values of earlier runs.
async fn prepare_upgrade(
    helm: &Helm,
    request: &UpgradeRequest,
    context: &mut Context,
) -> Result<Value, CliError> {
    let UpgradeRequest {
        name, namespace, ..
    } = request;
    let current = match helm.status(namespace, name).await {
        Err(OperationError::NotFound { .. }) => return Ok(Value::Null),
        found => found.map_err(CliError::other)?,
    };
    let chart = current.chart["metadata"]["name"]
        .as_str()
        .unwrap_or_default();
    if chart != request.chart.name() {
        let message = format!("release {namespace}/{name} belongs to chart {chart}");
        return Err(CliError::with_hints(
            message,
            ["choose another name with --release".to_owned()],
        ));
    }
    let (installed, requested) = (
        group_of(current.config.get("apiGroup")),
        group_of(request.values.as_map().get("apiGroup")),
    );
    if installed != requested {
        let message =
            format!("release {namespace}/{name} serves API group {installed}, not {requested}");
        return Err(CliError::with_hints(
            message,
            [format!("add --api-group {installed}")],
        ));
    }
    if current.info.status.is_pending() {
        context.out.warning(&format!(
            "revision {} did not finish; replacing it",
            current.revision
        ));
        helm.recover_interrupted(namespace, name, Duration::ZERO)
            .await
            .map_err(CliError::other)?;
    }
    Ok(current.config)
}

fn group_of(value: Option<&Value>) -> String {
    value
        .and_then(Value::as_str)
        .unwrap_or(ApiGroup::default().as_str())
        .to_owned()
}

fn refused(error: OperationError) -> CliError {
    let foreign = matches!(&error, OperationError::Apply(cause) if matches!(**cause, ApplyError::Foreign { .. }));
    CliError::with_hints(error, foreign.then(|| OWNERSHIP_HINT.to_owned()))
}

/// Adds why the operator's newest pod is not ready, with its last log lines.
async fn add_pod_faults(helm: &Helm, failure: &mut Failure) {
    for object in &failure.objects {
        let id = kubepkg_helm::ObjectId::new("apps", &object.kind, &object.namespace, &object.name);
        let Ok(Some(live)) = helm.cluster().read(&id).await else {
            continue;
        };
        if let Some(pod) = kubepkg_backend::diagnosis::of_object(helm.cluster().client(), &live)
            .await
            .first()
        {
            failure.message.extend([
                "\npod ",
                &pod.pod,
                ": ",
                pod.cause.as_ref().unwrap_or(&pod.phase),
            ]);
            failure
                .message
                .extend(pod.log.iter().flat_map(|line| ["\n  ", line]));
        }
    }
}

fn failed(failure: Failure, namespace: &str, context: &mut Context) -> Result<Exit, CliError> {
    let hint = match failure.reason {
        FailureReason::Foreign | FailureReason::Conflict => Some(OWNERSHIP_HINT.to_owned()),
        FailureReason::NotReady => Some(format!("kubectl -n {namespace} describe pods")),
        FailureReason::Timeout => {
            context.out.warning(&failure.message);
            return Ok(Exit::NotReady);
        }
        _ => None,
    };
    Err(CliError::with_hints(failure.message, hint))
}
