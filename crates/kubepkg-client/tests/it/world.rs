//! A repository and a cluster as plain data.

use kube::ResourceExt as _;
use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_api::{ApiGroup, Kind as _, keys};
use kubepkg_client::plan::{PlanError, Write};
use kubepkg_client::{Inventory, Overrides, Planner, Proposal};
use kubepkg_repo::{Accepted, Admission, Catalog, Index, IndexBuilder};
use serde_json::{Value, json};

/// `NAME@VERSION` with variants `default` and `ha`, a component `main` and a hook `migrate`. `fields` are added to the
/// spec, except that `requires` goes into the variants.
pub(crate) fn source(release: &str, mut fields: Value) -> PackageSource {
    let (name, version) = release.split_once('@').unwrap();
    let requires = fields
        .as_object_mut()
        .unwrap()
        .remove("requires")
        .unwrap_or(json!([]));
    let chart = json!({ "repository": "oci://registry.example.org/charts", "name": name, "version": version, "digest": format!("sha256:{}", "0".repeat(64)) });
    let components = json!([
        { "name": "main", "chart": chart, "install": { "namespace": name } },
        { "name": "migrate", "chart": chart, "install": { "namespace": name, "phase": "PreUpgrade" } },
    ]);
    fields["version"] = json!(version);
    fields["rollback"] = json!({ "safe": true });
    fields["variants"] = json!(
        ["default", "ha"]
            .map(|name| json!({ "name": name, "requires": requires, "components": components }))
    );
    PackageSource::new(
        &ApiGroup::default(),
        name,
        serde_json::from_value(fields).unwrap(),
    )
}

pub(crate) fn plain(release: &str) -> PackageSource {
    source(release, json!({}))
}

pub(crate) fn requiring(release: &str, package: &str, constraint: &str) -> PackageSource {
    source(
        release,
        json!({ "requires": [{ "package": package, "version": constraint }] }),
    )
}

pub(crate) fn repository(
    name: &str,
    priority: i32,
    sources: impl IntoIterator<Item = PackageSource>,
) -> Accepted {
    let mut builder = IndexBuilder::default();
    for source in sources {
        builder.insert("test", source).unwrap();
    }
    let text = builder.build(jiff::Timestamp::UNIX_EPOCH, None).unwrap();
    Accepted::trusted(name, priority, Index::parse(text.as_bytes()).unwrap())
}

#[derive(Default)]
pub(crate) struct World {
    pub(crate) view: Inventory,
    pub(crate) catalog: Catalog,
    pub(crate) values: Overrides,
}

impl World {
    pub(crate) fn new(sources: impl IntoIterator<Item = PackageSource>) -> Self {
        Self {
            catalog: Catalog::new([repository("main", 0, sources)], Admission::default()),
            ..Self::default()
        }
    }

    pub(crate) fn plan(&self, requests: &str) -> Result<Proposal, PlanError> {
        let requests: Vec<_> = requests
            .split(' ')
            .map(|text| text.parse().unwrap())
            .collect();
        self.planner().plan(&requests)
    }

    pub(crate) fn planner(&self) -> Planner<'_> {
        Planner::of(&self.view)
            .catalog(&self.catalog)
            .values(&self.values)
    }

    pub(crate) fn refusal(&self, requests: &str) -> String {
        self.plan(requests).unwrap_err().to_string()
    }

    pub(crate) fn notes(&self, requests: &str, package: &str) -> Vec<String> {
        self.plan(requests)
            .unwrap()
            .plan()
            .steps
            .iter()
            .find(|step| step.package == package)
            .unwrap()
            .notes
            .clone()
    }

    /// Applies a plan to the view. Returns `ACTION NAME VERSION (CONSTRAINT)` in installation order.
    pub(crate) fn install(&mut self, requests: &str) -> Vec<String> {
        self.apply(&self.plan(requests).unwrap())
    }

    pub(crate) fn apply(&mut self, proposal: &Proposal) -> Vec<String> {
        let group = ApiGroup::default();
        let mut lines = Vec::new();
        for resolved in proposal.packages() {
            let name = &resolved.name;
            let step = proposal
                .plan()
                .steps
                .iter()
                .find(|step| step.package == *name)
                .unwrap();
            let package = self
                .view
                .packages
                .entry(name.clone())
                .or_insert_with(|| Package::new(&group, name, resolved.package.clone()));
            package.spec = resolved.package.clone();
            package
                .status
                .get_or_insert_default()
                .version
                .clone_from(&step.to);
            if let Some(Write::Create {
                dependency: Some(why),
                ..
            }) = &step.write
            {
                package
                    .annotations_mut()
                    .insert(keys::DEPENDENCY.into(), why.clone());
            }
            let mut source = PackageSource::new(&group, name, resolved.source.clone());
            source.labels_mut().extend(
                resolved
                    .repository
                    .clone()
                    .map(|name| (keys::REPOSITORY_LABEL.into(), name)),
            );
            self.view.sources.insert(name.clone(), source);
            lines.push(format!(
                "{} {name} {} ({})",
                step.action.as_str(),
                step.to,
                resolved.package.version
            ));
        }
        lines
    }
}

pub(crate) fn distribution() -> World {
    World::new([
        plain("lib@1.0.0"),
        plain("lib@1.1.0"),
        plain("lib@2.0.0"),
        plain("other@1.0.0"),
        requiring("distro@1.0.0", "lib", "^1"),
        requiring("distro@2.0.0", "lib", "^2"),
    ])
}
