//! The repositories that people gave names to: Helm's `repositories.yaml`.
//!
//! A dependency may name one as `@name` or `alias:name`, and a chart may be asked for as `name/chart`. User names and
//! passwords that stand there are used for the addresses below the repository's own, and never shown.

use std::fmt;
use std::path::Path;

use kubepkg_source::{Credential, CredentialError, CredentialSource, RepositorySettings};
use serde::Deserialize;
use url::Url;

/// Bytes of a `repositories.yaml` that are read.
const MAX_BYTES: u64 = 16 * 1024 * 1024;

/// The file can't be read.
#[derive(Debug, thiserror::Error)]
#[error("reading the repositories in {}", path.display())]
pub struct RepositoriesError {
    /// The file.
    pub path: std::path::PathBuf,
    /// Why.
    #[source]
    pub source: Box<dyn std::error::Error + Send + Sync>,
}

/// Repositories by name.
#[derive(Debug, Clone, Default)]
pub struct Repositories {
    entries: Vec<Repository>,
}

/// A repository with a name.
#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Repository {
    /// Its name.
    #[serde(default)]
    pub name: String,
    /// Its address.
    #[serde(default)]
    pub url: String,
    #[serde(default)]
    username: String,
    #[serde(default)]
    password: String,
    #[serde(default)]
    ca_file: String,
    #[serde(default)]
    cert_file: String,
    #[serde(default)]
    key_file: String,
    #[serde(default, rename = "insecure_skip_tls_verify")]
    insecure: bool,
    #[serde(default, rename = "pass_credentials_all")]
    pass_credentials: bool,
}

impl Repository {
    fn credential(&self) -> Option<Credential> {
        (!self.username.is_empty() && !self.password.is_empty()).then(|| Credential::Basic {
            user: self.username.clone(),
            password: self.password.clone(),
        })
    }

    fn contains(&self, url: &Url) -> bool {
        Url::parse(&self.url)
            .is_ok_and(|own| own.origin() == url.origin() && is_below(url.path(), own.path()))
    }

    fn settings(&self) -> Result<RepositorySettings, CredentialError> {
        let read = |path: &str| {
            std::fs::read(path).map_err(|source| CredentialError::Certificate {
                path: path.into(),
                source,
            })
        };
        let mut settings = RepositorySettings::default();
        settings.credential = self.credential();
        settings.pass_credentials = self.pass_credentials;
        settings.tls.insecure = self.insecure;
        if !self.ca_file.is_empty() {
            settings.tls.authorities = read(&self.ca_file)?;
        }
        if !self.cert_file.is_empty() && !self.key_file.is_empty() {
            settings.tls.identity =
                Some([read(&self.cert_file)?, read(&self.key_file)?].join(&b'\n'));
        }
        Ok(settings)
    }
}

fn is_below(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent.trim_end_matches('/'))
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl fmt::Debug for Repository {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.url)
    }
}

#[derive(Deserialize)]
struct File {
    #[serde(default)]
    repositories: Option<Vec<Repository>>,
}

impl Repositories {
    /// Reads a `repositories.yaml`; one that is not there has none. Blocks.
    ///
    /// # Errors
    /// The file can't be read or is no such file.
    pub fn load(path: &Path) -> Result<Self, RepositoriesError> {
        let failed = |source: Box<dyn std::error::Error + Send + Sync>| RepositoriesError {
            path: path.to_owned(),
            source,
        };
        let text = match std::fs::metadata(path) {
            Ok(found) if found.len() > MAX_BYTES => {
                return Err(failed(format!("it has more than {MAX_BYTES} bytes").into()));
            }
            Ok(_) => std::fs::read(path).map_err(|error| failed(error.into()))?,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Ok(Self::default());
            }
            Err(error) => return Err(failed(error.into())),
        };
        Self::parse(&text).map_err(failed)
    }

    fn parse(text: &[u8]) -> Result<Self, Box<dyn std::error::Error + Send + Sync>> {
        let value = kubepkg_yaml::load(text)?;
        if value.is_null() {
            return Ok(Self::default());
        }
        // The text of an error may repeat a value, which may be a password.
        let file: File =
            serde_json::from_value(value).map_err(|_| "expected a list of repositories")?;
        Ok(Self {
            entries: file.repositories.unwrap_or_default(),
        })
    }

    /// The addresses of all repositories, in the order of the file.
    pub fn urls(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().map(|entry| entry.url.as_str())
    }

    /// The repository of a name.
    pub fn named(&self, name: &str) -> Option<&Repository> {
        self.entries.iter().find(|entry| entry.name == name)
    }

    /// The address that the `repository` of a dependency means: itself, or that of the name behind `@` or `alias:`.
    /// `None` for a name that is not known.
    pub fn address<'a>(&'a self, repository: &'a str) -> Option<&'a str> {
        let name = repository
            .strip_prefix('@')
            .or_else(|| repository.strip_prefix("alias:"));
        match name {
            Some(name) => self.named(name).map(|entry| entry.url.as_str()),
            None => Some(repository),
        }
    }
}

impl CredentialSource for Repositories {
    fn credential(&self, host: &str, path: &str) -> Result<Option<Credential>, CredentialError> {
        let asked = format!("{host}/{path}");
        let found = self.entries.iter().filter(|entry| {
            let address = entry.url.split_once("://");
            entry.credential().is_some()
                && address.is_some_and(|(_, address)| is_below(&asked, address))
        });
        Ok(found
            .max_by_key(|entry| entry.url.len())
            .and_then(Repository::credential))
    }

    fn repository(&self, url: &Url) -> Result<Option<RepositorySettings>, CredentialError> {
        let found = self.entries.iter().filter(|entry| entry.contains(url));
        found
            .max_by_key(|entry| entry.url.len())
            .map(Repository::settings)
            .transpose()
    }

    fn requires_tls(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "
apiVersion: ''
generated: '2024-01-01T00:00:00Z'
repositories:
- {name: web, url: 'https://h.example/web', username: me, password: secret, caFile: ''}
- {name: open, url: 'https://o.example'}
";

    #[test]
    fn names_stand_for_addresses() {
        let known = Repositories::parse(FILE.as_bytes()).unwrap();
        for (given, expected) in [
            ("@web", Some("https://h.example/web")),
            ("alias:open", Some("https://o.example")),
            ("@none", None),
            ("https://x.example", Some("https://x.example")),
        ] {
            assert_eq!(known.address(given), expected, "{given}");
        }
    }

    #[test]
    fn a_password_is_for_the_addresses_below() {
        let known = Repositories::parse(FILE.as_bytes()).unwrap();
        for (host, path, expected) in [
            ("h.example", "web", true),
            ("h.example", "web/a.tgz", true),
            ("h.example", "webs", false),
            ("h.example", "", false),
            ("o.example", "", false),
        ] {
            let found = known.credential(host, path).unwrap();
            assert_eq!(found.is_some(), expected, "{host}/{path}");
        }
        assert!(!format!("{known:?}").contains("secret"));
    }

    #[test]
    fn tls_and_credential_settings_apply_to_their_repository_only() {
        let authority = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&authority, "PEM").unwrap();
        let file = serde_json::json!({"repositories": [
            {"url": "https://h.example/a?sig=1", "caFile": authority.path(), "pass_credentials_all": true},
            {"url": "https://h.example/b", "caFile": "missing.pem"},
        ]});
        let known = Repositories::parse(file.to_string().as_bytes()).unwrap();
        let settings = |url: &str| known.repository(&url.parse().unwrap());
        let found = settings("https://h.example/a/").unwrap().unwrap();
        assert!(found.pass_credentials && found.tls.authorities == b"PEM");
        assert!(settings("http://h.example/a/").unwrap().is_none());
        assert!(
            settings("https://h.example/b/")
                .unwrap_err()
                .to_string()
                .contains("missing.pem")
        );
    }

    #[test]
    fn an_error_does_not_repeat_the_file() {
        let error = Repositories::parse(b"repositories: {password: secret}").unwrap_err();
        assert!(!error.to_string().contains("secret"));
        assert!(Repositories::parse(b"").unwrap().named("x").is_none());
    }
}
