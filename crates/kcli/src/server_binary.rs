//! Finds and runs the server's binary.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::{CommandFailure, Result};

const NAME: &str = "raudal";

/// The binary given with `--raudal`, else the one beside kcli, else the first on the PATH.
pub(crate) fn find(asked: Option<&Path>) -> Result<PathBuf> {
    if let Some(path) = asked {
        return match path.is_file() {
            true => Ok(std::path::absolute(path)?),
            false => Err(CommandFailure::usage(format!(
                "--raudal {}: no such file",
                path.display()
            ))),
        };
    }
    let own = std::env::current_exe().ok();
    let beside = own
        .as_deref()
        .and_then(|own| Some(own.parent()?.join(NAME)));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let of_path = std::env::split_paths(&path).map(|dir| dir.join(NAME));
    let mut places = beside.into_iter().chain(of_path);
    let found = places.find(|place| place.is_file());
    found.ok_or_else(|| {
        CommandFailure::failed("cannot find the server binary, raudal, next to kcli or on the PATH")
            .hint(remedy(own.as_deref()))
            .hint("give its path with --raudal FILE")
    })
}

/// How to get the server in the way in which this kcli came.
fn remedy(kcli: Option<&Path>) -> &'static str {
    let mut folders = kcli.into_iter().flat_map(Path::ancestors);
    match folders.any(|folder| folder.join("crates/raudal").is_dir()) {
        true => "`make quick` builds it",
        false => {
            "the packages install it with kcli; with `cargo install`, list `raudal` as well as \
             `kcli`"
        }
    }
}

/// Puts the server in the place of this process, so that signals and exit codes are its own.
pub(crate) fn become_server(words: &[OsString]) -> Result {
    let mut command = Command::new(program()?);
    command.args(words);
    exec(command)
}

pub(crate) fn exec(mut command: Command) -> Result {
    let error = command.exec();
    Err(CommandFailure::failed(error.to_string()).at(&command.get_program().display()))
}

/// The server's program.
pub(crate) fn program() -> Result<PathBuf> {
    find(None).map_err(|failure| CommandFailure {
        hints: vec!["install the package raudal, or put the program on the PATH".to_owned()],
        ..failure
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_kcli_that_was_built_in_a_checkout_speaks_of_make() {
        let folder = tempfile::tempdir().expect("a folder");
        let kcli = folder.path().join("target/quick/kcli");
        assert!(!remedy(Some(&kcli)).contains("make"));
        assert!(!remedy(None).contains("make"));
        std::fs::create_dir_all(folder.path().join("crates/raudal")).expect("a checkout");
        assert!(remedy(Some(&kcli)).contains("make quick"));
    }
}
