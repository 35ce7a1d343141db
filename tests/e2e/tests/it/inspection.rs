//! `status`, `tree`, `values`, `doctor`, progress on a terminal, and the catalogue in a browser.

use kubepkg_e2e::{Error, Guide};

#[test]
fn a_newcomer_sees_what_runs_and_what_is_wrong() -> Result<(), Error> {
    let guide = Guide::new("quickstart.md")?.with_registry("REGISTRY")?;
    let guide = guide.env("SCRIPT", include_str!("inspection.sh"));
    if let Err(error) = guide.shell(r#"kubepkg sandbox -- bash -c "$SCRIPT""#) {
        panic!("{error}");
    }
    Ok(())
}

const BROWSE: &str = r#"browse() {
    chromium-headless-shell $([ "$(id -u)" = 0 ] && echo --no-sandbox) --disable-gpu --disable-quic --no-first-run \
        --disable-background-networking --disable-component-update --disable-sync --user-data-dir="$(mktemp -dp .)" \
        --dump-dom "file://$PWD/site/$1" 2>/dev/null
}"#;

#[test]
fn the_catalogue_is_searchable_in_a_browser_and_package_text_stays_text() -> Result<(), Error> {
    let guide = Guide::new("quickstart.md")?.with_registry("REGISTRY")?;
    let run = |script: &str| guide.shell(&format!("{BROWSE}\n{script}"));
    run(
        r#"kubepkg build examples/recipes --registry "oci://$REGISTRY/packages" -o dist
        sed -i "s|^spec:$|&\n  images: [example.org/web:1@sha256:$(printf %064d 0)]\n  permissions: {rules: [{verbs: [get], apiGroups: [apps], resources: [deployments]}]}|" dist/hello*
        kubepkg repo keygen release
        kubepkg repo index dist --sign-key release.key -o index.yaml
        sed -i '/^    \(description\|home\):/d; s|^  hello:$|&\n    description: <img src=x id="made"> \& co\n    home: javascript:void(0)|' index.yaml
        kubepkg repo site index.yaml -o site --url 'https://packages.example/a b'"#,
    )?;

    let found = run("browse 'index.html?q=GREETINGS.example+api'")?;
    assert!(found.contains("1 of 3 packages"), "{found}");
    let shown: Vec<_> = found
        .split("<li ")
        .skip(1)
        .filter(|item| !item.contains("hidden="))
        .collect();
    assert!(
        matches!(shown[..], [one] if one.contains(">greeting-api</a>")),
        "{found}"
    );

    let page = run("browse packages/hello.html")?;
    for expected in [
        r#"<p>&lt;img src=x id="made"&gt; &amp; co</p><p>javascript:void(0)</p>"#,
        "kubepkg repo add main 'https://packages.example/a",
        "kubepkg install hello@1.0.0",
        r#"<h2>Required by</h2><ul><li><a href="./platform.html">"#,
        ">greetings</text>",
        "<code>example.org/web:1@sha256:0",
        "<code>get on deployments.apps</code>",
    ] {
        assert!(page.contains(expected), "{expected}: {page}");
    }
    run(
        "grep -F '<code>greetings.example.org' site/packages/greeting-api.html && ! grep -rE 'src=\"http|url\\(http|@import' site",
    )?;

    // A second run drops the pages of packages that are gone, and never touches a file of the user's.
    run("cp site/packages/hello.html site/packages/gone.html; echo mine > site/packages/mine.html
        kubepkg repo site index.yaml -o site; test ! -e site/packages/gone.html -a -e site/packages/mine.html")?;
    let refused = run(
        "echo mine > site/index.html; ! kubepkg repo site index.yaml -o site && grep mine site/index.html",
    )?;
    assert!(refused.contains("site/index.html exists"), "{refused}");
    Ok(())
}
