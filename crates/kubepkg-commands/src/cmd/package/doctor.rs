//! `doctor`: what in the cluster needs a person.

use kubepkg_client::Severity;
use serde_json::json;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::out::Label;
use crate::show::count;
use crate::table::{one_line, wrap};

pub(super) async fn run(context: &mut Context) -> Result<Exit, CliError> {
    let checks = context.cluster().await?.diagnose(&context.version).await?;
    if context.format.is_data() {
        context.write(&json!(checks))?;
    }
    for check in &checks {
        let (label, word) = match check.severity {
            Severity::Ok => (Label::Good, "ok     "),
            Severity::Error => (Label::Bad, "error  "),
            _ => (Label::Care, "warning"),
        };
        let subject = format!("{} {}", check.subject, check.name);
        if context.format.is_table() {
            let text = one_line(&format!("{}: {}", subject.trim_end(), check.message));
            context
                .out
                .result(&format!("{}  {}", label.paint(word), wrap(&text, 71, 9)))?;
        } else if context.format == Format::Name && check.severity != Severity::Ok {
            context.out.result(&subject.trim_end().replace(' ', "/"))?;
        }
    }
    let errors: Vec<_> = checks
        .iter()
        .filter(|check| check.severity == Severity::Error)
        .collect();
    if errors.is_empty() {
        return Ok(Exit::Done);
    }
    let package = errors
        .iter()
        .find(|check| check.subject == "package" && !check.name.is_empty());
    let hint = package.map(|check| format!("{} status {}", context.program, check.name));
    Err(CliError::with_hints(
        format!("found {}", count(errors.len(), "problem")),
        hint,
    ))
}
