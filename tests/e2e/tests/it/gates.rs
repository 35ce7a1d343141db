//! Requirements, shaping and conflicts on a real API server.
//!
//! The resync interval is longer than a test waits, so every step here is driven by a watch.

mod crds;
mod fields;

use kubepkg_e2e::{Chart, Error, Guide, Operator, Source, Stage};
use serde_json::{Value, json};

const READY: &str = "True ReconciliationSucceeded";

/// A chart with one ConfigMap.
fn chart(version: &'static str) -> Chart {
    let settings = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}\ndata: {{ toJson .Values.layers }}\n";
    Chart::new("web", version)
        .file("templates/objects.yaml", settings)
        .file(
            "values.yaml",
            "layers: {a: chart, b: chart, c: chart, d: chart}",
        )
}

async fn start(name: &str) -> Result<(Stage, Operator), Error> {
    let stage = Stage::new(name).await?;
    stage.chart(&chart("1.0.0"))?;
    let operator = stage.operator(&[])?;
    Ok((stage, operator))
}

/// Writes a PackageSource with the chart `web` at the package's version, and `fields` in its spec or its variant.
fn publish(stage: &Stage, name: &str, version: &str, fields: &Value) -> Result<(), Error> {
    let mut spec = Source::new(version, &[("web", version)]).spec(
        name,
        &stage.namespace,
        &stage.charts.repository_url(),
    );
    for (key, value) in fields.as_object().into_iter().flatten() {
        match key.as_str() {
            "requires" | "dependsOn" | "components" => spec["variants"][0][key] = value.clone(),
            _ => spec[key] = value.clone(),
        }
    }
    stage.object("PackageSource", name, spec)
}

fn install(stage: &Stage, name: &str, version: &str, fields: &Value) -> Result<(), Error> {
    publish(stage, name, version, fields)?;
    stage.package(name, json!({}))
}

fn field(stage: &Stage, kind: &str, name: &str, pointer: &str) -> Result<Value, Error> {
    Ok(stage
        .get(kind, name)?
        .and_then(|object| object.pointer(pointer).cloned())
        .unwrap_or_default())
}

async fn remove(stage: &Stage, name: &str) -> Result<(), Error> {
    stage
        .kubectl(&["delete", &stage.kind("packages"), name, "--wait=false"])?
        .ok()?;
    stage.until_ready_is(name, "gone").await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dependent_waits_for_its_requirements_and_stays_ready_while_they_upgrade()
-> Result<(), Error> {
    let (stage, _operator) = start("requires").await?;
    stage.chart(&Chart::new("web", "1.1.0").fate("never"))?;
    let requires = json!([
        { "package": "db", "version": "^1" }, { "capability": "storageclass:local" }, { "capability": "api:apps/v1" },
        { "package": "absent", "optional": true }, { "package": "ignored" },
    ]);
    install(
        &stage,
        "meta",
        "1.0.0",
        &json!({ "components": [], "dependsOn": ["app"] }),
    )?;
    publish(&stage, "app", "1.0.0", &json!({ "requires": requires }))?;
    stage.package(
        "app",
        json!({ "ignoreDependencies": ["ignored"], "repository": "" }),
    )?;
    stage
        .until_ready_is("app", "False RequirementsNotMet")
        .await?;
    assert_eq!(
        stage.message("app")?,
        "package db ^1: not installed; capability storageclass:local: no installed package provides it"
    );
    assert!(stage.history("app")?.is_empty());
    stage
        .until_message_has("meta", "package app: not ready")
        .await?;

    let provides = json!({ "provides": ["storageclass:local"] });
    install(&stage, "db", "1.0.0", &provides)?;
    stage.until_ready_is("meta", READY).await?;
    let status = |pointer| field(&stage, &stage.kind("packages"), "app", pointer);
    assert_eq!(
        status("/status/dependencies")?,
        json!({ "db": { "ready": true } })
    );

    let before = status("/status/conditions")?;
    publish(&stage, "db", "1.1.0", &provides)?;
    stage
        .until("db to upgrade", &json!(false), || {
            status("/status/dependencies/db/ready")
        })
        .await?;
    assert_eq!(status("/status/conditions")?, before);

    remove(&stage, "db").await?;
    stage
        .until_ready_is("app", "False RequirementsNotMet")
        .await?;
    assert_eq!(stage.history("app")?, ["1 1.0.0 Applied"]);
    assert!(stage.get("configmap", "app-web")?.is_some());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cycle_is_reported_and_removal_goes_in_reverse_order() -> Result<(), Error> {
    let (stage, operator) = start("cycle").await?;
    for (name, required) in [("a", "c"), ("b", "a"), ("c", "b")] {
        install(&stage, name, "1.0.0", &json!({ "dependsOn": [required] }))?;
    }
    stage
        .until_message_has("b", "dependency cycle b -> a -> c -> b")
        .await?;
    stage.package("a", json!({ "ignoreDependencies": ["c"] }))?;
    stage.until_ready_is("c", READY).await?;

    drop(operator);
    let hold = |finalizers: Value| {
        let patch = json!({ "metadata": { "finalizers": finalizers } }).to_string();
        stage
            .kubectl(&[
                "-n",
                &stage.namespace,
                "patch",
                "configmap",
                "c-web",
                "--type=merge",
                "-p",
                &patch,
            ])?
            .ok()
    };
    hold(json!(["example.org/hold"]))?;
    stage
        .kubectl(&["delete", &stage.kind("packages"), "--all", "--wait=false"])?
        .ok()?;
    let _operator = stage.operator(&[])?;
    for (name, dependent) in [("a", "b"), ("b", "c")] {
        stage
            .until_message_has(name, &format!("waiting for dependent package {dependent}"))
            .await?;
        assert!(stage.get("configmap", &format!("{name}-web"))?.is_some());
    }
    hold(Value::Null)?;
    stage.until_ready_is("a", "gone").await
}

#[tokio::test(flavor = "multi_thread")]
async fn of_rivals_created_together_exactly_one_wins() -> Result<(), Error> {
    let stage = Stage::new("rivals").await?;
    stage.chart(&chart("1.0.0"))?;
    let exclusive = json!({ "provides": ["cni"], "conflicts": ["cni"] });
    let listing = json!({ "crds": [stage.kind("widgets")] });
    let races = [
        (["a", "b"], exclusive, "False Conflict"),
        (["c", "d"], listing, "False CRDOwnershipConflict"),
    ];
    for (names, fields, _) in &races {
        names
            .iter()
            .try_for_each(|name| install(&stage, name, "1.0.0", fields))?;
    }
    let _operator = stage.operator(&[])?;
    for ([mut winner, mut loser], _, blocked) in races {
        stage
            .until("one winner", &[READY, blocked].map(String::from), || {
                std::mem::swap(&mut winner, &mut loser);
                Ok([stage.ready(winner)?, stage.ready(loser)?])
            })
            .await?;
        assert!(stage.history(loser)?.is_empty());
        remove(&stage, winner).await?;
        stage.until_ready_is(loser, READY).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn passed_values_lie_between_platform_values_and_the_packages_own() -> Result<(), Error> {
    let stage = Stage::new("layers").await?;
    stage.chart(&chart("1.0.0"))?;
    let platform = "--from-literal=values.yaml=layers: {b: platform, c: platform, d: platform}";
    stage
        .kubectl(&[
            "-n",
            &stage.namespace,
            "create",
            "secret",
            "generic",
            "platform",
            platform,
        ])?
        .ok()?;
    let web = |layers| json!({ "web": { "values": { "layers": layers } } });
    let passing = |layers| json!({ "components": [], "requires": [{ "package": "db", "components": web(layers) }] });
    install(
        &stage,
        "distro",
        "1.0.0",
        &passing(json!({ "c": "passed", "d": "passed" })),
    )?;
    publish(&stage, "db", "1.0.0", &json!({}))?;
    stage.package("db", json!({ "components": web(json!({ "d": "own" })) }))?;
    let _operator =
        stage.operator(&["--values-secret", &format!("{}/platform", stage.namespace)])?;
    stage.until_ready_is("distro", READY).await?;
    let data = |pointer| field(&stage, "configmap", "db-web", pointer);
    assert_eq!(
        data("/data")?,
        json!({ "a": "chart", "b": "platform", "c": "passed", "d": "own" })
    );

    install(&stage, "other", "1.0.0", &passing(json!({ "c": "other" })))?;
    stage
        .until_ready_is("db", "False ConflictingRequirements")
        .await?;
    assert!(stage.message("db")?.starts_with(
        r#"distro sets web.layers.c of db to "passed", but other sets it to "other""#
    ));
    assert_eq!(stage.history("db")?, ["1 1.0.0 Applied"]);
    remove(&stage, "distro").await?;
    stage.until_ready_is("other", READY).await?;
    assert_eq!(data("/data/c")?, "other");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_requirements_guide_runs() -> Result<(), Error> {
    let output = Guide::new("guides/requirements.md")?
        .with_cluster(&[])
        .await?
        .run()?;
    for expected in [
        "package database ^1 variant ha: not installed",
        "applied variant: ha",
    ] {
        assert!(output.contains(expected), "{output}");
    }
    Ok(())
}

/// Builds the state that an operator which ignored relations leaves: no recorded relations, and none enforced.
#[tokio::test(flavor = "multi_thread")]
async fn an_operator_upgrade_creates_no_revision_where_relations_were_ignored()
-> Result<(), Box<dyn std::error::Error>> {
    let (stage, operator) = start("legacy").await?;
    for name in ["app", "db"] {
        install(&stage, name, "1.0.0", &json!({}))?;
        stage.until_ready_is(name, READY).await?;
    }
    drop(operator);
    let requires =
        json!([{ "package": "db", "values": { "web": { "layers": { "a": "passed" } } } }]);
    publish(
        &stage,
        "app",
        "1.0.0",
        &json!({ "requires": requires, "conflicts": ["db"], "dependsOn": ["absent"] }),
    )?;
    let desired = kubepkg_api::v1::desired_digest(
        &kubepkg_api::v1::PackageSpec::default(),
        &serde_json::from_value(field(
            &stage,
            &stage.kind("packagesources"),
            "app",
            "/spec",
        )?)?,
        "",
        &kubepkg_api::shape::Shape::default(),
    )?;
    let digest = format!("kubepkg.dev/desired-digest={desired}");
    for (which, annotation) in [
        ("app-1", digest.as_str()),
        ("--all", "kubepkg.dev/source-"),
        ("--all", "kubepkg.dev/provenance-"),
    ] {
        stage
            .kubectl(&[
                "annotate",
                "--overwrite",
                &stage.kind("packagerevisions"),
                which,
                annotation,
            ])?
            .ok()?;
    }

    let _operator = stage.operator(&[])?;
    stage
        .until_message_has("db", "apply with its next change")
        .await?;
    stage
        .until_ready_is("app", "False RequirementsNotMet")
        .await?;
    for name in ["app", "db"] {
        assert_eq!(stage.history(name)?, ["1 1.0.0 Applied"]);
        assert_eq!(
            field(&stage, "configmap", &format!("{name}-web"), "/data/a")?,
            "chart"
        );
    }
    publish(&stage, "app", "1.0.0", &json!({ "requires": requires }))?;
    Ok(stage
        .until("the values", &json!("passed"), || {
            field(&stage, "configmap", "db-web", "/data/a")
        })
        .await?)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reinstalled_package_does_not_inherit_uncollected_revisions() -> Result<(), Error> {
    let (stage, _operator) = start("reinstall").await?;
    let packages = stage.kind("packages");
    // A living owner keeps the garbage collector away, as if it were late.
    stage.package("earlier", json!({}))?;
    let uid = field(&stage, &packages, "earlier", "/metadata/uid")?;
    let api = stage.group.api_version();
    let leftover = json!({
        "apiVersion": api, "kind": "PackageRevision",
        "metadata": {
            "name": "shop-1", "labels": { "kubepkg.dev/package": "shop" },
            "ownerReferences": [{ "apiVersion": api, "kind": "Package", "name": "earlier", "uid": uid }],
        },
        "spec": { "package": "shop", "revision": 1, "version": "0.1.0" },
    });
    stage
        .kubectl_in(&["create", "-f", "-"], &leftover.to_string())?
        .ok()?;
    install(&stage, "shop", "1.0.0", &json!({}))?;
    stage.until_ready_is("shop", READY).await?;
    assert_eq!(stage.history("shop")?, ["1 1.0.0 Applied"]);
    Ok(())
}
