//! Shows long work. A wait has one line for each change and root cause, and on a terminal also the live status tree.

use std::collections::BTreeSet;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use kubepkg_client::{Cluster, Goals, Node, State, Update};

use crate::error::CliError;
use crate::out::{Label, Out};
use crate::table::one_line;

/// A spinner with the elapsed time. It hides itself when standard error is not a terminal.
fn spinner(label: &str, out: &Out) -> ProgressBar {
    if !out.is_process() {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{spinner} {prefix} ({elapsed}){msg}");
    let bar = ProgressBar::no_length()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
        .with_prefix(one_line(label))
        .with_finish(ProgressFinish::AndClear);
    bar.tick();
    bar.enable_steady_tick(Duration::from_millis(200));
    bar
}

/// Runs `work` with a spinner on a terminal, or a line every ten seconds otherwise.
pub(crate) async fn during<T>(label: &str, out: &mut Out, work: impl Future<Output = T>) -> T {
    const PERIOD: Duration = Duration::from_secs(10);
    let (bar, mut work) = (spinner(label, out), Box::pin(work));
    loop {
        match tokio::time::timeout(PERIOD, &mut work).await {
            Ok(result) => return result,
            Err(_) if bar.is_hidden() => {
                out.message(&format!("{label} ({} s)", bar.elapsed().as_secs()));
            }
            Err(_) => {}
        }
    }
}

pub(crate) async fn wait(
    cluster: &Cluster,
    goals: &Goals,
    timeout: Duration,
    out: &mut Out,
) -> Result<(), CliError> {
    let live = spinner("waiting", out);
    let mut reported = BTreeSet::new();
    let report = |update: Update<'_>| match update {
        Update::Changed(package, state) => {
            // The error that ends the wait has the message of a failure.
            let reason = state.text().split(": ").next().unwrap_or_default();
            let text = match state {
                State::Stuck(_) => Label::Care.paint(reason),
                State::Reached(_) => Label::Good.paint(state.text()),
                State::Failed(_) => Label::Bad.paint(reason),
                _ => state.text().to_owned(),
            };
            live.suspend(|| out.message(&format!("{package}: {text}")));
        }
        Update::Warning(text) => live.suspend(|| out.warning(text)),
        Update::Pending(trees) => {
            // Causes stay in the output: a rollback deletes the pods that show them.
            for cause in trees
                .iter()
                .flat_map(Node::causes)
                .filter(|cause| reported.insert(cause.message.clone()))
            {
                live.suspend(|| out.message(&tree(cause)));
            }
            let text = trees
                .iter()
                .flat_map(|node| ["\n".to_owned(), tree(node)])
                .collect::<String>();
            live.set_message(anstream::adapter::strip_str(&text).to_string());
        }
        _ => {}
    };
    let outcome = Box::pin(cluster.wait(goals, timeout, report)).await;
    live.finish_and_clear();
    Ok(outcome?)
}

pub(crate) fn tree(node: &Node) -> String {
    let label = match node.ready {
        _ if node.root_cause => Label::Bad,
        Some(true) => Label::Good,
        Some(false) => Label::Care,
        None => Label::Plain,
    };
    let mut lines = vec![format!(
        "{} {}: {}",
        node.kind,
        node.name,
        label.paint(&one_line(&node.message))
    )];
    lines.extend(
        node.log
            .iter()
            .map(|line| format!("  > {}", one_line(line))),
    );
    for (position, child) in (1..).zip(&node.children) {
        let (first, rest) = if position == node.children.len() {
            ("└─ ", "   ")
        } else {
            ("├─ ", "│  ")
        };
        lines.push(format!(
            "{first}{}",
            tree(child).replace('\n', &format!("\n{rest}"))
        ));
    }
    lines.join("\n")
}
