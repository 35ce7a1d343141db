//! The containerd and Talos settings that send a node's image pulls to the mirror.

use std::collections::BTreeSet;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::error::BundleError;
use super::graph::parse_reference;
use super::mirror::Mirror;
use super::trust::read_existing;
use super::verify::Verified;
use crate::file;
use crate::signature::to_yaml;

/// containerd resolves it against the directory of `hosts.toml`.
const AUTHORITY_FILE: &str = "ca.crt";

impl Verified {
    /// Writes containerd and Talos settings that send pulls from the images' registries to the mirror.
    /// The registries and certificate authorities of earlier imports stay.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write_node_config(
        &self,
        directory: &Path,
        mirror: &Mirror,
        plain_http: bool,
    ) -> Result<(), BundleError> {
        let images = self.contents().images.iter();
        let registries =
            images.map(|image| parse_reference(&image.reference).map(|image| image.registry));
        let talos_path = directory.join("talos-registries.yaml");
        let mut talos = read_existing(&talos_path, kubepkg_yaml::read_values)?.unwrap_or_default();
        let mut files = Vec::new();
        for registry in registries.collect::<Result<BTreeSet<_>, _>>()? {
            let target =
                parse_reference(&mirror.location(&format!("oci://{registry}"))?.to_string())?;
            let scheme = if plain_http { "http" } else { "https" };
            let endpoint = format!("{scheme}://{}/v2/{}", target.registry, target.repository);
            let server = if registry == "docker.io" {
                "registry-1.docker.io"
            } else {
                &registry
            };
            let mut hosts = format!(
                "server = \"https://{server}\"\n\n[host.\"{endpoint}\"]\n  capabilities = [\"pull\", \"resolve\"]\n  override_path = true\n"
            );
            let host_directory = directory.join("containerd/certs.d").join(&registry);
            let mut settings = json!({ "mirrors": { registry: { "endpoints": [endpoint], "overridePath": true } } });
            let authority = host_directory.join(AUTHORITY_FILE);
            let is_private = !mirror.authorities.is_empty();
            if is_private || authority.exists() {
                hosts = format!("{hosts}  ca = \"{AUTHORITY_FILE}\"\n");
            }
            if is_private {
                files.push((authority, mirror.authorities.clone()));
                settings["config"] = json!({ target.registry: { "tls": { "ca": STANDARD.encode(&mirror.authorities) } } });
            }
            files.push((host_directory.join("hosts.toml"), hosts));
            let machine = [("machine".to_owned(), json!({ "registries": settings }))];
            kubepkg_yaml::merge(&mut talos, machine.into_iter().collect());
        }
        files.push((talos_path, to_yaml(&talos.into())));
        Ok(file::write_all(&files)?)
    }
}
