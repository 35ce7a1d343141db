//! Finding the newest upstream version of a recipe.

use kubepkg_api::Version;

use super::{Update, UpdateOptions, at_version};
use crate::builder::Builder;
use crate::error::{BuildError, Cause};
use crate::pointer::child;
use crate::recipe::Recipe;
use crate::recipe::format::Source;
use crate::version;

impl Builder {
    /// Like [`Builder::update`], for the newest stable release of the chart whose version or `appVersion` the recipe
    /// has. It never goes back, and never makes a new chart a new build of the same version unless `options` names it.
    ///
    /// # Errors
    /// As [`Builder::update`], or the package's version follows no chart source.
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
        Err(old.at("/spec/sources").error(
            "the latest version is known only if a chart source has the package's version; name the version",
        ))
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
