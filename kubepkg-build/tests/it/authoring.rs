//! `init`, `validate`, `images` and `update`.

use kubepkg_api::ChartRef;
use kubepkg_build::{InitOptions, Recipe, UpdateOptions, Upstream};

use crate::workshop::{
    CHART_YAML, Workshop, contains, crd, object, pod, recipe, render, url_source,
};

#[tokio::test]
async fn a_chart_is_initialized_validated_and_updated_by_app_version() {
    let shop = Workshop::new();
    for (chart, app) in [("5.0.0", "1.0.0"), ("5.1.0", "1.1.0"), ("6.0.0", "2.0.0")] {
        let metadata = format!(
            "apiVersion: v2\nname: up\nversion: {chart}\nappVersion: v{app}\ndescription: 'a: \"b\" # c'\n"
        );
        let files = [
            ("Chart.yaml", metadata),
            ("crds/a.yaml", crd("a.x.io")),
            ("templates/a.yaml", pod("a", &shop.image("app", app).0)),
        ];
        shop.server.add_chart("up", chart, files).unwrap();
    }
    let dir = shop.dir().join("true");
    let init = async |version: &str| {
        let chart = ChartRef {
            repository: shop.server.repository_url(),
            name: "up".into(),
            version: version.into(),
            digest: String::new(),
        };
        shop.builder
            .init(&dir, &Upstream::Chart(chart), &InitOptions::default())
            .await
    };
    assert_eq!(init("").await.unwrap().version(), "2.0.0");
    let (old, new) = (init("5.0.0").await.unwrap(), init("5.1.0").await.unwrap());
    contains(&old.text(), &shop.image("app", "1.0.0").1);
    old.save().unwrap();
    let found = shop.builder.validate(&dir).await;
    assert_eq!((found.errors, found.warnings), (vec![], vec![]));
    contains(&init("5.0.0").await.unwrap_err(), "already exists");

    let update = async |to| {
        shop.builder
            .update(&old, to, &UpdateOptions::default())
            .await
    };
    assert_eq!(update("v1.1.0").await.unwrap().recipe.text(), new.text());
    assert_eq!(update("1.0.0").await.unwrap().recipe.text(), old.text());
    contains(&update("3.0.0").await.unwrap_err(), "has appVersion 3.0.0");
}

#[tokio::test]
async fn the_latest_chart_is_found_but_never_becomes_a_silent_build() {
    let shop = Workshop::new();
    let publish = |chart: &str, app: &str, crds: String| {
        let metadata = format!("apiVersion: v2\nname: up\nversion: {chart}\nappVersion: {app}\n");
        shop.server
            .add_chart(
                "up",
                chart,
                [("Chart.yaml", metadata), ("crds/a.yaml", crds)],
            )
            .unwrap();
    };
    publish("1.0.0", "7.1.0", String::new());
    publish("2.0.0", "7.1.0", String::new());
    let chart = ChartRef {
        repository: shop.server.repository_url(),
        name: "up".into(),
        ..ChartRef::default()
    };
    let mut options = InitOptions::default();
    options.version = Some("1.0.0".into());
    let pinned = |recipe: &Recipe| recipe.upstream_charts().next().unwrap().1.version.clone();
    let dir = shop.dir().join("up");
    let old = shop
        .builder
        .init(&dir, &Upstream::Chart(chart), &options)
        .await
        .unwrap();
    assert_eq!(pinned(&old), "1.0.0");

    let old = Recipe::parse(
        &dir,
        &old.text().replacen("version: 1.0.0", "version: 7.1.0", 1),
    )
    .unwrap();
    let mut options = UpdateOptions::default();
    let same = shop.builder.update(&old, "7.1.0", &options).await.unwrap();
    let latest = shop.builder.update_to_latest(&old, &options).await.unwrap();
    assert_eq!([same.recipe.text(), latest.recipe.text()], [old.text(); 2]);
    contains(
        &latest.warnings[0],
        "chart 2.0.0 does not have a newer appVersion",
    );

    publish("3.0.0", "7.2.0", crd("a.x.io"));
    let fresh = kubepkg_build::Builder::new(crate::workshop::options()).unwrap();
    let latest = fresh.update_to_latest(&old, &options).await.unwrap();
    assert_eq!(latest.charts, ["up 1.0.0 -> 3.0.0"]);
    contains(&latest.recipe.text(), "crds:\n      - a.x.io\n");

    options
        .chart_versions
        .insert("upstream".into(), "2.0.0".into());
    let asked = shop.builder.update(&old, "7.1.0", &options).await.unwrap();
    contains(&asked.warnings[0], "up 1.0.0 -> 2.0.0 is only a new build");
}

#[tokio::test]
async fn the_latest_release_of_a_url_source_is_read_from_the_tags_of_its_repository() {
    use std::io::{BufRead as _, BufReader, Write as _};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let site = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            let body = if head[0].contains("/o/r.git/info/refs?service=git-upload-pack") {
                "003f01 refs/tags/v1.0.0\n003f02 refs/tags/v1.1.0\n0000".to_owned()
            } else {
                object("ConfigMap", "a")
            };
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
            )
            .unwrap();
        }
    });
    let shop = Workshop::new();
    let latest = async |path: &str| {
        let source = url_source(
            &format!("{site}/{path}/v1.0.0/a.yaml"),
            object("ConfigMap", "a"),
        );
        let old = Recipe::parse(shop.dir(), &recipe(&source, "")).unwrap();
        shop.builder
            .update_to_latest(&old, &UpdateOptions::default())
            .await
    };
    let update = latest("o/r/releases/download").await.unwrap();
    contains(&update.recipe.text(), "/download/v1.1.0/a.yaml");
    contains(&latest("some/site").await.unwrap_err(), "name the version");
}

#[tokio::test]
async fn init_copies_local_charts_and_manifests() {
    let image = pod("a", "{{ .Values.image }}:{{ .Values.tag }}");
    let manifest = format!(
        "\u{feff}{}---\r\n",
        object("ConfigMap", "a, namespace: own")
    );
    let shop = Workshop::with(&[
        ("up/Chart.yaml", CHART_YAML),
        ("up/templates/a.yaml", &image),
        ("a.yaml", &manifest),
    ]);
    std::os::unix::fs::symlink("Chart.yaml", shop.dir().join("up/link")).unwrap();
    let archive = crate::workshop::tree(&[("up/Chart.yaml", CHART_YAML)])
        .pack()
        .unwrap();
    std::fs::write(shop.dir().join("up.tgz"), archive).unwrap();
    let mut options = InitOptions::default();
    options.version = Some("1.0.0".into());
    let path = |name| shop.dir().join(name);
    for (name, upstream, expected) in [
        ("one", Upstream::LocalChart(path("up")), "dir: chart"),
        ("two", Upstream::LocalChart(path("up.tgz")), "dir: chart"),
        (
            "three",
            Upstream::Manifests(vec![path("a.yaml").display().to_string()]),
            "namespace: own",
        ),
    ] {
        let recipe = shop
            .builder
            .init(&path(name), &upstream, &options)
            .await
            .unwrap();
        contains(&recipe.text(), expected);
        recipe.save().unwrap();
        assert_eq!(shop.builder.validate(&path(name)).await.errors, []);
    }
    assert_eq!(
        std::fs::read_to_string(path("one/chart/link")).unwrap(),
        CHART_YAML
    );
}

#[tokio::test]
async fn init_installs_into_the_manifests_namespace_and_keeps_others_in_use() {
    let shop = Workshop::new();
    let urls = vec![
        shop.serve("one", "install.yaml", object("Namespace", "home")),
        shop.serve(
            "two",
            "install.yaml",
            object("Namespace", "extra") + &object("Pod", "a, namespace: extra"),
        ),
    ];
    let mut options = InitOptions::default();
    (options.name, options.version) = (Some("app".into()), Some("1.0.0".into()));
    let recipe = shop
        .builder
        .init(shop.dir(), &Upstream::Manifests(urls), &options)
        .await
        .unwrap();
    contains(&recipe.text(), "from: [install, install-2]");
    contains(&recipe.text(), "namespace: home");
    let objects = render(&shop.build(recipe.text()).await.unwrap());
    assert_eq!(
        objects
            .iter()
            .map(|object| &object["metadata"]["name"])
            .collect::<Vec<_>>(),
        ["extra", "a"]
    );
}

#[tokio::test]
async fn undeclared_crds_and_unpinned_images_have_a_file_and_line() {
    let shop = Workshop::new();
    let [listed, custom, volume] = ["listed", "custom", "volume"].map(|name| shop.image(name, "1"));
    let spec = format!(
        "spec: {{image: '{}', os: {{image: ubuntu}}, volumes: [{{image: {{reference: '{}'}}}}]}}",
        custom.0, volume.0
    );
    let text = format!(
        "{}    crds: []\n    images:\n      - {}\n",
        recipe("dir: src", ""),
        listed.0
    );
    shop.write(&[
        (
            "src/a.yaml",
            &(crd("a.x.io") + &object("Database", "a") + &spec),
        ),
        ("recipe.yaml", &text),
    ]);
    let errors = shop.builder.validate(shop.dir()).await.errors;
    assert_eq!(
        errors
            .iter()
            .map(|error| error.location.line)
            .collect::<Vec<_>>(),
        [15, 13, 14, 14]
    );
    contains(
        &errors[1],
        "CRD a.x.io is not declared, but a.yaml:2 ships it",
    );
    contains(&errors[2], "/custom:1 is not pinned, but a.yaml:6 runs it");
    shop.refuses(&text, ":15: spec.package.images[0]").await;
    assert_eq!(
        shop.builder
            .images(&Recipe::load(shop.dir()).unwrap())
            .await
            .unwrap(),
        [listed.1, custom.1, volume.1]
    );
}

#[tokio::test]
async fn what_cannot_be_checked_is_a_warning() {
    let shop = Workshop::new();
    shop.write(&[
        ("src/Chart.yaml", CHART_YAML),
        (
            "src/values.yaml",
            "metrics: {enabled: false, image: {repository: a.test/exporter}}",
        ),
        (
            "src/templates/a.yaml",
            "{{ required \"set host\" .Values.host }}",
        ),
        (
            "recipe.yaml",
            &format!(
                "{}    images: ['{}']",
                recipe("dir: src", ""),
                shop.image("app", "1").1
            ),
        ),
    ]);
    let found = shop.builder.validate(shop.dir()).await;
    assert_eq!((found.errors, found.warnings.len()), (vec![], 3));
    for (warning, part) in found
        .warnings
        .iter()
        .zip(["rollback", "set host", "a.test/exporter"])
    {
        contains(warning, part);
    }
}

#[tokio::test]
async fn update_changes_only_pins_and_lists_what_to_review() {
    let shop = Workshop::new();
    let release = |version: &str, extra: &str| {
        let [app, agent, sidecar] = ["app", "agent", extra].map(|name| shop.image(name, version));
        let manifests =
            crd(&format!("{extra}.x.io")) + &pod("app", &app.0) + &pod(extra, &sidecar.0);
        let source = url_source(
            &shop.serve(&format!("v{version}"), "install.yaml", manifests.clone()),
            manifests,
        );
        let text = recipe(&source, "patches: [{name: old, merge: {tag: v1.0.0}}]");
        format!(
            "{text}\n    crds: [old.x.io, runtime.x.io]\n    images:   # since 1.0.0\n    - \"{}\"\n    - {}  # by hand\n    - {}\n",
            app.1, agent.1, sidecar.1
        )
    };
    let (old, new) = (release("1.0.0", "old"), release("1.1.0", "new"));
    let old = Recipe::parse(shop.dir(), &old).unwrap();
    let update = shop
        .builder
        .update(&old, "1.1.0", &UpdateOptions::default())
        .await
        .unwrap();
    assert_eq!(
        update.recipe.text(),
        new.replace("1.0.0\n  build: 2", "1.1.0\n  build: 1")
            .replace("[old.x.io, runtime.x.io]", "[runtime.x.io, \"new.x.io\"]")
    );
    assert_eq!(
        [update.crds_added, update.crds_removed],
        [["new.x.io"], ["old.x.io"]]
    );
    contains(
        &update.unmatched[0],
        ":10: spec.charts.web.patches[0]: patch 1 (old) matched no object",
    );
    contains(
        &update.warnings[0],
        "merge.tag: still contains the old version",
    );
    contains(
        &shop
            .builder
            .update(&old, "9.0.0", &UpdateOptions::default())
            .await
            .unwrap_err(),
        ":8: spec.sources.main",
    );
}

#[tokio::test]
async fn new_content_at_the_same_url_gets_a_new_build_and_a_warning() {
    let shop = Workshop::new();
    let source = url_source(&shop.serve("latest", "a.yaml", object("Pod", "new")), "old");
    let old = Recipe::parse(shop.dir(), &recipe(&source, "")).unwrap();
    let update = shop
        .builder
        .update(&old, "1.0.0", &UpdateOptions::default())
        .await
        .unwrap();
    assert_eq!(update.recipe.chart_version(), "1.0.0-3");
    contains(
        &update.warnings[0],
        "the same address now has other content",
    );
}
