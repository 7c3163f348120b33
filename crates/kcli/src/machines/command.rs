//! Runs the commands that reach other machines, or asks the user to.

use std::os::unix::process::CommandExt as _;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::remote_command;
use crate::confirmation::typed_line;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

/// Runs a command to its end, and returns what it printed.
///
/// # Errors
/// It cannot be run, fails, or takes longer than `patience`. Then it goes on by itself.
pub(crate) async fn run(words: &[String], timeout: Duration) -> Result<String> {
    let output = output(words, timeout).await?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(CommandFailure::failed(format!(
        "{}: {}: {}",
        remote_command::shown(words),
        output.status,
        stderr.trim()
    )))
}

/// As [`run`], but leaves the exit status to the caller.
pub(super) async fn output(words: &[String], timeout: Duration) -> Result<Output> {
    let shown = remote_command::shown(words);
    let (program, rest) = words
        .split_first()
        .ok_or_else(|| CommandFailure::usage("the command is empty"))?;
    let mut command = Command::new(program);
    command
        .args(rest)
        .stdin(Stdio::null())
        // A Ctrl-C is for kcli, which may have to see this through.
        .process_group(0);
    let ran = tokio::task::spawn_blocking(move || command.output());
    let output = match tokio::time::timeout(timeout, ran).await {
        Err(_elapsed) => Err(format!(
            "the command did not finish within {} s",
            timeout.as_secs()
        )),
        Ok(Err(error)) => Err(error.to_string()),
        Ok(Ok(Err(error))) => Err(error.to_string()),
        Ok(Ok(Ok(output))) => Ok(output),
    };
    output.map_err(|why| CommandFailure::failed(format!("{shown}: {why}")))
}

/// Prints instructions and waits for Enter. `false` if Ctrl-C came instead.
pub(crate) async fn ask_person(what: &str, interrupt: &CancellationToken) -> Result<bool> {
    note(&format!("\n{what}\nthen press Enter here"));
    match typed_line(interrupt).await? {
        Some(line) if line.is_empty() => {
            let message = "Enter was not pressed";
            Err(CommandFailure::new(ExitReason::NotConfirmed, message))
        }
        answer => Ok(answer.is_some()),
    }
}
