//! Draft packages on a real API server and real Git repositories.

use kubepkg_e2e::{Error, Guide, Stage};

const PAGE: &str = "guides/drafts.md";

/// `draft` and `revision` address the test's API group and namespace. `fails` requires an error with a given text.
const FUNCTIONS: &str = r#"
draft() { kubepkg --api-group $GROUP draft -n $NAMESPACE "$@"; }
revision() { kubectl -n $NAMESPACE $1 draftrevisions.drafts.$GROUP "${@:2}"; }
operation() { revision patch $1 --type=json -p "[{op: add, path: /spec/subpackageOperation, value: $2}]"; }
await() { revision wait $1 --for="$2" --timeout=3m; }
says() { local output; output=$("${@:2}" 2>&1 | tr -s "[:space:]" " ") && [[ $output == *$1* ]] || { echo "expected '$1' from ${*:2}: $output"; exit 1; }; }
refused() { ! "$@"; }
fails() { says "$1" refused "${@:2}"; }
publish() { draft propose $1; draft approve $1; }
"#;

const SETUP: &str = "
for name in blueprints deployments; do git init -q --bare $name.git; done
for _ in $(seq 600); do draft list && break; sleep 0.2; done
";

fn guide() -> Result<Guide, Error> {
    let guide = Guide::new(PAGE)?;
    let url = format!("file://{}", guide.directory().display());
    Ok(guide.env("GIT_URL", url))
}

#[track_caller]
fn run(guide: &Guide, script: &str) -> String {
    guide
        .shell(&[FUNCTIONS, script].concat())
        .unwrap_or_else(|error| panic!("{error}"))
}

/// A shell on the shared control plane, with the published `b.net.v1` and the draft `d.app.v1`.
fn prepared(stage: &Stage) -> Result<Guide, Error> {
    let shell = guide()?
        .env("KUBECONFIG", stage.plane.kubeconfig())
        .env("GROUP", stage.group.as_str())
        .env("NAMESPACE", &stage.namespace);
    run(&shell, SETUP);
    run(
        &shell,
        "draft repo add b --url blueprints.git; draft repo add d --url deployments.git
        draft init net --repository b; publish b.net.v1; draft init app --repository d",
    );
    Ok(shell)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_clones_edits_upgrades_publishes_builds_and_installs() -> Result<(), Error> {
    let guide = guide()?
        .env("GROUP", "kubepkg.dev")
        .env("NAMESPACE", "default");
    let guide = guide
        .with_cluster(&["--drafts", "--plain-http"])
        .await?
        .with_registry("REGISTRY")?;
    run(&guide, SETUP);
    let output = run(&guide, guide.script());
    let conflict = "proxy.yaml: ConfigMap proxy: data.timeout\n  base:     \"30s\"\n  upstream: \"60s\" (taken)\n  local:    \"45s\"";
    assert_eq!(
        output.matches(conflict).count(),
        2,
        "the preview and the operator must agree:\n{output}"
    );
    assert!(output.contains("v2 (newer available)"), "{output}");
    run(
        &guide,
        r#"
says 'shop http2 60s 8' kubectl -n shop get configmap proxy -o jsonpath='{.metadata.labels.team} {.data.protocol} {.data.timeout} {.data.workers}'
fails NotFound kubectl -n shop get configmap kptfile.kpt.dev
says '"8" # sized for peak load' cat my-app/components/networking/proxy.yaml
says "name: components.networking*$(git -C blueprints.git rev-parse networking/v2)" cat my-app/components/networking/Kptfile
says 'http2*"1"' cat edge/networking/proxy.yaml
says 'http2*"4"' cat merged/proxy.yaml
await blueprints.networking.v1 'jsonpath={.metadata.labels.drafts\.kubepkg\.dev/latest-revision}=false'

says deployments.my-app.v1 draft deps blueprints.networking.v2 --reverse
says '+ protocol: http2' draft diff blueprints.networking.v2
draft clone blueprints.networking.v1 whole --repository deployments; publish deployments.whole.v1
says '+ protocol: http2' draft diff deployments.whole.v1 --upstream
draft upgrade deployments.whole.v1 --workspace v2 --strategy fast-forward
says 'Source:*upgrade*blueprints.networking.v2' draft show deployments.whole.v2

draft clone blueprints.git/networking@v1 --local latest; sed -i s/30s/1s/ latest/proxy.yaml
says 'data.timeout*exit 3' bash -c 'kubepkg draft upgrade --local latest --fail-on-conflict --report json; echo exit $?'
fails 'not empty' draft merge --base networking --upstream networking-2 --local edited -o edge

sed -i 's/"commit":"/&0/' recipe/recipe.yaml
fails 'but the recipe pins' kubepkg build recipe --work-dir work
sed -i 's|my-app/v1|main|' recipe/recipe.yaml
fails 'not a published revision' kubepkg build recipe --work-dir work
"#,
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_input_changes_nothing_and_failed_operations_are_retried() -> Result<(), Error> {
    let stage = Stage::new("drafts-bad").await?;
    let _operator = stage.operator(&["--drafts"])?;
    run(
        &prepared(&stage)?,
        r#"
draft clone b.net.v1 d.app.v1 --subpackage-dir net
draft pull d.app.v1 app
refs=$(git ls-remote deployments.git)
fails 'already exists' draft clone b.net.v1 d.app.v1 --subpackage-dir net
fails 'invalid subpackageDir' draft clone b.net.v1 d.app.v1 --subpackage-dir ../out
fails 'relative path' operation d.app.v1 '{subpackageDir: ../out, cloneFrom: {upstreamRef: {name: b.net.v1}}}'
fails 'exactly one of' operation d.app.v1 '{subpackageDir: a}'
fails 'no such branch' draft clone blueprints.git/net@v9 d.app.v1 --subpackage-dir a
fails 'must be published' draft clone d.app.v1 other --repository d
fails 'must be a Draft' draft clone b.net.v1 b.net.v1 --subpackage-dir a
fails 'while the revision is a Draft' operation b.net.v1 '{subpackageDir: a, cloneFrom: {upstreamRef: {name: b.net.v1}}}'
fails 'invalid lifecycle transition' revision patch d.app.v1 --type=merge -p 'spec: {lifecycle: Published}'
fails 'invalid lifecycle transition' revision patch b.net.v1 --type=merge -p 'spec: {lifecycle: Draft}'
fails immutable revision patch d.app.v1 --type=merge -p 'spec: {workspaceName: v2}'
fails 'upstream of d.app.v1' draft propose-delete b.net.v1
fails 'Secret "none" not found' draft repo add private --url deployments.git --secret none
ln -s Kptfile app/link; fails 'link is a symlink' draft push d.app.v1 app; rm app/link
echo 'a: b: c' > app/bad.yaml; fails 'bad.yaml: invalid YAML' draft push d.app.v1 app; rm app/bad.yaml

operation d.app.v1 '{subpackageDir: late, cloneFrom: {upstreamRef: {name: b.late.v1}}}'
await d.app.v1 condition=Ready=False; await d.app.v1 condition=Rendered=False
says 'clone late: failed*"b.late.v1" not found' draft show d.app.v1
test "$refs" = "$(git ls-remote deployments.git)"
draft init late --repository b; publish b.late.v1
await d.app.v1 condition=Ready; says 'clone late: done' draft show d.app.v1

echo 'pipeline: {mutators: [{image: kubeconform}]}' >> app/Kptfile
fails 'unsupported function kubeconform' draft push d.app.v1 app
says UnsupportedFunction revision get d.app.v1 -o yaml
fails 'unsupported function kubeconform' draft propose d.app.v1

draft repo remove d; draft repo add d --url deployments.git
says 'net*b.net.v1' draft subpackages d.app.v1
draft delete d.app.v1; draft propose-delete b.net.v1; draft delete b.net.v1
test "$(git -C blueprints.git tag)$(git -C deployments.git branch --format=' %(refname:short)')" = 'late/v1 main'
"#,
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operation_takes_effect_once_across_a_crash_and_concurrent_writers_lose_nothing()
-> Result<(), Error> {
    let stage = Stage::new("drafts-once").await?;
    let mut operator = stage.operator(&["--drafts"])?;
    let shell = prepared(&stage)?.env("OPERATOR", operator.id().to_string());
    // The hook runs after the branch has moved and before the operator's push returns.
    run(
        &shell,
        r#"
hook=deployments.git/hooks/post-receive
mkdir -p deployments.git/hooks; printf '#!/bin/sh\nrm "$0"; kill -9 %s\n' $OPERATOR > $hook; chmod +x $hook
draft clone b.net.v1 d.app.v1 --subpackage-dir once --no-wait
"#,
    );
    stage
        .until("the operator to be killed", &false, || Ok(operator.runs()))
        .await?;
    run(&shell, "says 'clone once: pending' draft show d.app.v1");
    let _operator = stage.operator(&["--drafts"])?;
    run(
        &shell,
        r#"
await d.app.v1 'jsonpath={.status.subpackageOperation.state}=done'; await d.app.v1 condition=Ready
test $(git -C deployments.git rev-list --count --grep=Kubepkg-Operation drafts/app/v1) = 1

for writer in one two late; do draft pull d.app.v1 $writer; done
jobs=()
for writer in one two; do
  echo "  $writer: edited" >> $writer/package-context.yaml
  draft push d.app.v1 $writer & jobs+=($!)
  draft clone b.net.v1 d.app.v1 --subpackage-dir by-$writer & jobs+=($!)
done
for job in ${jobs[@]}; do wait $job; done
echo '  one: other' >> late/package-context.yaml
fails 'conflict*data.one' draft push d.app.v1 late
draft pull d.app.v1 result
test $(grep -c edited result/package-context.yaml) = 2
ls result/{once,by-one,by-two}/Kptfile

draft copy b.net.v1 --workspace v2; draft pull b.net.v2 next
for directory in next result/once; do
  echo "{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {key: hush-$directory}}" > $directory/secret.yaml
done
draft push b.net.v2 next; publish b.net.v2; draft push d.app.v1 result
says 'stringData.key*hidden' draft upgrade d.app.v1 --subpackage-dir once
[[ $(revision get d.app.v1 -o yaml) != *hush* ]]
"#,
    );
    Ok(())
}

#[test]
fn the_sandbox_serves_drafts_and_only_a_flag_maps_an_executable() -> Result<(), Error> {
    run(
        &guide()?,
        r#"
git init -q --bare r.git
kubepkg sandbox -- sh -ec 'kubepkg draft repo add r --url r.git; kubepkg draft init app --repository r; kubepkg draft pull r.app.v1 app'
printf '#!/bin/sh\nsed s/before/after/' > rename; chmod +x rename
echo '{apiVersion: v1, kind: Secret, metadata: {name: before}}' > app/s.yaml
echo "pipeline: {mutators: [{image: $PWD/rename}]}" >> app/Kptfile
fails 'unsupported function' kubepkg draft render app
kubepkg draft render app --function rename=rename
says after cat app/s.yaml
"#,
    );
    Ok(())
}

#[cfg(target_os = "linux")]
#[test]
fn a_starlark_script_runs_within_its_memory_limit() -> Result<(), Error> {
    run(
        &guide()?,
        r#"
script() {
  kubepkg draft init --local $1
  echo "pipeline: {mutators: [{image: starlark, configMap: {source: '$2'}}]}" >> $1/Kptfile
  kubepkg draft render $1
}
script small 'ctx.resource_list["items"][-1]["data"]["name"] += "er"'
says smaller cat small/package-context.yaml
fails '512 MiB' script large 'text = "x" * 1000 * 600000'
"#,
    );
    Ok(())
}
