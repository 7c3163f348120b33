//! What really happened to each record, and the invariants of share groups.

use std::collections::{BTreeMap, BTreeSet};

use types::Offset;

use super::plan::SharePlan;
use super::topic::{RecordId, TopicLog};
use crate::invariants::InvariantViolation;

/// The history of one state epoch. A reset of the offsets starts another.
#[derive(Debug, Default)]
struct StateHistory {
    /// The leader epoch and the start offset of each share partition that has delivered a record.
    starts: BTreeSet<(i32, Offset)>,
    /// The highest start offset that is known to be committed, and that no unclean election has passed.
    committed_start: Offset,
    /// The highest leader epoch in which each record was delivered.
    delivered: BTreeMap<RecordId, i32>,
    /// The lowest leader epoch in which an accept of each record was answered.
    answered: BTreeMap<RecordId, i32>,
    accepted: BTreeSet<RecordId>,
    /// The records that were rejected, or delivered for the last time.
    failed: BTreeSet<RecordId>,
    dead_letters: BTreeSet<RecordId>,
}

/// The leader epoch and the state epoch under which a share partition acts.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShareEpochs {
    pub(super) leader: i32,
    pub(super) state: i32,
}

#[derive(Debug, Default)]
pub(super) struct ShareLedger {
    histories: BTreeMap<i32, StateHistory>,
    pub(super) violation: Option<InvariantViolation>,
    pub(super) accept_count: u64,
}

impl ShareLedger {
    pub(super) fn violated(&mut self, invariant: &'static str, text: String) {
        self.violation
            .get_or_insert(InvariantViolation { invariant, text });
    }

    fn history(&mut self, epochs: ShareEpochs) -> &mut StateHistory {
        self.histories.entry(epochs.state).or_default()
    }

    /// `start` is the start offset with which the share partition was restored.
    pub(super) fn on_delivered(
        &mut self,
        epochs: ShareEpochs,
        start: Offset,
        record: RecordId,
        is_last: bool,
    ) {
        let history = self.history(epochs);
        history.starts.insert((epochs.leader, start));
        let highest = history.delivered.entry(record).or_insert(epochs.leader);
        *highest = epochs.leader.max(*highest);
        if is_last {
            history.failed.insert(record);
        }
        // A deposed leader cannot know what its successor has answered. In the product its lease ends that.
        if let Some(answered) = history
            .answered
            .get(&record)
            .copied()
            .filter(|epoch| *epoch <= epochs.leader)
        {
            let text = format!(
                "{record:?} was accepted in leader epoch {answered}, and is delivered in {epochs:?}"
            );
            self.violated("an accepted record is not delivered again", text);
        }
    }

    pub(super) fn on_accepted(&mut self, epochs: ShareEpochs, record: RecordId) {
        self.history(epochs).accepted.insert(record);
    }

    pub(super) fn on_rejected(&mut self, epochs: ShareEpochs, record: RecordId) {
        self.history(epochs).failed.insert(record);
    }

    pub(super) fn on_dead_letter(&mut self, epochs: ShareEpochs, record: RecordId) {
        self.history(epochs).dead_letters.insert(record);
    }

    pub(super) fn on_accept_answered(&mut self, epochs: ShareEpochs, record: RecordId) {
        self.accept_count += 1;
        let history = self.history(epochs);
        let lowest = history.answered.entry(record).or_insert(epochs.leader);
        *lowest = epochs.leader.min(*lowest);
        if let Some(later) = history
            .delivered
            .get(&record)
            .copied()
            .filter(|epoch| *epoch > epochs.leader)
        {
            let text = format!(
                "{record:?} is accepted in {epochs:?}, and was delivered in leader epoch {later}"
            );
            self.violated("an accepted record is not delivered again", text);
        }
    }

    pub(super) fn on_start_committed(&mut self, epochs: ShareEpochs, start: Offset) {
        let history = self.history(epochs);
        history.committed_start = history.committed_start.max(start);
    }

    pub(super) fn on_log_truncated(&mut self, end: Offset) {
        for history in self.histories.values_mut() {
            history.committed_start = history.committed_start.min(end);
        }
    }

    /// Checks the start offset that the current leader has read.
    pub(super) fn on_restored(&mut self, epochs: ShareEpochs, start: Offset) {
        let committed = self.history(epochs).committed_start;
        if start < committed {
            self.violated(
                "the start offset only rises",
                format!("{committed} was committed, and {start} is read"),
            );
        }
    }

    /// Checks, when the queue is drained, that no record was skipped.
    pub(super) fn check_complete(&mut self, epochs: ShareEpochs, log: &TopicLog, plan: &SharePlan) {
        let history = self.history(epochs);
        let is_owed = |(epoch, offset): &RecordId| {
            history
                .starts
                .iter()
                .any(|(leader_epoch, start)| offset >= start || epoch > leader_epoch)
        };
        let is_done = |record: &RecordId| {
            let discarded = if plan.config.dead_letters {
                &history.dead_letters
            } else {
                &history.failed
            };
            history.accepted.contains(record) || discarded.contains(record)
        };
        let records =
            (log.start..log.end).filter_map(|offset| log.record(offset, plan.read_committed));
        let mut visible = records.filter_map(|(record, is_visible)| is_visible.then_some(record));
        match visible.find(|record| is_owed(record) && !is_done(record)) {
            Some(record) if history.failed.contains(&record) => {
                self.violated(
                    "a dead letter comes before Archived",
                    format!("{record:?} has none"),
                );
            }
            Some(record) => self.violated(
                "every record is delivered",
                format!("{record:?} was skipped"),
            ),
            None => {}
        }
    }
}
