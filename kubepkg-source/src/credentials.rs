//! Who a fetch says it is, per repository.
//!
//! Credentials come from sources asked in order; the first that knows the repository wins. The
//! source that is built in is a Docker `config.json` with its `auths`, `credHelpers` and
//! `credsStore`, read anew for every fetch, so that a rotated secret counts at once. A key of
//! `auths` may name a path below the registry, the longest one that fits counts. A file that says nothing
//! about logins can leave them to the key chain of the desktop, as Helm does. Nothing here is
//! printed: the debug form of a credential shows no secret, and the output of a helper is never
//! part of an error.

use std::ffi::OsStr;
use std::fmt;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use docker_credential::{CredentialRetrievalError, DockerCredential};
use serde_json::{Map, Value, json};
use url::Url;

use crate::tls::Tls;

/// What Docker Hub is called in Docker's own configuration.
pub(crate) const DOCKER_HUB_KEY: &str = "https://index.docker.io/v1/";
/// Bytes of a `config.json` that are read; a Secret can't be larger.
const CONFIG_BYTES: u64 = 1024 * 1024;

/// A way to prove who one is.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Credential {
    /// A user name and a password.
    Basic {
        /// The user name.
        user: String,
        /// The password.
        password: String,
    },
    /// A token that a registry's token service exchanges for access (OAuth2 refresh token).
    IdentityToken(String),
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Basic { user, .. } => write!(f, "Basic({user}, …)"),
            Self::IdentityToken(_) => f.write_str("IdentityToken(…)"),
        }
    }
}

/// Credentials can't be looked up.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CredentialError {
    /// The configuration file can't be read.
    #[error("reading registry config {}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// What went wrong.
        #[source]
        source: std::io::Error,
    },
    /// The configuration file is no Docker configuration.
    #[error("registry config {} is not a Docker config.json", path.display())]
    Format {
        /// The file.
        path: PathBuf,
    },
    /// The entry of the server is broken.
    #[error("registry config {}: entry {server:?} can't be decoded", path.display())]
    Entry {
        /// The file.
        path: PathBuf,
        /// The key that was looked up.
        server: String,
    },
    /// The credential helper can't be run or failed.
    #[error("registry config {}: the credential helper for {server:?} failed", path.display())]
    Helper {
        /// The file.
        path: PathBuf,
        /// The server that the helper was asked for.
        server: String,
    },
    /// A certificate or key file of a repository cannot be read.
    #[error("failed to read TLS file {}", path.display())]
    Certificate {
        /// The file.
        path: PathBuf,
        /// What went wrong.
        #[source]
        source: std::io::Error,
    },
}

impl CredentialError {
    /// Whether asking again later can help: after a failed helper or an interrupted read.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Read { source, .. } => source.kind() == std::io::ErrorKind::Interrupted,
            other => matches!(other, Self::Helper { .. }),
        }
    }
}

/// Where credentials come from.
///
/// # Examples
/// ```
/// use kubepkg_source::{Charts, Credential, CredentialError, CredentialSource, SourceOptions};
///
/// struct Token(String);
///
/// impl CredentialSource for Token {
///     fn credential(&self, host: &str, _path: &str) -> Result<Option<Credential>, CredentialError> {
///         Ok((host == "registry.example.org").then(|| Credential::IdentityToken(self.0.clone())))
///     }
/// }
///
/// let mut options = SourceOptions::default();
/// options.credentials.push(std::sync::Arc::new(Token("made-up".into())));
/// let charts = Charts::new(options)?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub trait CredentialSource: Send + Sync {
    /// The credential for a path of a registry or repository host, or `None` when this source has
    /// none. May block: it is called on a thread where that is allowed.
    ///
    /// # Errors
    ///
    /// The source has something to say about the host, but it can't be read.
    fn credential(&self, host: &str, path: &str) -> Result<Option<Credential>, CredentialError>;

    /// The settings configured for the HTTP repository that contains a URL. May block.
    ///
    /// # Errors
    ///
    /// The source knows the repository, but its settings cannot be read.
    fn repository(&self, _url: &Url) -> Result<Option<RepositorySettings>, CredentialError> {
        Ok(None)
    }

    /// Whether [`credential`](Self::credential) is withheld from `http://` URLs even on loopback. Elsewhere it always
    /// is, unless plain HTTP was requested.
    fn requires_tls(&self) -> bool {
        false
    }
}

/// How to access one HTTP repository, like an entry of Helm's `repositories.yaml`.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct RepositorySettings {
    /// The credential, which is sent whatever the scheme of the repository.
    pub credential: Option<Credential>,
    /// Also sends the credential to other hosts that the index lists archives on.
    pub pass_credentials: bool,
    /// Added to the client's own TLS settings.
    pub tls: Tls,
}

/// A Docker `config.json`.
#[derive(Debug, Clone)]
pub struct DockerConfig {
    path: PathBuf,
    /// A file that somebody named must exist, the usual one need not.
    required: bool,
    /// The credential helper for all registries while the file names none and holds no login.
    native: Option<String>,
}

struct InMemory {
    named: DockerConfig,
    logins: Map<String, Value>,
}

impl CredentialSource for InMemory {
    fn credential(&self, host: &str, path: &str) -> Result<Option<Credential>, CredentialError> {
        self.named.look_up(&self.logins, host, path)
    }

    fn requires_tls(&self) -> bool {
        true
    }
}

/// The credential helper for this system's keychain, under Docker's name for it, if its program is in one of the directories
/// of `path` (the variable `PATH`).
pub fn native_helper(path: Option<&OsStr>) -> Option<String> {
    let folders: Vec<PathBuf> = std::env::split_paths(path?).collect();
    let there = |program: &str| {
        let program = format!("{program}{}", std::env::consts::EXE_SUFFIX);
        folders.iter().any(|folder| folder.join(&program).is_file())
    };
    let name = match std::env::consts::OS {
        "macos" => "osxkeychain",
        "windows" => "wincred",
        "linux" if there("pass") => "pass",
        "linux" => "secretservice",
        _ => return None,
    };
    there(&format!("docker-credential-{name}")).then(|| name.to_owned())
}

/// Whether a configuration says where logins are, or holds one.
fn says_logins(config: &Map<String, Value>) -> bool {
    ["credsStore", "credHelpers", "auths"]
        .iter()
        .any(|key| match config.get(*key) {
            Some(Value::String(name)) => !name.is_empty(),
            Some(Value::Object(table)) => !table.is_empty(),
            _ => false,
        })
}

impl DockerConfig {
    /// The file at this path; it is an error when it is missing.
    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            required: true,
            native: None,
        }
    }

    /// The file at this path, which need not be there.
    pub fn if_there(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            required: false,
            native: None,
        }
    }

    /// The logins of a configuration held in memory, such as an image pull Secret; errors call it `name`.
    /// Credential helpers that it names are never run.
    ///
    /// # Errors
    ///
    /// The content is not a Docker configuration.
    pub fn from_bytes(
        name: &str,
        content: &[u8],
    ) -> Result<impl CredentialSource + use<>, CredentialError> {
        let named = Self::at(name);
        let logins = Map::from_iter([("auths".to_owned(), auths(&named.parse(content)?))]);
        Ok(InMemory { named, logins })
    }

    /// The file that Docker reads, if it exists: `config.json` in the directory
    /// `docker_config` (the variable `DOCKER_CONFIG`) or else in `.docker` below `home`.
    pub fn usual(docker_config: Option<&Path>, home: Option<&Path>) -> Option<Self> {
        let folder = match docker_config {
            Some(folder) => folder.to_path_buf(),
            None => home?.join(".docker"),
        };
        Some(Self::if_there(folder.join("config.json")))
    }

    /// Leaves logins to this credential helper while the file names none and holds no login; the first login that is
    /// kept writes its name into the file. [`native_helper`] finds the one of the desktop.
    #[must_use]
    pub fn or_native(mut self, helper: Option<String>) -> Self {
        self.native = helper;
        self
    }

    /// The helper for all registries that a configuration does not name itself.
    pub(crate) fn native(&self, config: &Map<String, Value>) -> Option<&str> {
        let native = self.native.as_deref();
        native.filter(|_| !says_logins(config))
    }

    /// The file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The content, or `None` when there is no file: for writers, who make it.
    pub(crate) fn read_or_none(&self) -> Result<Option<Vec<u8>>, CredentialError> {
        Self::if_there(&self.path).read()
    }

    pub(crate) fn format_error(&self) -> CredentialError {
        CredentialError::Format {
            path: self.path.clone(),
        }
    }

    /// Parses the content; an empty file is an empty configuration.
    pub(crate) fn parse(&self, content: &[u8]) -> Result<Map<String, Value>, CredentialError> {
        let content = content
            .strip_prefix("\u{feff}".as_bytes())
            .unwrap_or(content);
        if content.trim_ascii().is_empty() {
            return Ok(Map::new());
        }
        let config: Option<Map<String, Value>> =
            serde_json::from_slice(content).map_err(|_| self.format_error())?;
        let mut config = config.unwrap_or_default();
        config.retain(|_, value| !value.is_null());
        Ok(config)
    }

    fn read(&self) -> Result<Option<Vec<u8>>, CredentialError> {
        let failed = |source| CredentialError::Read {
            path: self.path.clone(),
            source,
        };
        let file = match std::fs::File::open(&self.path) {
            Ok(file) => file,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound && !self.required => {
                return Ok(None);
            }
            Err(error) => return Err(failed(error)),
        };
        let mut content = Vec::new();
        file.take(CONFIG_BYTES)
            .read_to_end(&mut content)
            .map_err(failed)?;
        Ok(Some(content))
    }
}

impl CredentialSource for DockerConfig {
    fn credential(&self, host: &str, path: &str) -> Result<Option<Credential>, CredentialError> {
        let config = self.parse(&self.read()?.unwrap_or_default())?;
        self.look_up(&config, host, path)
    }

    fn requires_tls(&self) -> bool {
        true
    }
}

impl DockerConfig {
    fn look_up(
        &self,
        config: &Map<String, Value>,
        host: &str,
        path: &str,
    ) -> Result<Option<Credential>, CredentialError> {
        let native = self.native(config);
        let inline = json!({ "auths": auths(config) });
        let mut failed = None;
        // As in Docker and Helm, a helper takes precedence over a login left in the file.
        let stores = servers(config, host, path).into_iter().flat_map(|server| {
            let helper = helper_name(config, &server)
                .or(native)
                .map(|name| json!({ "credsStore": name }));
            helper
                .into_iter()
                .chain([inline.clone()])
                .map(move |store| (server.clone(), store.to_string()))
        });
        for (server, store) in stores {
            match docker_credential::get_credential_from_reader(store.as_bytes(), &server) {
                Ok(DockerCredential::UsernamePassword(user, password))
                    if user.is_empty() && password.is_empty() => {}
                Ok(DockerCredential::UsernamePassword(user, password)) => {
                    return Ok(Some(Credential::Basic { user, password }));
                }
                Ok(DockerCredential::IdentityToken(token)) => {
                    return Ok(Some(Credential::IdentityToken(token)));
                }
                Err(CredentialRetrievalError::NoCredentialConfigured) => {}
                // What Docker's helpers say about a server that they don't know.
                Err(CredentialRetrievalError::HelperFailure { stdout, .. })
                    if stdout.contains("credentials not found") => {}
                Err(error) => failed = Some(self.error(&error, server)),
            }
        }
        if let (Some(helper), Some(error)) = (native, &failed) {
            // Nobody asked for it: a session without a desktop has none that works.
            tracing::warn!(helper, %error, "failed to read logins from the keychain");
            return Ok(None);
        }
        failed.map_or(Ok(None), Err)
    }

    fn error(&self, error: &CredentialRetrievalError, server: String) -> CredentialError {
        let path = self.path.clone();
        match error {
            CredentialRetrievalError::HelperFailure { .. }
            | CredentialRetrievalError::HelperCommunicationError
            | CredentialRetrievalError::MalformedHelperResponse => {
                CredentialError::Helper { path, server }
            }
            CredentialRetrievalError::ConfigReadError => CredentialError::Format { path },
            _ => CredentialError::Entry { path, server },
        }
    }
}

/// The credential helper that a configuration names for a server. A blank name is no helper.
pub(crate) fn helper_name<'a>(config: &'a Map<String, Value>, server: &str) -> Option<&'a str> {
    let own = config
        .get("credHelpers")
        .and_then(|helpers| helpers.get(server));
    [own, config.get("credsStore")]
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .find(|name| !name.trim().is_empty())
}

/// The logins in the file as Helm reads them: empty fields are absent, and `auth` overrides `username`.
fn auths(config: &Map<String, Value>) -> Value {
    let mut auths = config.get("auths").cloned().unwrap_or_default();
    if let Some(entries) = auths.as_object_mut() {
        entries.retain(|_, entry| entry.is_object());
        for entry in entries.values_mut().filter_map(Value::as_object_mut) {
            entry.retain(|_, value| value.as_str().is_some_and(|text| !text.is_empty()));
            if entry.contains_key("auth") {
                entry.remove("username");
            }
        }
    }
    auths
}

/// The keys to look up, in order: the longest path that the configuration names, then the host.
fn servers(config: &Map<String, Value>, host: &str, path: &str) -> Vec<String> {
    let named = |key: &str| {
        ["auths", "credHelpers"].iter().any(|table| {
            config
                .get(*table)
                .and_then(|table| table.get(key))
                .is_some()
        })
    };
    let mut servers = Vec::new();
    let mut prefix = format!("{host}/{path}");
    while let Some((shorter, _)) = prefix.rsplit_once('/') {
        if named(&prefix) {
            servers.push(prefix.clone());
        }
        prefix = shorter.to_owned();
    }
    if matches!(
        host,
        "docker.io" | "index.docker.io" | "registry-1.docker.io"
    ) {
        servers.push(DOCKER_HUB_KEY.to_owned());
        servers.push("index.docker.io".to_owned());
    } else {
        servers.push(host.to_owned());
    }
    servers
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lookup(config: &str, host: &str, path: &str) -> Result<Option<Credential>, CredentialError> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("config.json");
        std::fs::write(&file, config).unwrap();
        DockerConfig::at(file).credential(host, path)
    }

    fn basic(user: &str, password: &str) -> Credential {
        Credential::Basic {
            user: user.into(),
            password: password.into(),
        }
    }

    #[test]
    fn the_longest_path_wins() {
        // base64: a:1 = YTox, b:2 = Yjoy
        let config = r#"{"auths":{"r.example":{"auth":"YTox"},"r.example/org":{"auth":"Yjoy"}}}"#;
        assert_eq!(
            lookup(config, "r.example", "org/charts/web").unwrap(),
            Some(basic("b", "2"))
        );
        assert_eq!(
            lookup(config, "r.example", "organ").unwrap(),
            Some(basic("a", "1"))
        );
        assert_eq!(lookup(config, "other.example", "org").unwrap(), None);
    }

    #[test]
    fn docker_hub_has_many_names() {
        let config = r#"{"auths":{"https://index.docker.io/v1/":{"auth":"YTox"}}}"#;
        for host in ["docker.io", "registry-1.docker.io", "index.docker.io"] {
            assert_eq!(
                lookup(config, host, "org/web").unwrap(),
                Some(basic("a", "1")),
                "{host}"
            );
        }
    }

    #[test]
    fn identity_tokens_are_kept_apart() {
        let config = r#"{"auths":{"r.example":{"auth":"YToxCg==","identitytoken":"t"}}}"#;
        let token = Credential::IdentityToken("t".into());
        assert_eq!(lookup(config, "r.example", "x").unwrap(), Some(token));
    }

    #[test]
    fn a_missing_file_counts_only_when_it_was_named() {
        let folder = tempfile::tempdir().unwrap();
        let named = DockerConfig::at(folder.path().join("none.json"));
        assert!(matches!(
            named.credential("h", "p"),
            Err(CredentialError::Read { .. })
        ));
        let usual = DockerConfig::usual(Some(folder.path()), None).unwrap();
        assert!(usual.credential("h", "p").unwrap().is_none());
    }

    #[test]
    fn the_key_chain_of_the_desktop_has_logins_that_the_file_does_not_speak_of() {
        let desk = DockerConfig::if_there("none").or_native(Some("desk".into()));
        for (config, expected) in [
            ("{}", Some("desk")),
            (
                r#"{"auths":{},"credsStore":"","HttpHeaders":{}}"#,
                Some("desk"),
            ),
            (r#"{"auths":{"h":{}}}"#, None),
            (r#"{"credHelpers":{"h":"own"}}"#, None),
            (r#"{"credsStore":"own"}"#, None),
        ] {
            let config = serde_json::from_str(config).unwrap();
            assert_eq!(desk.native(&config), expected, "{config:?}");
        }
    }

    #[test]
    fn errors_and_debug_forms_hold_no_secret() {
        let error = lookup(r#"{"auths":{"h":{"auth":"c2VjcmV0"}}}"#, "h", "p").unwrap_err();
        let text = format!("{error} {error:?}");
        assert!(
            !text.contains("secret") && !text.contains("c2VjcmV0"),
            "{text}"
        );
        let shown = format!("{:?}", Some(basic("me", "secret")));
        assert!(!shown.contains("secret"), "{shown}");
    }
}
