//! Tests of the public API.

#![expect(clippy::unwrap_used, reason = "test code")]

mod functions;
#[cfg(feature = "git")]
mod git;
mod merge;
mod operations;
mod properties;
mod render;
mod upstreams;

use std::error::Error as _;

use kubepkg_draft::{Error, Files};

const KPTFILE: &str = "apiVersion: kpt.dev/v1\nkind: Kptfile\nmetadata:\n  name: app\n";

/// A package of these files and a minimal Kptfile.
fn package(files: &[(&str, &str)]) -> Files {
    let mut package = Files::default();
    for (path, text) in [("Kptfile", KPTFILE)].iter().chain(files) {
        package.insert(path, text).unwrap();
    }
    package
}

fn text<'a>(files: &'a Files, path: &str) -> &'a str {
    str::from_utf8(files.get(path).unwrap()).unwrap()
}

fn data(files: &Files, path: &str) -> serde_json::Value {
    kubepkg_yaml::load(files.get(path).unwrap()).unwrap()
}

fn config_map(name: &str, data: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata: {{{data}}}\n")
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T, Error>, expected: &str) {
    let error = result.unwrap_err();
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    let message = causes.fold(error.to_string(), |message, cause| {
        format!("{message}: {cause}")
    });
    assert!(message.contains(expected), "{message}");
}
