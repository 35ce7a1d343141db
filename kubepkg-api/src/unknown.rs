//! Fields of an object that this version does not know, at any depth.
//!
//! They are kept beside the typed object, so they never reach a digest, and are written back as long as their parent exists.

use std::fmt;

use serde::de::DeserializeOwned;
use serde::{Serialize, Serializer, ser};
use serde_ignored::Path;
use serde_json::Value;

/// The unknown fields of one object.
#[derive(Clone, Default)]
pub(crate) struct Unknown {
    fields: Vec<(Vec<String>, Value)>,
    /// The known fields as they were read, to recognize list items after an edit. Null without unknown fields.
    known: Value,
}

impl PartialEq for Unknown {
    fn eq(&self, other: &Self) -> bool {
        self.fields == other.fields
    }
}

/// Omits the values, which may hold secrets.
impl fmt::Debug for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.paths().fmt(f)
    }
}

impl Unknown {
    pub(crate) fn read<T: Serialize + DeserializeOwned>(
        document: &Value,
    ) -> Result<(T, Self), String> {
        let mut fields = Vec::new();
        let mut keep = |path: Path<'_>| {
            let path = segments(&path);
            let value = path
                .iter()
                .try_fold(document, |value, key| child(value, key));
            fields.extend(value.map(|value| (path, value.clone())));
        };
        let decoded =
            serde_path_to_error::deserialize(serde_ignored::Deserializer::new(document, &mut keep));
        // A misspelled field is the usual cause of a missing one.
        let typed: T = decoded.map_err(|error| match fields.last() {
            Some((path, _)) => format!("{error}; unknown field {}", path.join(".")),
            None => error.to_string(),
        })?;
        let known = if fields.is_empty() {
            Value::Null
        } else {
            serde_json::to_value(&typed).map_err(|error| error.to_string())?
        };
        Ok((typed, Self { fields, known }))
    }

    pub(crate) fn write<S: Serializer>(
        &self,
        typed: &impl Serialize,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        if self.fields.is_empty() {
            return typed.serialize(serializer);
        }
        let edited = serde_json::to_value(typed).map_err(ser::Error::custom)?;
        let mut whole = edited.clone();
        for (path, value) in &self.fields {
            if let Some((key, parents)) = path.split_last()
                && let Some(Value::Object(parent)) =
                    follow(parents, &self.known, &edited, &mut whole)
            {
                parent.insert(key.clone(), value.clone());
            }
        }
        whole.serialize(serializer)
    }

    pub(crate) fn paths(&self) -> Vec<String> {
        self.fields.iter().map(|(path, _)| path.join(".")).collect()
    }
}

fn segments(path: &Path<'_>) -> Vec<String> {
    match path {
        Path::Root => Vec::new(),
        Path::Seq { parent, index } => [segments(parent), vec![index.to_string()]].concat(),
        Path::Map { parent, key } => [segments(parent), vec![key.clone()]].concat(),
        Path::Some { parent }
        | Path::NewtypeStruct { parent }
        | Path::NewtypeVariant { parent } => segments(parent),
    }
}

fn child<'a>(value: &'a Value, key: &str) -> Option<&'a Value> {
    value
        .get(key)
        .or_else(|| value.get(key.parse::<usize>().ok()?))
}

/// The place in `whole`, which has the structure of `after`, of what `path` names in `before`.
fn follow<'a>(
    path: &[String],
    mut before: &Value,
    mut after: &Value,
    mut whole: &'a mut Value,
) -> Option<&'a mut Value> {
    for key in path {
        (after, whole) = match before {
            Value::Array(items) => {
                let index = moved_to(items, key.parse().ok()?, after.as_array()?)?;
                (after.get(index)?, whole.get_mut(index)?)
            }
            _ => (after.get(key)?, whole.get_mut(key)?),
        };
        before = child(before, key)?;
    }
    Some(whole)
}

/// The new index of a list item: that of an equal item, else of an edited one with the same identifying fields.
fn moved_to(before: &[Value], index: usize, after: &[Value]) -> Option<usize> {
    const IDENTITY: [&str; 7] = [
        "name",
        "kind",
        "type",
        "package",
        "capability",
        "revision",
        "target",
    ];
    let item = before.get(index)?;
    let find = |matches: &dyn Fn(&Value) -> bool| {
        std::iter::once(index)
            .chain(0..after.len())
            .find(|at| after.get(*at).is_some_and(matches))
    };
    find(&|other| other == item).or_else(|| {
        find(&|other| {
            !before.contains(other) && IDENTITY.iter().all(|key| other.get(key) == item.get(key))
        })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use crate::v1::{Package, PackageSource};

    #[test]
    fn an_edit_keeps_unknown_fields_at_every_depth() {
        let mut document = json!({
            "metadata": {}, "top": 1,
            "spec": {
                "suspend": true, "future": false, "upgrade": {"window": "night"},
                "components": {"0": {"extra": [], "valuesFrom": [{"kind": "Secret", "name": "s", "watch": true}]}}
            },
            "status": {"score": 3}
        });
        let mut package: Package = from_value(document.clone()).unwrap();
        assert_eq!(package.unknown_fields().len(), 6);
        package.spec.version = "2".into();
        document["spec"]["version"] = json!("2");
        assert_eq!(json!(package), document);
    }

    #[test]
    fn unknown_fields_move_and_go_with_their_list_item() {
        let variants = ["a", "b", "c"].map(|name| json!({"name": name, "note": name}));
        let mut source: PackageSource =
            from_value(json!({"spec": {"variants": variants}})).unwrap();
        source.spec.variants.reverse();
        source.spec.variants[0].depends_on.push("x".into());
        source.spec.variants[1].name = "d".into();
        assert_eq!(
            json!(source)["spec"]["variants"],
            json!([{"name": "c", "note": "c", "dependsOn": ["x"]}, {"name": "d"}, {"name": "a", "note": "a"}])
        );
    }
}
