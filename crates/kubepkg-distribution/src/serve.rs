//! The operator's own HTTP pages: `/metrics`, `/healthz`, `/readyz`.
//!
//! Plain HTTP without authentication, as Prometheus and the kubelet expect; nothing secret is served. A request is
//! answered from memory, so no page can hold the operator up.

use std::convert::Infallible;
use std::net::{Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use http::{Request, Response, StatusCode};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use tokio::net::TcpListener;

use crate::metrics::Metrics;

/// What the pages tell.
#[derive(Clone, Default)]
pub(crate) struct Pages {
    /// The metrics.
    pub(crate) metrics: Arc<Metrics>,
    /// The operator has all it needs to work, or to take over.
    pub(crate) ready: Arc<AtomicBool>,
}

/// Serves `pages` on `address` until the process ends.
///
/// # Errors
///
/// The address cannot be bound.
pub(crate) async fn serve(pages: Pages, address: SocketAddr) -> std::io::Result<()> {
    for listener in bind(address).await? {
        accept(pages.clone(), listener)?;
    }
    Ok(())
}

/// An unspecified address means both IP families, as far as the host has them.
async fn bind(address: SocketAddr) -> std::io::Result<Vec<TcpListener>> {
    if address.ip().is_unspecified()
        && let Ok(ipv6) = TcpListener::bind((Ipv6Addr::UNSPECIFIED, address.port())).await
    {
        // This fails where the IPv6 socket accepts IPv4 too.
        let ipv4 = TcpListener::bind((address.ip(), ipv6.local_addr()?.port())).await;
        return Ok(std::iter::once(ipv6).chain(ipv4).collect());
    }
    Ok(vec![TcpListener::bind(address).await?])
}

fn accept(pages: Pages, listener: TcpListener) -> std::io::Result<()> {
    tracing::info!(address = %listener.local_addr()?, "serving metrics and health");
    tokio::spawn(async move {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                continue;
            };
            let pages = pages.clone();
            tokio::spawn(async move {
                let service = service_fn(move |request| {
                    let answer = page(&pages, &request);
                    async move { Ok::<_, Infallible>(answer) }
                });
                // A client that goes away in the middle is its own affair.
                let _ = Builder::new(TokioExecutor::new())
                    .serve_connection(TokioIo::new(stream), service)
                    .await;
            });
        }
    });
    Ok(())
}

fn page(pages: &Pages, request: &Request<Incoming>) -> Response<Full<Bytes>> {
    let (status, kind, body) = match request.uri().path() {
        "/healthz" => match pages.metrics.health.problem() {
            Some(problem) => (StatusCode::INTERNAL_SERVER_ERROR, "text/plain", problem),
            None => (StatusCode::OK, "text/plain", "ok".to_owned()),
        },
        "/readyz" if pages.ready.load(Ordering::Relaxed) => {
            (StatusCode::OK, "text/plain", "ok".to_owned())
        }
        "/readyz" => (
            StatusCode::SERVICE_UNAVAILABLE,
            "text/plain",
            "not ready".to_owned(),
        ),
        "/metrics" => match exposition(&pages.metrics, request) {
            Ok((kind, text)) => (StatusCode::OK, kind, text),
            Err(error) => (
                StatusCode::INTERNAL_SERVER_ERROR,
                "text/plain",
                error.to_string(),
            ),
        },
        _ => (StatusCode::NOT_FOUND, "text/plain", "not found".to_owned()),
    };
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(
        http::header::CONTENT_TYPE,
        http::HeaderValue::from_static(kind),
    );
    response
}

/// The content type and text of the metrics: OpenMetrics for clients that ask for it, else the Prometheus format.
fn exposition(
    metrics: &Metrics,
    request: &Request<Incoming>,
) -> Result<(&'static str, String), std::fmt::Error> {
    let accept = request
        .headers()
        .get(http::header::ACCEPT)
        .and_then(|value| value.to_str().ok());
    Ok(
        if accept.is_some_and(|types| types.contains("application/openmetrics-text")) {
            (
                "application/openmetrics-text; version=1.0.0; charset=utf-8",
                metrics.text()?,
            )
        } else {
            (
                "text/plain; version=0.0.4; charset=utf-8",
                metrics.prometheus_text()?,
            )
        },
    )
}
