//! Runs another program under limits on its time and output, with or without an async runtime.

use std::io::{self, Read, Write};
use std::ops::ControlFlow;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

/// The most that a program may print as messages.
pub const MAX_MESSAGE_BYTES: u64 = 4 << 20;
/// How much of the end of standard error is quoted in an error.
const QUOTED_BYTES: usize = 2000;

/// A program gave no result. The first field is its name.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProcessError {
    /// It is not installed.
    #[error("{0} was not found on PATH")]
    NotFound(String),
    /// It could not be started or observed.
    #[error("failed to run {0}")]
    Io(String, #[source] io::Error),
    /// It was killed after this time.
    #[error("{0} timed out after {1:?}")]
    Timeout(String, Duration),
    /// It was killed after printing this many mebibytes.
    #[error("{0} exceeded the output limit of {1} MiB")]
    Flood(String, u64),
    /// It failed, with this status and this end of its standard error.
    #[error("{0} failed ({1}): {2}")]
    Exit(String, ExitStatus, String),
}

/// What a program may use.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    timeout: Duration,
    max_stdout: u64,
    own_group: bool,
}

impl Limits {
    /// Limits on the running time and the bytes of standard output. The program's children end with it.
    pub fn new(timeout: Duration, max_stdout: u64) -> Self {
        Self {
            timeout,
            max_stdout,
            own_group: true,
        }
    }

    /// Keeps the program in the caller's process group, so that it can prompt on the terminal. Its children may outlive it.
    #[must_use]
    pub fn with_terminal(self) -> Self {
        Self {
            own_group: false,
            ..self
        }
    }
}

/// Runs a program to its end and returns its standard output.
///
/// # Errors
/// It cannot be started, fails or exceeds a limit.
pub fn run(command: &mut Command, input: &[u8], limits: Limits) -> Result<Vec<u8>, ProcessError> {
    let mut process = Process::spawn(command, input, limits)?;
    loop {
        match process.poll()? {
            ControlFlow::Break(output) => return Ok(output),
            ControlFlow::Continue(pause) => thread::sleep(pause),
        }
    }
}

/// A running program. Dropping it kills the program.
#[derive(Debug)]
pub struct Process {
    name: String,
    child: Guard,
    started: Instant,
    timeout: Duration,
    stdout: Capture,
    stderr: Capture,
}

impl Process {
    /// Starts a program.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn spawn(
        command: &mut Command,
        input: &[u8],
        limits: Limits,
    ) -> Result<Self, ProcessError> {
        let name = command.get_program().to_string_lossy().into_owned();
        let failed = |error: io::Error| match error.kind() {
            io::ErrorKind::NotFound => ProcessError::NotFound(name.clone()),
            _ => ProcessError::Io(name.clone(), error),
        };
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        #[cfg(unix)]
        if limits.own_group {
            std::os::unix::process::CommandExt::process_group(command, 0);
        }
        let mut child = command.spawn().map_err(failed)?;
        let (stdin, stdout, stderr) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let child = Guard {
            child,
            leads_group: limits.own_group,
        };
        if let Some(mut stdin) = stdin.filter(|_| !input.is_empty()) {
            let input = input.to_vec();
            // The result is ignored: a program need not read its input.
            thread::Builder::new()
                .spawn(move || stdin.write_all(&input))
                .map_err(failed)?;
        }
        Ok(Self {
            stdout: Capture::start(stdout, limits.max_stdout).map_err(failed)?,
            stderr: Capture::start(stderr, MAX_MESSAGE_BYTES).map_err(failed)?,
            name,
            child,
            started: Instant::now(),
            timeout: limits.timeout,
        })
    }

    /// The standard output if the program has ended, or else how long to pause before the next call. Never blocks.
    ///
    /// # Errors
    /// The program failed or exceeded a limit.
    pub fn poll(&mut self) -> Result<ControlFlow<Vec<u8>, Duration>, ProcessError> {
        let name = || self.name.clone();
        let failed = |error| ProcessError::Io(name(), error);
        let status = self.child.try_wait().map_err(failed)?;
        for capture in [&mut self.stdout, &mut self.stderr] {
            if capture.overflowed().map_err(failed)? {
                return Err(ProcessError::Flood(name(), capture.limit >> 20));
            }
        }
        let elapsed = self.started.elapsed();
        match (status, &mut self.stdout.bytes, &self.stderr.bytes) {
            (Some(status), Some(output), _) if status.success() => {
                Ok(ControlFlow::Break(std::mem::take(output)))
            }
            (Some(status), Some(_), Some(errors)) => {
                let tail =
                    String::from_utf8_lossy(&errors[errors.len().saturating_sub(QUOTED_BYTES)..]);
                Err(ProcessError::Exit(name(), status, tail.trim().to_owned()))
            }
            _ if elapsed >= self.timeout => Err(ProcessError::Timeout(name(), self.timeout)),
            _ => Ok(ControlFlow::Continue(
                (elapsed / 8).clamp(Duration::from_millis(1), Duration::from_millis(100)),
            )),
        }
    }
}

/// An output stream that a thread reads to its end, or to just over the limit.
#[derive(Debug)]
struct Capture {
    reader: Receiver<io::Result<Vec<u8>>>,
    bytes: Option<Vec<u8>>,
    limit: u64,
}

impl Capture {
    fn start(pipe: Option<impl Read + Send + 'static>, limit: u64) -> io::Result<Self> {
        let mut pipe = pipe
            .ok_or(io::ErrorKind::BrokenPipe)?
            .take(limit.saturating_add(1));
        let (sender, reader) = mpsc::channel();
        thread::Builder::new().spawn(move || {
            let mut bytes = Vec::new();
            sender.send(pipe.read_to_end(&mut bytes).map(|_| bytes))
        })?;
        Ok(Self {
            reader,
            bytes: None,
            limit,
        })
    }

    fn overflowed(&mut self) -> io::Result<bool> {
        if let Ok(read) = self.reader.try_recv() {
            self.bytes = Some(read?);
        }
        Ok(self
            .bytes
            .as_ref()
            .is_some_and(|bytes| bytes.len() as u64 > self.limit))
    }
}

/// Kills a child, and the process group that it leads, when dropped.
#[derive(Debug)]
struct Guard {
    child: Child,
    leads_group: bool,
}

impl Guard {
    fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        // Children left behind would keep the pipes open.
        Ok(self.child.try_wait()?.inspect(|_| self.kill_group()))
    }

    fn kill_group(&mut self) {
        if std::mem::take(&mut self.leads_group) {
            #[cfg(unix)]
            let _ = rustix::process::kill_process_group(
                rustix::process::Pid::from_child(&self.child),
                rustix::process::Signal::KILL,
            );
        }
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.kill_group();
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn shell(script: &str, input: &[u8], timeout: Duration) -> Result<Vec<u8>, String> {
        run(
            Command::new("sh").args(["-c", script]),
            input,
            Limits::new(timeout, 1 << 20),
        )
        .map_err(|error| error.to_string())
    }

    #[test]
    fn neither_full_pipes_nor_leftover_children_block_the_result() {
        let input = vec![b'x'; 1 << 20];
        assert!(shell("cat; sleep 600 &", &input, Duration::from_mins(1)) == Ok(input));
    }

    #[test]
    fn a_failure_names_its_cause() {
        for (script, seconds, message) in [
            (
                "echo why >&2; exit 3",
                60,
                "sh failed (exit status: 3): why",
            ),
            ("yes", 60, "sh exceeded the output limit of 1 MiB"),
            ("yes >&2", 60, "sh exceeded the output limit of 4 MiB"),
            ("sleep 600", 0, "sh timed out after 0ns"),
        ] {
            assert_eq!(
                shell(script, b"", Duration::from_secs(seconds)).unwrap_err(),
                message
            );
        }
    }
}
