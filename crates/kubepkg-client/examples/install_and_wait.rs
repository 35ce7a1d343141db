//! Installs the packages on the command line and waits for them: `install_and_wait NAME[@CONSTRAINT]...`.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Duration;

use kubepkg_client::{ApiGroup, Cluster, Installer, Update};

type Error = Box<dyn std::error::Error + Send + Sync>;

async fn install(names: Vec<String>) -> Result<(), Error> {
    let cluster = Cluster::connect(ApiGroup::default()).await?;
    let installer = Installer::open(&cluster).await?;
    let requests: Result<Vec<_>, _> = names.iter().map(|name| name.parse()).collect();
    let proposal = installer.planner().plan(&requests?)?;
    let goals = installer.apply(&proposal).await?;
    let report = |update: Update<'_>| {
        if let Update::Changed(package, state) = update {
            println!("{package}: {}", state.text());
        }
    };
    Ok(cluster
        .wait(&goals, Duration::from_mins(10), report)
        .await?)
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    // A service would spawn one task for each request.
    tokio::spawn(install(std::env::args().skip(1).collect())).await?
}
