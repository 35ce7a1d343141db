//! The first page of help, with the commands in groups, and a distribution's defaults for built-in flags.

use std::fmt::Write as _;

use clap::Command;
use kubepkg_distribution::Distribution;

use crate::out::Label;
use crate::table::wrap;

/// Commands that no group names, such as those of a distribution, are in the last.
const GROUPS: [(&str, &str); 7] = [
    (
        "Install",
        "install plan upgrade remove import adopt rollback retry suspend resume",
    ),
    (
        "Inspect",
        "list status tree why values history outdated doctor",
    ),
    ("Repository", "search show lock repo trust publish"),
    (
        "Authoring",
        "init validate build test recipe images push app draft chart",
    ),
    ("Delivery", "bootstrap render bundle sbom scan cluster set"),
    ("Sandbox", "demo sandbox"),
    ("Other", ""),
];

const COLUMNS: usize = 80;
const TEMPLATE: &str = "{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}";

/// Lists the visible commands of `root` by group, in place of clap's single list.
pub(crate) fn grouped(root: Command) -> Command {
    let mut rows: Vec<(String, String)> = (root.get_subcommands())
        .filter(|command| !command.is_hide_set())
        .map(|command| {
            let about = command
                .get_about()
                .map(ToString::to_string)
                .unwrap_or_default();
            let aliases = command
                .get_visible_aliases()
                .flat_map(|alias| [" [alias: ", alias, "]"]);
            (
                command.get_name().to_owned(),
                about + &aliases.collect::<String>(),
            )
        })
        .collect();
    rows.push(("help".to_owned(), "Print the help of a command".to_owned()));
    let width = rows
        .iter()
        .map(|(name, _)| name.len())
        .max()
        .unwrap_or_default()
        + 2;
    let mut text = String::new();
    for (heading, names) in GROUPS {
        let position = |name: &str| names.split(' ').position(|other| other == name);
        let mut group: Vec<_> = rows
            .extract_if(.., |(name, _)| names.is_empty() || position(name).is_some())
            .collect();
        group.sort_by_key(|(name, _)| position(name));
        if !group.is_empty() {
            let _ = writeln!(
                text,
                "\n{}",
                Label::Head.paint(&format!("{heading} commands:"))
            );
        }
        for (name, about) in group {
            let about = wrap(&about, COLUMNS.saturating_sub(width + 2), 0)
                .replace('\n', &format!("\n  {:width$}", ""));
            let _ = writeln!(text, "  {name:width$}{about}");
        }
    }
    let options = Label::Head.paint("Global options:");
    root.before_help(text.trim().to_owned())
        .help_template(format!("{TEMPLATE}{options}\n{{options}}{{after-help}}"))
}

/// Makes the image and the namespace of a distribution the defaults of their flags.
pub(crate) fn with_defaults(mut built_in: Command, distribution: &Distribution) -> Command {
    let default = |command: Command, flag: &'static str, value: &String| {
        command.mut_arg(flag, |argument| {
            argument.required(false).default_value(value.clone())
        })
    };
    let namespace = distribution.namespace.clone();
    if let Some(namespace) = &namespace {
        built_in = built_in.mut_subcommand("cluster", |cluster| {
            cluster.mut_subcommand("add", |add| default(add, "namespace", namespace))
        });
    }
    built_in.mut_subcommand("bootstrap", |bootstrap| {
        let flags = [("image", &distribution.image), ("namespace", &namespace)];
        let set = flags
            .into_iter()
            .filter_map(|(flag, value)| Some((flag, value.as_ref()?)));
        set.fold(bootstrap, |command, (flag, value)| {
            default(command, flag, value)
        })
    })
}
