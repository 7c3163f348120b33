//! Keeps a recovery from serving records again that were deleted while a replica was down.

use types::Offset;

use super::election::Candidate;
use super::{LogPosition, RecoveryBlocker};

/// The log to elect instead of `best`, in a recovery that loses no acknowledged record.
///
/// A start offset is never raised on the word of another replica, because a wrong one would delete intact records.
///
/// # Errors
/// Every log that may lead has missed a deletion.
pub(super) fn without_deleted_records<'a>(
    intact: &[Candidate<'a>],
    required: Option<&Candidate<'_>>,
    best: &'a LogPosition,
) -> Result<&'a LogPosition, RecoveryBlocker> {
    // After a power cut, the last complete replica knows every acknowledged deletion. After a restore, any broker may.
    let is_required = |found: &&Candidate<'_>| required.is_some_and(|it| it.broker == found.broker);
    let witnesses = intact
        .iter()
        .filter(|found| required.is_none() || is_required(found));
    let deleted_end = highest_start(witnesses);
    if highest_start(intact.iter().filter(|found| found.has_log(best))) >= deleted_end {
        return Ok(best);
    }
    // It has all acknowledged records, so the further ones of `best` are uncommitted, unless a high watermark disproves that.
    let complete = intact.iter().find(is_required).map(|found| found.log);
    complete
        .filter(|log| (intact.iter()).all(|found| found.log.high_watermark <= log.end))
        .ok_or(RecoveryBlocker::DeletionMissed(deleted_end))
}

fn highest_start<'a>(candidates: impl Iterator<Item = &'a Candidate<'a>>) -> Offset {
    candidates.map(|found| found.log.start).max().unwrap_or(0)
}
