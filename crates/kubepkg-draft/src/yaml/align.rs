//! Decides which item of an old list lends its formatting to each item of a new list.

use std::collections::HashMap;

use serde_json::Value;

const LABELS: [&str; 6] = [
    "/mountPath",
    "/containerPort",
    "/port",
    "/name",
    "/metadata/name",
    "/image",
];

/// For each item of `new`, the index of an equal item of `old`, or else of one with the same label.
/// The remaining items are paired in order if there are equally many.
pub(crate) fn align(new: &[Value], old: &[Value]) -> Vec<Option<usize>> {
    if let ([_], [_]) = (new, old) {
        return vec![Some(0)];
    }
    let passes: [fn(&Value) -> Option<&Value>; 2] = [
        |item| Some(item),
        |item| LABELS.iter().find_map(|label| item.pointer(label)),
    ];
    let mut found = vec![None; new.len()];
    let mut free = vec![true; old.len()];
    for key in passes {
        let mut candidates: HashMap<&Value, Vec<usize>> = HashMap::new();
        for index in (0..old.len()).rev().filter(|index| free[*index]) {
            if let Some(key) = key(&old[index]) {
                candidates.entry(key).or_default().push(index);
            }
        }
        for (slot, item) in found.iter_mut().zip(new).filter(|(slot, _)| slot.is_none()) {
            *slot = key(item)
                .and_then(|key| candidates.get_mut(key)?.pop())
                .inspect(|index| free[*index] = false);
        }
    }
    if new.len() == old.len() {
        let mut remaining = (0..old.len()).filter(|index| free[*index]);
        for slot in found.iter_mut().filter(|slot| slot.is_none()) {
            *slot = remaining.next();
        }
    }
    found
}
