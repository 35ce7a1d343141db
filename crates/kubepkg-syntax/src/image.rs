//! Container image references: `[registry/]path[:tag][@digest]`.

/// The parts of an image reference, as written. Callers check the parts that they rely on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ImageRef<'a> {
    /// The registry and the path.
    pub name: &'a str,
    /// The first element, if Docker reads it as a host: it is `localhost`, or has a dot or a port.
    pub registry: Option<&'a str>,
    /// The name without the registry.
    pub path: &'a str,
    /// What follows the name's `:`.
    pub tag: Option<&'a str>,
    /// What follows `@`.
    pub digest: Option<&'a str>,
}

impl<'a> ImageRef<'a> {
    /// Splits any text.
    pub fn split(text: &'a str) -> Self {
        let (tagged, digest) = text.split_once('@').unzip();
        let tagged = tagged.unwrap_or(text);
        let (name, tag) = tagged
            .rsplit_once(':')
            .filter(|(_, tag)| !tag.contains('/'))
            .unzip();
        let name = name.unwrap_or(tagged);
        let (registry, path) = name
            .split_once('/')
            .filter(|(host, _)| *host == "localhost" || host.contains(['.', ':']))
            .unzip();
        Self {
            name,
            registry,
            path: path.unwrap_or(name),
            tag,
            digest,
        }
    }

    /// The reference with the registry and namespace that Docker assumes: `nginx:1` is `docker.io/library/nginx:1`.
    pub fn qualified(&self) -> String {
        let name = match self.registry {
            None | Some("docker.io" | "index.docker.io") if self.path.contains('/') => {
                ["docker.io/", self.path]
            }
            None | Some("docker.io" | "index.docker.io") => ["docker.io/library/", self.path],
            Some(_) => ["", self.name],
        };
        let parts = [
            Some(name),
            self.tag.map(|tag| [":", tag]),
            self.digest.map(|digest| ["@", digest]),
        ];
        parts.into_iter().flatten().flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_not_a_tag_and_a_namespace_is_not_a_registry() {
        for (text, parts) in [
            ("app:5000", (None, "app", Some("5000"), None)),
            ("host:5000/app", (Some("host:5000"), "app", None, None)),
            (
                "team/app@sha256:ab",
                (None, "team/app", None, Some("sha256:ab")),
            ),
            (
                "a.io/b/c:1@sha256:ab",
                (Some("a.io"), "b/c", Some("1"), Some("sha256:ab")),
            ),
        ] {
            let image = ImageRef::split(text);
            assert_eq!((image.registry, image.path, image.tag, image.digest), parts);
        }
    }
}
