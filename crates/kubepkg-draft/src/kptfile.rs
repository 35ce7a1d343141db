//! The Kptfile: strict reading and edits in place.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::error::Error;
use crate::files::Files;
use crate::ignore::Ignored;
use crate::resource::text;
use crate::upstream::Location;
use crate::yaml::{Document, Stream};

pub(crate) const KPTFILE: &str = "Kptfile";
pub(crate) const API_VERSION: &str = "kpt.dev/v1";

/// The directories below the root that hold a Kptfile.
pub(crate) fn subpackages(files: &Files) -> impl Iterator<Item = &str> {
    kptfiles(files).filter_map(|(path, _)| path.strip_suffix("/Kptfile"))
}

/// The Kptfiles outside ignored directories.
pub(crate) fn kptfiles(files: &Files) -> impl Iterator<Item = (&str, &[u8])> {
    let ignored = Ignored::of(files);
    files
        .iter()
        .filter(move |(path, _)| is_kptfile(path) && !ignored.contains_directory_of(path))
}

pub(crate) fn is_kptfile(path: &str) -> bool {
    path.rsplit('/').next() == Some(KPTFILE)
}

/// A valid Kptfile.
pub(crate) struct Kptfile<'a> {
    stream: Stream<'a>,
    index: usize,
}

impl<'a> Kptfile<'a> {
    pub(crate) fn parse(path: &'a str, data: &'a [u8]) -> Result<Self, Error> {
        let stream = Stream::parse(path, data)?;
        let index = stream.documents.iter().position(|document| {
            document.value["apiVersion"] == API_VERSION && document.value["kind"] == KPTFILE
        });
        let index = index
            .filter(|_| stream.resources().count() == 1)
            .ok_or_else(|| {
                Error::file(
                    path,
                    format!(
                        "expected one document with apiVersion {API_VERSION} and kind {KPTFILE}"
                    ),
                )
            })?;
        check_fields(&stream.documents[index].value, "", "")
            .map_err(|reason| Error::file(path, reason))?;
        Ok(Self { stream, index })
    }

    /// The Kptfile at the root of `files`, if there is one.
    pub(crate) fn root(files: &'a Files) -> Result<Option<Self>, Error> {
        files
            .get(KPTFILE)
            .map(|data| Self::parse(KPTFILE, data))
            .transpose()
    }

    pub(crate) fn required(files: &'a Files) -> Result<Self, Error> {
        Self::root(files)?.ok_or(Error::NoKptfile)
    }

    /// Every Kptfile, with its directory.
    pub(crate) fn all(files: &'a Files) -> Result<Vec<(&'a str, Self)>, Error> {
        kptfiles(files)
            .map(|(path, data)| {
                Ok((
                    path.strip_suffix("/Kptfile").unwrap_or_default(),
                    Self::parse(path, data)?,
                ))
            })
            .collect()
    }

    pub(crate) fn document(&self) -> &Document<'a> {
        &self.stream.documents[self.index]
    }

    pub(crate) fn value(&self) -> &Value {
        &self.document().value
    }

    pub(crate) fn upstream(&self) -> Option<Location> {
        Location::deserialize(&self.value()["upstream"]["git"]).ok()
    }

    pub(crate) fn lock(&self) -> Option<Location> {
        Location::deserialize(&self.value()["upstreamLock"]["git"])
            .ok()
            .filter(|lock| !lock.commit.is_empty())
    }

    pub(crate) fn strategy(&self) -> Option<&str> {
        Some(text(&self.value()["upstream"]["updateStrategy"])).filter(|name| !name.is_empty())
    }

    /// The file with `text` in place of the document.
    pub(crate) fn with_text(&self, text: &str) -> String {
        let documents = self.stream.documents.iter();
        self.stream.join(documents.map(|document| {
            (
                Some(document),
                if document.value.is_null() {
                    &*document.text
                } else {
                    text
                },
            )
        }))
    }
}

/// Changes the Kptfile at `path`. The fields that [`known_fields`] describes are mappings or absent.
pub(crate) fn edit(
    files: &mut Files,
    path: &str,
    change: impl FnOnce(&mut Value),
) -> Result<(), Error> {
    let kptfile = Kptfile::parse(path, files.get(path).ok_or(Error::NoKptfile)?)?;
    let mut value = kptfile.value().clone();
    change(&mut value);
    let text = kptfile.with_text(&kptfile.document().rewrite(&value)?);
    files.put(path, text);
    Ok(())
}

/// Points `upstream` and `upstreamLock` at `lock`. `updateStrategy` stays.
pub(crate) fn set_upstream(kptfile: &mut Value, lock: &Location) {
    kptfile["upstream"]["type"] = json!("git");
    kptfile["upstream"]["git"] = json!(lock.clone().at(""));
    kptfile["upstreamLock"] = json!({ "type": "git", "git": lock });
}

pub(crate) fn remove(value: &mut Value, key: &str) {
    if let Value::Object(map) = value {
        map.remove(key);
    }
}

/// Removes what kpt records about its last render.
pub(crate) fn clear_render_status(kptfile: &mut Value) {
    let Some(Value::Object(status)) = kptfile.get_mut("status") else {
        return;
    };
    if let Some(Value::Array(conditions)) = status.get_mut("conditions") {
        conditions.retain(|condition| condition["type"] != "Rendered");
    }
    status.retain(|key, value| key != "renderStatus" && *value != json!([]));
    if status.is_empty() {
        remove(kptfile, "status");
    }
}

/// The fields of the mapping under this key, or of each item of the list under it.
fn known_fields(key: &str) -> Option<&'static str> {
    Some(match key {
        "" => "apiVersion kind metadata upstream upstreamLock info pipeline inventory status",
        "metadata" => "name namespace labels annotations",
        "upstream" => "type git updateStrategy",
        "upstreamLock" => "type git generic",
        "git" => "repo directory ref commit",
        "info" => "site emails license licenseFile description keywords man readinessGates",
        "pipeline" => "mutators validators",
        "mutators" | "validators" => "image exec configPath configMap name tag selectors exclude",
        "selectors" | "exclude" => "apiVersion kind name namespace labels annotations",
        "inventory" => "namespace name inventoryID labels annotations",
        "status" => "conditions renderStatus",
        _ => return None,
    })
}

fn check_fields(value: &Value, key: &str, path: &str) -> Result<(), String> {
    let Some(known) = known_fields(key).filter(|_| !value.is_null()) else {
        return Ok(());
    };
    let mappings = match key {
        "mutators" | "validators" | "selectors" | "exclude" => value
            .as_array()
            .ok_or_else(|| format!("{path} must be a list"))?,
        _ => std::slice::from_ref(value),
    };
    for mapping in mappings {
        for (field, value) in mapping
            .as_object()
            .ok_or_else(|| format!("expected a mapping in {path}"))?
        {
            let path = if path.is_empty() {
                field.clone()
            } else {
                format!("{path}.{field}")
            };
            if !known.split(' ').any(|known| known == field) {
                return Err(format!("unknown field {path}; expected one of: {known}"));
            }
            if key == "git" && !value.is_string() {
                return Err(format!("{path} must be a string; quote it"));
            }
            check_fields(value, field, &path)?;
        }
    }
    Ok(())
}
