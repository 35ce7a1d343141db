//! Separates what people wrote from what pipelines rendered in place.
//!
//! The base is rendered with the local pipelines. A local value that equals the result is not an edit.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use crate::error::Error;
use crate::files::Files;
use crate::function::Functions;
use crate::kptfile::is_kptfile;
use crate::package::CONTEXT_FILE;
use crate::render::{config_paths, has_mutators};
use crate::resource::{Identity, own_comments, streams};
use crate::subpackage::SubpackageDir;
use crate::yaml::{Document, Stream, align};

/// The pipelines that reach a package or one of its subpackages. Methods take and return the files of that part.
pub(crate) struct Pipelines<'a> {
    pub package: &'a Files,
    pub directory: Option<SubpackageDir>,
    pub functions: Functions,
}

impl Pipelines<'_> {
    /// `local` without the values that the pipelines are found to have written.
    pub(crate) fn undo(&self, [base, upstream, local]: [&Files; 3]) -> Files {
        let mut authored = local.clone();
        if !has_mutators(self.package) {
            return authored;
        }
        let configs = config_paths(local).unwrap_or_default();
        let is_input =
            |path: &str| is_kptfile(path) || path.ends_with(CONTEXT_FILE) || configs.contains(path);
        // A function may also read an edited resource, so the second round resets only what upstream changed.
        let mut previous = local.clone();
        for other in [local, upstream] {
            let mut before = local.clone();
            for path in base.differences(other).filter(|path| !is_input(path)) {
                before.set(path, base.0.get(path).or(local.0.get(path)));
            }
            if before != previous
                && before != *local
                && let Ok(undone) = self
                    .mutate(&before)
                    .and_then(|after| undo_files(&before, &after, &authored))
            {
                authored = undone;
            }
            previous = before;
        }
        authored
    }

    /// Renders `merged`. A file that neither the merge nor the pipelines changed keeps its local text.
    pub(crate) fn redo(
        &self,
        merged: &Files,
        authored: &Files,
        local: &Files,
    ) -> Result<Files, Error> {
        let mut rendered = self.mutate(merged)?;
        for path in authored
            .differences(local)
            .filter(|path| merged.0.get(*path) == authored.0.get(*path))
        {
            let values = |files: &Files| {
                let stream = Stream::parse(path, files.get(path)?).ok()?;
                Some(
                    stream
                        .resources()
                        .map(|document| document.value.clone())
                        .collect::<Vec<_>>(),
                )
            };
            if values(&rendered) == values(local) {
                rendered.set(path, local.0.get(path));
            }
        }
        Ok(rendered)
    }

    fn mutate(&self, part: &Files) -> Result<Files, Error> {
        let Some(directory) = &self.directory else {
            return self.functions.mutate(part);
        };
        let mut whole = self.package.clone();
        whole.replace(directory.as_str(), part.clone());
        Ok(self.functions.mutate(&whole)?.below(directory.as_str()))
    }
}

/// Reverts in `local` what changed from `before` to `after`.
fn undo_files(before: &Files, after: &Files, local: &Files) -> Result<Files, Error> {
    let mut authored = local.clone();
    let parse = |files| streams(files).collect::<Result<BTreeMap<_, _>, _>>();
    let (old, new, own) = (parse(before)?, parse(after)?, parse(local)?);
    for path in before.differences(after).filter(|path| !is_kptfile(path)) {
        if after.get(path) == local.get(path) {
            match before.get(path) {
                Some(data) => authored.put(path, data),
                None => authored.set(path, None),
            }
        } else if let [Some(old), Some(new), Some(own)] =
            [&old, &new, &own].map(|side| side.get(path))
        {
            let [old, new] = [old, new].map(|stream| {
                let documents = stream.resources();
                documents
                    .map(|document| (Identity::tracked(document), document))
                    .collect::<BTreeMap<_, _>>()
            });
            let mut texts = Vec::new();
            for document in &own.documents {
                let identity = Identity::tracked(document);
                let text = match (old.get(&identity), new.get(&identity)) {
                    (Some(old), Some(new)) => undo_document(old, new, document)?,
                    _ => document.text.to_string(),
                };
                texts.push((Some(document), text));
            }
            authored.put(path, own.join(texts));
        }
    }
    Ok(authored)
}

fn undo_document(before: &Document, after: &Document, local: &Document) -> Result<String, Error> {
    let value =
        undo_value([before, after, local].map(|side| Some(&side.value))).unwrap_or_default();
    if value != local.value
        && value == before.value
        && own_comments(&local.text, &[&before.text]).is_empty()
        && own_comments(&after.text, &[&local.text]).is_empty()
    {
        return Ok(before.text.to_string());
    }
    // A comment on a rendered field is an edit, and needs its field.
    let text = local.rewrite(&value)?;
    let keeps_comments = own_comments(&local.text, &[&text]).is_empty();
    Ok(if keeps_comments {
        text
    } else {
        local.text.to_string()
    })
}

fn undo_value(values @ [before, after, local]: [Option<&Value>; 3]) -> Option<Value> {
    use Value::{Array, Null, Object};
    match values {
        _ if before == after => local.cloned(),
        _ if local == after => before.cloned(),
        [
            None | Some(Null | Object(_)),
            Some(Object(_)),
            Some(Object(_)),
        ] => {
            let maps = values
                .iter()
                .flatten()
                .filter_map(|value| value.as_object());
            let keys: BTreeSet<_> = maps.flat_map(Map::keys).collect();
            let undo = |key: &String| {
                Some((
                    key.clone(),
                    undo_value(values.map(|value| value?.get(key)))?,
                ))
            };
            Some(keys.into_iter().filter_map(undo).collect())
        }
        [Some(Array(before)), Some(Array(after)), Some(Array(local))] => {
            let origins = align(after, before);
            let undo = |(item, rendered): (&Value, Option<usize>)| match rendered
                .map(|at| (origins[at], &after[at]))
            {
                Some((Some(origin), rendered)) => {
                    undo_value([&before[origin], rendered, item].map(Some))
                }
                Some((None, rendered)) if rendered == item => None,
                _ => Some(item.clone()),
            };
            // An item that a function removed has no known place to return to.
            if origins.iter().flatten().count() < before.len() {
                return Some(local.clone().into());
            }
            Some(
                local
                    .iter()
                    .zip(align(local, after))
                    .filter_map(undo)
                    .collect(),
            )
        }
        _ => local.cloned(),
    }
}
