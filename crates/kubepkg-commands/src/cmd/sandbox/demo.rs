//! `demo`: a platform that goes back as one, on an embedded cluster, without a network or any other program.
//!
//! Every command that is shown is run, with the arguments shown. Only the servers and the pods are simulated.

mod workshop;

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::time::Instant;

use clap::Args;
use futures::future::LocalBoxFuture;

use super::serve::Ends;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::out::{Label, Out};
use crate::sandbox::{Sandbox, Settings};
use workshop::Workshop;

/// Runs another command line of this program on the given streams, and returns them.
pub(crate) type Execute<'a> = dyn Fn(Vec<OsString>, Out) -> LocalBoxFuture<'a, (Exit, Out)> + 'a;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Keep the cluster running until Ctrl-C
    #[arg(long)]
    keep: bool,
}

/// A command line and its expected exit code.
type Line = (&'static str, Exit);

/// Commands that run before the first chapter. They are not shown.
const SETUP: &[&str] = &[
    "build ./recipes --registry $REGISTRY --cache-dir ./cache -o ./dist",
    "repo keygen ./release",
    "repo index ./dist --sign-key ./release.key -o ./index.yaml",
    "repo add main $SITE/index.yaml --public-key ./release.pub",
    "install platform@1.0 --yes --wait",
    "install platform@1.1 --yes --wait",
];

const STORY: &[(&str, &[Line])] = &[
    (
        "Roll the whole platform back",
        &[
            ("list", Exit::Done),
            ("rollback platform --wait", Exit::Done),
        ],
    ),
    (
        "A failed upgrade goes back as one: the image of hello 1.2.0 is missing",
        &[
            ("install platform@1.2 --atomic --yes --wait", Exit::Error),
            ("history greeting-api", Exit::Done),
            ("list", Exit::Done),
        ],
    ),
];

pub(crate) async fn run(
    arguments: &Arguments,
    execute: &Execute<'_>,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let begin = Instant::now();
    let mut ends = Ends::new().map_err(Box::new)?;
    let settings = Settings {
        group: context.group.clone(),
        ..Settings::default()
    };
    let sandbox = Sandbox::start(&settings).await.map_err(Box::new)?;
    let workshop = Workshop::open(sandbox.folder(), &context.group)
        .await
        .map_err(Box::new)?;
    let stage = Stage {
        sandbox: &sandbox,
        workshop: &workshop,
        execute,
    };
    tokio::select! {
        played = stage.play(context) => played?,
        () = ends.first() => return Ok(Exit::Error),
    }
    context
        .out
        .result(&format!("\ndone in {:.1} s", begin.elapsed().as_secs_f32()))?;
    if arguments.keep {
        context.out.result(&format!(
            "The cluster runs until Ctrl-C. In another shell, try:\n  export KUBECONFIG={}\n  {} history platform",
            sandbox.kubeconfig().display(), context.program
        ))?;
        ends.first().await;
    }
    sandbox.end().await;
    Ok(Exit::Done)
}

struct Stage<'a, 'e> {
    sandbox: &'a Sandbox,
    workshop: &'a Workshop,
    execute: &'a Execute<'e>,
}

impl Stage<'_, '_> {
    async fn play(&self, context: &mut Context) -> Result<(), CliError> {
        context.out.result(&format!(
            "This demo runs {} on an embedded cluster with simulated pods. It builds a platform from\n\
             recipes, publishes it in a signed repository, installs version 1.0 and upgrades it to 1.1.",
            context.program,
        ))?;
        for line in SETUP {
            self.run(&(line, Exit::Done), context).await?;
        }
        for (title, lines) in STORY {
            let title = Label::Head.paint(&format!("== {title}"));
            context.out.result(&format!("\n{title}"))?;
            for line in *lines {
                let command = format!("$ {} {}", context.program, line.0);
                context.out.result(&command)?;
                let results = self.run(line, context).await?;
                context.out.result(&results)?;
            }
        }
        Ok(())
    }

    /// Runs a command and returns its results. Its progress messages are shown only if it ends unexpectedly.
    async fn run(
        &self,
        (line, expected): &Line,
        context: &mut Context,
    ) -> Result<String, CliError> {
        let [results, messages] =
            ["results", "messages"].map(|name| self.sandbox.folder().join(name));
        let out = Out::new(
            Box::new(File::create(&results)?),
            Box::new(File::create(&messages)?),
            Box::new(io::empty()),
        );
        let (exit, _) = (self.execute)(self.expand(line, context), out).await;
        if exit == *expected {
            return Ok(fs::read_to_string(results)?);
        }
        context.out.message(&fs::read_to_string(messages)?);
        Err(CliError::Demo {
            command: format!("{} {line}", context.program),
            code: exit.code(),
            expected: expected.code(),
        })
    }

    /// Applies the demo's cluster, working directory and variables.
    fn expand(&self, line: &str, context: &Context) -> Vec<OsString> {
        let line = line
            .replace("$REGISTRY", &self.workshop.registry.registry_url())
            .replace("$SITE", &self.workshop.site);
        let mut words: Vec<OsString> = vec![
            context.program.clone().into(),
            "--kubeconfig".into(),
            self.sandbox.kubeconfig().into(),
            "--api-group".into(),
            context.group.to_string().into(),
        ];
        words.extend(line.split(' ').map(|word| match word.strip_prefix("./") {
            Some(path) => self.sandbox.folder().join(path).into(),
            None => word.into(),
        }));
        words
    }
}
