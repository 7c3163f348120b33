//! A log and what its manifest says of it, in place of `storage::Log`. It starts at offset 0.

use replication::{EpochHistory, LogExtent};
use storage::IntegrityState;
use types::{LeaderEpoch, Offset};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Condition {
    Intact,
    Lost,
    /// Lost, and to become a gap unless a repair finds it.
    Accepted,
    Gap,
}

/// One offset of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Entry {
    /// The number of the write. Only the properties read it.
    pub(super) record: usize,
    pub(super) epoch: LeaderEpoch,
    pub(super) condition: Condition,
}

impl Entry {
    pub(super) const fn is_missing(&self) -> bool {
        matches!(self.condition, Condition::Lost | Condition::Accepted)
    }
}

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Log {
    pub(super) entries: Vec<Entry>,
    /// The epoch that begins at the log's end.
    pub(super) empty_epoch: Option<LeaderEpoch>,
    pub(super) accepted_loss_epoch: Option<LeaderEpoch>,
    pub(super) are_producers_unknown: bool,
    pub(super) is_end_unknown: bool,
}

impl Log {
    pub(super) fn end(&self) -> Offset {
        self.entries.len().try_into().unwrap()
    }

    /// The entries below the offset, and the others.
    pub(super) fn split(&self, offset: Offset) -> (&[Entry], &[Entry]) {
        (self.entries).split_at(offset.min(self.end()).try_into().unwrap())
    }

    pub(super) fn epochs(&self) -> Vec<(LeaderEpoch, Offset)> {
        let epochs = self.entries.iter().map(|entry| entry.epoch);
        let mut epochs: Vec<_> = epochs.chain(self.empty_epoch).zip(0..).collect();
        epochs.dedup_by_key(|(epoch, _)| *epoch);
        epochs
    }

    pub(super) fn extent(&self) -> LogExtent {
        let last = self.entries.last().map(|entry| entry.epoch);
        LogExtent {
            log_start_offset: 0,
            log_end_offset: self.end(),
            last_epoch: self.empty_epoch.or(last).unwrap_or(LeaderEpoch::NONE),
        }
    }

    pub(super) fn lacks_records(&self) -> bool {
        self.entries.iter().any(Entry::is_missing)
    }

    pub(super) fn state(&self) -> IntegrityState {
        match (self.is_end_unknown, self.lacks_records()) {
            (true, _) => IntegrityState::EndUnknown,
            (false, true) if self.are_producers_unknown => IntegrityState::ProducersUnknown,
            (false, true) => IntegrityState::Damaged,
            (false, false) => IntegrityState::Complete,
        }
    }

    pub(super) fn append(&mut self, entry: Entry) {
        self.entries.push(entry);
        self.empty_epoch = None;
    }

    pub(super) fn truncate(&mut self, offset: Offset) {
        self.entries.truncate(offset.try_into().unwrap());
        self.empty_epoch = None;
        self.are_producers_unknown &= self.lacks_records();
    }

    pub(super) fn accept_loss(&mut self, epoch: LeaderEpoch) {
        if self.accepted_loss_epoch < Some(epoch) {
            for entry in self.entries.iter_mut().filter(|entry| entry.is_missing()) {
                entry.condition = Condition::Accepted;
            }
            self.is_end_unknown = false;
        }
    }

    /// Copies each missing entry from a source that has its offset in the same epoch.
    pub(super) fn repair(&mut self, sources: &[&Self]) {
        let entries = self.entries.iter_mut().enumerate();
        for (index, entry) in entries.filter(|(_, entry)| entry.is_missing()) {
            let mut copies = sources.iter().filter_map(|log| log.entries.get(index));
            match copies.find(|copy| copy.epoch == entry.epoch && !copy.is_missing()) {
                Some(copy) => *entry = *copy,
                None if entry.condition == Condition::Accepted => entry.condition = Condition::Gap,
                None => {}
            }
        }
        self.are_producers_unknown &= self.lacks_records();
    }
}

impl EpochHistory for Log {
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        if epoch > self.extent().last_epoch {
            return (LeaderEpoch::NONE, -1);
        }
        let epochs = self.epochs();
        let (earlier, later) = epochs.split_at(epochs.partition_point(|it| it.0 <= epoch));
        (
            earlier.last().map_or(epoch, |it| it.0),
            later.first().map_or(self.end(), |it| it.1),
        )
    }
}
