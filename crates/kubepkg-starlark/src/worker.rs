//! Runs each script in a child process, because an interpreter cannot bound a single allocation or its own stack.

use std::io::{self, Read as _, Write as _};
use std::sync::{Mutex, PoisonError};
use std::{env, process};

use kubepkg_draft::{Executable, Function as _, FunctionError, Functions, ResourceList};
use kubepkg_host::process::ProcessError;
use serde_json::json;

use crate::script;

const ARGUMENT: &str = "--starlark-worker";
const MAX_STEPS: u64 = 5_000_000;
const MAX_MEMORY_MIB: u64 = 512;
const MAX_CPU_SECONDS: u64 = 30;

/// The built-in functions and `starlark`.
///
/// Call it at the start of `main`. In the child process of a script, it runs the script and exits.
pub fn init() -> Functions {
    if env::args_os().skip(1).eq([ARGUMENT]) {
        let output = serve().unwrap_or_else(|error| {
            json!({"results": [{"severity": "error", "message": error.to_string()}]}).to_string()
        });
        process::exit(writeln!(io::stdout(), "{output}").is_err().into());
    }
    Functions::default().with("starlark", call)
}

fn call(resources: &mut ResourceList) -> Result<(), FunctionError> {
    // One at a time, so that the memory limit holds for all drafts together.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let result = Executable::new(env::current_exe()?)
        .argument(ARGUMENT)
        .run(resources);
    result.map_err(|error| match error.downcast_ref() {
        Some(ProcessError::Exit(_, status, _)) => format!(
            "the script was stopped ({status}); its limits are {MAX_MEMORY_MIB} MiB of memory, {MAX_CPU_SECONDS} seconds of CPU time and the stack size"
        ).into(),
        _ => error,
    })
}

fn serve() -> Result<String, FunctionError> {
    #[cfg(unix)]
    limit()?;
    let mut input = Vec::new();
    io::stdin().read_to_end(&mut input)?;
    let items = script::run(&kubepkg_yaml::load(&input)?, MAX_STEPS)?;
    Ok(kubepkg_yaml::to_yaml(
        &json!({"kind": "ResourceList", "items": items}),
    )?)
}

#[cfg(unix)]
fn limit() -> io::Result<()> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    for (resource, limit) in [
        (Resource::Core, 0),
        (Resource::Cpu, MAX_CPU_SECONDS),
        #[cfg(target_os = "linux")]
        (Resource::Data, MAX_MEMORY_MIB << 20),
    ] {
        let limit = Some(limit.min(getrlimit(resource).current.unwrap_or(limit)));
        setrlimit(
            resource,
            Rlimit {
                current: limit,
                maximum: limit,
            },
        )?;
    }
    Ok(())
}
