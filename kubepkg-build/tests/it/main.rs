//! Recipes built through the public API, against servers on loopback.
#![cfg(test)]

#[cfg(feature = "oam")]
mod applications;
mod authoring;
mod building;
mod checks;
mod plugins;
#[cfg(feature = "provenance")]
mod provenance;
mod publishing;
mod recipes;
mod trees;
mod workshop;
