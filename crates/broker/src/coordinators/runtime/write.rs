//! What a shard has decided becomes one batch of its partition.

use std::fmt;

use coordinator::handover::KeyAndValue;
use protocol::records::{Batch, BatchBuilder, BuildError, Compression};
use types::{Offset, ProducerIdAndEpoch, TimestampMs};

use super::{Coordinator, Hosted};
use crate::partition::AppendFailure;

/// Larger batches could not be carried to followers, nor be loaded. Shards refuse long before what would
/// make one; this is the last line.
const BATCH_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Why a batch could not be written although it might have been a moment ago.
#[derive(Debug)]
pub(crate) enum WriteFailure {
    /// A record cannot be written down.
    Encode(coordinator::RecordError),
    /// The batch cannot be built.
    Build(BuildError),
    /// The batch would be larger than any should be.
    TooLarge,
    /// The partition refused it.
    Append(AppendFailure),
}

impl std::error::Error for WriteFailure {}

impl fmt::Display for WriteFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Encode(error) => write!(f, "{error}"),
            Self::Build(error) => write!(f, "{error}"),
            Self::TooLarge => f.write_str("the batch is too large"),
            Self::Append(AppendFailure::Log { error, .. }) => write!(f, "{error}"),
            Self::Append(failure) => write!(f, "{failure:?}"),
        }
    }
}

impl<C: Coordinator> Hosted<C> {
    /// Appends keys and values as one batch, in the shard's epoch. Returns where it ends (exclusive).
    ///
    /// The bytes are in the page cache on return; the high watermark says when they cannot be lost.
    pub(crate) fn append(
        &self,
        records: impl Iterator<Item = Result<KeyAndValue, WriteFailure>>,
        now_ms: TimestampMs,
    ) -> Result<Offset, WriteFailure> {
        let batch = batch_of(records, None, now_ms)?;
        let appended = self.partition.append_own(batch, self.led_since);
        Ok(appended.map_err(WriteFailure::Append)?.end_offset)
    }
}

/// One batch of keys and values, in the producer's transaction if there is one.
pub(crate) fn batch_of(
    records: impl Iterator<Item = Result<KeyAndValue, WriteFailure>>,
    transaction: Option<ProducerIdAndEpoch>,
    now_ms: TimestampMs,
) -> Result<Batch, WriteFailure> {
    let mut builder = BatchBuilder::new(Compression::None);
    if let Some(producer) = transaction {
        // As in Kafka, every such batch has sequence 0.
        builder
            .set_producer(producer.id, producer.epoch, 0)
            .set_transactional(true);
    }
    for record in records {
        let (key, value) = record?;
        builder
            .append(now_ms, Some(&key), value.as_deref(), &[])
            .map_err(WriteFailure::Build)?;
        if builder.size_in_bytes() > BATCH_BYTES_MAX {
            return Err(WriteFailure::TooLarge);
        }
    }
    builder.build().map_err(WriteFailure::Build)
}
