//! Decides when reading ends, and prints notices while no records arrive. Used with and without a
//! group.

use std::time::Duration;

use client::Error;

use super::printer::RecordPrinter;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

pub(super) const POLL_WAIT: Duration = Duration::from_secs(1);
/// How long joining a group may take, whatever `--timeout` says about records.
pub(super) const JOIN_WITHIN: Duration = Duration::from_secs(60);
/// A connection problem is reported after this time.
const NOTICE_DELAY: Duration = Duration::from_secs(3);

/// Why the loop ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConsumeEndReason {
    Done,
    Interrupted,
}

/// Prints the number of events, and turns the outcome into an exit code.
pub(super) fn conclude(
    outcome: Result<ConsumeEndReason>,
    finished: Result,
    printer: &RecordPrinter,
    context: &CommandContext,
) -> Result {
    if !context.is_quiet {
        let count = printer.printed_count();
        note(&format!("Processed a total of {count} messages"));
    }
    let end = outcome?;
    finished?;
    match end {
        ConsumeEndReason::Done => Ok(()),
        ConsumeEndReason::Interrupted => Err(CommandFailure::reported(ExitReason::Interrupted)),
    }
}

/// Reports a lasting connection problem, and its end: the consumer itself retries for ever without a word.
pub(super) fn warn_about_trouble(
    trouble: Option<(Duration, &Error)>,
    is_told: &mut bool,
    context: &CommandContext,
) {
    match trouble {
        Some((age, error)) if age >= NOTICE_DELAY && !*is_told => {
            *is_told = true;
            context.remark(&format!("still trying: {error}"));
        }
        None if std::mem::take(is_told) => context.remark("connected again"),
        _ => {}
    }
}
