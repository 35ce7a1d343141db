//! The product from outside, on a real control plane.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    missing_docs,
    reason = "tests"
)]

mod applications;
mod authoring;
mod bad_input;
mod bundles;
mod crash;
mod data_safety;
mod day_two;
mod delivery;
mod distribution;
mod drafts;
mod faults;
mod gates;
mod gitops;
mod hub;
mod inspection;
mod journey;
mod leader;
mod life;
mod migration;
mod pages;
mod peers;
mod production;
mod repositories;
mod requests;
