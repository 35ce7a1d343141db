//! Shaping: the variant and values that packages choose for the packages they require. Shared by plans and the operator.
//!
//! A requirement shapes its package unless it is optional or listed in `ignoreDependencies`. Requirers that disagree are
//! an error; no order or priority picks a winner. What a former requirer passed is kept, below what current ones pass.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::package::PackageSpec;
use crate::requirement::Requirement;
use crate::source::{DEFAULT_VARIANT, PackageSourceSpec, Variant};

/// The longest value that an error quotes, in bytes.
const MAX_QUOTED: usize = 64;

/// A package that is, or will be, in the cluster.
#[derive(Clone, Copy, Debug)]
pub struct Member<'a> {
    name: &'a str,
    variant: &'a str,
    ignored: &'a [String],
    source: &'a PackageSourceSpec,
    running: &'a str,
    passes: Passes<'a>,
    last: Option<&'a PassedBy>,
}

/// Whose requirements a member passes on.
#[derive(Clone, Copy, Debug)]
enum Passes<'a> {
    /// Those of its source, in the variant that it is shaped to.
    Source,
    Running(Option<&'a Variant>),
}

/// What one requirer passes to a package.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Passed {
    #[serde(skip_serializing_if = "String::is_empty")]
    variant: String,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    values: BTreeMap<String, Map<String, Value>>,
}

/// Omits the values, which may hold secrets.
impl fmt::Debug for Passed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Passed")
            .field("variant", &self.variant)
            .finish_non_exhaustive()
    }
}

impl Passed {
    /// The values, by component.
    pub fn values(&self) -> &BTreeMap<String, Map<String, Value>> {
        &self.values
    }
}

/// What a package is passed, by requirer.
pub type PassedBy = BTreeMap<String, Passed>;

impl<'a> Member<'a> {
    /// The package `name` with its Package and PackageSource.
    pub fn of(name: &'a str, package: &'a PackageSpec, source: &'a PackageSourceSpec) -> Self {
        Self::from_parts(name, &package.variant, &package.ignore_dependencies, source)
    }

    pub(crate) fn from_parts(
        name: &'a str,
        variant: &'a str,
        ignored: &'a [String],
        source: &'a PackageSourceSpec,
    ) -> Self {
        Self {
            name,
            variant,
            ignored,
            source,
            running: "",
            passes: Passes::Source,
            last: None,
        }
    }

    /// Makes it shape others by the variant that runs, if any, because it may not move to its source.
    #[must_use]
    pub fn staying_at(mut self, running: Option<&'a Variant>) -> Self {
        self.passes = Passes::Running(running);
        self
    }

    /// Sets its last [`Shape::passed_by`]. It keeps the part of every requirer that no longer requires it.
    #[must_use]
    pub fn keeping(mut self, last: Option<&'a PassedBy>) -> Self {
        self.last = last;
        self
    }

    /// What its former requirers passed.
    fn kept(&self, requests: &[Request<'_>]) -> impl Iterator<Item = (&'a String, &'a Passed)> {
        let last = self.last.into_iter().flatten();
        last.filter(|(former, _)| requests.iter().all(|(requirer, ..)| requirer != former))
    }

    /// Sets the applied variant. While requirers disagree about the variant, this one keeps shaping other packages.
    #[must_use]
    pub fn running(mut self, variant: &'a str) -> Self {
        self.running = variant;
        self
    }
}

/// The variant of a package and the values that its requirers pass. The default passes nothing.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Shape {
    own_variant: String,
    passed_variant: String,
    values: BTreeMap<String, Map<String, Value>>,
    passed_by: PassedBy,
    former_requirers: Vec<String>,
}

/// Omits the values, which may hold secrets.
impl fmt::Debug for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shape")
            .field("variant", &self.variant())
            .finish_non_exhaustive()
    }
}

impl Shape {
    /// The shape of a package that nothing requires.
    pub fn of(package: &PackageSpec) -> Self {
        Self {
            own_variant: package.variant.clone(),
            ..Self::default()
        }
    }

    /// The variant to install: the Package's own, else the one its requirers choose, else `default`.
    pub fn variant(&self) -> &str {
        first_set(&self.own_variant, &self.passed_variant)
    }

    /// The variant that requirers choose; empty when the Package's own or `default` is installed.
    pub fn passed_variant(&self) -> &str {
        &self.passed_variant
    }

    /// The merged values of all requirers, by component.
    pub fn values(&self) -> &BTreeMap<String, Map<String, Value>> {
        &self.values
    }

    /// What each requirer passes, including the former ones.
    pub fn passed_by(&self) -> &PassedBy {
        &self.passed_by
    }

    /// The packages whose variant or values are kept although they no longer require this one.
    pub fn former_requirers(&self) -> &[String] {
        &self.former_requirers
    }

    /// The passed values of `component` with the Package's own merged over them.
    pub fn values_of(&self, component: &str, package: &PackageSpec) -> Map<String, Value> {
        let mut values = self.values.get(component).cloned().unwrap_or_default();
        if let Some(own) = package
            .components
            .get(component)
            .and_then(|c| c.values.as_ref())
        {
            merge_values(&mut values, own);
        }
        values
    }
}

/// Why a package has no shape; reported as `ConflictingRequirements`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ShapeError {
    /// Two requirers choose different variants.
    #[error("{} requires variant {} of {package}, but {} requires variant {}", .requirers[0], .variants[0], .requirers[1], .variants[1])]
    #[non_exhaustive]
    Variants {
        /// The required package.
        package: String,
        /// The packages that disagree.
        requirers: Box<[String; 2]>,
        /// The variant that each chooses.
        variants: [String; 2],
    },
    /// Two requirers pass different values for one key.
    #[error("{} sets {key} of {package} to {}, but {} sets it to {}", .requirers[0], .values[0], .requirers[1], .values[1])]
    #[non_exhaustive]
    Values {
        /// The required package.
        package: String,
        /// The component and the path in its values, joined with dots.
        key: String,
        /// The packages that disagree.
        requirers: Box<[String; 2]>,
        /// A description of each value that is safe to log.
        values: [String; 2],
    },
    /// Values are passed to a component that does not exist.
    #[error(
        "{requirer} passes values to component {component}, which variant {variant} of {package} does not have"
    )]
    #[non_exhaustive]
    UnknownComponent {
        /// The required package.
        package: String,
        /// Its variant.
        variant: String,
        /// The component.
        component: String,
        /// The package that passes the values.
        requirer: String,
    },
}

/// A package, its requirement, and whether that shapes.
type Request<'a> = (&'a str, &'a Requirement, bool);

/// The shape of every member, by name. The order of `members` does not matter.
pub fn shapes<'a>(
    members: impl IntoIterator<Item = Member<'a>>,
) -> BTreeMap<String, Result<Shape, ShapeError>> {
    let mut members: Vec<Member<'a>> = members.into_iter().collect();
    members.sort_by_key(|member| member.name);
    // A chosen variant has requirements of its own, so choices propagate one level per round. The bound ends cycles.
    let mut requests = BTreeMap::new();
    for _ in 0..=members.len() {
        let next = collect_requests(&members, &requests);
        if next == requests {
            break;
        }
        requests = next;
    }
    let shaped =
        |member: &Member<'a>| shape(member, requests.get(member.name).map_or(&[], Vec::as_slice));
    members
        .iter()
        .map(|member| (member.name.to_owned(), shaped(member)))
        .collect()
}

/// Merges `over` into `base`: maps merge key by key, and anything else, including null, replaces.
///
/// # Examples
/// ```
/// use serde_json::json;
///
/// let mut values = serde_json::from_value(json!({"db": {"port": 5432, "hosts": ["a"]}}))?;
/// kubepkg_api::shape::merge_values(&mut values, &serde_json::from_value(json!({"db": {"hosts": ["b"]}}))?);
/// assert_eq!(json!(values), json!({"db": {"port": 5432, "hosts": ["b"]}}));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn merge_values(base: &mut Map<String, Value>, over: &Map<String, Value>) {
    for (key, value) in over {
        if let (Some(Value::Object(below)), Value::Object(above)) = (base.get_mut(key), value) {
            merge_values(below, above);
        } else {
            base.insert(key.clone(), value.clone());
        }
    }
}

fn first_set<'a>(own: &'a str, passed: &'a str) -> &'a str {
    [own, passed]
        .into_iter()
        .find(|v| !v.is_empty())
        .unwrap_or(DEFAULT_VARIANT)
}

/// The requirements on each package when the members run the variants that `previous` chooses.
fn collect_requests<'a>(
    members: &[Member<'a>],
    previous: &BTreeMap<&'a str, Vec<Request<'a>>>,
) -> BTreeMap<&'a str, Vec<Request<'a>>> {
    let mut requests = BTreeMap::<_, Vec<_>>::new();
    for member in members {
        let variant = match member.passes {
            Passes::Running(variant) => variant,
            Passes::Source => {
                let on_member = previous.get(member.name).map_or(&[][..], Vec::as_slice);
                let passed = passed_variant(member, on_member).unwrap_or(member.running);
                member.source.variant(first_set(member.variant, passed))
            }
        };
        for requirement in variant.into_iter().flat_map(|variant| &variant.requires) {
            let shapes = requirement.is_shaping() && !member.ignored.contains(&requirement.package);
            requests
                .entry(requirement.package.as_str())
                .or_default()
                .push((member.name, requirement, shapes));
        }
    }
    requests
}

fn shaping<'a>(requests: &[Request<'a>]) -> impl Iterator<Item = (&'a str, &'a Requirement)> {
    let shaping = requests.iter().filter(|(.., shapes)| *shapes);
    shaping.map(|&(requirer, requirement, _)| (requirer, requirement))
}

/// The variant that all requirers that name one agree on, else a former requirer's; empty when there is none.
fn passed_variant<'a>(
    member: &Member<'a>,
    requests: &[Request<'a>],
) -> Result<&'a str, ShapeError> {
    let package = member.name;
    let mut naming = shaping(requests).filter(|(_, r)| !r.variant.is_empty());
    let Some((first, chosen)) = naming.next() else {
        let mut kept = member
            .kept(requests)
            .map(|(_, passed)| passed.variant.as_str());
        return Ok(kept.find(|variant| !variant.is_empty()).unwrap_or_default());
    };
    match naming.find(|(_, other)| other.variant != chosen.variant) {
        None => Ok(&chosen.variant),
        Some((second, other)) => Err(ShapeError::Variants {
            package: package.to_owned(),
            requirers: Box::new([first.to_owned(), second.to_owned()]),
            variants: [chosen.variant.clone(), other.variant.clone()],
        }),
    }
}

fn shape(member: &Member<'_>, requests: &[Request<'_>]) -> Result<Shape, ShapeError> {
    let mut shape = Shape {
        own_variant: member.variant.to_owned(),
        ..Shape::default()
    };
    let passed = passed_variant(member, requests)?;
    if member.variant.is_empty() && passed != DEFAULT_VARIANT {
        passed.clone_into(&mut shape.passed_variant);
    }
    let Some(variant) = member.source.variant(shape.variant()) else {
        return Ok(shape);
    };
    let has = |component: &str| variant.components.iter().any(|c| c.name == component);
    for (former, passed) in member.kept(requests) {
        for (component, values) in passed.values.iter().filter(|(name, _)| has(name)) {
            merge_values(shape.values.entry(component.clone()).or_default(), values);
        }
        shape.passed_by.insert(former.clone(), passed.clone());
        shape.former_requirers.push(former.clone());
    }
    let mut seen = BTreeMap::<&str, Vec<(&str, &Map<String, Value>)>>::new();
    // Values that were written for another variant do not apply; that requirement is unmet instead.
    let applicable =
        shaping(requests).filter(|(_, r)| r.variant.is_empty() || r.variant == variant.name);
    for (requirer, requirement) in applicable {
        let passed = shape.passed_by.entry(requirer.to_owned()).or_default();
        passed.variant.clone_from(&requirement.variant);
        for (component, values) in requirement.passed_values() {
            merge_values(
                passed.values.entry(component.to_owned()).or_default(),
                values,
            );
            if !has(component) {
                return Err(ShapeError::UnknownComponent {
                    package: member.name.to_owned(),
                    variant: variant.name.clone(),
                    component: component.to_owned(),
                    requirer: requirer.to_owned(),
                });
            }
            let earlier = seen.entry(component).or_default();
            for &(first, first_values) in &*earlier {
                if let Some((key, both)) = disagreement(first_values, values) {
                    return Err(ShapeError::Values {
                        package: member.name.to_owned(),
                        requirers: Box::new([first.to_owned(), requirer.to_owned()]),
                        values: both.map(|value| describe(&key, value)),
                        key: format!("{component}.{key}"),
                    });
                }
            }
            earlier.push((requirer, values));
            merge_values(
                shape.values.entry(component.to_owned()).or_default(),
                values,
            );
        }
    }
    shape.values.retain(|_, values| !values.is_empty());
    Ok(shape)
}

/// The first path that both set to different values. Lists and scalars are compared whole.
fn disagreement<'a>(
    a: &'a Map<String, Value>,
    b: &'a Map<String, Value>,
) -> Option<(String, [&'a Value; 2])> {
    a.iter().find_map(|(key, left)| match (left, b.get(key)?) {
        (Value::Object(left), Value::Object(right)) => {
            disagreement(left, right).map(|(path, both)| (format!("{key}.{path}"), both))
        }
        (left, right) => (left != right).then(|| (key.clone(), [left, right])),
    })
}

/// The value for a message, unless it is large or its key suggests a credential.
fn describe(key: &str, value: &Value) -> String {
    let key = key.to_lowercase();
    let sensitive = ["pass", "secret", "token", "key", "auth", "credential"]
        .iter()
        .any(|word| key.contains(word));
    let text = value.to_string();
    match value {
        Value::Object(_) => "a map".to_owned(),
        Value::Array(items) => format!("a list of {}", items.len()),
        Value::String(_) | Value::Number(_)
            if sensitive || text.len() > MAX_QUOTED || text.contains('@') =>
        {
            "(hidden)".to_owned()
        }
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The shapes of `db` (whose `ha` variant chooses `fast` of `disk`) and of requirers `a`, `b`, ...
    fn shaped(db: Value, requirements: &[Value]) -> BTreeMap<String, Result<Shape, ShapeError>> {
        let components = json!([{ "name": "server" }]);
        let ha = json!({ "name": "ha", "components": components, "requires": [{ "package": "disk", "variant": "fast" }] });
        let mut all = vec![
            (
                "db",
                db,
                json!([{ "name": "default", "components": components }, ha]),
            ),
            (
                "disk",
                json!({}),
                json!([{ "name": "default" }, { "name": "fast" }]),
            ),
        ];
        for (name, requirement) in ["a", "b"].into_iter().zip(requirements) {
            all.push((
                name,
                json!({}),
                json!([{ "name": "default", "requires": [requirement] }]),
            ));
        }
        let all: Vec<(_, PackageSpec, PackageSourceSpec)> = all
            .into_iter()
            .map(|(name, spec, variants)| {
                (
                    name,
                    serde_json::from_value(spec).unwrap(),
                    serde_json::from_value(json!({ "variants": variants })).unwrap(),
                )
            })
            .collect();
        let members = || {
            all.iter()
                .map(|(name, spec, source)| Member::of(name, spec, source))
        };
        assert_eq!(shapes(members()), shapes(members().rev()));
        shapes(members())
    }

    fn passing(values: &Value) -> Value {
        json!({ "package": "db", "components": { "server": { "values": values } } })
    }

    #[test]
    fn a_chosen_variant_shapes_its_own_requirements_unless_overridden_or_optional() {
        for (own, optional, expected) in [
            ("", false, ["ha", "fast"]),
            ("default", false, ["default"; 2]),
            ("", true, ["default"; 2]),
        ] {
            let all = shaped(
                json!({ "variant": own }),
                &[json!({ "package": "db", "variant": "ha", "optional": optional })],
            );
            assert_eq!(
                ["db", "disk"].map(|name| all[name].as_ref().unwrap().variant()),
                expected
            );
        }
    }

    #[test]
    fn a_member_keeps_the_shape_of_a_requirer_that_is_gone() {
        let requirement =
            json!({ "package": "db", "variant": "ha", "values": { "server": { "size": 3 } } });
        let before = shaped(json!({}), &[requirement])
            .remove("db")
            .unwrap()
            .unwrap();
        let variants =
            json!([{ "name": "default" }, { "name": "ha", "components": [{ "name": "server" }] }]);
        let source = serde_json::from_value(json!({ "variants": variants })).unwrap();
        let spec = PackageSpec::default();
        let alone = |last| {
            let member = Member::of("db", &spec, &source).keeping(last);
            shapes([member]).remove("db").unwrap().unwrap()
        };
        let kept = alone(Some(before.passed_by()));
        assert_eq!(kept.variant(), "ha");
        assert_eq!(kept.values()["server"]["size"], 3);
        assert_eq!(alone(None).variant(), "default");
    }

    #[test]
    fn values_of_both_spellings_merge_below_the_packages_own() {
        let own = json!({ "components": { "server": { "values": { "x": { "b": 9 } } } } });
        let short = json!({ "package": "db", "values": { "server": { "x": { "a": 1, "c": 3 } } } });
        let all = shaped(
            own.clone(),
            &[passing(&json!({ "x": { "a": 1, "b": 2 } })), short],
        );
        let values = all["db"]
            .as_ref()
            .unwrap()
            .values_of("server", &serde_json::from_value(own).unwrap());
        assert_eq!(
            Value::Object(values),
            json!({ "x": { "a": 1, "b": 9, "c": 3 } })
        );
    }

    #[test]
    fn disagreements_name_both_requirers() {
        let variant = |name| json!({ "package": "db", "variant": name });
        for (requirements, message) in [
            (
                [variant("ha"), variant("default")],
                "a requires variant ha of db, but b requires variant default",
            ),
            (
                [1, 2].map(|n| passing(&json!({ "x": { "y": n } }))),
                "a sets server.x.y of db to 1, but b sets it to 2",
            ),
            (
                [json!(null), json!({ "y": 1 })].map(|x| passing(&json!({ "x": x }))),
                "a sets server.x of db to null, but b sets it to a map",
            ),
            (
                ["p", "q"].map(|p| passing(&json!({ "password": p }))),
                "a sets server.password of db to (hidden), but b sets it to (hidden)",
            ),
            (
                [
                    variant("ha"),
                    json!({ "package": "db", "values": { "typo": {} } }),
                ],
                "b passes values to component typo, which variant ha of db does not have",
            ),
        ] {
            assert_eq!(
                shaped(json!({}), &requirements)["db"]
                    .as_ref()
                    .unwrap_err()
                    .to_string(),
                message
            );
        }
    }
}
