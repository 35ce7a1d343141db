//! YAML that can be edited without disturbing its formatting.
//!
//! `kubepkg-yaml` decides what a document means. Callers compute a new value from that data, and
//! [`Document::rewrite`] changes only the text that has to change. Every rewrite is parsed again and
//! compared with the value, so a misjudged layout can cost formatting but never data.

mod align;
mod document;
mod flow;
mod layout;
mod rewrite;

pub(crate) use align::align;
pub(crate) use document::{Document, Stream, is_yaml};
pub(crate) use layout::{Block, MAX_DEPTH, comments};
