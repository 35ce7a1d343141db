//! Awaits another program.

use std::ops::ControlFlow;
use std::process::Command;
use std::time::Duration;

use kubepkg_host::process::{Limits, Process};
pub(crate) use kubepkg_host::process::{MAX_MESSAGE_BYTES, ProcessError};

/// Runs a program and returns its standard output. The program and its children end when the future does.
pub(crate) async fn run(
    command: &mut Command,
    input: &[u8],
    timeout: Duration,
    max_stdout: u64,
) -> Result<Vec<u8>, ProcessError> {
    let mut process = Process::spawn(command, input, Limits::new(timeout, max_stdout))?;
    loop {
        match process.poll()? {
            ControlFlow::Break(output) => return Ok(output),
            ControlFlow::Continue(pause) => tokio::time::sleep(pause).await,
        }
    }
}
