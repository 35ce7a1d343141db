//! Every release that a publisher can offer, with its chart and its PackageSource.
//!
//! A chart is one ConfigMap that records the release and its values, plus what the words of its row add:
//!
//! | word | meaning |
//! |---|---|
//! | `NAME@CONSTRAINT` | requires a package |
//! | `needs:X`, `provides:X`, `conflicts:X` | a capability, or for `conflicts` also a package |
//! | `meta` | no chart; passes its version to `db` as the value `tier` |
//! | `storage` | also passes `storage: true`, which gives `db` a claim |
//! | `claim` | always has a claim |
//! | `unsafe` | not safe to roll back |
//! | `slow`, `hangs` | a Deployment that is ready after ten seconds, or never |
//! | `fails` | a hook that fails after the objects are applied |
//! | `mirror` | published in the repository with the lower priority |

use std::fmt;
use std::sync::LazyLock;

use bytes::Bytes;
use kubepkg_api::Digest;
use serde_json::{Value, json};

use crate::charts::{REPOSITORY, holder, pack};

pub(super) const MAIN: &str = "main";
pub(super) const MIRROR: &str = "mirror";

/// The packages of random histories. The last one is the meta package.
pub(super) const PACKAGES: [&str; 6] = ["db", "cache", "app", "proxy", "edge", "platform"];

/// `+1` is a build number.
const TABLE: &str = "\
db 1.0.0
db 1.0.1
db 1.0.1+1
db 1.0.2 fails
db 1.0.3 mirror
db 1.1.0 claim unsafe slow
db 1.1.1 claim fails
db 2.0.0
db 2.1.0 mirror
cache 1.0.0 claim
cache 1.0.1
cache 1.0.2 claim hangs
cache 1.0.3 mirror
cache 1.1.0 claim slow
cache 2.0.0 claim conflicts:proxy
app 1.0.0 db@^1 needs:ingress
app 1.0.1 db@~1.0 needs:ingress claim
app 1.0.2 db@^1 cache@^1 needs:ingress
app 1.1.0 db@^1 needs:ingress unsafe fails
app 1.1.1 db@^1 needs:ingress claim fails
app 2.0.0 needs:ingress
proxy 1.0.0 provides:ingress conflicts:ingress
proxy 1.0.1 provides:ingress conflicts:ingress slow
proxy 1.0.2
edge 1.0.0 provides:ingress conflicts:ingress mirror
edge 1.0.1 provides:ingress conflicts:ingress
edge 1.0.2 provides:ingress conflicts:ingress mirror
platform 1.0.0 meta db@1.0.0 app@1.0.0 proxy@^1 storage
platform 1.0.1 meta db@1.0.1 app@1.0.1 proxy@^1 storage
platform 1.0.2 meta db@1.0.1 app@1.0.2 proxy@^1 cache@~1.0
platform 1.1.0 meta db@1.0.1 app@1.1.1 proxy@^1 cache@1.0.0 storage
platform 1.2.0 meta db@1.1.0 app@1.1.1 proxy@^1
platform 2.0.0 meta db@2.0.0 app@2.0.0 proxy@^1 storage";

/// The meta package `suite` and its ten members, each of which requires the one before it. The seventh fails at 2.0.0.
fn suite() -> Vec<String> {
    let mut rows = Vec::new();
    for major in [1, 2] {
        let mut meta = vec![format!("suite {major}.0.0 meta")];
        for n in 1..=10 {
            let mut row = vec![format!("m{n:02} {major}.0.0 claim")];
            row.extend((n > 1).then(|| format!("m{:02}@^{major}", n - 1)));
            row.extend((n == 7 && major == 2).then(|| "fails".to_owned()));
            rows.push(row.join(" "));
            meta.push(format!("m{n:02}@{major}.0.0"));
        }
        rows.push(meta.join(" "));
    }
    rows
}

static SUITE: LazyLock<Vec<String>> = LazyLock::new(suite);

pub(crate) static RELEASES: LazyLock<Vec<Release>> = LazyLock::new(|| {
    let rows = TABLE.lines().chain(SUITE.iter().map(String::as_str));
    rows.filter_map(Release::parse).collect()
});

const CONFIG: &str = r#"apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data:
  release: "{{ .Chart.Version }}"
  note: "{{ .Values.note }}"
  password: "{{ .Values.password }}"
  tier: "{{ .Values.tier }}"
"#;

/// One build of one version of a package. Releases of a package are ordered from old to new.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Release {
    pub(crate) package: &'static str,
    pub(super) version: &'static str,
    pub(super) build: i32,
    words: Vec<&'static str>,
    pub(crate) chart: Bytes,
    pub(super) chart_digest: String,
}

/// A release of [`RELEASES`].
pub(super) type Known = &'static Release;

/// The releases of a package, oldest first.
pub(super) fn releases(package: &str) -> impl Iterator<Item = Known> {
    RELEASES.iter().filter(move |one| one.package == package)
}

pub(super) fn find(package: &str, version: &str, build: i32) -> Option<Known> {
    releases(package).find(|one| one.version == version && one.build == build)
}

/// Whether a version satisfies a constraint, in the forms that the catalog and the client write. Every number in the
/// catalog has one digit, so versions compare as text.
pub(super) fn satisfies(version: &str, constraint: &str) -> bool {
    let mut terms = constraint.split([',', ' ']).filter(|term| !term.is_empty());
    terms.all(|term| {
        let bound = term.trim_start_matches(['^', '~', '>', '=']);
        match &term[..term.len() - bound.len()] {
            "^" => version >= bound && version.get(..1) == bound.get(..1),
            "~" => version >= bound && version.get(..3) == bound.get(..3),
            ">=" => version >= bound,
            _ => version == bound,
        }
    })
}

impl Release {
    fn parse(row: &'static str) -> Option<Self> {
        let mut words = row.split(' ');
        let (package, version) = (words.next()?, words.next()?);
        let (version, build) = version.split_once('+').unwrap_or((version, "0"));
        let mut release = Self {
            package,
            version,
            build: build.parse().ok()?,
            words: words.collect(),
            chart: Bytes::new(),
            chart_digest: String::new(),
        };
        release.chart = pack(package, &release.files()).ok()?.into();
        release.chart_digest = Digest::of(&release.chart).into();
        Some(release)
    }

    pub(super) fn is(&self, word: &str) -> bool {
        self.words.contains(&word)
    }

    /// What follows `prefix` in the words that have it.
    pub(super) fn lists(&self, prefix: &str) -> impl Iterator<Item = &'static str> {
        (self.words.iter()).filter_map(move |word| word.strip_prefix(prefix))
    }

    /// The packages that it requires, with their constraints.
    pub(super) fn requires(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.words.iter().filter_map(|word| word.split_once('@'))
    }

    pub(super) fn repository(&self) -> &'static str {
        if self.is(MIRROR) { MIRROR } else { MAIN }
    }

    pub(crate) fn chart_version(&self) -> String {
        format!("{}-{}", self.version, self.build)
    }

    fn files(&self) -> Vec<(String, Vec<u8>)> {
        let (name, version) = (self.package, self.chart_version());
        let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": holder::object(0).1["spec"]});
        let mut documents = vec![
            CONFIG.to_owned(),
            format!(
                "{{{{ if or {} .Values.storage }}}}\n{claim}\n{{{{ end }}}}",
                self.is("claim")
            ),
        ];
        if self.is("slow") || self.is("hangs") {
            let fate = if self.is("slow") { "run" } else { "never" };
            let pod = json!({
                "metadata": {"labels": {"app": name}, "annotations": {"sandbox.kubepkg.dev/fate": fate, "sandbox.kubepkg.dev/ready-after": "10s"}},
                "spec": {"containers": [{"name": "main", "image": format!("example.org/{name}:{version}")}]},
            });
            let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
                "spec": {"selector": {"matchLabels": {"app": name}}, "template": pod}});
            documents.push(deployment.to_string());
        }
        documents.extend(self.is("fails").then(|| holder::FAILING_HOOK.to_owned()));
        let metadata = format!("apiVersion: v2\nname: {name}\nversion: {version}\n");
        vec![
            ("Chart.yaml".to_owned(), metadata.into()),
            (
                "templates/all.yaml".to_owned(),
                documents.join("\n---\n").into(),
            ),
        ]
    }

    /// The spec of its PackageSource.
    pub(super) fn spec(&self) -> Value {
        let packages = self.requires().map(|(package, version)| {
            let mut requirement = json!({"package": package, "version": version});
            if self.is("meta") && package == "db" {
                requirement["values"] =
                    json!({"db": {"tier": self.version, "storage": self.is("storage")}});
            }
            requirement
        });
        let capabilities = self.lists("needs:").map(|name| json!({"capability": name}));
        let mut spec = json!({
            "version": self.version, "build": self.build,
            "provides": self.lists("provides:").collect::<Vec<_>>(), "conflicts": self.lists("conflicts:").collect::<Vec<_>>(),
            "variants": [{"name": "default", "requires": packages.chain(capabilities).collect::<Vec<_>>()}],
        });
        if !self.is("meta") {
            spec["rollback"] = json!({"safe": !self.is("unsafe")});
            spec["variants"][0]["components"] = json!([{
                "name": self.package,
                "chart": {"repository": REPOSITORY, "name": self.package, "version": self.chart_version(), "digest": self.chart_digest},
                "install": {"namespace": "apps", "releaseName": self.package},
            }]);
        }
        spec
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.package, self.version)?;
        if self.build != 0 {
            write!(f, "+{}", self.build)?;
        }
        f.write_str(if self.is(MIRROR) { " (mirror)" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_a_release() {
        assert_eq!(RELEASES.len(), TABLE.lines().count() + 22);
    }

    #[test]
    fn constraints_follow_semantic_versioning() {
        for (constraint, expected) in [
            ("", "1.0.0 1.0.1 1.1.0 2.0.0"),
            ("^1", "1.0.0 1.0.1 1.1.0"),
            ("^1, ~1.0", "1.0.0 1.0.1"),
            (">=1.1.0", "1.1.0 2.0.0"),
            ("1.0.1", "1.0.1"),
        ] {
            let mut versions = vec!["1.0.0", "1.0.1", "1.1.0", "2.0.0"];
            versions.retain(|version| satisfies(version, constraint));
            assert_eq!(versions.join(" "), expected, "{constraint}");
        }
    }
}
