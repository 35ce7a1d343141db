//! Plays a list of steps on a new cluster, and shows the oracle the steps and the API server's log in one order.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kubepkg_client::Cluster;
use kubepkg_repo::{Admission, Loader, Transports};
use kubepkg_sandbox::ApiFaults;
use kubepkg_source::Charts;
use serde_json::Value;

use super::catalog::{MAIN, MIRROR};
use super::oracle::{Oracle, Violation};
use super::person::{Person, Told};
use super::sabotage::{Careless, Sabotage};
use super::sites::Sites;
use super::step::Step;
use crate::run::{Plan, Run, isolated, nothing};
use crate::sweep::Finding;
use crate::world::{Extras, Stuck, World};

/// The cluster is at rest when no revision or plan is in progress and the operator has written nothing for this long.
const QUIET: Duration = Duration::from_secs(20);
/// The time to come to rest: enough for two upgrade timeouts.
const PATIENCE: Duration = Duration::from_mins(25);
/// More than the claims that one history creates.
const VOLUMES: usize = 12;

/// A history that was played.
#[derive(Default)]
pub struct Played {
    /// The operator's requests.
    pub run: Run,
    /// The first rule that was broken. No step is played after that.
    pub violation: Option<Violation>,
    /// The steps, with refusals and the states at rest.
    pub transcript: Vec<String>,
    /// How many requests the operator sent from the start of the last step.
    pub last_requests: usize,
    pub(super) steps: Vec<Step>,
    pub(super) seed: u64,
    pub(super) sabotage: Option<Sabotage>,
}

impl Played {
    /// What went wrong, with the transcript.
    pub fn finding(&self, again: String) -> Option<Finding> {
        let broken = self.violation.as_ref();
        let broken = broken.map(|Violation { rule, what }| format!("rule {rule}: {what}"));
        let problem = broken.or(self.run.stuck.as_ref().map(ToString::to_string))?;
        let what = [&[problem], &self.transcript[..]].concat();
        Some(Finding { again, what })
    }
}

pub(super) fn play(seed: u64, steps: Vec<Step>, sabotage: Option<Sabotage>) -> Played {
    let mut played = Played {
        steps,
        seed,
        sabotage,
        ..Played::default()
    };
    let done = isolated(seed, async |charts| {
        Box::pin(live(&mut played, charts)).await
    });
    played.run = done.unwrap_or_else(nothing);
    played
}

async fn live(played: &mut Played, charts: Arc<Charts>) -> Result<Run, Stuck> {
    let sites = Sites::default();
    let transports = Transports::default().with("https", sites.clone());
    let loader = Loader::new(charts.remote().clone(), transports, Admission::default());
    let extras = Extras {
        loader: loader.clone(),
        wrap: match played.sabotage {
            Some(Sabotage::DeleteVolumes) => |backend| Arc::new(Careless(backend)),
            _ => |backend| backend,
        },
    };
    // A plan with one package gets one controller that sees all of them.
    let plan = Plan::calm(played.seed, &["platform"]);
    let world = World::new(&plan, ApiFaults::default(), charts, Some(extras)).await?;
    world.volumes(VOLUMES).await?;
    let cluster = Cluster::open(world.server.client(), world.group.clone()).await;
    let mut person = Person {
        world: &world,
        cluster: cluster.map_err(|error| Stuck::Client(error.to_string()))?,
        loader,
        sites,
        sabotage: played.sabotage,
        lock: None,
    };
    let mut judge = Judge {
        world: &world,
        oracle: Oracle::new(),
        read: now(&world).await?,
        marks: VecDeque::new(),
    };
    for name in [MAIN, MIRROR] {
        (judge.perform(&mut person, &Step::Subscribe(name, true))).await?;
    }
    let mut shown = String::new();
    for (at, step) in played.steps.iter().enumerate() {
        let before = world.wire.count();
        let remark = judge.perform(&mut person, step).await?;
        played.transcript.push(format!("{step}{remark}"));
        let next = played.steps.get(at + 1);
        let hurries = match (step, next, played.steps.get(at + 2)) {
            // A backup is made at rest.
            (_, _, Some(Step::Restore { .. })) if next == Some(&Step::Meanwhile) => false,
            (Step::Meanwhile | Step::Kill(Some(_)), Some(next), _) => {
                !matches!(next, Step::Restore { .. })
            }
            _ => next == Some(&Step::Meanwhile),
        };
        if hurries {
            // Not a whole second, at which the operator's timers fire.
            world.pass(Duration::from_millis(990)).await;
            continue;
        }
        played.violation = judge.settle().await?.err();
        played.last_requests = world.wire.count() - before;
        let state = judge.oracle.summary();
        if state != shown {
            played.transcript.push(format!("    {state}"));
            shown = state;
        }
        if played.violation.is_some() {
            played.steps.truncate(at + 1);
            break;
        }
    }
    Ok(Run {
        sent: world.wire.sent(),
        kills: world.wire.lives(),
        took: world.clock.elapsed(),
        ..Run::default()
    })
}

struct Judge<'a> {
    world: &'a World,
    oracle: Oracle,
    /// The resource version up to which the oracle has seen the log.
    read: u64,
    /// Starts and ends of steps that it has not seen, each with the resource version at that time.
    marks: VecDeque<(u64, Option<(Step, Told)>)>,
}

impl Judge<'_> {
    /// Returns a remark for the transcript: the plan, or why the step was refused.
    async fn perform(&mut self, person: &mut Person<'_>, step: &Step) -> Result<String, Stuck> {
        if *step == Step::Meanwhile {
            return Ok(String::new());
        }
        let start = now(self.world).await?;
        let told = match Box::pin(person.perform(step)).await {
            Ok(told) => told,
            Err(refusal) => {
                let why = kubepkg_api::chain(&*refusal).replace('\n', " ");
                return Ok(format!("  (refused: {why})"));
            }
        };
        let remark = match &told {
            Told::Plan(planned) => {
                let planned = planned.iter().map(ToString::to_string).collect::<Vec<_>>();
                format!("  (plans {})", planned.join(", "))
            }
            _ => String::new(),
        };
        // Paused time only passes when every task waits, so the operator has then seen the step.
        self.world.pass(Duration::from_millis(1)).await;
        self.marks.push_back((start, Some((step.clone(), told))));
        self.marks.push_back((now(self.world).await?, None));
        Ok(remark)
    }

    async fn settle(&mut self) -> Result<Result<(), Violation>, Stuck> {
        let (world, start) = (self.world, self.world.clock.elapsed());
        loop {
            world.pass(QUIET).await;
            let time = world.clock.elapsed();
            let is_quiet = world.wire.last_write().is_none_or(|at| at + QUIET < time);
            if let Err(violation) = self.catch_up(now(world).await?).await {
                return Ok(Err(violation));
            }
            if is_quiet && !self.oracle.is_busy() {
                return Ok(self.oracle.rest());
            }
            if time > start + PATIENCE {
                let what = "the cluster does not come to rest".to_owned();
                return Ok(Err(Violation { rule: 7, what }));
            }
        }
    }

    async fn catch_up(&mut self, until: u64) -> Result<(), Violation> {
        let (world, after) = (self.world, self.read.to_string());
        let collections = [
            world.path("packages", ""),
            world.path("packagerevisions", ""),
            "/api/v1/namespaces/apps/persistentvolumeclaims".to_owned(),
            "/api/v1/namespaces/apps/configmaps".to_owned(),
        ];
        let changed = collections.iter().filter(|_| until > self.read);
        let events = join_all(changed.map(|path| world.events(path, &after))).await;
        let mut events = events.into_iter().flatten().collect::<Vec<_>>();
        events.retain(|(_, object)| version(object) <= until);
        events.sort_by_key(|(_, object)| version(object));
        self.read = until;
        for (event, object) in events {
            self.show_marks(version(&object))?;
            self.oracle.observe(&event, object)?;
        }
        self.show_marks(u64::MAX)
    }

    fn show_marks(&mut self, before: u64) -> Result<(), Violation> {
        while let Some((_, mark)) = self.marks.pop_front_if(|(at, _)| *at < before) {
            match mark {
                Some((step, told)) => self.oracle.begin(&step, &told)?,
                None => self.oracle.end(),
            }
        }
        Ok(())
    }
}

fn version(object: &Value) -> u64 {
    let text = object["metadata"]["resourceVersion"].as_str();
    text.and_then(|text| text.parse().ok()).unwrap_or_default()
}

/// The current resource version.
async fn now(world: &World) -> Result<u64, Stuck> {
    let list = world.get("/api/v1/namespaces/other/secrets").await?;
    Ok(version(&list.unwrap_or_default()))
}
