//! `.krmignore`: the files of a package that are not resources, in the syntax of `.gitignore`.

use std::collections::BTreeMap;

use crate::files::{Files, parents};

struct Rule {
    glob: String,
    is_negated: bool,
    is_for_directories: bool,
}

impl Rule {
    fn parse(line: &str) -> Self {
        let pattern = line.strip_prefix('!').unwrap_or(line).trim_end_matches('/');
        let start = if pattern.contains('/') { "/" } else { "/**/" };
        Self {
            // Braces are plain text in this syntax.
            glob: [start, &pattern.trim_start_matches('/').replace('{', "\\{")].concat(),
            is_negated: line.starts_with('!'),
            is_for_directories: line.ends_with('/'),
        }
    }
}

pub(crate) struct Ignored<'a> {
    files: &'a Files,
    /// By directory, which has a final slash unless it is the root.
    rules: BTreeMap<&'a str, Vec<Rule>>,
}

impl<'a> Ignored<'a> {
    pub(crate) fn of(files: &'a Files) -> Self {
        let rules = files.iter().filter_map(|(path, data)| {
            let directory = path.strip_suffix(".krmignore")?;
            let text = String::from_utf8_lossy(data);
            let lines = text
                .trim_start_matches('\u{feff}')
                .lines()
                .map(str::trim_end);
            let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
            Some((directory, lines.map(Rule::parse).collect()))
        });
        Self {
            files,
            rules: rules.collect(),
        }
    }

    pub(crate) fn contains(&self, path: &str) -> bool {
        self.contains_directory_of(path) || self.matches(path, false)
    }

    pub(crate) fn contains_directory_of(&self, path: &str) -> bool {
        parents(path).any(|parent| self.matches(parent, true))
    }

    /// The last matching rule of the nearest file decides. Rules do not reach into a subpackage.
    fn matches(&self, path: &str, is_directory: bool) -> bool {
        if self.rules.is_empty() {
            return false;
        }
        for end in parents(path)
            .rev()
            .map(|parent| parent.len() + 1)
            .chain([0])
        {
            let (directory, rest) = (&path[..end], format!("/{}", &path[end..]));
            let mut rules = self.rules.get(directory).into_iter().flatten();
            if let Some(rule) = rules.rfind(|rule| {
                (is_directory || !rule.is_for_directories)
                    && fast_glob::glob_match(&rule.glob, &rest)
            }) {
                return !rule.is_negated;
            }
            if self.files.get(&format!("{directory}Kptfile")).is_some() {
                break;
            }
        }
        false
    }
}
