//! Where artifacts go in a mirror registry.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use kubepkg_api::ChartRef;
use kubepkg_source::{ChartLocation, OciReference, mirrored, mirrored_reference};

use super::contents::Contents;
use super::error::{BundleError, invalid};
use super::graph::parse_reference;
use crate::transport::redact_url;

/// A registry path, `oci://HOST[/PATH]`, under which each origin has its own path. The scheme is optional.
#[derive(Clone, Debug)]
pub struct Mirror {
    location: ChartLocation,
    /// PEM certificates.
    pub(super) authorities: String,
}

impl FromStr for Mirror {
    type Err = BundleError;

    fn from_str(text: &str) -> Result<Self, BundleError> {
        let url = if text.contains("://") {
            text.to_owned()
        } else {
            format!("oci://{text}")
        };
        match ChartLocation::parse(&url) {
            Ok(location @ ChartLocation::Oci(_)) => Ok(Self {
                location,
                authorities: String::new(),
            }),
            _ => Err(invalid(redact_url(&url), "expected oci://HOST[/PATH]")),
        }
    }
}

impl fmt::Display for Mirror {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.location.fmt(f)
    }
}

impl Mirror {
    /// Names the certificate authorities that nodes must trust for the mirror. Anything else in `pem`, such as a
    /// private key, is left out.
    #[must_use]
    pub fn with_authorities(mut self, pem: &[u8]) -> Self {
        let mut blocks = pem::parse_many(pem).unwrap_or_default();
        blocks.retain(|block| block.tag() == "CERTIFICATE");
        let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
        self.authorities = pem::encode_many_config(&blocks, config);
        self
    }

    /// The name under which nodes pull an image from the mirror.
    ///
    /// # Errors
    /// The image is not `REGISTRY/PATH[:TAG][@DIGEST]`.
    pub fn image(&self, origin: &str) -> Result<String, BundleError> {
        let image = self.reference(origin)?;
        let has_both = !image.tag.is_empty() && !image.digest.is_empty();
        Ok(if has_both {
            format!("{image}@{}", image.digest)
        } else {
            image.to_string()
        })
    }

    pub(super) fn location(&self, origin: &str) -> Result<ChartLocation, BundleError> {
        ChartLocation::parse(origin)
            .and_then(|origin| mirrored(&self.location, &origin))
            .map_err(|error| invalid(origin, error))
    }

    pub(super) fn chart(&self, chart: &ChartRef) -> Result<OciReference, BundleError> {
        let repository = parse_reference(&format!(
            "{}/{}",
            self.location(&chart.repository)?,
            chart.name
        ))?;
        repository
            .with_tag(&chart.version)
            .map_err(|error| invalid(chart, error))
    }

    pub(super) fn reference(&self, origin: &str) -> Result<OciReference, BundleError> {
        mirrored_reference(&self.location, &parse_reference(origin)?)
            .map_err(|error| invalid(origin, error))
    }

    /// Refuses origins that share a mirror path once their special characters are replaced, and tags that two
    /// artifacts claim. Signed images and trees may share a tag, since they are identified by digest.
    pub(super) fn check_collisions(&self, contents: &Contents) -> Result<(), BundleError> {
        let mut claims = Vec::new();
        for chart in &contents.charts {
            let location = chart
                .repository
                .split_once("://")
                .map_or("", |(_, rest)| rest.trim_end_matches('/'));
            claims.push((
                self.chart(chart)?,
                format!("{location}/{}", chart.name),
                format!("chart {}", chart.digest),
            ));
        }
        let images = contents
            .images
            .iter()
            .map(|image| (image.reference.as_str(), image.pinned));
        for (name, signed) in contents.trees().map(|tree| (tree, true)).chain(images) {
            let origin = parse_reference(name)?;
            let owner = if signed {
                "a signed image or tree".to_owned()
            } else {
                format!("image {name}")
            };
            claims.push((
                self.reference(name)?,
                format!("{}/{}", origin.registry, origin.repository),
                owner,
            ));
        }
        let mut owners = BTreeMap::new();
        for (target, origin, owner) in claims {
            for (target, second) in [
                (target.repository.clone(), origin.to_lowercase()),
                (target.to_string(), owner),
            ] {
                if let Some(first) = owners
                    .insert(target.clone(), second.clone())
                    .filter(|first| *first != second)
                {
                    return Err(BundleError::Collision {
                        first,
                        second,
                        target,
                    });
                }
            }
        }
        Ok(())
    }
}
