//! The log of the partition that the group reads. Everything in it is committed.

use std::collections::BTreeSet;

use delivery::{AbortedRange, LogBatch, LogBatchKind, ShareFetchPlan};
use types::{Offset, ProducerId, TimestampMs};

use crate::random::SimRandom;

/// The leader epoch and the offset of a record. An unclean election reuses offsets, but not these pairs.
pub(super) type RecordId = (i32, Offset);

#[derive(Clone, Debug)]
struct TopicBatch {
    header: LogBatch,
    epoch: i32,
    /// Whether this is an abort marker.
    aborts: bool,
}

/// The partition's log, as one leader has it.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicLog {
    batches: Vec<TopicBatch>,
    /// The records that compaction has removed from batches that remain.
    gaps: BTreeSet<RecordId>,
    /// The first offset of each leader epoch.
    epochs: Vec<(i32, Offset)>,
    pub(super) start: Offset,
    pub(super) end: Offset,
}

/// What a fetch has read, and has yet to acquire.
#[derive(Debug)]
pub(super) struct TopicRead {
    pub(super) plan: ShareFetchPlan,
    pub(super) batches: Vec<LogBatch>,
    pub(super) visible_end: Offset,
    pub(super) exhausted: bool,
    pub(super) aborted: Vec<AbortedRange>,
    pub(super) keys: Vec<(Offset, u64)>,
}

impl TopicLog {
    pub(super) fn epoch(&self) -> i32 {
        self.epochs.last().map_or(0, |(epoch, _)| *epoch)
    }

    /// Starts the next leader epoch, without up to `lost` batches. Markers are never lost, so outcomes stay.
    pub(super) fn elect(&mut self, lost: u32) {
        let epoch = self.epoch() + 1;
        for _ in 0..lost {
            let can_be_lost = |batch: &mut TopicBatch| {
                batch.header.first_offset >= self.start
                    && !matches!(batch.header.kind, LogBatchKind::Control(_))
            };
            if let Some(batch) = self.batches.pop_if(can_be_lost) {
                self.end = batch.header.first_offset;
            }
        }
        self.epochs.retain(|(_, start)| *start < self.end);
        self.epochs.push((epoch, self.end));
    }

    /// The answer to `OffsetsForLeaderEpoch`.
    pub(super) fn epoch_end(&self, epoch: i32) -> Offset {
        self.epochs
            .iter()
            .find(|(later, _)| *later > epoch)
            .map_or(self.end, |(_, start)| *start)
    }

    pub(super) fn append(
        &mut self,
        kind: LogBatchKind,
        count: i64,
        aborts: bool,
        max_timestamp: TimestampMs,
    ) {
        let header = LogBatch {
            first_offset: self.end,
            last_offset: self.end + count - 1,
            max_timestamp,
            kind,
        };
        self.batches.push(TopicBatch {
            header,
            epoch: self.epoch(),
            aborts,
        });
        self.end += count;
    }

    /// The marker that ends the transaction of the batch at `index`.
    fn marker(&self, index: usize, producer: ProducerId) -> Option<&TopicBatch> {
        self.batches[index..]
            .iter()
            .find(|batch| batch.header.kind == LogBatchKind::Control(producer))
    }

    fn aborted_range(&self, index: usize) -> Option<AbortedRange> {
        let header = self.batches[index].header;
        let LogBatchKind::Transactional(producer_id) = header.kind else {
            return None;
        };
        let range = AbortedRange {
            producer_id,
            first_offset: header.first_offset,
        };
        self.marker(index, producer_id)?.aborts.then_some(range)
    }

    /// The last stable offset under `read_committed`, and otherwise the high watermark.
    pub(super) fn visible_end(&self, read_committed: bool) -> Offset {
        let open = self.batches.iter().enumerate().find(|(index, batch)| {
            matches!(batch.header.kind, LogBatchKind::Transactional(producer)
                if read_committed && self.marker(*index, producer).is_none())
        });
        open.map_or(self.end, |(_, batch)| batch.header.first_offset)
    }

    fn index_from(&self, offset: Offset) -> usize {
        self.batches
            .partition_point(|batch| batch.header.last_offset < offset)
    }

    /// Reads up to `count` batches, also beyond the last stable offset.
    pub(super) fn read(
        &self,
        plan: ShareFetchPlan,
        count: usize,
        read_committed: bool,
    ) -> TopicRead {
        let first = self.index_from(plan.offset);
        let indexes = first..self.batches.len().min(first + count);
        let batches: Vec<_> = self.batches[indexes.clone()]
            .iter()
            .map(|batch| batch.header)
            .collect();
        let offsets = batches
            .iter()
            .flat_map(|batch| batch.first_offset..=batch.last_offset);
        let keyed = offsets.filter(|offset| plan.keys_from.is_some_and(|from| from <= *offset));
        TopicRead {
            plan,
            keys: keyed
                .map(|offset| (offset, offset.unsigned_abs() % 7))
                .collect(),
            batches,
            visible_end: self.visible_end(read_committed),
            exhausted: indexes.end == self.batches.len(),
            aborted: indexes
                .filter(|_| read_committed)
                .filter_map(|index| self.aborted_range(index))
                .collect(),
        }
    }

    /// The record at `offset` unless compaction has removed it, and whether a member may see it.
    pub(super) fn record(&self, offset: Offset, read_committed: bool) -> Option<(RecordId, bool)> {
        let index = self.index_from(offset);
        let batch = self
            .batches
            .get(index)
            .filter(|batch| batch.header.first_offset <= offset)?;
        let is_visible = match batch.header.kind {
            LogBatchKind::Control(_) => false,
            _ if read_committed => {
                offset < self.visible_end(true) && self.aborted_range(index).is_none()
            }
            _ => true,
        };
        let id = (batch.epoch, offset);
        (!self.gaps.contains(&id)).then_some((id, is_visible))
    }

    /// Removes a batch or a record, among the last ones below the last stable offset.
    pub(super) fn compact(&mut self, random: &mut SimRandom) {
        let stable = &self.batches[..self.index_from(self.visible_end(true))];
        let index = stable.len().checked_sub(random.between(1, 12) as usize);
        let Some(index) =
            index.filter(|index| !matches!(stable[*index].header.kind, LogBatchKind::Control(_)))
        else {
            return;
        };
        if random.one_in(2) {
            self.gaps
                .insert((stable[index].epoch, stable[index].header.last_offset));
        } else {
            self.batches.remove(index);
        }
    }
}
