//! `chart`: charts on their way, as the `helm` program has it: package, push, pull, log in, dependencies, indexes,
//! signatures. No cluster is needed.
//!
//! Logins are looked for where Helm and Docker keep them, and kept where Helm does. The work is that of
//! `kubepkg-charts`; here are arguments and words.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use kubepkg_charts::dependencies::{self, Brought, DependencyOptions};
use kubepkg_charts::{
    ChartAddress, IndexFile, ProvenanceWish, PullOptions, PushRequest, pull, push,
};
use kubepkg_helm::{ChartLimits, PackageOptions, list_dependencies, package};
use kubepkg_source::Credential;

use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::extensions::Extensions;
use crate::network::{ChartError, Network, read};

/// Bytes of a password from standard input.
const MAX_PASSWORD: u64 = 64 * 1024;
/// How wide a cell of the list of dependencies gets.
const CELL: usize = 80;

/// Arguments of `chart`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    network: Network,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Package a chart directory into an archive
    Package(Package),
    /// Push an archive to a registry
    Push(Push),
    /// Pull a chart from a registry or repository
    Pull(Pull),
    /// Log in to a registry
    Login(Login),
    /// Log out of a registry
    Logout {
        /// The registry, host or host:port
        host: String,
    },
    /// Manage a chart's dependencies
    #[command(subcommand)]
    Dependency(Dependency),
    /// Write the index.yaml for a directory of archives
    Index(Index),
    /// Verify the signature of an archive
    #[cfg(feature = "provenance")]
    Verify {
        /// Chart archive; its signature is read from ARCHIVE.prov
        archive: PathBuf,
        /// Keyring with the trusted public keys
        #[arg(long, value_name = "FILE")]
        keyring: PathBuf,
    },
}

#[derive(Debug, Args)]
struct Package {
    /// Chart directory
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Directory to write the archive to
    #[arg(short, long, value_name = "DIR", default_value = ".")]
    destination: PathBuf,
    /// Override the chart's version
    #[arg(long)]
    version: Option<String>,
    /// Override the chart's appVersion
    #[arg(long)]
    app_version: Option<String>,
    /// Timestamp of all files, in Unix seconds, for a reproducible archive
    #[arg(long, env = "SOURCE_DATE_EPOCH", value_name = "SECONDS")]
    stamp: Option<i64>,
    /// Sign the archive with the key whose name contains this
    #[cfg(feature = "provenance")]
    #[arg(long, value_name = "NAME", requires = "keyring")]
    sign: Option<String>,
    /// Keyring with the secret key
    #[cfg(feature = "provenance")]
    #[arg(long, value_name = "FILE")]
    keyring: Option<PathBuf>,
    /// File with the passphrase of the key
    #[cfg(feature = "provenance")]
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct Push {
    /// Chart archive; ARCHIVE.prov is pushed too if it exists
    archive: PathBuf,
    /// Destination, oci://host/path; the chart's name is appended
    destination: String,
}

#[derive(Debug, Args)]
struct Pull {
    /// oci://host/path/name, the URL of an archive, or repository/name
    chart: String,
    /// Exact version or constraint; the highest stable one by default
    #[arg(long, default_value = "")]
    version: String,
    /// Repository to look up the chart name in
    #[arg(long, value_name = "URL")]
    repo: Option<String>,
    /// Directory to write the chart to
    #[arg(short, long, value_name = "DIR", default_value = ".")]
    destination: PathBuf,
    /// Unpack the chart into a subdirectory
    #[arg(long)]
    untar: bool,
    /// Fetch the signature without verifying it
    #[arg(long)]
    prov: bool,
    /// Require a signature by a key in the keyring
    #[cfg(feature = "provenance")]
    #[arg(long, requires = "keyring")]
    verify: bool,
    /// Keyring with the trusted public keys
    #[cfg(feature = "provenance")]
    #[arg(long, value_name = "FILE")]
    keyring: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct Login {
    /// The registry, host or host:port
    host: String,
    /// Registry user name
    #[arg(short, long)]
    username: String,
    /// Read the password from standard input
    #[arg(long, required = true)]
    password_stdin: bool,
}

#[derive(Debug, Subcommand)]
enum Dependency {
    /// Resolve versions, fetch them into charts/ and write the lock file
    Update(Brings),
    /// Fetch the locked versions into charts/
    Build(Brings),
    /// List the dependencies and their status
    List {
        /// The chart
        chart: PathBuf,
    },
}

#[derive(Debug, Args)]
struct Brings {
    /// Chart directory
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Verify signatures; update requires them, build also accepts unsigned charts
    #[cfg(feature = "provenance")]
    #[arg(long, requires = "keyring")]
    verify: bool,
    /// Keyring with the trusted public keys
    #[cfg(feature = "provenance")]
    #[arg(long, value_name = "FILE")]
    keyring: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct Index {
    /// Directory with chart archives
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Base URL of the archives; URLs are relative if not set
    #[arg(long, default_value = "")]
    url: String,
    /// Merge with an existing index
    #[arg(long, value_name = "FILE")]
    merge: Option<PathBuf>,
    /// Write index.yaml in JSON format
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(
    arguments: &Arguments,
    extensions: &Extensions,
    context: &mut Context,
) -> Result<Exit, CliError> {
    let network = &arguments.network;
    let text = match &arguments.command {
        Command::Package(arguments) => packed(arguments),
        Command::Push(arguments) => pushed(arguments, network, extensions).await,
        Command::Pull(arguments) => pulled(arguments, network, extensions).await,
        Command::Login(arguments) => logged_in(arguments, network, extensions).await,
        Command::Logout { host } => logged_out(host, network),
        Command::Dependency(command) => depended(command, network, extensions).await,
        Command::Index(arguments) => indexed(arguments),
        #[cfg(feature = "provenance")]
        Command::Verify { archive, keyring } => verified(archive, keyring),
    };
    context.out.result(&text.map_err(Box::new)?)?;
    Ok(Exit::Done)
}

fn packed(arguments: &Package) -> Result<String, ChartError> {
    let options = PackageOptions {
        version: arguments.version.clone(),
        app_version: arguments.app_version.clone(),
        stamp: arguments.stamp,
        ..PackageOptions::default()
    };
    let archive = package(&arguments.folder, &arguments.destination, &options)?;
    #[cfg(feature = "provenance")]
    if let (Some(name), Some(keyring)) = (&arguments.sign, &arguments.keyring) {
        let ring = kubepkg_charts::Keyring::parse(&read(keyring)?)?;
        let passphrase = match &arguments.passphrase_file {
            Some(path) => String::from_utf8_lossy(&read(path)?).into_owned(),
            None => String::new(),
        };
        let passphrase = passphrase.lines().next().unwrap_or_default();
        let now = std::time::SystemTime::now();
        let signer = ring.signer(name)?;
        let text = signer.sign(&read(&archive)?, &file_name(&archive), passphrase, now)?;
        let beside = with_prov(&archive);
        std::fs::write(&beside, text).map_err(ChartError::file(&beside))?;
    }
    Ok(archive.display().to_string())
}

#[cfg(feature = "provenance")]
fn file_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

#[cfg(feature = "provenance")]
fn with_prov(archive: &Path) -> PathBuf {
    let mut name = archive.as_os_str().to_owned();
    name.push(".prov");
    name.into()
}

#[cfg(feature = "provenance")]
fn verified(archive: &Path, keyring: &Path) -> Result<String, ChartError> {
    let ring = kubepkg_charts::Keyring::parse(&read(keyring)?)?;
    let now = std::time::SystemTime::now();
    let provenance = read(&with_prov(archive))?;
    let signed = ring.check(&provenance, &read(archive)?, &file_name(archive), now)?;
    Ok(signed_by(&signed))
}

#[cfg(feature = "provenance")]
fn signed_by(signed: &kubepkg_charts::Signed) -> String {
    format!(
        "signed by {} with {}\n{}",
        signed.names.join(", "),
        signed.fingerprint,
        signed.digest
    )
}

async fn pushed(
    arguments: &Push,
    network: &Network,
    extensions: &Extensions,
) -> Result<String, ChartError> {
    let charts = network.charts(extensions)?;
    let request = PushRequest::of_file(&arguments.archive, &arguments.destination)?;
    let pushed = push(&charts, &request).await?;
    Ok(format!("{}\n{}", pushed.reference, pushed.manifest.digest))
}

async fn pulled(
    arguments: &Pull,
    network: &Network,
    extensions: &Extensions,
) -> Result<String, ChartError> {
    let charts = network.charts(extensions)?;
    let address = match &arguments.repo {
        Some(repository) => ChartAddress::In {
            repository: repository.clone(),
            name: arguments.chart.clone(),
        },
        None => ChartAddress::parse(&arguments.chart, &network.repositories()?)?,
    };
    let mut options = PullOptions {
        version: arguments.version.clone(),
        ..PullOptions::default()
    };
    if arguments.prov {
        options.provenance = ProvenanceWish::Keep;
    }
    #[cfg(feature = "provenance")]
    if let (true, Some(keyring)) = (arguments.verify, &arguments.keyring) {
        let ring = kubepkg_charts::Keyring::parse(&read(keyring)?)?;
        options.provenance = ProvenanceWish::Check(ring.into());
    }
    let pulled = pull(&charts, &address, &options).await?;
    let place = if arguments.untar {
        pulled.unpack(&arguments.destination, &options.limits)?
    } else {
        pulled.save(&arguments.destination)?
    };
    let mut text = place.display().to_string();
    #[cfg(feature = "provenance")]
    if let Some(signed) = &pulled.signed {
        text = format!("{text}\n{}", signed_by(signed));
    }
    if !arguments.untar {
        text = format!("{text}\n{}", pulled.digest);
    }
    Ok(text)
}

async fn logged_in(
    arguments: &Login,
    network: &Network,
    extensions: &Extensions,
) -> Result<String, ChartError> {
    let mut password = String::new();
    std::io::stdin()
        .take(MAX_PASSWORD)
        .read_to_string(&mut password)
        .map_err(ChartError::file(Path::new("standard input")))?;
    let credential = Credential::Basic {
        user: arguments.username.clone(),
        password: password.trim_end_matches(['\r', '\n']).to_owned(),
    };
    let charts = network.charts(extensions)?;
    charts.check_login(&arguments.host, &credential).await?;
    let config = network.login_config()?;
    config.store(&arguments.host, &credential)?;
    Ok(format!("logged in to {}", arguments.host))
}

fn logged_out(host: &str, network: &Network) -> Result<String, ChartError> {
    network.login_config()?.erase(host)?;
    Ok(format!("logged out of {host}"))
}

async fn depended(
    command: &Dependency,
    network: &Network,
    extensions: &Extensions,
) -> Result<String, ChartError> {
    let (brings, build) = match command {
        Dependency::List { chart } => {
            return Ok(list_dependencies(chart, &ChartLimits::default())?.to_text(CELL));
        }
        Dependency::Update(brings) => (brings, false),
        Dependency::Build(brings) => (brings, true),
    };
    let charts = network.charts(extensions)?;
    let options = DependencyOptions {
        repositories: network.repositories()?,
        provenance: wish(brings, build)?,
        ..DependencyOptions::default()
    };
    let brought = if build {
        dependencies::build(&charts, &brings.folder, &options).await?
    } else {
        dependencies::update(&charts, &brings.folder, &options).await?
    };
    Ok(told(&brought))
}

/// What becomes of the signatures of dependencies.
#[cfg(feature = "provenance")]
fn wish(brings: &Brings, build: bool) -> Result<ProvenanceWish, ChartError> {
    let (true, Some(keyring)) = (brings.verify, &brings.keyring) else {
        return Ok(ProvenanceWish::Ignore);
    };
    let ring = kubepkg_charts::Keyring::parse(&read(keyring)?)?.into();
    // As in Helm.
    Ok(if build {
        ProvenanceWish::CheckIfThere(ring)
    } else {
        ProvenanceWish::Check(ring)
    })
}

#[cfg(not(feature = "provenance"))]
#[expect(clippy::unnecessary_wraps, reason = "only a ring can't be read")]
fn wish(_: &Brings, _: bool) -> Result<ProvenanceWish, ChartError> {
    Ok(ProvenanceWish::Ignore)
}

fn told(brought: &Brought) -> String {
    let mut lines: Vec<String> = Vec::new();
    lines.extend(brought.archives.iter().map(|file| format!("charts/{file}")));
    lines.extend(
        brought
            .removed
            .iter()
            .map(|file| format!("charts/{file} removed")),
    );
    if brought.lock_written {
        lines.push("lock written".to_owned());
    }
    if lines.is_empty() {
        lines.push("nothing to do".to_owned());
    }
    lines.join("\n")
}

fn indexed(arguments: &Index) -> Result<String, ChartError> {
    let now = jiff::Timestamp::now().to_string();
    let limits = ChartLimits::default();
    let mut index = IndexFile::of_folder(&arguments.folder, &arguments.url, &now, &limits)?;
    if let Some(path) = &arguments.merge {
        index.merge(IndexFile::parse(&read(path)?)?);
    }
    index.sort();
    let path = arguments.folder.join("index.yaml");
    let text = if arguments.json {
        index.to_json()?
    } else {
        index.to_yaml()?
    };
    std::fs::write(&path, text).map_err(ChartError::file(&path))?;
    Ok(path.display().to_string())
}
