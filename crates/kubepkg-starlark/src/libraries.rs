//! The libraries that a script can load. None reaches files, the network or the clock.

use anyhow::anyhow;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use starlark::environment::{FrozenModule, GlobalsBuilder, LibraryExtension, Module};
use starlark::eval::{Evaluator, FileLoader};
use starlark::starlark_module;
use starlark::syntax::{AstModule, Dialect};
use starlark::values::Value;

const LIBRARIES: [(&str, &str); 4] = [
    ("encoding/base64.star", "base64 = struct(encode = to_base64, decode = from_base64)"),
    ("encoding/json.star", "json = native.json"),
    ("encoding/yaml.star", "yaml = struct(dumps = to_yaml, loads = from_yaml)"),
    ("krmfn.star", "krmfn = struct(
            match_gvk = lambda r, api_version, kind: (r.get('apiVersion'), r.get('kind')) == (api_version, kind),
            match_name = lambda r, name: r.get('metadata', {}).get('name', '') == name,
            match_namespace = lambda r, name: r.get('metadata', {}).get('namespace', '') == name,
        )"),
];

pub(crate) struct Libraries;

impl FileLoader for Libraries {
    fn load(&self, path: &str) -> starlark::Result<FrozenModule> {
        let Some((_, source)) = LIBRARIES.into_iter().find(|(name, _)| *name == path) else {
            let known = LIBRARIES.map(|(name, _)| name).join(", ");
            return Err(anyhow!("unsupported library {path}; the libraries are {known}").into());
        };
        let globals = GlobalsBuilder::extended_by(&[LibraryExtension::StructType])
            .with(encodings)
            .with_namespace("native", |native| LibraryExtension::Json.add(native));
        let (module, source) = (
            Module::new(),
            AstModule::parse(path, source.to_owned(), &Dialect::Extended)?,
        );
        Evaluator::new(&module).eval_module(source, &globals.build())?;
        Ok(module.freeze()?)
    }
}

#[starlark_module]
#[expect(clippy::unnecessary_wraps, reason = "the macro requires a Result")]
fn encodings(builder: &mut GlobalsBuilder) {
    fn to_base64(text: &str) -> anyhow::Result<String> {
        Ok(STANDARD.encode(text))
    }

    fn from_base64(text: &str) -> anyhow::Result<String> {
        Ok(String::from_utf8(STANDARD.decode(text)?)?)
    }

    fn to_yaml(value: Value) -> anyhow::Result<String> {
        Ok(kubepkg_yaml::to_yaml(&value.to_json_value()?)?)
    }

    fn from_yaml(text: &str) -> anyhow::Result<serde_json::Value> {
        Ok(kubepkg_yaml::load(text.as_bytes())?)
    }
}
