//! Transfers through proxies and token services that get in the way.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use bytes::Bytes;
use kubepkg_api::Digest;
use kubepkg_source::{OciReference, Remote};

use crate::mock::{Mock, Request, reply};
use crate::options;

fn client(mock: &Mock) -> (Remote, OciReference) {
    (
        Remote::new(options()).unwrap(),
        OciReference::parse(&format!("{}/app", mock.address)).unwrap(),
    )
}

fn length(request: &Request) -> usize {
    request
        .header("content-length")
        .map_or(0, |text| text.parse().unwrap())
}

fn registry(request: &Request) -> String {
    let status = match request.method() {
        "HEAD" => 404,
        "PUT" => 201,
        _ => 202,
    };
    reply(status, &["location: /v2/app/blobs/uploads/1"], "")
}

#[tokio::test]
async fn blob_that_is_too_large_for_one_request_goes_in_chunks() {
    let mock = Mock::http(|request| {
        if length(request) > 600_000 {
            reply(413, &[], "")
        } else {
            registry(request)
        }
    })
    .await;
    let (remote, app) = client(&mock);
    assert!(
        remote
            .put_blob(&app, vec![7; 2_000_000].into())
            .await
            .unwrap()
    );
    let chunks = mock
        .requests()
        .into_iter()
        .filter(|request| request.method() == "PATCH");
    let lengths: Vec<_> = chunks.map(|request| length(&request)).collect();
    assert_eq!(
        lengths,
        [2_000_000, 1_000_000, 500_000, 500_000, 500_000, 500_000]
    );
}

#[tokio::test]
async fn refused_mount_is_declined() {
    for status in [400, 401, 403, 404, 405] {
        let mock = Mock::http(move |_| reply(status, &[], "")).await;
        let (remote, app) = client(&mock);
        assert!(
            !remote
                .mount_blob(&app, &Digest::of(b""), "other")
                .await
                .unwrap()
        );
    }
}

#[tokio::test]
async fn writers_ask_for_and_keep_their_own_token() {
    let mock = Mock::http(|request| {
        if request.target().starts_with("/token") {
            let grant = if request.target().contains("push") { "pull,push" } else { "pull" };
            return reply(200, &[], &format!(r#"{{"token": "{grant}"}}"#));
        }
        let need = if request.method() == "HEAD" { "pull" } else { "pull,push" };
        if request.header("authorization").is_some_and(|token| token.contains(need)) {
            return registry(request);
        }
        let host = request.header("host").unwrap();
        reply(401, &[&format!(r#"www-authenticate: Bearer realm="http://{host}/token",scope="repository:app:{need}""#)], "")
    })
    .await;
    let (remote, app) = client(&mock);
    for _ in 0..2 {
        assert!(remote.put_blob(&app, Bytes::from("layer")).await.unwrap());
        assert!(!remote.has_blob(&app, &Digest::of(b"")).await.unwrap());
    }
    let tokens = mock
        .requests()
        .into_iter()
        .filter(|request| request.target().starts_with("/token"));
    assert_eq!(
        tokens
            .map(|request| request.target().contains("push"))
            .collect::<Vec<_>>(),
        [true, false]
    );
}

#[tokio::test]
async fn download_goes_on_for_as_long_as_it_advances() {
    const BLOB: &str = "0123456789abcdefghij";
    let served = AtomicUsize::new(0);
    let mock = Mock::http(move |_| {
        let from = served.fetch_add(1, SeqCst);
        let range = format!("content-range: bytes {from}-19/20");
        let whole = reply(
            if from == 0 { 200 } else { 206 },
            &["accept-ranges: bytes", &range],
            &BLOB[from..],
        );
        whole[..whole.len() - (19 - from)].to_owned()
    })
    .await;
    let (remote, app) = client(&mock);
    let blob = remote
        .blob(&app, &Digest::of(BLOB.as_bytes()), 20)
        .await
        .unwrap();
    assert_eq!(blob.bytes(), BLOB);
}

#[tokio::test]
async fn documents_bypass_caches() {
    let mock = Mock::http(|request| {
        reply(
            200,
            &[],
            request.header("cache-control").unwrap_or_default(),
        )
    })
    .await;
    let document = client(&mock)
        .0
        .get(&mock.url("http"), 99, None)
        .await
        .unwrap();
    assert_eq!(document.unwrap().bytes, "no-cache");
}
