//! The platform on an embedded cluster. It needs no other program and no network.
#![cfg(test)]

use std::process::Command;

#[test]
fn the_recipe_is_built_installed_and_removed_with_the_own_backend() {
    let done = Command::new(env!("CARGO_BIN_EXE_nimbus"))
        .args(["test", "recipes/hello", "-o", "json"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    let (report, messages) = (
        String::from_utf8_lossy(&done.stdout),
        String::from_utf8_lossy(&done.stderr),
    );
    assert!(done.status.success(), "{report}{messages}");
    assert!(report.contains(r#""step": "install""#), "{report}");
}
