//! Merges the files of one package: matches resources across files, merges each, and reassembles the files.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};

use super::compare::{Merged, read_each};
use super::fields::DocumentMerge;
use super::schema::Definitions;
use crate::conflict::{Conflict, Side};
use crate::error::Error;
use crate::files::{Files, paths};
use crate::ignore::Ignored;
use crate::resource::{Identity, is_same, own_comments, streams};
use crate::yaml::{Document, Stream};

type Streams<'a> = BTreeMap<&'a str, Stream<'a>>;
/// One resource in each input.
type Versions<'a> = [Option<&'a Document<'a>>; 3];

/// A resource of the result.
struct Placed<'a> {
    text: Cow<'a, str>,
    /// The resource in upstream's and the local version of the same file.
    upstream: Option<&'a Document<'a>>,
    local: Option<&'a Document<'a>>,
}

pub(super) fn merge(trees: [&Files; 3], definitions: &Definitions) -> Result<Merged, Error> {
    let mut parsed = read_each(trees, |files| {
        streams(files).collect::<Result<Streams, _>>()
    })?;
    // A file that any side ignores is text on all sides.
    let ignored = trees.map(Ignored::of);
    for streams in &mut parsed {
        streams.retain(|path, _| !ignored.iter().any(|side| side.contains(path)));
    }
    let mut merged = Merged::default();
    let mut by_file: HashMap<&str, Vec<Placed>> = HashMap::new();
    for versions in match_resources(&parsed) {
        if let Some((path, text)) = merge_resource(versions, definitions, &mut merged.conflicts)? {
            let [_, upstream, local] =
                versions.map(|version| version.filter(|version| version.path == path));
            by_file.entry(path).or_default().push(Placed {
                text,
                upstream,
                local,
            });
        }
    }
    for path in paths(trees) {
        let streams = parsed.each_ref().map(|streams| streams.get(path));
        if streams[1..]
            .iter()
            .flatten()
            .all(|stream| stream.resources().next().is_none())
        {
            merged.whole_file(path, trees);
        } else {
            let resources = by_file.remove(path).unwrap_or_default();
            if let Some(data) = assemble(&resources, streams, trees.map(|tree| tree.get(path))) {
                merged.write(path, &data, trees);
                if merged.files.get(path) != trees[1].get(path) {
                    merged.conflicts.extend(comment_conflict(path, streams));
                }
            }
        }
    }
    Ok(merged)
}

/// Documents that hold only comments have no identity, so in an edited file the local ones stay.
fn comment_conflict(path: &str, streams: [Option<&Stream>; 3]) -> Option<Conflict> {
    let comments = streams.map(|stream| {
        let documents = stream?.documents.iter();
        let text: String = documents
            .filter(|document| document.value.is_null())
            .map(|document| &*document.text)
            .collect();
        let text = text.trim();
        (!text.is_empty()).then(|| serde_json::Value::from(text))
    });
    let is_unapplied = comments[1] != comments[0] && comments[1] != comments[2];
    is_unapplied.then(|| Conflict::new(path, comments, Side::Local).at("", "(comment)"))
}

/// Groups the resources by identity, and also by file where the identity is not unique in the package.
fn match_resources<'a>(parsed: &'a [Streams<'a>; 3]) -> Vec<Versions<'a>> {
    let identified = parsed.each_ref().map(|streams| {
        let documents = streams.values().flat_map(Stream::resources);
        documents
            .map(|document| (Identity::tracked(document), document))
            .collect::<Vec<_>>()
    });
    let mut ambiguous = HashSet::new();
    for resources in &identified {
        let mut seen = HashSet::new();
        let identities = resources.iter().map(|(identity, _)| identity);
        ambiguous
            .extend(identities.filter(|identity| !identity.is_named() || !seen.insert(*identity)));
    }
    let mut matched: Vec<Versions> = Vec::new();
    let mut positions = HashMap::new();
    for (side, resources) in identified.iter().enumerate().rev() {
        for (identity, document) in resources {
            let key = (
                identity,
                ambiguous.contains(identity).then_some(document.path),
            );
            let position = *positions.entry(key).or_insert_with(|| {
                matched.push([None; 3]);
                matched.len() - 1
            });
            matched[position][side] = Some(document);
        }
    }
    follow_namespaces(&mut matched);
    matched
}

/// Joins the versions of a resource whose namespace changed, if no other resource could be meant.
fn follow_namespaces(matched: &mut [Versions]) {
    let mut incomplete: HashMap<_, Vec<usize>> = HashMap::new();
    for (position, versions) in matched.iter().enumerate() {
        if versions.iter().any(Option::is_none)
            && let Some(&document) = versions.iter().flatten().next()
        {
            let identity = Identity {
                namespace: "",
                ..Identity::tracked(document)
            };
            if identity.is_named() {
                incomplete.entry(identity).or_default().push(position);
            }
        }
    }
    for positions in incomplete.into_values() {
        let sides = [0, 1, 2].map(|side| {
            positions
                .iter()
                .filter_map(|at| matched[*at][side])
                .collect::<Vec<_>>()
        });
        let namespaces: HashSet<_> = sides
            .iter()
            .flatten()
            .map(|document| Identity::tracked(document).namespace)
            .collect();
        if namespaces.len() > 1 && !sides[0].is_empty() && sides.iter().all(|side| side.len() < 2) {
            for at in &positions {
                matched[*at] = [None; 3];
            }
            matched[positions[0]] = sides.map(|side| side.first().copied());
        }
    }
}

/// The file and the text of the merged resource, unless it is deleted.
fn merge_resource<'a>(
    versions: Versions<'a>,
    definitions: &Definitions,
    conflicts: &mut Vec<Conflict>,
) -> Result<Option<(&'a str, Cow<'a, str>)>, Error> {
    let keep = |document: &'a Document<'a>| (document.path, Cow::from(&*document.text));
    let conflict = |about: &Document, field, values| {
        Conflict::new(about.path, values, Side::Local)
            .at(&Identity::of(&about.value).to_string(), field)
    };
    Ok(match versions {
        [base, Some(upstream), Some(local)] => {
            let base_path = base.map(|base| base.path);
            let path = if base_path == Some(local.path) {
                upstream.path
            } else {
                local.path
            };
            if path != upstream.path && base_path != Some(upstream.path) {
                conflicts.push(conflict(
                    local,
                    "(file)",
                    versions.map(|version| Some(version?.path.into())),
                ));
            }
            let merge = DocumentMerge {
                definitions,
                path,
                base,
                upstream,
                local,
            };
            Some((path, merge.run(conflicts, |_, _| {})?.into()))
        }
        [None, upstream, local] => upstream.or(local).map(keep),
        // One side deleted it. If the other changed it, the local state stays.
        [Some(base), upstream, local] => upstream
            .or(local)
            .filter(|other| !is_same(base, other))
            .and_then(|changed| {
                conflicts.push(conflict(
                    changed,
                    "",
                    versions.map(|version| Some(version?.value.clone())),
                ));
                local.map(keep)
            }),
    })
}

/// The content of a file that holds `resources`, unless the file is deleted.
fn assemble<'a>(
    resources: &[Placed],
    streams: [Option<&Stream>; 3],
    [base, upstream, local]: [Option<&'a [u8]>; 3],
) -> Option<Cow<'a, [u8]>> {
    let count = |stream: Option<&Stream>| stream.map_or(0, |stream| stream.resources().count());
    let is_upstream = |placed: &Placed| {
        placed
            .upstream
            .is_some_and(|document| document.text == placed.text)
    };
    if local == base && resources.len() == count(streams[1]) && resources.iter().all(is_upstream) {
        return upstream.map(Cow::from);
    }
    // A new resource goes before its next upstream neighbour that the local file has, or else to the end.
    let mut by_upstream_line: Vec<_> = resources
        .iter()
        .filter_map(|placed| Some((placed.upstream?.line, placed)))
        .collect();
    by_upstream_line.sort_by_key(|(line, _)| *line);
    let mut parts = BTreeMap::new();
    let mut neighbour = usize::MAX;
    for (line, placed) in by_upstream_line.into_iter().rev() {
        match placed.local {
            Some(local) => neighbour = local.line,
            None => drop(parts.insert((neighbour, line), (None, &*placed.text))),
        }
    }
    let existing = resources
        .iter()
        .filter_map(|placed| Some((placed.local?, &*placed.text)));
    let empty = streams[2]
        .into_iter()
        .flat_map(|stream| &stream.documents)
        .filter(|document| document.value.is_null());
    for (document, text) in existing.chain(empty.map(|document| (document, &*document.text))) {
        parts.insert((document.line, usize::MAX), (Some(document), text));
    }
    let text = streams[2].or(streams[1])?.join(parts.into_values());
    let has_notes =
        || !own_comments(&text, &[&String::from_utf8_lossy(base.unwrap_or_default())]).is_empty();
    let was_empty = local.is_some() && count(streams[2]) == 0;
    (!resources.is_empty() || was_empty || has_notes()).then(|| text.into_bytes().into())
}
