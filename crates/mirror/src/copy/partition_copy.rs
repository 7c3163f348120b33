//! Tracks the fetched, sent and acknowledged batches of one partition. Any error ends the partition
//! copy, and a new one is started.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use client::consumer::BoundedSlice;
use protocol::records::Batch;
use types::{Offset, TimestampMs};

use super::outbound::PackedRecords;
use super::pack::BatchPacker;
use super::resume::ResumePoint;
use super::same_offset_pack::SameOffsetPacker;
use crate::anchors::{OffsetAnchor, OffsetRun};
use crate::topics::TopicRoute;
use crate::{Error, Result};

/// With this much unacknowledged besides one fetch, the partition is not fetched.
const HELD_BYTES_MAX: usize = 1024 * 1024;
/// A broker takes any sequence from a producer that it does not know, or has forgotten after a day. It might then take
/// the second batch after refusing the first. So several are in flight only this soon after an acknowledgement.
/// Kafka measures that day by the timestamps of the records, so a batch with old ones has no successor in flight.
const KNOWN_FOR: Duration = Duration::from_secs(10);

#[derive(Debug)]
enum Packer {
    Translating(Box<BatchPacker>),
    Preserving(SameOffsetPacker),
}

/// The batches of one partition between fetch and acknowledgement.
#[derive(Debug)]
pub(super) struct PartitionCopy {
    packer: Packer,
    /// Whether several requests may be in flight. A `MirrorAppend` carries all that is waiting instead. Two translating
    /// copies that read the source before and after a compaction give the same sequence number to different records, so
    /// the second batch of an ended copy could follow the first batch of a running one, with older values.
    is_pipelined: bool,
    /// The next fetch begins here.
    fetch_offset: Offset,
    last_fetch_bytes: usize,
    waiting: VecDeque<PackedRecords>,
    /// The sent batches, each with its base offset once it is acknowledged. Responses may be
    /// handled out of order.
    sent: VecDeque<(PackedRecords, Option<Offset>)>,
    held_bytes: usize,
    /// The offsets after the last acknowledged record.
    copied: OffsetAnchor,
    /// That record's leader epoch in the source; -1 if unknown.
    leader_epoch: i32,
    /// The last log start offset that the target has acknowledged.
    trimmed_to: Offset,
    acknowledged_at: Option<Duration>,
    /// The ends of both logs at the comparison, until the first batch of a new producer epoch is acknowledged.
    fence_ends: Option<OffsetAnchor>,
}

impl PartitionCopy {
    pub(super) fn translating(resumed: ResumePoint, leader_epoch: i32, route: &TopicRoute) -> Self {
        let packer = Packer::Translating(Box::new(BatchPacker::new(resumed.writer, route)));
        Self {
            is_pipelined: !route.is_compacted,
            fence_ends: resumed.fence_ends,
            ..Self::new(packer, resumed.anchor, leader_epoch)
        }
    }

    /// Continues a copy that ends at `end`. If the source begins later, the first fetch leads to a gap.
    pub(super) fn preserving(
        packer: SameOffsetPacker,
        end: Offset,
        source_start: Offset,
        leader_epoch: i32,
    ) -> Self {
        let copied = OffsetAnchor::new(end, end);
        Self {
            fetch_offset: end.max(source_start),
            ..Self::new(Packer::Preserving(packer), copied, leader_epoch)
        }
    }

    const fn new(packer: Packer, copied: OffsetAnchor, leader_epoch: i32) -> Self {
        Self {
            packer,
            is_pipelined: false,
            fetch_offset: copied.upstream,
            last_fetch_bytes: 0,
            waiting: VecDeque::new(),
            sent: VecDeque::new(),
            held_bytes: 0,
            copied,
            leader_epoch,
            trimmed_to: 0,
            acknowledged_at: None,
            fence_ends: None,
        }
    }

    /// The least start and end that the copy must have.
    pub(super) const fn acknowledged_bounds(&self) -> Range<Offset> {
        self.trimmed_to..self.copied.downstream
    }

    /// Where to fetch up to `fetch_bytes`; `None` while too much is unacknowledged.
    pub(super) fn fetch_offset(&self, fetch_bytes: usize) -> Option<Offset> {
        (self.held_bytes < fetch_bytes + HELD_BYTES_MAX).then_some(self.fetch_offset)
    }

    /// Whether the response to a fetch skips records that compaction has removed.
    pub(super) fn has_gap(&self, fetched: &BoundedSlice) -> bool {
        fetched.slice.has_gap(self.fetch_offset)
    }

    /// Takes the response to a fetch. The target may forget a producer whose last batch is older than `expiry_ms`.
    pub(super) fn on_fetched(
        &mut self,
        fetched: BoundedSlice,
        expiry_ms: TimestampMs,
    ) -> Result<()> {
        let batches = fetched.slice.batches.into_iter();
        let batches: Vec<Batch> = batches.map(|batch| batch.into_batch()).collect();
        let from = self.fetch_offset;
        self.fetch_offset = fetched.slice.span.map_or(from, |span| span.end.max(from));
        match &mut self.packer {
            Packer::Translating(packer) => {
                packer.expiry_ms = expiry_ms;
                for outbound in packer.pack(&batches, from)? {
                    // The fence is not conditional, so it must directly follow a comparison.
                    if let Some(ends) = self.fence_ends.filter(|_| self.held_bytes == 0)
                        && outbound
                            .offsets
                            .iter()
                            .all(|run| run.start >= ends.upstream)
                    {
                        let message = "the logs are compared again before a new producer epoch";
                        return Err(Error::State(message.to_owned()));
                    }
                    self.held_bytes += outbound.size_bytes;
                    self.waiting.push_back(outbound);
                }
            }
            Packer::Preserving(packer) => {
                let offsets = from..self.fetch_offset;
                let packed =
                    packer.pack(&batches, offsets, fetched.leader_epoch, fetched.log.start);
                if let Some(outbound) = packed? {
                    self.held_bytes += outbound.size_bytes;
                    match self.waiting.back_mut() {
                        Some(last) => last.extend(outbound),
                        None => self.waiting.push_back(outbound),
                    }
                }
            }
        }
        self.last_fetch_bytes = batches.iter().map(|batch| batch.bytes.len()).sum();
        Ok(())
    }

    /// The next batch, if it may be sent now. While batches are read back, only one is in flight: its successor would
    /// also be appended after another mirror's batch with the same sequences.
    pub(super) fn send(&mut self, now: Duration, reads_back: bool) -> Option<PackedRecords> {
        let is_known = self.acknowledged_at.is_some_and(|at| now < at + KNOWN_FOR)
            && self.sent.back().is_none_or(|(last, _)| !last.is_expired);
        let may_send = (is_known && self.is_pipelined && !reads_back) || self.sent.is_empty();
        let outbound = self.waiting.pop_front_if(|_next| may_send)?;
        self.sent.push_back((outbound.clone(), None));
        Some(outbound)
    }

    /// Takes the acknowledgement of the batch with this sequence, and tells `learn` where records lie now.
    /// Returns the number of records that the position has passed.
    pub(super) fn on_written(
        &mut self,
        (base_sequence, base_offset): (i32, Offset),
        now: Duration,
        mut learn: impl FnMut(OffsetRun),
    ) -> Result<u64> {
        let (mut sent, mut record_count) = (self.sent.iter_mut(), 0);
        if let Some((_, at)) = sent.find(|(it, _)| it.sequence == base_sequence) {
            *at = Some(base_offset);
        }
        while let Some((outbound, Some(at))) = self.sent.pop_front_if(|(_, at)| at.is_some()) {
            if at < self.copied.downstream {
                let message = format!("the target has lost its records from offset {at} on");
                return Err(Error::State(message));
            }
            // A late batch may have these records, so the logs have to be compared again.
            if self
                .fence_ends
                .take()
                .is_some_and(|ends| ends.downstream != at)
            {
                let message = format!("other records were appended before offset {at}");
                return Err(Error::State(message));
            }
            let mut downstream = at;
            for offsets in &outbound.offsets {
                let run = OffsetRun {
                    from: self.copied.upstream,
                    start: OffsetAnchor::new(offsets.start, downstream),
                    count: offsets.end - offsets.start,
                };
                self.copied = run.end();
                downstream = self.copied.downstream;
                learn(run);
            }
            self.held_bytes -= outbound.size_bytes;
            self.leader_epoch = outbound.leader_epoch;
            let start = outbound
                .mirror_append
                .and_then(|fields| fields.log_start_offset);
            self.trimmed_to = start.unwrap_or(self.trimmed_to);
            self.acknowledged_at = (!outbound.is_expired).then_some(now);
            record_count += outbound.record_count;
        }
        Ok(record_count)
    }

    /// How far the source is copied, with the markers and aborted records after the last record.
    pub(super) fn position(&self) -> OffsetAnchor {
        match (&self.packer, self.held_bytes) {
            (Packer::Translating(_), 0) => {
                OffsetAnchor::new(self.fetch_offset, self.copied.downstream)
            }
            _ => self.copied,
        }
    }

    /// The source's leader epoch at the position; -1 if it is not known.
    pub(super) const fn leader_epoch(&self) -> i32 {
        self.leader_epoch
    }

    pub(super) const fn last_fetch_bytes(&self) -> usize {
        self.last_fetch_bytes
    }

    pub(super) const fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    /// The records that were sent, and that the position does not cover yet.
    pub(super) fn in_flight_record_count(&self) -> u64 {
        self.sent.iter().map(|(sent, _)| sent.record_count).sum()
    }

    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::MirrorProducerIds;
    use crate::testing::{batch, route};

    /// The number of batches in flight after the first one is acknowledged. Only the batch at `old_index` has old records.
    fn in_flight_count(old_index: i64) -> usize {
        let writer = MirrorProducerIds::of("A").beginning_at(0);
        let packer = || BatchPacker::new(writer, &route(false, 1 << 20));
        let mut copy = PartitionCopy {
            is_pipelined: true,
            ..PartitionCopy::new(
                Packer::Translating(Box::new(packer())),
                OffsetAnchor::ORIGIN,
                0,
            )
        };
        let mut packer = packer();
        for index in 0..5 {
            packer.expiry_ms = if index == old_index { 2 } else { 0 };
            let packed = packer.pack(&[batch(index, &["v"])], index).unwrap();
            copy.held_bytes += packed[0].size_bytes;
            copy.waiting.extend(packed);
        }
        let first = copy.send(Duration::ZERO, false).unwrap();
        copy.on_written((first.sequence, 0), Duration::ZERO, drop)
            .unwrap();
        std::iter::from_fn(|| copy.send(Duration::ZERO, false)).count()
    }

    #[test]
    fn no_batch_is_pipelined_while_the_target_may_forget_its_producer() {
        assert_eq!([0, 1, 2, 9].map(in_flight_count), [1, 1, 2, 4]);
    }
}
