//! Clones and upgrades of packages with pipelines, text, ignored files or no Kptfile.

use kubepkg_draft::{
    Error, Fetch, Files, Location, Merged, Strategy, SubpackageDir, Upgrade, Upstream,
    clone_subpackage, manifests, merge, omissions, render,
};
use proptest::prelude::*;
use serde_json::json;

use crate::{KPTFILE, config_map, data, package, text};

const LABELS: &str = "{image: set-labels, configMap: {team: shop}}";
const NAMESPACE: &str = "{image: set-namespace, configPath: package-context.yaml}";
const CONTEXT: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: kptfile.kpt.dev\n  annotations: {config.kubernetes.io/local-config: 'true'}\ndata: {name: example}\n";

/// The versions of an upstream, whose references are their indexes. It is cloned into `a/b`.
struct History(Vec<Files>);

impl Fetch for History {
    fn fetch(&self, at: &Location) -> Result<Upstream, Error> {
        let files = self.0[at.reference.parse::<usize>().unwrap()].clone();
        Ok(Upstream::new(files, at.clone().at(&at.reference)))
    }
}

impl History {
    fn rendered_in(&self, mutators: &str) -> Files {
        let (parent, first) = (
            package(&[("Kptfile", &kptfile(mutators))]),
            self.fetch(&Location::new("r", "", "0")),
        );
        render(&clone_subpackage(&parent, &directory(), &first.unwrap(), self).unwrap()).unwrap()
    }

    fn upgrade(&self, files: &Files, to: &str, strategy: Strategy) -> Merged {
        Upgrade::new(files, self)
            .subpackage(directory())
            .strategy(strategy)
            .to(Some(to))
            .unwrap()
    }
}

fn directory() -> SubpackageDir {
    "a/b".parse().unwrap()
}

fn kptfile(mutators: &str) -> String {
    format!("{KPTFILE}pipeline: {{mutators: [{mutators}]}}\n")
}

fn edit(files: &mut Files, path: &str, from: &str, to: &str) {
    files
        .insert(path, text(files, path).replace(from, to))
        .unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn upgrading_an_unedited_clone_equals_cloning_the_new_version(
        versions in prop::array::uniform2((prop::collection::btree_map("[a-c]", "[pq]", 1..4), prop::sample::select(&["", LABELS, NAMESPACE]))),
        parent in prop::sample::select(&["", LABELS, "{image: ensure-name-substring, configMap: {prepend: x-}}"]),
        strategy in prop::sample::select(Strategy::ALL),
    ) {
        let [old, new] = versions.map(|(maps, mutators)| {
            let maps: Vec<_> = maps.iter().map(|(name, value)| config_map(name, &format!("k: {value}"))).collect();
            package(&[("Kptfile", &kptfile(mutators)), ("package-context.yaml", CONTEXT), ("all.yaml", &maps.join("---\n"))])
        });
        let history = History(vec![old, new.clone()]);
        let merged = history.upgrade(&history.rendered_in(parent), "1", strategy);
        prop_assert_eq!(merged.conflicts, []);
        prop_assert_eq!(
            manifests(&render(&merged.files).unwrap()).unwrap(),
            manifests(&History(vec![new]).rendered_in(parent)).unwrap()
        );
    }
}

#[test]
fn edits_beside_rendered_values_stay_edits() {
    let all = ["plain", "edited", "noted"].map(|name| config_map(name, &format!("{name}: old")));
    let history = History(vec![
        package(&[("c.yaml", &all[..2].join("---\n")), ("n.yaml", &all[2])]),
        package(&[]),
    ]);
    let mut files = history.rendered_in(LABELS);
    edit(&mut files, "a/b/c.yaml", "edited: old", "edited: new");
    edit(&mut files, "a/b/n.yaml", "shop", "shop # why");
    assert_eq!(
        history.upgrade(&files, "0", Strategy::default()),
        files.clone().into()
    );
    let merged = history.upgrade(&files, "1", Strategy::default());
    assert_eq!(merged.conflicts.len(), 2);
    assert_eq!(
        Some(text(&merged.files, "a/b/c.yaml")),
        text(&files, "a/b/c.yaml").split("---\n").nth(1)
    );
    assert_eq!(
        text(&merged.files, "a/b/n.yaml"),
        text(&files, "a/b/n.yaml")
    );
}

#[test]
fn the_context_names_the_clone_and_survives_a_pipeline_that_cannot_run() {
    let version = |mutators| {
        package(&[
            ("Kptfile", &kptfile(mutators)),
            ("package-context.yaml", CONTEXT),
            ("c.yaml", &config_map("c", "")),
        ])
    };
    let history = History(vec![version(NAMESPACE), version("{image: unknown}")]);
    let merged = history.upgrade(&history.rendered_in(""), "1", Strategy::default());
    assert_eq!(
        data(&merged.files, "a/b/c.yaml")["metadata"]["namespace"],
        "a-b"
    );
}

#[test]
fn an_edit_follows_its_resource_into_a_namespace_of_a_plain_directory() {
    let versions = [
        ("c", "k: old"),
        ("c\n  namespace: ns", "k: old"),
        ("c\n  namespace: ns", "k: old, more: x"),
    ]
    .map(|(name, data)| {
        let mut files = Files::default();
        files.insert("c.yaml", config_map(name, data)).unwrap();
        files
    });
    let history = History(versions.into());
    let mut files = history.rendered_in("");
    edit(&mut files, "a/b/c.yaml", "old", "own");
    for to in ["1", "2"] {
        let merged = history.upgrade(&files, to, Strategy::default());
        assert_eq!(merged.conflicts, []);
        files = merged.files;
    }
    let expected = config_map("c\n  namespace: ns", "k: own, more: x");
    assert_eq!(
        text(&files, "a/b/c.yaml"),
        expected.replace("metadata:", "metadata: # kpt-merge: ns/c")
    );
}

#[test]
fn text_merges_by_line_unless_edits_overlap() {
    let version = |first: &str, last: &str| {
        let lines = format!("  {first}\n  same\n  {last}\n");
        package(&[
            ("notes", &lines),
            ("c.yaml", &format!("text: |\n{lines}")),
            (".krmignore", "t.yaml"),
            ("t.yaml", &format!("{{{{ if }}}}\n{lines}")),
        ])
    };
    let run = |local: &Files| merge(&version("a", "z"), &version("a", "new"), local, None).unwrap();
    let mut local = version("own", "z");
    assert_eq!(run(&local), version("own", "new").into());
    edit(&mut local, "notes", "\n", "\r\n");
    assert_eq!(
        text(&run(&local).files, "notes"),
        "  own\r\n  same\r\n  new\r\n"
    );
    assert_eq!(run(&version("a", "own")).conflicts.len(), 3);
}

#[test]
fn krmignore_follows_gitignore_and_omissions_are_reported() {
    let mut files = package(&[
        (
            ".krmignore",
            "\u{feff}samples/\r\n# c\r\n/top.yaml\r\n*.test.yaml\r\n!keep.test.yaml\r\n",
        ),
        ("samples/Kptfile", "invalid"),
        ("sub/Kptfile", KPTFILE),
        (
            "m.json",
            &json!({"apiVersion": "v1", "kind": "Secret"}).to_string(),
        ),
        ("typo.yaml", "apiversion: v1\nkind: Secret"),
        ("package-context.yaml", CONTEXT),
    ]);
    let (kept, ignored) = (
        ["d/top.yaml", "keep.test.yaml", "sub/a.test.yaml"],
        ["d/a.test.yaml", "d/samples/keep.test.yaml", "top.yaml"],
    );
    for path in [kept, ignored].concat() {
        files.insert(path, config_map("c", "")).unwrap();
    }
    let deployed = manifests(&render(&files).unwrap()).unwrap();
    assert_eq!(
        deployed.iter().map(|(path, _)| path).collect::<Vec<_>>(),
        kept
    );
    assert_eq!(
        omissions(&files),
        [
            &format!("left out, listed in .krmignore: {}:1", ignored.join(":1, ")),
            "left out, not an object with apiVersion and kind: typo.yaml:1",
            "left out, not named .yaml or .yml: m.json:1",
        ]
    );
}
