//! `cargo xtask new-distribution`: writes a standalone project, as a renamed copy of `examples/starter`.

use std::fs;
use std::path::{Path, PathBuf};

use crate::run::{Failure, Result, file, root};
use crate::tidy;

const TEMPLATE: &str = "examples/starter";
const NAME: &str = "nimbus";
const GROUP: &str = "packages.nimbus.example";
/// How the template's manifest points at this workspace.
const PATH: &str = "path = \"../../";

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Name of the command line; the operator is NAME-operator
    #[arg(value_parser = name)]
    name: String,
    /// API group of its resources, such as packages.example.com
    #[arg(long, value_parser = group)]
    group: String,
    /// A new or empty directory
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Depend on the crates in this Git repository instead of this checkout
    #[arg(long, value_name = "URL")]
    git: Option<String>,
}

fn is_label(text: &str) -> bool {
    let is_valid = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    !text.is_empty() && !text.starts_with('-') && !text.ends_with('-') && text.chars().all(is_valid)
}

fn name(text: &str) -> std::result::Result<String, &'static str> {
    let is_valid = is_label(text) && text.len() <= 30 && text.starts_with(char::is_alphabetic);
    (is_valid && !text.starts_with("kube"))
        .then(|| text.to_owned())
        .ok_or("expected up to 30 lowercase letters, digits and '-' that start with a letter, and not with \"kube\"")
}

fn group(text: &str) -> std::result::Result<String, &'static str> {
    (text.len() <= 200 && text.contains('.') && text.split('.').all(is_label))
        .then(|| text.to_owned())
        .ok_or("expected a lowercase domain name with at least one dot")
}

/// Where a project gets the kubepkg crates.
pub(crate) enum Origin<'a> {
    Checkout,
    Git(&'a str),
    Registry,
}

pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let Arguments {
        name,
        group,
        directory,
        git,
    } = arguments;
    write(
        name,
        group,
        directory,
        &git.as_deref().map_or(Origin::Checkout, Origin::Git),
    )?;
    println!("wrote {0}; next: cd {0} && cargo test", directory.display());
    Ok(())
}

pub(crate) fn write(name: &str, group: &str, directory: &Path, origin: &Origin<'_>) -> Result<()> {
    if fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(Failure::Message(format!(
            "{} is not empty; name a new directory",
            directory.display()
        )));
    }
    let rename = |text: &str| {
        // In a Rust path the name has underscores. The group is set apart because it may contain the template's name.
        let path = format!("({}::", name.replace('-', "_"));
        let parts = text.split(GROUP).map(|part| {
            part.replace(NAME, name)
                .replace(&format!("({name}::"), &path)
        });
        parts.collect::<Vec<_>>().join(group)
    };
    let template = root().join(TEMPLATE);
    let read = |path: &Path| fs::read_to_string(path).map_err(file("read", path));
    let mut files = vec![
        (
            PathBuf::from(".gitignore"),
            "/target\n/dist\n*.key\n".to_owned(),
        ),
        // Cargo keeps these tested versions, and drops the packages that the project does not use.
        ("Cargo.lock".into(), read(&root().join("Cargo.lock"))?),
    ];
    for source in tidy::files(&template)? {
        let (path, text) = (
            source.strip_prefix(&template).unwrap_or(&source),
            rename(&read(&source)?),
        );
        let text = if path == "Cargo.toml" {
            manifest(&text, origin)
        } else {
            text
        };
        files.push((path.to_owned(), text));
    }
    files.into_iter().try_for_each(|(path, text)| {
        let path = directory.join(path);
        fs::create_dir_all(path.with_file_name(""))
            .and_then(|()| fs::write(&path, text))
            .map_err(file("write", &path))
    })
}

/// The template's manifest as that of a workspace of its own.
fn manifest(template: &str, origin: &Origin<'_>) -> String {
    let quoted = |text: &str| serde_json::json!(text).to_string();
    let relocate = |line: &str| {
        let (start, rest) = line.split_once(PATH)?;
        let (path, rest) = rest.split_once("\", ")?;
        let source = match origin {
            Origin::Checkout => {
                format!("path = {}, ", quoted(&root().join(path).to_string_lossy()))
            }
            Origin::Git(url) => format!("git = {}, ", quoted(url)),
            Origin::Registry => String::new(),
        };
        Some(format!("{start}{source}{rest}"))
    };
    let lines = template.lines().take_while(|line| *line != "[lints]");
    let lines: Vec<_> = lines
        .filter(|line| !line.contains(".workspace"))
        .map(|line| relocate(line).unwrap_or_else(|| line.to_owned()))
        .collect();
    lines.join("\n") + "\n[workspace]\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_has_only_its_own_name_and_nothing_is_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let generate = || {
            write(
                "acme-cloud",
                "acme.example",
                directory.path(),
                &Origin::Git("https://git.example/k"),
            )
        };
        generate().unwrap();
        for path in tidy::files(directory.path()).unwrap() {
            let text = fs::read_to_string(&path).unwrap();
            assert!(
                path.ends_with("Cargo.lock") || !(text.contains(NAME) || text.contains("../")),
                "{text}"
            );
        }
        let read = |path| fs::read_to_string(directory.path().join(path)).unwrap();
        assert!(read("src/bin/cli.rs").contains("acme_cloud::distribution()"));
        assert!(read("src/lib.rs").contains(r#".group("acme.example""#));
        assert!(
            read("Cargo.toml")
                .contains(r#"kubepkg-api = { git = "https://git.example/k", version"#)
        );
        assert!(generate().unwrap_err().to_string().contains("is not empty"));
    }
}
