//! Removes values that came from Secrets from text. Schema checks, templates and the API server all quote their input.

use std::collections::BTreeSet;
use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
#[cfg(feature = "helm")]
use kubepkg_api::Digest;
use serde_json::{Map, Value};

/// Shorter values, such as `1`, occur in every message.
const MIN_LENGTH: usize = 4;

/// The shortest word of a secret that is masked by itself, if it mixes letters and digits.
const MIN_WORD_LENGTH: usize = 6;

/// A short name for a place in the values.
#[cfg(feature = "helm")]
fn place(pointer: &str) -> String {
    format!("{:.6}", Digest::of(pointer.as_bytes()).hex())
}

/// Knows the secret values of a package.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Redactor {
    /// Each value as it is, quoted, in base64, and line by line.
    forms: BTreeSet<String>,
    /// Where the values are, as JSON pointers.
    pointers: BTreeSet<String>,
}

impl fmt::Debug for Redactor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Redactor").finish_non_exhaustive()
    }
}

impl Redactor {
    /// What a secret is replaced with.
    pub const MASK: &str = "(secret)";

    /// Treats every string and number in these chart values as secret.
    pub fn add(&mut self, values: &Map<String, Value>) {
        self.add_at("", &Value::Object(values.clone()));
    }

    /// Also treats as secret what earlier chart values had in the same places, before a Secret was rotated.
    pub fn add_earlier(&mut self, values: &Value) {
        for pointer in self.pointers.clone() {
            self.add_at(&pointer, values.pointer(&pointer).unwrap_or(&Value::Null));
        }
    }

    /// Names the places of the secret values, without revealing the values.
    #[cfg(feature = "helm")]
    pub(crate) fn places(&self) -> Vec<String> {
        self.pointers.iter().map(|pointer| place(pointer)).collect()
    }

    /// Treats as secret the values for whose JSON pointer and place `was_secret` holds.
    #[cfg(feature = "helm")]
    pub(crate) fn add_where(&mut self, values: &Value, was_secret: impl Fn(&str, &str) -> bool) {
        let mut all = Self::default();
        all.add_at("", values);
        for pointer in all
            .pointers
            .iter()
            .filter(|pointer| was_secret(pointer, &place(pointer)))
        {
            self.add_at(pointer, values.pointer(pointer).unwrap_or(&Value::Null));
        }
    }

    /// The quotations in `text` that are part of a secret. Parsers quote the token at which they fail, or its start.
    fn quoted_parts<'a>(&self, text: &'a str) -> Vec<(usize, &'a str)> {
        let quotes: Vec<usize> = text
            .match_indices(['"', '\'', '`'])
            .map(|(at, _)| at)
            .collect();
        let parts = quotes
            .iter()
            .zip(quotes.iter().skip(1))
            .map(|(open, close)| {
                (
                    open + 1,
                    text[open + 1..*close].trim_end_matches(['.', '\\']),
                )
            });
        parts
            .filter(|(_, part)| {
                part.len() >= MIN_LENGTH && self.forms.iter().any(|form| form.contains(part))
            })
            .collect()
    }

    fn add_at(&mut self, pointer: &str, value: &Value) {
        let text = match value {
            Value::Object(fields) => {
                for (key, value) in fields {
                    self.add_at(
                        &format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1")),
                        value,
                    );
                }
                return;
            }
            Value::Array(items) => {
                self.pointers.insert(pointer.to_owned());
                return items.iter().for_each(|item| self.add_at(pointer, item));
            }
            Value::String(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            Value::Null | Value::Bool(_) => return,
        };
        self.pointers.insert(pointer.to_owned());
        let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| {
            word.len() >= MIN_WORD_LENGTH
                && word.contains(char::is_numeric)
                && word.contains(char::is_alphabetic)
        });
        self.forms.extend(words.map(str::to_owned));
        for part in text
            .lines()
            .map(str::trim)
            .chain([text.as_str()])
            .filter(|part| part.len() >= MIN_LENGTH)
        {
            let escaped = part.replace('\\', r"\\").replace('\t', r"\t");
            let quoted = escaped.replace('"', "\\\"");
            // Go's JSON encoder, which `toJson` and the API server use.
            let json = quoted
                .replace('&', r"\u0026")
                .replace('<', r"\u003c")
                .replace('>', r"\u003e");
            self.forms.extend([
                part.to_owned(),
                STANDARD.encode(part),
                escaped.replace('\'', r"\'"),
                quoted,
                json,
            ]);
        }
    }

    /// The text with every secret replaced by [`MASK`](Self::MASK).
    ///
    /// # Examples
    /// ```
    /// let mut secrets = kubepkg_backend::Redactor::default();
    /// secrets.add(&serde_json::from_str(r#"{"password": "hunter2"}"#)?);
    /// assert_eq!(secrets.redact("login hunter2 failed"), "login (secret) failed");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn redact(&self, text: &str) -> String {
        // Matching the mask too keeps a second call from masking a part of it.
        let found = self
            .forms
            .iter()
            .map(String::as_str)
            .chain([Self::MASK])
            .flat_map(|form| text.match_indices(form))
            .chain(self.quoted_parts(text));
        let ranges: BTreeSet<(usize, usize)> = found
            .map(|(start, form)| (start, start + form.len()))
            .collect();
        let (mut redacted, mut copied) = (String::new(), 0);
        for (start, end) in ranges {
            // Overlapping secrets share one mask.
            if let Some(before) = text.get(copied..start) {
                redacted.extend([before, Self::MASK]);
            }
            copied = copied.max(end);
        }
        redacted + &text[copied..]
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    #[test]
    fn masks_secrets_in_the_forms_that_messages_quote() {
        let mut secrets = Redactor::default();
        let values = json!({"a/b": {"list": ["abcd", "cdef"]}, "pin": 8412, "quoted": "it's \"x\"", "key": "line one\r\nline two", "count": 1});
        secrets.add(values.as_object().unwrap());
        secrets.add_earlier(&json!({"a/b": {"list": ["rotated"]}, "other": "public"}));
        for text in [
            "abcd",
            "abcdef",
            "YWJjZA==",
            "8412",
            r#"it's \"x\""#,
            r#"it\'s "x""#,
            "line two",
            "rotated",
        ] {
            assert_eq!(
                secrets.redact(&format!("é {text} public 1")),
                "é (secret) public 1",
                "{text}"
            );
        }
    }

    #[test]
    fn masks_the_parts_of_a_secret_that_parsers_quote() {
        let mut secrets = Redactor::default();
        secrets.add(
            json!({"a": "*plumtree", "b": "x,Pear4711", "c": "cluster.local"})
                .as_object()
                .unwrap(),
        );
        for (text, masked) in [
            (
                "unknown anchor 'plumtree' referenced",
                "unknown anchor '(secret)' referenced",
            ),
            (
                "cannot unmarshal `*plumtr...`",
                "cannot unmarshal `(secret)...`",
            ),
            (
                ".data.Pear4711: not declared",
                ".data.(secret): not declared",
            ),
            (
                "the cluster has no 'widgets'",
                "the cluster has no 'widgets'",
            ),
        ] {
            assert_eq!(secrets.redact(text), masked);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 256, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn no_spelling_of_a_secret_survives(secret in r#"[A-Z]{2}[A-Z0-9"\\&<é ]{0,12}[A-Z]{2}"#, around in "[a-z :]{0,8}") {
            let mut secrets = Redactor::default();
            secrets.add(json!({"a": [{"b": secret}]}).as_object().unwrap());
            let quoted = json!(secret).to_string();
            for spelling in [secret.as_str(), &quoted[1..quoted.len() - 1], &STANDARD.encode(&secret)] {
                let masked = secrets.redact(&format!("{around} {spelling} {around}"));
                prop_assert_eq!(&masked, &format!("{around} (secret) {around}"));
                prop_assert_eq!(&secrets.redact(&masked), &masked);
            }
        }
    }
}
