//! Performs steps: commands through the real client, Helm operations through the Helm SDK, the rest as API requests.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use kube::api::PropagationPolicy;
use kubepkg_api::keys;
use kubepkg_client::{
    ClientError, Cluster, Installer, Lock, Overrides, RemoveOptions, Repositories,
};
use kubepkg_helm::{
    Chart, ChartLimits, Helm, HelmOptions, ReleaseOptions, ReleaseStatus, RollbackRequest,
    UpgradeRequest,
};
use kubepkg_repo::Loader;
use serde_json::{Value, json};

use super::catalog::{Known, MAIN, MIRROR, find, releases};
use super::sabotage::{Sabotage, select_newest};
use super::sites::{Site, Sites, url};
use super::step::{Command, Name, Removal, Step};
use crate::state::items;
use crate::world::{RESYNC, World};

/// Why a step had no effect.
pub(super) type Refusal = Box<dyn std::error::Error + Send + Sync>;

const MERGE: &str = "application/merge-patch+json";

/// What a command told the person that it would do.
pub(super) enum Told {
    Nothing,
    /// The release of each package of a plan.
    Plan(Vec<Known>),
    Removes(Vec<String>),
    /// The number of the revision that a rollback restores.
    Restores(u64),
    /// The lock file.
    Locked(Value),
}

pub(super) struct Person<'a> {
    pub(super) world: &'a World,
    pub(super) cluster: Cluster,
    pub(super) loader: Loader,
    pub(super) sites: Sites,
    pub(super) sabotage: Option<Sabotage>,
    pub(super) lock: Option<Lock>,
}

impl Person<'_> {
    pub(super) async fn perform(&mut self, step: &Step) -> Result<Told, Refusal> {
        let (world, cluster) = (self.world, &self.cluster);
        match *step {
            Step::Publish(ref releases) => {
                for repository in [MAIN, MIRROR] {
                    let mut new = releases.clone();
                    new.retain(|release| release.repository() == repository);
                    if !new.is_empty() {
                        (self.offer(repository, |site| site.releases.extend(new))).await?;
                    }
                }
            }
            Step::Withdraw(release) => {
                let withdraw = |site: &mut Site| site.releases.retain(|other| *other != release);
                self.offer(release.repository(), withdraw).await?;
            }
            Step::Outage(name, is_down) => self.offer(name, |site| site.is_down = is_down).await?,
            Step::Subscribe(name, true) => {
                self.sites.change(name, world.server.now(), |_| {})?;
                let spec = json!({"url": url(name), "priority": i32::from(name == MAIN), "allowUnsigned": true});
                let repository = world.object("Repository", name, &spec);
                (world.apply(&world.path("repositories", name), repository)).await?;
            }
            Step::Subscribe(name, false) => self.delete(&world.path("repositories", name)).await?,
            Step::Plan(command, atomic) => {
                if let (Command::Set(name, _), Some(Sabotage::InstallOnSet)) =
                    (command, self.sabotage)
                {
                    self.installed(name).await?;
                    Box::pin(self.plan(Command::Install(name, ""), false)).await?;
                }
                return Box::pin(self.plan(command, atomic)).await;
            }
            Step::Constrain(name, constraint) => {
                let edited = cluster.edit_package(name, false, |package| {
                    constraint.clone_into(&mut package.spec.version);
                });
                edited.await?;
            }
            Step::Rotate(name, n) => self.rotate(name, n).await?,
            Step::Suspend(name, on) => drop(cluster.set_suspended(&[name], on, false).await?),
            Step::RollBack(name, to) => {
                let rollback = cluster.rollback(name, to, false).await?;
                return Ok(Told::Restores(rollback.to.try_into()?));
            }
            Step::Retry(name) => drop(cluster.retry(&[name], false).await?),
            Step::Remove(name, how) => return self.remove(name, how).await,
            Step::Lock => {
                let lock = Lock::of_running(&cluster.inventory().await?.0)?;
                return Ok(Told::Locked(serde_json::to_value(self.lock.insert(lock))?));
            }
            Step::Restore { ref order, history } => self.restore(order, history).await?,
            Step::HelmRollback(name) => Box::pin(self.helm(name, true)).await?,
            Step::HelmUpgrade(name) => Box::pin(self.helm(name, false)).await?,
            Step::Kill(None) => world.wire.kill(),
            Step::Kill(Some(requests)) => world.wire.kill_after(requests),
            Step::Wait => world.pass(RESYNC + Duration::from_mins(1)).await,
            Step::Meanwhile => {}
        }
        Ok(Told::Nothing)
    }

    /// Changes a repository and has the operator refresh it, so that no time is spent waiting for that.
    async fn offer(&self, name: &str, change: impl FnOnce(&mut Site)) -> Result<(), Refusal> {
        self.sites.change(name, self.world.server.now(), change)?;
        if self.sabotage == Some(Sabotage::SelectNewest) {
            select_newest(self.world, &self.sites).await?;
        }
        self.nudge("repositories", name).await
    }

    async fn nudge(&self, plural: &str, name: &str) -> Result<(), Refusal> {
        let (world, now) = (self.world, self.world.server.now());
        let path = world.path(plural, name);
        if world.get(&path).await?.is_some() {
            let body = json!({"metadata": {"annotations": {keys::REQUESTED_AT: now.to_string()}}});
            world.ask(Method::PATCH, &path, MERGE, &body).await?;
        }
        Ok(())
    }

    async fn delete(&self, path: &str) -> Result<(), Refusal> {
        let (content, options) = ("application/json", json!({}));
        (self.world.ask(Method::DELETE, path, content, &options)).await?;
        Ok(())
    }

    async fn installed(&self, name: &str) -> Result<kubepkg_api::v1::Package, Refusal> {
        let package = self.cluster.get_package(name).await?;
        Ok(package.ok_or("it is not installed")?)
    }

    async fn plan(&self, command: Command, atomic: bool) -> Result<Told, Refusal> {
        let repositories = Repositories::fetch(&self.cluster, &self.loader, Vec::new()).await?;
        let installer = Installer::new(&self.cluster, repositories).await?;
        let (planner, mut values) = (installer.planner(), Overrides::default());
        let proposal = match command {
            Command::Install(name, constraint) => {
                let request = format!("{name}@{constraint}").parse()?;
                planner.values(&values).plan(&[request])?
            }
            Command::Set(name, n) => {
                self.installed(name).await?;
                values.set(&format!("{name}.note=note-{n}"))?;
                planner.values(&values).plan(&[name.parse()?])?
            }
            Command::Upgrade(name) => planner.upgrade(&[name.parse()?])?,
            Command::UpgradeAll => planner.upgrade_all()?,
            Command::Locked => {
                planner.locked(self.lock.as_ref().ok_or("there is no lock file")?)?
            }
        };
        let applied = if atomic {
            installer.apply_atomic(&proposal).await
        } else {
            installer.apply(&proposal).await
        };
        match applied {
            // The Packages before the stale one were written.
            Ok(_) | Err(ClientError::Stale(_)) => {}
            Err(error) => return Err(error.into()),
        }
        let steps = proposal.packages().iter();
        let steps = steps.filter_map(|p| find(&p.name, &p.source.version, p.source.build));
        Ok(Told::Plan(steps.collect()))
    }

    async fn rotate(&self, name: &str, n: u8) -> Result<(), Refusal> {
        self.installed(name).await?;
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name},
            "stringData": {"password": format!("secret-{n}")}});
        let path = format!("/api/v1/namespaces/apps/secrets/{name}");
        self.world.apply(&path, secret).await?;
        let reference = json!({"kind": "Secret", "name": name, "valuesKey": "password", "targetPath": "password"});
        let body = json!({"spec": {"components": {name: {"valuesFrom": [reference]}}}});
        let path = self.world.path("packages", name);
        self.world.ask(Method::PATCH, &path, MERGE, &body).await?;
        Ok(())
    }

    async fn remove(&self, name: &str, how: Removal) -> Result<Told, Refusal> {
        if matches!(how, Removal::Delete | Removal::DeleteOrphaning) {
            let policy = (how == Removal::DeleteOrphaning).then_some(PropagationPolicy::Orphan);
            let package = self.installed(name).await?;
            self.cluster.delete_package(&package, policy, false).await?;
            return Ok(Told::Removes(vec![name.to_owned()]));
        }
        let (mut view, _) = self.cluster.inventory().await?;
        if self.sabotage == Some(Sabotage::IgnoreRevisions) {
            view.revisions.clear();
        }
        let plan = view.removal(&[name.parse()?], how == Removal::Autoremove)?;
        let mut options = RemoveOptions::default();
        options.keep_volumes = how == Removal::KeepVolumes;
        options.orphan = how == Removal::Orphan;
        self.cluster.uninstall(&view, &plan, options).await?;
        let removed = plan.into_iter().map(|step| step.package);
        Ok(Told::Removes(removed.collect()))
    }

    /// Loses kubepkg's objects while the operator is down, and creates them again without UIDs, owners and status. The
    /// workloads and their Helm records stay, as if they had been restored first.
    async fn restore(&self, order: &[Name], history: bool) -> Result<(), Refusal> {
        let world = self.world;
        let mut backup = Vec::new();
        for plural in ["packagerevisions", "packagesources", "packages"] {
            for mut object in items(world, &world.path(plural, "")).await? {
                let old = object["metadata"].take();
                object["status"] = Value::Null;
                object["metadata"] = json!({"name": old["name"], "labels": old["labels"], "annotations": old["annotations"]});
                backup.push((plural, object));
            }
        }
        world.wire.kill();
        let unfinalize = json!({"metadata": {"finalizers": null}});
        for (plural, object) in &backup {
            let path = world.path(plural, object["metadata"]["name"].as_str().unwrap_or(""));
            world.ask(Method::PATCH, &path, MERGE, &unfinalize).await?;
            self.delete(&path).await?;
        }
        backup.retain(|(plural, _)| history || *plural == "packages");
        backup.sort_by_key(|(plural, object)| {
            let is_it = |name: &Name| *plural == "packages" && object["metadata"]["name"] == *name;
            order.iter().position(is_it)
        });
        for (plural, object) in &backup {
            if *plural == "packages" {
                world.pass(Duration::from_secs(2)).await;
            }
            let path = world.path(plural, "");
            (world.ask(Method::POST, &path, "application/json", object)).await?;
        }
        Ok(())
    }

    /// Rolls a release back or upgrades it behind the operator's back, then requests a drift check.
    async fn helm(&self, release: &str, back: bool) -> Result<(), Refusal> {
        self.installed(release).await?;
        let options = HelmOptions {
            clock: self.world.clock.clone(),
            inline: true,
            ..HelmOptions::default()
        };
        let helm = Helm::new(self.world.server.client(), options);
        let current = helm.status("apps", release).await?;
        if current.info.status != ReleaseStatus::Deployed {
            return Err("the release is not deployed".into());
        }
        let (name, namespace) = (release.to_owned(), "apps".to_owned());
        let options = ReleaseOptions {
            force_conflicts: true,
            skip_hooks: true,
            ..ReleaseOptions::default()
        };
        if back {
            let request = RollbackRequest {
                name,
                namespace,
                to: None,
                options,
            };
            helm.rollback(request).await?;
        } else {
            let version = &current.chart["metadata"]["version"];
            let known = releases(release).find(|one| *version == one.chart_version());
            let archive = &known.ok_or("the chart is unknown")?.chart;
            let mut values = serde_json::to_value(&current.config)?;
            values["note"] = "foreign".into();
            let request = UpgradeRequest {
                name,
                namespace,
                chart: Arc::new(Chart::load_archive(archive, &ChartLimits::default())?),
                values: values.into(),
                options,
            };
            helm.upgrade(request).await?;
        }
        self.nudge("packages", release).await
    }
}
