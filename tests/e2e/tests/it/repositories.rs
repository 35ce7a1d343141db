//! Repositories on a real API server: publishing, refreshing and selecting.

use std::fs;

use kubepkg_api::Digest;
use kubepkg_e2e::{Error, Guide, Site, Stage};
use kubepkg_sandbox::Fault;
use serde_json::{Value, json};

const READY: &str = "True ReconciliationSucceeded";

#[tokio::test(flavor = "multi_thread")]
async fn publishing_guide_ends_with_the_old_key_refused() -> Result<(), Error> {
    let guide = Guide::new("guides/publish-a-repository.md")?
        .with_registry("REGISTRY")?
        .with_site("SITE_URL", "site")?
        .with_cluster(&[])
        .await?;
    let output = guide.run()?;
    assert!(output.contains("False (IndexRefused)"), "{output}");

    let index = "kubepkg repo index dist -o site/index.yaml --expires 1h";
    for (script, expected) in [
        (format!("KEY=$(cat keys/ci.key) {index} --sign-key-env KEY; kubepkg search web || true"), "signed by 0 of the index keys of root version 2"),
        (format!("cp site/index.yaml.sig before; ! {index} --sign-key keys/ci-2.key --merge $SITE_URL/index.yaml && cmp before site/index.yaml.sig"), "signature verification failed"),
        (format!("{index} --sign-key keys/ci-2.key --merge $SITE_URL/none.yaml"), "starting a new index"),
        ("! kubepkg plan web --repo oci://$REGISTRY/packages --public-key keys/release.pub".to_owned(), "yanked"),
        ("kubepkg lock web@1.0.0 -o - --repo oci://$REGISTRY/packages --public-key keys/release.pub".to_owned(), "version: 1.0.0"),
        ("kubepkg repo index dist -o old/index.yaml --expires 1s --sign-key keys/ci.key; sleep 1; cp -R old site
          ! kubepkg repo index dist -o new.yaml --sign-key keys/ci.key --merge $SITE_URL/old/index.yaml".to_owned(), "--allow-expired"),
        ("kubepkg search --allowed-registry a.example".to_owned(), "not in an allowed registry"),
        ("! kubepkg repo add other $SITE_URL/index.yaml --public-key keys/a.pub && ! kubectl get pkgrepo other".to_owned(), "signature verification failed"),
        ("! kubepkg trust root next site/root.yaml --root-threshold 0".to_owned(), "threshold 0"),
        (
            "kubepkg trust root next site/root.yaml --expires 24h
            for key in b c; do kubepkg trust sign site/root.yaml --key keys/$key.key; done
            kubectl annotate pkgrepo main again=1
            kubectl wait pkgrepo main --for=condition=Expiring --timeout=2m
            kubepkg repo list".to_owned(),
            "warning: repository main: the root expires at",
        ),
    ] {
        let output = guide.shell(&script)?;
        assert!(output.contains(expected), "{script}:\n{output}");
    }
    assert_eq!(
        guide.shell("kubectl get pkgrev -o name")?.lines().count(),
        1
    );
    Ok(())
}

/// A stage with a web server for unsigned repositories of meta packages.
struct Hosted {
    stage: Stage,
    site: Site,
}

impl Hosted {
    async fn new() -> Result<Self, Error> {
        let stage = Stage::new("repo").await?;
        Ok(Self {
            site: Site::start(stage.folder().to_owned())?,
            stage,
        })
    }

    /// Publishes one version of the packages `app` and `tool`, with an image in `NAME.example`.
    fn publish(&self, name: &str, version: &str) -> Result<(), Error> {
        let directory = self.stage.folder().join(name);
        fs::create_dir_all(&directory).unwrap();
        for package in ["app", "tool"] {
            let spec = json!({ "version": version, "variants": [{ "name": "default" }], "images": [format!("{name}.example/app@{}", Digest::of(b""))] });
            let source =
                json!({ "kind": "PackageSource", "metadata": { "name": package }, "spec": spec });
            fs::write(
                directory.join(format!("{package}.yaml")),
                source.to_string(),
            )
            .unwrap();
        }
        let directory = directory.to_str().unwrap();
        self.stage
            .kubepkg(&[
                "repo",
                "index",
                directory,
                "-o",
                &format!("{directory}/index.yaml"),
            ])?
            .ok()
            .map(drop)
    }

    fn add(&self, name: &str, version: &str, priority: &str) -> Result<(), Error> {
        self.publish(name, version)?;
        let url = format!("{}/{name}/index.yaml", self.site.url());
        self.stage
            .kubepkg(&[
                "repo",
                "add",
                name,
                &url,
                "--allow-unsigned",
                "--interval=1s",
                "--priority",
                priority,
            ])?
            .ok()
            .map(drop)
    }

    async fn until(
        &self,
        plural: &str,
        name: &str,
        pointer: &str,
        expected: &str,
    ) -> Result<(), Error> {
        let field = || {
            Ok(self
                .stage
                .get(&self.stage.kind(plural), name)?
                .and_then(|object| object.pointer(pointer).cloned()))
        };
        self.stage
            .until(
                &format!("{name}{pointer}"),
                &Some(Value::from(expected)),
                field,
            )
            .await
    }

    async fn until_runs(&self, package: &str, version: &str) -> Result<(), Error> {
        self.until("packages", package, "/status/version", version)
            .await
    }

    async fn until_reason(&self, repository: &str, reason: &str) -> Result<(), Error> {
        self.until(
            "repositories",
            repository,
            "/status/conditions/0/reason",
            reason,
        )
        .await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn selection_follows_priority_constraint_and_overrides() -> Result<(), Error> {
    let hosted = Hosted::new().await?;
    let stage = &hosted.stage;
    hosted.add("community", "2.0.0", "0")?;
    hosted.add("vendor", "1.0.0", "10")?;
    hosted.add("foreign", "3.0.0", "-1")?;
    let _operator = stage.operator(&[
        "--allowed-registry=vendor.example",
        "--allowed-registry=community.example",
    ])?;
    stage.package("app", json!({ "version": "~1.0" }))?;
    stage.package("tool", json!({ "version": "^2" }))?;
    hosted.until_runs("app", "1.0.0").await?;
    stage
        .until_message_has("tool", "repository vendor has no version of tool")
        .await?;
    assert_eq!(stage.ready("tool")?, "False VersionNotAvailable");
    stage.package("tool", json!({ "repository": "foreign" }))?;
    stage
        .until_message_has("tool", "not in an allowed registry")
        .await?;
    stage.package("tool", json!({ "repository": "community" }))?;
    hosted.until_runs("tool", "2.0.0").await?;

    stage
        .kubectl(&[
            "label",
            &stage.kind("packagesources"),
            "tool",
            "kubepkg.dev/repository-",
        ])?
        .ok()?;
    stage.package("tool", json!({}))?;
    hosted.publish("vendor", "1.0.1")?;
    hosted.until_runs("app", "1.0.1").await?;
    stage.kubepkg(&["repo", "remove", "vendor"])?.ok()?;
    stage.until_ready_is("app", READY).await?;
    hosted
        .until("packagesources", "tool", "/spec/version", "2.0.0")
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn broken_repository_disturbs_nothing_even_after_a_restart() -> Result<(), Error> {
    let hosted = Hosted::new().await?;
    let stage = &hosted.stage;
    hosted.add("community", "2.0.0", "0")?;
    hosted.add("vendor", "1.0.0", "10")?;
    let mut operator = stage.operator(&[])?;
    hosted.until_reason("vendor", "IndexLoaded").await?;

    let index = stage.folder().join("vendor/index.yaml");
    let good = fs::read_to_string(&index).unwrap();
    fs::write(&index, &good[..good.len() - 30]).unwrap();
    hosted.until_reason("vendor", "InvalidIndex").await?;
    fs::write(&index, format!("{good}expires: 2001-01-01T00:00:00Z\n")).unwrap();
    hosted.until_reason("vendor", "IndexRefused").await?;
    stage.package("app", json!({}))?;
    stage.until_ready_is("app", READY).await?;

    operator.kill();
    stage.package("tool", json!({}))?;
    let _operator = stage.operator(&[])?;
    stage
        .until_message_has("tool", "repository vendor may carry")
        .await?;
    assert_eq!(stage.ready("app")?, READY);
    fs::write(&index, good).unwrap();
    hosted.until_runs("tool", "1.0.0").await?;
    assert_eq!(stage.history("app")?, ["1 1.0.0 Applied"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn endless_index_is_not_added() -> Result<(), Error> {
    let stage = Stage::new("repo").await?;
    stage
        .charts
        .fault(&stage.charts.index_path(), Fault::Endless);
    let url = format!("{}/index.yaml", stage.charts.repository_url());
    let added = stage.kubepkg(&["repo", "add", "main", &url, "--allow-unsigned"])?;
    assert!(
        added.code == 1 && added.err.contains(&url) && added.err.contains("67108864"),
        "{added:?}"
    );
    assert_eq!(stage.get(&stage.kind("repositories"), "main")?, None);
    Ok(())
}
