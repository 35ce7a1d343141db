//! Tests of the public API of `kubepkg-repo`.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod bundle;
mod bundle_refusals;
mod catalog;
mod delegations;
mod gap;
mod index;
mod keys;
mod mirror;
mod publisher;
mod site;
mod trust;
