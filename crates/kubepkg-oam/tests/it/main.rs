//! Tests of the application compiler through its public API.

#![expect(clippy::unwrap_used, reason = "test code")]

mod catalog;
mod documents;
mod extensions;
mod fixture;
mod invariants;
mod layouts;
mod metadata;
mod scenarios;
