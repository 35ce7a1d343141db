//! Finds and strictly decodes the PackageSource documents under a directory.

use std::path::{Path, PathBuf};

use kubepkg_api::v1::PackageSource;
use kubepkg_yaml::{DocumentText, Limits, YamlError};

use crate::file::FileError;

/// A YAML document is malformed.
#[derive(Debug, thiserror::Error)]
#[error("{}:{line}: {problem}", path.display())]
pub struct DocumentError {
    path: PathBuf,
    line: usize,
    problem: String,
}

/// Lists YAML files in lexical order. Hidden entries and links to directories are skipped.
pub(crate) fn yaml_files(directory: &Path) -> Result<Vec<PathBuf>, FileError> {
    let (mut files, mut pending) = (Vec::new(), vec![directory.to_owned()]);
    while let Some(directory) = pending.pop() {
        let failed = FileError::reading(&directory);
        for entry in directory.read_dir().map_err(&failed)? {
            let entry = entry.map_err(&failed)?;
            let path = entry.path();
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                continue;
            }
            if entry.file_type().map_err(&failed)?.is_dir() {
                // A chart's templates are not YAML until they are rendered.
                if !(path.ends_with("templates") && directory.join("Chart.yaml").exists()) {
                    pending.push(path);
                }
            } else if path
                .extension()
                .is_some_and(|end| end == "yaml" || end == "yml")
            {
                files.push(path);
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Decodes the PackageSources of a file, each with its `FILE:LINE`. Other kinds are skipped.
pub(crate) fn decode(
    path: &Path,
    bytes: &[u8],
) -> Result<Vec<(String, PackageSource)>, DocumentError> {
    let located = |(line, problem)| DocumentError {
        path: path.to_owned(),
        line,
        problem,
    };
    let documents = kubepkg_yaml::split_documents(bytes, &Limits::DEFAULT)
        .map_err(|error| located(syntax(&error, 1)))?;
    let mut sources = Vec::new();
    for document in &documents {
        if let Some(source) = decode_document(document).map_err(located)? {
            sources.push((format!("{}:{}", path.display(), document.line), source));
        }
    }
    Ok(sources)
}

fn decode_document(document: &DocumentText<'_>) -> Result<Option<PackageSource>, (usize, String)> {
    let value =
        kubepkg_yaml::load_strict(&document.text).map_err(|error| syntax(&error, document.line))?;
    if value["kind"] != "PackageSource" {
        return Ok(None);
    }
    let source: PackageSource = serde_json::from_value(value).map_err(|error| {
        // The message starts with the path.
        let text = error.to_string();
        (
            line_of(document, text.split(": ").next().unwrap_or_default()),
            text,
        )
    })?;
    match source.unknown_fields().pop() {
        Some(field) => Err((line_of(document, &field), format!("unknown field {field}"))),
        None => Ok(Some(source)),
    }
}

fn line_of(document: &DocumentText<'_>, field: &str) -> usize {
    let pointer = format!("/{}", field.replace(['.', '['], "/").replace(']', ""));
    kubepkg_yaml::load_spanned(&document.text, document.line, &Limits::DEFAULT)
        .ok()
        .and_then(|spans| spans.nearest(&pointer))
        .map_or(document.line, |span| span.key.unwrap_or(span.value).line)
}

fn syntax(error: &YamlError, first_line: usize) -> (usize, String) {
    let line = first_line + error.position().map_or(0, |at| at.line.saturating_sub(1));
    match error {
        YamlError::Syntax { problem, .. } => (line, problem.clone()),
        other => (line, other.to_string()),
    }
}
