//! `repo site`: static pages for browsing an index.

mod graph;
mod pages;

use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::Args;
use kubepkg_host::file::{self, Access};
use kubepkg_repo::Index;

use self::pages::{GENERATOR, Site};
use crate::context::Context;
use crate::error::CliError;
use crate::show::count;

/// The largest index that is read, in bytes.
const MAX_BYTES: u64 = 64 << 20;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The index file. Its signature is not checked
    #[arg(value_name = "INDEX")]
    index: PathBuf,
    /// Directory for the pages
    #[arg(short, long, value_name = "DIR")]
    output: PathBuf,
    /// Heading of the pages
    #[arg(long, default_value = "Packages")]
    title: String,
    /// Where the repository is published, for the command that subscribes to it
    #[arg(long)]
    url: Option<String>,
}

pub(super) fn run(arguments: &Arguments, context: &mut Context) -> Result<(), CliError> {
    let index = read(&arguments.index)?;
    context.warn(
        index
            .unsupported()
            .map(|version| format!("{version} is left out: this program cannot read it"))
            .collect(),
    );
    let url = arguments.url.as_deref().map(kubepkg_repo::redact_url);
    let site = Site {
        index: &index,
        title: &arguments.title,
        url: url.as_deref(),
        program: &context.program,
    };
    let (root, packages) = (&arguments.output, arguments.output.join("packages"));
    let pages = index.packages().map(|package| {
        (
            packages.join(format!("{}.html", package.name())),
            site.package(package),
        )
    });
    let mut files: Vec<_> = pages.collect();
    files.extend([
        (
            root.join("catalogue.css"),
            include_str!("site/catalogue.css").to_owned(),
        ),
        (
            root.join("catalogue.js"),
            include_str!("site/catalogue.js").to_owned(),
        ),
        // Last, so that it never links to a page that is missing.
        (root.join("index.html"), site.list()),
    ]);
    if let Some((path, _)) = files
        .iter()
        .find(|(path, _)| path.exists() && !is_generated(path))
    {
        let hint = "name another directory with -o".to_owned();
        return Err(CliError::with_hints(
            format!("{} exists, and repo site did not write it", path.display()),
            [hint],
        ));
    }
    let unwritable = |path: &Path| {
        let path = path.to_owned();
        |source| CliError::WriteFile { path, source }
    };
    fs::create_dir_all(&packages).map_err(unwritable(&packages))?;
    for (path, text) in &files {
        file::replace(path, text.as_bytes(), Access::Unchanged).map_err(unwritable(path))?;
    }
    for entry in fs::read_dir(&packages)
        .map_err(unwritable(&packages))?
        .flatten()
    {
        let path = entry.path();
        if files.iter().all(|(written, _)| *written != path) && is_generated(&path) {
            fs::remove_file(&path).map_err(unwritable(&path))?;
        }
    }
    let written = count(index.packages().count(), "package");
    Ok(context.out.result(&format!(
        "wrote {}: {written}",
        root.join("index.html").display()
    ))?)
}

fn read(path: &Path) -> Result<Index, CliError> {
    let mut bytes = Vec::new();
    let size =
        fs::File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes));
    let size = size.map_err(|source| CliError::File {
        path: path.to_owned(),
        source,
    })?;
    let invalid = |why: String| CliError::other(format!("{}: {why}", path.display()));
    if size as u64 > MAX_BYTES {
        return Err(invalid(format!("larger than {} MiB", MAX_BYTES >> 20)));
    }
    Index::parse(&bytes).map_err(|error| invalid(kubepkg_api::chain(&error)))
}

fn is_generated(path: &Path) -> bool {
    fs::read_to_string(path).is_ok_and(|text| text.contains(GENERATOR))
}
