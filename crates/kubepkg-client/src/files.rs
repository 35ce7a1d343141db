//! PackageSources in files, as `install -f` takes them.
//!
//! A file is UTF-8 or UTF-16 and may hold several documents or a `List`; each must be a PackageSource of the group that is used, in any version it
//! is served in. The server checks the rest when the document is applied.

use std::io::Read;
use std::path::{Path, PathBuf};

use kubepkg_api::v1::PackageSource;
use kubepkg_api::{ApiGroup, DEPRECATED_VERSIONS, PackageName, VERSION};
use kubepkg_yaml::Limits;
use serde_json::Value;

use crate::error::ClientError;

/// The largest file that is read, in bytes.
const MAX_FILE: u64 = 16 << 20;

/// One PackageSource of a file.
#[derive(Clone, Debug)]
pub struct SourceFile {
    /// The package.
    pub name: PackageName,
    /// The whole document.
    pub document: Value,
    path: PathBuf,
    number: usize,
}

impl SourceFile {
    /// A document that comes from no file.
    pub(crate) fn new(name: PackageName, document: Value) -> Self {
        Self {
            path: name.as_str().into(),
            name,
            document,
            number: 1,
        }
    }

    /// Decodes and validates the document without a cluster.
    ///
    /// # Errors
    /// [`ClientError::Document`].
    pub fn parse(&self) -> Result<PackageSource, ClientError> {
        let source: PackageSource =
            serde_json::from_value(self.document.clone()).map_err(|error| self.problem(error))?;
        if let Some(field) = source.unknown_fields().pop() {
            return Err(self.problem(format!("unknown field {field}")));
        }
        source
            .spec
            .validate()
            .map_err(|error| self.problem(error))?;
        Ok(source)
    }

    fn problem(&self, problem: impl std::fmt::Display) -> ClientError {
        invalid(&self.path, self.number, problem)
    }
}

/// Reads the PackageSources of files, in the order of the files.
///
/// # Errors
/// [`ClientError::File`] for a file that cannot be read, [`ClientError::Document`] for a document that is not a
/// PackageSource.
pub fn read_sources(paths: &[PathBuf], group: &ApiGroup) -> Result<Vec<SourceFile>, ClientError> {
    let mut sources: Vec<SourceFile> = Vec::new();
    for path in paths {
        let bytes = bytes(path)?;
        for source in parse(path, &bytes, group)? {
            if sources.iter().any(|other| other.name == source.name) {
                return Err(source.problem(format!("PackageSource {} is given twice", source.name)));
            }
            sources.push(source);
        }
    }
    Ok(sources)
}

/// What a file holds; `-` is the standard input, as `kubectl` has it.
pub(crate) fn bytes(path: &Path) -> Result<Vec<u8>, ClientError> {
    let bytes = if path == Path::new("-") {
        limited(std::io::stdin().lock(), MAX_FILE)
    } else {
        std::fs::File::open(path).and_then(|file| limited(file, MAX_FILE))
    };
    bytes.map_err(|source| ClientError::File {
        path: path.to_owned(),
        source,
    })
}

/// Everything there is to read, if it is not more than `limit` bytes.
fn limited(input: impl Read, limit: u64) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit + 1).read_to_end(&mut bytes)?;
    if u64::try_from(bytes.len()).unwrap_or(u64::MAX) > limit {
        return Err(std::io::Error::other(format!(
            "larger than {} MiB",
            limit >> 20
        )));
    }
    Ok(bytes)
}

pub(crate) fn invalid(path: &Path, number: usize, problem: impl std::fmt::Display) -> ClientError {
    ClientError::Document {
        path: path.to_owned(),
        number,
        problem: problem.to_string(),
    }
}

/// Converts to UTF-8 without a byte order mark. `None` for malformed UTF-16.
fn to_utf8(bytes: &[u8]) -> Option<Vec<u8>> {
    let (text, unit): (_, fn([u8; 2]) -> u16) = match bytes {
        [0xFF, 0xFE, text @ ..] => (text, u16::from_le_bytes),
        [0xFE, 0xFF, text @ ..] => (text, u16::from_be_bytes),
        [0xEF, 0xBB, 0xBF, text @ ..] | text => return Some(text.to_vec()),
    };
    let (pairs, []) = text.as_chunks() else {
        return None;
    };
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    text.ok().map(String::into_bytes)
}

/// The documents that are not empty, each with its number.
pub(crate) fn documents(path: &Path, bytes: &[u8]) -> Result<Vec<(usize, Value)>, ClientError> {
    let text = to_utf8(bytes).ok_or_else(|| invalid(path, 1, "invalid UTF-16"))?;
    let parts = kubepkg_yaml::split_documents(&text, &Limits::default())
        .map_err(|error| invalid(path, 1, error))?;
    let mut documents = Vec::new();
    for (number, part) in (1..).zip(parts) {
        match kubepkg_yaml::load_strict(&part.text).map_err(|error| invalid(path, number, error))? {
            Value::Null => {}
            document => documents.push((number, document)),
        }
    }
    Ok(documents)
}

fn parse(path: &Path, bytes: &[u8], group: &ApiGroup) -> Result<Vec<SourceFile>, ClientError> {
    let mut sources = Vec::new();
    for (number, document) in documents(path, bytes)? {
        let items = match (document["kind"].as_str(), &document["items"]) {
            (Some("List" | "PackageSourceList"), Value::Array(items)) => items.clone(),
            _ => vec![document],
        };
        for mut document in items {
            let name = check(&document, group).map_err(|problem| invalid(path, number, problem))?;
            // `kubectl get -o yaml` prints these, and they would tie the document to one object of one cluster.
            if let Some(Value::Object(metadata)) = document.get_mut("metadata") {
                for field in [
                    "uid",
                    "resourceVersion",
                    "generation",
                    "creationTimestamp",
                    "managedFields",
                ] {
                    metadata.remove(field);
                }
            }
            sources.push(SourceFile {
                name,
                document,
                path: path.to_owned(),
                number,
            });
        }
    }
    if sources.is_empty() {
        return Err(ClientError::EmptyFile(path.to_owned()));
    }
    Ok(sources)
}

/// The name of the PackageSource that a document is.
fn check(document: &Value, group: &ApiGroup) -> Result<PackageName, String> {
    let text = |pointer: &str| {
        document
            .pointer(pointer)
            .and_then(Value::as_str)
            .unwrap_or_default()
    };
    let (api_version, kind) = (text("/apiVersion"), text("/kind"));
    let version = api_version
        .strip_prefix(group.as_str())
        .and_then(|rest| rest.strip_prefix('/'));
    if kind != "PackageSource" {
        return Err(format!("kind is {kind:?}, want PackageSource"));
    }
    if !version.is_some_and(|version| version == VERSION || DEPRECATED_VERSIONS.contains(&version))
    {
        return Err(format!(
            "apiVersion is {api_version:?}, want {:?}",
            group.api_version()
        ));
    }
    match text("/metadata/name") {
        "" => Err("metadata.name is missing".to_owned()),
        name => PackageName::new(name).map_err(|error| error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> Result<Vec<String>, String> {
        parse(Path::new("x.yaml"), text.as_bytes(), &ApiGroup::default())
            .map(|sources| {
                sources
                    .into_iter()
                    .map(|source| source.name.to_string())
                    .collect()
            })
            .map_err(|error| error.to_string())
    }

    #[test]
    fn refuses_what_is_larger_than_the_limit_wherever_it_comes_from() {
        assert_eq!(limited(&b"abcd"[..], 4).unwrap(), b"abcd");
        assert!(limited(&b"abcde"[..], 4).is_err());
    }

    #[test]
    fn several_documents_and_versions() {
        let text = "# c\n---\napiVersion: kubepkg.dev/v1\nkind: PackageSource\nmetadata: {name: a}\n---\n\
                    apiVersion: kubepkg.dev/v1alpha1\nkind: PackageSource\nmetadata: {name: b}\n";
        assert_eq!(parsed(text), Ok(vec!["a".to_owned(), "b".to_owned()]));
    }

    #[test]
    fn a_file_without_a_source_is_an_error() {
        for text in [
            "",
            "# nothing\n",
            "---\n---\n",
            "{apiVersion: v1, kind: List, items: []}",
        ] {
            assert_eq!(
                parsed(text),
                Err("x.yaml contains no PackageSource".to_owned())
            );
        }
    }

    #[test]
    fn lists_and_encodings_read_like_plain_documents() {
        let item = |name| {
            format!(
                "{{apiVersion: kubepkg.dev/v1, kind: PackageSource, metadata: {{name: {name}, uid: u, resourceVersion: '7', managedFields: []}}}}"
            )
        };
        let text = format!(
            "\u{feff}---\r\napiVersion: v1\r\nkind: List\r\nitems: [{}, {}]\r\n---\r\n{}\r\n",
            item("a"),
            item("b"),
            item("c")
        );
        let utf16 =
            |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        for bytes in [
            text.clone().into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            let sources = parse(Path::new("x.yaml"), &bytes, &ApiGroup::default()).unwrap();
            let metadata: Vec<_> = sources
                .iter()
                .map(|source| source.document["metadata"].clone())
                .collect();
            assert_eq!(
                metadata,
                ["a", "b", "c"].map(|name| serde_json::json!({ "name": name }))
            );
        }
    }

    #[test]
    fn decoding_refuses_unknown_fields() {
        let text = "apiVersion: kubepkg.dev/v1\nkind: PackageSource\nmetadata: {name: a}\nspec: {versoin: 1.0.0}";
        let sources = parse(Path::new("x.yaml"), text.as_bytes(), &ApiGroup::default()).unwrap();
        assert_eq!(
            sources[0].parse().unwrap_err().to_string(),
            "x.yaml, document 1: unknown field spec.versoin"
        );
    }

    #[test]
    fn other_documents_are_named_in_the_refusal() {
        for (text, problem) in [
            (
                "apiVersion: v1\nkind: ConfigMap\n",
                r#"x.yaml, document 1: kind is "ConfigMap", want PackageSource"#,
            ),
            (
                "apiVersion: other.dev/v1\nkind: PackageSource\n",
                r#"x.yaml, document 1: apiVersion is "other.dev/v1", want "kubepkg.dev/v1""#,
            ),
            (
                "apiVersion: kubepkg.dev/v1\nkind: PackageSource\n",
                "x.yaml, document 1: metadata.name is missing",
            ),
        ] {
            assert_eq!(parsed(text), Err(problem.to_owned()));
        }
        assert!(
            parsed("a: [")
                .unwrap_err()
                .starts_with("x.yaml, document 1: ")
        );
    }
}
