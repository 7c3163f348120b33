//! Asks for confirmation before data is destroyed.

use std::io::{self, IsTerminal as _, Write as _};

use tokio_util::sync::CancellationToken;

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

/// Asks on the terminal. Without a terminal the command does nothing, and ends with an exit code of its own.
pub(crate) async fn confirm(what: &str, interrupt: &CancellationToken) -> Result {
    if !io::stdin().is_terminal() {
        let message = format!("{what}: not confirmed, nothing was done");
        return Err(CommandFailure::new(ExitReason::NotConfirmed, message)
            .hint("there is no terminal to ask for confirmation; to proceed, add --yes"));
    }
    write!(
        io::stderr().lock(),
        "{}? [y/N] ",
        crate::output::printable(what, &['\n'])
    )?;
    let Some(answer) = typed_line(interrupt).await? else {
        note("");
        return Err(CommandFailure::new(
            ExitReason::Interrupted,
            "interrupted, nothing was done",
        ));
    };
    match is_yes(&answer, &language()) {
        true => Ok(()),
        false => Err(CommandFailure::new(
            ExitReason::NotConfirmed,
            "not confirmed, nothing was done",
        )),
    }
}

/// Whether the answer means yes. In a Spanish locale `s` does, too.
fn is_yes(answer: &str, language: &str) -> bool {
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" | "si" | "sí" => true,
        "s" => language.starts_with("es"),
        _ => false,
    }
}

/// The locale of messages from the environment: `es_ES.UTF-8`.
fn language() -> String {
    let set = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let found = ["LC_ALL", "LC_MESSAGES", "LANG"].into_iter().find_map(set);
    found.unwrap_or_default()
}

/// The next line of standard input, empty at its end; `None` if Ctrl-C comes first. A blocking read cannot be
/// cancelled, so it runs on a thread that is left behind.
pub(crate) async fn typed_line(interrupt: &CancellationToken) -> Result<Option<String>> {
    let read = tokio::task::spawn_blocking(|| {
        let mut line = String::new();
        io::stdin().read_line(&mut line).map(|_count| line)
    });
    tokio::select! {
        biased;
        () = interrupt.cancelled() => Ok(None),
        read = read => match read {
            Ok(line) => Ok(Some(line?)),
            Err(error) => Err(CommandFailure::failed(error.to_string())),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_agree_in_their_own_language() {
        for (answer, language, agrees) in [
            ("y\n", "C", true),
            ("Sí\n", "C", true),
            ("s\n", "es_MX.UTF-8", true),
            ("s\n", "en_US.UTF-8", false),
            ("\n", "es_ES", false),
            ("no\n", "es_ES", false),
        ] {
            assert_eq!(is_yes(answer, language), agrees, "{answer:?} {language}");
        }
    }
}
