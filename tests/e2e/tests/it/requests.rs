//! What a pass costs the API server, counted from its audit log.

use kubepkg_e2e::{Chart, Error, Source, Stage};
use serde_json::json;

const DONE: &str = "True ReconciliationSucceeded";

#[tokio::test(flavor = "multi_thread")]
async fn a_pass_with_nothing_to_do_writes_nothing() -> Result<(), Error> {
    let stage = Stage::new("quiet").await?;
    stage.chart(&Chart::new("web", "1.0.0"))?;
    let _operator = stage.operator(&["--recheck-interval", "1s"])?;
    stage.source("shop", &Source::new("1.0.0", &[("web", "1.0.0")]))?;
    stage.package("shop", json!({}))?;
    stage.until_ready_is("shop", DONE).await?;
    let audit = stage.plane.audit();
    let mark = audit.mark()?;
    let group = stage.group.to_string();
    let passes = || -> Result<usize, Error> {
        let all = audit
            .since(mark)?
            .by_user("operator")
            .verb("list")
            .resource("secrets");
        Ok(all.in_namespace(&stage.namespace).count())
    };
    stage
        .until("three passes", &true, || Ok(passes()? >= 3))
        .await?;
    let of_this_package = audit
        .since(mark)?
        .by_user("operator")
        .filter(|r| r.group == group || r.namespace == stage.namespace);
    let written = of_this_package.writes();
    assert!(written.is_empty(), "{:?}", written.tally());
    Ok(())
}

/// The requests of the operator for one change of the package `shop`, until the package's `Ready` is `end`.
async fn requests(
    stage: &Stage,
    change: impl FnOnce() -> Result<(), Error>,
    end: &str,
) -> Result<Vec<String>, Error> {
    let audit = stage.plane.audit();
    let mark = audit.mark()?;
    change()?;
    stage
        .until(end, &true, || {
            Ok(stage.message("shop")?.contains(end) || stage.ready("shop")? == end)
        })
        .await?;
    // Anything that follows belongs to the change too.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let sent = audit
        .since(mark)?
        .by_user("operator")
        .filter(|request| request.verb != "watch");
    Ok(sent
        .iter()
        .map(|request| format!("{} {}", request.verb, request.uri))
        .collect())
}

/// The counts of `docs/performance.md`; an install into a namespace not used just before also tries to create it.
///
/// A watch that lags costs extra reads, so the test takes the best of a few rounds.
#[tokio::test(flavor = "multi_thread")]
async fn the_requests_of_an_install_an_upgrade_and_a_removal_are_pinned() -> Result<(), Error> {
    const PINNED: [usize; 3] = [18, 19, 19];
    // Other tests would change discovery and share the audit log.
    let plane = Box::leak(Box::new(
        kubepkg_sandbox::ControlPlane::start(kubepkg_sandbox::Options::default()).await?,
    ));
    let stage = Stage::on(plane, "pinned", "pinned.example.org").await?;
    let _operator = stage.operator(&[])?;
    let (mut fewest, mut log) = ([usize::MAX; 3], Vec::new());
    for round in 0..6 {
        let offer = |version| {
            stage.chart(&Chart::five(version))?;
            let spec = Source::new(version, &[("five", version)]).spec(
                "shop",
                &format!("round-{round}"),
                &stage.charts.registry_url(),
            );
            stage.object("PackageSource", "shop", spec)
        };
        let remove = || {
            stage
                .kubectl(&["delete", &stage.kind("packages"), "shop"])?
                .ok()
                .map(drop)
        };
        log = vec![
            requests(
                &stage,
                || offer("1.0.0").and_then(|()| stage.package("shop", json!({}))),
                "succeeded, revision 1",
            )
            .await?,
            requests(&stage, || offer("2.0.0"), "succeeded, revision 2").await?,
            requests(&stage, remove, "gone").await?,
        ];
        fewest = [0, 1, 2].map(|phase| fewest[phase].min(log[phase].len()));
        if fewest == PINNED {
            break;
        }
        stage
            .kubectl(&[
                "delete",
                &stage.kind("packagerevisions"),
                "--all",
                "--ignore-not-found",
            ])?
            .ok()?;
    }
    assert_eq!(fewest, PINNED, "{log:#?}");
    Ok(())
}
