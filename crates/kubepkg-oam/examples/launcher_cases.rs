//! Compares the compiler with the test cases of go-kure/launcher (`pkg/cmd/kurel/testdata`).
//!
//! The argument is that directory, or one that has it as `oam-cases`. The cases predate the current
//! format, so each is migrated by the named rules below and must then match exactly.

#![expect(clippy::print_stdout, reason = "prints a report")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kubepkg_oam::{ClusterProfile, Compiler, Format, Options, Parameters, Registry, Source};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const TEMPLATES: [&str; 2] = ["/spec/template", "/spec/jobTemplate/spec/template"];

struct Case {
    application: String,
    component: Value,
    expected: Vec<Value>,
    rules: BTreeSet<&'static str>,
}

fn remove(value: &mut Value, parent: &str, key: &str) -> Option<Value> {
    value.pointer_mut(parent)?.as_object_mut()?.remove(key)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Case {
    fn migrate_objects(&mut self) {
        let name = &self.component["name"];
        for object in &mut self.expected {
            self.rules
                .insert("objects and pod templates have the component label");
            for path in TEMPLATES.iter().chain(&["", "/spec/jobTemplate"]) {
                if let Some(holder) = object.pointer_mut(path) {
                    holder["metadata"]["labels"]["gokure.dev/component"] = name.clone();
                    if remove(holder, "/spec/containers/0", "imagePullPolicy").is_some() {
                        self.rules.insert("imagePullPolicy has no default");
                    }
                }
            }
            if matches!(
                text(&object["kind"]),
                "Certificate" | "CiliumNetworkPolicy" | "ReplicationSource"
            ) {
                self.rules
                    .insert("every object of a trait has the app label");
                object["metadata"]["labels"]["app"] = name.clone();
            }
            if let Some(plugin) = object.pointer_mut("/spec/plugins/0") {
                self.rules
                    .insert("the backup plugin has another name and parameter");
                plugin["name"] = "barman-cloud.cloudnative-pg.io".into();
                plugin["parameters"] = json!({"barmanObjectName": name});
            }
            if object
                .pointer("/spec/rules/0/filters/0/requestRedirect")
                .is_some()
            {
                self.rules
                    .insert("a redirect rule has no backend, which Gateway API would refuse");
                remove(object, "/spec/rules/0", "backendRefs");
            }
        }
    }

    fn migrate_workload(&mut self) {
        self.rules
            .insert("a workload kind emits no ServiceAccount and mounts no token");
        self.expected
            .retain(|object| !text(&object["kind"]).starts_with("Service"));
        for path in TEMPLATES {
            if let Some(template) = self.expected[0].pointer_mut(path) {
                remove(template, "/spec", "serviceAccountName");
                template["spec"]["automountServiceAccountToken"] = false.into();
            }
        }
        if let Some(port) = remove(&mut self.component, "/properties", "port") {
            self.rules.insert(
                "input changed: a workload kind takes ports, not port, and emits no Service",
            );
            let spec = &self.expected[0]["spec"];
            self.component["properties"]["ports"] =
                spec["template"]["spec"]["containers"][0]["ports"].clone();
            if let Some(service) = spec.get("serviceName") {
                self.component["properties"]["serviceName"] = service.clone();
            }
            if let Some(route) = self
                .component
                .pointer_mut("/traits/0/properties")
                .filter(|route| route.get("rules").is_some())
            {
                route["servicePort"] = port;
                route["serviceName"] = spec["serviceName"].clone();
            }
        }
    }

    fn migrate_chart(&mut self) {
        self.rules.insert("input changed: helmchart is now helm, with a shared source, releaseName and a post-renderer");
        self.component["type"] = "helm".into();
        if let [source, release] = self.expected.as_mut_slice() {
            let (url, tag) = (
                text(&source["spec"]["url"]).to_owned(),
                source["spec"]["ref"]["tag"].clone(),
            );
            let (identity, reference) = if let Some(tag) = tag.as_str() {
                source["spec"]["layerSelector"] = json!({"mediaType": "application/vnd.cncf.helm.chart.content.v1.tar+gzip", "operation": "copy"});
                (format!("oci:{url}:{tag}"), &mut release["spec"]["chartRef"])
            } else {
                (
                    format!("helm:{url}"),
                    &mut release["spec"]["chart"]["spec"]["sourceRef"],
                )
            };
            let digest = Sha256::digest(identity)
                .iter()
                .take(5)
                .fold(0_u64, |sum, byte| sum << 8 | u64::from(*byte));
            reference["name"] = format!("{}-source-{digest:010x}", self.application).into();
            source["metadata"]["name"] = reference["name"].clone();
            remove(source, "/metadata", "labels");
        }
        if let Some(release) = self.expected.last_mut() {
            release["spec"]["releaseName"] = self.component["name"].clone();
        }
    }
}

/// Returns the rules that the case needed.
fn run(directory: &Path) -> Result<BTreeSet<&'static str>> {
    let read =
        |name: &str| std::fs::read(directory.join(name)).map(|bytes| Source::new(name, bytes));
    let mut application = kubepkg_yaml::load(read("app.yaml")?.bytes())?;
    let mut case = Case {
        application: text(&application["metadata"]["name"]).to_owned(),
        component: application["spec"]["components"][0].take(),
        expected: Vec::new(),
        rules: BTreeSet::new(),
    };
    for document in kubepkg_yaml::split_documents(
        read("expected.yaml")?.bytes(),
        &kubepkg_yaml::Limits::DEFAULT,
    )? {
        case.expected.push(kubepkg_yaml::load(&document.text)?);
    }
    case.migrate_objects();
    match text(&case.component["type"]) {
        "cronjob" | "daemonset" | "statefulset" => case.migrate_workload(),
        "helmchart" => case.migrate_chart(),
        _ => {}
    }
    application["spec"]["components"][0] = case.component;

    let mut parameters = read("kurel.yaml")
        .ok()
        .as_ref()
        .map(Parameters::parse)
        .transpose()?;
    if let Some(parameters) = &mut parameters {
        parameters.add_values(&read("values.yaml")?)?;
    }
    let mut options = Options::default();
    // Later formats correct launcher's output on purpose.
    options.format = Format::V1;
    options.profile = ClusterProfile::parse(&read("cluster.yaml")?)?;
    let source = Source::new("app.yaml", application.to_string());
    let build = Compiler::new(Registry::default(), options)?
        .compile_source(&source, parameters.as_ref())?;
    let mut actual: Vec<_> = build.objects().cloned().collect();
    for release in actual
        .iter_mut()
        .filter(|object| object["kind"] == "HelmRelease")
    {
        remove(release, "/spec", "postRenderers").ok_or("no post-renderer")?;
    }
    if actual != case.expected {
        return Err(format!("expected {}\ngot {}", json!(case.expected), json!(actual)).into());
    }
    Ok(case.rules)
}

fn main() -> Result<()> {
    let root = PathBuf::from(
        std::env::args_os()
            .nth(1)
            .ok_or("usage: launcher_cases DIRECTORY")?,
    );
    let entries =
        std::fs::read_dir(root.join("oam-cases")).or_else(|_| std::fs::read_dir(&root))?;
    let cases: BTreeSet<_> = entries
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.join("expected.yaml").exists())
        .collect();
    let (mut matched, mut uses) = (0, BTreeMap::new());
    for case in &cases {
        match run(case) {
            Ok(rules) => {
                matched += 1;
                for rule in rules {
                    *uses.entry(rule).or_insert(0) += 1;
                }
            }
            Err(error) => println!("{}: {error}", case.display()),
        }
    }
    for (rule, count) in uses {
        println!("{count:>4}  {rule}");
    }
    println!(
        "launcher cases: {matched} of {} match after migration",
        cases.len()
    );
    if matched == cases.len().max(1) {
        Ok(())
    } else {
        Err("cases are missing or differ".into())
    }
}
