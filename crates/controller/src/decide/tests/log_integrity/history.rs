//! What has happened to each record. No broker knows this; the properties are judged by it.

use types::Offset;

use super::log::{Condition, Entry, Log};

/// What a step has done: a rule of the protocol, or a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Event {
    RefusedTruncation,
    HandedOver,
    HandedOverAfterAcceptance,
    KeptStray { is_accepted: bool },
    Skipped,
    KeptLeader,
    FoundRevertedDisk,
    Recovered,
    Violated(Violation),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Violation {
    DeletedRecord,
    NeedlessStray,
    ReusedOffset,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Fate {
    Written,
    Committed,
    /// It is committed, and a replica has lost it without a trace.
    Vanished,
    /// It has vanished, and a follower has shown it to a leader that lacks it. No broker was killed since.
    Revealed,
    /// Its loss was accepted, or its offset was committed again before it was revealed.
    GivenUp,
}

/// The offset and the fate of each record.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct History(Vec<(Offset, Fate)>);

impl History {
    /// Returns the number of the new record.
    pub(super) fn on_write(&mut self, offset: Offset) -> usize {
        self.0.push((offset, Fate::Written));
        self.0.len() - 1
    }

    fn change(&mut self, record: usize, from: Fate, to: Fate) {
        if self.0[record].1 == from {
            self.0[record].1 = to;
        }
    }

    /// These entries are below the leader's high watermark.
    pub(super) fn on_commit(&mut self, entries: &[Entry]) -> Result<(), Violation> {
        for (record, (offset, fate)) in self.0.iter_mut().enumerate() {
            let Some(entry) = entries.get(usize::try_from(*offset).unwrap()) else {
                continue;
            };
            match (entry.record == record, *fate) {
                (true, Fate::Written) => *fate = Fate::Committed,
                (false, Fate::Vanished) => *fate = Fate::GivenUp,
                (false, Fate::Committed | Fate::Revealed) => return Err(Violation::ReusedOffset),
                _ => {}
            }
        }
        Ok(())
    }

    pub(super) fn on_unseen_loss(&mut self, entry: Entry) {
        self.change(entry.record, Fate::Committed, Fate::Vanished);
    }

    pub(super) fn on_handshake(&mut self, leader: &Log, follower: &Log) {
        for entry in &follower.entries {
            if entry.condition == Condition::Intact && !has(leader, entry.record) {
                self.change(entry.record, Fate::Vanished, Fate::Revealed);
            }
        }
    }

    pub(super) fn on_kill(&mut self) {
        for record in 0..self.0.len() {
            self.change(record, Fate::Revealed, Fate::Vanished);
        }
    }

    /// Whatever the leader lacks is given up.
    pub(super) fn on_acceptance(&mut self, leader: &Log) {
        for (record, (_, fate)) in self.0.iter_mut().enumerate() {
            let is_intact = |it: &Entry| it.record == record && it.condition == Condition::Intact;
            if !leader.entries.iter().any(is_intact) {
                *fate = Fate::GivenUp;
            }
        }
    }

    /// A follower removes these entries, and knows that the first one `is_committed`.
    pub(super) fn check_truncation(
        &self,
        removed: &[Entry],
        is_committed: bool,
        has_stray: bool,
    ) -> Result<(), Violation> {
        let is_needed = |entry: &Entry| {
            entry.condition == Condition::Intact
                && !matches!(self.0[entry.record].1, Fate::Written | Fate::GivenUp)
        };
        match (has_stray, removed.iter().any(is_needed)) {
            (true, true) => Err(Violation::NeedlessStray),
            (false, true) => Err(Violation::DeletedRecord),
            (false, false) if is_committed => Err(Violation::DeletedRecord),
            _ => Ok(()),
        }
    }

    /// Whether the log has each committed record, or knows that it lacks it.
    pub(super) fn is_covered_by(&self, log: &Log) -> bool {
        let mut records = self.0.iter().enumerate();
        records.all(|(record, (_, fate))| *fate != Fate::Committed || has(log, record))
    }

    /// Whether the log lacks a committed record that it knows nothing of.
    pub(super) fn has_vanished_from(&self, log: &Log) -> bool {
        let mut records = self.0.iter().enumerate();
        records.any(|(record, (_, fate))| {
            matches!(fate, Fate::Vanished | Fate::Revealed) && !has(log, record)
        })
    }

    /// Whether the log has gaps only where a loss was accepted.
    pub(super) fn explains_gaps(&self, log: &Log) -> bool {
        let mut gaps = (log.entries.iter()).filter(|entry| entry.condition == Condition::Gap);
        gaps.all(|entry| self.0[entry.record].1 == Fate::GivenUp)
    }
}

fn has(log: &Log, record: usize) -> bool {
    log.entries.iter().any(|entry| entry.record == record)
}
