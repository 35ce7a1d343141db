//! Clusters and repositories for tests.

use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_api::{PackageSourceSpec, keys};
use kubepkg_repo::{Accepted, Admission, Catalog, Index, IndexBuilder};
use serde_json::{Value, from_value, json};

use crate::{Hold, Provenance, Record, Snapshot, Source, Supply, Terms};

/// `"app 1.0.0 lib@^1 cni? +sql !rival"`: a name, a version, requirements on packages (`@`) and capabilities (`?`),
/// provided capabilities (`+`) and conflicts (`!`). `unsafe` and `meta` mean what they say.
pub(crate) fn spec(text: &str) -> (String, PackageSourceSpec) {
    let words: Vec<_> = text.split(' ').collect();
    let marked = |mark| {
        words
            .iter()
            .filter_map(move |word| word.strip_prefix(mark))
            .collect::<Vec<_>>()
    };
    let requires = words.iter().filter_map(|word| match word.split_once('@') {
        Some((package, version)) => Some(json!({ "package": package, "version": version })),
        None => Some(json!({ "capability": word.strip_suffix('?')? })),
    });
    let component = json!({ "name": "main", "path": "main", "install": { "namespace": "n" } });
    let components = Vec::from_iter((!words.contains(&"meta")).then_some(component));
    let variant = json!({ "name": "default", "requires": requires.collect::<Vec<_>>(), "components": components });
    let spec = json!({
        "version": words[1], "provides": marked('+'), "conflicts": marked('!'), "variants": [variant],
        "rollback": { "safe": !words.contains(&"unsafe") },
        "sourceRef": { "kind": "OCIArtifact", "url": format!("oci://example.org/tree@sha256:{}", "0".repeat(64)) },
    });
    (words[0].to_owned(), from_value(spec).unwrap())
}

pub(crate) fn catalog(repositories: &[(&str, i32, &[&str])]) -> Catalog {
    let accepted = repositories.iter().map(|(repository, priority, releases)| {
        let mut builder = IndexBuilder::default();
        for (name, spec) in releases.iter().map(|text| spec(text)) {
            builder
                .insert(
                    "test",
                    from_value(json!({ "metadata": { "name": name }, "spec": spec })).unwrap(),
                )
                .unwrap();
        }
        let text = builder.build(jiff::Timestamp::UNIX_EPOCH, None).unwrap();
        Accepted::trusted(
            repository,
            *priority,
            Index::parse(text.as_bytes()).unwrap(),
        )
    });
    Catalog::new(accepted, Admission::default())
}

impl Snapshot {
    /// A cluster that runs these sources from the repository `main`, each with a constraint.
    pub(crate) fn running_all(packages: &[(&str, &str)]) -> Self {
        let mut view = Self::default();
        for (text, constraint) in packages {
            view.apply(text, constraint, "Applied");
        }
        view
    }

    pub(crate) fn annotate(&mut self, name: &str, key: &str, value: &str) {
        let annotations = &mut self.packages.get_mut(name).unwrap().metadata.annotations;
        annotations
            .get_or_insert_default()
            .insert(key.to_owned(), value.to_owned());
    }

    /// Requests and selects a source, and records a revision of it in this phase.
    pub(crate) fn apply(&mut self, text: &str, constraint: &str, phase: &str) {
        let (name, spec) = spec(text);
        let ready = json!({ "type": "Ready", "status": "True", "reason": "ReconciliationSucceeded", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z" });
        let new = json!({ "metadata": { "name": name, "uid": name }, "status": { "conditions": [ready] } });
        let package: &mut Package = self
            .packages
            .entry(name.clone())
            .or_insert_with(|| from_value(new).unwrap());
        constraint.clone_into(&mut package.spec.version);
        let terms = Terms::of(&package.spec);
        let metadata = json!({ "name": name, "labels": { keys::REPOSITORY_LABEL: "main" } });
        let unmarked: PackageSource =
            from_value(json!({ "metadata": metadata, "spec": spec })).unwrap();
        let mut source = unmarked.clone();
        Supply::new(self, Some(&catalog(&[("main", 10, &[])])), &[]).mark(
            &mut source,
            Source::of(&unmarked),
            &terms,
            None,
        );
        let mut provenance = Provenance {
            repository: "main".to_owned(),
            digest: Source::of(&source).digest(),
            terms,
            ..Provenance::default()
        };
        let variant = &spec.variants[0];
        for need in variant
            .requires
            .iter()
            .filter(|_| variant.components.is_empty())
        {
            let terms = Terms::of(&self.packages[&need.package].spec);
            provenance.members.insert(
                need.package.clone(),
                self.running(&need.package).unwrap().as_member(terms),
            );
        }
        let mut annotations = Record::annotations(&spec, "default", &provenance);
        annotations.retain(|_, value| value.is_some());
        let owner =
            json!({ "apiVersion": "kubepkg.dev/v1", "kind": "Package", "name": name, "uid": name });
        let components: Vec<Value> = variant
            .components
            .iter()
            .map(|c| json!({ "name": c.name, "releaseName": name, "namespace": "n" }))
            .collect();
        let revision = json!({
            "metadata": { "annotations": annotations, "ownerReferences": [owner] },
            "spec": {
                "package": name, "revision": self.history(&name).count() + 1, "version": spec.version, "variant": "default",
                "rollbackSafe": spec.rollback_safe(), "components": components,
            },
            "status": { "phase": phase },
        });
        self.insert_revision(&from_value(revision).unwrap());
        self.sources.insert(name, source);
    }

    /// Records a rollback to a revision: on request with a hold, else automatically.
    pub(crate) fn restore(&mut self, name: &str, revision: u64, hold: Option<Hold>) {
        let all = self.revisions.get_mut(name).unwrap();
        all.push(Record {
            number: all.len() as u64 + 1,
            restored_from: Some(revision),
            requested: hold.is_some(),
            hold,
            ..all.iter().find(|r| r.number == revision).unwrap().clone()
        });
    }

    pub(crate) fn hold_now(&self, name: &str) -> Hold {
        Hold::of(&self.packages[name], None)
    }
}
