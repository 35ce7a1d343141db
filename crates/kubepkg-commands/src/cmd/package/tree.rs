//! `tree`: what the installed packages require, as text or as a graph.

use std::collections::BTreeSet;

use clap::Args;
use kubepkg_api::PackageName;
use kubepkg_api::v1::Package;
use kubepkg_client::Node;
use serde_json::json;

use crate::args::Format;
use crate::context::Context;
use crate::error::CliError;
use crate::exit::Exit;
use crate::progress::tree;
use crate::show::object_name;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The packages at the top; by default, those that nothing requires
    #[arg(value_name = "PACKAGE")]
    packages: Vec<PackageName>,
    /// Print a graph in Graphviz's DOT language
    #[arg(long)]
    dot: bool,
}

pub(super) async fn run(arguments: &Arguments, context: &mut Context) -> Result<Exit, CliError> {
    if arguments.dot && context.format != Format::Table {
        return Err(CliError::other("--dot cannot be used with -o").with_exit(Exit::Usage));
    }
    let (view, warnings) = context.cluster().await?.inventory().await?;
    context.warn(warnings);
    let names: Vec<&str> = arguments.packages.iter().map(PackageName::as_str).collect();
    if let Some(unknown) = names
        .iter()
        .find(|name| !view.packages.contains_key(**name))
    {
        return Err(CliError::NoPackage {
            package: (*unknown).to_owned(),
        });
    }
    let trees = view.requirement_trees(&names);
    let lines: Vec<String> = match context.format {
        _ if arguments.dot => dot(&trees),
        Format::Json | Format::Yaml => return context.write(&json!(trees)).map(|()| Exit::Done),
        Format::Name => {
            let packages = all(&trees)
                .into_iter()
                .filter(|node| node.kind == "Package");
            let names: BTreeSet<_> = packages
                .map(|node| object_name::<Package>(&context.group, &node.name))
                .collect();
            names.into_iter().collect()
        }
        Format::Table | Format::Wide => trees.iter().map(tree).collect(),
    };
    if lines.is_empty() {
        context.out.message("no packages are installed");
    }
    context.out.result(&lines.join("\n"))?;
    Ok(Exit::Done)
}

fn all(nodes: &[Node]) -> Vec<&Node> {
    nodes
        .iter()
        .flat_map(|node| [vec![node], all(&node.children)].concat())
        .collect()
}

/// Packages are boxes and capabilities ellipses; what is not ready is red.
fn dot(trees: &[Node]) -> Vec<String> {
    // DOT reads the escapes of a JSON string.
    let id = |node: &Node| json!(format!("{}/{}", node.kind, node.name));
    let (mut nodes, mut edges) = (BTreeSet::new(), BTreeSet::new());
    for node in all(trees) {
        let shape = if node.kind == "Package" {
            "box"
        } else {
            "ellipse"
        };
        let color = if node.ready == Some(true) {
            "black"
        } else {
            "red"
        };
        nodes.insert(format!(
            "  {} [label={}, shape={shape}, color={color}];",
            id(node),
            json!(node.name)
        ));
        edges.extend(
            node.children
                .iter()
                .map(|child| format!("  {} -> {};", id(node), id(child))),
        );
    }
    let body = nodes.into_iter().chain(edges);
    ["digraph packages {".to_owned()]
        .into_iter()
        .chain(body)
        .chain(["}".to_owned()])
        .collect()
}
