//! Creates and clones a whole package.

use std::collections::BTreeMap;

use serde_json::json;

use crate::error::Error;
use crate::files::Files;
use crate::kptfile::{self, API_VERSION, KPTFILE, Kptfile, kptfiles};
use crate::render::{LOCAL_CONFIG, PACKAGE_CONTEXT};
use crate::resource::track;
use crate::upstream::{Fetch, Location, Upstream};
use crate::yaml::Stream;

/// Bounds the fetches of one operation, since declarations can form a cycle.
const MAX_DECLARED: usize = 50;
pub(crate) const CONTEXT_FILE: &str = "package-context.yaml";

/// A new package: a Kptfile, a README and the package context.
///
/// # Errors
/// A text is too large to be written as YAML.
pub fn init_package(
    name: &str,
    description: &str,
    keywords: &[String],
    site: &str,
) -> Result<Files, Error> {
    let metadata = |name: &str| json!({ "name": name, "annotations": { LOCAL_CONFIG: "true" } });
    let mut info = json!({ "description": description });
    if !keywords.is_empty() {
        info["keywords"] = json!(keywords);
    }
    if !site.is_empty() {
        info["site"] = json!(site);
    }
    let mut files = Files::default();
    files.put("README.md", format!("# {name}\n\n{description}\n"));
    for (path, head, body) in [
        (
            KPTFILE,
            json!({ "apiVersion": API_VERSION, "kind": KPTFILE, "metadata": metadata(name) }),
            json!({ "info": info }),
        ),
        (
            CONTEXT_FILE,
            json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata(PACKAGE_CONTEXT) }),
            json!({ "data": { "name": name } }),
        ),
    ] {
        let text: Result<String, _> = [head, body].iter().map(kubepkg_yaml::to_yaml).collect();
        files.put(
            path,
            text.map_err(|error| Error::file(path, error.to_string()))?,
        );
    }
    Ok(files)
}

/// A copy of `upstream` under a new name that records where it came from. A plain directory gets a Kptfile.
///
/// `fetch` reads the subpackages that upstream only declares.
///
/// # Errors
/// The upstream package is invalid, or a declared subpackage cannot be fetched.
pub fn clone_package(upstream: &Upstream, name: &str, fetch: &dyn Fetch) -> Result<Files, Error> {
    let mut files = copy(upstream, name).map_err(Error::input("upstream"))?;
    fetch_declared(&mut files, &confined(fetch, &upstream.lock))?;
    Ok(files)
}

fn copy(upstream: &Upstream, name: &str) -> Result<Files, Error> {
    let mut files = prepare(&upstream.files)?;
    if files.get(KPTFILE).is_none() {
        files.set(KPTFILE, init_package(name, "", &[], "")?.0.get(KPTFILE));
        kptfile::edit(&mut files, KPTFILE, |value| kptfile::remove(value, "info"))?;
    }
    let mut files = with_context(&files, name)?;
    kptfile::edit(&mut files, KPTFILE, |value| {
        value["metadata"]["name"] = json!(name);
        kptfile::set_upstream(value, &upstream.lock);
    })?;
    Ok(files)
}

/// Puts `name` in the package context, if there is one. Blueprints use it as a namespace, which has no dots.
pub(crate) fn with_context(files: &Files, name: &str) -> Result<Files, Error> {
    let mut named = files.clone();
    if let Some(data) = files.get(CONTEXT_FILE) {
        let stream = Stream::parse(CONTEXT_FILE, data)?;
        let texts = stream.documents.iter().map(|document| {
            let mut value = document.value.clone();
            if value["metadata"]["name"] == PACKAGE_CONTEXT && value["data"].is_object() {
                value["data"]["name"] = name.replace('.', "-").into();
            }
            Ok((Some(document), document.rewrite(&value)?))
        });
        named.put(
            CONTEXT_FILE,
            stream.join(texts.collect::<Result<Vec<_>, Error>>()?),
        );
    }
    Ok(named)
}

/// Upstream content as a clone has it: with identity comments and without upstream's own status.
pub(crate) fn prepare(upstream: &Files) -> Result<Files, Error> {
    let mut files = track(upstream)?;
    for (path, _) in kptfiles(upstream) {
        kptfile::edit(&mut files, path, |value| kptfile::remove(value, "status"))?;
    }
    Ok(files)
}

/// Keeps a remote package from pulling in repositories of this machine.
pub(crate) fn confined(fetch: &dyn Fetch, parent: &Location) -> impl Fetch {
    move |location: &Location| {
        if location.is_local() && !parent.is_local() {
            return Err(Error::NoUpstream {
                location: location.to_string(),
                reason: "a remote package cannot declare a local repository",
            });
        }
        fetch.fetch(location)
    }
}

/// Fills each subpackage that consists of a Kptfile with an upstream and no lock.
pub(crate) fn fetch_declared(files: &mut Files, fetch: &dyn Fetch) -> Result<(), Error> {
    for _ in 0..=MAX_DECLARED {
        files.check()?;
        let declared = Kptfile::all(files)?
            .into_iter()
            .find_map(|(directory, kptfile)| {
                let target = kptfile.upstream().filter(|_| kptfile.lock().is_none())?;
                let stub = files.below(directory);
                (stub.0.len() == 1).then(|| (directory.to_owned(), target, stub))
            });
        let Some((directory, target, stub)) = declared else {
            return Ok(());
        };
        let filled = fetch.fetch(&target).and_then(|upstream| {
            let mut content = prepare(&upstream.files)?;
            if content.get(KPTFILE).is_none() {
                content.set(KPTFILE, stub.0.get(KPTFILE));
            }
            let declaration = Kptfile::required(&stub)?;
            kptfile::edit(&mut content, KPTFILE, |value| {
                for (key, declared) in declaration.value().as_object().into_iter().flatten() {
                    value[key] = declared.clone();
                }
                kptfile::set_upstream(value, &upstream.lock);
            })?;
            Ok(content)
        });
        files.replace(&directory, filled.map_err(Error::within(&directory))?);
    }
    Err(Error::TooLarge {
        limit: MAX_DECLARED,
        unit: "declared subpackages",
    })
}

/// The lock of every package that has one, by directory. The root's directory is empty.
///
/// # Errors
/// A Kptfile is invalid.
pub fn upstreams(files: &Files) -> Result<BTreeMap<String, Location>, Error> {
    let locks = Kptfile::all(files)?
        .into_iter()
        .filter_map(|(directory, kptfile)| {
            let lock = kptfile.lock()?;
            Some((
                directory.to_owned(),
                Location {
                    directory: lock.path().to_owned(),
                    ..lock
                },
            ))
        });
    Ok(locks.collect())
}
