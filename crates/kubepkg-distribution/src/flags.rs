//! The core flags of an operator, and how a distribution's values become their defaults.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use kubepkg_api::{ApiGroup, GoDuration};

/// The operator's flags.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Operator")]
// clap names a group after its struct, and a distribution may call its own `Flags` too.
#[group(id = "built-in")]
pub struct Flags {
    /// API group of the custom resources.
    #[arg(long, value_name = "GROUP", default_value_t = ApiGroup::default())]
    pub api_group: ApiGroup,
    /// Backend that installs components.
    #[arg(long, value_name = "NAME", default_value = "helm")]
    pub backend: String,
    /// Chart cache directory; one in the temporary directory if not set.
    #[arg(long, value_name = "DIR")]
    pub cache_dir: Option<PathBuf>,
    /// Docker config file with registry logins; the user's own if not set.
    #[arg(long, value_name = "FILE")]
    pub registry_config: Option<PathBuf>,
    /// Use plain HTTP for registries, and allow logins to be sent without TLS.
    #[arg(long)]
    pub plain_http: bool,
    /// Number of packages reconciled concurrently; a waiting package holds no worker.
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..))]
    pub package_workers: u16,
    /// Enable leader election, so that several replicas can run.
    #[arg(long)]
    pub leader_elect: bool,
    /// Namespace of the leader election Lease; in a pod, its own by default.
    #[arg(
        long,
        value_name = "NAMESPACE",
        env = "POD_NAMESPACE",
        default_value = "default"
    )]
    pub leader_elect_namespace: String,
    /// Address of /metrics; 0 disables it.
    #[arg(long, value_name = "ADDRESS", default_value = ":8080", value_parser = address)]
    pub metrics_bind_address: Bind,
    /// Address of /healthz and /readyz; 0 disables them.
    #[arg(long, value_name = "ADDRESS", default_value = ":8081", value_parser = address)]
    pub health_probe_bind_address: Bind,
    /// Delay before a failed revision is retried; doubles after each failure.
    #[arg(long, value_name = "DURATION", default_value = "30s")]
    pub retry_backoff: GoDuration,
    /// Maximum delay between retries.
    #[arg(long, value_name = "DURATION", default_value = "10m")]
    pub retry_backoff_max: GoDuration,
    /// Resync interval of unchanged packages.
    #[arg(long, value_name = "DURATION", default_value = "5m")]
    pub recheck_interval: GoDuration,
    /// Log as JSON, one object per line.
    #[arg(long)]
    pub log_json: bool,
}

impl Default for Flags {
    fn default() -> Self {
        Self {
            api_group: ApiGroup::default(),
            backend: "helm".to_owned(),
            cache_dir: None,
            registry_config: None,
            plain_http: false,
            package_workers: 4,
            leader_elect: false,
            leader_elect_namespace: "default".to_owned(),
            metrics_bind_address: Bind(Some(any(8080))),
            health_probe_bind_address: Bind(Some(any(8081))),
            retry_backoff: GoDuration::from_secs(30),
            retry_backoff_max: GoDuration::from_secs(600),
            recheck_interval: GoDuration::from_secs(300),
            log_json: false,
        }
    }
}

const POD_NAMESPACE_FILE: &str = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";

impl Flags {
    /// The pod's namespace, unless the distribution chose another.
    fn lease_namespace(&self, pod_file: &Path) -> String {
        match std::fs::read_to_string(pod_file) {
            Ok(own) if self.leader_elect_namespace == "default" => own.trim().to_owned(),
            _ => self.leader_elect_namespace.clone(),
        }
    }

    /// The command with these flags as the defaults of its arguments, and of the group of its subcommands.
    pub(crate) fn as_defaults(&self, command: clap::Command) -> clap::Command {
        let group = self.api_group.to_string();
        let defaults = [
            ("api_group", group.clone()),
            ("backend", self.backend.clone()),
            ("package_workers", self.package_workers.to_string()),
            (
                "leader_elect_namespace",
                self.lease_namespace(Path::new(POD_NAMESPACE_FILE)),
            ),
            (
                "metrics_bind_address",
                self.metrics_bind_address.to_string(),
            ),
            (
                "health_probe_bind_address",
                self.health_probe_bind_address.to_string(),
            ),
            ("retry_backoff", self.retry_backoff.to_string()),
            ("retry_backoff_max", self.retry_backoff_max.to_string()),
            ("recheck_interval", self.recheck_interval.to_string()),
        ];
        let mut command = defaults
            .into_iter()
            .fold(command, |command, (name, value)| {
                command.mut_arg(name, |argument| argument.default_value(value))
            });
        for (name, path) in [
            ("cache_dir", &self.cache_dir),
            ("registry_config", &self.registry_config),
        ] {
            if let Some(path) = path.clone() {
                command = command.mut_arg(name, |argument| {
                    argument.default_value(path.into_os_string())
                });
            }
        }
        for (name, on) in [
            ("leader_elect", self.leader_elect),
            ("plain_http", self.plain_http),
            ("log_json", self.log_json),
        ] {
            // `--flag=false` turns off what a distribution turned on.
            command = command.mut_arg(name, |argument| {
                argument
                    .action(clap::ArgAction::Set)
                    .num_args(0..=1)
                    .require_equals(true)
                    .value_name("BOOL")
                    .hide_possible_values(true)
                    .default_missing_value("true")
                    .default_value(on.to_string())
            });
        }
        command.mut_subcommand("crds", |crds| {
            crds.mut_arg("api_group", |argument| argument.default_value(group))
        })
    }
}

/// An address to serve on, or none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bind(pub Option<SocketAddr>);

impl fmt::Display for Bind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(address) if address.ip().is_unspecified() => write!(f, ":{}", address.port()),
            Some(address) => address.fmt(f),
            None => f.write_str("0"),
        }
    }
}

fn any(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::UNSPECIFIED, port))
}

/// Reads `host:port`, `:port` or `0`.
fn address(text: &str) -> Result<Bind, String> {
    if text == "0" {
        return Ok(Bind(None));
    }
    let port = text.strip_prefix(':').map(str::parse::<u16>);
    let parsed = match port {
        Some(Ok(port)) => Some(any(port)),
        Some(Err(_)) => None,
        None => text.parse().ok(),
    };
    parsed
        .map(|address| Bind(Some(address)))
        .ok_or_else(|| "expected IP:PORT, :PORT, or 0 to disable".to_owned())
}

/// A duration of a flag, which must not be negative.
pub(crate) fn positive(flag: &'static str, value: GoDuration) -> Result<Duration, NotPositive> {
    value.to_std().filter(|d| !d.is_zero()).ok_or(NotPositive {
        flag,
        value: value.to_string(),
    })
}

/// A flag that must be a positive duration is not.
#[derive(Debug, thiserror::Error)]
#[error("--{flag} is {value}, expected a duration above zero such as 30s")]
pub struct NotPositive {
    flag: &'static str,
    value: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lease_defaults_to_the_namespace_of_the_pod() {
        let directory = tempfile::tempdir().unwrap();
        let (file, mut flags) = (directory.path().join("namespace"), Flags::default());
        assert_eq!(flags.lease_namespace(&file), "default");
        std::fs::write(&file, "platform\n").unwrap();
        assert_eq!(flags.lease_namespace(&file), "platform");
        flags.leader_elect_namespace = "vendor".to_owned();
        assert_eq!(flags.lease_namespace(&file), "vendor");
    }

    #[test]
    fn reads_addresses_as_controller_runtime_does() {
        assert_eq!(address(":8080"), Ok(Bind(Some(any(8080)))));
        assert_eq!(address("0"), Ok(Bind(None)));
        assert_eq!(
            address("127.0.0.1:1"),
            Ok(Bind(Some(SocketAddr::from(([127, 0, 0, 1], 1)))))
        );
        assert!(address("localhost").is_err());
        assert!(address(":99999").is_err());
    }
}
