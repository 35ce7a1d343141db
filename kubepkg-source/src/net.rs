//! The one place that makes HTTP clients.
//!
//! One TLS implementation (rustls) with one provider (ring), installed once per process; proxies
//! from the environment, except to loopback, which no proxy can reach; extra certificate
//! authorities, a client certificate, and unchecked servers when they were asked for; a user agent;
//! limits on time. A redirect from `https` to `http` is refused, and credentials don't follow one to
//! another host, port or scheme. A download that breaks off goes on where it
//! stopped when the server can and the content has a digest to be checked against.

use std::future::Future;
use std::sync::Once;
use std::time::{Duration, SystemTime};

use futures::StreamExt as _;
use http::header::{
    ACCEPT_RANGES, AUTHORIZATION, CONTENT_LENGTH, CONTENT_RANGE, COOKIE, DATE, LOCATION,
    RETRY_AFTER,
};
use http::{HeaderMap, Method, StatusCode};
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Identity, Request, RequestBuilder, Response};
use tokio::io::{AsyncSeek, AsyncWrite, AsyncWriteExt as _};
use url::Url;

use crate::digest_reader::{DigestReader, Verified};
use crate::failure::Failure;
use crate::limits::Limits;
use crate::location::{is_loopback, shown};
use crate::tls::Tls;

/// Installs the cryptography provider that TLS needs, once per process.
///
/// Harmless when another one is installed already. Every client that this crate makes calls it.
pub fn init_crypto() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        if rustls::crypto::CryptoProvider::get_default().is_none() {
            // Fails only when somebody else was faster, which is as good.
            let _ = rustls::crypto::ring::default_provider().install_default();
        }
    });
}

/// A client can't be made.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NetError {
    /// The extra certificate authorities are not PEM certificates.
    #[error("the certificate authorities can't be read")]
    Certificates(#[source] reqwest::Error),
    /// The client certificate and its key are not PEM, or don't belong together.
    #[error("the client certificate can't be read")]
    Identity(#[source] reqwest::Error),
    /// The client can't be made, usually over TLS.
    #[error("failed to create the HTTP client")]
    Client(#[source] reqwest::Error),
}

/// HTTP clients for this crate's fetchers and for fetchers that a distribution adds.
#[derive(Debug, Clone)]
pub struct Net {
    /// Decompresses answers: for indexes and other documents.
    documents: Client,
    /// Leaves answers as they are: a `.tgz` under `Content-Encoding: gzip` stays compressed.
    archives: Client,
    /// The same without proxies.
    local_documents: Client,
    local_archives: Client,
    redirects: usize,
}

/// The requested resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContentKind {
    /// Text that may be compressed on the way.
    Document,
    /// Bytes with a digest.
    Archive,
}

impl Net {
    /// Makes the clients.
    ///
    /// `user_agent` is sent with every request.
    ///
    /// # Errors
    ///
    /// The certificates can't be read, or TLS can't be set up.
    pub fn new(user_agent: &str, tls: &Tls, limits: &Limits) -> Result<Self, NetError> {
        init_crypto();
        let certificates =
            Certificate::from_pem_bundle(&tls.authorities).map_err(NetError::Certificates)?;
        let identity = tls
            .identity
            .as_deref()
            .map(Identity::from_pem)
            .transpose()
            .map_err(NetError::Identity)?;
        let builder = |proxy: bool, gzip: bool| {
            let mut builder = Client::builder().gzip(gzip);
            if !proxy {
                builder = builder.no_proxy();
            }
            if let Some(identity) = &identity {
                builder = builder.identity(identity.clone());
            }
            builder
                .tls_danger_accept_invalid_certs(tls.insecure)
                .user_agent(user_agent)
                .connect_timeout(limits.connect_time)
                .read_timeout(limits.read_time)
                .timeout(limits.request_time)
                .redirect(redirects(limits.redirects))
        };
        let build = |proxy, gzip| {
            let with_system_roots = builder(proxy, gzip).tls_certs_merge(certificates.clone());
            // A system without CA roots can still use plain HTTP and the cache; TLS fails per request.
            with_system_roots
                .build()
                .or_else(|_| {
                    builder(proxy, gzip)
                        .tls_certs_only(certificates.clone())
                        .build()
                })
                .map_err(NetError::Client)
        };
        let proxy = !proxies_are_off();
        Ok(Self {
            documents: build(proxy, true)?,
            archives: build(proxy, false)?,
            local_documents: build(false, true)?,
            local_archives: build(false, false)?,
            redirects: limits.redirects,
        })
    }

    /// Sends a request for `url` and returns the response, whatever its status.
    ///
    /// Use this rather than [`RequestBuilder::send`] for a request with credentials: once a redirect leaves the origin
    /// they are dropped for good, whereas `reqwest` restores them on a further redirect within the new host.
    ///
    /// # Errors
    ///
    /// There is no response, or a redirect is refused.
    pub async fn send(&self, request: RequestBuilder, url: &Url) -> Result<Response, Failure> {
        let failed = |error| Failure::of_request(shown(url), error);
        let refused = |reason| Failure::Redirect {
            url: shown(url),
            reason,
        };
        let (client, request) = request.build_split();
        let mut request = request.map_err(failed)?;
        for _ in 0..=self.redirects {
            let copy = request.try_clone();
            let response = MANUAL_REDIRECTS
                .scope((), client.execute(request))
                .await
                .map_err(failed)?;
            let Some((copy, target)) = copy.zip(redirect_target(&response)) else {
                return Ok(response);
            };
            request = redirected(copy, response.status(), target).map_err(refused)?;
        }
        Err(refused(TOO_MANY_REDIRECTS))
    }

    /// Where a GET of `url` redirects to, without following it. A later request may be redirected elsewhere.
    ///
    /// # Errors
    ///
    /// There is no response.
    pub async fn redirect_of(&self, url: &Url) -> Result<Option<Url>, Failure> {
        let sent = MANUAL_REDIRECTS
            .scope((), self.get(url, ContentKind::Document).send())
            .await;
        Ok(redirect_target(
            &sent.map_err(|error| Failure::of_request(shown(url), error))?,
        ))
    }

    /// A GET request.
    pub fn get(&self, url: &Url, kind: ContentKind) -> RequestBuilder {
        self.client(url, kind).get(url.clone())
    }

    /// A POST request for a document.
    pub fn post(&self, url: &Url) -> RequestBuilder {
        self.client(url, ContentKind::Document).post(url.clone())
    }

    /// A request with any method.
    pub(crate) fn request(&self, method: Method, url: &Url, kind: ContentKind) -> RequestBuilder {
        self.client(url, kind).request(method, url.clone())
    }

    fn client(&self, url: &Url, kind: ContentKind) -> &Client {
        match (is_loopback(url), kind) {
            (false, ContentKind::Document) => &self.documents,
            (false, ContentKind::Archive) => &self.archives,
            (true, ContentKind::Document) => &self.local_documents,
            (true, ContentKind::Archive) => &self.local_archives,
        }
    }
}

/// Whether the environment excepts every host, addresses included, which the client below does not take `*` for.
fn proxies_are_off() -> bool {
    let lists = ["NO_PROXY", "no_proxy"].map(|name| std::env::var(name).unwrap_or_default());
    lists
        .iter()
        .flat_map(|list| list.split(','))
        .any(|host| host.trim() == "*")
}

const TOO_MANY_REDIRECTS: &str = "there are too many";
const DOWNGRADE: &str = "it leads from https to http";

tokio::task_local! {
    /// Set while [`Net::send`] follows redirects itself; `reqwest` has no redirect policy per request.
    static MANUAL_REDIRECTS: ();
}

fn redirects(limit: usize) -> Policy {
    Policy::custom(move |attempt| {
        let from_https = attempt
            .previous()
            .last()
            .is_some_and(|url| url.scheme() == "https");
        if MANUAL_REDIRECTS.try_with(|()| ()).is_ok() {
            attempt.stop()
        } else if attempt.previous().len() > limit {
            attempt.error(TOO_MANY_REDIRECTS)
        } else if from_https && attempt.url().scheme() != "https" {
            attempt.error(DOWNGRADE)
        } else {
            attempt.follow()
        }
    })
}

fn redirect_target(response: &Response) -> Option<Url> {
    let redirects = matches!(response.status().as_u16(), 301..=303 | 307 | 308);
    let location = response.headers().get(LOCATION).filter(|_| redirects)?;
    response
        .url()
        .join(str::from_utf8(location.as_bytes()).ok()?)
        .ok()
}

/// The request that follows a redirect, or the reason to refuse it.
fn redirected(
    mut request: Request,
    status: StatusCode,
    target: Url,
) -> Result<Request, &'static str> {
    if request.url().scheme() == "https" && target.scheme() != "https" {
        return Err(DOWNGRADE);
    }
    if status == StatusCode::SEE_OTHER && request.method() != Method::HEAD {
        *request.method_mut() = Method::GET;
        *request.body_mut() = None;
        request.headers_mut().remove(CONTENT_LENGTH);
    }
    if request.url().origin() != target.origin() {
        // A token request carries its credential in the body.
        let body = request.body().and_then(reqwest::Body::as_bytes);
        if request.method() == Method::POST && body.is_some_and(|body| !body.is_empty()) {
            return Err("it would send a form to another host");
        }
        request.headers_mut().remove(AUTHORIZATION);
        request.headers_mut().remove(COOKIE);
    }
    *request.url_mut() = target;
    Ok(request)
}

/// Reads a whole body into a [`DigestReader`] and checks it.
pub(crate) async fn read_body(
    response: Response,
    mut reader: DigestReader,
    url: &Url,
) -> Result<Verified, Failure> {
    take_body(response, &mut reader, None, url).await?;
    reader
        .finish()
        .map_err(|error| Failure::of_check(shown(url), error))
}

/// Where a streamed download goes.
pub(crate) trait Sink: AsyncWrite + AsyncSeek + Unpin + Send {}

impl<T: AsyncWrite + AsyncSeek + Unpin + Send> Sink for T {}

/// Takes the bytes of a body, as many as arrive.
async fn take_body(
    response: Response,
    reader: &mut DigestReader,
    mut file: Option<&mut (dyn Sink + '_)>,
    url: &Url,
) -> Result<(), Failure> {
    let limit = reader.limit();
    let announced = header(response.headers(), &CONTENT_LENGTH).and_then(|n| n.parse::<u64>().ok());
    if announced.is_some_and(|length| length > limit) {
        return Err(Failure::TooLarge {
            url: shown(url),
            limit,
        });
    }
    let mut body = response.bytes_stream();
    while let Some(chunk) = body.next().await {
        let chunk = chunk.map_err(|error| Failure::of_request(shown(url), error))?;
        let rejected = |error| Failure::of_check(shown(url), error);
        if let Some(file) = &mut file {
            reader.observe(&chunk).map_err(rejected)?;
            file.write_all(&chunk).await.map_err(Failure::Io)?;
        } else {
            reader.push(&chunk).map_err(rejected)?;
        }
    }
    Ok(())
}

/// Reads a body, and goes on with `rest` where it broke off: `rest` is given the value of a `Range` header.
///
/// Only a server that announces ranges is asked for one, and only for content with a digest: pieces of two states of
/// a file fail the check. Only requests that bring nothing new count as failed attempts.
/// With a `file`, the content goes there and the result holds no bytes.
pub(crate) async fn download<F>(
    first: Response,
    mut reader: DigestReader,
    mut file: Option<&mut (dyn Sink + '_)>,
    url: &Url,
    limits: &Limits,
    rest: impl Fn(String) -> F + Send + Sync,
) -> Result<Verified, Failure>
where
    F: Future<Output = Result<Response, Failure>> + Send,
{
    let can_resume = reader.has_claims()
        && header(first.headers(), &ACCEPT_RANGES).is_some_and(|unit| unit == "bytes");
    let (mut next, mut furthest, mut stalled) = (Ok(first), 0, 0);
    loop {
        let outcome = match next {
            Ok(response) => take_body(response, &mut reader, file.as_deref_mut(), url).await,
            Err(failure) => Err(failure),
        };
        let Err(failure) = outcome else { break };
        stalled = if reader.len() > furthest {
            1
        } else {
            stalled + 1
        };
        furthest = furthest.max(reader.len());
        let is_hopeless = furthest == 0 || stalled >= limits.retry.attempts;
        if !can_resume || !failure.is_transient() || is_hopeless || failure.retry_after().is_some()
        {
            return Err(failure);
        }
        if stalled > 1 {
            tokio::time::sleep(limits.retry.wait(stalled - 1, 0.5)).await;
        }
        tracing::debug!(url = %shown(url), at = reader.len(), %failure, "resuming the download");
        next = rest(format!("bytes={}-", reader.len())).await;
        let Ok(response) = &next else { continue };
        let begins = header(response.headers(), &CONTENT_RANGE)
            .and_then(|range| range.strip_prefix("bytes ")?.split_once('-'))
            .and_then(|(start, _)| start.parse::<u64>().ok());
        match response.status() {
            StatusCode::PARTIAL_CONTENT if begins == Some(reader.len()) => {}
            StatusCode::OK if file.is_none() => reader.restart(),
            status if status.is_server_error() => next = Err(status_failure(response, url, false)),
            // It was the whole after all, or the server changed its mind: the first failure tells more.
            _ => return Err(failure),
        }
    }
    reader
        .finish()
        .map_err(|error| Failure::of_check(shown(url), error))
}

/// The failure that a status without success means; `sent` tells whether credentials were sent.
pub(crate) fn status_failure(response: &Response, url: &Url, sent: bool) -> Failure {
    let status = response.status();
    let url = shown(url);
    if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
        return Failure::Refused { url, status, sent };
    }
    Failure::Status {
        url,
        status,
        retry_after: retry_after(response.headers()),
    }
}

/// `Retry-After`: seconds, or a date, which is measured by the clock of the server when it shows it.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = header(headers, &RETRY_AFTER)?.trim();
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = |text: &str| {
        jiff::fmt::rfc2822::DateTimeParser::new()
            .parse_timestamp(text)
            .ok()
    };
    let until = date(text)?;
    let now = header(headers, &DATE).and_then(date);
    let now = now.or_else(|| SystemTime::now().try_into().ok())?;
    // A moment that has passed is no reason to wait.
    Some(until.duration_since(now).try_into().unwrap_or_default())
}

/// A header as text.
pub(crate) fn header<'a>(headers: &'a HeaderMap, name: &http::HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_provider_can_be_installed_twice() {
        init_crypto();
        init_crypto();
        assert!(rustls::crypto::CryptoProvider::get_default().is_some());
    }

    #[test]
    fn broken_authorities_are_refused() {
        let broken = b"-----BEGIN CERTIFICATE-----\n!!!\n-----END CERTIFICATE-----\n";
        let tls = Tls {
            authorities: broken.to_vec(),
            ..Tls::default()
        };
        assert!(Net::new("kubepkg/test", &tls, &Limits::default()).is_err());
    }

    #[test]
    fn no_key_is_shown() {
        let tls = Tls {
            identity: Some(b"PRIVATE".to_vec()),
            ..Tls::default()
        };
        assert!(!format!("{tls:?}").contains("PRIVATE"));
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let headers = |retry: &str, date: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(RETRY_AFTER, retry.parse().unwrap());
            headers.insert(DATE, date.parse().unwrap());
            headers
        };
        let date = "Sun, 06 Nov 1994 08:49:37 GMT";
        for (retry, expected) in [
            ("7", Some(7)),
            ("Sun, 06 Nov 1994 08:50:07 GMT", Some(30)),
            ("Sun, 06 Nov 1994 08:49:00 GMT", Some(0)),
            ("soon", None),
        ] {
            let expected = expected.map(Duration::from_secs);
            assert_eq!(retry_after(&headers(retry, date)), expected, "{retry}");
        }
    }
}
