//! Evaluates the script of a `StarlarkRun` or a ConfigMap on a `ResourceList`.

use anyhow::{Context as _, Result, anyhow};
use serde_json::{Value, json};
use starlark::PrintHandler;
use starlark::codemap::FileSpanRef;
use starlark::environment::{Globals, LibraryExtension, Module};
use starlark::eval::{BeforeStmtFuncDyn, Evaluator};
use starlark::syntax::{AstModule, Dialect};
use starlark::values::structs::AllocStruct;

use crate::libraries::Libraries;

/// The items as the script leaves them.
pub(crate) fn run(list: &Value, max_steps: u64) -> Result<Value> {
    use LibraryExtension::{Print, SetType, StructType};
    let config = &list["functionConfig"];
    let source = config["source"]
        .as_str()
        .or(config["data"]["source"].as_str());
    let source = source.context("the configuration needs source, or data.source in a ConfigMap")?;
    let script = AstModule::parse("source", source.to_owned(), &Dialect::Extended)
        .map_err(|error| locate(&error))?;

    let module = Module::new();
    let (list, environment) = (module.heap().alloc(list), module.heap().alloc(json!({})));
    module.set(
        "ctx",
        module.heap().alloc(AllocStruct([
            ("resource_list", list),
            ("environment", environment),
        ])),
    );
    // The garbage collector moves values, and updates only those that the module holds.
    module.set_extra_value(list);
    let mut evaluator = Evaluator::new(&module);
    let steps: Box<dyn BeforeStmtFuncDyn> = Box::new(Steps(0..max_steps));
    evaluator.before_stmt_for_dap(steps.into());
    evaluator.set_loader(&Libraries);
    evaluator.set_print_handler(&Discard);
    evaluator
        .eval_module(script, &Globals::extended_by(&[Print, SetType, StructType]))
        .map_err(|error| locate(&error))?;
    let list = module.extra_value().context("the resource list is gone")?;
    Ok(list.to_json_value()?["items"].take())
}

fn locate(error: &starlark::Error) -> anyhow::Error {
    let place = error.span().map(|span| format!("{span}: "));
    anyhow!(
        "{}{}",
        place.unwrap_or_default(),
        error.without_diagnostic()
    )
}

/// The statements that may still run.
struct Steps(std::ops::Range<u64>);

impl<'a, 'e: 'a> BeforeStmtFuncDyn<'a, 'e> for Steps {
    fn call(&mut self, _: FileSpanRef, _: &mut Evaluator<'_, 'a, 'e>) -> starlark::Result<()> {
        self.0
            .next()
            .with_context(|| format!("the script exceeds the limit of {} steps", self.0.end))?;
        Ok(())
    }
}

/// A script may print Secrets, which must not reach a log or a status.
struct Discard;

impl PrintHandler for Discard {
    fn println(&self, _: &str) -> starlark::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn evaluate(source: &str) -> Result<Value> {
        let item = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}});
        run(
            &json!({"items": [item], "functionConfig": {"source": source, "params": {"n": 2}}}),
            1000,
        )
    }

    #[test]
    fn a_script_changes_items_with_parameters_and_libraries() {
        let items = evaluate("
load('krmfn.star', 'krmfn')
load('encoding/base64.star', 'base64')
load('encoding/json.star', 'json')
load('encoding/yaml.star', 'yaml')
garbage = ['x' * n for n in range(2000)]
for r in ctx.resource_list['items']:
  if krmfn.match_gvk(r, 'v1', 'Secret') and krmfn.match_name(r, 's') and not krmfn.match_namespace(r, 'a'):
    r['n'] = ctx.resource_list['functionConfig']['params']['n'] + 1
    r['texts'] = [base64.encode('f'), base64.decode('Zm8='), json.encode(yaml.loads('a: 1')), yaml.dumps([1])]
").unwrap();
        assert_eq!(items[0]["n"], 3);
        // The base64 values are from RFC 4648.
        assert_eq!(
            items[0]["texts"],
            json!(["Zg==", "fo", "{\"a\":1}", "- 1\n"])
        );
    }

    #[test]
    fn failures_name_their_cause() {
        for (source, expected) in [
            ("\nfail('no')", "source:2:"),
            ("load('http.star', 'http')", "unsupported library http.star"),
            ("for i in range(2000):\n  x = i", "limit of 1000 steps"),
            ("def f():\n  f()\nf()", "stack overflow"),
        ] {
            let error = evaluate(source).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
