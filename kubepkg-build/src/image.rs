//! Container image references, and where objects and chart values hold them.

use std::fmt;

use kubepkg_api::Digest;
use kubepkg_source::{OciReference, Remote};
use kubepkg_syntax::ImageRef;
use serde_json::{Map, Value};

use crate::error::Cause;
use crate::pointer::child;

/// An image reference with Docker's defaults filled in.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Image {
    /// Registry and path.
    pub repository: String,
    pub tag: Option<String>,
    pub digest: Option<Digest>,
}

impl Image {
    pub(crate) fn parse(text: &str) -> Result<Self, Cause> {
        let invalid =
            |error: &dyn fmt::Display| format!("invalid image reference {text:?}: {error}");
        let reference = OciReference::parse(&ImageRef::split(text).qualified())
            .map_err(|error| invalid(&error))?;
        let digest = text
            .contains('@')
            .then(|| Digest::new(&reference.digest))
            .transpose()
            .map_err(|error| invalid(&error))?;
        let tag = Some(reference.tag).filter(|tag| !tag.is_empty());
        Ok(Self {
            repository: format!("{}/{}", reference.registry, reference.repository),
            tag: tag.or_else(|| digest.is_none().then(|| "latest".to_owned())),
            digest,
        })
    }

    /// Whether this entry of `package.images` stands for an image that a chart runs.
    pub(crate) fn covers(&self, used: &Self) -> bool {
        self.repository == used.repository
            && if used.digest.is_some() {
                self.digest == used.digest
            } else {
                self.tag == used.tag
            }
    }

    /// Adds the digest that the tag has now, unless there is one.
    pub(crate) async fn pin(mut self, remote: &Remote) -> Result<Self, Cause> {
        if self.digest.is_none() {
            let reference = OciReference::parse(&self.to_string())?;
            let digest = Box::pin(remote.head_manifest(&reference))
                .await
                .map_err(|error| format!("failed to pin image {self}: {error}"))?;
            self.digest = Some(digest.ok_or_else(|| format!("image {self} does not exist"))?);
        }
        Ok(self)
    }
}

impl fmt::Display for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.repository)?;
        self.tag.iter().try_for_each(|tag| write!(f, ":{tag}"))?;
        self.digest
            .iter()
            .try_for_each(|digest| write!(f, "@{digest}"))
    }
}

/// The images of an object, by JSON pointer: those of containers and image volumes, and the `image` fields of a spec.
pub(crate) fn in_object(object: &Value) -> Vec<(String, String)> {
    let mut found = Vec::new();
    if object["kind"] == "CustomResourceDefinition" {
        return found;
    }
    visit_maps(object, "", &mut |pointer, map| {
        let list = pointer.rsplit('/').nth(1).unwrap_or_default();
        let is_container = matches!(
            list,
            "containers" | "initContainers" | "ephemeralContainers"
        );
        match map.get("image") {
            // A sidecar injector replaces the placeholder `auto`.
            Some(Value::String(text)) if text.is_empty() || text == "auto" => {}
            Some(Value::String(text))
                if is_container || (is_spec_field(pointer) && is_versioned(text)) =>
            {
                found.push((format!("{pointer}/image"), text.clone()));
            }
            Some(volume) if list == "volumes" => {
                found.extend(
                    volume["reference"]
                        .as_str()
                        .map(|text| (format!("{pointer}/image/reference"), text.to_owned())),
                );
            }
            _ => {}
        }
    });
    found
}

fn is_spec_field(pointer: &str) -> bool {
    pointer.starts_with("/spec") && !pointer.contains("/metadata/")
}

/// Whether a text is an image with a tag or digest, and not just a word.
fn is_versioned(text: &str) -> bool {
    text.contains(':') && Image::parse(text).is_ok()
}

/// An image that chart values name in one of the usual ways.
pub(crate) struct ImageValue {
    /// The JSON pointer of the repository or whole reference.
    pub pointer: String,
    /// The JSON pointer of the registry, if that is a separate value.
    pub registry: Option<String>,
    /// Both joined.
    pub text: String,
}

/// Finds `image: REFERENCE` and `image: {registry, repository}`, under any key that contains "image".
pub(crate) fn in_values(values: &Value) -> Vec<ImageValue> {
    let mut found = Vec::new();
    visit_maps(values, "", &mut |pointer, map| {
        let registry = map
            .get("registry")
            .and_then(Value::as_str)
            .filter(|text| !text.is_empty());
        let in_image = pointer.to_lowercase().contains("image") || map.contains_key("tag");
        for (key, text) in map
            .iter()
            .filter_map(|(key, value)| Some((key, value.as_str()?)))
        {
            let is_reference = key.to_lowercase().ends_with("image") && text.contains([':', '/']);
            let text =
                registry.map_or_else(|| text.to_owned(), |registry| format!("{registry}/{text}"));
            if (is_reference || (in_image && key == "repository")) && Image::parse(&text).is_ok() {
                found.push(ImageValue {
                    pointer: child(pointer, key),
                    registry: registry.map(|_| child(pointer, "registry")),
                    text,
                });
            }
        }
    });
    found
}

fn visit_maps(value: &Value, pointer: &str, visit: &mut impl FnMut(&str, &Map<String, Value>)) {
    match value {
        Value::Object(map) => {
            visit(pointer, map);
            for (key, member) in map {
                visit_maps(member, &child(pointer, key), visit);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                visit_maps(item, &format!("{pointer}/{index}"), visit);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_get_docker_defaults() {
        let digest = Digest::of(b"");
        for (text, full) in [
            ("nginx", "docker.io/library/nginx:latest"),
            ("index.docker.io/nginx:1", "docker.io/library/nginx:1"),
            ("team/app:1", "docker.io/team/app:1"),
            ("localhost/app", "localhost/app:latest"),
            ("host:5000/app", "host:5000/app:latest"),
            (
                &format!("nginx@{digest}"),
                &format!("docker.io/library/nginx@{digest}"),
            ),
        ] {
            assert_eq!(Image::parse(text).unwrap().to_string(), full);
        }
        for text in ["", "a b", "Upper", "app@sha256:12", "https://host/logo.png"] {
            assert!(Image::parse(text).is_err(), "{text}");
        }
    }
}
