//! Draws what a package requires as SVG: one column for each step away from it.

use std::collections::{BTreeMap, BTreeSet};

use kubepkg_api::{DEFAULT_VARIANT, Requirement, Variant};
use kubepkg_repo::{Index, IndexPackage, Release};
use maud::{Markup, html};

/// Further requirements are left out of the picture.
const MAX_NODES: usize = 100;
/// The width of a character in the style sheet's font, and other measures, in pixels.
const CHARACTER: usize = 8;
const BOX_HEIGHT: usize = 26;
const ROW: usize = 36;
const GAP: usize = 56;

/// The version that a new installation gets.
pub(super) fn current(package: &IndexPackage) -> Option<&Release> {
    let mut offered = package
        .releases()
        .iter()
        .filter(|release| !release.is_yanked());
    let stable = offered
        .clone()
        .find(|release| !release.version().is_prerelease());
    stable.or_else(|| offered.next())
}

/// The requirements of the current version's default variant.
fn needs(index: &Index, name: &str) -> Vec<Requirement> {
    let variant = index
        .package(name)
        .and_then(current)
        .and_then(|release| release.spec().variant(DEFAULT_VARIANT));
    variant.map(Variant::requirements).unwrap_or_default()
}

/// `None` for a package that requires nothing.
pub(super) fn draw(index: &Index, root: &str) -> Option<Markup> {
    let mut columns = vec![vec![root.to_owned()]];
    let (mut seen, mut edges) = (BTreeSet::from([root.to_owned()]), Vec::new());
    while let Some(last) = columns.last().filter(|last| !last.is_empty()) {
        let mut next = Vec::new();
        for (name, need) in last
            .iter()
            .flat_map(|name| needs(index, name).into_iter().map(move |need| (name, need)))
        {
            let target = need.target().to_owned();
            if seen.len() < MAX_NODES && seen.insert(target.clone()) {
                next.push(target.clone());
            }
            edges.push((name.clone(), target, need.optional));
        }
        columns.push(next);
    }
    let (mut boxes, mut left) = (BTreeMap::new(), 1);
    let rows = columns.iter().map(Vec::len).max()?;
    for column in columns.iter().filter(|column| !column.is_empty()) {
        let width = column.iter().map(|name| name.chars().count()).max()? * CHARACTER + 20;
        let top = 1 + (rows - column.len()) * ROW / 2;
        boxes.extend(
            (0..)
                .zip(column)
                .map(|(row, name)| (name, (left, top + row * ROW, width))),
        );
        left += width + GAP;
    }
    let line = |from: &String, to: &String| {
        let (&(x, y, width), &(to_x, to_y, to_width)) = (boxes.get(from)?, boxes.get(to)?);
        let (start, y, to_y) = (x + width, y + BOX_HEIGHT / 2, to_y + BOX_HEIGHT / 2);
        // A requirement in the same or an earlier column is reached from the right.
        let (end, bend) = if to_x > x {
            (to_x, to_x - GAP / 2)
        } else {
            (to_x + to_width, to_x + to_width + GAP / 2)
        };
        Some(format!(
            "M{start} {y} C{} {y} {bend} {to_y} {end} {to_y}",
            start + GAP / 2
        ))
    };
    (!edges.is_empty()).then(|| html! {
        div.graph { svg width=(left) height=(rows * ROW) role="img" aria-label={ "What " (root) " requires" } {
            marker id="arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto" { path d="M0 0 8 4 0 8z" {} }
            @for (from, to, is_optional) in &edges {
                @if let Some(line) = line(from, to) { path.edge.optional[*is_optional] d=(line) marker-end="url(#arrow)" {} }
            }
            @for (name, (x, y, width)) in &boxes {
                a href=[index.package(name).map(|_| format!("./{name}.html"))] {
                    rect x=(x) y=(y) width=(width) height=(BOX_HEIGHT) rx="5" {}
                    text x=(x + 10) y=(y + 17) { (name) }
                }
            }
        } }
    })
}
