//! Going back as a planned move: to which revision, with which members, and at what risk.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::conflict::Party;
use kubepkg_api::{Phase, Requirement, condition, keys};
use serde::Serialize;

use crate::fit::needs;
use crate::record::{MemberState, Record, Terms};
use crate::snapshot::Snapshot;

/// What a rollback does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Plan {
    /// The package, and for a meta package the members that go back with it; dependents come first.
    pub steps: Vec<Step>,
    /// Members that the newer version added. They stay installed.
    pub staying: Vec<String>,
    /// Packages that a cancelled plan added. They are removed, and their volumes kept.
    pub removed: Vec<String>,
    /// The requirements that are no longer met afterwards.
    pub unmet: Vec<String>,
}

/// One package that goes back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Step {
    /// The package.
    pub package: String,
    /// The version of its newest revision.
    pub from: String,
    /// The version that it returns to.
    pub to: String,
    /// The revision that is restored.
    pub revision: u64,
    /// The constraint that a member gets back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terms: Option<Terms>,
    /// The versions that have run since and do not declare that going back is safe.
    pub unsafe_versions: Vec<String>,
    /// The CRDs that newer versions added. They stay.
    pub crds: Vec<String>,
}

/// Why there is no rollback.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// No earlier revision was ever applied.
    #[error("there is no earlier revision that was applied")]
    NoEarlier,
    /// The named revision does not exist.
    #[error("there is no revision {0}")]
    Unknown(u64),
    /// The named revision never worked.
    #[error("revision {0} is {1}; only a successfully applied revision can be restored")]
    NotRestorable(u64, Phase),
    /// A member cannot go back, for this reason.
    #[error("{0}")]
    Member(String),
}

/// The revision that a rollback restores: the named one, else the last that worked.
///
/// # Errors
/// There is none.
pub fn target<'a>(history: &[&'a Record], named: Option<u64>) -> Result<&'a Record, Refusal> {
    let Some(number) = named else {
        let earlier = history.split_last().map_or(&[][..], |(_, earlier)| earlier);
        return earlier
            .iter()
            .copied()
            .rfind(|r| r.is_good())
            .ok_or(Refusal::NoEarlier);
    };
    match history.iter().find(|r| r.number == number) {
        None => Err(Refusal::Unknown(number)),
        Some(found) if found.is_good() => Ok(found),
        Some(found) => Err(Refusal::NotRestorable(number, found.phase)),
    }
}

/// The revisions after `target` that do not declare going back safe. A failed one counts: it may have migrated data.
pub fn unsafe_since<'a>(
    history: impl Iterator<Item = &'a Record>,
    target: u64,
) -> impl Iterator<Item = &'a Record> {
    history.filter(move |r| r.number > target && r.restored_from.is_none() && !r.is_rollback_safe)
}

impl Snapshot {
    /// Plans the rollback of a package to a revision, by default the last that worked.
    ///
    /// # Errors
    /// [`Refusal`].
    pub fn rollback(&self, name: &str, to: Option<u64>) -> Result<Plan, Refusal> {
        let history: Vec<_> = self.history(name).collect();
        let target = target(&history, to.or_else(|| self.left_by_members(name)))?;
        let mut targets = BTreeMap::from([(name, (target, None))]);
        let mut staying = Vec::new();
        if target.releases.is_empty() {
            let members = self.members(name, target)?;
            let newer = self
                .deployed(name)
                .flat_map(|r| self.members(name, r))
                .flatten();
            let added: BTreeSet<_> = newer
                .map(|(member, _)| member)
                .filter(|m| !members.contains_key(m))
                .collect();
            staying.extend(added.into_iter().map(str::to_owned));
            let moved = members
                .into_iter()
                .filter(|(member, target)| self.has_left(member, target));
            targets.extend(moved);
        }
        let unmet = self.unmet_after(&targets)?;
        self.refuse_conflicts(&targets)?;
        let mut order = self.requirers_first(targets.keys().copied());
        order.sort_by_key(|package| *package != name);
        let steps = order.into_iter().filter_map(|package| {
            let (target, terms) = targets.remove(package)?;
            Some(self.step(package, target, terms))
        });
        Ok(Plan {
            steps: steps.collect(),
            staying,
            unmet,
            removed: Vec::new(),
        })
    }

    /// The running revision of a meta package that is not ready because members have moved on without it.
    fn left_by_members(&self, name: &str) -> Option<u64> {
        let running = self.running(name).filter(|r| r.releases.is_empty())?;
        let status = self.packages.get(name)?.status.as_ref()?;
        let members = self.members(name, running).ok()?;
        let has_moved = members
            .iter()
            .any(|(member, target)| self.has_left(member, target));
        (has_moved && !condition::is_true(&status.conditions, keys::READY))
            .then_some(running.number)
    }

    /// Whether a member runs, or is asked to run, something else than its target.
    fn has_left(&self, member: &str, (target, terms): &Target<'_>) -> bool {
        let now = self
            .packages
            .get(member)
            .map(|package| Terms::of(&package.spec));
        let newest = self.history(member).next_back();
        newest.is_some_and(|r| r.number != target.number || r.is_recovery())
            || (terms.is_some() && *terms != now)
    }

    /// The revisions that the members of a meta package return to with it.
    fn members<'a>(&'a self, name: &str, meta: &'a Record) -> Result<Targets<'a>, Refusal> {
        let Some(provenance) = meta.provenance.as_ref().filter(|p| !p.members.is_empty()) else {
            return self.inferred_members(name, meta);
        };
        let targets = provenance.members.iter().map(|(member, state)| {
            let found = self
                .history(member)
                .rfind(|r| r.is_good() && is_at(r, state));
            let found = found.ok_or_else(|| self.lost(member, &state.version))?;
            Ok((member.as_str(), (found, Some(state.terms.clone()))))
        });
        targets.collect()
    }

    /// For a revision that records no members: the last revisions that meet its requirements, transitively.
    fn inferred_members<'a>(
        &'a self,
        name: &str,
        meta: &'a Record,
    ) -> Result<Targets<'a>, Refusal> {
        let (mut targets, mut open) = (Targets::new(), vec![(name, meta)]);
        while let Some((requirer, record)) = open.pop() {
            for need in self.needs_of(requirer, record) {
                let Some((member, package)) = self.packages.get_key_value(&need.package) else {
                    continue;
                };
                if member == name || targets.contains_key(member.as_str()) {
                    continue;
                }
                let fits = |r: &&Record| {
                    r.is_good() && need.accepts(r.version_or_unversioned()) == Ok(true)
                };
                let found = self
                    .history(member)
                    .rfind(fits)
                    .ok_or_else(|| self.lost(member, &need.version))?;
                let terms = (package.spec.accepts(found.version_or_unversioned()) != Ok(true))
                    .then(|| Terms {
                        version: need.version.clone(),
                        repository: package.spec.repository.clone(),
                        ..Terms::default()
                    });
                targets.insert(member, (found, terms));
                open.push((member, found));
            }
        }
        Ok(targets)
    }

    fn lost(&self, member: &str, version: &str) -> Refusal {
        let state = if self.is_installed(member) {
            "no longer has that revision in its history"
        } else {
            "is no longer installed"
        };
        Refusal::Member(format!(
            "member {member} ran {version}, but {state}; install that version of it first"
        ))
    }

    fn needs_of(&self, name: &str, record: &Record) -> Vec<Requirement> {
        let both = self.packages.get(name).zip(self.source_of(name, record));
        both.map(|(package, source)| needs(&package.spec, source, &record.variant))
            .unwrap_or_default()
    }

    /// The requirements that the rollback breaks. It is refused if one is on a member.
    fn unmet_after(&self, targets: &Targets<'_>) -> Result<Vec<String>, Refusal> {
        let before = |name: &str| self.running(name).filter(|_| self.is_installed(name));
        let after = |name: &str| {
            targets
                .get(name)
                .map(|(target, _)| *target)
                .or_else(|| before(name))
        };
        let mut unmet = Vec::new();
        for (name, record) in self
            .packages
            .keys()
            .filter_map(|name| Some((name, after(name)?)))
        {
            for need in self.needs_of(name, record) {
                let was_met = targets.contains_key(name.as_str()) || self.meets(&need, &before);
                if self.meets(&need, &after) || !was_met {
                    continue;
                }
                let why = format!("{name} {} requires {need}", record.version);
                let is_member = targets.len() > 1 && !targets.contains_key(name.as_str());
                if is_member {
                    return Err(Refusal::Member(format!(
                        "{why}; roll it back or remove it first"
                    )));
                }
                unmet.push(why);
            }
        }
        Ok(unmet)
    }

    /// Refuses a rollback that the operator would stop halfway, at a member that conflicts with a package that stays.
    fn refuse_conflicts(&self, targets: &Targets<'_>) -> Result<(), Refusal> {
        let others = self
            .packages
            .keys()
            .filter(|name| targets.len() > 1 && !targets.contains_key(name.as_str()));
        for (other, theirs) in others.filter_map(|name| Some((name, self.installed_source(name)?)))
        {
            let conflict = targets.iter().find_map(|(name, (target, _))| {
                Party::of(name, self.source_of(name, target)?)
                    .conflict_with(&Party::of(other, theirs))
            });
            if let Some(conflict) = conflict {
                return Err(Refusal::Member(format!("{conflict}; remove {other} first")));
            }
        }
        Ok(())
    }

    fn meets<'a>(&'a self, need: &Requirement, at: &dyn Fn(&str) -> Option<&'a Record>) -> bool {
        if !need.package.is_empty() {
            let accepts = |r: &Record| need.accepts(r.version_or_unversioned()) == Ok(true);
            return at(&need.package).map_or(need.optional, accepts);
        }
        let provides = |name: &String| {
            let source = at(name).and_then(|record| self.source_of(name, record));
            source.is_some_and(|source| Party::of(name, source).offers(&need.capability))
        };
        need.optional || self.serves(&need.capability) || self.packages.keys().any(provides)
    }

    pub(crate) fn step(&self, name: &str, target: &Record, terms: Option<Terms>) -> Step {
        let crossed = unsafe_since(self.history(name), target.number).map(|r| r.version.clone());
        let mut unsafe_versions: Vec<_> = crossed
            .filter(|version| *version != target.version)
            .collect();
        unsafe_versions.dedup();
        let listed = |record| {
            self.source_of(name, record)
                .into_iter()
                .flat_map(|source| &source.crds)
        };
        let crds = &self
            .deployed(name)
            .flat_map(listed)
            .collect::<BTreeSet<_>>()
            - &listed(target).collect();
        Step {
            package: name.to_owned(),
            from: self
                .history(name)
                .next_back()
                .map(|r| r.version.clone())
                .unwrap_or_default(),
            to: target.version.clone(),
            revision: target.number,
            terms,
            unsafe_versions,
            crds: crds.into_iter().cloned().collect(),
        }
    }
}

/// A revision to restore, and the terms to restore with it.
type Target<'a> = (&'a Record, Option<Terms>);
type Targets<'a> = BTreeMap<&'a str, Target<'a>>;

fn is_at(record: &Record, recorded: &MemberState) -> bool {
    let found = record.as_member(Terms::default());
    found.version == recorded.version
        && (found.state == recorded.state || found.state.is_empty() || recorded.state.is_empty())
}

#[cfg(test)]
mod tests;
