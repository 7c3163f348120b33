//! Completes a search of the local log, by timestamp or by leader epoch, with the records that are only in the bucket.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use protocol::records::{BatchError, split_batches};
use storage::TimestampOffset;
use tiering::{RemoteManifest, RemoteSegment};
use tokio::time::{Instant, timeout_at};
use types::{ErrorCode, LeaderEpoch, Offset, TimestampMs};

use super::chunk::VerifiedChunk;
use super::objects::PartitionObjects;
use super::records::segments_in;
use super::{RemoteCacheMiss, fetch_max_wait};
use crate::partition::{DECOMPRESSED_BYTES_MAX, EpochEnd, Partition, PartitionReadView};
use crate::remote::RemoteDeps;

/// The record that a search looks for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TimestampQuery {
    /// The first record with the largest timestamp.
    Largest,
    /// The first record with this timestamp or a later one.
    AtOrAfter(TimestampMs),
}

/// How long the searches of one request wait for the bucket.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchDeadlines {
    required: Instant,
    /// For a search that falls back on the result for the local log.
    optional: Instant,
}

impl SearchDeadlines {
    pub(crate) fn after(state: &RemoteDeps, timeout: Duration) -> Self {
        let now = Instant::now();
        Self {
            required: now + timeout,
            optional: now + timeout.min(fetch_max_wait(state)),
        }
    }
}

/// The result for the whole log below `up_to`, given the result for the local log of `view`.
///
/// # Errors
/// The bucket has failed, or the deadline has passed.
///
/// # Cancel safety
/// Cancel-safe.
pub(crate) async fn search(
    state: &RemoteDeps,
    (partition, view): (&Partition, &PartitionReadView),
    query: TimestampQuery,
    up_to: Offset,
    local: Option<TimestampOffset>,
    deadlines: SearchDeadlines,
) -> Result<Option<TimestampOffset>, ErrorCode> {
    let offsets = view.log_start_offset..view.local_start_offset().min(up_to);
    let Some(pointer) = view.tiered.as_deref().filter(|_| !offsets.is_empty()) else {
        return Ok(local);
    };
    let search = TimestampSearch {
        query,
        offsets,
        best: local,
    };
    // Only a timestamp that was far in the future at its upload exceeds `newest_ms`. That possibility must not make a
    // search for a recent time fail together with the bucket.
    let is_optional = !search.improves(pointer.newest_ms, pointer.start_offset);
    let searching = async {
        let objects = PartitionObjects::new(state, pointer, partition.key().1);
        let objects = objects.filter(|_| search.offsets.end <= pointer.end_offset);
        search
            .run(state, objects.ok_or(ErrorCode::KafkaStorageError)?)
            .await
    };
    if is_optional {
        let found = timeout_at(deadlines.optional, searching).await;
        return Ok(found.ok().and_then(Result::ok).unwrap_or(local));
    }
    timeout_at(deadlines.required, searching)
        .await
        .unwrap_or(Err(ErrorCode::RequestTimedOut))
}

/// Where an epoch ends by the manifest. `None` if the manifest has no later epoch, or cannot be read. The caller sets the
/// deadline.
///
/// # Cancel safety
/// Cancel-safe.
pub(crate) async fn epoch_end(
    state: &RemoteDeps,
    partition: &Partition,
    epoch: LeaderEpoch,
) -> Option<EpochEnd> {
    let pointer = partition.tiered_pointer()?;
    let objects = PartitionObjects::new(state, &pointer, partition.key().1)?;
    let manifest = load_manifest(objects).await.ok()?;
    let known_count = manifest
        .epochs
        .partition_point(|(known, _)| *known <= epoch);
    let (earlier, later) = manifest.epochs.split_at(known_count);
    Some(EpochEnd {
        leader_epoch: earlier.last().map_or(epoch, |(known, _)| *known),
        end_offset: later.first()?.1.max(pointer.start_offset),
    })
}

/// A search holds on to what it has loaded, so it releases each entry at once.
async fn load_manifest(objects: PartitionObjects<'_>) -> Result<Arc<RemoteManifest>, ErrorCode> {
    let manifest = load(|| objects.manifest()).await?;
    objects
        .reader
        .manifests
        .release(objects.manifest_key(objects.manifest_id));
    Ok(manifest)
}

async fn load<T>(lookup: impl Fn() -> Result<T, RemoteCacheMiss>) -> Result<T, ErrorCode> {
    loop {
        match lookup() {
            Ok(value) => return Ok(value),
            Err(miss) => miss.wait().await?,
        }
    }
}

/// Visits the most promising segments, chunks and batches first, and skips those that cannot improve the result. So it
/// downloads one chunk, and another one if a matching record was deleted.
#[derive(Clone)]
struct TimestampSearch {
    query: TimestampQuery,
    offsets: Range<Offset>,
    best: Option<TimestampOffset>,
}

impl TimestampSearch {
    /// The search returns the record with the greatest rank. `None` if the record does not match.
    fn rank(
        &self,
        timestamp: TimestampMs,
        offset: Offset,
    ) -> Option<(TimestampMs, Reverse<Offset>)> {
        match self.query {
            TimestampQuery::Largest => (timestamp >= 0).then_some((timestamp, Reverse(offset))),
            TimestampQuery::AtOrAfter(target) => {
                (timestamp >= target).then_some((0, Reverse(offset)))
            }
        }
    }

    /// Whether records from `offset` on, with timestamps up to `timestamp`, may be better than the best so far.
    fn improves(&self, timestamp: TimestampMs, offset: Offset) -> bool {
        let best = self
            .best
            .and_then(|best| self.rank(best.timestamp, best.offset));
        offset < self.offsets.end && self.rank(timestamp, offset) > best
    }

    /// Removes the most promising candidate, unless it cannot improve the result.
    fn take_next<T>(&self, candidates: &mut Vec<(TimestampMs, Offset, T)>) -> Option<T> {
        candidates.retain(|(timestamp, offset, _)| self.improves(*timestamp, *offset));
        let ranked = candidates.iter().enumerate();
        let (place, _) =
            ranked.max_by_key(|(_, (timestamp, offset, _))| self.rank(*timestamp, *offset))?;
        Some(candidates.swap_remove(place).2)
    }

    async fn run(
        mut self,
        state: &RemoteDeps,
        objects: PartitionObjects<'_>,
    ) -> Result<Option<TimestampOffset>, ErrorCode> {
        let manifest = load_manifest(objects).await?;
        let mut segments: Vec<_> = segments_in(&manifest, self.offsets.start, self.offsets.end)
            .map(|segment| (segment.max_timestamp, segment.base_offset, segment))
            .collect();
        while let Some(segment) = self.take_next(&mut segments) {
            self.search_segment(state, objects, segment).await?;
        }
        Ok(self.best)
    }

    async fn search_segment(
        &mut self,
        state: &RemoteDeps,
        objects: PartitionObjects<'_>,
        segment: &RemoteSegment,
    ) -> Result<(), ErrorCode> {
        let index = load(|| objects.index(segment)).await?;
        objects
            .reader
            .indexes
            .release(objects.key(segment.index(), 0));
        let (mut chunks, mut base_offset) = (Vec::new(), segment.base_offset);
        for chunk in index.chunks_from(self.offsets.start) {
            chunks.push((chunk.max_timestamp, base_offset, chunk));
            base_offset = chunk.end_offset;
        }
        while let Some(chunk) = self.take_next(&mut chunks) {
            let batches = load(|| objects.chunk(segment, &index, chunk)).await?;
            objects
                .reader
                .chunks
                .release(objects.key(segment.log(), chunk.positions.start));
            let search = self.clone();
            let job = state
                .core
                .client_workers
                .run_if_wanted(move |_| search.search_chunk(&batches));
            let found = async { job.ok()?.await.ok()?.ok() }.await;
            self.best = found.ok_or(ErrorCode::KafkaStorageError)?;
        }
        Ok(())
    }

    /// Decompresses batches, so it runs on a worker.
    fn search_chunk(
        mut self,
        chunk: &VerifiedChunk,
    ) -> Result<Option<TimestampOffset>, BatchError> {
        let mut batches = Vec::new();
        for batch in split_batches(chunk.bytes.slice(chunk.position_of(self.offsets.start)..)) {
            let batch = batch?;
            if batch.header.record_count > 0 {
                batches.push((batch.header.max_timestamp, batch.header.base_offset, batch));
            }
        }
        while let Some(batch) = self.take_next(&mut batches) {
            for record in batch.walk(DECOMPRESSED_BYTES_MAX)? {
                let record = record?;
                let timestamp = batch.header.timestamp_at(record.timestamp_delta);
                let offset = batch.header.offset_at(record.offset_delta);
                if offset >= self.offsets.start && self.improves(timestamp, offset) {
                    let leader_epoch = batch.header.partition_leader_epoch;
                    self.best = Some(TimestampOffset {
                        timestamp,
                        offset,
                        leader_epoch,
                    });
                }
            }
        }
        Ok(self.best)
    }
}
