//! Requests to one repository of a registry, with the credentials that it asks for.
//!
//! Credentials are sent when the registry challenges: a password to the registry itself (basic), or to the token
//! service that it names, which must use HTTPS when the registry does. Tokens are kept per registry, repository, access
//! and credential, never used for another repository, and never sent to another host: an upload that is to go elsewhere
//! goes there without them. Refuses challenges of other kinds.

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, WWW_AUTHENTICATE};
use http::{HeaderName, Method, StatusCode};
use kubepkg_api::Digest;
use reqwest::{RequestBuilder, Response};
use serde::Deserialize;
use url::Url;

use super::registry::{OciRegistry, RepositoryKey, TokenKey};
use crate::challenge::Challenge;
use crate::credentials::Credential;
use crate::digest_reader::DigestReader;
use crate::failure::Failure;
use crate::limits::Limits;
use crate::location::shown;
use crate::lookup::Login;
use crate::net::{ContentKind, header, read_body};
use crate::reference::OciReference;

/// Bytes of an error response that are read.
const MAX_ERROR_BYTES: u64 = 64 * 1024;
/// Characters of a registry's explanation that are shown.
const MAX_MESSAGE_CHARS: usize = 500;

/// What a token must be good for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Actions {
    /// Reading.
    Pull,
    /// Reading and writing.
    PullPush,
}

impl Actions {
    fn text(self) -> &'static str {
        match self {
            Self::Pull => "pull",
            Self::PullPush => "pull,push",
        }
    }
}

/// A repository that is being read or written.
pub(crate) struct Session<'a> {
    pub(super) registry: &'a OciRegistry,
    pub(crate) base: Url,
    pub(super) key: RepositoryKey,
    login: Login,
    actions: Actions,
}

/// The answer of a token service, by either name.
#[derive(Deserialize)]
struct Token {
    token: Option<String>,
    access_token: Option<String>,
}

/// The error response of the distribution specification.
#[derive(Deserialize)]
struct Errors {
    errors: Vec<RegistryError>,
}

#[derive(Deserialize)]
struct RegistryError {
    code: String,
    message: Option<String>,
}

impl OciRegistry {
    pub(crate) async fn session(
        &self,
        reference: &OciReference,
        actions: Actions,
    ) -> Result<Session<'_>, Failure> {
        let OciReference {
            registry,
            repository,
            ..
        } = reference;
        let base = self.root(registry)?.join(&format!("{repository}/"));
        Ok(Session {
            registry: self,
            base: base.map_err(|error| Failure::Location(error.into()))?,
            key: (registry.clone(), repository.clone()),
            login: self.credentials.find(registry, repository).await?,
            actions,
        })
    }

    /// A session with the registry itself, for a login.
    pub(crate) fn root_session(
        &self,
        host: &str,
        credential: Credential,
    ) -> Result<Session<'_>, Failure> {
        Ok(Session {
            registry: self,
            base: self.root(host)?,
            key: (host.to_owned(), String::new()),
            login: Login::new(credential),
            actions: Actions::Pull,
        })
    }
}

impl Session<'_> {
    pub(super) fn limits(&self) -> &Limits {
        &self.registry.limits
    }

    pub(super) fn url(&self, path: &str) -> Result<Url, Failure> {
        self.base
            .join(path)
            .map_err(|error| Failure::Location(error.into()))
    }

    pub(crate) async fn succeeded(
        &self,
        response: Response,
        url: &Url,
    ) -> Result<Response, Failure> {
        if response.status().is_success() {
            return Ok(response);
        }
        let failure = self.login.failure(&response, &self.registry.upgraded(url));
        Err(match self.explanation(response, url).await {
            Some(message) => Failure::Registry {
                failure: Box::new(failure),
                message,
            },
            None => failure,
        })
    }

    /// The codes and messages of an error response as one printable line, unless they echo a secret.
    async fn explanation(&self, response: Response, url: &Url) -> Option<String> {
        let body = read_body(response, DigestReader::new(MAX_ERROR_BYTES), url)
            .await
            .ok()?;
        let Errors { errors } = serde_json::from_slice(body.bytes()).ok()?;
        let secrets = match &self.login.credential {
            Some(Credential::Basic { user, password }) => {
                vec![password.clone(), basic(user, password)]
            }
            Some(Credential::IdentityToken(token)) => vec![token.clone()],
            None => Vec::new(),
        };
        let is_safe = |text: &String| !secrets.iter().any(|secret| text.contains(secret));
        let lines: Vec<String> = errors
            .into_iter()
            .map(|error| match error.message.filter(is_safe) {
                Some(message) => format!("{}: {message}", error.code),
                None => error.code,
            })
            .collect();
        let line = lines.join(", ").replace(char::is_control, " ");
        (!line.is_empty()).then(|| line.chars().take(MAX_MESSAGE_CHARS).collect())
    }

    pub(crate) async fn get(&self, url: &Url) -> Result<Response, Failure> {
        self.send(Method::GET, url, ContentKind::Document, |request| request)
            .await
    }

    /// Sends a request; answers one challenge. The request may be made more than once.
    pub(super) async fn send(
        &self,
        method: Method,
        url: &Url,
        kind: ContentKind,
        complete: impl Fn(RequestBuilder) -> RequestBuilder + Send + Sync,
    ) -> Result<Response, Failure> {
        let registry = self.registry;
        let send = |authorization: Option<&str>| {
            let url = registry.upgraded(url);
            let request = with_authorization(
                complete(registry.net.request(method.clone(), &url, kind)),
                authorization,
            );
            Box::pin(async move { registry.net.send(request, &url).await })
        };
        if !self.is_own(url) {
            return send(None).await;
        }
        let kept = registry.token(&self.token_key(), self.login.credential.as_ref());
        let mut outcome = send(kept.as_deref()).await;
        if may_expect_tls(&outcome) && registry.detect_tls(url).await {
            outcome = send(kept.as_deref()).await;
        }
        let response = outcome?;
        // A host that a redirect led to must not choose where the password goes.
        if response.status() != StatusCode::UNAUTHORIZED || !self.is_own(response.url()) {
            return Ok(response);
        }
        let Some(authorization) = Box::pin(self.authorize(&response)).await? else {
            return Ok(response);
        };
        let answered = send(Some(&authorization)).await?;
        if !matches!(
            answered.status(),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN
        ) {
            registry.keep_token(
                self.token_key(),
                self.login.credential.clone(),
                authorization,
            );
        }
        Ok(answered)
    }

    /// Adds the authorization that earlier requests earned, for a request that cannot be repeated.
    pub(super) fn authorized(&self, request: RequestBuilder, url: &Url) -> RequestBuilder {
        let kept = self
            .registry
            .token(&self.token_key(), self.login.credential.as_ref());
        with_authorization(request, kept.as_deref().filter(|_| self.is_own(url)))
    }

    fn token_key(&self) -> TokenKey {
        (self.key.clone(), self.actions == Actions::PullPush)
    }

    fn is_own(&self, url: &Url) -> bool {
        self.registry.upgraded(url).origin() == self.registry.upgraded(&self.base).origin()
    }

    /// The `Authorization` value that answers the challenge of a response.
    async fn authorize(&self, response: &Response) -> Result<Option<String>, Failure> {
        let url = response.url();
        // The first challenge that can be answered counts.
        let challenge = response
            .headers()
            .get_all(WWW_AUTHENTICATE)
            .iter()
            .filter_map(|value| value.to_str().ok())
            .find_map(Challenge::parse);
        match (challenge, self.login.credential.as_ref()) {
            (Some(Challenge::Basic), Some(Credential::Basic { user, password })) => {
                Ok(Some(basic(user, password)))
            }
            (
                Some(Challenge::Bearer {
                    realm,
                    service,
                    scope,
                }),
                credential,
            ) => {
                let exchange = |credential| {
                    self.exchange(
                        url,
                        &realm,
                        service.as_deref(),
                        scope.as_deref(),
                        credential,
                    )
                };
                let pulls = self.actions == Actions::Pull && !self.key.1.is_empty();
                match exchange(credential).await {
                    // The login may be stale and the repository public.
                    Err(failure) if pulls && credential.is_some() && !failure.is_transient() => {
                        exchange(None).await.or(Err(failure)).map(Some)
                    }
                    outcome => outcome.map(Some),
                }
            }
            (Some(Challenge::Basic), _) | (None, None) => Ok(None),
            (None, Some(_)) => Err(Failure::Challenge {
                url: shown(url),
                reason: "neither basic nor bearer",
            }),
        }
    }

    /// Gets a token from the service that the challenge names.
    async fn exchange(
        &self,
        url: &Url,
        realm: &str,
        service: Option<&str>,
        scope: Option<&str>,
        credential: Option<&Credential>,
    ) -> Result<String, Failure> {
        let unusable = |reason| Failure::Challenge {
            url: shown(url),
            reason,
        };
        let mut token_url = Url::parse(realm).map_err(|_| unusable("the realm is not a URL"))?;
        if token_url.scheme() != "https" && url.scheme() == "https" {
            return Err(unusable("the token service does not use https"));
        }
        // A login asks about the registry as a whole, which needs no scope.
        let usual = (!self.key.1.is_empty())
            .then(|| format!("repository:{}:{}", self.key.1, self.actions.text()));
        // A writer's first request only reads, but its token is used for uploads that cannot be repeated.
        let widened = scope
            .filter(|scope| self.actions == Actions::PullPush && !scope.contains(' '))
            .and_then(|scope| scope.strip_suffix(":pull"))
            .map(|resource| format!("{resource}:pull,push"));
        let scope = widened.as_deref().or(scope).or(usual.as_deref());
        let call = if let Some(Credential::IdentityToken(token)) = credential {
            let mut form = url::form_urlencoded::Serializer::new(String::new());
            form.append_pair("grant_type", "refresh_token");
            form.append_pair("refresh_token", token);
            form.append_pair("client_id", "kubepkg");
            form.append_pair("scope", scope.unwrap_or_default());
            form.append_pair("service", service.unwrap_or_default());
            let call = self.registry.net.post(&token_url);
            call.header(CONTENT_TYPE, "application/x-www-form-urlencoded")
                .body(form.finish())
        } else {
            for (name, value) in [("scope", scope), ("service", service)] {
                if let Some(value) = value {
                    token_url.query_pairs_mut().append_pair(name, value);
                }
            }
            let call = self.registry.net.get(&token_url, ContentKind::Document);
            match credential {
                Some(Credential::Basic { user, password }) => call.basic_auth(user, Some(password)),
                _ => call,
            }
        };
        let response = self.registry.net.send(call, &token_url).await?;
        let response = self.succeeded(response, &token_url).await?;
        let reader = DigestReader::new(self.registry.limits.token_bytes);
        let body = read_body(response, reader, &token_url).await?;
        let token: Token = serde_json::from_slice(body.bytes())
            .map_err(|_| unusable("the token service's answer is not JSON"))?;
        let token = [token.token, token.access_token]
            .into_iter()
            .flatten()
            .find(|token| !token.is_empty());
        let token = token.ok_or_else(|| unusable("the token service gave no token"))?;
        Ok(format!("Bearer {token}"))
    }

    /// Sends a body with a method other than GET.
    pub(super) async fn send_body(
        &self,
        method: Method,
        url: &Url,
        content_type: &str,
        headers: &[(HeaderName, String)],
        body: &Bytes,
    ) -> Result<Response, Failure> {
        self.send(method, url, ContentKind::Document, |call| {
            // hyper omits the length of an empty body, which some registries reject with 411.
            let call = call
                .header(CONTENT_LENGTH, body.len())
                .header(CONTENT_TYPE, content_type)
                .body(body.clone());
            headers
                .iter()
                .fold(call, |call, (name, value)| call.header(name, value))
        })
        .await
    }
}

/// The `Docker-Content-Digest` header, if it holds a SHA-256 digest.
pub(super) fn content_digest(response: &Response) -> Option<Digest> {
    let name = HeaderName::from_static("docker-content-digest");
    Digest::new(header(response.headers(), &name)?).ok()
}

/// Whether an outcome is how a TLS server reacts to plain HTTP.
fn may_expect_tls(outcome: &Result<Response, Failure>) -> bool {
    match outcome {
        Ok(response) => response.status() == StatusCode::BAD_REQUEST,
        Err(failure) => matches!(
            failure,
            Failure::Interrupted { .. } | Failure::Connect { .. }
        ),
    }
}

fn with_authorization(call: RequestBuilder, authorization: Option<&str>) -> RequestBuilder {
    match authorization {
        Some(value) => call.header(AUTHORIZATION, value),
        None => call,
    }
}

fn basic(user: &str, password: &str) -> String {
    use base64::Engine as _;
    let text = format!("{user}:{password}");
    format!(
        "Basic {}",
        base64::engine::general_purpose::STANDARD.encode(text)
    )
}
