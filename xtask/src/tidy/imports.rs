//! Rules about which modules of a crate use which: nothing uses `compat`, and the controller has no cycles.
//!
//! It reads the paths in formatted source text. Unit tests are left out, and a re-export is not a use.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::Path;

use crate::run::{Result, file};

/// Crates whose modules must not use each other in cycles.
const ACYCLIC: &[&str] = &["kubepkg-controller"];
/// The longest chain of re-exports that is followed.
const MAX_HOPS: usize = 8;

/// A path below the crate's root.
type Name<'a> = Vec<&'a str>;

#[derive(Default)]
struct Module<'a> {
    uses: Vec<Name<'a>>,
    re_exports: Vec<Name<'a>>,
}

pub(super) fn check(root: &Path) -> Result<Vec<String>> {
    let mut offences = Vec::new();
    for (name, directory) in super::crates(root)? {
        let source = directory.join("src");
        let mut files = Vec::new();
        for path in super::files(&source)? {
            let relative = path
                .strip_prefix(&source)
                .unwrap_or(&path)
                .to_string_lossy();
            if let Some(stem) = relative.strip_suffix(".rs") {
                files.push((
                    stem.to_owned(),
                    fs::read_to_string(&path).map_err(file("read", &path))?,
                ));
            }
        }
        let found = violations(&files, ACYCLIC.contains(&name.as_str()));
        offences.extend(found.iter().map(|offence| format!("{name}: {offence}")));
    }
    Ok(offences)
}

fn violations(files: &[(String, String)], acyclic: bool) -> BTreeSet<String> {
    let mut modules = BTreeMap::new();
    for (stem, text) in files {
        let name: Name<'_> = stem
            .split('/')
            .filter(|part| !["lib", "mod"].contains(part))
            .collect();
        modules.insert(name.clone(), read(&name, text));
    }
    let mut offences = BTreeSet::new();
    let mut graph = BTreeMap::new();
    for (name, module) in modules.iter().filter(|(name, _)| !name.contains(&"compat")) {
        let shown = name.join("::");
        for path in module.uses.iter().filter(|path| path.contains(&"compat")) {
            offences.insert(format!(
                "crate::{shown} uses {}; only `pub use` may name a compat module",
                path.join("::")
            ));
        }
        let used = module
            .uses
            .iter()
            .map(|path| owner(&modules, path).join("::"));
        graph.insert(
            shown.clone(),
            used.filter(|other| *other != shown).collect(),
        );
    }
    if acyclic {
        let cycles = graph.keys().filter_map(|start| cycle(&graph, start));
        offences.extend(cycles.map(|cycle| {
            format!("module cycle {cycle}; move what they share into a module below them")
        }));
    }
    offences
}

/// The module that defines an item.
fn owner<'a>(modules: &BTreeMap<Name<'a>, Module<'a>>, path: &Name<'a>) -> Name<'a> {
    let (mut path, mut found) = (path, Name::new());
    for _ in 0..MAX_HOPS {
        let Some((name, module)) = modules.iter().rfind(|(name, _)| path.starts_with(name)) else {
            break;
        };
        found.clone_from(name);
        let Some(next) = module
            .re_exports
            .iter()
            .find(|next| next.last() == path.get(name.len()))
        else {
            break;
        };
        path = next;
    }
    found
}

/// The shortest cycle whose alphabetically first module is `start`.
fn cycle(graph: &BTreeMap<String, BTreeSet<String>>, start: &String) -> Option<String> {
    let mut queue = VecDeque::from([(start, start.clone())]);
    let mut seen = BTreeSet::new();
    while let Some((module, trail)) = queue.pop_front() {
        for next in graph.get(module).into_iter().flatten() {
            let trail = format!("{trail} -> {next}");
            if next == start {
                return Some(trail);
            }
            if next > start && seen.insert(next) {
                queue.push_back((next, trail));
            }
        }
    }
    None
}

fn read<'a>(name: &Name<'a>, text: &'a str) -> Module<'a> {
    let code = text.split("\nmod tests {").next().unwrap_or(text);
    let lines = code
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    let words: Vec<&str> = lines.flat_map(words).collect();
    let mut module = Module::default();
    let mut rest = words.as_slice();
    loop {
        rest = match rest {
            ["pub", "use", tree @ ..] => paths(tree, name.clone(), &mut module.re_exports),
            ["(", "in", tree @ ..] => paths(tree, Name::new(), &mut Vec::new()),
            [")", "use", tree @ ..]
                if !tree
                    .iter()
                    .take_while(|word| **word != ";")
                    .any(|word| *word == "compat") =>
            {
                paths(tree, name.clone(), &mut module.re_exports)
            }
            [_, "::", ..] => paths(rest, name.clone(), &mut module.uses),
            [_, tail @ ..] => tail,
            [] => return module,
        };
    }
}

/// Identifiers, `::` and single punctuation characters.
fn words(mut line: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        line = line.trim_start();
        let least = if line.starts_with("::") {
            2
        } else {
            line.chars().next()?.len_utf8()
        };
        let end = line
            .find(|c: char| !c.is_alphanumeric() && c != '_')
            .unwrap_or(line.len());
        let (word, rest) = line.split_at(end.max(least));
        line = rest;
        Some(word)
    })
}

/// Expands one path or `use` tree, and returns the words after it. A foreign path ends up below the module itself.
fn paths<'a, 'w>(
    words: &'w [&'a str],
    mut prefix: Name<'a>,
    found: &mut Vec<Name<'a>>,
) -> &'w [&'a str] {
    let Some((&first, mut rest)) = words.split_first() else {
        return words;
    };
    match first {
        "{" => loop {
            rest = match rest {
                [] => return rest,
                ["}", tail @ ..] => return tail,
                [",", tail @ ..] | ["as", _, tail @ ..] => tail,
                _ => paths(rest, prefix.clone(), found),
            };
        },
        "crate" => prefix.clear(),
        "super" => prefix.truncate(prefix.len().saturating_sub(1)),
        "self" => {}
        _ => prefix.push(first),
    }
    if let ["::", tail @ ..] = rest {
        return paths(tail, prefix, found);
    }
    found.push(prefix);
    rest
}

#[cfg(test)]
mod tests {
    fn violations(files: &[(&str, &str)]) -> Vec<String> {
        let files: Vec<_> = files
            .iter()
            .map(|&(stem, text)| (stem.into(), text.into()))
            .collect();
        let found = super::violations(&files, true);
        found
            .iter()
            .map(|text| text.split(';').next().unwrap().into())
            .collect()
    }

    #[test]
    fn only_public_re_exports_name_compat() {
        let found = violations(&[
            ("lib", "mod compat; pub use compat::{Old, plan};"),
            ("compat/plan", "use crate::compat::Old;"),
            ("a", "use crate::{b::New, compat::{Old as O}};"),
            (
                "b",
                "/// Replaces [`crate::compat::Old`].\nfn f() { super::compat::run() }",
            ),
            ("c", "pub(crate) use crate::compat::Old;"),
        ]);
        assert_eq!(
            found,
            [
                "crate::a uses compat::Old",
                "crate::b uses compat::run",
                "crate::c uses compat::Old"
            ]
        );
    }

    #[test]
    fn a_cycle_is_found_through_a_re_export_but_not_through_tests() {
        let with = |text| {
            violations(&[
                ("p", "pub use a::A;"),
                ("p/a", "use super::b;"),
                ("p/b", text),
            ])
        };
        assert_eq!(
            with("use crate::p::A;"),
            ["module cycle p::a -> p::b -> p::a"]
        );
        assert_eq!(
            with("#[cfg(test)]\nmod tests { use crate::p::A; }"),
            [""; 0]
        );
    }
}
