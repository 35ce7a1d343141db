//! The `verify` block: cosign signatures of images and Helm provenance files of charts.

use std::process::Command;

use kubepkg_api::ChartRef;

use crate::builder::Builder;
use crate::error::{BuildError, Cause, Diagnostic};
use crate::image::Image;
use crate::recipe::Recipe;
use crate::recipe::format::{ImageRule, Source};
use crate::{disk, process};

impl Builder {
    /// Checks every signature rule and returns warnings about what the rules do not cover.
    pub(crate) async fn verify(&self, recipe: &Recipe) -> Result<Vec<Diagnostic>, BuildError> {
        for (index, rule) in recipe.spec.verify.charts.iter().enumerate() {
            for name in &rule.sources {
                if let Some(Source::Chart(chart)) = recipe.spec.sources.get(name) {
                    Box::pin(self.verify_chart(recipe, chart, &rule.keyring))
                        .await
                        .map_err(|error| {
                            recipe.at(&format!("/spec/verify/charts/{index}")).error(
                                BuildError::input(format!("failed to verify chart {chart}"), error),
                            )
                        })?;
                }
            }
        }
        self.verify_images(recipe).await
    }

    async fn verify_images(&self, recipe: &Recipe) -> Result<Vec<Diagnostic>, BuildError> {
        let (rules, images) = (&recipe.spec.verify.images, &recipe.spec.package.images);
        let mut warnings = Vec::new();
        if rules.is_empty() {
            return Ok(warnings);
        }
        let at_rules = || recipe.at("/spec/verify/images");
        self.run_cosign(Command::new(&self.cosign).arg("version"))
            .await
            .map_err(|error| {
                at_rules().error(format!("these rules need the cosign program: {error}"))
            })?;
        if images.is_empty() {
            warnings
                .push(at_rules().diagnostic("nothing was verified: spec.package.images is empty"));
        }
        for (index, text) in images.iter().enumerate() {
            let at = || recipe.at(&format!("/spec/package/images/{index}"));
            let image = Image::parse(text).map_err(|error| at().error(error))?;
            match rules.iter().find(|rule| {
                rule.repositories
                    .iter()
                    .any(|glob| matches(glob, &image.repository))
            }) {
                Some(rule) => self
                    .verify_image(recipe, rule, image)
                    .await
                    .map_err(|error| {
                        at().error(BuildError::input(
                            format!("failed to verify image {text}"),
                            error,
                        ))
                    })?,
                None => {
                    warnings
                        .push(at().diagnostic(format!("no signature rule covers image {text}")));
                }
            }
        }
        Ok(warnings)
    }

    async fn verify_image(
        &self,
        recipe: &Recipe,
        rule: &ImageRule,
        image: Image,
    ) -> Result<(), Cause> {
        let mut command = Command::new(&self.cosign);
        command.args(["verify", "--output", "json"]);
        if let Some(key) = &rule.key {
            command
                .arg("--key")
                .arg(disk::confine(&recipe.dir, key.as_ref())?);
        }
        for (flag, value) in [
            ("--certificate-identity", &rule.identity),
            ("--certificate-oidc-issuer", &rule.issuer),
            ("--signature-digest-algorithm", &rule.signature_digest),
        ] {
            command.args(value.iter().flat_map(|value| [flag, value]));
        }
        command.args(
            rule.ignore_transparency_log
                .then_some("--insecure-ignore-tlog"),
        );
        command.args(self.options.plain_http.then_some("--allow-http-registry"));
        self.run_cosign(
            command
                .arg("--")
                .arg(Image { tag: None, ..image }.to_string()),
        )
        .await
    }

    async fn run_cosign(&self, command: &mut Command) -> Result<(), Cause> {
        process::run(command, &[], self.timeout, process::MAX_MESSAGE_BYTES).await?;
        Ok(())
    }

    async fn verify_chart(
        &self,
        recipe: &Recipe,
        chart: &ChartRef,
        keyring: &str,
    ) -> Result<(), Cause> {
        let keyring = disk::read(&disk::confine(&recipe.dir, keyring.as_ref())?, 16 << 20)?;
        let provenance = self
            .charts
            .provenance(chart)
            .await?
            .ok_or("it has no provenance file")?;
        let file = format!("{}-{}.tgz", chart.name, chart.version);
        check_provenance(
            &keyring,
            &provenance,
            &self.chart_archive(chart).await?,
            &file,
        )
    }
}

#[cfg(feature = "provenance")]
fn check_provenance(
    keyring: &[u8],
    provenance: &[u8],
    archive: &[u8],
    file: &str,
) -> Result<(), Cause> {
    kubepkg_charts::Keyring::parse(keyring)?.check(
        provenance,
        archive,
        file,
        std::time::SystemTime::now(),
    )?;
    Ok(())
}

#[cfg(not(feature = "provenance"))]
fn check_provenance(_: &[u8], _: &[u8], _: &[u8], _: &str) -> Result<(), Cause> {
    Err("this program was built without the provenance feature".into())
}

/// Whether a repository matches a pattern in which `*` stands for any part of one path element.
fn matches(glob: &str, repository: &str) -> bool {
    let pattern = format!("^{}$", regex::escape(glob).replace(r"\*", "[^/]*"));
    regex::Regex::new(&pattern).is_ok_and(|pattern| pattern.is_match(repository))
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_star_stays_within_one_path_element() {
        assert!(matches(
            "registry.test/*/app-*",
            "registry.test/team/app-web"
        ));
        assert!(!matches("registry.test/*", "registry.test/team/app"));
        assert!(!matches("registry.test/*", "registry-test/app"));
    }
}
