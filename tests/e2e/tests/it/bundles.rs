//! The air-gap guide, with two real registries and a real API server.

use kubepkg_e2e::{Chart, Error, Guide, Source, Stage};
use kubepkg_sandbox::DockerRegistry;

/// Pushes a two-platform image with skopeo, and writes its digest to the file `digest`.
const PUSH_IMAGE: &str = r#"
mkdir -p image/blobs/sha256
put() {
  cat > blob
  local size=$(wc -c < blob) hex=$(openssl sha256 -r blob | cut -c-64)
  mv blob image/blobs/sha256/$hex
  echo '"mediaType":"application/vnd.oci.image.'$1'","digest":"sha256:'$hex'","size":'$size
}
platform() {
  local platform='{"os":"linux","architecture":"'$1'"}'
  local config=$(echo $platform | put config.v1+json) layer=$(openssl rand 300000 | gzip | put layer.v1.tar+gzip)
  echo "{$(echo "{\"schemaVersion\":2,\"config\":{$config},\"layers\":[{$layer}]}" | put manifest.v1+json),\"platform\":$platform}"
}
index() { echo '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":['"$1"']}'; }
platforms="$(platform amd64),$(platform arm64)"
index "{$(index "$platforms" | put index.v1+json)}" > image/index.json
echo '{"imageLayoutVersion":"1.0.0"}' > image/oci-layout
skopeo --insecure-policy copy -q --all --dest-tls-verify=false --digestfile digest oci:image docker://$REGISTRY/upstream/web:1.0.0
"#;

/// Bundles a package tree that lists no images.
const UNPINNED: &str = r#"
mkdir tree own && cp -R web tree/
digest=$(kubepkg push tree oci://$REGISTRY/trees/own:1 --plain-http 2>&1 | grep -o 'sha256:[0-9a-f]*' | tail -1)
cat > own/own.yaml <<EOF
kind: PackageSource
metadata: {name: own}
spec:
  version: 1.0.0
  sourceRef: {kind: OCIArtifact, url: "oci://$REGISTRY/trees/own@$digest"}
  variants: [{name: default, components: [{name: own, path: web, install: {namespace: own}}]}]
EOF
kubepkg repo index own -o own/index.yaml --merge oci://$REGISTRY/packages --plain-http --sign-key release.key
kubepkg bundle create own -o own.tar --since web.tar --repo own/index.yaml --public-key release.pub --plain-http
"#;

/// A stand-in for Trivy that reports one vulnerability twice.
const SCAN: &str = r#"
cat > trivy <<'EOF'
#!/bin/sh
echo "$@" > arguments
found='{"VulnerabilityID":"CVE-1","Severity":"HIGH"}'
echo "{\"Results\":[{\"Vulnerabilities\":[$found,$found]},{}]}"
EOF
chmod +x trivy
scan="kubepkg scan web --repo oci://$REGISTRY/packages --public-key release.pub --trivy ./trivy"
$scan --fail-on critical --mirror m.example --trivy-arg --offline-scan | grep -E '^web .* 0 +1 +0 +0 +0$'
grep 'scanners vuln --offline-scan m.example/.*/upstream/web:1.0.0@' arguments
if $scan --fail-on HIGH; then exit 1; fi
echo scanned
"#;

/// Delegates the package `own` to a team, whose signature its version then needs.
const DELEGATE: &str = r"
mkdir team && cp own/own.yaml team/ && cd team
for key in root index team; do kubepkg repo keygen $key; done
kubepkg trust root new --root-key root.pub --root-threshold 1 --index-key index.pub --index-threshold 1 \
  --delegate 'team=ow*' --delegate-key team=team.pub -o site/root.yaml
kubepkg trust sign site/root.yaml --key root.key
mkdir sources && mv own.yaml sources/
offered() {
  kubepkg repo index sources -o site/index.yaml --sign-key index.key --expires 1h
  kubepkg lock own --repo site/index.yaml --root-key root.pub
}
if offered; then exit 1; fi
kubepkg trust sign sources/own.yaml --key team.key
offered
echo delegated
";

/// Makes writes beyond a size in KiB fail, as on a full disk.
const FULL_DISK: &str = "trap '' XFSZ; ulimit -f";
const IMPORT_OWN: &str = "kubepkg bundle import own.tar --public-key release.pub --mirror $MIRROR/kubepkg --site site --plain-http";

#[tokio::test(flavor = "multi_thread")]
async fn air_gap_guide_installs_with_the_upstream_registry_stopped() -> Result<(), Error> {
    let (upstream, mirror) = (DockerRegistry::start()?, DockerRegistry::start()?);
    let guide = Guide::new("guides/air-gap.md")?
        .env("REGISTRY", upstream.address().to_string())
        .env("MIRROR", mirror.address().to_string())
        .with_cluster(&[
            "--plain-http",
            "--mirror-images",
            "--image-policy=warn",
            "--mirror",
            &format!("oci://{}/kubepkg", mirror.address()),
        ])
        .await?;
    let prints = |script: &str, expected: &str| {
        let output = guide.shell(script)?;
        assert!(
            output.contains(expected),
            "expected {expected:?} in:\n{output}"
        );
        Ok::<_, Error>(())
    };
    let (connected, air_gapped) = guide
        .script()
        .split_at(guide.script().find("kubepkg bundle inspect").unwrap());
    guide.shell(PUSH_IMAGE)?;
    prints(
        connected,
        "wrote web.tar: 1 package, 1 chart, 0 package trees, 1 image",
    )?;
    prints(UNPINNED, "package own does not pin image")?;
    let create = "kubepkg bundle create web -o web.tar --repo oci://$REGISTRY/packages --public-key release.pub --plain-http";
    prints(
        &format!("{FULL_DISK} 500; ! {create}"),
        "failed to write web.tar",
    )?;
    guide.shell("kubepkg lock web --repo oci://$REGISTRY/packages --public-key release.pub")?;
    prints(
        "kubepkg bundle create --locked kubepkg.lock -o locked.tar --repo oci://$REGISTRY/packages --public-key release.pub",
        "1 package, 1 chart",
    )?;
    prints(SCAN, "scanned")?;
    prints(DELEGATE, "delegated")?;
    prints(
        "kubepkg sandbox -- sh -ec 'kubepkg repo add main oci://$REGISTRY/packages --public-key release.pub --plain-http
        kubepkg install web --yes --wait --plain-http
        kubepkg bundle create --cluster -o cluster.tar --plain-http'",
        "wrote cluster.tar: 1 package, 1 chart",
    )?;
    drop(upstream);

    prints(
        "! kubepkg bundle import web.tar --mirror $MIRROR --plain-http",
        "no keys",
    )?;
    prints(air_gapped, "verified and imported 1 package")?;
    guide.shell(
        "origin=$MIRROR/kubepkg/${REGISTRY/:/-}
        skopeo --insecure-policy copy --all --src-tls-verify=false docker://$origin/upstream/web@$(cat digest) dir:pulled
        helm pull oci://$origin/packages/web/web --version 1.0.0-1 --plain-http
        kubectl get deployments -A -o yaml | grep \"image: $origin/upstream/web:1.0.0@$(cat digest)\"
        kubepkg bundle import web.tar --public-key release.pub --mirror $MIRROR/kubepkg --site site --plain-http
        cmp web.cdx.json site/sbom.cdx.json
        kubepkg sbom --cluster | grep $(cat digest)",
    )?;

    prints(
        &format!("! {IMPORT_OWN}"),
        "is not pinned by a signed package",
    )?;
    let import = format!("{IMPORT_OWN} --allow-unpinned-images");
    prints(
        &format!("cp -R site before; {FULL_DISK} 1; ! {import} && diff -r before site"),
        "failed to write site/",
    )?;
    prints(
        &format!("{import}; kubepkg install own --yes --wait"),
        "1 package tree",
    )?;
    prints(
        "kubectl get events -A --field-selector reason=UnpinnedImage",
        "the package does not pin",
    )?;
    assert_eq!(guide.shell("find . -name '.kubepkg-*'")?, "");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn adding_a_mirror_creates_no_revision() -> Result<(), Error> {
    const READY: &str = "True ReconciliationSucceeded";
    let stage = Stage::new("mirror").await?;
    stage.chart(&Chart::new("web", "1.0.0"))?;
    stage.source("shop", &Source::new("1.0.0", &[("web", "1.0.0")]))?;
    stage.package("shop", serde_json::json!({}))?;
    let operator = stage.operator(&[])?;
    stage.until_ready_is("shop", READY).await?;
    drop(operator);

    // The condition returns only after the next operator has reconciled the package.
    let clear = r#"--patch={"status":{"conditions":null}}"#;
    stage
        .kubectl(&[
            "patch",
            &stage.kind("packages"),
            "shop",
            "--subresource=status",
            "--type=merge",
            clear,
        ])?
        .ok()?;
    let _operator = stage.operator(&["--mirror", &stage.charts.registry_url()])?;
    stage.until_ready_is("shop", READY).await?;
    assert_eq!(stage.history("shop")?, ["1 1.0.0 Applied"]);
    Ok(())
}
