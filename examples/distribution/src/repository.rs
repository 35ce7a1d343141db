//! The platform's repository: a signed index on installation media, with stable versions only.

use std::io::{self, ErrorKind};
use std::path::PathBuf;

use async_trait::async_trait;
use kubepkg_api::v1::RepositorySpec;
use kubepkg_distribution::{Credential, CredentialError, CredentialSource};
use kubepkg_repo::{
    Admission, Policy, Refusal, Release, Response, Transport, TransportError, Transports,
};

/// The default repository, if `ACME_RELEASE_KEY` names its public key. A real distribution would embed the key.
///
/// # Errors
/// The key cannot be read.
pub fn stable() -> io::Result<Option<RepositorySpec>> {
    let Some(key) = std::env::var_os("ACME_RELEASE_KEY") else {
        return Ok(None);
    };
    let mut spec = RepositorySpec::new("media://index.yaml");
    spec.public_keys.push(std::fs::read_to_string(key)?);
    Ok(Some(spec))
}

/// Adds the `media://` scheme, which reads from the directory `media`.
pub fn transports() -> Transports {
    Transports::default().with("media", Media("media".into()))
}

/// Refuses pre-releases.
pub fn admission() -> Admission {
    Admission::default().with(StableOnly)
}

/// Logs in to the registry in `ACME_REGISTRY` with the `CUSTOMER:KEY` in `ACME_LICENCE`.
#[derive(Debug)]
pub struct Licence;

impl CredentialSource for Licence {
    fn credential(&self, host: &str, _path: &str) -> Result<Option<Credential>, CredentialError> {
        let is_ours = std::env::var("ACME_REGISTRY").is_ok_and(|ours| ours == host);
        let licence = std::env::var("ACME_LICENCE").unwrap_or_default();
        Ok(licence
            .split_once(':')
            .filter(|_| is_ours)
            .map(|(user, key)| Credential::Basic {
                user: user.to_owned(),
                password: key.to_owned(),
            }))
    }
}

struct Media(PathBuf);

#[async_trait]
impl Transport for Media {
    async fn get(
        &self,
        url: &str,
        limit: u64,
        _etag: Option<&str>,
    ) -> Result<Response, TransportError> {
        let name = url
            .strip_prefix("media://")
            .filter(|name| !name.starts_with('/') && !name.contains(".."));
        let path = self.0.join(name.ok_or("the path leaves the media")?);
        match tokio::fs::metadata(&path).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Response::NotFound),
            Ok(file) if file.len() > limit => Err(format!("larger than {limit} bytes").into()),
            _ => Ok(Response::found(tokio::fs::read(path).await?, None)),
        }
    }
}

struct StableOnly;

impl Policy for StableOnly {
    fn admit_release(
        &self,
        _repository: &str,
        _package: &str,
        release: &Release,
    ) -> Result<(), Refusal> {
        if release.version().prerelease().is_empty() {
            Ok(())
        } else {
            Err(Refusal::new("ACME does not support pre-releases"))
        }
    }
}
