//! From the arguments of the process to its exit code: parses, dispatches to a command group and reports errors.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args as _, FromArgMatches as _, Subcommand as _};

use crate::args::{Format, Global};
use crate::cluster::Connection;
use crate::cmd::{self, Command};
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::help;
use crate::options::Options;
use crate::out::{Color, Out};
use crate::report::Report;

const ABOUT: &str = "A package manager for Kubernetes platforms";
const AFTER_HELP: &str = "Exit codes: 0 success, 1 error, 2 invalid usage, 3 changes pending (--dry-run, plan --exit-code), 4 not ready in time.";

#[derive(Clone, Copy)]
pub(crate) struct Program<'a> {
    pub(crate) options: &'a Options,
    pub(crate) extensions: &'a Extensions,
}

impl Program<'_> {
    pub(crate) fn main(self) -> ExitCode {
        match tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
        {
            Ok(runtime) => runtime
                .block_on(self.run(std::env::args_os(), Out::process))
                .0
                .into(),
            Err(error) => {
                Out::process(Color::Auto).message(&format!("error: cannot start: {error}"));
                Exit::Error.into()
            }
        }
    }

    /// Runs one command line, and returns the streams for the next.
    pub(crate) async fn run(
        self,
        arguments: impl IntoIterator<Item = OsString>,
        out: impl FnOnce(Color) -> Out,
    ) -> (Exit, Out) {
        let matches = match help::grouped(self.root().subcommands(self.commands()))
            .try_get_matches_from(arguments)
        {
            Ok(matches) => matches,
            Err(error) => {
                let mut out = out(Color::Auto);
                return (usage(&error, &mut out), out);
            }
        };
        let color = matches
            .get_one::<Color>("color")
            .copied()
            .unwrap_or_default();
        let mut context = context(self.options, &matches, out(color));
        let exit = match self.dispatch(&matches, &mut context).await {
            Ok(exit) => exit,
            // The reader, such as `head`, has seen enough.
            Err(CliError::Output(error)) if error.kind() == std::io::ErrorKind::BrokenPipe => {
                Exit::Done
            }
            Err(error) => {
                context
                    .out
                    .message(&Report::of(&error, self.options).render());
                error.exit()
            }
        };
        (exit, context.out)
    }

    /// Without hidden commands, which completion scripts would otherwise include.
    pub(crate) fn visible_command(self) -> clap::Command {
        let visible = self
            .commands()
            .into_iter()
            .filter(|command| !command.is_hide_set());
        help::grouped(self.root().subcommands(visible))
    }

    fn root(self) -> clap::Command {
        Global::augment_args(clap::Command::new(&self.options.name))
            .bin_name(&self.options.name)
            .version(&self.options.version)
            .about(self.extensions.about.as_deref().unwrap_or(ABOUT).to_owned())
            .after_help(AFTER_HELP)
            .max_term_width(80)
            .subcommand_required(true)
            .arg_required_else_help(true)
    }

    fn commands(self) -> Vec<clap::Command> {
        let built_in = Command::augment_subcommands(clap::Command::default());
        let built_in = help::with_defaults(built_in, self.extensions);
        let extra: Vec<_> = self
            .options
            .extra
            .iter()
            .map(|extra| extra.command())
            .collect();
        let kept = built_in.get_subcommands().filter(|command| {
            extra
                .iter()
                .all(|other| other.get_name() != command.get_name())
        });
        let commands = kept.chain(&extra).enumerate().map(|(position, command)| {
            let hidden = command.is_hide_set()
                || self
                    .extensions
                    .hidden
                    .iter()
                    .any(|name| name == command.get_name());
            command.clone().hide(hidden).display_order(position)
        });
        commands.collect()
    }

    async fn dispatch(self, matches: &ArgMatches, context: &mut Context) -> Result<Exit, CliError> {
        let Self {
            options,
            extensions,
        } = self;
        if let Some((name, arguments)) = matches.subcommand()
            && let Some(extra) = options
                .extra
                .iter()
                .find(|extra| extra.command().get_name() == name)
        {
            return extra.run(arguments, context).await;
        }
        // clap passes a leading `-o FORMAT` down even to a command whose `-o` names a file, and would then panic.
        if matches!(matches.try_get_one::<Format>("output"), Ok(Some(_)))
            && writes_file(&self.commands(), matches)
        {
            return Err(CliError::other(
                "for this command, -o names a file and goes after the command",
            )
            .with_exit(Exit::Usage));
        }
        let command = match Command::from_arg_matches(matches) {
            Ok(command) => command,
            Err(error) => return Ok(usage(&error, &mut context.out)),
        };
        match &command {
            Command::Package(command) => {
                Box::pin(cmd::package::run(command, extensions, context)).await
            }
            Command::Repo(command) => Box::pin(cmd::repo::run(command, extensions, context)).await,
            Command::Author(command) => {
                Box::pin(cmd::author::run(command, extensions, context)).await
            }
            Command::Render(command) => {
                Box::pin(cmd::render::run(command, extensions, context)).await
            }
            Command::Bundle(command) => {
                Box::pin(cmd::bundle::run(command, extensions, context)).await
            }
            Command::Hub(command) => Box::pin(cmd::hub::run(command, extensions, context)).await,
            Command::Draft(command) => {
                Box::pin(cmd::draft::run(command, extensions, context)).await
            }
            Command::App(command) => Box::pin(cmd::app::run(command, extensions, context)).await,
            Command::Bootstrap(command) => {
                Box::pin(cmd::bootstrap::run(command, extensions, context)).await
            }
            #[cfg(feature = "sandbox")]
            Command::Sandbox(command) => {
                // The demo has a repository of its own, which a distribution's policy need not admit.
                let neutral = Program {
                    options,
                    extensions: &Extensions::default(),
                };
                let execute = |words: Vec<OsString>, out: Out| {
                    futures::FutureExt::boxed_local(neutral.run(words, |_| out))
                };
                Box::pin(cmd::sandbox::run(command, &execute, extensions, context)).await
            }
            Command::Chart(arguments) => {
                Box::pin(cmd::chart::run(arguments, extensions, context)).await
            }
            Command::Version => {
                context.out.result(&options.version)?;
                Ok(Exit::Done)
            }
            Command::Completions(arguments) => {
                cmd::completions::run(arguments, self.visible_command(), context)
            }
        }
    }
}

/// Whether the selected command declares an `output` argument of its own.
fn writes_file<'a>(
    commands: impl IntoIterator<Item = &'a clap::Command>,
    matches: &ArgMatches,
) -> bool {
    let Some((name, matches)) = matches.subcommand() else {
        return false;
    };
    commands
        .into_iter()
        .find(|command| command.get_name() == name)
        .is_some_and(|command| {
            command
                .get_arguments()
                .any(|argument| argument.get_id() == "output")
                || writes_file(command.get_subcommands(), matches)
        })
}

fn usage(error: &clap::Error, out: &mut Out) -> Exit {
    let text = error.render().ansi().to_string();
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            // Nobody reads it any more: nothing to tell.
            let _ = out.result(&text);
            Exit::Done
        }
        _ => {
            out.message(&text);
            Exit::Usage
        }
    }
}

fn context(options: &Options, matches: &ArgMatches, out: Out) -> Context {
    Context {
        program: options.name.clone(),
        version: options.version.clone(),
        group: matches
            .get_one("api_group")
            .cloned()
            .unwrap_or_else(|| options.group.clone()),
        connection: Connection {
            kubeconfig: matches.get_one("kubeconfig").cloned(),
            context: matches.get_one("context").cloned(),
        },
        // Commands that write a file redefine `output` as a path.
        format: matches
            .try_get_one("output")
            .ok()
            .flatten()
            .copied()
            .unwrap_or_default(),
        out,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command() -> clap::Command {
        Program {
            options: &Options::default(),
            extensions: &Extensions::default(),
        }
        .visible_command()
    }

    #[test]
    fn the_command_line_is_consistent() {
        command().debug_assert();
    }

    #[test]
    fn only_general_commands_are_left_for_the_last_group() {
        let help = command().render_help().to_string();
        let (_, other) = help.split_once("Other commands:\n").unwrap();
        let lines = other.lines().take_while(|line| !line.is_empty());
        let names: Vec<_> = lines
            .filter_map(|line| line.split_whitespace().next())
            .collect();
        assert_eq!(names, ["version", "completions", "help"]);
    }

    #[test]
    fn global_options_stand_before_or_after_the_command() {
        for line in [
            ["kubepkg", "-o", "json", "list"],
            ["kubepkg", "list", "-o", "json"],
        ] {
            let parsed = command().try_get_matches_from(line).unwrap();
            assert_eq!(parsed.get_one("output"), Some(&Format::Json));
        }
        assert!(
            command()
                .try_get_matches_from(["kubepkg", "list", "-o", "table"])
                .is_err()
        );
        assert!(
            command()
                .try_get_matches_from(["kubepkg", "list", "--api-group", "nodots"])
                .is_err()
        );
    }

    #[test]
    fn timeouts_are_go_durations_above_zero() {
        let parse = |timeout| {
            command().try_get_matches_from([
                "kubepkg",
                "remove",
                "a",
                "--wait",
                "--timeout",
                timeout,
            ])
        };
        assert!(parse("1h30m").is_ok());
        for bad in ["0", "-1m", "10", "ten"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
