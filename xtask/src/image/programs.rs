//! Copies programs of this machine into a layer, with the shared libraries that they load.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::layout::{Entry, Layer};
use super::read;
use crate::run::{Failure, Result, output};

/// Where the libraries go. The image's `LD_LIBRARY_PATH` names it.
pub(super) const LIBRARIES: &str = "/usr/lib";
const GIT_HINT: &str = "install git and an OpenSSH client, or pass --no-git";

/// Adds a program as `destination` and returns its architecture.
pub(crate) fn add(layer: &mut Layer, destination: &str, program: &Path) -> Result<&'static str> {
    let content = read(program)?;
    let (architecture, is_dynamic) = inspect(&content).ok_or_else(|| {
        Failure::Message(format!(
            "{} is not a Linux executable for amd64 or arm64",
            program.display()
        ))
    })?;
    layer.add(destination, Entry::File(0o755, content));
    if is_dynamic {
        let listing = output(Command::new("ldd").arg(program), "")?;
        for (destination, library) in libraries(&listing)? {
            layer.add(&destination, Entry::File(0o755, read(library)?));
        }
    }
    Ok(architecture)
}

/// What the draft controller runs, and its architecture: `git` with its transports, and the shell that starts `ssh`.
pub(super) fn git() -> Result<(Layer, &'static str)> {
    let mut layer = Layer::default();
    let helpers = output(Command::new("git").arg("--exec-path"), GIT_HINT)?;
    let http = Path::new(helpers.trim_end()).join("git-remote-http");
    add(&mut layer, "/usr/bin/git-remote-http", &http)?;
    add(&mut layer, "/usr/bin/ssh", &find("ssh")?)?;
    add(&mut layer, "/bin/sh", Path::new("/bin/sh"))?;
    layer.add("/usr/bin/git-remote-https", Entry::Link("git-remote-http"));
    layer.add("/usr/bin/git-upload-pack", Entry::Link("git"));
    layer.add("/usr/bin/git-receive-pack", Entry::Link("git"));
    let architecture = add(&mut layer, "/usr/bin/git", &find("git")?)?;
    Ok((layer, architecture))
}

fn find(program: &str) -> Result<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default())
        .map(|directory| directory.join(program))
        .find(|path| path.is_file())
        .ok_or_else(|| Failure::Message(format!("{program} is not on PATH; {GIT_HINT}")))
}

/// Reads what `ldd` prints: each library's path in the image and on this machine. The loader keeps its path.
fn libraries(listing: &str) -> Result<Vec<(String, &Path)>> {
    let mut found = Vec::new();
    for line in listing.lines().map(str::trim) {
        let line = line.rsplit_once(" (0x").map_or(line, |(line, _)| line);
        match line.split_once(" => ").unwrap_or((line, line)) {
            (name, "not found") => {
                return Err(Failure::Message(format!("the library {name} is missing")));
            }
            // The kernel provides it.
            (_, path) if !path.starts_with('/') => {}
            (name, path) if name.starts_with('/') => found.push((name.to_owned(), Path::new(path))),
            (name, path) => found.push((format!("{LIBRARIES}/{name}"), Path::new(path))),
        }
    }
    Ok(found)
}

/// Reads a little-endian ELF64 header: the architecture, and whether the program needs a dynamic loader.
fn inspect(elf: &[u8]) -> Option<(&'static str, bool)> {
    const PT_INTERP: usize = 3;
    let number = |at: usize, length: usize| {
        let bytes = elf.get(at..)?.get(..length)?.iter();
        Some(bytes.rfold(0, |sum, byte| sum << 8 | usize::from(*byte)))
    };
    elf.strip_prefix(b"\x7fELF\x02\x01")?;
    let (table, entry_size, entries) = (number(32, 8)?, number(54, 2)?, number(56, 2)?);
    let mut is_dynamic = false;
    for index in 0..entries {
        is_dynamic |= number(table.checked_add(index * entry_size)?, 4)? == PT_INTERP;
    }
    match number(18, 2)? {
        62 => Some(("amd64", is_dynamic)),
        183 => Some(("arm64", is_dynamic)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_share_a_directory_and_the_loader_keeps_its_path() {
        let listing = "\tlinux-vdso.so.1 (0x1)\n\tlibc.so.6 => /opt/lib/libc.so.6 (0x2)\n\t/lib64/ld.so.2 (0x3)\n";
        let expected = [
            ("/usr/lib/libc.so.6", "/opt/lib/libc.so.6"),
            ("/lib64/ld.so.2", "/lib64/ld.so.2"),
        ];
        assert_eq!(
            libraries(listing).unwrap(),
            expected.map(|(inside, outside)| (inside.to_owned(), Path::new(outside)))
        );
        let error = libraries("\tlibz.so.1 => not found\n").unwrap_err();
        assert!(error.to_string().contains("libz.so.1"));
    }

    #[test]
    fn refuses_a_file_that_is_not_a_program() {
        let error = add(&mut Layer::default(), "/x", Path::new("/etc/passwd")).unwrap_err();
        assert!(error.to_string().contains("not a Linux executable"));
    }
}
