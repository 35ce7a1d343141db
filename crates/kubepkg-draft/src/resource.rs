//! What identifies a resource across versions, and whether the user has edited it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::Value;

use crate::error::Error;
use crate::files::Files;
use crate::ignore::Ignored;
use crate::yaml::{Block, Document, Stream, comments, is_yaml};

/// Starts the comment on `metadata` that keeps a resource's upstream name through local renames.
const IDENTITY_COMMENT: &str = "# kpt-merge:";
/// kpt adds this annotation when it fetches a package. It is not an edit.
const IDENTITY_ANNOTATION: &str = "internal.kpt.dev/upstream-identifier";

/// The string, or `""` for any other value.
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The items, or none for any other value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// An image reference without its tag and digest.
pub(crate) fn image_name(image: &str) -> &str {
    kubepkg_syntax::ImageRef::split(image).name
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Identity<'a> {
    pub(crate) group: &'a str,
    pub(crate) kind: &'a str,
    pub(crate) namespace: &'a str,
    pub(crate) name: Cow<'a, str>,
}

impl<'a> Identity<'a> {
    /// The identity that the fields state.
    pub(crate) fn of(value: &'a Value) -> Self {
        let metadata = &value["metadata"];
        Self {
            group: text(&value["apiVersion"])
                .rsplit_once('/')
                .map_or("", |(group, _)| group),
            kind: text(&value["kind"]),
            namespace: text(&metadata["namespace"]),
            name: match &metadata["name"] {
                name @ (Value::Bool(_) | Value::Number(_)) => name.to_string().into(),
                name => text(name).into(),
            },
        }
    }

    /// The identity to merge by: that of the identity comment, if there is one.
    pub(crate) fn tracked(document: &'a Document) -> Self {
        let mut identity = Self::of(&document.value);
        if document.text.contains(IDENTITY_COMMENT)
            && let Some((comment, _)) = metadata_comment(&document.text)
            && let Some((_, recorded)) = comment.split_once(IDENTITY_COMMENT)
            && let Some((namespace, name)) = recorded
                .split(" #")
                .next()
                .and_then(|id| id.trim().split_once('/'))
        {
            identity.namespace = namespace;
            // An unquoted name such as `n` is a boolean in the data but spelled out in the comment.
            if document.value["metadata"]["name"].is_string() {
                identity.name = name.into();
            }
        }
        identity
    }

    pub(crate) fn is_named(&self) -> bool {
        !self.kind.is_empty() && !self.name.is_empty()
    }

    /// Whether the API group is one of the Kubernetes project's.
    pub(crate) fn is_built_in(&self) -> bool {
        !self.kind.is_empty() && (!self.group.contains('.') || self.group.ends_with(".k8s.io"))
    }
}

impl fmt::Display for Identity<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.is_named(), self.namespace) {
            (false, _) => f.write_str(self.kind),
            (true, "") => write!(f, "{} {}", self.kind, self.name),
            (true, namespace) => write!(f, "{} {namespace}/{}", self.kind, self.name),
        }
    }
}

/// The line comment of `metadata`, and the offset at which it ends.
fn metadata_comment(text: &str) -> Option<(&str, usize)> {
    let mut end = 0;
    for entry in Block::parse(text)?.entries {
        end += entry.head.len() + entry.body.len();
        if entry.key()? == "metadata" {
            let parts = entry.parts();
            return Some((parts.comment, end - parts.rest.len() - 1));
        }
    }
    None
}

/// Parses the YAML files that are not ignored, one by one, and refuses a file that holds one identity twice.
pub(crate) fn streams(files: &Files) -> impl Iterator<Item = Result<(&str, Stream<'_>), Error>> {
    let ignored = Ignored::of(files);
    files.iter().filter(move |(path, _)| is_yaml(path) && !ignored.contains(path)).map(|(path, data)| {
        let stream = Stream::parse(path, data)?;
        let mut lines = BTreeMap::new();
        for document in stream.resources().filter(|_| stream.documents.len() > 1) {
            let identity = Identity::tracked(document);
            if let Some(first) = lines.insert(identity.clone(), document.line) {
                return Err(Error::file(path, format!(
                    "line {}: duplicate resource \"{identity}\", first seen on line {first}; give each its own name and kpt-merge comment, or its own file",
                    document.line
                )));
            }
        }
        Ok((path, stream))
    })
}

/// Adds the identity comment to every named resource that lacks it.
pub(crate) fn track(files: &Files) -> Result<Files, Error> {
    let mut tracked = files.clone();
    for parsed in streams(files) {
        let (path, stream) = parsed?;
        let texts = stream.documents.iter().map(|document| {
            let (mut text, identity) = (document.text.clone(), Identity::of(&document.value));
            let recorded = format!("{}/{}", identity.namespace, identity.name);
            if let Some((comment, end)) = metadata_comment(&document.text)
                && identity.is_named()
                && recorded.bytes().all(|byte| byte.is_ascii_graphic())
                && !comment.contains(IDENTITY_COMMENT)
            {
                text.to_mut()
                    .insert_str(end, &format!(" {IDENTITY_COMMENT} {recorded}"));
            }
            (Some(document), text)
        });
        tracked.put(path, stream.join(texts));
    }
    Ok(tracked)
}

/// Whether two documents differ at most in white space and identity markers.
pub(crate) fn is_same(a: &Document, b: &Document) -> bool {
    fn words(text: &str) -> impl Iterator<Item = &str> {
        text.lines()
            .filter(|line| !line.contains(IDENTITY_ANNOTATION) && line.trim() != "annotations:")
            .flat_map(|line| without_identity(line).split_whitespace())
    }
    fn data(document: &Document) -> Value {
        let mut value = document.value.clone();
        if let Some(Value::Object(metadata)) = value.get_mut("metadata")
            && let Some(Value::Object(annotations)) = metadata.get_mut("annotations")
            && annotations.remove(IDENTITY_ANNOTATION).is_some()
            && annotations.is_empty()
        {
            metadata.remove("annotations");
        }
        value
    }
    a.text == b.text || (words(&a.text).eq(words(&b.text)) && data(a) == data(b))
}

fn without_identity(line: &str) -> &str {
    line.split(IDENTITY_COMMENT)
        .next()
        .unwrap_or_default()
        .trim_end()
}

/// The comments of `text` that none of `others` has.
pub(crate) fn own_comments<'a>(text: &'a str, others: &[&str]) -> Vec<&'a str> {
    let mut own: Vec<&str> = comments(text)
        .map(without_identity)
        .filter(|comment| !comment.is_empty())
        .collect();
    if !own.is_empty() {
        let known: BTreeSet<&str> = others
            .iter()
            .flat_map(|other| comments(other))
            .map(without_identity)
            .collect();
        own.retain(|comment| !known.contains(comment));
    }
    own
}
