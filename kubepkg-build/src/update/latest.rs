//! Finding the newest upstream version of a recipe.

use kubepkg_api::Version;

use super::{Update, UpdateOptions, at_version, tags};
use crate::builder::Builder;
use crate::error::{BuildError, Cause};
use crate::pointer::child;
use crate::recipe::Recipe;
use crate::recipe::format::Source;
use crate::version;

const MAX_REFERENCES_BYTES: u64 = 32 << 20;

impl Builder {
    /// Like [`Builder::update`], for the newest stable release of the chart whose version or `appVersion` the recipe
    /// has, or else for the newest stable tag of the Git repository that a URL source comes from. It never goes back,
    /// and never makes a new chart a new build of the same version unless `options` names it.
    ///
    /// # Errors
    /// As [`Builder::update`], or the package's version follows no such source.
    pub async fn update_to_latest(
        &self,
        old: &Recipe,
        options: &UpdateOptions,
    ) -> Result<Update, BuildError> {
        for (name, source) in &old.spec.sources {
            let at = || old.at(&child("/spec/sources", name));
            let named = options.chart_versions.get(name);
            let latest = Box::pin(self.latest(old, source, named)).await;
            let Some((current, chart, to)) = latest.map_err(|error| at().error(error))? else {
                continue;
            };
            let parsed = Version::parse_published(&to).ok();
            if named.is_some() || parsed > Version::parse_published(old.version()).ok() {
                let mut options = options.clone();
                options.chart_versions.insert(name.clone(), chart);
                return self.update(old, &to, &options).await;
            }
            let mut update = self.update(old, old.version(), options).await?;
            if Version::parse(&chart).ok() > Version::parse(&current).ok() {
                update.warnings.push(at().diagnostic(format!(
                    "chart {chart} does not have a newer appVersion, so {current} is kept; to publish it as a new build, which clusters take unasked, name that chart version"
                )));
            }
            return Ok(update);
        }
        let mut problem = "no chart or URL source has the package's version".to_owned();
        for source in old.spec.sources.values() {
            match Box::pin(self.latest_tag(old, source)).await {
                Ok(Some(to)) => return self.update(old, &to, options).await,
                Ok(None) => {}
                Err(error) => problem = kubepkg_api::chain(&*error),
            }
        }
        Err(old.at("/spec/sources").error(format!(
            "the latest version is unknown: {problem}; name the version"
        )))
    }

    /// The newest release of the repository behind a URL source that has the package's version.
    async fn latest_tag(&self, old: &Recipe, source: &Source) -> Result<Option<String>, Cause> {
        let file = match source {
            Source::Url { url, .. } if version::replace(&url.text, old.version(), "").is_some() => {
                &url.text
            }
            _ => return Ok(None),
        };
        let url = tags::references_url(file).ok_or("the URL names no Git repository")?;
        let listed = self
            .charts
            .remote()
            .get(&url, MAX_REFERENCES_BYTES, None)
            .await?;
        let references = listed.map(|document| document.bytes).unwrap_or_default();
        let newest = tags::newest(&String::from_utf8_lossy(&references), file, old.version());
        let newest = newest.ok_or("the URL names no tag of a Git repository")?;
        let is_newer = Version::parse(&newest).ok() > Version::parse(old.version()).ok();
        Ok(Some(if is_newer {
            newest
        } else {
            old.version().to_owned()
        }))
    }

    /// The pinned and the wanted version of a chart, and the package version that follows from the latter.
    async fn latest(
        &self,
        old: &Recipe,
        source: &Source,
        named: Option<&String>,
    ) -> Result<Option<(String, String, String)>, Cause> {
        let Source::Chart(chart) = source else {
            return Ok(None);
        };
        let follows_chart = version::replace(&chart.version, old.version(), "").is_some();
        if !follows_chart && self.app_version(chart).await? != old.version() {
            return Ok(None);
        }
        let wanted = at_version(chart, named.map_or("", String::as_str));
        let newest = self.charts.resolve(&wanted).await?;
        let to = if follows_chart {
            newest.clone()
        } else {
            self.app_version(&at_version(chart, &newest)).await?
        };
        Ok(Some((chart.version.clone(), newest, to)))
    }
}
