//! CRD ownership and upgrade safety.

use kubepkg_e2e::{Chart, Error, Stage};
use serde_json::{Value, json};

use super::{READY, chart, field, install, publish, remove, start};

const OWNER: &str = "/metadata/annotations/kubepkg.dev~1owned-by";

/// The CRD `widgets` in the stage's group, with these fields in its spec.
pub(super) fn widgets(stage: &Stage, version: &str, fields: &Value) -> String {
    let schema = json!({ "type": "object", "properties": { "spec": { "type": "object", "properties": fields } } });
    let crd = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": { "name": stage.kind("widgets") },
        "spec": {
            "group": stage.group, "scope": "Cluster", "names": { "plural": "widgets", "kind": "Widget" },
            "versions": [{ "name": version, "served": true, "storage": true, "schema": { "openAPIV3Schema": schema } }],
        },
    });
    format!("{crd:#}")
}

async fn create_widget(stage: &Stage, spec: Value) -> Result<(), Error> {
    stage
        .until("widgets to be served", &true, || {
            Ok(stage.object("Widget", "mine", spec.clone()).is_ok())
        })
        .await
}

fn annotate(stage: &Stage, package: &str, annotation: &str) -> Result<String, Error> {
    stage
        .kubectl(&["annotate", &stage.kind("packages"), package, annotation])?
        .ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crd_is_handed_over_kept_adopted_and_deleted_only_on_request() -> Result<(), Error> {
    let (stage, _operator) = start("owners").await?;
    let (crd, text) = (stage.kind("widgets"), widgets(&stage, "v1", &json!({})));
    let lists = json!({ "crds": [crd] });
    stage.chart(&chart("0.1.0").file("templates/crd.yaml", &text))?;
    stage.chart(&chart("0.2.0").file("crds/crd.yaml", &text))?;
    install(&stage, "old", "0.1.0", &lists)?;
    stage.until_ready_is("old", READY).await?;
    create_widget(&stage, json!({})).await?;
    let uid = field(&stage, &crd, "mine", "/metadata/uid")?;
    let owner_and_uid = || {
        Ok::<_, Error>(json!([
            field(&stage, "crd", &crd, OWNER)?,
            field(&stage, &crd, "mine", "/metadata/uid")?
        ]))
    };
    assert_eq!(owner_and_uid()?, json!(["old", uid]));

    stage
        .kubectl(&["-n", &stage.namespace, "create", "configmap", "new-web"])?
        .ok()?;
    install(&stage, "new", "0.1.0", &lists)?;
    stage
        .until_message_has("new", &format!("CRD {crd} is owned by package old"))
        .await?;
    stage.package("old", json!({ "crdPolicy": "Delete" }))?;
    publish(&stage, "old", "1.0.0", &json!({ "dependsOn": ["new"] }))?;
    // The hand-over covers the CRD, not somebody else's ConfigMap.
    stage.until_ready_is("new", "False UpgradeFailed").await?;
    stage
        .kubectl(&["-n", &stage.namespace, "delete", "configmap", "new-web"])?
        .ok()?;
    annotate(&stage, "new", "kubepkg.dev/retry=1")?;
    stage
        .until_message_has("old", "succeeded, revision 2")
        .await?;
    remove(&stage, "old").await?;
    assert_eq!(owner_and_uid()?, json!(["new", uid]));

    publish(&stage, "new", "1.0.0", &json!({}))?;
    stage
        .until("the upgrade", &json!("1.0.0"), || {
            field(&stage, &stage.kind("packages"), "new", "/status/version")
        })
        .await?;
    assert_eq!(owner_and_uid()?, json!([null, uid]));
    install(&stage, "heir", "0.1.0", &lists)?;
    stage.until_ready_is("heir", READY).await?;
    assert_eq!(owner_and_uid()?, json!(["heir", uid]));
    remove(&stage, "heir").await?;
    assert_eq!(owner_and_uid()?, json!([null, uid]));

    publish(&stage, "last", "0.2.0", &lists)?;
    stage.package("last", json!({ "crdPolicy": "Delete" }))?;
    stage.until_ready_is("last", READY).await?;
    remove(&stage, "last").await?;
    assert_eq!(stage.get("crd", &crd)?, None);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_crd_meets_an_api_requirement_but_is_taken_only_by_adoption() -> Result<(), Error>
{
    let (stage, _operator) = start("foreign-crd").await?;
    let (crd, text) = (stage.kind("widgets"), widgets(&stage, "v7", &json!({})));
    stage.chart(&chart("0.1.0").file("templates/crd.yaml", &text))?;
    install(
        &stage,
        "user",
        "1.0.0",
        &json!({ "requires": [{ "capability": format!("api:{}/v7", stage.group) }] }),
    )?;
    stage
        .until_ready_is("user", "False RequirementsNotMet")
        .await?;
    stage.kubectl_in(&["create", "-f", "-"], &text)?.ok()?;
    stage.until_ready_is("user", READY).await?;

    install(&stage, "taker", "0.1.0", &json!({ "crds": [crd] }))?;
    stage.until_ready_is("taker", "False UpgradeFailed").await?;
    assert_eq!(
        field(&stage, "crd", &crd, "/metadata/annotations")?,
        Value::Null
    );
    annotate(&stage, "taker", "kubepkg.dev/adopt=true")?;
    annotate(&stage, "taker", "kubepkg.dev/retry=1")?;
    stage.until_ready_is("taker", READY).await?;
    assert_eq!(field(&stage, "crd", &crd, OWNER)?, "taker");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crd_change_that_breaks_existing_objects_stops_before_anything_changes()
-> Result<(), Error> {
    let (stage, _operator) = start("safety").await?;
    let (number, text) = (json!({ "type": "integer" }), json!({ "type": "string" }));
    for (version, api, fields) in [
        ("2.0.0", "v1", json!({ "size": number, "unused": text })),
        ("2.1.0", "v1", json!({ "size": number, "color": text })),
        ("3.0.0", "v2", json!({ "size": number, "color": text })),
        ("4.0.0", "v1", json!({ "size": text, "color": text })),
        ("5.0.0", "v1", json!({ "color": text })),
    ] {
        stage.chart(&chart(version).file("templates/crd.yaml", &widgets(&stage, api, &fields)))?;
    }
    install(&stage, "shop", "2.0.0", &json!({}))?;
    stage.until_ready_is("shop", READY).await?;
    create_widget(&stage, json!({ "size": 3 })).await?;
    publish(&stage, "shop", "2.1.0", &json!({}))?;
    stage
        .until_message_has("shop", "succeeded, revision 2")
        .await?;

    create_widget(&stage, json!({ "size": 3, "color": "red" })).await?;
    annotate(&stage, "shop", "kubepkg.dev/rollback-to=1")?;
    stage
        .until_message_has("shop", "CRDs that cannot go back stay")
        .await?;
    assert_eq!(
        field(&stage, &stage.kind("widgets"), "mine", "/spec/color")?,
        "red"
    );
    for (version, change) in [
        (
            "3.0.0",
            "would drop stored version v1, in which Widget mine",
        ),
        (
            "4.0.0",
            "version v1 would change the type of field spec.size from integer to string, which Widget mine uses",
        ),
        (
            "5.0.0",
            "version v1 would remove field spec.size, which Widget mine uses",
        ),
    ] {
        publish(&stage, "shop", version, &json!({}))?;
        stage
            .until_message_has("shop", &format!("CRD {} {change}", stage.kind("widgets")))
            .await?;
    }
    assert_eq!(stage.ready("shop")?, "False UnsafeCRDUpgrade");
    assert_eq!(
        stage.history("shop")?,
        [
            "1 2.0.0 Superseded",
            "2 2.1.0 Superseded",
            "3 2.0.0 Applied from 1"
        ]
    );
    annotate(&stage, "shop", "kubepkg.dev/allow-unsafe-crd-upgrade=5.0.0")?;
    stage
        .until_message_has("shop", "succeeded, revision 4")
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crd_is_handed_over_from_an_install_that_never_finished() -> Result<(), Error> {
    let (stage, operator) = start("unfinished").await?;
    let (crd, text) = (stage.kind("widgets"), widgets(&stage, "v1", &json!({})));
    stage.chart(
        &Chart::new("web", "0.1.0")
            .fate("never")
            .file("templates/crd.yaml", &text),
    )?;
    stage.chart(&chart("0.2.0").file("templates/crd.yaml", &text))?;
    publish(&stage, "old", "0.1.0", &json!({ "crds": [crd] }))?;
    // Its next version cannot start before the hand-over, so the install runs until it times out.
    stage.package("old", json!({ "upgrade": { "timeout": "15s" } }))?;
    create_widget(&stage, json!({})).await?;
    install(&stage, "new", "0.2.0", &json!({ "crds": [crd] }))?;
    publish(&stage, "old", "1.0.0", &json!({ "dependsOn": ["new"] }))?;
    stage.until_ready_is("old", READY).await?;
    assert_eq!(
        stage.history("new")?,
        ["1 0.2.0 Applied"],
        "{}",
        operator.log()
    );
    assert!(stage.get(&crd, "mine")?.is_some());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_package_of_the_same_name_in_another_api_group_is_another_owner() -> Result<(), Error> {
    let ((ours, _first), (theirs, _second)) = (start("ours").await?, start("theirs").await?);
    let crd = ours.kind("widgets");
    ours.chart(&chart("0.1.0").file("templates/crd.yaml", &widgets(&ours, "v1", &json!({}))))?;
    install(&ours, "shop", "0.1.0", &json!({ "crds": [crd] }))?;
    ours.until_ready_is("shop", READY).await?;
    publish(&theirs, "shop", "1.0.0", &json!({ "crds": [crd] }))?;
    theirs.package("shop", json!({ "crdPolicy": "Delete" }))?;
    theirs
        .until_message_has("shop", &format!("owned by package shop of {}", ours.group))
        .await?;
    remove(&theirs, "shop").await?;
    assert_eq!(field(&ours, "crd", &crd, OWNER)?, "shop");
    Ok(())
}
