//! Finds the entries of block collections in text that is known to be valid YAML.

use std::borrow::Cow;

use serde_json::Value;

/// The maximum nesting of a document.
pub(crate) const MAX_DEPTH: usize = 100;

/// One level of a block mapping or sequence.
#[derive(Default)]
pub(crate) struct Block<'a> {
    pub(crate) entries: Vec<Entry<'a>>,
    /// Comments and blank lines after the last entry.
    pub(super) tail: &'a str,
}

/// A key with its value, or a sequence item, as whole lines.
#[derive(Clone, Copy)]
pub(crate) struct Entry<'a> {
    /// Comments and blank lines above the entry.
    pub(crate) head: &'a str,
    pub(crate) body: &'a str,
    pub(super) indent: usize,
    /// Offset in `body` just after the `:` or `-`.
    indicator: usize,
}

/// The body of an entry: `{prefix}{properties}{inline}{comment}\n{rest}`.
#[derive(Clone, Copy)]
pub(crate) struct Parts<'a> {
    /// Indentation and `key:` or `-`.
    pub(super) prefix: &'a str,
    /// Spaces, anchor and tag.
    pub(super) properties: &'a str,
    /// The value as far as it starts on the first line.
    pub(super) inline: &'a str,
    /// The end of that line, with the spaces before the `#`.
    pub(crate) comment: &'a str,
    pub(crate) rest: &'a str,
}

impl<'a> Block<'a> {
    /// Splits `text`, unless it is a scalar or a flow collection.
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let first = text.lines().find(|line| !is_trivia(line))?;
        let indent = indentation(first);
        let is_list = is_item(&first[indent..]);
        let mut entries: Vec<Entry<'a>> = Vec::new();
        let (mut at, mut start, mut end) = (0, 0, 0);
        let mut keeps_blank_lines = false;
        for line in text.split_inclusive('\n') {
            let (depth, content) = (indentation(line), line.trim_ascii());
            let indicator = (depth == indent && is_item(content) == is_list && !is_trivia(content))
                .then(|| {
                    if is_list {
                        Some(1)
                    } else {
                        key_end(&line[depth..])
                    }
                })
                .flatten();
            if let Some(indicator) = indicator {
                entries.push(Entry {
                    head: &text[end..at],
                    body: line,
                    indent,
                    indicator: indent + indicator,
                });
                (start, end, keeps_blank_lines) = (at, at + line.len(), false);
            } else if let Some(entry) = entries.last_mut() {
                // A deeper `#` line may be the content of a block scalar.
                let belongs = if content.is_empty() {
                    keeps_blank_lines && end == at
                } else {
                    depth > indent || !is_trivia(content)
                };
                if belongs {
                    end = at + line.len();
                    entry.body = &text[start..end];
                }
            } else if !is_trivia(content) {
                return None;
            }
            keeps_blank_lines |= content.ends_with("|+") || content.ends_with(">+");
            at += line.len();
        }
        Some(Self {
            entries,
            tail: &text[end..],
        })
    }
}

impl<'a> Entry<'a> {
    /// The key as the data has it; `None` for a sequence item.
    pub(crate) fn key(&self) -> Option<Cow<'a, str>> {
        self.body[self.indent..self.indicator]
            .strip_suffix(':')
            .map(key_name)
    }

    /// Whether this is an item whose block collection starts on the line of the dash.
    pub(super) fn is_compact(&self) -> bool {
        let (prefix, after) = self.body.split_at(self.indicator);
        let line = after.lines().next().unwrap_or_default().trim_ascii_start();
        prefix.ends_with('-') && (is_item(line) || key_end(line).is_some())
    }

    /// The lines of the nested block, if there may be one. The dash of a compact item becomes a space.
    pub(super) fn nested(&self) -> Option<Cow<'a, str>> {
        if self.is_compact() {
            return Some(self.body.replacen('-', " ", 1).into());
        }
        let parts = self.parts();
        parts.inline.is_empty().then_some(parts.rest.into())
    }

    pub(crate) fn parts(&self) -> Parts<'a> {
        let (prefix, after) = self.body.split_at(self.indicator);
        let value = skip_properties(after);
        let length = inline_length(value);
        let mut properties = &after[..after.len() - value.len()];
        if length == 0 {
            properties = properties.trim_ascii_end();
        }
        let remainder = &after[properties.len() + length..];
        let (comment, rest) = remainder.split_once('\n').unwrap_or((remainder, ""));
        Parts {
            prefix,
            properties,
            inline: &value[..length],
            comment,
            rest,
        }
    }
}

fn skip_properties(text: &str) -> &str {
    let mut value = text.trim_start_matches([' ', '\t']);
    while value.starts_with(['&', '!']) {
        value = value
            .trim_start_matches(|c: char| !c.is_ascii_whitespace())
            .trim_start_matches([' ', '\t']);
    }
    value
}

/// The length of the quoted scalar or flow collection that starts `text`, or of its first line without the comment.
pub(super) fn inline_length(text: &str) -> usize {
    if text.starts_with(['"', '\'', '[', '{']) {
        return tokens(text)
            .find(|token| token.depth == 0)
            .map_or(text.len(), |token| token.end);
    }
    let line = text.lines().next().unwrap_or_default();
    line[..comment_start(line).unwrap_or(line.len())]
        .trim_ascii_end()
        .len()
}

/// A quoted scalar, or one byte outside quotes, comments and white space.
pub(super) struct Token {
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) byte: u8,
    /// The number of brackets that are open after the token.
    pub(super) depth: usize,
}

/// The tokens of flow-style text.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = Token> {
    let bytes = text.as_bytes();
    let (mut at, mut depth, mut previous) = (0, 0_usize, b',');
    std::iter::from_fn(move || {
        loop {
            let (start, byte) = (at, *bytes.get(at)?);
            at += 1;
            match byte {
                _ if byte.is_ascii_whitespace() => continue,
                b'#' if start == 0 || bytes[start - 1].is_ascii_whitespace() => {
                    at += text[at..].find('\n')?;
                    continue;
                }
                b'"' | b'\'' if b"[{,:".contains(&previous) => at = quote_end(bytes, at, byte)?,
                b'[' | b'{' => depth += 1,
                b']' | b'}' => depth = depth.saturating_sub(1),
                _ => {}
            }
            previous = byte;
            return Some(Token {
                start,
                end: at,
                byte,
                depth,
            });
        }
    })
}

fn quote_end(bytes: &[u8], mut at: usize, quote: u8) -> Option<usize> {
    loop {
        match (quote, *bytes.get(at)?, bytes.get(at + 1)) {
            (b'"', b'\\', _) | (b'\'', b'\'', Some(b'\'')) => at += 2,
            (_, byte, _) if byte == quote => return Some(at + 1),
            _ => at += 1,
        }
    }
}

/// The offset after the colon of the key that starts `text`.
pub(super) fn key_end(text: &str) -> Option<usize> {
    if skip_properties(text).starts_with(['[', '{']) {
        return None;
    }
    let (inline, after) = text.split_at(inline_length(text));
    if text.starts_with(['"', '\'']) {
        return after
            .trim_ascii_start()
            .strip_prefix(':')
            .map(|value| text.len() - value.len());
    }
    let mut ends = inline.match_indices(':').map(|(at, _)| at + 1);
    ends.find(|end| {
        inline
            .as_bytes()
            .get(*end)
            .is_none_or(u8::is_ascii_whitespace)
    })
}

/// The name that a key has in the data: quotes are removed, and `on` is `true`.
pub(super) fn key_name(text: &str) -> Cow<'_, str> {
    const BOOLEANS: [&str; 8] = ["y", "n", "yes", "no", "on", "off", "true", "false"];
    let text = text.trim_ascii_end();
    if text.starts_with(char::is_alphabetic)
        && !BOOLEANS.iter().any(|word| word.eq_ignore_ascii_case(text))
    {
        return text.into();
    }
    match kubepkg_yaml::load(format!("{text}: 0").as_bytes()) {
        Ok(Value::Object(map)) => map
            .into_iter()
            .next()
            .map_or(text.into(), |(key, _)| key.into()),
        _ => text.into(),
    }
}

pub(super) fn indentation(line: &str) -> usize {
    line.bytes().take_while(|byte| *byte == b' ').count()
}

/// Whether the line is blank or a comment.
pub(super) fn is_trivia(line: &str) -> bool {
    matches!(line.trim_ascii_start().as_bytes(), [] | [b'#', ..])
}

/// The length of the comments and blank lines that start `text`.
pub(super) fn trivia_length(text: &str) -> usize {
    text.split_inclusive('\n')
        .take_while(|line| is_trivia(line))
        .map(str::len)
        .sum()
}

fn is_item(content: &str) -> bool {
    matches!(content.as_bytes(), [b'-'] | [b'-', b' ' | b'\t', ..])
}

fn comment_start(line: &str) -> Option<usize> {
    let mut hashes = line.match_indices('#').map(|(at, _)| at);
    hashes.find(|at| *at == 0 || line[..*at].ends_with([' ', '\t']))
}

/// Everything in `text` that looks like a comment, including such text inside scalars.
pub(crate) fn comments(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .filter_map(|line| Some(line[comment_start(line)?..].trim_ascii_end()))
}

/// Moves lines from one indentation to another.
pub(super) fn shift(text: &str, from: usize, to: usize) -> String {
    if from == to {
        return text.to_owned();
    }
    let padding = " ".repeat(to);
    text.split_inclusive('\n')
        .flat_map(|line| {
            [
                if line == "\n" { "" } else { &padding },
                &line[indentation(line).min(from)..],
            ]
        })
        .collect()
}

/// Calls `visit` with the JSON pointer and the parts of every entry whose text contains `needle`.
pub(super) fn walk(text: &str, needle: &str, pointer: &str, visit: &mut dyn FnMut(&str, Parts)) {
    let entries = Block::parse(text).unwrap_or_default().entries;
    for (index, entry) in entries
        .iter()
        .enumerate()
        .filter(|(_, entry)| entry.body.contains(needle))
    {
        let step = entry.key().map_or_else(
            || index.to_string(),
            |key| key.replace('~', "~0").replace('/', "~1"),
        );
        let pointer = format!("{pointer}/{step}");
        if !entry.is_compact() {
            visit(&pointer, entry.parts());
        }
        // The bound matters only for a multi-line scalar that looks like deep nesting.
        if let Some(nested) = entry
            .nested()
            .filter(|_| pointer.matches('/').count() < MAX_DEPTH)
        {
            walk(&nested, needle, &pointer, visit);
        }
    }
}
