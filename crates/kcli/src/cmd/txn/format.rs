//! Formats states and failures for `kcli txn`.

use client::Error;
pub(super) use inspect::transactions::{ONGOING, is_open};
use types::ErrorCode;

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, FieldValue, fact, note, note_hints};

/// States as Kafka writes them. Those from `Ongoing` on hold `read_committed` consumers back.
pub(super) const STATES: &[&str] = &[
    "Empty",
    "CompleteCommit",
    "CompleteAbort",
    ONGOING,
    "PrepareCommit",
    "PrepareAbort",
    "PrepareEpochFence",
];

/// A state, in yellow while the transaction is open.
pub(super) fn state_fact(state: &str) -> FieldValue {
    match is_open(state) {
        true => fact(state).toned(ColorTone::Warn),
        false => fact(state),
    }
}

/// The failure for an id that cannot be described.
pub(super) fn explain(error: Error) -> CommandFailure {
    let is_unknown = error.code() == Some(ErrorCode::TransactionalIdNotFound);
    CommandFailure::from(error).hint_if(is_unknown.then(|| "see `kcli txn list`".to_owned()))
}

/// Tells what is missing in an output that was printed all the same.
pub(super) fn tell_missing(failures: impl IntoIterator<Item = CommandFailure>) -> Result {
    let mut exit = None;
    for failure in failures {
        note(&format!("error: {}", failure.message));
        note_hints(&failure);
        exit = Some(match exit {
            Some(earlier) if earlier != failure.exit => ExitReason::Failed,
            _ => failure.exit,
        });
    }
    exit.map_or(Ok(()), |exit| Err(CommandFailure::reported(exit)))
}
