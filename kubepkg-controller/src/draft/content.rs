//! Performs one step in Git. Every function here blocks, and pushes at most once.

use kubepkg_api::draft::{DraftRevisionSpec, SubpackageOperation};
use kubepkg_draft::git::{Change, Remotes, Revision, Store};
use kubepkg_draft::{
    Error, Fetch, Files, Functions, Merged, SubpackageDir, clone_package, clone_subpackage,
    init_package,
};

use super::inputs::{Operation, Source, Upgrade};

pub(super) fn create(
    store: &mut Store,
    spec: &DraftRevisionSpec,
    source: &Source,
    remotes: &Remotes,
    functions: Functions,
) -> Result<Revision, Error> {
    let name = spec.package_name.rsplit('/').next().unwrap_or_default();
    let (kind, merged) = match source {
        Source::Init(init) => (
            "init",
            init_package(name, &init.description, &init.keywords, &init.site)?.into(),
        ),
        Source::Clone(upstream) => (
            "clone",
            clone_package(&remotes.fetch(upstream)?, name, remotes)?.into(),
        ),
        Source::Copy(current) => ("copy", store.fetch(current)?.files.into()),
        Source::Upgrade(current, upgrade) => (
            "upgrade",
            merge(
                &store.fetch(current)?.files,
                None,
                upgrade,
                remotes,
                functions,
            )?,
        ),
    };
    let change = Change::new(&format!("Create {}", spec.object_name()))
        .source(kind)
        .conflicts(&merged.conflicts);
    store.create(
        &spec.package_name,
        &spec.workspace_name,
        &merged.files,
        &change,
    )
}

pub(super) fn operate(
    store: &mut Store,
    draft: &Revision,
    request: &SubpackageOperation,
    operation: &Operation,
    remotes: &Remotes,
    functions: Functions,
) -> Result<Revision, Error> {
    let (directory, parent) = (request.subpackage_dir.parse()?, store.read(draft)?);
    let (summary, merged) = match operation {
        Operation::Clone(upstream) => (
            format!("Clone {} into {directory}", upstream.reference),
            clone_subpackage(&parent, &directory, &remotes.fetch(upstream)?, remotes)?.into(),
        ),
        Operation::Upgrade(upgrade) => (
            format!("Upgrade {directory} to {}", upgrade.new.reference),
            merge(&parent, Some(&directory), upgrade, remotes, functions)?,
        ),
    };
    let change = Change::new(&summary)
        .operation(&request.hash(), directory.as_str())
        .conflicts(&merged.conflicts);
    store.write(draft, &merged.files, &change)
}

fn merge(
    package: &Files,
    directory: Option<&SubpackageDir>,
    upgrade: &Upgrade,
    remotes: &Remotes,
    functions: Functions,
) -> Result<Merged, Error> {
    kubepkg_draft::Upgrade::new(package, remotes)
        .subpackage(directory.cloned())
        .strategy(upgrade.strategy)
        .functions(functions)
        .between(&remotes.fetch(&upgrade.old)?, &remotes.fetch(&upgrade.new)?)
}

pub(super) fn render(
    store: &mut Store,
    draft: &Revision,
    functions: &Functions,
) -> Result<Revision, Error> {
    let files = store.read(draft)?;
    let rendered = functions.render(&files)?;
    if rendered == files {
        Ok(draft.clone())
    } else {
        store.write(draft, &rendered, &Change::new("Render the pipeline"))
    }
}
