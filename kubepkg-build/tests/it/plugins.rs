//! Registered and built-in plugins.

use std::time::Duration;

use kubepkg_build::{
    PluginCall, PluginError, Plugins, Recipe, SourceOutput, SourcePlugin, StepPlugin, Tree,
    UpdateOptions,
};

use crate::workshop::{CHART_YAML, Workshop, object, pod, recipe, render, tree};

struct Vendor;

#[async_trait::async_trait]
impl SourcePlugin for Vendor {
    async fn fetch(&self, call: &PluginCall) -> Result<SourceOutput, PluginError> {
        let files = tree(&[("a.yaml", &object("Pod", call.namespace().unwrap()))]);
        Ok(SourceOutput::new(files)
            .requiring("api:a.io/v1".parse()?)
            .requiring("api:own.io/v1".parse()?))
    }
}

#[async_trait::async_trait]
impl StepPlugin for Vendor {
    async fn run(&self, _: &PluginCall, _: &mut Tree) -> Result<(), PluginError> {
        std::future::pending().await
    }
}

#[tokio::test]
async fn registered_plugins_add_requirements_and_have_a_time_limit() {
    let mut shop = Workshop::new();
    let plugins = Plugins::empty()
        .with_source("vendor", Vendor)
        .with_step("hang", Vendor);
    shop.builder = shop
        .builder
        .with_plugins(plugins)
        .with_plugin_timeout(Duration::from_millis(10));
    let built = shop
        .build(&(recipe("plugin: vendor", "") + "    provides: ['api:own.io/v1']"))
        .await
        .unwrap();
    assert_eq!(render(&built)[0]["metadata"]["name"], "apps");
    let requires = &built.package_source().spec.variants[0].requires;
    assert_eq!(
        requires
            .iter()
            .map(|one| &one.capability)
            .collect::<Vec<_>>(),
        ["api:a.io/v1"]
    );
    shop.refuses(
        &recipe("plugin: vendor", "steps: [{plugin: hang}]"),
        "steps[0]: the plugin timed out",
    )
    .await;
    shop.refuses(
        &recipe("plugin: absent", ""),
        "kubepkg-source-absent was not found",
    )
    .await;
}

#[tokio::test]
async fn git_gives_the_pinned_commit_and_follows_tags_on_update() {
    let shop = Workshop::with(&[("up/.gitattributes", "* export-ignore")]);
    let release = |tag: &str| {
        shop.write(&[("up/deploy/a.yaml", &object("Pod", tag))]);
        let script =
            "git init -q; git config user.name test; git config user.email test@example.test
            ln -sf x link; git add .; git commit -qm $0; git tag -am $0 $0; git rev-parse HEAD";
        let mut shell = std::process::Command::new("sh");
        let output = shell
            .args(["-ec", script, tag])
            .env("GIT_CONFIG_GLOBAL", "/dev/null")
            .current_dir(shop.dir().join("up"))
            .output();
        let commit = String::from_utf8(output.unwrap().stdout).unwrap();
        recipe(
            &format!(
                "plugin: git, with: {{url: ./up, ref: {tag}, commit: '{}', path: deploy}}",
                commit.trim()
            ),
            "",
        )
    };
    let (old, new) = (release("v1.0.0"), release("v1.1.0"));
    assert_eq!(
        render(&shop.build(&old).await.unwrap())[0]["metadata"]["name"],
        "v1.0.0"
    );
    let update = shop
        .builder
        .update(
            &Recipe::parse(shop.dir(), &old).unwrap(),
            "1.1.0",
            &UpdateOptions::default(),
        )
        .await;
    assert_eq!(
        update.unwrap().recipe.text(),
        new.replace("1.0.0\n  build: 2", "1.1.0\n  build: 1")
    );
    shop.refuses(
        &recipe("plugin: git, with: {url: ./up, commit: main}", ""),
        "40-digit",
    )
    .await;
}

#[tokio::test]
async fn images_are_relocated_in_manifests_and_values_or_the_build_fails() {
    let shop = Workshop::with(&[
        (
            "plain/a.yaml",
            &(pod("a", "nginx:1") + &pod("b", "a.test/team/b:2")),
        ),
        ("chart/Chart.yaml", CHART_YAML),
        (
            "chart/values.yaml",
            "image: {registry: a.test, repository: team/b}",
        ),
        (
            "chart/templates/b.yaml",
            &pod(
                "b",
                "{{ .Values.image.registry }}/{{ .Values.image.repository }}:2",
            ),
        ),
        ("chart/charts/sub/Chart.yaml", CHART_YAML),
        ("chart/charts/sub/values.yaml", "image: nginx:1"),
        (
            "chart/charts/sub/templates/a.yaml",
            &pod("a", "{{ .Values.image }}"),
        ),
    ]);
    let step = |with: &str| {
        format!("steps: [{{plugin: relocate-images, with: {{to: m.test/x, {with}}}}}]")
    };
    for source in ["dir: plain", "dir: chart"] {
        for (with, expected) in [
            ("", ["m.test/x/library/nginx:1", "m.test/x/team/b:2"]),
            ("from: a.test/team", ["nginx:1", "m.test/x/b:2"]),
        ] {
            let objects = render(&shop.build(&recipe(source, &step(with))).await.unwrap());
            assert_eq!(
                objects
                    .iter()
                    .map(|pod| &pod["spec"]["containers"][0]["image"])
                    .collect::<Vec<_>>(),
                expected
            );
        }
        shop.refuses(
            &recipe(source, &step("from: a.test/te")),
            "no image matched",
        )
        .await;
    }
    shop.write(&[("chart/templates/c.yaml", &pod("c", "a.test/fixed:1"))]);
    shop.refuses(
        &recipe("dir: chart", &step("")),
        "failed to relocate image a.test/fixed:1",
    )
    .await;
}

#[tokio::test]
async fn a_missing_cosign_is_an_error_even_without_images() {
    let mut shop = Workshop::with(&[("src/a.yaml", &object("Pod", "a"))]);
    shop.builder = shop.builder.with_cosign("cosign-that-is-absent");
    let text = recipe("dir: src", "") + "  verify: {images: [{repositories: [a], key: k}]}";
    shop.refuses(
        &text,
        ":13: spec.verify.images: these rules need the cosign program",
    )
    .await;
}
