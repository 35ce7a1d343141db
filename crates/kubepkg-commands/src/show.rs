//! Output that several command groups share: plans, object names and lists.

use kube::Resource;
use kubepkg_api::ApiGroup;
use kubepkg_client::plan::{Action, Plan};
use kubepkg_client::removal::Removed;
use serde::Serialize;
use serde_json::{Value, json};

use crate::error::CliError;
use crate::out::Label;
use crate::table::{Cell, Table, wrap};

/// The plan as a table, with its notes below.
pub fn plan_table(plan: &Plan) -> String {
    plan_table_with(plan, &[])
}

/// [`plan_table`], in which these packages are configured instead of kept.
pub(crate) fn plan_table_with(plan: &Plan, reconfigured: &[&str]) -> String {
    let mut table = Table::new(&["ACTION", "PACKAGE", "FROM", "TO", "REPOSITORY", "WHY"]);
    for step in &plan.steps {
        let label = match step.action {
            Action::Install => Label::Good,
            Action::Upgrade => Label::Care,
            Action::Downgrade => Label::Bad,
            Action::Keep => Label::Plain,
        };
        let action = if reconfigured.contains(&step.package.as_str()) {
            Cell::new("configure", Label::Care)
        } else {
            Cell::new(step.action.as_str(), label)
        };
        table.row([
            action,
            step.package.as_str().into(),
            step.from.clone().unwrap_or_default().into(),
            release(&step.to, step.build).into(),
            step.origin.as_str().into(),
            step.why.to_string().into(),
        ]);
    }
    let mut text = table.render();
    for step in &plan.steps {
        for note in &step.notes {
            text.push_str("  ");
            text.push_str(&wrap(&format!("{}: {note}", step.package), 78, 4));
            text.push('\n');
        }
    }
    text
}

/// `1.2.3`, or `1.2.3 build 2`.
pub(crate) fn release(version: &str, build: i32) -> String {
    if build == 0 {
        version.to_owned()
    } else {
        format!("{version} build {build}")
    }
}

/// The plan as data: `{"steps": [...]}`.
pub fn plan_json(plan: &Plan) -> Value {
    let steps: Vec<Value> = plan
        .steps
        .iter()
        .map(|step| {
            json!({
                "action": step.action,
                "package": step.package,
                "from": step.from,
                "to": step.to,
                "build": step.build,
                "variant": step.variant,
                "repository": step.origin.as_str(),
                "why": step.why.to_string(),
                "notes": step.notes,
                "changes": step.write.is_some(),
            })
        })
        .collect();
    json!({ "steps": steps })
}

/// The packages that go, one line each: `remove  <name>  (<reason>)`.
pub fn removal_lines(removed: &[Removed]) -> String {
    let line = |Removed { package, reason }: &Removed| format!("remove  {package}  ({reason})\n");
    removed.iter().map(line).collect()
}

/// The packages that go as a table for `-o wide`.
pub fn removal_table(removed: &[Removed]) -> Table {
    let mut table = Table::new(&["ACTION", "PACKAGE", "WHY"]);
    for Removed { package, reason } in removed {
        table.row([
            "remove".into(),
            package.as_str().into(),
            reason.as_str().into(),
        ]);
    }
    table
}

/// `package.kubepkg.dev/<name>`, as `kubectl` names objects.
pub(crate) fn object_name<K: Resource<DynamicType = ApiGroup>>(
    group: &ApiGroup,
    name: &str,
) -> String {
    format!("{}.{group}/{name}", K::kind(group).to_lowercase())
}

/// Objects as kubectl writes several of them: a `List`.
pub(crate) fn list_value<'a, K: Serialize + 'a>(
    objects: impl Iterator<Item = &'a K>,
) -> Result<Value, CliError> {
    let items: Result<Vec<Value>, serde_json::Error> = objects.map(serde_json::to_value).collect();
    let items = items.map_err(|error| CliError::Format {
        format: "JSON",
        source: Box::new(error),
    })?;
    Ok(json!({ "apiVersion": "v1", "kind": "List", "items": items }))
}

/// `1 package`, `2 packages`.
pub(crate) fn count(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
