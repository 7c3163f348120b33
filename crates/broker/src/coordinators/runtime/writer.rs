//! The broker's [`PartitionWriter`]: a shard's records become one batch of its partition.

use std::time::Duration;

use coordinator::CoordinatorRecordError;
use coordinator::runtime::{AppendFailed, EncodedKeyValue, EncodedRecords, PartitionWriter};
use protocol::records::{Batch, BatchBuilder, BuildError, Compression};
use storage::AppendError;
use tracing::warn;
use types::{ErrorCode, LeaderEpoch, Offset, ProducerIdAndEpoch, TimestampMs};

use super::{CoordinatorRuntime, ShardHandle, SharedShard};
use crate::partition::{AppendPrecheckError, PartitionAppendError, VerificationGuard};

/// A larger batch could be neither replicated nor loaded. This is a safeguard: shards enforce much lower limits.
const BATCH_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Why a coordinator's batch was not written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BatchWriteError {
    #[error(transparent)]
    Encode(#[from] CoordinatorRecordError),
    #[error(transparent)]
    Build(#[from] BuildError),
    #[error("the batch is larger than {BATCH_BYTES_MAX} bytes")]
    TooLarge,
    #[error(transparent)]
    Log(AppendError),
    #[error("the partition rejected the batch: {0:?}")]
    Rejected(PartitionAppendError),
}

/// This broker, as a shard uses it while its lock is held.
pub(crate) struct BrokerPartitionWriter<'a, S: SharedShard> {
    pub(super) coordinator: &'a CoordinatorRuntime<S>,
    pub(super) shard: &'a ShardHandle<S>,
    /// Proves that the partition is in the request's transaction, if it has one.
    pub(super) guard: VerificationGuard,
}

impl<S: SharedShard> BrokerPartitionWriter<'_, S> {
    /// Appends one batch and returns its end offset (exclusive). It is durable only once the high watermark covers it.
    pub(crate) fn try_append(
        &self,
        records: impl Iterator<Item = Result<EncodedKeyValue, CoordinatorRecordError>>,
        now_ms: TimestampMs,
    ) -> Result<Offset, BatchWriteError> {
        let batch = batch_of(records, None, now_ms)?;
        match self
            .shard
            .partition
            .append_own(batch, self.shard.elected_epoch)
        {
            Ok(appended) => Ok(appended.end_offset),
            Err(PartitionAppendError::Log { error, .. }) => Err(BatchWriteError::Log(error)),
            Err(failure) => Err(BatchWriteError::Rejected(failure)),
        }
    }
}

impl<S: SharedShard> PartitionWriter<S> for BrokerPartitionWriter<'_, S> {
    fn check_writable(&mut self) -> Result<(), ErrorCode> {
        let writable = self.shard.partition.check_append(self.shard.elected_epoch);
        writable.map_err(|reason| match reason {
            AppendPrecheckError::NotLeader => ErrorCode::NotCoordinator,
            AppendPrecheckError::TooFewInSync | AppendPrecheckError::DiskFull => {
                ErrorCode::CoordinatorNotAvailable
            }
        })
    }

    fn has_leader_lease(&mut self) -> bool {
        self.coordinator
            .core
            .has_leader_lease(&self.shard.partition)
    }

    fn is_clock_trusted(&mut self) -> bool {
        self.coordinator.core.cluster_clock.is_trusted()
    }

    fn leader_epoch(&mut self) -> Option<LeaderEpoch> {
        (self.shard.partition).coordinator_epoch(self.shard.elected_epoch)
    }

    fn append(
        &mut self,
        records: EncodedRecords<'_>,
        now_ms: TimestampMs,
    ) -> Result<Offset, AppendFailed> {
        self.try_append(records, now_ms).map_err(|error| {
            let partition = self.shard.partition.topic_partition();
            warn!(%partition, %error, "a coordinator failed to append; its shard will be reloaded");
            AppendFailed
        })
    }

    fn append_in_transaction(
        &mut self,
        records: EncodedRecords<'_>,
        producer: ProducerIdAndEpoch,
        now_ms: TimestampMs,
    ) -> Result<Offset, ErrorCode> {
        let batch = batch_of(records, Some(producer), now_ms);
        let batch = batch.map_err(|_too_large| ErrorCode::InvalidCommitOffsetSize)?;
        let shard = self.shard;
        match shard
            .partition
            .append_offsets(batch, shard.elected_epoch, self.guard)
        {
            Ok(appended) => Ok(appended.end_offset),
            Err(PartitionAppendError::Log { error, .. }) => Err(match error {
                AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
                AppendError::OutsideTransaction { .. } => ErrorCode::InvalidTxnState,
                _ => ErrorCode::CoordinatorNotAvailable,
            }),
            Err(PartitionAppendError::TooFewInSync) => Err(ErrorCode::CoordinatorNotAvailable),
            Err(_) => Err(ErrorCode::NotCoordinator),
        }
    }

    fn load(&mut self, delay: Duration) {
        self.coordinator.load(self.shard.shared(), delay);
    }

    fn perform(&mut self, action: S::Action<'_>) {
        let perform = self.coordinator.hooks.perform.as_ref();
        perform.expect("a coordinator with actions has a hook for them")(self.shard, action);
    }
}

/// Builds one uncompressed batch, in the producer's transaction if there is one.
pub(crate) fn batch_of(
    records: impl Iterator<Item = Result<EncodedKeyValue, CoordinatorRecordError>>,
    transaction: Option<ProducerIdAndEpoch>,
    now_ms: TimestampMs,
) -> Result<Batch, BatchWriteError> {
    let mut builder = BatchBuilder::new(Compression::None);
    if let Some(producer) = transaction {
        // As in Kafka, every such batch has sequence 0.
        builder
            .set_producer(producer.id, producer.epoch, 0)
            .set_transactional(true);
    }
    for record in records {
        let (key, value) = record?;
        builder.append(now_ms, Some(&key), value.as_deref(), &[])?;
        if builder.size_in_bytes() > BATCH_BYTES_MAX {
            return Err(BatchWriteError::TooLarge);
        }
    }
    Ok(builder.build()?)
}
