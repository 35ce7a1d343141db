//! A distribution's own name, version, group and command.

use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use clap::{Arg, ArgMatches, Command};
use futures::future::LocalBoxFuture;
use kubepkg_api::v1::Package;
use kubepkg_cli::{CliError, Context, Exit, ExtraCommand, Options, Out};
use serde_json::json;

use crate::desk::Desk;

/// `acme-pkg count <noun>`: counts packages.
#[derive(Debug)]
struct Count;

impl ExtraCommand for Count {
    fn command(&self) -> Command {
        Command::new("count")
            .about("Count packages")
            .arg(Arg::new("noun").required(true))
    }

    fn run<'a>(
        &'a self,
        arguments: &'a ArgMatches,
        context: &'a mut Context,
    ) -> LocalBoxFuture<'a, Result<Exit, CliError>> {
        Box::pin(async move {
            let cluster = context.cluster().await?;
            let (view, _) = cluster.inventory().await?;
            let noun = arguments
                .get_one::<String>("noun")
                .map_or("", String::as_str);
            context
                .out
                .result(&format!("{} {noun}", view.packages.len()))?;
            Ok(Exit::Done)
        })
    }
}

/// A stream that the test can look into.
#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Buffer {
    fn text(&self) -> String {
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }
}

async fn run(options: &Options, arguments: &[&str]) -> (Exit, String, String) {
    let (results, messages) = (Buffer::default(), Buffer::default());
    let out = Out::new(
        Box::new(results.clone()),
        Box::new(messages.clone()),
        Box::new(io::empty()),
    );
    let arguments = arguments.iter().map(Into::into);
    let exit = kubepkg_cli::run(options, arguments, |_| out).await;
    (exit, results.text(), messages.text())
}

#[tokio::test]
async fn a_distribution_brings_its_name_group_and_commands() {
    let desk = Desk::new().await;
    desk.create::<Package>("a", json!({})).await;
    let options = Options {
        name: "acme-pkg".into(),
        version: "9.9.9".into(),
        group: desk.group.clone(),
        install_hint: "acme install".into(),
        extra: vec![Box::new(Count)],
    };
    let kubeconfig = desk.plane.kubeconfig().to_str().unwrap();

    let counted = run(
        &options,
        &["acme-pkg", "--kubeconfig", kubeconfig, "count", "packages"],
    )
    .await;
    assert_eq!(
        counted,
        (Exit::Done, "1 packages\n".to_owned(), String::new())
    );
    let (exit, help, _) = run(&options, &["acme-pkg", "--help"]).await;
    assert_eq!(exit, Exit::Done);
    assert!(
        help.contains("acme-pkg") && help.contains("Count packages"),
        "{help}"
    );
    assert_eq!(run(&options, &["acme-pkg", "version"]).await.1, "9.9.9\n");
    let (exit, _, message) = run(
        &options,
        &["acme-pkg", "--kubeconfig", kubeconfig, "history", "a"],
    )
    .await;
    assert_eq!(exit, Exit::Error);
    assert!(message.contains(" status a"), "{message}");
    let (_, _, message) = run(
        &options,
        &["acme-pkg", "--kubeconfig", kubeconfig, "history", "b"],
    )
    .await;
    assert!(message.contains("acme-pkg list"), "{message}");
}

/// Runs a command line in this process, and returns its exit code and everything it printed.
async fn output(cli: &kubepkg_cli::Cli, line: &str) -> (Exit, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    let stream = || Box::new(file.as_file().try_clone().unwrap());
    let exit = cli
        .run(line.split(' '), |_| {
            Out::new(stream(), stream(), Box::new(std::io::empty()))
        })
        .await;
    (exit, std::fs::read_to_string(&file).unwrap())
}

#[tokio::test]
async fn help_and_completions_have_the_vendors_name_and_no_hidden_command() {
    let cli = kubepkg_cli::Cli::new("acme", "2.0.0").hide("adopt");
    for line in [
        "renamed --help",
        "renamed install --help",
        "renamed completions bash",
    ] {
        let (exit, text) = output(&cli, line).await;
        assert_eq!(exit, Exit::Done);
        assert!(
            text.contains("acme") && !text.contains("kubepkg") && !text.contains("adopt"),
            "{text}"
        );
    }
    assert_eq!(output(&cli, "acme adopt --help").await.0, Exit::Done);
    assert!(
        output(&cli, "acme install")
            .await
            .1
            .contains("acme install --help")
    );
    // `lock` has its own `-o`, which names a file.
    assert_eq!(output(&cli, "acme -o json lock").await.0, Exit::Usage);
}

#[tokio::test]
async fn replacing_or_editing_a_package_keeps_its_other_fields() {
    let desk = Desk::new().await;
    let web = json!({"valuesFrom": [{"kind": "Secret", "name": "login"}], "patches": [{"target": {"kind": "Pod"}, "patch": "{}"}]});
    let mut spec = json!({"suspend": true, "driftPolicy": "Correct", "components": {"web": web}});
    desk.create::<Package>("a", spec.clone()).await;
    let cluster = kubepkg_cli::Cluster::open(desk.client.clone(), desk.group.clone())
        .await
        .unwrap();

    let mut package = cluster.get_package("a").await.unwrap().unwrap();
    package.spec.version = "2".into();
    cluster
        .api()
        .replace("a", &kube::api::PostParams::default(), &package)
        .await
        .unwrap();
    spec["version"] = json!("2");
    assert_eq!(json!(desk.package("a").await.spec.without_defaults()), spec);

    let edit = |package: &mut Package| {
        // Someone else writes between the read and the patch.
        if package.spec.suspend {
            assert_eq!(desk.run(&["resume", "a"]).code, 0);
        }
        package.spec.variant = format!("suspended-{}", package.spec.suspend);
    };
    let edited = cluster.edit_package("a", false, edit).await.unwrap().spec;
    assert_eq!(edited.variant, "suspended-false");
    assert_eq!(json!(edited.components["web"]), web);
}
