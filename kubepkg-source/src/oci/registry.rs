//! What is known about registries between requests: their scheme and their tokens.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use url::Url;

use crate::credentials::Credential;
use crate::failure::Failure;
use crate::limits::Limits;
use crate::location::{authority, is_loopback};
use crate::lookup::Credentials;
use crate::net::{ContentKind, Net};
use crate::plain_http::PlainHttp;
use crate::web::Web;

/// Tokens kept in memory.
const KEPT_TOKENS: usize = 256;

/// A registry and a repository in it.
pub(super) type RepositoryKey = (String, String);
/// A repository, and whether the token may write to it. A reader's token must never replace a writer's.
pub(super) type TokenKey = (RepositoryKey, bool);
/// A credential and the `Authorization` value that it earned.
type Grant = (Option<Credential>, String);

/// Fetches from OCI registries and writes to them.
pub(crate) struct OciRegistry {
    pub(super) net: Net,
    pub(super) credentials: Credentials,
    pub(super) limits: Arc<Limits>,
    plain_http: PlainHttp,
    /// Registries on loopback that turned out to use TLS.
    local_tls: Mutex<BTreeSet<String>>,
    /// `Authorization` values by registry and repository, with the credential they are good for.
    tokens: Mutex<BTreeMap<TokenKey, Grant>>,
}

impl OciRegistry {
    pub(crate) fn new(web: &Web) -> Self {
        Self {
            net: web.net.clone(),
            credentials: web.credentials.clone(),
            limits: Arc::clone(&web.limits),
            plain_http: web.plain_http.clone(),
            local_tls: Mutex::default(),
            tokens: Mutex::default(),
        }
    }

    /// `https://registry/v2/`.
    pub(super) fn root(&self, registry: &str) -> Result<Url, Failure> {
        // The registry that Docker Hub's references mean has another name.
        let host = match registry {
            "docker.io" | "index.docker.io" => "registry-1.docker.io",
            host => host,
        };
        let url = |scheme: &str| {
            Url::parse(&format!("{scheme}://{host}/v2/"))
                .map_err(|error| Failure::Location(error.into()))
        };
        let secure = url("https")?;
        if self.plain_http.requested(registry) || is_loopback(&secure) {
            Ok(self.upgraded(&url("http")?))
        } else {
            Ok(secure)
        }
    }

    /// The URL with `https`, if it belongs to a loopback registry that is known to use TLS.
    pub(super) fn upgraded(&self, url: &Url) -> Url {
        let known = self
            .local_tls
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if known.contains(&authority(url)) {
            with_tls(url)
        } else {
            url.clone()
        }
    }

    /// Checks whether a loopback registry that rejected plain HTTP uses TLS, and remembers if it does.
    pub(super) async fn detect_tls(&self, url: &Url) -> bool {
        let host = authority(url);
        if url.scheme() == "https" || !is_loopback(url) || self.plain_http.requested(&host) {
            return false;
        }
        let mut root = with_tls(url);
        root.set_path("/v2/");
        let probe = self
            .net
            .send(self.net.get(&root, ContentKind::Document), &root)
            .await;
        let uses_tls = matches!(probe, Ok(_) | Err(Failure::Certificate { .. }));
        if uses_tls {
            self.local_tls
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .insert(host);
        }
        uses_tls
    }

    pub(super) fn token(&self, key: &TokenKey, credential: Option<&Credential>) -> Option<String> {
        let tokens = self.tokens.lock().unwrap_or_else(PoisonError::into_inner);
        let (good_for, token) = tokens.get(key)?;
        (good_for.as_ref() == credential).then(|| token.clone())
    }

    pub(super) fn keep_token(&self, key: TokenKey, credential: Option<Credential>, token: String) {
        let mut tokens = self.tokens.lock().unwrap_or_else(PoisonError::into_inner);
        if tokens.len() >= KEPT_TOKENS && !tokens.contains_key(&key) {
            tokens.pop_first();
        }
        tokens.insert(key, (credential, token));
    }
}

fn with_tls(url: &Url) -> Url {
    let mut url = url.clone();
    // Changing between http and https cannot fail.
    let _ = url.set_scheme("https");
    url
}
