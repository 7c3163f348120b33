//! The extent of a log, and the comparison of two logs of one partition.

use types::{LeaderEpoch, Offset};

/// The extent of a replica's log, as a broker reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogPosition {
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The checkpointed high watermark. It may be outdated, and it exceeds `end` if the log has lost committed records.
    pub high_watermark: Offset,
    /// The newest leader epochs that have records, each with its first offset, in ascending order.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
}

impl LogPosition {
    /// Bounds the size of a report. Leaving out older epochs can only make a recovery wait.
    pub const EPOCHS_MAX: usize = 8;

    /// The position of a log with these leader epochs.
    ///
    /// Epochs without records are left out. A restart removes them from the log, so no decision may depend on them.
    #[must_use]
    pub fn new(
        start: Offset,
        end: Offset,
        high_watermark: Offset,
        epochs: &[(LeaderEpoch, Offset)],
    ) -> Self {
        let with_records = epochs.partition_point(|(_, first)| *first < end);
        let committed = epochs.partition_point(|(_, first)| *first < high_watermark.min(end));
        // `covers` needs no epoch before that of the last committed record.
        let from = committed
            .saturating_sub(1)
            .max(with_records.saturating_sub(Self::EPOCHS_MAX));
        Self {
            start,
            end,
            high_watermark,
            epochs: epochs.get(from..with_records).unwrap_or_default().to_vec(),
        }
    }

    /// The leader epoch of the last record; `None` if the log has no records, or all were deleted.
    #[must_use]
    pub fn last_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.last().map(|(epoch, _)| *epoch)
    }

    /// Whether this log has, or has deleted, every record of `other` that can have been committed.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        // An unclean election may have abandoned this log's history, high watermark included.
        let epochs = self.last_epoch().zip(other.last_epoch());
        if epochs.is_some_and(|(own, others)| own < others) {
            return false;
        }
        if other.end <= self.committed_end() {
            return true;
        }
        let Some(last) = other.last_epoch() else {
            return self.last_epoch().is_none() && self.end >= other.end;
        };
        // Epochs never decrease along the committed history, so records of an earlier epoch cannot be committed any more.
        let is_superseded = self.committed_epoch().is_some_and(|epoch| epoch > last);
        // Two logs with a record of the same epoch at the same offset are equal up to that record.
        is_superseded || self.end_of_epoch(last).is_some_and(|end| end >= other.end)
    }

    /// All records below this offset are known to be committed. Only committed records are ever deleted.
    pub(super) fn committed_end(&self) -> Offset {
        self.high_watermark.min(self.end).max(self.start)
    }

    /// The epoch of the last record that is known to be committed.
    fn committed_epoch(&self) -> Option<LeaderEpoch> {
        let mut newest_first = self.epochs.iter().rev();
        let found = newest_first.find(|(_, first)| *first < self.committed_end());
        found.map(|(epoch, _)| *epoch)
    }

    fn end_of_epoch(&self, epoch: LeaderEpoch) -> Option<Offset> {
        let mut from_epoch = self.epochs.iter().skip_while(|(own, _)| *own != epoch);
        from_epoch.next()?;
        Some(from_epoch.next().map_or(self.end, |(_, first)| *first))
    }
}
