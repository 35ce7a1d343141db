//! Pipeline functions that a vendor or an administrator adds. A draft can only choose among them.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fmt};

use kubepkg_host::process::{self, Limits};
use serde_json::{Value, json};

use crate::files::MAX_BYTES;
use crate::resource::{image_name, items, text};

const TIMEOUT: Duration = Duration::from_mins(1);

/// Why a function failed. The text appears in the draft's status, so it must not quote secrets.
pub type FunctionError = Box<dyn std::error::Error + Send + Sync>;

/// The input and output of a function, as in the KRM Functions Specification.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ResourceList {
    /// The selected resources and Kptfiles. The annotation `internal.config.kubernetes.io/path` has the file of each.
    pub items: Vec<Value>,
    /// The resource at `configPath`, or `configMap` as a ConfigMap.
    pub function_config: Value,
}

impl ResourceList {
    /// The input of one call.
    pub fn new(items: Vec<Value>, function_config: Value) -> Self {
        Self {
            items,
            function_config,
        }
    }
}

/// A pipeline function. The same input must give the same output, and running it again must change nothing.
pub trait Function: Send + Sync {
    /// Changes, adds or removes items.
    ///
    /// # Errors
    /// The configuration or a resource is invalid. The package is then left unchanged.
    fn run(&self, resources: &mut ResourceList) -> Result<(), FunctionError>;
}

impl<F: Fn(&mut ResourceList) -> Result<(), FunctionError> + Send + Sync> Function for F {
    fn run(&self, resources: &mut ResourceList) -> Result<(), FunctionError> {
        self(resources)
    }
}

/// The functions that pipelines may use. The default has the built-in ones.
#[derive(Clone, Default)]
pub struct Functions(BTreeMap<String, Arc<dyn Function>>);

impl fmt::Debug for Functions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.added()).finish()
    }
}

impl Functions {
    /// Adds a function for an image: a whole reference, one without its tag, or its last path segment.
    /// The most specific match wins, and any match wins over a built-in function.
    #[must_use]
    pub fn with(mut self, image: impl Into<String>, function: impl Function + 'static) -> Self {
        self.0.insert(image.into(), Arc::new(function));
        self
    }

    /// Adds the executables that an administrator named.
    #[must_use]
    pub fn with_mappings(self, mappings: &[Mapping]) -> Self {
        mappings
            .iter()
            .cloned()
            .fold(self, |all, Mapping(image, program)| {
                all.with(image, program)
            })
    }

    pub(crate) fn find(&self, image: &str) -> Option<&dyn Function> {
        let names = [image, image_name(image), short_name(image)];
        names
            .into_iter()
            .find_map(|name| Some(&**self.0.get(name)?))
    }

    pub(crate) fn added(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }
}

pub(crate) fn short_name(image: &str) -> &str {
    image_name(image).rsplit('/').next().unwrap_or_default()
}

/// `IMAGE=FILE` on a command line: the executable that stands for a function's image.
#[derive(Clone, Debug)]
pub struct Mapping(String, Executable);

impl FromStr for Mapping {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (image, file) = text
            .split_once('=')
            .filter(|(image, _)| !image.is_empty())
            .ok_or("expected IMAGE=FILE")?;
        let path = std::path::absolute(file).ok().filter(|path| path.is_file());
        let path = path.ok_or_else(|| format!("{file:?} is not a file"))?;
        Ok(Self(image.to_owned(), Executable::new(path)))
    }
}

/// A program that reads a `ResourceList` on standard input and prints one, within a minute.
/// It runs in an empty directory, with no environment variable but `PATH`.
#[derive(Clone, Debug)]
pub struct Executable {
    program: PathBuf,
    arguments: Vec<OsString>,
}

impl Executable {
    /// The program at an absolute path.
    pub fn new(program: impl Into<PathBuf>) -> Self {
        Self {
            program: program.into(),
            arguments: Vec::new(),
        }
    }

    /// Adds an argument.
    #[must_use]
    pub fn argument(mut self, argument: impl Into<OsString>) -> Self {
        self.arguments.push(argument.into());
        self
    }
}

impl Function for Executable {
    fn run(&self, resources: &mut ResourceList) -> Result<(), FunctionError> {
        let input = kubepkg_yaml::to_yaml(&json!({
            "apiVersion": "config.kubernetes.io/v1",
            "kind": "ResourceList",
            "items": resources.items,
            "functionConfig": resources.function_config,
        }))?;
        let (directory, mut command) = (tempfile::tempdir()?, Command::new(&self.program));
        command
            .args(&self.arguments)
            .current_dir(&directory)
            .env_clear()
            .envs(env::var_os("PATH").map(|path| ("PATH", path)));
        let output = process::run(
            &mut command,
            input.as_bytes(),
            Limits::new(TIMEOUT, MAX_BYTES as u64),
        )?;
        let mut output =
            kubepkg_yaml::load(&output).map_err(|error| format!("invalid output: {error}"))?;
        let failures = items(&output["results"])
            .iter()
            .filter(|result| result["severity"] == "error");
        let failures: Vec<_> = failures.map(|result| text(&result["message"])).collect();
        match output.get("items") {
            _ if !failures.is_empty() => Err(failures.join("; ").into()),
            Some(Value::Array(_)) if output["kind"] == "ResourceList" => {
                resources.items = serde_json::from_value(output["items"].take())?;
                Ok(())
            }
            _ => Err("the output is not a ResourceList with items".into()),
        }
    }
}
