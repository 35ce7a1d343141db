//! Runs the recorded `kpt pkg update` cases: `conformance_draft SHARED_DIR`.
//!
//! A `match` case must give kpt's content, and a `report` case also a conflict. A `deviate` case must give the
//! result in `deviations.yaml`.

#![expect(clippy::print_stdout, reason = "a report")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use kubepkg_draft::{Error, Files, Location, Merged, Upstream, upgrade_subpackage, upgrade_to};
use serde::Deserialize;
use serde_json::{Value, json};

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct Deviation {
    error: Option<String>,
    conflicts: usize,
    edits: Vec<[String; 3]>,
    upstream: Vec<String>,
    moved: BTreeMap<String, String>,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Serves the repositories of a case from its directories.
fn fetch(directory: &Path, case: &Value, at: &Location) -> Result<Upstream, Error> {
    let name = at.repo.rsplit('/').next().unwrap_or_default();
    let versions: Vec<(&str, &str, String)> = match case["repos"][name].as_object() {
        Some(tags) => tags
            .iter()
            .map(|(tag, commit)| {
                (
                    tag.as_str(),
                    text(commit),
                    format!("repos/{name}/{tag}{}", at.directory),
                )
            })
            .collect(),
        None => ["base", "upstream"]
            .map(|side| {
                (
                    text(&case[side]["ref"]),
                    text(&case[side]["commit"]),
                    side.to_owned(),
                )
            })
            .into(),
    };
    let (_, commit, path) = versions
        .into_iter()
        .find(|(tag, commit, _)| {
            !commit.is_empty()
                && if at.commit.is_empty() {
                    *tag == at.reference
                } else {
                    *commit == at.commit
                }
        })
        .ok_or_else(|| Error::NoUpstream {
            location: at.to_string(),
            reason: "no such tag",
        })?;
    Ok(Upstream::new(
        Files::read(&directory.join(path))?,
        at.clone().at(commit),
    ))
}

fn upgrade(directory: &Path, case: &Value, local: &Files) -> Result<Merged, Error> {
    let strategy = case["strategy"].as_str().map(str::parse).transpose()?;
    let run = |files: &Files| {
        upgrade_to(
            files,
            case["upstream"]["ref"].as_str(),
            strategy,
            &|at: &Location| fetch(directory, case, at),
        )
    };
    match text(&case["updated"]) {
        "." => run(local),
        subpackage => upgrade_subpackage(local, &subpackage.parse()?, run),
    }
}

/// The documents of a YAML file without kpt's identity annotation, or the bytes of another file.
fn content(path: &str, data: Option<&[u8]>) -> Outcome<Value> {
    let Some(data) = data.filter(|_| {
        matches!(
            path.rsplit(['.', '/']).next(),
            Some("yaml" | "yml" | "Kptfile")
        )
    }) else {
        return Ok(json!(data));
    };
    let mut documents = Vec::new();
    for document in str::from_utf8(data)?.split("\n---") {
        let mut value = kubepkg_yaml::load(format!("{document}\n").as_bytes())?;
        if let Some(Value::Object(metadata)) = value.get_mut("metadata")
            && let Value::Object(annotations) = metadata.entry("annotations").or_insert(json!({}))
        {
            annotations.remove("internal.kpt.dev/upstream-identifier");
        }
        documents.extend(Some(value).filter(|value| !value.is_null()));
    }
    Ok(documents.into())
}

fn compare(actual: &Files, expected: &Files, exact: impl Fn(&str) -> bool) -> Outcome {
    for path in actual.differences(expected) {
        let [actual, expected] = [actual, expected].map(|files| files.get(path));
        if actual != expected && (exact(path) || content(path, actual)? != content(path, expected)?)
        {
            let [actual, expected] = [actual, expected]
                .map(|data| String::from_utf8_lossy(data.unwrap_or(b"(absent)\n")));
            return Err(format!("{path} is\n{actual}instead of\n{expected}").into());
        }
    }
    Ok(())
}

impl Deviation {
    fn check(&self, directory: &Path, case: &Value, local: &Files) -> Outcome {
        let merged = match (upgrade(directory, case, local), &self.error) {
            (Err(error), Some(wanted)) if format!("{error:?}").contains(wanted) => return Ok(()),
            (Ok(_), Some(wanted)) => return Err(format!("expected the error {wanted}").into()),
            (result, _) => result?,
        };
        let mut expected = Files::default();
        for (path, data) in local
            .iter()
            .filter(|(path, _)| !self.upstream.iter().any(|taken| taken == path))
        {
            let mut data = String::from_utf8(data.to_vec())?;
            if path == "Kptfile" {
                for field in ["ref", "commit"] {
                    let [old, new] = ["base", "upstream"]
                        .map(|side| format!("{field}: {}", text(&case[side][field])));
                    data = data.replace(&old, &new);
                }
                data = data.replace("resource-merge", text(&case["strategy"]));
            }
            for [_, from, to] in self.edits.iter().filter(|[file, ..]| file == path) {
                data.find(from)
                    .ok_or_else(|| format!("{path} does not contain {from:?}"))?;
                data = data.replacen(from, to, 1);
            }
            expected.insert(self.moved.get(path).map_or(path, String::as_str), data)?;
        }
        for path in &self.upstream {
            if let Ok(data) = fs::read(directory.join("upstream").join(path)) {
                expected.insert(path, data)?;
            }
        }
        compare(&merged.files, &expected, |path| {
            !self.upstream.iter().any(|taken| taken == path)
        })?;
        if merged.conflicts.len() == self.conflicts {
            Ok(())
        } else {
            Err(format!("conflicts: {:?}", merged.conflicts).into())
        }
    }
}

fn check(directory: &Path, case: &Value, deviation: Option<&Deviation>) -> Outcome {
    let local = Files::read(&directory.join("local"))?;
    let verdict = text(&case["proposal"]["verdict"]);
    if verdict == "deviate" || deviation.is_some() {
        return deviation
            .ok_or("no entry in deviations.yaml")?
            .check(directory, case, &local);
    }
    match (upgrade(directory, case, &local), text(&case["result"])) {
        (Err(_), "error") => Ok(()),
        (Ok(_), "error") => Err("expected an error".into()),
        (Ok(merged), _) if verdict == "report" && merged.conflicts.is_empty() => {
            Err("no conflict was reported".into())
        }
        (result, _) => compare(
            &result?.files,
            &Files::read(&directory.join("expected"))?,
            |_| false,
        ),
    }
}

fn main() -> Outcome<ExitCode> {
    let shared = PathBuf::from(
        env::args()
            .nth(1)
            .ok_or("usage: conformance_draft SHARED_DIR")?,
    );
    let deviations: BTreeMap<String, Deviation> =
        serde_json::from_value(kubepkg_yaml::load(include_bytes!("deviations.yaml"))?)?;
    let mut directories: Vec<_> = fs::read_dir(shared.join("spec/merge-cases"))?
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.is_dir())
        .collect();
    directories.sort();
    let mut passed: BTreeMap<String, usize> = BTreeMap::new();
    for directory in &directories {
        let case = kubepkg_yaml::load(&fs::read(directory.join("case.yaml"))?)?;
        let id = text(&case["id"]);
        match check(
            directory,
            &case,
            id.split('-')
                .next()
                .and_then(|number| deviations.get(number)),
        ) {
            Ok(()) => {
                *passed
                    .entry(text(&case["proposal"]["verdict"]).to_owned())
                    .or_default() += 1;
            }
            Err(error) => println!("FAIL {id}: {error}"),
        }
    }
    let total: usize = passed.values().sum();
    println!(
        "merge cases: {total} of {} give their verdict {passed:?}",
        directories.len()
    );
    Ok(ExitCode::from(u8::from(
        total == 0 || total != directories.len(),
    )))
}
