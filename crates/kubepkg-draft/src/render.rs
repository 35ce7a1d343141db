//! Runs the pipelines of a package and its subpackages.

mod call;
mod exchange;
mod image;
mod metadata;
mod names;
mod replacements;
mod setters;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::error::Error;
use crate::files::Files;
use crate::function::{Function, Functions, short_name};
use crate::kptfile::{Kptfile, is_kptfile, kptfiles};
use crate::merge::validate;
use crate::resource::{items, streams, text};
use crate::yaml::Stream;
use call::{Call, Item, Outcome};
pub(crate) use call::{LOCAL_CONFIG, PACKAGE_CONTEXT, is_local_config, is_resource};

type BuiltIn = fn(&mut Call) -> Outcome;

const FUNCTIONS: [(&str, BuiltIn); 8] = [
    ("apply-replacements", replacements::apply),
    ("apply-setters", setters::apply),
    ("ensure-name-substring", names::ensure_substring),
    ("remove-local-config-resources", remove_local_config),
    ("set-annotations", metadata::set_annotations),
    ("set-image", image::set),
    ("set-labels", metadata::set_labels),
    ("set-namespace", names::set_namespace),
];

/// [`Functions::render`] with the built-in functions.
///
/// # Errors
/// A file is invalid, or a function is not built in or fails.
pub fn render(files: &Files) -> Result<Files, Error> {
    Functions::default().render(files)
}

enum Runner<'a> {
    BuiltIn(BuiltIn),
    Added(&'a dyn Function),
}

impl Functions {
    /// Runs every pipeline, subpackages first. A package's functions also see the resources of its subpackages.
    ///
    /// # Errors
    /// A file is invalid, or a function is unknown or fails.
    pub fn render(&self, files: &Files) -> Result<Files, Error> {
        self.run(files, &steps(files)?)
    }

    /// Like [`Self::render`], without the validators.
    pub(crate) fn mutate(&self, files: &Files) -> Result<Files, Error> {
        let mut steps = steps(files)?;
        steps.retain(|step| step.mutates);
        self.run(files, &steps)
    }

    fn run(&self, files: &Files, steps: &[Step]) -> Result<Files, Error> {
        let kptfiles = kptfiles(files).map(|(path, data)| Ok((path, Stream::parse(path, data)?)));
        let streams = streams(files)
            .chain(kptfiles)
            .collect::<Result<BTreeMap<_, _>, _>>()?;
        let runners: Option<Vec<_>> = steps.iter().map(|step| self.runner(step)).collect();
        let runners = runners.ok_or_else(|| self.unsupported(steps))?;
        let configs: BTreeSet<String> = steps.iter().filter_map(Step::config_path).collect();
        let documents = streams.values().flat_map(|stream| &stream.documents);
        let mut items: Vec<Item> = documents
            .map(|document| Item {
                path: document.path.to_owned(),
                document: Some(document),
                value: document.value.clone(),
                is_config: configs.contains(document.path),
            })
            .collect();
        for (step, runner) in steps.iter().zip(&runners) {
            if step.mutates {
                step.run(runner, &mut items)?;
            } else {
                step.run(runner, &mut items.clone())?;
            }
        }
        let mut rendered = files.clone();
        items.retain(|item| item.document.is_some() || !item.value.is_null());
        items.sort_by(|a, b| a.path.cmp(&b.path));
        for items in items.chunk_by(|a, b| a.path == b.path) {
            let path = items[0].path.as_str();
            match streams.get(path) {
                Some(_) if items.iter().all(|item| item.unchanged().is_some()) => {}
                None if files.get(path).is_some() => {
                    return Err(Error::file(
                        path,
                        "a function cannot write to an ignored file",
                    ));
                }
                stream => write(
                    &mut rendered,
                    path,
                    stream.unwrap_or(&Stream::default()),
                    items,
                )?,
            }
        }
        if rendered != *files {
            validate(&rendered).map_err(Error::input("rendered"))?;
        }
        Ok(rendered)
    }

    fn runner(&self, step: &Step) -> Option<Runner<'_>> {
        if step.function.get("exec").is_some() {
            return None;
        }
        let built_in = FUNCTIONS
            .iter()
            .find(|(name, _)| *name == short_name(step.name()));
        self.find(step.name())
            .map(Runner::Added)
            .or(built_in.map(|(_, run)| Runner::BuiltIn(*run)))
    }

    /// Names every function that the first such Kptfile lacks.
    fn unsupported(&self, steps: &[Step]) -> Error {
        let missing = || steps.iter().filter(|step| self.runner(step).is_none());
        let path = missing().next().map_or("", |step| step.kptfile);
        let list = |names: BTreeSet<&str>| Vec::from_iter(names).join(", ");
        Error::UnsupportedFunction {
            path: path.to_owned(),
            function: list(
                missing()
                    .filter(|step| step.kptfile == path)
                    .map(Step::name)
                    .collect(),
            ),
            supported: list(
                self.added()
                    .chain(FUNCTIONS.map(|(name, _)| name))
                    .collect(),
            ),
        }
    }
}

fn steps(files: &Files) -> Result<Vec<Step<'_>>, Error> {
    let root = Kptfile::required(files)?;
    let mut packages = Kptfile::all(files)?;
    packages.sort_by_key(|(directory, _)| *directory);
    if root.value()["metadata"]["annotations"]["kpt.dev/bfs-rendering"] != "true" {
        packages.reverse();
    }
    Ok(packages
        .iter()
        .flat_map(|(_, kptfile)| Step::all(kptfile))
        .collect())
}

pub(crate) fn has_mutators(files: &Files) -> bool {
    steps(files).is_ok_and(|steps| steps.iter().any(|step| step.mutates))
}

/// The files that configure a function.
pub(crate) fn config_paths(files: &Files) -> Result<BTreeSet<String>, Error> {
    Ok(steps(files)?.iter().filter_map(Step::config_path).collect())
}

fn write(files: &mut Files, path: &str, stream: &Stream, items: &[Item]) -> Result<(), Error> {
    if items.iter().all(|item| item.value.is_null()) {
        files.set(path, None);
        return Ok(());
    }
    let kept = items
        .iter()
        .filter(|item| !item.value.is_null() || item.unchanged().is_some());
    let texts = kept.map(|item| {
        let text = match item.document {
            Some(document) => document.rewrite(&item.value)?,
            None => kubepkg_yaml::to_yaml(&item.value)
                .map_err(|error| Error::file(path, error.to_string()))?,
        };
        Ok((item.document, text))
    });
    files.put(path, stream.join(texts.collect::<Result<Vec<_>, Error>>()?));
    Ok(())
}

/// One entry of a pipeline.
struct Step<'a> {
    kptfile: &'a str,
    function: Value,
    mutates: bool,
}

impl<'a> Step<'a> {
    fn all(kptfile: &Kptfile<'a>) -> Vec<Self> {
        let value = kptfile.document().spelled();
        let steps = [("mutators", true), ("validators", false)]
            .into_iter()
            .flat_map(|(list, mutates)| {
                items(&value["pipeline"][list])
                    .iter()
                    .map(move |function| Self {
                        kptfile: kptfile.document().path,
                        function: function.clone(),
                        mutates,
                    })
            });
        steps.collect()
    }

    /// The directory of the package, with a final slash unless it is the root.
    fn prefix(&self) -> &str {
        self.kptfile.trim_end_matches(|c| c != '/')
    }

    fn config_path(&self) -> Option<String> {
        Some(
            [
                self.prefix(),
                self.function["configPath"]
                    .as_str()?
                    .trim_start_matches("./"),
            ]
            .concat(),
        )
    }

    fn name(&self) -> &str {
        text(self.function.get("exec").unwrap_or(&self.function["image"]))
    }

    /// Built-in functions and ConfigMaps get numbers and booleans as the text that was typed.
    fn config(&self, runner: &Runner, items: &[Item]) -> Result<Value, String> {
        let inline = &self.function["configMap"];
        let Some(path) = self.config_path() else {
            return Ok(json!({
                "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "function-input" }, "data": inline,
            }));
        };
        let mut found = items
            .iter()
            .filter(|item| item.path == path && !item.value.is_null());
        match (found.next(), found.next()) {
            _ if !inline.is_null() => Err("set only one of configMap and configPath".to_owned()),
            (Some(item), None)
                if matches!(runner, Runner::BuiltIn(_)) || item.value["kind"] == "ConfigMap" =>
            {
                Ok(item.spelled())
            }
            (Some(item), None) => Ok(item.value.clone()),
            _ => Err(format!(
                "configPath {path} must be a YAML file of the package with one resource"
            )),
        }
    }

    fn selects(&self, item: &Item) -> bool {
        let [selectors, exclusions] =
            ["selectors", "exclude"].map(|list| items(&self.function[list]));
        is_resource(&item.value)
            && item.path.starts_with(self.prefix())
            && (selectors.is_empty()
                || selectors
                    .iter()
                    .any(|selector| matches(selector, &item.value)))
            && !exclusions
                .iter()
                .any(|selector| matches(selector, &item.value))
    }

    fn run(&self, runner: &Runner, items: &mut Vec<Item>) -> Result<(), Error> {
        let outcome = self.config(runner, items).and_then(|config| {
            let selected = items.iter_mut().filter(|item| self.selects(item));
            let (kptfiles, resources) = selected.partition(|item| is_kptfile(&item.path));
            let mut call = Call {
                config,
                items: resources,
                kptfiles,
            };
            match runner {
                Runner::BuiltIn(run) => run(&mut call),
                Runner::Added(function) => {
                    exchange::run(*function, call, self.prefix()).map(|new| items.extend(new))
                }
            }
        });
        outcome.map_err(|reason| Error::Function {
            path: self.kptfile.to_owned(),
            function: self.name().to_owned(),
            reason,
        })
    }
}

fn matches(selector: &Value, resource: &Value) -> bool {
    selector
        .as_object()
        .into_iter()
        .flatten()
        .all(|(field, wanted)| match (field.as_str(), wanted) {
            ("apiVersion" | "kind", _) => resource[field] == *wanted,
            (_, Value::Object(pairs)) => pairs
                .iter()
                .all(|(key, value)| resource["metadata"][field][key] == *value),
            _ => resource["metadata"][field] == *wanted,
        })
}

/// The configuration of a function stays, so that the package can be rendered again.
fn remove_local_config(call: &mut Call) -> Outcome {
    call.settings("", &[])?;
    for item in call
        .items
        .iter_mut()
        .filter(|item| is_local_config(&item.value) && !item.is_config)
    {
        item.value = Value::Null;
    }
    Ok(())
}
