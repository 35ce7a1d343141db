//! Two real registries with an air gap between them, and a signed repository on the connected side.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};

use kubepkg_api::Digest;
use kubepkg_api::v1::Repository;
use kubepkg_repo::bundle::{
    Bundle, BundleError, BundleWriter, ImportPolicy, Member, Progress, Verified,
};
use kubepkg_repo::{Admission, Catalog, PrivateKey};
use kubepkg_sandbox::{ChartServer, DockerRegistry};
use kubepkg_source::{Charts, Manifest, OciReference, SourceOptions, media_type};
use serde_json::{Value, json};

use crate::site::{Site, day, index, keys, pinning, role};

pub(crate) type Entries = BTreeMap<String, Vec<u8>>;

pub(crate) struct Gap {
    pub(crate) upstream: DockerRegistry,
    pub(crate) mirror: DockerRegistry,
    pub(crate) helm: ChartServer,
    pub(crate) charts: Charts,
    pub(crate) repository: Repository,
    site: Site,
    key: PrivateKey,
    directory: tempfile::TempDir,
}

pub(crate) fn charts(mirror: Option<String>) -> Charts {
    let mut options = SourceOptions::default();
    (
        options.plain_http,
        options.mirror,
        options.limits.retry.attempts,
    ) = (true, mirror, 1);
    Charts::new(options).unwrap()
}

impl Gap {
    /// The repository is at root version 2, which expires on day 200.
    pub(crate) async fn new() -> Self {
        let (site, [key]) = (Site::default(), keys());
        let role = role(&[&key], 1);
        for version in [1, 2] {
            site.publish_root(version, &role, &role, &[&key]).await;
        }
        Self {
            upstream: DockerRegistry::start().unwrap(),
            mirror: DockerRegistry::start().unwrap(),
            helm: ChartServer::builder().start().unwrap(),
            charts: charts(None),
            repository: pinning(&role),
            site,
            key,
            directory: tempfile::tempdir().unwrap(),
        }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn mirror_url(&self) -> String {
        format!("oci://{}/m", self.mirror.address())
    }

    /// Where an upstream reference is in the mirror.
    pub(crate) fn mirrored(&self, reference: &str) -> OciReference {
        OciReference::parse(&format!(
            "{}/{}",
            self.mirror_url(),
            reference.replacen(':', "-", 1)
        ))
        .unwrap()
    }

    /// Pushes a manifest with the tag 1, and returns its pinned reference and its descriptor.
    pub(crate) async fn manifest(&self, name: &str, document: Value) -> (String, Value) {
        let manifest = Manifest::parse(document.to_string().into()).unwrap();
        let reference = format!("{}/{name}:1@{}", self.upstream.address(), manifest.digest());
        self.charts
            .remote()
            .put_manifest(&OciReference::parse(&reference).unwrap(), &manifest)
            .await
            .unwrap();
        (
            reference,
            json!({ "mediaType": manifest.media_type(), "digest": manifest.digest(), "size": manifest.bytes().len() }),
        )
    }

    pub(crate) async fn image(&self, name: &str, layers: &[&'static str]) -> (String, Value) {
        let repository =
            OciReference::parse(&format!("{}/{name}", self.upstream.address())).unwrap();
        let mut blobs = Vec::new();
        for content in ["{}"].iter().chain(layers) {
            self.charts
                .remote()
                .put_blob(&repository, (*content).into())
                .await
                .unwrap();
            let kind = if blobs.is_empty() {
                "config.v1+json"
            } else {
                "layer.v1.tar+gzip"
            };
            blobs.push(json!({ "mediaType": format!("application/vnd.oci.image.{kind}"), "digest": Digest::of(content.as_bytes()), "size": content.len() }));
        }
        self.manifest(name, json!({ "schemaVersion": 2, "mediaType": media_type::IMAGE_MANIFEST, "config": blobs[0], "layers": blobs[1..] })).await
    }

    /// Publishes a chart in a Helm repository, and returns a component for it.
    pub(crate) fn component(&self, name: &str, description: &str) -> Value {
        let metadata =
            format!("apiVersion: v2\nname: {name}\nversion: 1.0.0\ndescription: {description}\n");
        self.helm
            .add_chart(name, "1.0.0", [("Chart.yaml", metadata)])
            .unwrap();
        let digest = Digest::of(&self.helm.archive(name, "1.0.0").unwrap());
        json!({ "name": name, "chart": { "repository": self.helm.repository_url(), "name": name, "version": "1.0.0", "digest": digest } })
    }

    /// Publishes `app` 1.0.0 in an index generated on a day.
    pub(crate) async fn publish(&self, generated: i64, mut spec: Value) -> (Catalog, Member) {
        spec["version"] = "1.0.0".into();
        self.site
            .publish(&index(generated, &[("app", spec.clone())]), &[&self.key])
            .await;
        let accepted = self
            .site
            .loader(Admission::default())
            .fetch(&self.repository, day(generated))
            .await
            .unwrap();
        (
            Catalog::new([accepted], Admission::default()),
            Member::new("app", "main", serde_json::from_value(spec).unwrap()),
        )
    }

    pub(crate) async fn write(
        &self,
        name: &str,
        writer: BundleWriter<'_>,
    ) -> Result<PathBuf, BundleError> {
        let progress = Progress::default();
        spawnable(writer.write(&self.path(name), &self.charts, day(1), &progress)).await?;
        assert_eq!(progress.done(), progress.total());
        Ok(self.path(name))
    }

    pub(crate) async fn bundle(&self, generated: i64, spec: Value) -> PathBuf {
        let (catalog, member) = self.publish(generated, spec).await;
        self.write(
            &format!("{generated}.tar"),
            BundleWriter::new(&catalog, [member]),
        )
        .await
        .unwrap()
    }

    pub(crate) fn policy(&self) -> ImportPolicy {
        ImportPolicy::trusting(self.repository.spec.clone(), Admission::default())
            .with_site(&self.path("site"))
    }

    pub(crate) async fn import(&self, path: &Path) -> Result<Verified, BundleError> {
        let (verified, progress) = (verify(path, &self.policy(), 9).await?, Progress::default());
        spawnable(verified.push(&self.charts, &self.mirror_url().parse()?, &progress)).await?;
        assert_eq!(progress.done(), progress.total());
        verified.write_site(&self.path("site"))?;
        Ok(verified)
    }

    pub(crate) async fn assert_nothing_imported(&self) {
        let catalog = self
            .charts
            .remote()
            .get(
                &format!("http://{}/v2/_catalog", self.mirror.address()),
                4096,
                None,
            )
            .await;
        assert_eq!(
            catalog.unwrap().unwrap().bytes.trim_ascii(),
            br#"{"repositories":[]}"#
        );
        assert!(!self.path("site").exists());
    }

    /// Whether skopeo can pull a whole image from the mirror by its original digest.
    pub(crate) fn pulls(&self, reference: &str, architecture: &str) -> bool {
        let mut source = self.mirrored(reference);
        source.tag.clear();
        let target = tempfile::tempdir().unwrap();
        let mut skopeo = std::process::Command::new("skopeo");
        skopeo.args([
            "--insecure-policy",
            "--override-os=linux",
            "--override-arch",
            architecture,
            "copy",
            "--src-tls-verify=false",
        ]);
        skopeo
            .arg(format!("docker://{source}"))
            .arg(format!("dir:{}", target.path().display()));
        skopeo
            .output()
            .expect("skopeo is needed; `cargo xtask test` installs it")
            .status
            .success()
    }
}

pub(crate) async fn verify(
    path: &Path,
    policy: &ImportPolicy,
    today: i64,
) -> Result<Verified, BundleError> {
    spawnable(Bundle::open(path)?.verify(policy, day(today), &Progress::default())).await
}

/// Compiles only for futures that callers can move to another thread.
fn spawnable<F: Future + Send>(future: F) -> F {
    future
}

pub(crate) fn blob(content: &str) -> String {
    format!("oci/blobs/sha256/{}", Digest::of(content.as_bytes()).hex())
}

pub(crate) fn entries(path: &Path) -> Entries {
    let mut entries = Entries::new();
    for entry in tar::Archive::new(std::fs::File::open(path).unwrap())
        .entries()
        .unwrap()
    {
        let (mut entry, mut bytes) = (entry.unwrap(), Vec::new());
        entry.read_to_end(&mut bytes).unwrap();
        assert!(
            entries
                .insert(entry.path().unwrap().display().to_string(), bytes)
                .is_none(),
            "stored twice"
        );
    }
    entries
}
