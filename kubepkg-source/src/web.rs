//! GET requests to web servers, with the credentials and TLS settings that belong to the URL.
//!
//! A credential written in a URL, or configured for it, is always sent. A login stored for the host is sent only over
//! TLS unless plain HTTP was requested, and a request that fails with it is repeated without: the login may be stale
//! and the content public.

use std::sync::{Arc, OnceLock};

use http::StatusCode;
use http::header::{
    ACCEPT, CACHE_CONTROL, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED, RANGE,
};
use reqwest::{RequestBuilder, Response};
use url::{Origin, Url};

use crate::cache::Validators;
use crate::credentials::Credential;
use crate::digest_reader::{DigestReader, Verified};
use crate::failure::{Failure, Missing};
use crate::limits::Limits;
use crate::location::{authority, is_loopback, shown};
use crate::lookup::{Credentials, Login};
use crate::net::{ContentKind, Net, download, header, read_body};
use crate::plain_http::PlainHttp;
use crate::tls::Tls;

/// What Helm accepts for a chart archive. GitHub's API returns metadata instead of the file without it.
const ARCHIVE_TYPES: &str = "application/gzip,application/octet-stream";

/// Opens [`Site`]s.
pub(crate) struct Web {
    pub(crate) net: Net,
    pub(crate) user_agent: String,
    pub(crate) tls: Tls,
    pub(crate) uploads: OnceLock<Net>,
    pub(crate) credentials: Credentials,
    pub(crate) plain_http: PlainHttp,
    pub(crate) limits: Arc<Limits>,
}

/// Access to one repository or file, and to the URLs it refers to.
pub(crate) struct Site {
    net: Net,
    limits: Arc<Limits>,
    login: Login,
    /// Whether the credential was given for this URL rather than found for its host.
    explicit: bool,
    origin: Origin,
    secure: bool,
    pass_credentials: bool,
}

impl Web {
    /// Clients for streamed uploads: the read timeout of the others also runs while a request is being sent.
    pub(crate) fn uploads(&self) -> Result<&Net, Failure> {
        if let Some(net) = self.uploads.get() {
            return Ok(net);
        }
        let limits = Limits {
            read_time: self.limits.stream_time,
            request_time: self.limits.stream_time,
            ..Limits::clone(&self.limits)
        };
        let net = Net::new(&self.user_agent, &self.tls, &limits)
            .map_err(|error| Failure::Cancelled(error.to_string()))?;
        Ok(self.uploads.get_or_init(|| net))
    }

    pub(crate) async fn site(
        &self,
        url: &Url,
        inline: Option<&Credential>,
    ) -> Result<Site, Failure> {
        let settings = self.credentials.settings(url).await?;
        let given = inline.cloned().or(settings.credential);
        Ok(Site {
            net: self.net_with(settings.tls, url)?,
            limits: Arc::clone(&self.limits),
            explicit: given.is_some(),
            pass_credentials: settings.pass_credentials && given.is_some(),
            login: match given {
                Some(credential) => Login::new(credential),
                None => self.stored_login(url).await?,
            },
            origin: url.origin(),
            secure: url.scheme() == "https",
        })
    }

    async fn stored_login(&self, url: &Url) -> Result<Login, Failure> {
        let (host, path) = (authority(url), url.path().trim_matches('/'));
        if url.scheme() == "https" || self.plain_http.requested(&host) {
            self.credentials.find(&host, path).await
        } else if is_loopback(url) {
            self.credentials.without_tls().find(&host, path).await
        } else {
            Ok(Login::default())
        }
    }

    fn net_with(&self, extra: Tls, url: &Url) -> Result<Net, Failure> {
        if extra.authorities.is_empty() && extra.identity.is_none() && !extra.insecure {
            return Ok(self.net.clone());
        }
        let tls = Tls {
            authorities: [self.tls.authorities.as_slice(), &extra.authorities].join(&b'\n'),
            identity: extra.identity.or_else(|| self.tls.identity.clone()),
            insecure: extra.insecure || self.tls.insecure,
        };
        Net::new(&self.user_agent, &tls, &self.limits).map_err(|error| Failure::Certificate {
            url: shown(url),
            source: error.into(),
        })
    }
}

impl Site {
    /// Reads a document; `None` when it still matches the validators.
    pub(crate) async fn document(
        &self,
        url: &Url,
        what: Missing,
        limit: u64,
        known: &Validators,
    ) -> Result<Option<(Validators, Verified)>, Failure> {
        let request = || {
            let mut request = self.net.get(url, ContentKind::Document);
            // A repository's files must be current and agree with each other, so caches revalidate (RFC 9111, 5.2.1.4).
            if what == Missing::File {
                request = request.header(CACHE_CONTROL, "no-cache");
            }
            if let Some(etag) = &known.etag {
                request = request.header(IF_NONE_MATCH, etag);
            }
            if let Some(time) = &known.last_modified {
                request = request.header(IF_MODIFIED_SINCE, time);
            }
            request
        };
        let response = self.send(url, request).await?;
        if response.status() == StatusCode::NOT_MODIFIED && *known != Validators::default() {
            return Ok(None);
        }
        self.check(&response, url, what)?;
        let validators = Validators {
            etag: header(response.headers(), &ETAG).map(str::to_owned),
            last_modified: header(response.headers(), &LAST_MODIFIED).map(str::to_owned),
        };
        let content = read_body(response, DigestReader::new(limit), url).await?;
        Ok(Some((validators, content)))
    }

    /// Downloads a file, resuming if the response is interrupted.
    pub(crate) async fn file(
        &self,
        url: &Url,
        what: Missing,
        reader: DigestReader,
    ) -> Result<Verified, Failure> {
        let accept = if what == Missing::Archive {
            ARCHIVE_TYPES
        } else {
            "*/*"
        };
        let request = || {
            self.net
                .get(url, ContentKind::Archive)
                .header(ACCEPT, accept)
        };
        let response = self.send(url, request).await?;
        self.check(&response, url, what)?;
        download(response, reader, None, url, &self.limits, |range| {
            self.send(url, move || request().header(RANGE, &range))
        })
        .await
    }

    async fn send(
        &self,
        url: &Url,
        request: impl Fn() -> RequestBuilder,
    ) -> Result<Response, Failure> {
        let downgraded = self.secure && url.scheme() != "https";
        let entitled = url.origin() == self.origin || (self.pass_credentials && !downgraded);
        let authorized = match self.login.credential.as_ref().filter(|_| entitled) {
            Some(Credential::Basic { user, password }) => {
                request().basic_auth(user, Some(password))
            }
            Some(Credential::IdentityToken(token)) => request().bearer_auth(token),
            None => return self.net.send(request(), url).await,
        };
        let response = self.net.send(authorized, url).await?;
        // Object stores reject a login they do not know with 400, and GitHub with 404.
        if !self.explicit && matches!(response.status().as_u16(), 400 | 401 | 403 | 404) {
            let anonymous = self.net.send(request(), url).await?;
            if !anonymous.status().is_client_error() {
                return Ok(anonymous);
            }
        }
        Ok(response)
    }

    fn check(&self, response: &Response, url: &Url, what: Missing) -> Result<(), Failure> {
        match response.status() {
            StatusCode::NOT_FOUND | StatusCode::GONE => Err(Failure::Missing {
                what,
                at: shown(url),
            }),
            status if status.is_success() => Ok(()),
            _ => Err(self.login.failure(response, url)),
        }
    }
}
