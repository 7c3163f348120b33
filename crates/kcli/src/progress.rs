//! A line on standard error that says what long work is doing.

use std::cell::RefCell;
use std::io::IsTerminal as _;
use std::time::Duration;

use indicatif::ProgressBar;
use tokio::time::Instant;

use crate::context::CommandContext;
use crate::output::note;

/// Without a terminal, a line that differs from the last one in its numbers is printed this often.
const PRINT_EVERY: Duration = Duration::from_secs(5);

/// A progress line. On a terminal it is updated in place and removed at the end; elsewhere each
/// change is printed as a new line.
#[derive(Debug)]
pub(crate) struct ProgressLine {
    spinner: Option<ProgressBar>,
    is_quiet: bool,
    printed: RefCell<(Instant, String)>,
}

impl ProgressLine {
    pub(crate) fn new(context: &CommandContext) -> Self {
        let is_shown = !context.is_quiet && std::io::stderr().is_terminal();
        Self {
            spinner: is_shown.then(ProgressBar::new_spinner),
            is_quiet: context.is_quiet,
            printed: RefCell::new((Instant::now(), String::new())),
        }
    }

    /// Hides the line while other text is printed.
    pub(crate) fn suspend(&self, print: impl FnOnce()) {
        match &self.spinner {
            Some(spinner) => spinner.suspend(print),
            None => print(),
        }
    }

    pub(crate) fn show(&self, text: &str) {
        if let Some(spinner) = &self.spinner {
            return spinner.set_message(crate::output::printable(text, &[]).into_owned());
        }
        let mut printed = self.printed.borrow_mut();
        let words = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
        let is_due = printed.0.elapsed() >= PRINT_EVERY || words(text) != words(&printed.1);
        if is_due && printed.1 != text && !self.is_quiet {
            note(text);
            *printed = (Instant::now(), text.to_owned());
        }
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if let Some(spinner) = &self.spinner {
            spinner.finish_and_clear();
        }
    }
}
