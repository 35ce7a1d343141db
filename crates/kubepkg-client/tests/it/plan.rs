//! Which versions a plan selects, which constraints it writes, and what it refuses.

use kubepkg_client::plan::PlanError;
use kubepkg_repo::{Admission, AllowedRegistries, Catalog};
use serde_json::json;

use crate::world::{World, distribution, plain, repository, requiring, source};

#[test]
fn members_follow_their_meta_package() {
    let mut world = distribution();
    assert_eq!(
        world.install("distro@1"),
        ["install lib 1.1.0 (^1)", "install distro 1.0.0 (1)"]
    );
    assert_eq!(
        world.install("distro"),
        ["upgrade lib 2.0.0 (^2)", "upgrade distro 2.0.0 (~2.0)"]
    );
    assert!(!world.plan("distro").unwrap().plan().changes_anything());
    assert_eq!(
        world.install("distro@1"),
        ["downgrade lib 1.1.0 (^1)", "downgrade distro 1.0.0 (1)"]
    );
}

#[test]
fn an_installed_requirer_is_neither_broken_nor_upgraded() {
    let mut world = distribution();
    world.install("distro@~1.0");
    let refusal = world.refusal("lib@2");
    assert!(
        refusal.contains("distro 1.0.0 is installed")
            && refusal.contains("distro 1.0.0 requires lib ^1"),
        "{refusal}"
    );
    assert_eq!(world.install("lib"), ["keep lib 1.1.0 (^1)"]);
    assert_eq!(world.install("lib@>=1"), ["keep lib 1.1.0 (>=1, ^1)"]);
}

#[test]
fn a_constraint_that_the_user_chose_holds() {
    let mut world = distribution();
    world.install("lib@1.0.0");
    assert!(
        world
            .refusal("distro@2")
            .contains("lib 1.0.0 is installed and pinned to 1.0.0")
    );
    assert_eq!(
        world.install("distro"),
        ["keep lib 1.0.0 (1.0.0)", "install distro 1.0.0 (~1.0)"]
    );
}

#[test]
fn the_constraint_excludes_versions_that_the_solver_rejected() {
    let mut world = World::new([
        plain("a@1.0.0"),
        requiring("a@1.0.1", "missing", ""),
        plain("b@1.0.0"),
        requiring("b@1.1.0", "missing", ""),
    ]);
    assert_eq!(
        world.install("a b@^1"),
        ["install a 1.0.0 (1.0.0)", "install b 1.0.0 (^1, ~1.0)"]
    );
}

#[test]
fn an_already_broken_package_blocks_only_plans_that_touch_it() {
    let mut world = distribution();
    world.install("distro@1");
    world.view.packages.remove("lib");
    assert_eq!(world.install("other"), ["install other 1.0.0 (~1.0)"]);
    assert_eq!(world.install("lib"), ["install lib 1.1.0 (~1.1)"]);
}

#[test]
fn hand_written_sources_win_and_repositories_shadow() {
    let mut world = distribution();
    let repositories = [
        world.catalog.repositories()[0].clone(),
        repository("vendor", 10, [plain("lib@1.0.5")]),
    ];
    world.catalog = Catalog::new(repositories, Admission::default());
    assert_eq!(world.install("lib"), ["install lib 1.0.5 (~1.0)"]);
    assert!(
        world
            .refusal("lib@2")
            .contains("available versions of lib: 1.0.5")
    );
    world.view.packages.get_mut("lib").unwrap().spec.repository = "main".into();
    assert_eq!(world.install("lib@2"), ["upgrade lib 2.0.0 (2)"]);
    world.view.sources.insert("lib".into(), plain("lib@1.9.0"));
    assert_eq!(world.install("distro")[0], "downgrade lib 1.9.0 (~1.9)");
}

#[test]
fn a_refusal_by_the_admission_policy_is_named() {
    let mut world = distribution();
    world.catalog = Catalog::new(
        world.catalog.repositories().to_vec(),
        Admission::default().with(AllowedRegistries::new(["mirror.example.org"])),
    );
    let error = world.plan("lib").unwrap_err();
    assert!(
        matches!(&error, PlanError::Unsatisfiable { notes, .. } if notes[0].contains("admission policy refused lib 2.0.0")),
        "{error:?}"
    );
    assert!(
        matches!(world.plan("ditsro"), Err(PlanError::NotFound { similar, .. }) if similar == ["distro"])
    );
}

#[test]
fn equal_providers_need_a_choice_and_may_exclude_each_other() {
    let mut world = World::new([
        source(
            "app@1.0.0",
            json!({ "requires": [{ "capability": "cni" }] }),
        ),
        source("calico@1.0.0", json!({ "provides": ["cni"] })),
        source(
            "cilium@1.0.0",
            json!({ "provides": ["cni"], "conflicts": ["cni"] }),
        ),
    ]);
    assert_eq!(
        world.refusal("app"),
        "app requires cni, which several packages provide: calico, cilium"
    );
    assert_eq!(
        world.install("app cilium"),
        ["install cilium 1.0.0 (~1.0)", "install app 1.0.0 (~1.0)"]
    );
    assert!(
        world
            .refusal("calico")
            .contains("cilium 1.0.0 conflicts with cni")
    );
}

#[test]
fn crds_have_one_owner_and_can_be_handed_over() {
    let crds = json!({ "crds": ["routes.example.org"] });
    let mut world = World::new([
        source("api@1.0.0", crds.clone()),
        source("proxy@1.0.0", crds),
        requiring("proxy@2.0.0", "api", ""),
    ]);
    world.install("proxy@1");
    assert_eq!(
        world.refusal("api"),
        "api and proxy both own CRD routes.example.org"
    );
    assert_eq!(
        world.notes("proxy@2", "api"),
        [
            "owns CRDs: routes.example.org",
            "takes over CRDs from proxy: routes.example.org"
        ]
    );
    assert_eq!(
        world.notes("proxy@2", "proxy")[..2],
        [
            "runs pre-upgrade hook migrate before anything else",
            "no longer owns CRDs (they are kept): routes.example.org"
        ]
    );
}

#[test]
fn a_new_build_is_an_upgrade_without_hooks() {
    let mut world = World::new([plain("a@1.0.0")]);
    world.install("a");
    world.catalog =
        World::new([plain("a@1.0.0"), source("a@1.0.0", json!({ "build": 2 }))]).catalog;
    assert!(world.notes("a", "a").is_empty());
    assert_eq!(world.install("a"), ["upgrade a 1.0.0 (~1.0)"]);
}

#[test]
fn reshaping_an_installed_package_is_shown() {
    let shaping = |release, component: &str, size| {
        source(
            release,
            json!({ "requires": [{ "package": "lib", "variant": "ha", "components": { component: { "values": { "size": size } } } }] }),
        )
    };
    let mut world = World::new([
        plain("lib@1.0.0"),
        shaping("a@1.0.0", "main", 1),
        plain("a@2.0.0"),
        shaping("b@1.0.0", "main", 2),
        shaping("c@1.0.0", "mian", 1),
    ]);
    world.install("lib");
    assert_eq!(
        world.notes("a@1", "lib"),
        ["runs variant ha", "gets values main.size from a"]
    );
    world.install("a@1");
    assert!(
        matches!(world.plan("b"), Err(PlanError::ValuesConflict { path, .. }) if path == "main.size")
    );
    assert!(world.refusal("c").contains("component mian"));
    assert!(
        world
            .notes("a@2", "a")
            .contains(&"no longer configures lib, which gets a new revision".to_owned())
    );
}

#[test]
fn optional_requirements_order_and_cycles_are_refused() {
    let mut world = World::new([
        source(
            "a@1.0.0",
            json!({ "requires": [{ "package": "b", "version": "^1", "optional": true }] }),
        ),
        plain("b@1.0.0"),
        plain("b@2.0.0"),
        source("x@1.0.0", json!({ "requires": [{ "capability": "dns" }] })),
        source(
            "y@1.0.0",
            json!({ "provides": ["dns"], "requires": [{ "package": "x" }] }),
        ),
    ]);
    assert_eq!(world.plan("a").unwrap().packages().len(), 1);
    assert_eq!(
        world.install("a b"),
        ["install b 1.0.0 (~1.0)", "install a 1.0.0 (~1.0)"]
    );
    assert_eq!(
        world.refusal("x"),
        "packages require each other: x -> y -> x"
    );
}

#[test]
fn an_optional_requirement_gives_way_in_a_cycle() {
    let mut world = World::new([
        requiring("a@1.0.0", "b", ""),
        source(
            "b@1.0.0",
            json!({ "requires": [{ "package": "a", "optional": true }] }),
        ),
    ]);
    assert_eq!(
        world.install("a"),
        ["install b 1.0.0 (~1.0)", "install a 1.0.0 (~1.0)"]
    );
}

/// Fails to compile if an operation cannot run on a multi-threaded server.
#[test]
fn operations_can_be_spawned() {
    let _ = |cluster: kubepkg_client::Cluster, loader, request| {
        tokio::spawn(async move {
            let repositories =
                kubepkg_client::Repositories::fetch(&cluster, &loader, Vec::new()).await?;
            let installer = kubepkg_client::Installer::new(&cluster, repositories).await?;
            let goals = installer
                .apply(&installer.adopt(&request, None, &[]).await?.proposal)
                .await?;
            cluster
                .wait(&goals, std::time::Duration::ZERO, |_| ())
                .await?;
            cluster
                .uninstall(
                    &cluster.inventory().await?.0,
                    &[],
                    kubepkg_client::RemoveOptions::default(),
                )
                .await?;
            cluster.status("a").await
        })
    };
}
