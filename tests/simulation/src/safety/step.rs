//! What people and publishers do, and how a step is printed.

use std::fmt;

use super::catalog::Known;

pub(super) type Name = &'static str;

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// Adds releases to their repositories in one update of each index.
    Publish(Vec<Known>),
    Withdraw(Known),
    /// A repository becomes unreachable, or reachable again.
    Outage(Name, bool),
    /// Creates or deletes a Repository.
    Subscribe(Name, bool),
    /// A command that makes a plan, and whether it has `--atomic`.
    Plan(Command, bool),
    /// Edits `spec.version`.
    Constrain(Name, &'static str),
    /// Changes the password in a Secret that the package takes a value from.
    Rotate(Name, u8),
    Suspend(Name, bool),
    RollBack(Name, Option<i64>),
    Retry(Name),
    Remove(Name, Removal),
    /// Writes the lock file that [`Command::Locked`] installs.
    Lock,
    /// Recreates kubepkg's objects from a backup, the Packages in this order. Without `history`, only those.
    Restore {
        order: Vec<Name>,
        history: bool,
    },
    HelmRollback(Name),
    /// A Helm upgrade to the same chart with another value.
    HelmUpgrade(Name),
    /// Kills the operator after this many more requests, or now.
    Kill(Option<u64>),
    /// Waits for a resync, a refresh and an automatic retry.
    Wait,
    /// The next step starts two seconds after the previous one, instead of when the cluster is at rest.
    Meanwhile,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Command {
    /// The constraint may be empty.
    Install(Name, &'static str),
    Set(Name, u8),
    Upgrade(Name),
    UpgradeAll,
    Locked,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    Plain,
    Autoremove,
    KeepVolumes,
    Orphan,
    /// `kubectl delete`, which checks no requirement.
    Delete,
    /// `kubectl delete --cascade=orphan`.
    DeleteOrphaning,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Publish(releases) => {
                let names = releases.iter().map(ToString::to_string).collect::<Vec<_>>();
                format!("publish {}", names.join(", "))
            }
            Self::Withdraw(release) => format!("withdraw {release}"),
            Self::Outage(name, true) => format!("repository {name} goes down"),
            Self::Outage(name, false) => format!("repository {name} comes back"),
            Self::Subscribe(name, true) => format!("kubepkg repo add {name}"),
            Self::Subscribe(name, false) => format!("kubepkg repo remove {name}"),
            Self::Plan(command, false) => format!("kubepkg {command}"),
            Self::Plan(command, true) => format!("kubepkg {command} --atomic"),
            Self::Constrain(name, to) => format!("edit spec.version of {name} to {to}"),
            Self::Rotate(name, n) => format!("rotate the Secret of {name} to secret-{n}"),
            Self::Suspend(name, true) => format!("kubepkg suspend {name}"),
            Self::Suspend(name, false) => format!("kubepkg resume {name}"),
            Self::RollBack(name, None) => format!("kubepkg rollback {name}"),
            Self::RollBack(name, Some(to)) => format!("kubepkg rollback {name} --to {to}"),
            Self::Retry(name) => format!("kubepkg retry {name}"),
            Self::Remove(name, how) => match how {
                Removal::Plain => format!("kubepkg remove {name}"),
                Removal::Autoremove => format!("kubepkg remove {name} --autoremove"),
                Removal::KeepVolumes => format!("kubepkg remove {name} --keep-volumes"),
                Removal::Orphan => format!("kubepkg remove {name} --orphan"),
                Removal::Delete => format!("kubectl delete package {name}"),
                Removal::DeleteOrphaning => {
                    format!("kubectl delete package {name} --cascade=orphan")
                }
            },
            Self::Lock => "kubepkg lock -o FILE".to_owned(),
            Self::Restore { order, history } => {
                let with = if *history { "with" } else { "without" };
                format!("restore {with} revisions: {}", order.join(", "))
            }
            Self::HelmRollback(name) => format!("helm rollback {name}"),
            Self::HelmUpgrade(name) => format!("helm upgrade {name} --set note=foreign"),
            Self::Kill(None) => "restart the operator".to_owned(),
            Self::Kill(Some(n)) => format!("the operator will be killed after {n} requests"),
            Self::Wait => "wait for a resync".to_owned(),
            Self::Meanwhile => "and without waiting:".to_owned(),
        };
        f.write_str(&text)
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Install(name, "") => write!(f, "install {name}"),
            Self::Install(name, constraint) => write!(f, "install {name}@{constraint}"),
            Self::Set(name, n) => write!(f, "install {name} --set {name}.note=note-{n}"),
            Self::Upgrade(name) => write!(f, "upgrade {name}"),
            Self::UpgradeAll => f.write_str("upgrade --all"),
            Self::Locked => f.write_str("install --locked FILE"),
        }
    }
}
