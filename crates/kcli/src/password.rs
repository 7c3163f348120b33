//! Passwords that are typed: on the terminal itself, as standard input may be a file, and without being shown.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};
use tokio_util::sync::CancellationToken;

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

/// Asks for it. `None` without a terminal, and if nothing is typed.
pub(crate) async fn ask(what: &str, interrupt: &CancellationToken) -> Result<Option<String>> {
    let Some(mut terminal) = terminal() else {
        return Ok(None);
    };
    let silent = Silent::new(terminal.try_clone()?)?;
    write!(terminal, "{what}: ")?;
    // A blocking read cannot be cancelled, so it runs on a thread that is left behind.
    let mut reader = BufReader::new(terminal.try_clone()?);
    let reading = tokio::task::spawn_blocking(move || {
        let mut line = String::new();
        reader.read_line(&mut line).map(|_count| line)
    });
    let typed = tokio::select! {
        biased;
        () = interrupt.cancelled() => None,
        read = reading => Some(read),
    };
    drop(silent);
    writeln!(terminal)?;
    match typed {
        None => Err(CommandFailure::new(
            ExitReason::Interrupted,
            "interrupted, nothing was done",
        )),
        Some(Err(error)) => Err(CommandFailure::failed(error.to_string())),
        Some(Ok(line)) => {
            let line = line?;
            let password = line.trim_end_matches(['\r', '\n']);
            Ok((!password.is_empty()).then(|| password.to_owned()))
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "it is no file on a disk")]
fn terminal() -> Option<File> {
    let opened = File::options().read(true).write(true).open("/dev/tty");
    opened.ok()
}

/// A terminal that does not show what is typed, until this is dropped.
struct Silent {
    terminal: File,
    before: Termios,
}

impl Silent {
    fn new(terminal: File) -> Result<Self> {
        let before = tcgetattr(&terminal).map_err(std::io::Error::from)?;
        let mut modes = before.clone();
        modes.local_modes.remove(LocalModes::ECHO);
        tcsetattr(&terminal, OptionalActions::Flush, &modes).map_err(std::io::Error::from)?;
        Ok(Self { terminal, before })
    }
}

impl Drop for Silent {
    fn drop(&mut self) {
        let restored = tcsetattr(&self.terminal, OptionalActions::Now, &self.before);
        if restored.is_err() {
            note("note: terminal echo may still be off; `stty echo` restores it");
        }
    }
}
