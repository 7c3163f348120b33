//! Checks an elected replica's log against the bucket. The bucket has only committed records, so it wins.

use metadata::{TieredState, TieringMode};
use types::{LeaderEpoch, Offset};

/// The log of a replica that is about to lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectedLog {
    /// The log end offset.
    pub end_offset: Offset,
    /// The base offset and leader epoch of the first batch that reaches the tiered end. `None` if there is none, or if
    /// the log starts at or after the tiered end.
    pub border_batch: Option<(Offset, LeaderEpoch)>,
    /// The first offset of the oldest transaction that has no marker in the log.
    pub open_transaction: Option<Offset>,
}

/// What a replica must do before it may lead. This follows an unclean election, a power cut or a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogRepair {
    /// Drop the log, and start at the tiered end with the producers of the last remote segment.
    StartAtTieredEnd,
    /// Drop the log, and download the copy.
    Download,
    /// Write the lost markers of the transactions that began below the tiered end, with the outcomes that the bucket has.
    EndTransactions,
}

/// The next repair; `None` if the log continues the bucket's history.
#[must_use]
pub fn log_repair(state: &TieredState, log: &ElectedLog) -> Option<LogRepair> {
    let diverges = log.border_batch.is_some_and(|(base_offset, epoch)| {
        // If compaction has removed the batch at the border, the next one may have a later epoch.
        let is_at_border = base_offset < state.end_offset;
        state.last_epoch.is_known()
            && (epoch < state.last_epoch || (is_at_border && epoch > state.last_epoch))
    });
    if log.end_offset < state.end_offset || diverges {
        return match state.mode {
            TieringMode::Disabled => None,
            TieringMode::Copied if !state.is_empty() => Some(LogRepair::Download),
            TieringMode::Copied | TieringMode::Tiered => Some(LogRepair::StartAtTieredEnd),
        };
    }
    // Followers of a copied partition start without producers. So the uploader may not have known a transaction that
    // began in deleted records, and that transaction may still be running.
    let known_from = if state.mode == TieringMode::Copied {
        state.start_offset
    } else {
        0
    };
    let lacks_marker = log
        .open_transaction
        .is_some_and(|first| (known_from..state.end_offset).contains(&first));
    (lacks_marker && !state.is_empty()).then_some(LogRepair::EndTransactions)
}
