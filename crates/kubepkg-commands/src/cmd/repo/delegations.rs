//! The flags of `trust root` that delegate packages to the keys of teams.

use std::path::PathBuf;
use std::str::FromStr;

use kubepkg_repo::{Delegation, PublicKey, Role};

use crate::error::CliError;

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// Trust versions of these packages only if this delegation's keys signed them (repeatable)
    #[arg(long, value_name = "NAME=PATTERN[,PATTERN]", value_parser = named::<String>)]
    delegate: Vec<(String, String)>,
    /// Public key of a delegation (repeatable)
    #[arg(long, value_name = "NAME=FILE", value_parser = named::<PathBuf>)]
    delegate_key: Vec<(String, PathBuf)>,
    /// How many keys of a delegation must sign; 1 for a new one
    #[arg(long, value_name = "NAME=N", value_parser = named::<i32>)]
    delegate_threshold: Vec<(String, i32)>,
    /// Remove a delegation (repeatable)
    #[arg(long, value_name = "NAME")]
    undelegate: Vec<String>,
}

fn named<T: FromStr>(text: &str) -> Result<(String, T), &'static str> {
    text.split_once('=')
        .filter(|(name, value)| !name.is_empty() && !value.is_empty())
        .and_then(|(name, value)| Some((name.to_owned(), value.parse().ok()?)))
        .ok_or("expected NAME=VALUE")
}

fn values<'a, T>(pairs: &'a [(String, T)], name: &'a str) -> impl Iterator<Item = &'a T> {
    pairs
        .iter()
        .filter(move |(own, _)| own == name)
        .map(|(_, value)| value)
}

impl Arguments {
    /// The delegations of the next root: those that stay, then those that `--delegate` names.
    pub(super) fn apply(&self, previous: &[Delegation]) -> Result<Vec<Delegation>, CliError> {
        let earlier = |name: &str| previous.iter().find(|old| old.name() == name);
        if let Some(name) = self.undelegate.iter().find(|name| earlier(name).is_none()) {
            return Err(CliError::other(format!(
                "there is no delegation {name} to remove"
            )));
        }
        let mut names: Vec<_> = previous.iter().map(Delegation::name).collect();
        names.retain(|name| self.undelegate.iter().all(|removed| removed != name));
        for (name, _) in &self.delegate {
            names.retain(|other| other != name);
            names.push(name);
        }
        let keyed = self.delegate_key.iter().map(|(name, _)| name);
        let mut mentioned = keyed.chain(self.delegate_threshold.iter().map(|(name, _)| name));
        if let Some(name) = mentioned.find(|name| !names.contains(&name.as_str())) {
            return Err(CliError::other(format!(
                "there is no delegation {name}; add --delegate {name}=PATTERN"
            )));
        }
        names
            .into_iter()
            .map(|name| self.delegation(name, earlier(name)))
            .collect()
    }

    /// Whatever is not given stays as it was.
    fn delegation(&self, name: &str, earlier: Option<&Delegation>) -> Result<Delegation, CliError> {
        let given = values(&self.delegate, name)
            .last()
            .map(|list| list.split(',').map(str::to_owned).collect());
        let patterns = given
            .or_else(|| Some(earlier?.patterns().to_vec()))
            .unwrap_or_default();
        let keys = values(&self.delegate_key, name).map(|path| PublicKey::read(path));
        let mut keys = keys
            .collect::<Result<Vec<_>, _>>()
            .map_err(CliError::other)?;
        if keys.is_empty() {
            let earlier = earlier.ok_or_else(|| {
                CliError::other(format!(
                    "delegation {name} needs --delegate-key {name}=FILE"
                ))
            })?;
            keys.extend(earlier.role().keys());
        }
        let threshold = values(&self.delegate_threshold, name).last().copied();
        let role = Role::new(
            keys,
            threshold
                .or(earlier.map(|old| old.role().threshold()))
                .unwrap_or(1),
        );
        let role =
            role.map_err(|error| CliError::other(format!("invalid delegation {name}: {error}")))?;
        Delegation::new(name, patterns, role).map_err(CliError::other)
    }
}
