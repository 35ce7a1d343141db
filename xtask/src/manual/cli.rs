//! The command-line reference: the help of every command.

use std::fmt::Write as _;
use std::process::Command;

use crate::run::{Result, built, output};

/// The help section that is the same for all commands.
const GLOBAL_OPTIONS: &str = "Global options:";

pub(super) fn page(title: &str, program: &str) -> Result<String> {
    let mut page = format!("# {title}\n");
    describe(&mut page, program, &[])?;
    Ok(page)
}

fn describe(page: &mut String, program: &str, path: &[&str]) -> Result<()> {
    let mut command = Command::new(built()?.join(program));
    // Help shows the values of environment variables.
    let help = output(command.env_clear().args(path).arg("-h"), "")?;
    let sections: Vec<&str> = help
        .trim_end()
        .split("\n\n")
        .filter(|section| path.is_empty() || !section.starts_with(GLOBAL_OPTIONS))
        .collect();
    let name = [&[program], path].concat().join(" ");
    let _ = writeln!(
        page,
        "\n## {name}\n\n```text\n{}\n```",
        sections.join("\n\n")
    );
    let listed = sections.iter().filter_map(|section| {
        let (heading, list) = section.split_once('\n')?;
        heading
            .to_lowercase()
            .ends_with("commands:")
            .then_some(list)
    });
    listed
        .flat_map(str::lines)
        .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
        .filter(|name| !name.is_empty() && *name != "help")
        .try_for_each(|name| describe(page, program, &[path, &[name]].concat()))
}
