//! The offsets at which leader epochs begin. Replicas compare them to find the offset where their logs diverge
//! (KIP-101, KIP-279).
//!
//! ```text
//! epoch       0         2       5
//! start       0         25      31
//! offsets     0 … 24    25 … 30 31 … log end
//! ```
//!
//! Epochs and start offsets both strictly increase. This module touches no files: [`Log`](crate::Log) writes the
//! checkpoint.

use std::sync::Arc;

use protocol::records::BatchHeader;
use types::{LeaderEpoch, Offset};

/// The end offset returned for an unknown epoch.
pub(crate) const NO_OFFSET: Offset = -1;

/// The leader epochs of a log, with the start offset of each.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LeaderEpochCache {
    /// Shared with readers.
    #[expect(
        clippy::rc_buffer,
        reason = "it grows in place while no reader shares it"
    )]
    entries: Arc<Vec<(LeaderEpoch, Offset)>>,
}

impl LeaderEpochCache {
    /// Checks entries that were read from a file. `None` if they do not strictly increase.
    pub(crate) fn from_entries(entries: Vec<(LeaderEpoch, Offset)>) -> Option<Self> {
        let grows = entries.windows(2).all(|pair| match pair {
            [a, b] => a.0 < b.0 && a.1 < b.1,
            _ => true,
        });
        grows.then_some(Self {
            entries: Arc::new(entries),
        })
    }

    pub(crate) fn entries(&self) -> &[(LeaderEpoch, Offset)] {
        &self.entries
    }

    pub(crate) fn latest(&self) -> LeaderEpoch {
        self.entries
            .last()
            .map_or(LeaderEpoch::NONE, |(epoch, _)| *epoch)
    }

    /// Adds `epoch`, which starts at `start`. Removes entries that contradict it: later epochs, and epochs that start
    /// at `start` or later, which have no records. Returns whether anything changed.
    pub(crate) fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        if let Some(&(latest, latest_start)) = self.entries.last()
            && latest == epoch
            && latest_start <= start
        {
            return false;
        }
        let entries = Arc::make_mut(&mut self.entries);
        entries.retain(|&(e, s)| e < epoch && s < start);
        entries.push((epoch, start));
        true
    }

    /// Removes epochs that start at or after `end`. Call it even if the log does not get shorter: elections without a
    /// write leave epochs without records at its end (KAFKA-10706). Returns whether anything changed.
    pub(crate) fn truncate_end(&mut self, end: Offset) -> bool {
        let before = self.entries.len();
        Arc::make_mut(&mut self.entries).retain(|&(_, start)| start < end);
        self.entries.len() != before
    }

    /// Removes epochs that end at or below `log_start`; the epoch that contains `log_start` begins there afterwards.
    /// Returns whether anything changed.
    pub(crate) fn truncate_start(&mut self, log_start: Offset) -> bool {
        let gone = self
            .entries
            .partition_point(|&(_, start)| start <= log_start);
        let Some(containing) = gone.checked_sub(1) else {
            return false;
        };
        let entries = Arc::make_mut(&mut self.entries);
        entries.drain(..containing);
        let Some(first) = entries.first_mut() else {
            return false;
        };
        let changed = containing > 0 || first.1 != log_start;
        first.1 = log_start;
        changed
    }

    /// The epoch of the record at `offset`.
    pub(crate) fn at(&self, offset: Offset) -> LeaderEpoch {
        let after = self.entries.partition_point(|&(_, start)| start <= offset);
        let entry = after.checked_sub(1).and_then(|i| self.entries.get(i));
        entry.map_or(LeaderEpoch::NONE, |(epoch, _)| *epoch)
    }

    /// Whether the batch claims another epoch than that of its offsets. No checksum covers it. Batches that were converted from the
    /// formats v0 and v1 have none.
    pub(crate) fn contradicts(&self, header: &BatchHeader) -> bool {
        let (found, expected) = (header.partition_leader_epoch, self.at(header.last_offset()));
        found != LeaderEpoch::NONE && expected.is_known() && found != expected
    }

    /// The largest known epoch up to `epoch`, with its end offset (exclusive). If `epoch` is older than all known ones,
    /// returns `epoch` itself with the start of the first known one. If it is newer than all, returns `NONE`.
    pub(crate) fn end_offset_for(
        &self,
        epoch: LeaderEpoch,
        log_end_offset: Offset,
    ) -> (LeaderEpoch, Offset) {
        if !epoch.is_known() || epoch > self.latest() {
            return (LeaderEpoch::NONE, NO_OFFSET);
        }
        let after = self.entries.partition_point(|&(e, _)| e <= epoch);
        let end = self
            .entries
            .get(after)
            .map_or(log_end_offset, |&(_, start)| start);
        let floor = after.checked_sub(1).and_then(|i| self.entries.get(i));
        (floor.map_or(epoch, |&(e, _)| e), end)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn epochs(entries: &[(i32, i64)]) -> LeaderEpochCache {
        let entries = entries.iter().map(|&(e, s)| (LeaderEpoch(e), s));
        LeaderEpochCache::from_entries(entries.collect()).expect("entries grow")
    }

    fn end(epochs: &LeaderEpochCache, epoch: i32) -> (i32, i64) {
        let (found, end) = epochs.end_offset_for(LeaderEpoch(epoch), 40);
        (found.0, end)
    }

    #[test]
    fn an_epoch_ends_where_the_next_begins() {
        let epochs = epochs(&[(1, 5), (2, 25), (5, 31)]);
        assert_eq!(end(&epochs, 5), (5, 40));
        assert_eq!(end(&epochs, 2), (2, 31));
        assert_eq!(end(&epochs, 4), (2, 31));
        assert_eq!(end(&epochs, 0), (0, 5));
        assert_eq!(end(&epochs, 6), (-1, -1));
        assert_eq!(end(&epochs, -1), (-1, -1));
        assert_eq!(end(&LeaderEpochCache::default(), 0), (-1, -1));
    }

    #[test]
    fn truncation_removes_empty_epochs_at_the_end_without_removing_records() {
        let mut epochs = epochs(&[(0, 0), (1, 10), (2, 20)]);
        assert!(epochs.truncate_end(20));
        assert_eq!(epochs.latest(), LeaderEpoch(1));
        assert!(!epochs.truncate_end(20));
    }

    #[test]
    fn the_epoch_that_contains_the_log_start_begins_there() {
        let mut cache = epochs(&[(0, 0), (1, 10), (2, 20)]);
        assert!(cache.truncate_start(15));
        assert_eq!(cache, epochs(&[(1, 15), (2, 20)]));
        assert!(!cache.truncate_start(15));
        assert!(!cache.truncate_start(3));
        assert!(cache.truncate_start(20));
        assert_eq!(cache, epochs(&[(2, 20)]));
    }

    #[test]
    fn two_elections_without_a_write_leave_the_later_epoch() {
        let mut cache = epochs(&[(0, 0)]);
        assert!(cache.assign(LeaderEpoch(3), 10));
        assert!(cache.assign(LeaderEpoch(4), 10));
        assert!(!cache.assign(LeaderEpoch(4), 12));
        assert_eq!(cache, epochs(&[(0, 0), (4, 10)]));
    }

    #[test]
    fn entries_that_do_not_grow_are_refused() {
        for pair in [[(1, 5), (1, 6)], [(1, 5), (2, 5)], [(2, 5), (1, 6)]] {
            let entries = pair.map(|(e, s)| (LeaderEpoch(e), s)).to_vec();
            assert_eq!(LeaderEpochCache::from_entries(entries), None);
        }
    }

    fn offset_of(count: usize) -> Offset {
        Offset::try_from(count).expect("a small count")
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(256))]

        /// Compares with a list that has the epoch of every single offset.
        #[test]
        fn agrees_with_a_list_of_every_offsets_epoch(
            steps in prop::collection::vec((0..3i32, 0..4usize, 0..6usize), 1..20)
        ) {
            let mut cache = LeaderEpochCache::default();
            let mut model: Vec<i32> = Vec::new();
            let mut epoch = 0;
            for (bump, records, cut) in steps {
                epoch += bump;
                cache.assign(LeaderEpoch(epoch), offset_of(model.len()));
                model.extend(std::iter::repeat_n(epoch, records));
                let keep = model.len().saturating_sub(cut);
                model.truncate(keep);
                cache.truncate_end(offset_of(keep));
                for (offset, &epoch) in model.iter().enumerate() {
                    prop_assert_eq!(cache.at(offset_of(offset)).0, epoch);
                }
                for asked in 0..=epoch {
                    let expected = model.iter().rposition(|&e| e <= asked).map(|i| offset_of(i) + 1);
                    let (found, end) = cache.end_offset_for(LeaderEpoch(asked), offset_of(keep));
                    if let Some(expected) = expected && found.is_known() {
                        prop_assert_eq!(end, expected);
                    }
                }
                prop_assert!(LeaderEpochCache::from_entries(cache.entries().to_vec()).is_some());
            }
        }
    }
}
