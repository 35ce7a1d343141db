//! Parsing, error positions and parameters.

use kubepkg_oam::{
    Application, Build, ClusterProfile, Compiler, Environment, Format, Options, Parameters,
    Registry, Result, Source,
};
use serde_json::{Value, json};

use crate::fixture::{assert_refused, document, yaml};

const MINIMAL: &str = "{components: [{name: a, type: configmap}]}";

fn compile(source: &Source, parameters: Option<&Parameters>) -> Result<Build> {
    Compiler::new(Registry::default(), Options::default())?.compile_source(source, parameters)
}

fn minimal_text() -> String {
    String::from_utf8(document("Application", MINIMAL).bytes().to_vec()).unwrap()
}

/// Substitutes parameters in `template`, and returns it as read back from the YAML output.
pub(crate) fn substitute(
    declarations: &str,
    values: &str,
    set: &[(&str, &str)],
    template: &str,
) -> Result<Value> {
    let mut parameters = Parameters::parse(&document(
        "Package",
        &format!("{{parameters: [{declarations}]}}"),
    ))?;
    parameters.add_values(&Source::new("values.yaml", values))?;
    for (name, value) in set {
        parameters.set(name, *value)?;
    }
    let spec = format!(
        "{{components: [{{name: a, type: passthrough, properties: {{object: {{apiVersion: a.io/v1, kind: A, spec: {template}}}}}}}]}}"
    );
    let text = compile(&document("Application", &spec), Some(&parameters))?.to_yaml()?;
    Ok(yaml(&text)["spec"].take())
}

#[test]
fn one_run_reports_the_problems_of_every_stage_with_their_lines() {
    let spec = "
  components:
  - name: a
    type: webservice
    properties:
      image: web:1
      replicsa: 2
    trait: []
  - name: b
    type: wroker
  - name: c
    type: worker
    properties: {image: web:1, hostPID: true}
    traits:
    - type: scaler
      properties:
        minReplicas: 3
        maxReplicas: 2
  policies:
  - {name: p, type: dependency, properties: {rules: [{component: a, dependsOn: [b, d]}]}}";
    let error = compile(&document("Application", spec), None).unwrap_err();
    let found: Vec<_> = error
        .diagnostics()
        .iter()
        .map(|problem| (problem.position.unwrap().0, problem.path.as_str()))
        .collect();
    let expected = [
        (10, "spec.components[0].properties.replicsa"),
        (11, "spec.components[0].trait"),
        (13, "spec.components[1].type"),
        (14, "spec.components[2]"),
        (21, "spec.components[2].traits[0].properties.maxReplicas"),
        (23, "spec.policies[0].properties.rules[0].dependsOn[1]"),
    ];
    assert_eq!(found, expected, "{error}");
    assert!(error.to_string().starts_with(
        "Application.yaml:10:7: component \"a\" (type \"webservice\"): properties: unsupported"
    ));
}

#[test]
fn line_endings_byte_order_marks_and_empty_documents_change_nothing() {
    let text = minimal_text();
    let windows = format!("\u{feff}---\n# empty\n---\n{text}---\n").replace('\n', "\r\n");
    let wide = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let [clean, windows, wide] = [text.into_bytes(), windows.into_bytes(), wide]
        .map(|bytes| compile(&Source::new("a", bytes), None).unwrap().to_yaml());
    assert_eq!((&windows, &wide), (&clean, &clean));
}

#[test]
fn refuses_malformed_documents() {
    let text = minimal_text();
    for (input, expected) in [
        (String::new(), "no documents found"),
        ("[a]".into(), "expected object, got array"),
        ("# a\n---\na: b: c".into(), "app.yaml:3:5: invalid YAML"),
        (
            format!("{text}kind: Application"),
            "app.yaml:5:1: duplicate key \"kind\"",
        ),
        (
            format!("{text}---\n{text}"),
            "app.yaml:6:1: expected one YAML document",
        ),
        (
            text.replace("v1alpha1", "v1"),
            "must be one of: launcher.gokure.dev/v1alpha1",
        ),
        (
            text.replace("Application", "Package"),
            "expected kind Application, got \"Package\"",
        ),
        (
            text.replace("shop", "shop, version: a"),
            "unsupported field \"version\"",
        ),
        (
            text.replace("shop", "shop, namespace: a.b"),
            "namespace \"a.b\" is not a valid DNS-1123 label",
        ),
        (
            text.replace(MINIMAL, "{components: []}"),
            "at least one component",
        ),
        (
            text.replace(
                "}]}",
                "}], policies: [{name: p, type: a}, {name: p, type: a}]}",
            ),
            "duplicate policy name",
        ),
        ("[".repeat(200) + &"]".repeat(200), "levels of nesting"),
        (" ".repeat(Source::MAX_BYTES + 1), "bytes of input"),
    ] {
        assert_refused(compile(&Source::new("app.yaml", input), None), expected);
    }
    assert_eq!(
        Application::parse_all(&Source::new("a", format!("{text}---\n{text}")))
            .unwrap()
            .len(),
        2
    );
    assert_refused(
        Application::parse_all(&Source::new("a", "---")),
        "no documents found",
    );
    assert_refused(
        ClusterProfile::parse(&document(
            "ClusterProfile",
            "{capabilities: {a: {parameters: {}}}}",
        )),
        "unsupported field",
    );
}

#[test]
fn parameters_keep_their_types_and_are_substituted_once() {
    let declarations = "{name: s, type: string}, {name: i, type: integer, default: 1}, {name: b, type: boolean, default: 'T'},
        {name: d, type: string, default: 'x-${i}'}, {name: l, type: array}, {name: tag, type: string}";
    let template = "['${s}', '${i}', '${b}', '${d}', '${l}', '${i}${b}${}', {'${s}': '${tag}'}]";
    let result = substitute(
        declarations,
        "i: 2\nl: ['${i}']\ntag: 1.10",
        &[("i", "3"), ("s", "${i}")],
        template,
    );
    assert_eq!(
        result.unwrap(),
        json!(["${i}", 3, true, "x-3", ["${i}"], "3true${}", {"${s}": "1.10"}])
    );
}

#[test]
fn refuses_invalid_parameters() {
    let doubling: Vec<_> = (1..9)
        .map(|n| {
            format!(
                "{{name: p{n}, type: string, default: '{}'}}",
                format!("${{p{}}}", n - 1).repeat(300)
            )
        })
        .collect();
    for (declarations, values, expected) in [
        (
            "{name: a, type: string}, {name: a, type: string}",
            "",
            "duplicate value \"a\"",
        ),
        (
            "{name: a, type: string, enum: null}",
            "",
            "unsupported field \"enum\" (allowed: default, description, name, required, type)",
        ),
        (
            "{name: a, type: integer, default: 1.5}",
            "",
            "expected integer, got float",
        ),
        (
            "{name: a, type: array, default: '[1]'}",
            "",
            "text is not parsed as YAML",
        ),
        (
            "{name: a, type: string, required: true}",
            "",
            "required parameter \"a\" is not set",
        ),
        ("{name: a, type: string}", "", "has no value; set it"),
        (
            "{name: a, type: string}",
            "a: [1]",
            "expected string, got array",
        ),
        (
            "{name: a, type: string}",
            "aa: x",
            "values.yaml:1:1: parameter \"aa\" is not declared in Package.yaml; did you mean \"a\"?",
        ),
        ("{name: a, type: string}", "[a]", "expected a mapping"),
        ("{name: a, type: object}", "a: {}", "cannot be embedded"),
        (
            "{name: a, type: string, default: '${b}'}, {name: b, type: string}",
            "b: x",
            "only earlier parameters",
        ),
        ("", "", "parameter \"a\" is not declared"),
        (
            &format!("{{name: p0, type: string}}, {}", doubling.join(", ")),
            "p0: abc",
            "more than 16 MiB",
        ),
    ] {
        assert_refused(substitute(declarations, values, &[], "'x${a}'"), expected);
    }
}

#[test]
fn environments_name_files_inside_their_directory() {
    let find = |profile, name| {
        Environment::find(
            &document(
                "EnvironmentSet",
                &format!("{{environments: [{{name: prod, profile: {profile}}}]}}"),
            ),
            name,
        )
    };
    assert_eq!(find("a/b.yaml", "prod").unwrap().profile, "a/b.yaml");
    assert_refused(find("a", "prd"), "did you mean \"prod\"?");
    assert_refused(find("../a", "prod"), "relative path");
    assert_refused(find("/a", "prod"), "relative path");
}

#[test]
fn keys_stay_text_and_placeholders_have_an_escape_from_format_2() {
    let data = |format, data: &str| {
        let read = |kind, spec: &str| document(kind, spec).with_format(format);
        let package = read(
            "Package",
            "{parameters: [{name: p, type: string, default: v}]}",
        );
        let application = read(
            "Application",
            &format!(
                "{{components: [{{name: c, type: configmap, properties: {{data: {data}}}}}]}}"
            ),
        );
        let compiler = Compiler::new(Registry::default(), Options::default()).unwrap();
        let build = compiler
            .compile_source(&application, Some(&Parameters::parse(&package).unwrap()))
            .unwrap();
        build.objects().next().unwrap()["data"].clone()
    };
    assert_eq!(
        data(
            Format::V2,
            "{on: é, yes: b,\r\n  010: '$${HOME:-${p}}', 1.10: '$${p}', '1': $$}"
        ),
        json!({"on": "é", "yes": "b", "010": "${HOME:-v}", "1.10": "${p}", "1": "$$"})
    );
    assert_eq!(data(Format::V1, "{on: '$${p}'}"), json!({"true": "$v"}));
}
