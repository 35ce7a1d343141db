//! Merges one resource, field by field.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::lines;
use super::schema::{Definitions, ListKey, Schema};
use crate::conflict::{Conflict, Side};
use crate::error::Error;
use crate::resource::{Identity, items, own_comments};
use crate::yaml::Document;

type Values<'a> = [Option<&'a Value>; 3];

/// The merge of a document that upstream and local both have.
pub(super) struct DocumentMerge<'a> {
    pub(super) definitions: &'a Definitions,
    /// The file that the result goes to.
    pub(super) path: &'a str,
    pub(super) base: Option<&'a Document<'a>>,
    pub(super) upstream: &'a Document<'a>,
    pub(super) local: &'a Document<'a>,
}

impl DocumentMerge<'_> {
    /// The merged text. `adjust` may overrule the merged value and the conflicts.
    pub(super) fn run(
        &self,
        conflicts: &mut Vec<Conflict>,
        adjust: impl FnOnce(&mut Value, &mut Vec<Conflict>),
    ) -> Result<String, Error> {
        let Self {
            base,
            upstream,
            local,
            ..
        } = *self;
        let base_text = base.map_or("", |base| &base.text);
        if upstream.text == base_text || upstream.text == local.text {
            return Ok(local.text.to_string());
        }
        let declared = declared_schemas([local, upstream]);
        let mut walk = Walk {
            merge: self,
            declared: &declared,
            field: String::new(),
            conflicts: Vec::new(),
        };
        let values = [base, Some(upstream), Some(local)].map(|side| side.map(|side| &side.value));
        let merged = match uncontested(values) {
            Some(side) => values[side].cloned(),
            None => walk.value(values, self.definitions.schema(&upstream.value))?,
        };
        let mut merged = merged.unwrap_or_default();
        adjust(&mut merged, &mut walk.conflicts);
        let text = if local.text == base_text && merged == upstream.value {
            upstream.text.to_string()
        } else {
            local.rewrite_merged(&merged, base, Some(upstream))?
        };
        walk.field = "(comment)".into();
        for lost in own_comments(&local.text, &[base_text, &text]) {
            walk.conflict([None, None, Some(&lost.into())], Side::Upstream);
        }
        conflicts.append(&mut walk.conflicts);
        Ok(text)
    }
}

/// The schemas that line comments declare, by field name.
fn declared_schemas(documents: [&Document; 2]) -> BTreeMap<String, Value> {
    let comments = documents
        .into_iter()
        .flat_map(|document| document.line_comments("\"x-kubernetes-"));
    comments
        .filter_map(|(pointer, comment)| {
            Some((
                pointer.rsplit('/').next()?.to_owned(),
                serde_json::from_str(&comment).ok()?,
            ))
        })
        .collect()
}

/// The index of the side to take, unless the two sides made different changes.
fn uncontested([base, upstream, local]: Values) -> Option<usize> {
    if upstream == base || upstream == local {
        Some(2)
    } else {
        (local == base).then_some(1)
    }
}

struct Walk<'a> {
    merge: &'a DocumentMerge<'a>,
    declared: &'a BTreeMap<String, Value>,
    field: String,
    conflicts: Vec<Conflict>,
}

impl Walk<'_> {
    /// Records a conflict and returns the value that is taken.
    fn conflict(&mut self, values: Values, taken: Side) -> Option<Value> {
        let resource = Identity::of(&self.merge.local.value).to_string();
        let conflict = Conflict::new(self.merge.path, values.map(Option::<&Value>::cloned), taken);
        self.conflicts
            .push(conflict.at(&resource, self.field.trim_start_matches('.')));
        values[if taken == Side::Local { 2 } else { 1 }].cloned()
    }

    fn descend<T>(&mut self, step: &[&str], visit: impl FnOnce(&mut Self) -> T) -> T {
        let length = self.field.len();
        self.field.extend(step.iter().copied());
        let result = visit(self);
        self.field.truncate(length);
        result
    }

    fn value(&mut self, values: Values, schema: Schema) -> Result<Option<Value>, Error> {
        use Value::{Array, Null, Object};
        if let [_, Some(Object(_)), Some(Object(_))] = values {
            return Ok(Some(Object(self.mapping(values, schema)?)));
        }
        if let Some(side) = uncontested(values) {
            return Ok(values[side].cloned());
        }
        Ok(match (values, schema.list_key()) {
            ([_, Some(Array(_)), Some(Array(_))], Some(key)) => self.list(values, schema, &key)?,
            ([_, None | Some(Null), None | Some(Null)], _) => None,
            ([Some(_), _, Some(Null)] | [Some(Object(_)), Some(Object(_)), None], _)
            | ([Some(Array(_)), Some(Array(_)), None], Some(_)) => {
                self.conflict(values, Side::Local)
            }
            ([Some(base @ Object(_)), None, Some(local @ Object(_))], _)
                if adds_keys(base, local) =>
            {
                if schema.is_indivisible() {
                    self.conflict(values, Side::Local)
                } else {
                    Some(Object(self.mapping(values, schema)?))
                }
            }
            _ => lines::merge(values.map(|value| value?.as_str()))
                .map(Value::from)
                .or_else(|| self.conflict(values, Side::Upstream)),
        })
    }

    fn mapping(&mut self, values: Values, schema: Schema) -> Result<Map<String, Value>, Error> {
        let switched = self.switched_alternative(values, schema);
        let is_settled = switched.is_some();
        let mut merged = switched.unwrap_or_default();
        let maps = values[1..]
            .iter()
            .flatten()
            .filter_map(|value| value.as_object());
        for key in maps.flat_map(Map::keys).collect::<BTreeSet<_>>() {
            if is_settled && schema.is_alternative(key) {
                continue;
            }
            let fields = values.map(|value| value?.get(key));
            let schema = schema.field(key, self.declared.get(key));
            let value = self.descend(&[".", key], |walk| walk.value(fields, schema))?;
            // Setting a field to null removes it.
            if let Some(value) =
                value.filter(|value| !value.is_null() || fields[0].is_none_or(Value::is_null))
            {
                merged.insert(key.clone(), value);
            }
        }
        Ok(merged)
    }

    /// If the two sides chose different alternatives, merges the group of alternatives as one value.
    fn switched_alternative(
        &mut self,
        values: Values,
        schema: Schema,
    ) -> Option<Map<String, Value>> {
        let groups = values.map(|value| {
            let members = value?
                .as_object()?
                .iter()
                .filter(|(key, _)| schema.is_alternative(key));
            Some(
                members
                    .map(|(key, value)| (key.clone(), value.clone()))
                    .collect::<Map<_, _>>(),
            )
        });
        let (upstream, local) = (groups[1].as_ref()?, groups[2].as_ref()?);
        let same_choice = match (upstream.get("type"), local.get("type")) {
            (None, None) => upstream.keys().eq(local.keys()),
            // An absent type is the default one.
            (Some(only), None) | (None, Some(only)) => only == "RollingUpdate",
            (upstream, local) => upstream == local,
        };
        if same_choice {
            return None;
        }
        let groups = groups.map(|group| group.map(Value::Object));
        let groups = groups.each_ref().map(Option::as_ref);
        let chosen = uncontested(groups).map_or_else(
            || self.conflict(groups, Side::Upstream),
            |side| groups[side].cloned(),
        );
        chosen?.as_object().cloned()
    }

    /// Merges a list by key: local items in their order, then upstream's new items.
    fn list(
        &mut self,
        values: Values,
        schema: Schema,
        key: &ListKey,
    ) -> Result<Option<Value>, Error> {
        let keyed = values.map(|list| {
            let items = list.map(items).unwrap_or_default().iter();
            items
                .map(|item| (schema.key_of(key, item), item))
                .collect::<Vec<_>>()
        });
        let mut by_key: BTreeMap<&str, Values> = BTreeMap::new();
        let mut order = Vec::new();
        for (side, input) in [(2, "local"), (1, "upstream"), (0, "base")] {
            for (name, item) in &keyed[side] {
                let slots = by_key.entry(name).or_insert_with(|| {
                    order.push(name.as_str());
                    [None; 3]
                });
                if slots[side].replace(item).is_none() {
                    continue;
                }
                // A pipeline may run a function twice, and nobody can fix the base.
                if matches!(key, ListKey::Function) || side == 0 {
                    return Ok(self.conflict(values, Side::Upstream));
                }
                let document = if side == 2 {
                    self.merge.local
                } else {
                    self.merge.upstream
                };
                let reason = format!(
                    "{} on line {}: duplicate merge key {name} in {}",
                    Identity::of(&document.value),
                    document.line,
                    self.field
                );
                return Err(Error::input(input)(Error::file(document.path, reason)));
            }
        }
        let mut merged = Vec::new();
        for name in order {
            let item = by_key[name];
            let schema = match (key, item[1]) {
                (ListKey::Resource, Some(resource)) => self.merge.definitions.schema(resource),
                _ => schema.item(),
            };
            merged.extend(self.descend(&["[", name, "]"], |walk| walk.item(item, schema))?);
        }
        // An item that both sides replaced under different keys is now there twice.
        let only_in = |side: usize| {
            by_key
                .values()
                .filter(|item| item.iter().flatten().count() == 1)
                .find_map(|item| item[side])
        };
        if let replaced @ [Some(_), Some(_), Some(_)] = [0, 1, 2].map(only_in) {
            self.conflict(replaced, Side::Local);
        }
        Ok(Some(Value::Array(merged)))
    }

    /// An item is kept whole or removed whole.
    fn item(&mut self, values: Values, schema: Schema) -> Result<Option<Value>, Error> {
        match values {
            [Some(base), None, Some(local)] if base != local => {
                // Overridden values go with the item, as they do with a removed field.
                let mut fields = local.as_object().into_iter().flatten();
                let only_overrides = fields.all(|(key, value)| {
                    base.get(key)
                        .is_some_and(|old| old == value || !(value.is_object() || value.is_array()))
                });
                Ok(self.conflict(
                    values,
                    if only_overrides {
                        Side::Upstream
                    } else {
                        Side::Local
                    },
                ))
            }
            _ => self.value(values, schema),
        }
    }
}

/// Whether `local` has a key, at any depth of mappings, that `base` lacks.
fn adds_keys(base: &Value, local: &Value) -> bool {
    let Some((base, local)) = base.as_object().zip(local.as_object()) else {
        return false;
    };
    local
        .iter()
        .any(|(key, value)| base.get(key).is_none_or(|old| adds_keys(old, value)))
}
