//! Evaluates CEL health expressions within a cost limit.
//!
//! The interpreter has no budget of its own, so every read of a variable and every loop is wrapped in a function that
//! charges for the size of the value. Only functions whose result is about as large as their arguments are available.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use cel_syntax::common::ast::{CallExpr, EntryExpr, Expr, operators};
use cel_syntax::extractors::This;
use cel_syntax::objects::OptionalValue;
use cel_syntax::{Context, Env, ExecutionError, IdedExpr, ResolveResult, Value, extensions};
use serde_json::Value as Json;

/// The longest expression, in bytes.
const MAX_LENGTH: usize = 2048;
/// The deepest nesting of an expression.
const MAX_DEPTH: u16 = 32;
/// The budget of one evaluation: one unit per value read, plus one per 16 bytes of text.
const MAX_COST: usize = 100_000;
/// The cost of compiling a regular expression.
const REGEX_COST: usize = 200;
/// The parser and the interpreter recurse with large frames. Only the part that is used takes memory.
const STACK_BYTES: usize = 128 << 20;

const CHARGE: &str = "@charge";
const AFFORDABLE: &str = "@affordable";
const FUNCTIONS: &str = "bool charAt contains double dyn endsWith hasValue indexOf int lastIndexOf lowerAscii matches or \
    orValue size split startsWith string substring trim uint upperAscii value";

static ENVIRONMENT: LazyLock<Arc<Env>> = LazyLock::new(|| {
    let mut environment = Env::stdlib().with_optional_support(true);
    // This fails only if the extension is added twice.
    let _ = environment.add_extension(extensions::strings);
    Arc::new(environment)
});

/// Why an expression has no result.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum CelError {
    #[error("is longer than {MAX_LENGTH} bytes")]
    TooLong,
    #[error("is not valid CEL: {0}")]
    Syntax(String),
    #[error("uses {0}, which is not available")]
    Unavailable(String),
    #[error("exceeds the cost limit of {MAX_COST}")]
    TooCostly,
    #[error("reads {0}, which is not set")]
    Missing(String),
    /// The interpreter's own message can quote the object, which may be a Secret.
    #[error("does not evaluate to true or false; check the types of its operands")]
    NoResult,
}

/// Checks an expression without evaluating it.
pub(super) fn check(source: &str) -> Result<(), CelError> {
    on_large_stack(|| compile(source).map(drop))
}

/// Evaluates an expression with the top-level fields of `object` as variables.
pub(super) fn evaluate(source: &str, object: &Json) -> Result<bool, CelError> {
    on_large_stack(|| {
        let expression = compile(source)?;
        let budget = Budget::default();
        let mut context = metered_context(&budget).ok_or(CelError::NoResult)?;
        for (name, value) in object.as_object().into_iter().flatten() {
            context.add_variable_from_value(name.as_str(), convert(value));
        }
        let result = context.resolve(&expression);
        budget.spend(0).map_err(|_| CelError::TooCostly)?;
        match result {
            Ok(Value::Bool(result)) => Ok(result),
            Err(ExecutionError::NoSuchKey(name) | ExecutionError::UndeclaredReference(name))
                if source.contains(name.as_str()) =>
            {
                Err(CelError::Missing(name.to_string()))
            }
            _ => Err(CelError::NoResult),
        }
    })
}

#[derive(Clone, Default)]
struct Budget(Arc<AtomicUsize>);

impl Budget {
    fn spend(&self, cost: usize) -> Result<(), ExecutionError> {
        if self.0.fetch_add(cost, Ordering::Relaxed) + cost > MAX_COST {
            return Err(ExecutionError::function_error(
                CHARGE,
                "cost limit exceeded",
            ));
        }
        Ok(())
    }
}

fn metered_context(budget: &Budget) -> Option<Context<'static, 'static>> {
    let mut context = Context::with_env(Arc::clone(&ENVIRONMENT));
    let (reads, checks, patterns) = (budget.clone(), budget.clone(), budget.clone());
    let charge = move |value: Value| -> ResolveResult { reads.spend(size(&value)).map(|()| value) };
    context.add_function(CHARGE, charge).ok()?;
    context
        .add_function(AFFORDABLE, move || -> ResolveResult {
            checks.spend(0).map(|()| Value::Bool(true))
        })
        .ok()?;
    let matches = move |This(text): This<Arc<String>>, pattern: Arc<String>| -> ResolveResult {
        patterns.spend(REGEX_COST)?;
        let pattern = regex::RegexBuilder::new(&pattern)
            .size_limit(1 << 20)
            .build();
        Ok(Value::Bool(
            pattern
                .map_err(|error| ExecutionError::function_error("matches", error))?
                .is_match(&text),
        ))
    };
    // The interpreter has its own if another crate enables its `regex` feature.
    let _ = context.add_function("matches", matches);
    Some(context)
}

fn on_large_stack<T: Send>(
    work: impl FnOnce() -> Result<T, CelError> + Send,
) -> Result<T, CelError> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn_scoped(scope, work);
        thread
            .ok()
            .and_then(|thread| thread.join().ok())
            .unwrap_or(Err(CelError::NoResult))
    })
}

fn compile(source: &str) -> Result<IdedExpr, CelError> {
    if source.len() > MAX_LENGTH {
        return Err(CelError::TooLong);
    }
    let parsed = ENVIRONMENT
        .parser()
        .max_recursion_depth(MAX_DEPTH)
        .parse(source);
    let mut expression = parsed.map_err(|errors| {
        CelError::Syntax(
            errors
                .to_string()
                .lines()
                .next()
                .unwrap_or_default()
                .to_owned(),
        )
    })?;
    meter(&mut expression)?;
    Ok(expression)
}

/// Adds charges to an expression, and rejects functions that are not available.
fn meter(node: &mut IdedExpr) -> Result<(), CelError> {
    match &mut node.expr {
        // The accumulator of a loop only holds what has been paid for.
        Expr::Ident(name) if name.starts_with('@') => {}
        Expr::Ident(_) | Expr::Select(_) => {
            meter_operand(node)?;
            charge(node);
        }
        Expr::Call(call) => {
            let name = &call.func_name;
            if name.starts_with(char::is_alphabetic)
                && !FUNCTIONS.split(' ').any(|known| known == name)
            {
                return Err(CelError::Unavailable(format!("{name}()")));
            }
            call.target
                .as_deref_mut()
                .into_iter()
                .chain(&mut call.args)
                .try_for_each(meter)?;
        }
        Expr::Comprehension(each) => {
            meter(&mut each.iter_range)?;
            charge(&mut each.iter_range);
            [&mut each.accu_init, &mut each.loop_step, &mut each.result]
                .into_iter()
                .try_for_each(meter)?;
        }
        Expr::List(list) => list.elements.iter_mut().try_for_each(meter)?,
        Expr::Map(map) => {
            for entry in &mut map.entries {
                if let EntryExpr::MapEntry(entry) = &mut entry.expr {
                    meter(&mut entry.key)?;
                    meter(&mut entry.value)?;
                }
            }
        }
        Expr::Struct(_) | Expr::Unspecified => {
            return Err(CelError::Unavailable("a message literal".to_owned()));
        }
        Expr::Literal(_) => {}
    }
    Ok(())
}

/// A path such as `a.b.c` is charged once, for the value at its end.
fn meter_operand(node: &mut IdedExpr) -> Result<(), CelError> {
    match &mut node.expr {
        Expr::Ident(_) => Ok(()),
        Expr::Select(select) => meter_operand(&mut select.operand),
        _ => meter(node),
    }
}

/// Rewrites `node` to `affordable() ? charge(node) : affordable()`, so that nothing is read once the budget is spent.
fn charge(node: &mut IdedExpr) {
    let id = node.id;
    let call = |name: &str, args| IdedExpr {
        id,
        expr: Expr::Call(CallExpr {
            func_name: name.to_owned(),
            target: None,
            args,
        }),
    };
    let affordable = call(AFFORDABLE, Vec::new());
    let charged = call(CHARGE, vec![std::mem::take(node)]);
    *node = call(
        operators::CONDITIONAL,
        vec![affordable.clone(), charged, affordable],
    );
}

fn size(value: &Value) -> usize {
    1 + match value {
        Value::List(items) => items.iter().map(size).sum(),
        Value::Map(map) => map
            .map
            .iter()
            .map(|(key, value)| size(&key.into()) + size(value))
            .sum(),
        Value::String(text) => text.len() / 16,
        Value::Bytes(bytes) => bytes.len() / 16,
        Value::Opaque(_) => <&OptionalValue>::try_from(value)
            .ok()
            .and_then(OptionalValue::value)
            .map_or(0, size),
        _ => 0,
    }
}

/// Whole numbers become `int`, as in Kubernetes; the crate's own conversion makes them `uint`.
fn convert(json: &Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Bool(*value),
        Json::Number(number) => number.as_i64().map_or_else(
            || Value::Float(number.as_f64().unwrap_or_default()),
            Value::Int,
        ),
        Json::String(text) => text.as_str().into(),
        Json::Array(items) => items.iter().map(convert).collect::<Vec<_>>().into(),
        Json::Object(fields) => fields
            .iter()
            .map(|(key, value)| (key.clone(), convert(value)))
            .collect::<HashMap<_, _>>()
            .into(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    #[test]
    fn evaluates_typical_health_expressions() {
        let object = json!({"metadata": {"generation": 2}, "status": {"observedGeneration": 1, "phase": "Running",
            "conditions": [{"type": "Ready", "status": "True"}, {"type": "Synced", "status": "False"}]}});
        for (source, expected) in [
            (
                "status.conditions.filter(e, e.type == 'Ready').all(e, e.status == 'True')",
                Ok(true),
            ),
            (
                "status.conditions.exists(e, e.type == 'Synced' && e.status == 'True')",
                Ok(false),
            ),
            (
                "status.observedGeneration + 1 == metadata.generation",
                Ok(true),
            ),
            (
                "has(status.error) || status.?ready.orValue(false)",
                Ok(false),
            ),
            (
                "status.phase.lowerAscii().matches('^run') && status.phase in ['Running']",
                Ok(true),
            ),
            ("status.ready", Err(CelError::Missing("ready".to_owned()))),
            ("status.phase", Err(CelError::NoResult)),
        ] {
            assert_eq!(evaluate(source, &object), expected, "{source}");
        }
    }

    #[test]
    fn stops_expressions_that_take_too_much_time_or_memory() {
        let object = json!({"items": vec![0; 1000]});
        let doubling = format!(
            "['0123456789']{}.size() == 1",
            ".map(x, x + x + x + x)".repeat(24)
        );
        for source in [
            "items.all(a, items.all(b, items.all(c, true))) || true",
            &doubling,
        ] {
            assert_eq!(evaluate(source, &object), Err(CelError::TooCostly));
        }
    }

    #[test]
    fn rejects_invalid_expressions() {
        assert!(matches!(check("status.ready =="), Err(CelError::Syntax(_))));
        assert!(matches!(
            check(&format!("{}1{}", "(".repeat(1000), ")".repeat(1000))),
            Err(CelError::Syntax(_))
        ));
        assert_ne!(
            evaluate(&format!("{}1==0", "1+".repeat(1000)), &json!({})),
            Ok(true)
        );
        assert_eq!(check(&" ".repeat(MAX_LENGTH + 1)), Err(CelError::TooLong));
        assert_eq!(
            check("a.replace('', a)"),
            Err(CelError::Unavailable("replace()".to_owned()))
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 24, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        /// The innermost condition is evaluated `length ^ depth` times, and each time reads a value.
        #[test]
        fn nested_loops_are_right_when_cheap_and_refused_when_not(length in 1..60_usize, depth in 1..6_u32) {
            let source = (0..depth).fold("v0 >= 0".to_owned(), |inner, n| format!("items.all(v{n}, {inner})"));
            let result = evaluate(&source, &json!({"items": (0..length).collect::<Vec<_>>()}));
            match length.pow(depth) {
                0..=1_000 => prop_assert_eq!(result, Ok(true)),
                rounds if rounds > MAX_COST => prop_assert_eq!(result, Err(CelError::TooCostly)),
                _ => prop_assert!(matches!(result, Ok(true) | Err(CelError::TooCostly))),
            }
        }
    }
}
