//! Restoring a share partition, writing its changes, and dead letters.

use std::time::Duration;

use types::Offset;

use super::SharePartition;
use crate::key_order::KeyOrder;
use crate::ranges::{RangeEntry, RangeMap, RangeStatus, Span};
use crate::{
    DeadLetterCause, DeadLetterRange, DeliveryConfig, DeliveryCounters, RecordState, StateBatch,
    StateWrite, StoredShareState, WriteId,
};

/// The most records that one call of `take_dead_letters` returns.
const MAX_DEAD_LETTERS: i64 = 500;
/// The pause after dead letters could not be written.
const DEAD_LETTER_RETRY: Duration = Duration::from_secs(1);

/// What is committed, what is being written, and what has changed since.
#[derive(Debug, Default)]
pub(super) struct WriteProgress {
    committed: WriteId,
    /// The last write whose content is fixed. It is ahead of `committed` by one at most.
    issued: WriteId,
    /// The start offset of `issued`.
    start_offset: Offset,
    /// The offsets that have changed since `issued`.
    changed: Vec<Span>,
    /// The write that [`SharePartition::request_write`] has promised.
    requested: WriteId,
    /// The write that stores the first start offset. Nothing is delivered before it is committed.
    opens_at: WriteId,
    /// Under order by key, the offsets that `issued` stores as finished.
    finishing: Vec<Span>,
}

impl WriteProgress {
    pub(super) fn mark(&mut self, span: Span) {
        match self.changed.last_mut() {
            Some(last) if last.end == span.start => last.end = span.end,
            _ => self.changed.push(span),
        }
    }

    pub(super) fn next_id(&self) -> WriteId {
        WriteId(self.issued.0 + 1)
    }

    pub(super) fn is_open(&self) -> bool {
        self.committed >= self.opens_at
    }
}

/// The dead letters that are being written.
#[derive(Debug, Default)]
pub(super) struct DeadLetterProgress {
    under_way: Vec<Span>,
    pub(super) retry_at: Option<Duration>,
}

impl SharePartition {
    /// Builds the share partition from the state that was read, which has fenced all earlier leaders.
    ///
    /// `reset_offset` is where `share.auto.offset.reset` points. It is used only if no start offset is stored, and then
    /// nothing is delivered until it is committed. After an unclean election, the share coordinator must have truncated
    /// the state before the read.
    #[must_use]
    pub fn restore(
        stored: &StoredShareState,
        reset_offset: Offset,
        config: DeliveryConfig,
    ) -> Self {
        let is_new = stored.start_offset < 0;
        let start = if is_new {
            reset_offset.max(0)
        } else {
            stored.start_offset
        };
        let opens_at = WriteId(u64::from(is_new));
        let mut this = Self {
            config,
            ranges: RangeMap::new(start),
            log_start: 0,
            writes: WriteProgress {
                start_offset: stored.start_offset,
                opens_at,
                ..WriteProgress::default()
            },
            dead_letters: DeadLetterProgress::default(),
            keys: KeyOrder::default(),
            hold: None,
            matured: 0,
            counters: DeliveryCounters::default(),
        };
        let mut batches = if is_new {
            Vec::new()
        } else {
            stored.batches.clone()
        };
        batches.sort_unstable_by_key(|batch| batch.first_offset);
        for batch in &batches {
            let first = batch.first_offset.max(this.ranges.end());
            this.restore_range(first..batch.last_offset.saturating_add(1), batch);
        }
        if !config.dead_letters {
            this.finish_archiving(this.window());
        }
        this
    }

    fn restore_range(&mut self, span: Span, batch: &StateBatch) {
        if span.is_empty() {
            return;
        }
        // A hole was acquired and never written.
        let hole = self.ranges.end()..span.start;
        if !hole.is_empty() {
            self.ranges
                .set(hole, RangeEntry::undelivered(RangeStatus::Available));
        }
        let status = match batch.state {
            RecordState::Available => RangeStatus::Available,
            RecordState::Archiving => RangeStatus::Archiving {
                cause: if batch.delivery_count >= self.config.delivery_limit {
                    DeadLetterCause::DeliveryLimit
                } else {
                    DeadLetterCause::Rejected
                },
                write: self.writes.committed,
            },
            state @ (RecordState::Acknowledged | RecordState::Archived) => {
                RangeStatus::Finished(state)
            }
        };
        let deliveries = batch.delivery_count.max(0);
        self.ranges.set(
            span.clone(),
            RangeEntry {
                status,
                deliveries,
                cohort: span,
            },
        );
    }

    fn has_changes(&self) -> bool {
        !self.writes.changed.is_empty()
            || self.writes.start_offset != self.ranges.start()
            || self.writes.requested > self.writes.issued
    }

    /// Makes the next write due even if nothing has changed, and returns it. Its commit proves that no later leader had
    /// read the state at the time of this call.
    pub fn request_write(&mut self) -> WriteId {
        self.writes.requested = self.writes.next_id();
        self.writes.requested
    }

    /// The write after whose commit all changes so far are stored, unless they already are.
    pub(super) fn last_write(&self) -> Option<WriteId> {
        if self.has_changes() {
            Some(self.writes.next_id())
        } else {
            (self.writes.issued > self.writes.committed).then_some(self.writes.issued)
        }
    }

    /// The next write, if something has changed and no write is under way. The host repeats it until it is committed,
    /// or drops the share partition.
    pub fn take_write(&mut self) -> Option<StateWrite> {
        if self.writes.issued > self.writes.committed || !self.has_changes() {
            return None;
        }
        self.writes.changed.sort_unstable_by_key(|span| span.start);
        let mut batches = Vec::new();
        let mut next = self.ranges.start();
        for changed in self.writes.changed.drain(..) {
            for (span, entry) in self
                .ranges
                .overlapping(changed.start.max(next)..changed.end)
            {
                next = span.end;
                batches.push(state_batch(&span, entry));
            }
        }
        if self.config.order_by_key {
            let finished = batches.iter().filter(|batch| batch.state.is_finished());
            self.writes.finishing.push(0..self.ranges.start());
            self.writes
                .finishing
                .extend(finished.map(|batch| batch.first_offset..batch.last_offset + 1));
        }
        self.writes.issued = self.writes.next_id();
        self.writes.start_offset = self.ranges.start();
        Some(StateWrite {
            id: self.writes.issued,
            start_offset: self.ranges.start(),
            delivery_complete_count: i32::try_from(self.delivery_complete_count())
                .unwrap_or(i32::MAX),
            batches,
        })
    }

    /// Reports that the write under way is committed.
    pub fn write_committed(&mut self) {
        self.writes.committed = self.writes.issued;
        while let Some(finished) = self.writes.finishing.pop() {
            for successor in self.keys.finish(finished) {
                self.maybe_unblock(successor);
            }
        }
    }

    /// The last write that is committed.
    #[must_use]
    pub fn committed(&self) -> WriteId {
        self.writes.committed
    }

    /// The next records whose Archiving state is committed, unless dead letters are under way or have just failed.
    /// The host answers with [`Self::dead_letters_written`] or [`Self::dead_letters_failed`].
    pub fn take_dead_letters(&mut self) -> Vec<DeadLetterRange> {
        let progress = &mut self.dead_letters;
        let mut letters = Vec::new();
        if !progress.under_way.is_empty() || progress.retry_at.is_some() {
            return letters;
        }
        let mut room = MAX_DEAD_LETTERS;
        for (span, entry) in self.ranges.archiving() {
            if let RangeStatus::Archiving { cause, write } = entry.status
                && write <= self.writes.committed
            {
                let end = span.end.min(span.start.saturating_add(room));
                progress.under_way.push(span.start..end);
                letters.push(DeadLetterRange {
                    first_offset: span.start,
                    last_offset: end - 1,
                    delivery_count: entry.deliveries,
                    cause,
                });
                room -= end - span.start;
                if room == 0 {
                    break;
                }
            }
        }
        letters
    }

    /// Reports that all dead letters under way are committed. Their records are archived.
    pub fn dead_letters_written(&mut self) {
        self.dead_letters_written_below(Offset::MAX);
        self.dead_letters.under_way = Vec::new();
    }

    /// Reports that the dead letters under way are committed for the offsets below `end`. Their records are archived,
    /// so a failure of the others does not repeat them.
    pub fn dead_letters_written_below(&mut self, end: Offset) {
        for span in self.dead_letters.under_way.clone() {
            self.finish_archiving(span.start..span.end.min(end));
        }
    }

    /// Reports that a dead letter under way may not be committed.
    /// Those not reported as written are tried again after a pause.
    pub fn dead_letters_failed(&mut self, now: Duration) {
        self.dead_letters.under_way.clear();
        self.dead_letters.retry_at = Some(now.saturating_add(DEAD_LETTER_RETRY));
    }

    pub(super) fn finish_archiving(&mut self, span: Span) {
        self.update(span, |this, span, entry| {
            if matches!(entry.status, RangeStatus::Archiving { .. }) {
                this.archive(span, &entry);
            }
        });
    }
}

fn state_batch(span: &Span, entry: &RangeEntry) -> StateBatch {
    let (state, delivery_count) = match entry.status {
        RangeStatus::Available | RangeStatus::BackingOff { .. } | RangeStatus::Blocked => {
            (RecordState::Available, entry.deliveries)
        }
        // The records were given back and acquired again. Only the former is stored.
        RangeStatus::Acquired { .. } => (RecordState::Available, entry.deliveries - 1),
        RangeStatus::Archiving { .. } => (RecordState::Archiving, entry.deliveries),
        RangeStatus::Finished(state) => (state, entry.deliveries),
    };
    StateBatch {
        first_offset: span.start,
        last_offset: span.end - 1,
        state,
        delivery_count,
    }
}
