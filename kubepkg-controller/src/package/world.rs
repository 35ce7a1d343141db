//! A world in memory for the tests of decisions: it performs every action on data, with a backend that fails and waits
//! as told, and can lose everything that is not stored, as a killed operator does.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt;
use kubepkg_api::v1::{Package, PackageSource, PackageSpec};
use kubepkg_api::{ApiGroup, Kind, PackageReason, PackageSourceSpec, Phase, condition, keys};
use kubepkg_backend::{
    Capabilities, Outcome, Phase as ReleasePhase, Placement, Pruned, Rollout, State as Release,
};
use serde_json::json;

use super::decide::next_step;
use super::relations::Graph;
use super::report::Settled;
use super::settings::{Problem, Settings, Source};
use super::state::{Offer, Operator, State};
use super::status::status_of;
use super::step::{Action, Call, Question, Step};
use super::stored::Stored;
use super::{conditions, gates};

/// One revision of a release in the backend's history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) package_revision: u64,
    pub(super) chart: String,
    pub(super) failed: bool,
    looks: u32,
}

/// Everything that is stored, and how the backend behaves.
#[derive(Debug, Clone)]
pub(super) struct World {
    pub(super) now: Timestamp,
    pub(super) package: Option<Package>,
    pub(super) source: Source,
    pub(super) revisions: Vec<Stored>,
    pub(super) releases: BTreeMap<Placement, Vec<Entry>>,
    pub(super) foreign: BTreeSet<Placement>,
    /// Charts, by version, that never become healthy; the flag says that trying again cannot help.
    pub(super) broken: BTreeMap<String, bool>,
    /// Charts, by version, that cannot be fetched; the flag says that trying again can help.
    pub(super) unfetchable: BTreeMap<String, bool>,
    /// States of releases cannot be read for now.
    pub(super) blind: bool,
    /// How often a release is looked at before it is ready.
    pub(super) looks: u32,
    /// The source comes from a repository.
    pub(super) is_offered: bool,
    /// Releases that are not ready yet run a hook of their chart.
    pub(super) runs_hooks: bool,
    /// The rollout of the last call of the backend.
    pub(super) rollout: Rollout,
    /// What was done, in words.
    pub(super) log: Vec<String>,
}

impl World {
    /// A package with components `a` and `b` (which depends on `a`), both at chart version `version`.
    pub(super) fn new(version: &str) -> Self {
        let mut package = Package::new(&ApiGroup::default(), "demo", PackageSpec::default());
        package.metadata.generation = Some(1);
        package.metadata.uid = Some("11111111-1111-1111-1111-111111111111".to_owned());
        let mut world = Self {
            now: "2026-01-01T00:00:00Z".parse().unwrap(),
            package: Some(package),
            source: Source::Missing,
            revisions: Vec::new(),
            releases: BTreeMap::new(),
            foreign: BTreeSet::new(),
            broken: BTreeMap::new(),
            unfetchable: BTreeMap::new(),
            blind: false,
            looks: 0,
            is_offered: false,
            runs_hooks: false,
            rollout: Rollout::default(),
            log: Vec::new(),
        };
        world.source(version, &[("a", version), ("b", version)], true);
        world
    }

    /// Makes the source offer `version` with these components at these chart versions, each depending on the one
    /// before it.
    pub(super) fn source(&mut self, version: &str, components: &[(&str, &str)], safe: bool) {
        let mut before: Option<&str> = None;
        let mut list = Vec::new();
        for (name, chart) in components {
            list.push(json!({
                "name": name,
                "chart": { "repository": "https://charts.example.org", "name": name, "version": chart },
                "install": { "namespace": "demo", "dependsOn": before.into_iter().collect::<Vec<_>>() },
            }));
            before = Some(name);
        }
        self.source_json(json!({
            "version": version,
            "rollback": { "safe": safe },
            "variants": [{ "name": "default", "components": list }],
        }));
    }

    pub(super) fn source_json(&mut self, spec: serde_json::Value) {
        let spec: PackageSourceSpec = serde_json::from_value(spec).unwrap();
        self.source = Source::Present(Box::new(spec));
    }

    pub(super) fn package(&mut self) -> &mut Package {
        self.package.as_mut().unwrap()
    }

    pub(super) fn annotate(&mut self, key: &str, value: &str) {
        self.package()
            .annotations_mut()
            .insert(key.to_owned(), value.to_owned());
    }

    pub(super) fn delete(&mut self) {
        let now = self.now;
        let meta = &mut self.package().metadata;
        meta.deletion_timestamp = Some(k8s_openapi::apimachinery::pkg::apis::meta::v1::Time(now));
    }

    pub(super) fn observe(&self, package: &Package) -> State {
        let settings = Settings::new(Capabilities {
            rollback: true,
            trees: false,
            synchronous: true,
        });
        let offer = self.source.spec().map(|spec| {
            let mut offer = Offer::of(&PackageSource::new(
                &ApiGroup::default(),
                "demo",
                spec.clone(),
            ));
            offer.repository = self.is_offered.then(|| "main".to_owned());
            offer
        });
        let offer = offer.unwrap_or_else(|| Offer::new(self.source.clone()));
        State::new(
            self.now,
            Operator::ideal(settings),
            package.clone(),
            offer,
            self.revisions.clone(),
        )
    }

    /// One pass, which dies after `actions` actions if it gets that far. Says what it settled on.
    pub(super) fn pass(&mut self, actions: Option<usize>) -> Option<Settled> {
        let mut s = self.observe(&self.package.clone()?);
        let mut done = 0;
        for _ in 0..500 {
            match next_step(&s, &Graph::default()) {
                Step::Ask(question) => self.answer(&mut s, *question),
                Step::Act(action) => {
                    // These change nothing that is stored, so the next pass repeats them.
                    done += usize::from(!matches!(
                        *action,
                        Action::Reserve(_) | Action::Backend(_, Call::Prune(_))
                    ));
                    self.act(&mut s, *action);
                    if actions == Some(done) || self.package.is_none() {
                        return None;
                    }
                }
                Step::Settle(verdict) => {
                    s.package.status = Some(status_of(&s, &verdict));
                    self.package = Some(s.package);
                    return Some(verdict.settled);
                }
            }
        }
        panic!(
            "a pass does not end; last: {:?}",
            self.log.iter().rev().take(5).collect::<Vec<_>>()
        );
    }

    /// Passes until nothing is under way any more; moves the clock over waits, but not over retries.
    pub(super) fn settle(&mut self) -> Settled {
        for _ in 0..500 {
            let Some(settled) = self.pass(None) else {
                continue;
            };
            if settled.report.reason != PackageReason::Progressing {
                return settled;
            }
            self.advance(settled.look_again.unwrap());
        }
        panic!("the package does not come to rest");
    }

    pub(super) fn advance(&mut self, by: Duration) {
        self.now = self.now.saturating_add(by).unwrap();
    }

    /// The history as `kubectl get pkgrev` tells it.
    pub(super) fn history(&self) -> Vec<String> {
        self.revisions
            .iter()
            .map(|r| match r.restored_from {
                Some(from) => format!("{} {} {} from {from}", r.number, r.version, r.phase),
                None => format!("{} {} {}", r.number, r.version, r.phase),
            })
            .collect()
    }

    /// What runs in the cluster: release and chart version.
    pub(super) fn running(&self) -> Vec<String> {
        self.releases
            .iter()
            .filter_map(|(placement, entries)| {
                let last = entries.last()?;
                Some(format!("{} {}", placement.release, last.chart))
            })
            .collect()
    }

    fn answer(&self, s: &mut State, question: Question) {
        match question {
            Question::Plan(basis) => {
                let plan = gates::source(s, basis)
                    .and_then(|(source, inputs)| gates::plan(s, basis, source, inputs));
                s.answers.plans.insert(basis, plan);
            }
            Question::Charts(charts) => {
                for chart in charts {
                    let text = chart.to_string();
                    let version = text.rsplit(' ').next().unwrap().to_owned();
                    let answer = match self.unfetchable.get(&version) {
                        Some(transient) => Err(Problem {
                            message: format!("chart {text}: cannot be fetched"),
                            transient: *transient,
                        }),
                        None => Ok(digest_of(&text).parse().unwrap()),
                    };
                    s.answers.charts.insert(text, answer);
                }
            }
            Question::Releases(placements) => {
                for placement in placements {
                    let state = if self.blind {
                        Err(Problem {
                            message: format!("release {placement}: cannot be read now"),
                            transient: true,
                        })
                    } else {
                        let mut release =
                            kubepkg_backend::v2::ReleaseState::from(self.state(&placement));
                        let is_hooked =
                            self.runs_hooks && release.state.phase == ReleasePhase::Progressing;
                        release.running_hook = is_hooked.then(|| "Job demo/migrate".to_owned());
                        Ok(release)
                    };
                    s.answers.releases.insert(placement, state);
                }
            }
            Question::Marked => {
                s.answers.marked = Some(Ok(self.releases.keys().cloned().collect()));
            }
            other => assert!(s.answers.assume(&other, s.newest())),
        }
    }

    fn state(&self, placement: &Placement) -> Release {
        if self.foreign.contains(placement) {
            return Release {
                phase: ReleasePhase::Foreign,
                ..Release::absent()
            };
        }
        let Some(entries) = self.releases.get(placement) else {
            return Release::absent();
        };
        let last = entries.last().unwrap();
        Release {
            phase: if last.failed {
                ReleasePhase::Failed
            } else if last.looks < self.looks {
                ReleasePhase::Progressing
            } else {
                ReleasePhase::Ready
            },
            revision: Some(entries.len() as u64),
            package_revision: Some(last.package_revision),
            restorable: (1..=entries.len() as u64)
                .filter(|n| !entries[usize::try_from(*n).unwrap() - 1].failed)
                .collect(),
            message: String::new(),
        }
    }

    fn go_on(&mut self, placement: &Placement, package_revision: u64, chart: &str) -> Outcome {
        let entries = self.releases.entry(placement.clone()).or_default();
        if entries
            .last()
            .is_none_or(|last| last.package_revision != package_revision)
        {
            self.log
                .push(format!("apply {} {chart}", placement.release));
            entries.push(Entry {
                package_revision,
                chart: chart.to_owned(),
                failed: self.broken.contains_key(chart),
                looks: 0,
            });
        }
        let revision = entries.len() as u64;
        let last = entries.last_mut().unwrap();
        if last.failed {
            return Outcome::Failed {
                revision: Some(revision),
                message: format!("Deployment {} is not available", placement.release),
                permanent: self.broken[chart],
            };
        }
        if last.looks < self.looks {
            last.looks += 1;
            return Outcome::Waiting {
                message: format!("Deployment {} is coming up", placement.release),
                check_after: Duration::from_secs(1),
            };
        }
        Outcome::Ready { revision }
    }

    fn act(&mut self, s: &mut State, action: Action) {
        s.assume(&action);
        match action {
            Action::RemoveFinalizer(_) => {
                self.package = None;
                return self.revisions.clear();
            }
            Action::RefuseRollback(why) => {
                self.log.push(format!("refuse rollback: {why}"));
                let mut status = s.package.status.clone().unwrap_or_default();
                conditions::refuse_rollback(s, &mut status.conditions, &why);
                s.package.status = Some(status);
            }
            Action::Record(draft) => {
                assert!(
                    self.revisions
                        .iter()
                        .all(|r| r.number < draft.revision.number),
                    "history only grows"
                );
            }
            Action::Forget(revision) => self.log.push(format!("prune {revision}")),
            Action::Backend(rollout, call) => {
                self.rollout = *rollout;
                let outcome = self.backend(s, &call);
                s.observe(&call, outcome);
            }
            _ => {}
        }
        (self.package, self.revisions) = (Some(s.package.clone()), s.revisions.clone());
        let count = |is: fn(&&Stored) -> bool| self.revisions.iter().filter(is).count();
        assert!(
            count(|r| r.is_in_flight()) <= 1,
            "one revision in flight at most"
        );
        assert!(
            count(|r| r.phase == Phase::Applied) <= 2,
            "at most one is applied, but for the moment before the older one is superseded"
        );
    }

    fn backend(&mut self, s: &mut State, call: &Call) -> Result<Outcome, Problem> {
        Ok(match call {
            Call::Apply(component) if self.foreign.contains(&component.target.placement) => {
                return Err(Problem {
                    message: "belongs to another".to_owned(),
                    transient: false,
                });
            }
            Call::Apply(component) => {
                let (chart, target) = (component.chart.to_string(), &component.target);
                self.go_on(
                    &target.placement,
                    target.revision,
                    chart.rsplit(' ').next().unwrap(),
                )
            }
            Call::Resume(target) => {
                let last = self
                    .releases
                    .get(&target.placement)
                    .and_then(|entries| entries.last());
                let begun = last
                    .filter(|last| last.package_revision == target.revision)
                    .cloned();
                begun.map_or(Outcome::Gone, |begun| {
                    self.go_on(&target.placement, target.revision, &begun.chart)
                })
            }
            Call::Rollback(target, to) => {
                let entries = &self.releases[&target.placement];
                let chart = entries[usize::try_from(*to).unwrap() - 1].chart.clone();
                if entries.last().unwrap().package_revision != target.revision {
                    self.log
                        .push(format!("roll back {} to {to}", target.placement.release));
                }
                self.go_on(&target.placement, target.revision, &chart)
            }
            Call::Uninstall(target) => {
                assert!(
                    !self.foreign.contains(&target.placement),
                    "nothing foreign is touched"
                );
                self.log
                    .push(format!("uninstall {}", target.placement.release));
                self.releases.remove(&target.placement);
                Outcome::Gone
            }
            Call::Prune(stage) => {
                s.answers
                    .pruned
                    .insert((s.newest(), *stage), Ok(Pruned::default()));
                Outcome::Gone
            }
        })
    }

    /// Why the last rollback was refused.
    pub(super) fn refusal(&self) -> Option<String> {
        let status = self.package.as_ref()?.status.as_ref()?;
        Some(
            condition::find(&status.conditions, keys::ROLLBACK_REFUSED)?
                .message
                .clone(),
        )
    }

    /// The status and reason of a condition of the package.
    pub(super) fn condition(&self, type_: &str) -> Option<String> {
        let status = self.package.as_ref()?.status.as_ref()?;
        let found = condition::find(&status.conditions, type_)?;
        Some(format!("{} {}", found.status, found.reason))
    }
}

/// A digest that stands for a chart.
fn digest_of(text: &str) -> String {
    kubepkg_api::canonical::digest(text).unwrap().to_string()
}
