//! The fields of `recipe.yaml`. The doc comments are the descriptions in its JSON Schema.

use std::collections::BTreeMap;
use std::fmt;

use kubepkg_api::{ChartRef, Digest, PackageName, PackageSourceSpec};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

/// How to build one kubepkg package from upstream sources.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[schemars(title = "kubepkg recipe")]
pub(crate) struct RecipeFile {
    /// `kubepkg.dev/v1`, or a distribution's API group. All versions have the same fields.
    #[serde(default, rename = "apiVersion")]
    _api_version: String,
    #[serde(rename = "kind")]
    _kind: Kind,
    pub metadata: Metadata,
    pub spec: Spec,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
enum Kind {
    Recipe,
}

/// Copied to the PackageSource.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
pub(crate) struct Metadata {
    pub name: PackageName,
    pub labels: Option<BTreeMap<String, String>>,
    /// `kubepkg.dev/description` and `kubepkg.dev/home` appear in the repository index.
    pub annotations: Option<BTreeMap<String, String>>,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
pub(crate) struct Spec {
    /// The version of the build rules; 1 if unset. Format 2 keeps a chart's name, version and comments, and corrects what the `oam` and `draft` sources build.
    #[schemars(range(min = 1, max = 2))]
    pub format: Option<u32>,
    /// The upstream version, an exact semantic version.
    pub version: String,
    /// The number of this packaging of the version. Increase it whenever the recipe changes.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub build: i32,
    /// Pinned inputs by name.
    #[serde(default)]
    pub sources: BTreeMap<String, Source>,
    /// The charts to build, by name. A recipe without charts builds a meta package.
    #[serde(default)]
    pub charts: BTreeMap<String, Chart>,
    /// The PackageSource spec. Each component names one of the charts in `path`.
    #[serde(default)]
    pub package: PackageSourceSpec,
    #[serde(default)]
    pub verify: Verify,
}

/// Exactly one of `url`, `chart`, `dir` and `plugin`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
struct SourceFields {
    /// The HTTP or HTTPS address of a file, or of a .tar.gz or .tgz archive.
    url: Option<String>,
    /// The SHA-256 of the file at `url`.
    sha256: Option<String>,
    /// The file or directory to take from the archive at `url`.
    path: Option<String>,
    /// A published chart, with its digest.
    chart: Option<ChartRef>,
    /// A directory below the recipe directory.
    dir: Option<String>,
    /// The name of a source plugin.
    plugin: Option<String>,
    /// The options of the plugin.
    with: Option<Map<String, Value>>,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(try_from = "SourceFields")]
#[schemars(with = "SourceFields")]
pub(crate) enum Source {
    Url {
        url: FileUrl,
        sha256: Digest,
        path: String,
    },
    Chart(ChartRef),
    Dir(String),
    Plugin(PluginUse),
}

impl TryFrom<SourceFields> for Source {
    type Error = crate::error::Cause;

    fn try_from(fields: SourceFields) -> Result<Self, Self::Error> {
        if fields.url.is_none() && (fields.sha256.is_some() || fields.path.is_some()) {
            return Err("sha256 and path apply only to url sources".into());
        }
        if fields.plugin.is_none() && fields.with.is_some() {
            return Err("with applies only to plugin sources".into());
        }
        match (fields.url, fields.chart, fields.dir, fields.plugin) {
            (Some(url), None, None, None) => {
                let url = FileUrl::parse(&url)?;
                if fields.path.is_some() && !url.is_archive() {
                    return Err("path applies only to .tar.gz and .tgz archives".into());
                }
                let hex = fields
                    .sha256
                    .ok_or("a url source must be pinned with sha256")?
                    .to_lowercase();
                let sha256 = Digest::new(&format!("sha256:{}", hex.trim_start_matches("sha256:")))
                    .map_err(|_| "sha256 must be 64 hexadecimal digits")?;
                Ok(Self::Url {
                    url,
                    sha256,
                    path: fields.path.unwrap_or_default(),
                })
            }
            (None, Some(chart), None, None) => {
                chart.location()?;
                chart
                    .pinned()?
                    .ok_or("a chart source must be pinned with digest")?;
                Ok(Self::Chart(chart))
            }
            (None, None, Some(dir), None) => Ok(Self::Dir(dir)),
            (None, None, None, Some(plugin)) => Ok(Self::Plugin(PluginUse {
                plugin,
                with: fields.with.unwrap_or_default(),
            })),
            _ => Err("set exactly one of url, chart, dir and plugin".into()),
        }
    }
}

/// An HTTP or HTTPS address as it was written, and the last element of its path.
#[derive(Clone, Debug)]
pub(crate) struct FileUrl {
    pub text: String,
    pub file_name: String,
}

impl FileUrl {
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        let url = url::Url::parse(text)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or("url must be an http:// or https:// address")?;
        let name = url.path().rsplit('/').find(|name| !name.is_empty());
        Ok(Self {
            text: text.to_owned(),
            file_name: name.unwrap_or("manifest.yaml").to_owned(),
        })
    }

    pub(crate) fn is_archive(&self) -> bool {
        [".tgz", ".tar.gz"]
            .iter()
            .any(|suffix| self.file_name.ends_with(suffix))
    }
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
pub(crate) struct PluginUse {
    /// The name of the plugin.
    pub plugin: String,
    /// The options of the plugin.
    #[serde(default)]
    pub with: Map<String, Value>,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Chart {
    /// One source that is a chart, or sources of manifests, which are wrapped in a chart.
    pub from: Vec<String>,
    /// Merged over the chart's values.yaml.
    #[serde(default)]
    pub values: Map<String, Value>,
    /// A directory below the recipe directory whose files are copied over the chart.
    pub overlay: Option<String>,
    /// Objects to drop from the manifests, or from a chart's crds/ directories.
    #[serde(default)]
    pub exclude: Vec<Selector>,
    /// Changes to objects of the manifests, or of a chart's crds/ directories.
    #[serde(default)]
    pub patches: Vec<Patch>,
    /// Put the CRDs of wrapped manifests in crds/, which makes the release record smaller.
    #[serde(default)]
    pub crds_dir: bool,
    /// Step plugins that run on the finished chart, in order.
    #[serde(default)]
    pub steps: Vec<PluginUse>,
}

/// Selects the objects that match every field given.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Selector {
    api_version: String,
    kind: String,
    namespace: String,
    name: String,
}

impl Selector {
    /// The given fields, with their JSON pointers in an object.
    fn fields(&self) -> impl Iterator<Item = (&str, &str)> {
        [
            ("/apiVersion", self.api_version.as_str()),
            ("/kind", &self.kind),
            ("/metadata/namespace", &self.namespace),
            ("/metadata/name", &self.name),
        ]
        .into_iter()
        .filter(|(_, wanted)| !wanted.is_empty())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.fields().next().is_none()
    }

    pub(crate) fn matches(&self, object: &Value) -> bool {
        self.fields()
            .all(|(pointer, wanted)| object.pointer(pointer).is_some_and(|found| found == wanted))
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            &self
                .fields()
                .map(|(_, wanted)| wanted)
                .collect::<Vec<_>>()
                .join(" "),
        )
    }
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
pub(crate) struct Patch {
    #[serde(flatten)]
    pub selector: Selector,
    /// A JSON merge patch: null removes a field, and lists are replaced.
    pub merge: Map<String, Value>,
}

/// Upstream signatures to check.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(crate) struct Verify {
    /// Each of the package's images is checked by cosign under the first rule that matches it.
    pub images: Vec<ImageRule>,
    /// Helm provenance files of chart sources.
    pub charts: Vec<ChartRule>,
}

/// Either `key`, or `identity` and `issuer`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ImageRule {
    /// Image repositories; `*` matches within one path element.
    pub repositories: Vec<String>,
    /// A public key file below the recipe directory.
    pub key: Option<String>,
    /// The certificate identity of a keyless signature.
    pub identity: Option<String>,
    /// The OIDC issuer of a keyless signature.
    pub issuer: Option<String>,
    /// The digest algorithm of the signature: sha256, sha384 or sha512.
    pub signature_digest: Option<String>,
    /// Do not require a transparency log entry. Only with `key`.
    #[serde(default)]
    pub ignore_transparency_log: bool,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
pub(crate) struct ChartRule {
    /// The names of chart sources.
    pub sources: Vec<String>,
    /// An OpenPGP public keyring below the recipe directory.
    pub keyring: String,
}
