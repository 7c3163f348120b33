//! A partition and its copy, and what their records prove about stored offsets.
//!
//! Positions and offset syncs outlive the logs that they describe: a topic can be recreated or truncated while no mirror
//! runs, and brokers before 2.8 report no topic ID that would reveal it. The records themselves are the evidence.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher as _, DefaultHasher, Hash as _, Hasher as _, RandomState};
use std::ops::Range;

use protocol::records::NO_TIMESTAMP;
use types::{Offset, ProducerId, TimestampMs, TopicPartition};

use crate::anchors::{OffsetAnchor, OffsetAnchors};
use crate::range_reader::LogRangeReader;
use crate::records::{PositionedRecord, RecordCursor};
use crate::{ClusterPair, Result};

/// The number of records at the start of a trimmed copy that are looked for in the source. One is not enough, because
/// the copy may begin with aborted records that MirrorMaker 2 copied, or with those of another producer.
const HEAD_RECORDS_MAX: usize = 65_536;
/// The number of keys that are checked for overwritten values, in about 20 MB. With more, all records count as overwritten.
const OVERWRITTEN_KEYS_MAX: usize = 450_000;
/// The number of offset syncs that one lookup tests on each side of an offset.
const SYNC_CHECKS_MAX: usize = 16;

/// A partition of the source and its copy, with their bounds at one moment.
pub(crate) struct PartitionLogs<'a> {
    pub(crate) pair: &'a ClusterPair,
    pub(crate) partition: &'a TopicPartition,
    /// The offsets of the source.
    pub(crate) here: Range<Offset>,
    /// The offsets of the copy.
    pub(crate) there: Range<Offset>,
}

impl<'a> PartitionLogs<'a> {
    /// Reads the bounds of the copy first, so that all of its records lie within the bounds of the source.
    pub(crate) async fn open(pair: &'a ClusterPair, partition: &'a TopicPartition) -> Result<Self> {
        let there = pair.copy_bounds(partition).await?;
        Ok(Self {
            pair,
            partition,
            here: pair.source_bounds(partition).await?,
            there,
        })
    }

    /// The records of the source at these offsets, as far as they are within its bounds.
    pub(crate) fn originals(&self, offsets: Range<Offset>) -> RecordCursor<LogRangeReader> {
        LogRangeReader::of_source(self.pair, self.partition, overlap(offsets, &self.here)).records()
    }

    /// The records of the copy at these offsets, as far as they are within its bounds.
    pub(crate) fn copies(&self, offsets: Range<Offset>) -> RecordCursor<LogRangeReader> {
        LogRangeReader::of_copy(self.pair, self.partition, overlap(offsets, &self.there)).records()
    }

    /// The offset of the source at which a comparison from `from` has to begin. That is later than `from` if the copies of
    /// the first records have been deleted: a comparison that waits for them would find nothing at all.
    pub(crate) async fn comparison_start(&self, from: OffsetAnchor) -> Result<Offset> {
        let start = from.upstream.max(self.here.start);
        if self.there.start <= from.downstream || self.there.is_empty() {
            return Ok(start);
        }
        let mut originals = self.originals(start..self.here.end);
        match originals.next().await? {
            Some(first) if !self.has_copy(&first, self.there.clone()).await? => {}
            _ => return Ok(start),
        }
        let (mut copies, mut head) = (self.copies(self.there.clone()), Fingerprints::default());
        while head.0.len() < HEAD_RECORDS_MAX
            && let Some(copy) = copies.next().await?
        {
            head.insert(&copy);
        }
        while let Some(original) = originals.next().await? {
            if head.has_copy(&original) {
                return Ok(original.offset);
            }
        }
        Ok(start)
    }

    /// The last record of the source before an offset. Markers and aborted records may lie in between.
    pub(crate) async fn last_original_before(
        &self,
        offset: Offset,
    ) -> Result<Option<PositionedRecord>> {
        let (mut end, mut width) = (offset.min(self.here.end), 2_i64);
        while end > self.here.start {
            let start = end.saturating_sub(width);
            let (mut originals, mut last) = (self.originals(start..end), None);
            while let Some(original) = originals.next().await? {
                last = Some(original);
            }
            if last.is_some() {
                return Ok(last);
            }
            (end, width) = (start, width.saturating_mul(8));
        }
        Ok(None)
    }

    /// Whether the copy has this record of the source at one of these offsets.
    pub(crate) async fn has_copy(
        &self,
        original: &PositionedRecord,
        offsets: Range<Offset>,
    ) -> Result<bool> {
        let mut copies = self.copies(offsets);
        while let Some(copy) = copies.next().await? {
            if copy.is_copy_of(original) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The last record from `anchor` on that both logs have, as a place and with its leader epoch in the source. Unlike a
    /// comparison in order, this passes the records that compaction has removed from the copy for later ones of their keys.
    pub(crate) async fn last_shared_after_compaction(
        &self,
        anchor: OffsetAnchor,
    ) -> Result<Option<(OffsetAnchor, i32)>> {
        let hasher = RandomState::new();
        let key_of = |item: &PositionedRecord| hasher.hash_one(&item.record.key);
        let mut copies = self.copies(anchor.downstream..self.there.end);
        let mut newest = HashMap::new();
        while let Some(copy) = copies.next().await? {
            newest.insert(key_of(&copy), (fingerprint(&copy), copy.offset));
            if newest.len() > OVERWRITTEN_KEYS_MAX {
                return Ok(None);
            }
        }
        let mut originals = self.originals(anchor.upstream..self.here.end);
        // A key that the copy lacks was not copied, unless a tombstone follows which the copy has removed too.
        let (mut uncopied, mut last, mut next_copy) = (HashSet::new(), None, anchor.downstream);
        while next_copy < self.there.end
            && uncopied.len() < OVERWRITTEN_KEYS_MAX
            && let Some(original) = originals.next().await?
        {
            let key = key_of(&original);
            if let Some(&(copy, offset)) = newest.get(&key) {
                let is_copy = Fingerprints([copy].into()).has_copy(&original);
                if is_copy && offset >= next_copy && uncopied.is_empty() {
                    next_copy = offset + 1;
                    let place = OffsetAnchor::new(original.offset + 1, next_copy);
                    last = Some((place, original.leader_epoch));
                }
            } else if original.record.value.is_some() {
                uncopied.insert(key);
            } else {
                uncopied.remove(&key);
            }
        }
        Ok(last)
    }

    /// The first record before `anchor` that is the newest of its key, but that a mirror has overwritten in the copy
    /// since. That remains of a record which was taken for an identical earlier one, or of a second mirror's late batch.
    pub(crate) async fn first_overwritten(
        &self,
        anchor: OffsetAnchor,
        is_mirror: impl Fn(ProducerId) -> bool,
    ) -> Result<Option<Offset>> {
        if anchor.upstream <= self.here.start {
            return Ok(None);
        }
        let hasher = RandomState::new();
        let key_of = |item: &PositionedRecord| hasher.hash_one(&item.record.key);
        let (mut copies, mut keys) = (
            self.copies(anchor.downstream..self.there.end),
            HashMap::new(),
        );
        while let Some(copy) = copies.next().await? {
            if is_mirror(copy.producer_id) {
                keys.insert(key_of(&copy), (fingerprint(&copy), None));
            }
            if keys.len() > OVERWRITTEN_KEYS_MAX {
                return Ok(Some(self.here.start));
            }
        }
        // Usually all of these keys are about to be copied, so the rest of the source is not read.
        let mut pending = self.originals(anchor.upstream..self.here.end);
        while !keys.is_empty()
            && let Some(original) = pending.next().await?
        {
            keys.remove(&key_of(&original));
        }
        let mut copied = self.originals(self.here.start..anchor.upstream);
        while !keys.is_empty()
            && let Some(original) = copied.next().await?
        {
            if let Some((newest, offset)) = keys.get_mut(&key_of(&original)) {
                let newest = Fingerprints([*newest].into());
                *offset = (!newest.has_copy(&original)).then_some(original.offset);
            }
        }
        Ok(keys.into_values().filter_map(|(_, offset)| offset).min())
    }

    /// The runs of `anchors`, and on each side of a place the nearest offset sync whose record both logs still have.
    /// `is_before` tells on which side a sync lies.
    pub(crate) async fn confirm_syncs(
        &self,
        anchors: &OffsetAnchors,
        is_before: impl Fn(&OffsetAnchor) -> bool,
    ) -> Result<OffsetAnchors> {
        let (before, after) = anchors
            .syncs()
            .split_at(anchors.syncs().partition_point(is_before));
        let before: Vec<OffsetAnchor> = before.iter().rev().copied().collect();
        let confirmed = [
            self.first_confirmed(&before).await?,
            self.first_confirmed(after).await?,
        ];
        Ok(anchors.with_records(confirmed.into_iter().flatten()))
    }

    async fn first_confirmed(&self, syncs: &[OffsetAnchor]) -> Result<Option<OffsetAnchor>> {
        let mut readable = syncs.to_vec();
        readable.retain(|sync| {
            self.here.contains(&sync.upstream) && self.there.contains(&sync.downstream)
        });
        readable.truncate(SYNC_CHECKS_MAX);
        for sync in readable {
            if self.confirms(sync).await? {
                return Ok(Some(sync));
            }
        }
        Ok(None)
    }

    /// Whether both logs have the same record at these offsets.
    async fn confirms(&self, sync: OffsetAnchor) -> Result<bool> {
        let mut originals = self.originals(sync.upstream..sync.upstream + 1);
        match originals.next().await? {
            Some(original) => {
                let place = sync.downstream..sync.downstream + 1;
                self.has_copy(&original, place).await
            }
            None => Ok(false),
        }
    }
}

fn overlap(offsets: Range<Offset>, bounds: &Range<Offset>) -> Range<Offset> {
    offsets.start.max(bounds.start)..offsets.end.min(bounds.end)
}

/// Digests and timestamps of records of the copy. It matches by the rules of [`PositionedRecord::is_copy_of`].
#[derive(Default)]
struct Fingerprints(BTreeSet<(u64, TimestampMs)>);

impl Fingerprints {
    fn insert(&mut self, copy: &PositionedRecord) {
        self.0.insert(fingerprint(copy));
    }

    fn has_copy(&self, original: &PositionedRecord) -> bool {
        let digest = digest(original);
        if original.timestamp_ms == NO_TIMESTAMP {
            let any_time = (digest, TimestampMs::MIN)..=(digest, TimestampMs::MAX);
            return self.0.range(any_time).next().is_some();
        }
        self.0.contains(&(digest, original.timestamp_ms))
            || self.0.contains(&(digest, NO_TIMESTAMP))
    }
}

fn fingerprint(copy: &PositionedRecord) -> (u64, TimestampMs) {
    let timestamp_ms = if copy.is_stamped {
        NO_TIMESTAMP
    } else {
        copy.timestamp_ms
    };
    (digest(copy), timestamp_ms)
}

/// A hash of a record's key, value and headers.
pub(crate) fn digest(item: &PositionedRecord) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&item.record.key, &item.record.value).hash(&mut hasher);
    for header in &item.record.headers {
        (&*header.key, &header.value).hash(&mut hasher);
    }
    hasher.finish()
}
