//! Named YAML text: strict loading within size limits, and the line of a path.

use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, OnceLock};

use kubepkg_yaml::{Limits, Spanned, YamlError};
use serde_json::Value;

use crate::error::{Error, ErrorKind, Result};
use crate::format::Format;
use crate::json::pointer;
use crate::keys;

const LIMITS: Limits = Limits {
    input: Source::MAX_BYTES,
    nodes: 1_000_000,
    output: 4 * Source::MAX_BYTES,
    value_depth: 100,
    documents: 10_000,
};

/// YAML text and the file name that messages use for it. Cloning is cheap.
#[derive(Clone)]
pub struct Source(Arc<Text>, Format);

struct Text {
    name: String,
    bytes: Vec<u8>,
    first_line: usize,
    /// Computed on the first request, so valid documents do not pay for it.
    spans: OnceLock<Option<Spanned>>,
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Source").field(&self.0.name).finish()
    }
}

impl Source {
    /// The largest accepted input: 16 MiB.
    pub const MAX_BYTES: usize = 16 << 20;

    /// Wraps the contents of a file.
    pub fn new(name: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self::starting_at(name.into(), bytes.into(), 1)
    }

    fn starting_at(name: String, bytes: Vec<u8>, first_line: usize) -> Self {
        Self(
            Arc::new(Text {
                name,
                bytes,
                first_line,
                spans: OnceLock::new(),
            }),
            Format::default(),
        )
    }

    /// Reads the text as `format` does. In format 1, keys such as `on` are converted as by kubectl,
    /// and a `Package` document's parameters have no escape.
    #[must_use]
    pub fn with_format(self, format: Format) -> Self {
        Self(self.0, format)
    }

    pub(crate) fn format(&self) -> Format {
        self.1
    }

    /// The file name.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// The contents.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// The contents as UTF-8 without a byte order mark.
    fn utf8(&self) -> Result<Cow<'_, [u8]>> {
        let (rest, unit): (_, fn([u8; 2]) -> u16) = match self.bytes() {
            [0xFF, 0xFE, rest @ ..] => (rest, u16::from_le_bytes),
            [0xFE, 0xFF, rest @ ..] => (rest, u16::from_be_bytes),
            [0xEF, 0xBB, 0xBF, rest @ ..] | rest => return Ok(rest.into()),
        };
        let units: Vec<_> = rest.as_chunks().0.iter().copied().map(unit).collect();
        let text = String::from_utf16(&units).map_err(|_| self.syntax("invalid UTF-16", None))?;
        Ok(text.into_bytes().into())
    }

    /// The non-empty documents, each with its own part of the text.
    pub(crate) fn documents(&self) -> Result<Vec<(Source, Value)>> {
        let text = self.utf8()?;
        let parts =
            kubepkg_yaml::split_documents(&text, &LIMITS).map_err(|error| self.yaml(&error))?;
        let (mut documents, mut errors) = (Vec::new(), Error::default());
        for part in parts {
            // A share of the limit each, so that aliases in many small documents cannot add up.
            let limits = Limits {
                output: LIMITS.output / text.len().max(1) * part.text.len(),
                ..LIMITS
            };
            let part = Self::starting_at(self.name().to_owned(), part.text.into_owned(), part.line)
                .with_format(self.format());
            let loaded = match self.format() {
                Format::V1 => kubepkg_yaml::load_strict_with(part.bytes(), &limits),
                Format::V2 => keys::load(part.bytes(), &limits),
            };
            match loaded {
                Ok(Value::Null) => {}
                Ok(value) => documents.push((part, value)),
                Err(error) => errors.merge(part.yaml(&error)),
            }
        }
        errors.or(documents)
    }

    /// The only document, if there is one.
    pub(crate) fn optional_document(&self) -> Result<Option<(Source, Value)>> {
        let mut documents = self.documents()?;
        match documents.get(1) {
            Some((second, _)) => Err(second.locate(Error::new(
                "expected one YAML document; move this one to its own file",
            ))),
            None => Ok(documents.pop()),
        }
    }

    /// The only document.
    pub(crate) fn document(&self) -> Result<(Source, Value)> {
        self.optional_document()?
            .ok_or_else(|| self.syntax("no documents found", None))
    }

    fn yaml(&self, error: &YamlError) -> Error {
        let position = error.position().map(|at| (at.line, at.column));
        match error {
            YamlError::Syntax { problem, .. } => {
                self.syntax(&format!("invalid YAML: {problem}"), position)
            }
            YamlError::DuplicateKeys(keys) => keys.iter().fold(Error::default(), |mut all, key| {
                all.merge(self.syntax(&format!("duplicate key {}", key.key), Some((key.line, 1))));
                all
            }),
            _ => self.syntax(&error.to_string(), position),
        }
    }

    fn syntax(&self, message: &str, position: Option<(usize, usize)>) -> Error {
        Error::new(message)
            .with_kind(ErrorKind::Syntax)
            .each(|problem| {
                problem.file = Some(self.name().to_owned());
                problem.position =
                    position.map(|(line, column)| (line + self.0.first_line - 1, column));
            })
    }

    fn spans(&self) -> Option<&Spanned> {
        let load = || kubepkg_yaml::load_spanned(self.bytes(), self.0.first_line, &LIMITS).ok();
        self.0.spans.get_or_init(load).as_ref()
    }

    /// Adds the file and position to the problems that have none.
    pub(crate) fn locate(&self, error: Error) -> Error {
        let located = error.each(|problem| {
            if problem.file.is_none() {
                let span = self
                    .spans()
                    .and_then(|spans| spans.nearest(&pointer(&problem.path)));
                let at = span.map(|span| span.key.unwrap_or(span.value));
                problem.file = Some(self.name().to_owned());
                problem.position = at.map(|at| (at.line, at.column));
            }
        });
        located.sorted()
    }

    /// The number or boolean at `path` as the author spelled it: `1.10` rather than `1.1`.
    pub(crate) fn spelling(&self, path: &str, value: &Value) -> Option<String> {
        let at = self.spans()?.span(&pointer(path))?.value;
        let mut lines = self.bytes().split(|byte| *byte == b'\n');
        let line = String::from_utf8_lossy(lines.nth(at.line.checked_sub(self.0.first_line)?)?);
        let rest = line.chars().skip(at.column.saturating_sub(1));
        let word: String = rest
            .take_while(|c| !c.is_whitespace() && !",}]".contains(*c))
            .collect();
        (kubepkg_yaml::load(word.as_bytes()).ok()? == *value).then_some(word)
    }
}
