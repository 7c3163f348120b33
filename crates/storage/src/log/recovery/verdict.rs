//! What a start does with invalid bytes beyond the synced end. Below it, any difference from the manifest is damage.

use crate::log::LastShutdown;

/// Where a log's files are not as expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RecoveryFinding {
    /// In a closed segment or between two segments.
    ClosedSegment,
    /// The last segment ends within a batch.
    IncompleteBatch,
    /// The last segment has anything else that does not continue the log.
    InvalidBatch,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RecoveryVerdict {
    /// The write was interrupted or lost, so the log ends here.
    Truncate,
    /// The files stay, and their offsets count as missing.
    MarkDamaged,
    /// The rest is kept as a stray, and the log's end is unknown.
    SetAside,
}

pub(super) const fn verdict(finding: RecoveryFinding, shutdown: LastShutdown) -> RecoveryVerdict {
    use LastShutdown::{Clean, FailedSync, Killed, PowerLoss, Unclean};
    use RecoveryFinding::{ClosedSegment, IncompleteBatch, InvalidBatch};
    use RecoveryVerdict::{MarkDamaged, SetAside, Truncate};
    #[expect(clippy::match_same_arms, reason = "each row is a case of its own")]
    match (finding, shutdown) {
        (ClosedSegment, Clean | Killed | Unclean) => MarkDamaged,
        (ClosedSegment, PowerLoss | FailedSync) => Truncate,
        (IncompleteBatch, _) => Truncate,
        (InvalidBatch, Clean | Killed) => SetAside,
        // The controller learns that unsynced records may be lost.
        (InvalidBatch, Unclean | PowerLoss | FailedSync) => Truncate,
    }
}
