#![doc = include_str!("../README.md")]
#![deny(missing_docs)]

pub mod duration;
mod image;

pub use image::ImageRef;
