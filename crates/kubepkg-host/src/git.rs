//! The `git` program, confined to one repository.

use std::path::Path;
use std::process::Command;

/// The transports that `git` may use, separated by colons.
pub const PROTOCOLS: &str = "file:git:http:https:ssh";
/// Variables that a Git hook inherits and that would point `git` at the user's repository.
const FOREIGN_VARIABLES: [&str; 6] = [
    "GIT_WORK_TREE",
    "GIT_INDEX_FILE",
    "GIT_OBJECT_DIRECTORY",
    "GIT_COMMON_DIR",
    "GIT_NAMESPACE",
    "GIT_QUARANTINE_PATH",
];
const SETTINGS: [&str; 7] = [
    "core.hooksPath=/dev/null",
    "core.ignoreCase=false",
    "gc.autoDetach=false",
    "http.lowSpeedLimit=1",
    "http.lowSpeedTime=60",
    "log.showSignature=false",
    "push.followTags=false",
];

/// A `git` command for a bare repository. It runs no hooks and does not prompt for a password.
pub fn command(repository: &Path) -> Command {
    let mut git = Command::new("git");
    for variable in FOREIGN_VARIABLES {
        git.env_remove(variable);
    }
    git.env("GIT_DIR", repository)
        .envs([
            ("GIT_ALLOW_PROTOCOL", PROTOCOLS),
            ("GIT_TERMINAL_PROMPT", "0"),
            ("GIT_LITERAL_PATHSPECS", "1"),
            ("LC_ALL", "C"),
        ])
        .args(SETTINGS.into_iter().flat_map(|setting| ["-c", setting]));
    git
}
