//! The batches of a mirror topic. They have no producer, which leaves two fields of the header unused: the producer epoch
//! marks the batch as mirrored, and the base sequence holds the leader epoch that the batch has in the source.

use bytes::Bytes;
use types::{LeaderEpoch, Offset, ProducerIdAndEpoch, TimestampMs};

use crate::records::{Batch, BatchHeader, MAGIC, NO_TIMESTAMP, empty_batch, header_for_producer};

/// Producers without an ID send the epoch -1 or 0.
const MIRRORED: ProducerIdAndEpoch = ProducerIdAndEpoch::new(-1, i16::MAX);
/// The source's leader epoch of a batch that has none there.
pub const NO_EPOCH: i32 = -1;

/// The header of the copy of a batch, whose CRC must be right.
#[must_use]
pub fn header(original: &Batch) -> BatchHeader {
    let source_epoch = original.header.partition_leader_epoch.0;
    BatchHeader {
        base_offset: original.header.base_offset,
        ..header_for_producer(original, MIRRORED, source_epoch)
    }
}

/// A batch without records, after which the log ends at `end`.
#[must_use]
pub fn gap(end: Offset, source_epoch: i32) -> Bytes {
    empty(end, source_epoch, NO_TIMESTAMP)
}

/// The copy of a batch without records, which must not pass for the copy of a marker.
#[must_use]
pub fn copy_of_empty(original: &BatchHeader) -> Bytes {
    let source_epoch = if is_promotion_gap(original) {
        NO_EPOCH
    } else {
        original.partition_leader_epoch.0
    };
    // Without a timestamp, the copy would be a gap. The batch that ends an accepted loss may have none.
    let timestamp = if is_gap(original) {
        NO_TIMESTAMP
    } else {
        original.max_timestamp.max(0)
    };
    empty(original.next_offset(), source_epoch, timestamp)
}

fn empty(end: Offset, source_epoch: i32, timestamp: TimestampMs) -> Bytes {
    let (_, bytes) = empty_batch(&BatchHeader {
        base_offset: end - 1,
        batch_length: 0,
        partition_leader_epoch: LeaderEpoch::NONE,
        magic: MAGIC,
        crc: 0,
        attributes: 0,
        last_offset_delta: 0,
        base_timestamp: timestamp,
        max_timestamp: timestamp,
        producer_id: MIRRORED.id,
        producer_epoch: MIRRORED.epoch,
        base_sequence: source_epoch,
        record_count: 0,
    });
    Bytes::copy_from_slice(&bytes)
}

/// Whether [`gap`] has made the batch. One that compaction has emptied keeps its timestamp.
#[must_use]
pub fn is_gap(header: &BatchHeader) -> bool {
    source_epoch(header).is_some()
        && (header.record_count, header.max_timestamp) == (0, NO_TIMESTAMP)
}

/// Whether the batch is a gap that no source has, as after a forced promotion.
#[must_use]
pub fn is_promotion_gap(header: &BatchHeader) -> bool {
    is_gap(header) && header.base_sequence == NO_EPOCH
}

/// Whether the last batch of a log is a gap in place of the source's markers or aborted records.
#[must_use]
pub fn replaces_marker(header: &BatchHeader) -> bool {
    is_gap(header) && header.base_sequence != NO_EPOCH
}

/// The leader epoch of a mirrored batch in its source. `None` for a producer's batch.
#[must_use]
pub fn source_epoch(header: &BatchHeader) -> Option<i32> {
    let is_mirrored = (header.producer_id, header.producer_epoch) == (MIRRORED.id, MIRRORED.epoch);
    is_mirrored.then_some(header.base_sequence)
}
