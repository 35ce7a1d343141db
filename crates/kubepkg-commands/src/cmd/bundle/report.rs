//! How bundle commands show progress, contents and errors.

use std::time::Duration;

use indicatif::{HumanBytes, ProgressBar, ProgressFinish, ProgressStyle};
use kubepkg_repo::bundle::{BundleError, Contents, Platform, Progress};
use tokio::time::{Instant, interval_at};

use crate::error::CliError;
use crate::out::Out;
use crate::show::{count, release};
use crate::table::Table;

pub(super) fn failed(error: BundleError) -> CliError {
    let hint = error.hint().map(str::to_owned);
    CliError::with_hints(error, hint)
}

/// Runs `work` with a progress bar on a terminal, or a line every ten seconds otherwise.
/// Ctrl-C drops the work, which removes its temporary files.
pub(super) async fn with_progress<T>(
    label: &'static str,
    out: &mut Out,
    progress: &Progress,
    work: impl Future<Output = Result<T, BundleError>>,
) -> Result<T, CliError> {
    let style =
        ProgressStyle::with_template("{msg} {wide_bar} {bytes}/{total_bytes} {bytes_per_sec}")
            .map_err(CliError::other)?;
    let bar = ProgressBar::no_length()
        .with_style(style)
        .with_message(label)
        .with_finish(ProgressFinish::AndClear);
    bar.tick();
    let period = Duration::from_millis(if bar.is_hidden() { 10_000 } else { 100 });
    let mut ticks = interval_at(Instant::now() + period, period);
    let (mut work, mut interrupt) = (Box::pin(work), Box::pin(tokio::signal::ctrl_c()));
    loop {
        tokio::select! {
            result = &mut work => return result.map_err(failed),
            _ = &mut interrupt => return Err(CliError::other("interrupted; run the command again to finish")),
            _ = ticks.tick() => {}
        }
        if bar.is_hidden() {
            out.message(&format!(
                "{label} {} of {}",
                HumanBytes(progress.done()),
                HumanBytes(progress.total())
            ));
        } else if progress.total() > 0 {
            bar.set_length(progress.total());
            bar.set_position(progress.done());
        }
    }
}

pub(super) fn artifacts(contents: &Contents) -> String {
    [
        count(contents.charts.len(), "chart"),
        count(contents.trees().len(), "package tree"),
        count(contents.images.len(), "image"),
    ]
    .join(", ")
}

pub(super) fn listing(contents: &Contents) -> String {
    let mut packages = Table::new(&["PACKAGE", "VERSION", "REPOSITORY", "VARIANT"]);
    for package in &contents.packages {
        let variant = package.variant.as_deref().unwrap_or("(all)");
        packages.row(
            [
                &package.name,
                &release(&package.version, package.build),
                &package.repository,
                variant,
            ]
            .map(Into::into),
        );
    }
    let mut images = Table::new(&["IMAGE", "PINNED BY", "PACKAGES"]);
    for image in &contents.images {
        let by = if image.pinned {
            "repository"
        } else {
            "bundle only"
        };
        images.row([&image.reference, by, &image.packages.join(", ")].map(Into::into));
    }
    let mut lines = vec![format!("created {}", contents.created), artifacts(contents)];
    if !contents.platforms.is_empty() {
        let platforms: Vec<_> = contents.platforms.iter().map(Platform::as_str).collect();
        lines.push(format!("platforms: {}", platforms.join(", ")));
    }
    if !contents.omitted.is_empty() {
        lines.push(format!(
            "needs {} from an earlier bundle",
            count(contents.omitted.len(), "blob")
        ));
    }
    let tables = [packages, images]
        .into_iter()
        .filter(|table| !table.is_empty());
    lines.extend(tables.map(|table| format!("\n{}", table.render().trim_end())));
    lines.join("\n")
}
