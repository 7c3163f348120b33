//! The batches of a mirror topic. They have no producer, which leaves two fields of the header unused: the producer epoch
//! marks the batch as mirrored, and the base sequence holds the leader epoch that the batch has in the source.

use bytes::Bytes;
use protocol::records::{
    Batch, BatchHeader, MAGIC, NO_TIMESTAMP, empty_batch, header_for_producer,
};
use types::{LeaderEpoch, Offset, ProducerIdAndEpoch};

/// Producers without an ID send the epoch -1 or 0.
const MIRRORED: ProducerIdAndEpoch = ProducerIdAndEpoch::new(-1, i16::MAX);
/// The source's leader epoch of a batch that has none there.
pub(crate) const NO_EPOCH: i32 = -1;

/// The header of the copy of a batch, whose CRC must be right.
pub(crate) fn header(original: &Batch) -> BatchHeader {
    let source_epoch = original.header.partition_leader_epoch.0;
    BatchHeader {
        base_offset: original.header.base_offset,
        ..header_for_producer(original, MIRRORED, source_epoch)
    }
}

/// A batch without records, after which the log ends at `end`.
pub(crate) fn gap(end: Offset, source_epoch: i32) -> Bytes {
    let (_, bytes) = empty_batch(&BatchHeader {
        base_offset: end - 1,
        batch_length: 0,
        partition_leader_epoch: LeaderEpoch::NONE,
        magic: MAGIC,
        crc: 0,
        attributes: 0,
        last_offset_delta: 0,
        base_timestamp: NO_TIMESTAMP,
        max_timestamp: NO_TIMESTAMP,
        producer_id: MIRRORED.id,
        producer_epoch: MIRRORED.epoch,
        base_sequence: source_epoch,
        record_count: 0,
    });
    Bytes::copy_from_slice(&bytes)
}

/// Whether [`gap`] has made the batch. One that compaction has emptied keeps its timestamp.
pub(crate) fn is_gap(header: &BatchHeader) -> bool {
    source_epoch(header).is_some()
        && (header.record_count, header.max_timestamp) == (0, NO_TIMESTAMP)
}

/// The leader epoch of a mirrored batch in its source. `None` for a producer's batch.
pub(crate) fn source_epoch(header: &BatchHeader) -> Option<i32> {
    let is_mirrored = (header.producer_id, header.producer_epoch) == (MIRRORED.id, MIRRORED.epoch);
    is_mirrored.then_some(header.base_sequence)
}
