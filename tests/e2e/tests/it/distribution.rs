//! The example distribution: the libraries under another name and group, as a vendor ships them.

use kubepkg_e2e::{Error, Guide, Programs};
use kubepkg_sandbox::DockerRegistry;

fn run(program: &str, arguments: &[&str]) -> Result<String, Error> {
    let path = Programs::build()?.path(program);
    let done = std::process::Command::new(path)
        .args(arguments)
        .output()
        .unwrap();
    assert!(
        done.status.success(),
        "{}",
        String::from_utf8_lossy(&done.stderr)
    );
    Ok(String::from_utf8_lossy(&done.stdout).into_owned())
}

#[test]
fn serves_the_kinds_under_its_own_group_by_default() -> Result<(), Error> {
    let crds = run("acme-operator", &["crds"])?;
    assert!(
        crds.contains("name: packages.packages.acme.example"),
        "{crds}"
    );
    assert!(!crds.contains("group: kubepkg.dev"), "{crds}");
    Ok(())
}

#[test]
fn goes_by_its_own_name() -> Result<(), Error> {
    assert_eq!(run("acme", &["version"])?.trim(), "7.0.0");
    assert!(run("acme", &["--help"])?.contains("Usage: acme "));
    assert!(run("acme-operator", &["--help"])?.contains("Usage: acme-operator "));
    Ok(())
}

#[test]
fn help_and_completions_show_its_own_commands() -> Result<(), Error> {
    let help = run("acme", &["--help"])?;
    assert!(
        help.contains("\n  support ") && !help.contains("\n  chart "),
        "{help}"
    );
    assert!(!help.contains("kubepkg"), "{help}");
    let completions = run("acme", &["completions", "bash"])?;
    assert!(completions.contains("_acme()") && !completions.contains("kubepkg"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn guide_builds_and_installs_with_every_extension() -> Result<(), Error> {
    let guide = Guide::new("reference/extensions.md")?.with_registry("REGISTRY")?;
    guide.shell("acme repo keygen release")?;
    let guide = guide
        .env("ACME_RELEASE_KEY", "release.pub")
        .operator_program("acme-operator")
        .with_cluster(&[])
        .await?;
    guide.shell("kubectl wait --for=create repository/stable --timeout=90s")?;
    assert!(guide.run()?.contains(r#""platform": "7.0.0""#));
    for (command, expected) in [
        (
            "kubectl -n acme get configmap branding -o yaml",
            "title: ACME Cloud",
        ),
        ("helm -n acme get notes branding", "acme support branding"),
        (
            "! acme support other",
            "error: other is not part of this ACME installation",
        ),
        ("acme app explain acme-cache", "acme-cache"),
        ("acme app explain acme-tracing", "acme-tracing"),
        ("! acme history other", "try: acme list"),
        (
            "sed -i 's/^  version: 1.0.0$/  version: 2.0.0-rc.1/' $(find dist -name '*.yaml')
             acme repo index dist --sign-key release.key -o media/index.yaml
             ! acme plan branding@2.0.0-rc.1",
            "pre-releases",
        ),
    ] {
        let output = guide.shell(command)?;
        assert!(output.contains(expected), "{command}: {output}");
    }
    let audit = std::fs::read_to_string(guide.planes()[0].audit().path()).unwrap();
    assert!(audit.contains("acme-installer"));
    Ok(())
}

#[test]
fn a_gate_holds_requests_and_new_releases_but_no_rollback() -> Result<(), Error> {
    let guide = Guide::new("guides/distribution.md")?.with_registry("REGISTRY")?;
    let guide = guide.env("SCRIPT", include_str!("distribution.sh"));
    if let Err(error) = guide.shell(r#"nimbus sandbox -- bash -c "$SCRIPT""#) {
        panic!("{error}");
    }
    assert!(run("nimbus-operator", &["--help"])?.contains("--freeze-namespace <NAMESPACE>"));
    Ok(())
}

#[test]
fn bootstrap_uses_the_image_namespace_backend_and_chart_defaults() -> Result<(), Error> {
    let script =
        "kubepkg sandbox --bare -- bash -ec 'acme bootstrap --set metrics.dashboard.enabled=true
        helm -n acme-platform get manifest acme'";
    let manifest = Guide::new("reference/extensions.md")?.shell(script)?;
    for expected in [
        r#"image: "registry.acme.example/operator:7.0.0""#,
        "--backend=acme\n",
        "replicas: 3\n",
        "acme_package_ready",
    ] {
        assert!(manifest.contains(expected), "{expected}");
    }
    assert!(!manifest.contains("kubepkg_"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn both_programs_log_in_through_the_credential_provider() -> Result<(), Error> {
    let registry = DockerRegistry::start_with_password()?;
    let guide = Guide::new("reference/extensions.md")?
        .env("ACME_REGISTRY", registry.address().to_string())
        .env(
            "ACME_LICENCE",
            format!("{}:{}", DockerRegistry::USER, DockerRegistry::PASSWORD),
        )
        .operator_program("acme-operator")
        .with_cluster(&[])
        .await?;
    let build = r#"acme build examples/distribution/recipes --registry "oci://$ACME_REGISTRY/acme" -o dist"#;
    assert!(guide.shell(&format!("ACME_LICENCE= {build}")).is_err());
    guide.shell(&format!(
        "{build}; acme install -f dist/branding* --diff --yes --wait"
    ))?;
    Ok(())
}
