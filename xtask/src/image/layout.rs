//! Writes an OCI image layout. The same inputs give the same digest: files have no timestamps and a fixed order.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use oci_spec::image::{ANNOTATION_REF_NAME, MediaType};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tar::EntryType;

use super::VERSION;

pub(crate) enum Entry {
    Directory(u32),
    File(u32, Vec<u8>),
    Link(&'static str),
}

/// The entries of one layer, by path.
#[derive(Default)]
pub(crate) struct Layer(BTreeMap<String, Entry>);

impl Layer {
    /// Adds an entry and its parent directories.
    pub(crate) fn add(&mut self, path: &str, entry: Entry) {
        let path = path.trim_start_matches('/');
        for (end, _) in path.match_indices('/') {
            let parent = self.0.entry(path[..end].to_owned());
            parent.or_insert(Entry::Directory(0o755));
        }
        self.0.insert(path.to_owned(), entry);
    }

    fn archive(&self) -> io::Result<Vec<u8>> {
        let mut archive = tar::Builder::new(Vec::new());
        for (path, entry) in &self.0 {
            let mut header = tar::Header::new_ustar();
            let (kind, mode, content) = match entry {
                Entry::Directory(mode) => (EntryType::Directory, *mode, &[][..]),
                Entry::File(mode, content) => (EntryType::Regular, *mode, &content[..]),
                Entry::Link(target) => {
                    header.set_link_name(target)?;
                    (EntryType::Symlink, 0o777, &[][..])
                }
            };
            header.set_entry_type(kind);
            header.set_mode(mode);
            header.set_uid(0);
            header.set_gid(0);
            header.set_size(content.len() as u64);
            archive.append_data(&mut header, path, content)?;
        }
        archive.into_inner()
    }
}

pub(crate) struct Image<'a> {
    pub(crate) architecture: &'static str,
    /// The user, entrypoint and environment.
    pub(crate) config: Value,
    pub(crate) layers: &'a [Layer],
    pub(crate) compress: bool,
}

impl Image<'_> {
    /// Writes the blobs and then the index, so that an interrupted run leaves the previous image. Returns the layers' sizes.
    pub(crate) fn write(&self, out: &Path) -> io::Result<Vec<usize>> {
        let blobs = out.join("blobs/sha256");
        std::fs::create_dir_all(&blobs)?;
        let blob = |media_type: MediaType, content: &[u8]| -> io::Result<Value> {
            let hex = sha256(content);
            std::fs::write(blobs.join(&hex), content)?;
            Ok(
                json!({ "mediaType": media_type, "digest": format!("sha256:{hex}"), "size": content.len() }),
            )
        };
        let (mut layers, mut diff_ids, mut sizes) = (Vec::new(), Vec::new(), Vec::new());
        for layer in self.layers {
            let mut content = layer.archive()?;
            let descriptor = if self.compress {
                diff_ids.push(json!(format!("sha256:{}", sha256(&content))));
                let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
                encoder.write_all(&content)?;
                content = encoder.finish()?;
                blob(MediaType::ImageLayerGzip, &content)?
            } else {
                let descriptor = blob(MediaType::ImageLayer, &content)?;
                diff_ids.push(descriptor["digest"].clone());
                descriptor
            };
            layers.push(descriptor);
            sizes.push(content.len());
        }
        let config = json!({
            "architecture": self.architecture,
            "os": "linux",
            "config": self.config,
            "rootfs": { "type": "layers", "diff_ids": diff_ids },
        });
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MediaType::ImageManifest,
            "config": blob(MediaType::ImageConfig, config.to_string().as_bytes())?,
            "layers": layers,
        });
        let mut image = blob(MediaType::ImageManifest, manifest.to_string().as_bytes())?;
        image["annotations"] = json!({ ANNOTATION_REF_NAME: VERSION });
        let index =
            json!({ "schemaVersion": 2, "mediaType": MediaType::ImageIndex, "manifests": [image] });
        std::fs::write(out.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#)?;
        std::fs::write(out.join("index.json"), index.to_string())?;
        Ok(sizes)
    }
}

fn sha256(content: &[u8]) -> String {
    let hash: [u8; 32] = Sha256::digest(content).into();
    hash.map(|byte| format!("{byte:02x}")).concat()
}
