//! Reads batches by offset, and downloads ahead of sequential readers.

use std::sync::Arc;

use metadata::TieredState;
use storage::ReadResult;
use tiering::{RemoteManifest, RemoteSegment, RemoteSegmentIndex, RemoteTransaction};
use types::{Offset, PartitionIndex, TimestampMs};

use super::cache::CacheAccess;
use super::chunk::VerifiedChunk;
use super::objects::PartitionObjects;
use super::{RemoteCacheKey, RemoteCacheMiss};
use crate::partition::{Partition, PartitionReadView};
use crate::remote::RemoteDeps;

/// How many chunks are downloaded ahead of a reader.
const READ_AHEAD_CHUNKS: usize = 4;

/// The bounds of a read, as in [`storage::LogReader::read`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteReadParams {
    pub(crate) offset: Offset,
    pub(crate) max_bytes: usize,
    /// Exclusive.
    pub(crate) up_to: Offset,
    pub(crate) min_one_batch: bool,
}

/// Batches from one chunk.
#[derive(Debug)]
pub(crate) struct RemoteRecords {
    pub(crate) read: ReadResult,
    /// The aborted transactions that overlap them.
    pub(crate) aborted: Vec<RemoteTransaction>,
    /// Their chunk. Pass it to [`release`](super::release) once the reader is done with it.
    pub(crate) chunk: RemoteCacheKey,
    /// Whether the next read needs another chunk.
    pub(crate) ends_chunk: bool,
}

/// Reads at an offset for which [`PartitionReadView::is_remote`] holds. Never blocks. `None` if there is no record between
/// that offset and the local start offset, where the caller has to continue.
///
/// # Errors
/// The records are not in memory.
pub(crate) fn records(
    state: &RemoteDeps,
    partition: &Partition,
    view: &PartitionReadView,
    params: RemoteReadParams,
) -> Result<Option<RemoteRecords>, RemoteCacheMiss> {
    let pointer = view
        .tiered
        .as_deref()
        .filter(|pointer| params.offset < pointer.end_offset);
    let objects =
        pointer.and_then(|pointer| PartitionObjects::new(state, pointer, partition.key().1));
    let objects = objects.ok_or(RemoteCacheMiss::FAILED)?;
    let local_start = view.local_start_offset();
    if let Some(manifest) = objects.cached_manifest() {
        match objects.read(&manifest, params, local_start) {
            // An earlier manifest ends too soon, or its objects were deleted while tiering was switched off.
            Err(miss) if miss.has_failed && manifest.id != objects.manifest_id => {}
            result => return result,
        }
    }
    let manifest = objects.manifest()?;
    objects.read(&manifest, params, local_start)
}

/// The timestamp at an offset in the bucket, without any request. It is exact if the chunk is cached, as it is for an
/// active consumer. Otherwise it is interpolated between the times of the oldest and the newest remote segment.
pub(crate) fn estimate_timestamp(
    state: &RemoteDeps,
    pointer: &TieredState,
    index: PartitionIndex,
    offset: Offset,
) -> Option<TimestampMs> {
    let offset = offset.max(pointer.start_offset);
    if offset >= pointer.end_offset {
        return None;
    }
    let cached = PartitionObjects::new(state, pointer, index).and_then(|objects| {
        let objects = objects.with(CacheAccess::Peek);
        let manifest = objects.cached_manifest()?;
        let chunk = objects
            .locate(&manifest, offset, pointer.end_offset)
            .ok()??
            .chunk;
        Some(chunk.header_at(chunk.position_of(offset))?.max_timestamp)
    });
    cached.or_else(|| {
        let span_ms = i128::from(pointer.newest_ms.saturating_sub(pointer.oldest_ms));
        let elapsed_ms = span_ms * i128::from(offset - pointer.start_offset)
            / i128::from(pointer.end_offset - pointer.start_offset);
        pointer.oldest_ms.checked_add(elapsed_ms.try_into().ok()?)
    })
}

/// The segments that may have records in `from..up_to`.
pub(super) fn segments_in(
    manifest: &RemoteManifest,
    from: Offset,
    up_to: Offset,
) -> impl Iterator<Item = &RemoteSegment> {
    let segments = manifest.segments_from(from).iter();
    segments
        .take_while(move |segment| segment.base_offset.max(from) < up_to)
        .filter(|segment| segment.bytes > 0)
}

struct LocatedChunk {
    key: RemoteCacheKey,
    end_offset: Offset,
    chunk: Arc<VerifiedChunk>,
    index: Arc<RemoteSegmentIndex>,
}

impl PartitionObjects<'_> {
    fn read(
        self,
        manifest: &RemoteManifest,
        params: RemoteReadParams,
        local_start: Offset,
    ) -> Result<Option<RemoteRecords>, RemoteCacheMiss> {
        let Some(found) = self.locate(manifest, params.offset, local_start)? else {
            let is_gap = manifest.end_offset() >= local_start;
            return is_gap.then_some(None).ok_or(RemoteCacheMiss::FAILED);
        };
        let (positions, next_offset) = found.chunk.select(params);
        // A client that only looks at the first records should not cause several downloads.
        if positions.end > found.chunk.bytes.len() / 3 {
            self.with(CacheAccess::ReadAhead)
                .read_ahead(manifest, found.end_offset, local_start);
        }
        let first = found
            .chunk
            .header_at(positions.start)
            .filter(|_| !positions.is_empty());
        let first_offset = first.map_or(params.offset, |header| header.base_offset);
        Ok(Some(RemoteRecords {
            aborted: found
                .index
                .aborted_in(first_offset..next_offset)
                .copied()
                .collect(),
            chunk: found.key,
            ends_chunk: next_offset >= found.end_offset.min(local_start),
            read: ReadResult {
                bytes: found.chunk.slice(positions, &self.reader.pins),
                first_offset,
                next_offset,
                may_have_empty_batch: true,
            },
        }))
    }

    /// The first chunk with records at or after `offset`.
    fn locate(
        self,
        manifest: &RemoteManifest,
        offset: Offset,
        up_to: Offset,
    ) -> Result<Option<LocatedChunk>, RemoteCacheMiss> {
        for segment in segments_in(manifest, offset, up_to) {
            let index = self.index(segment)?;
            if let Some(chunk) = index.chunks_from(offset).first() {
                return Ok(Some(LocatedChunk {
                    key: self.key(segment.log(), chunk.positions.start),
                    end_offset: chunk.end_offset,
                    chunk: self.chunk(segment, &index, chunk)?,
                    index,
                }));
            }
        }
        Ok(None)
    }

    fn read_ahead(self, manifest: &RemoteManifest, offset: Offset, up_to: Offset) {
        let mut left_count = READ_AHEAD_CHUNKS;
        // The indexes of small segments are further ahead, because a chunk cannot be requested without its index.
        for segment in segments_in(manifest, offset, up_to).take(2 * READ_AHEAD_CHUNKS) {
            if let Ok(index) = self.index(segment) {
                for chunk in index.chunks_from(offset).iter().take(left_count) {
                    let _queued = self.chunk(segment, &index, chunk);
                    if chunk.end_offset >= up_to {
                        return;
                    }
                    left_count -= 1;
                }
            } else {
                left_count = 0;
            }
            if left_count == 0 && segment.bytes > tiering::CHUNK_BYTES {
                return;
            }
        }
    }
}
