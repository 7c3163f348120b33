//! A downloaded chunk of a remote segment, and the slices of it that go into responses.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BatchHeader, split_batches};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::Offset;

use super::RemoteReadParams;
use super::cache::ENTRY_BYTES;

/// The distance between the entries of a chunk's offset index.
const INDEX_INTERVAL_BYTES: usize = 16 * 1024;
/// A smaller slice is copied, because it is not worth keeping the whole chunk in memory.
const SHARED_BYTES_MIN: usize = 64 * 1024;

/// Whole batches with correct checksums and ascending offsets.
#[derive(Debug)]
pub(super) struct VerifiedChunk {
    pub(super) bytes: Bytes,
    /// Begins with the start of the chunk.
    index: Vec<Boundary>,
}

/// A position between two batches, with the end offset of the earlier one.
#[derive(Clone, Copy, Debug)]
struct Boundary {
    position: usize,
    offset: Offset,
}

impl VerifiedChunk {
    /// The memory that a chunk of this size takes.
    pub(super) const fn memory_bytes(bytes: usize) -> usize {
        bytes + (bytes / INDEX_INTERVAL_BYTES + 1) * size_of::<Boundary>()
    }

    /// Checks downloaded bytes against the `offsets` in the segment's index. The first batch may begin below them.
    pub(super) fn new(bytes: Bytes, offsets: Range<Offset>) -> Result<Self, String> {
        let mut index = Vec::with_capacity(bytes.len() / INDEX_INTERVAL_BYTES + 1);
        let (mut position, mut offset) = (0, 0);
        for batch in split_batches(bytes.clone()) {
            let checked = batch.and_then(|batch| batch.check_crc().map(|()| batch.header));
            let header = checked.map_err(|error| error.to_string())?;
            // The checksum does not cover the base offset.
            if !(offset..offsets.end).contains(&header.base_offset)
                || header.last_offset() < offsets.start.max(header.base_offset)
            {
                return Err(format!("unexpected base offset {}", header.base_offset));
            }
            if position >= index.len() * INDEX_INTERVAL_BYTES {
                index.push(Boundary { position, offset });
            }
            position += header.size_in_bytes();
            offset = header.next_offset();
        }
        if index.is_empty() || offset != offsets.end {
            return Err(format!(
                "the batches end at offset {offset} instead of {}",
                offsets.end
            ));
        }
        Ok(Self { bytes, index })
    }

    /// The positions of the batches that a read returns, and the offset after them.
    pub(super) fn select(&self, read: RemoteReadParams) -> (Range<usize>, Offset) {
        let start = self.position_of(read.offset);
        let first = self.header_at(start).filter(|_| read.min_one_batch);
        let first_bytes = first.map_or(0, |header| header.size_in_bytes());
        let limit = start.saturating_add(read.max_bytes.max(first_bytes));
        let end = self.last_boundary(|end| end.position <= limit && end.offset <= read.up_to);
        (start..end.position.max(start), end.offset.max(read.offset))
    }

    /// The position of the first batch that has records at or after `offset`.
    pub(super) fn position_of(&self, offset: Offset) -> usize {
        self.last_boundary(|start| start.offset <= offset).position
    }

    pub(super) fn header_at(&self, position: usize) -> Option<BatchHeader> {
        BatchHeader::parse(self.bytes.get(position..)?).ok()
    }

    fn last_boundary(&self, is_within: impl Fn(&Boundary) -> bool) -> Boundary {
        let mut last = self.index[self.index.partition_point(&is_within).saturating_sub(1)];
        while let Some(header) = self.header_at(last.position) {
            let next = Boundary {
                position: last.position + header.size_in_bytes(),
                offset: header.next_offset(),
            };
            if !is_within(&next) {
                break;
            }
            last = next;
        }
        last
    }

    /// The bytes for a response. A slice pins the chunk until the client has read it, and takes a permit of `pins` for each
    /// byte of the chunk. Without permits the bytes are copied, so that stalled clients cannot block the cache.
    pub(super) fn slice(self: Arc<Self>, positions: Range<usize>, pins: &Arc<Semaphore>) -> Bytes {
        if positions.len() >= SHARED_BYTES_MIN
            && let Ok(bytes) = u32::try_from(Self::memory_bytes(self.bytes.len()) + ENTRY_BYTES)
            && let Ok(_permit) = Arc::clone(pins).try_acquire_many_owned(bytes)
        {
            return Bytes::from_owner(PinnedChunk {
                chunk: self,
                _permit,
            })
            .slice(positions);
        }
        Bytes::copy_from_slice(&self.bytes[positions])
    }
}

struct PinnedChunk {
    chunk: Arc<VerifiedChunk>,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for PinnedChunk {
    fn as_ref(&self) -> &[u8] {
        &self.chunk.bytes
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use protocol::records::{BatchBuilder, Compression};

    use super::*;

    /// Batches of two records at these base offsets.
    fn batches(base_offsets: impl IntoIterator<Item = Offset>) -> Vec<u8> {
        let batch = |base_offset| {
            let mut builder = BatchBuilder::new(Compression::None);
            builder.set_base_offset(base_offset);
            builder.append(0, None, Some(&[7; 5000]), &[]).unwrap();
            builder.append(0, None, None, &[]).unwrap();
            builder.build().unwrap().bytes
        };
        base_offsets
            .into_iter()
            .map(batch)
            .collect::<Vec<_>>()
            .concat()
    }

    /// Every third offset has no record.
    fn chunk() -> VerifiedChunk {
        VerifiedChunk::new(batches((0..60).step_by(3)).into(), 0..59).unwrap()
    }

    proptest! {
        #[test]
        fn select_agrees_with_a_scan_of_all_batches(
            offset in 0..59_i64, up_to in 0..70_i64, max_bytes in 0..40_000_usize, min_one_batch: bool,
        ) {
            let chunk = chunk();
            let count = (max_bytes / (chunk.bytes.len() / 20)).max(min_one_batch.into());
            let visible = (0..60).step_by(3).filter(|base| base + 2 > offset && base + 2 <= up_to);
            let expected: Vec<_> = visible.take(count).collect();
            let (positions, next_offset) = chunk.select(RemoteReadParams { offset, max_bytes, up_to, min_one_batch });
            prop_assert_eq!(next_offset, expected.last().map_or(offset, |base| base + 2));
            prop_assert!(chunk.bytes[positions] == batches(expected));
        }
    }

    #[test]
    fn damaged_bytes_and_wrong_offsets_are_rejected() {
        let is_valid = |bytes: &[u8]| VerifiedChunk::new(bytes.to_vec().into(), 11..16).is_ok();
        let mut bytes = batches([10, 12, 14]);
        assert!(is_valid(&bytes));
        assert!(!is_valid(&bytes[..bytes.len() - 1]) && !is_valid(&[]));
        bytes[100] ^= 1;
        assert!(!is_valid(&bytes));
        for base_offsets in [[8, 12, 14], [10, 11, 14], [10, 12, 15], [10, 1 << 62, 14]] {
            assert!(!is_valid(&batches(base_offsets)), "{base_offsets:?}");
        }
    }

    #[test]
    fn slices_are_copied_while_too_many_chunks_are_pinned() {
        let chunk = Arc::new(chunk());
        let pins = Arc::new(Semaphore::new(chunk.bytes.len() * 3 / 2));
        let slice = || Arc::clone(&chunk).slice(0..SHARED_BYTES_MIN, &pins);
        let (shared, copied) = (slice(), slice());
        assert_eq!(shared.as_ptr(), chunk.bytes.as_ptr());
        assert!(copied == shared && Arc::strong_count(&chunk) == 2);
        drop(shared);
        assert_eq!(slice().as_ptr(), chunk.bytes.as_ptr());
    }
}
