//! The demo's recipes, registry and web server.

use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use kubepkg_api::ApiGroup;
use kubepkg_sandbox::{ChartServer, FATE_ANNOTATION};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::sandbox::SandboxFailure;

macro_rules! embed {
    ($($path:literal),*) => { &[$(($path, include_str!(concat!("../../../../demo/recipes/", $path)))),*] };
}

const FILES: &[(&str, &str)] = embed![
    "greeting-api/recipe.yaml",
    "greeting-api/manifests/crd.yaml",
    "hello/recipe.yaml",
    "hello/chart/Chart.yaml",
    "hello/chart/values.yaml",
    "hello/chart/templates/web.yaml",
    "platform/recipe.yaml"
];

/// The version in the embedded recipes of `hello` and `platform`.
const FIRST: &str = "1.0.0";
/// The version in the embedded recipe of `greeting-api`.
const FIRST_API: &str = "0.3.0";
/// The version whose pods never become ready.
const BROKEN: &str = "1.2.0";
const MAX_REQUEST_BYTES: u64 = 16 << 10;

/// The servers run on loopback until this is dropped.
#[derive(Debug)]
pub(super) struct Workshop {
    pub(super) registry: ChartServer,
    pub(super) site: String,
    _server: JoinSet<()>,
}

impl Workshop {
    /// Writes the recipes to `directory/recipes`, and serves the index that will be built in `directory`.
    pub(super) async fn open(directory: &Path, group: &ApiGroup) -> Result<Self, SandboxFailure> {
        let failed = |source| SandboxFailure::Folder {
            path: directory.to_owned(),
            source,
        };
        write_recipes(&directory.join("recipes"), group).map_err(failed)?;
        let registry = ChartServer::builder().start()?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .await
            .map_err(failed)?;
        let site = format!("http://{}", listener.local_addr().map_err(failed)?);
        let (mut server, directory) = (JoinSet::new(), directory.to_owned());
        server.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, directory.clone()));
            }
        });
        Ok(Self {
            registry,
            site,
            _server: server,
        })
    }
}

fn write_recipes(directory: &Path, group: &ApiGroup) -> io::Result<()> {
    for (version, api) in [(FIRST, FIRST_API), ("1.1.0", "0.4.0"), (BROKEN, "0.5.0")] {
        for (path, text) in FILES {
            let mut text = text
                .replace(FIRST, version)
                .replace(FIRST_API, api)
                .replace(&ApiGroup::default().api_version(), &group.api_version());
            if path.starts_with("platform/") {
                // A second pinned member. The recipe ends with its requirements.
                text = format!("{text}          - {{package: greeting-api, version: ~{api}}}\n");
            }
            if version == BROKEN {
                text = text
                    .replace("progressDeadlineSeconds: 600", "progressDeadlineSeconds: 3")
                    .replace(
                        "podAnnotations: {}",
                        &format!("podAnnotations: {{{FATE_ANNOTATION}: pull-error}}"),
                    );
            }
            let path = directory.join(version).join(path);
            std::fs::create_dir_all(path.parent().unwrap_or(directory))?;
            std::fs::write(path, text)?;
        }
    }
    Ok(())
}

/// Answers one request for the index or its signature. The directory also holds keys, so nothing else is served.
async fn serve(mut stream: TcpStream, directory: PathBuf) -> io::Result<()> {
    let mut lines = BufReader::new((&mut stream).take(MAX_REQUEST_BYTES)).lines();
    let request = lines.next_line().await?.unwrap_or_default();
    while lines
        .next_line()
        .await?
        .is_some_and(|header| !header.is_empty())
    {}
    let file = ["index.yaml", "index.yaml.sig"]
        .into_iter()
        .find(|name| request.starts_with(&format!("GET /{name} ")));
    let (status, body) = match file {
        Some(name) => (
            "200 OK",
            tokio::fs::read_to_string(directory.join(name)).await?,
        ),
        None => ("404 Not Found", String::new()),
    };
    let response = format!(
        "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(response.as_bytes()).await
}
