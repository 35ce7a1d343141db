//! Changing single values in the text of a recipe, leaving its comments and layout alone.
//!
//! Each edit is parsed again and compared with what was intended, so an unusual layout gives an error, not a wrong file.

use std::ops::Range;

use serde_json::Value;

use super::document::Document;
use crate::error::BuildError;

/// A string as a one-line YAML scalar that is also valid in a flow collection.
pub(crate) fn scalar(text: &str) -> String {
    let simple = text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || " -_./:@+".contains(c));
    if simple && kubepkg_yaml::load(text.as_bytes()).is_ok_and(|value| value == text) {
        return text.to_owned();
    }
    // YAML forbids, or treats as line breaks, some characters that JSON leaves unescaped.
    let escape = |c: char| match c {
        '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
            format!("\\u{:04x}", u32::from(c))
        }
        _ => c.to_string(),
    };
    Value::from(text).to_string().chars().map(escape).collect()
}

impl Document {
    /// Replaces a string or number, keeping its quotes.
    pub(crate) fn set(&mut self, pointer: &str, value: impl Into<Value>) -> Result<(), BuildError> {
        let value = value.into();
        if self.yaml.value.pointer(pointer) == Some(&value) {
            return Ok(());
        }
        let edit = self.content(pointer).map(|range| (range, unquoted(&value)));
        self.apply(edit, pointer, &value)
    }

    /// Appends a string to a list that is not empty, in the style of its last item.
    pub(crate) fn push(&mut self, list: &str, item: &str) -> Result<(), BuildError> {
        let mut items = self.items(list);
        let edit = self
            .token(&format!("{list}/{}", items.len().saturating_sub(1)))
            .map(|last| {
                let Some(line) = self.block_item(&last) else {
                    return (last.end..last.end, format!(", {}", Value::from(item)));
                };
                let newline = if self.text.contains("\r\n") {
                    "\r\n"
                } else {
                    "\n"
                };
                let end = self.text[..line.end].trim_end_matches(['\r', '\n']).len();
                (
                    end..end,
                    format!(
                        "{newline}{}{}",
                        &self.text[line.start..last.start],
                        scalar(item)
                    ),
                )
            });
        items.push(item.into());
        self.apply(edit, list, &items.into())
    }

    /// Like [`push`](Self::push), but the list may be `[]`, null or absent. An absent one goes before the key `sibling`.
    pub(crate) fn append(
        &mut self,
        list: &str,
        sibling: &str,
        item: &str,
    ) -> Result<(), BuildError> {
        if !self.items(list).is_empty() {
            return self.push(list, item);
        }
        let key = list.rsplit('/').next().unwrap_or_default();
        let exists = self.yaml.span(list).is_some();
        let place = self.yaml.span(if exists { list } else { sibling });
        let edit = place
            .and_then(|span| self.offset(span.key?))
            .and_then(|start| {
                let line = self.text[..start].rfind('\n').map_or(0, |at| at + 1);
                let indent = &self.text[line..start];
                let newline = if self.text.contains("\r\n") {
                    "\r\n"
                } else {
                    "\n"
                };
                let (entry, separator) = if indent.trim().is_empty() {
                    (
                        format!("{key}:{newline}{indent}  - {}", scalar(item)),
                        format!("{newline}{indent}"),
                    )
                } else {
                    (format!("{key}: [{}]", scalar(item)), ", ".to_owned())
                };
                if !exists {
                    return Some((start..start, entry + &separator));
                }
                let (_, after) = self.text[start..].split_once(':')?;
                let empty = ["[]", "null", "~"].iter();
                let mut rests =
                    empty.filter_map(|it| after.trim_start_matches(' ').strip_prefix(it));
                Some((
                    start..self.text.len() - rests.next().unwrap_or(after).len(),
                    entry,
                ))
            });
        self.apply(edit, list, &vec![item].into())
    }

    /// Removes a string from a list.
    pub(crate) fn remove(&mut self, list: &str, index: usize) -> Result<(), BuildError> {
        let edit = self.token(&format!("{list}/{index}")).map(|item| {
            let after = self.text[item.end..].trim_start_matches([',', ' ']);
            (
                self.block_item(&item)
                    .unwrap_or(item.start..self.text.len() - after.len()),
                String::new(),
            )
        });
        let items = self.items(list).into_iter().enumerate();
        self.apply(
            edit,
            list,
            &items
                .filter_map(|(at, item)| (at != index).then_some(item))
                .collect(),
        )
    }

    fn items(&self, list: &str) -> Vec<Value> {
        self.yaml
            .value
            .pointer(list)
            .and_then(Value::as_array)
            .cloned()
            .unwrap_or_default()
    }

    fn offset(&self, position: kubepkg_yaml::Position) -> Option<usize> {
        let lines = self.text.split_inclusive('\n').take(position.line - 1);
        let line: usize = lines.map(str::len).sum();
        Some(line + self.text[line..].char_indices().nth(position.column - 1)?.0)
    }

    /// The bytes of a scalar, without quotes.
    fn content(&self, pointer: &str) -> Option<Range<usize>> {
        let from = self.offset(self.yaml.span(pointer)?.value)?;
        let text = unquoted(self.yaml.value.pointer(pointer)?);
        let start = from + self.text[from..].find(&text)?;
        Some(start..start + text.len())
    }

    /// The bytes of a scalar, with quotes.
    fn token(&self, pointer: &str) -> Option<Range<usize>> {
        let Range { start, end } = self.content(pointer)?;
        let quote = usize::from(
            self.text[..start].ends_with(['"', '\'']) && self.text[end..].starts_with(['"', '\'']),
        );
        Some(start - quote..end + quote)
    }

    /// The whole line of a token that is an item of a block list.
    fn block_item(&self, token: &Range<usize>) -> Option<Range<usize>> {
        let start = self.text[..token.start].rfind('\n')? + 1;
        let end = self.text[token.end..]
            .find('\n')
            .map_or(self.text.len(), |at| token.end + at + 1);
        (self.text[start..token.start].trim() == "-").then_some(start..end)
    }

    fn apply(
        &mut self,
        edit: Option<(Range<usize>, String)>,
        pointer: &str,
        expected: &Value,
    ) -> Result<(), BuildError> {
        let edited = edit.and_then(|(range, replacement)| {
            let mut text = self.text.clone();
            text.replace_range(range, &replacement);
            Self::parse(&self.file, &text).ok()
        });
        // A block list without items reads as null.
        let intended = |found: &Value| {
            found == expected || (found.is_null() && expected.as_array().is_some_and(Vec::is_empty))
        };
        let edited =
            edited.filter(|edited| edited.yaml.value.pointer(pointer).is_some_and(intended));
        *self = edited.ok_or_else(|| self.at(pointer).error(format!("failed to change this to {expected}; the field must be present, on one line, without escapes or aliases")))?;
        Ok(())
    }
}

fn unquoted(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    #[test]
    fn edits_keep_the_style_of_the_text() {
        for (before, after) in [
            (
                "a: 'x' # é\r\nl:\r\n- p # 1\r\n- q # 2\r\n",
                "a: 'z' # é\r\nl:\r\n- q # 2\r\n- r\r\n",
            ),
            (
                "\u{feff}---\n{é: x, a: &v x, b: *v, l: [\"p\", q]}",
                "\u{feff}---\n{é: x, a: &v z, b: *v, l: [q, \"r\"]}",
            ),
            (
                "a: >-\n  x\nl:\n  - p\n  - q",
                "a: >-\n  z\nl:\n  - q\n  - r",
            ),
        ] {
            let mut document = Document::parse("recipe.yaml".as_ref(), before).unwrap();
            document.set("/a", "z").unwrap();
            document.push("/l", "r").unwrap();
            document.remove("/l", 0).unwrap();
            assert_eq!(document.text, after);
        }
    }

    #[test]
    fn a_list_is_started_wherever_it_is_missing() {
        for (before, after) in [
            ("l: [] # c\nz: 1", "l:\n  - r # c\nz: 1"),
            ("l:\r\nz: 1", "l:\r\n  - r\r\nz: 1"),
            ("z: 1", "l:\n  - r\nz: 1"),
            ("{z: 1}", "{l: [r], z: 1}"),
        ] {
            let mut document = Document::parse("recipe.yaml".as_ref(), before).unwrap();
            document.append("/l", "/z", "r").unwrap();
            assert_eq!(document.text, after);
        }
    }

    #[test]
    fn an_edit_that_would_hit_other_text_is_refused() {
        let mut document =
            Document::parse("recipe.yaml".as_ref(), "a: \"\\u0078\"\nb: x\n").unwrap();
        assert!(document.set("/a", "z").is_err());
    }

    proptest::proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn scalars_read_back_unchanged(text in "(?s).{0,8}|[-:. @+0-9noy]{0,4}") {
            let yaml = format!("a: {0}\nb: [{0}]\n", scalar(&text));
            assert_eq!(kubepkg_yaml::load(yaml.as_bytes()).unwrap(), serde_json::json!({"a": text, "b": [text]}));
        }
    }
}
