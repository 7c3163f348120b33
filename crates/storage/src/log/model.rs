//! The arguments and results of a log's functions.

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{AcceptedBatch, Batch, BatchHeader};
use types::{Clock, Offset, TimestampMs, TopicId, TopicPartition};

use crate::disk::Disk;
use crate::{AppendError, AppendOrigin, LogConfig};

/// The dependencies of a log.
#[derive(Debug, Clone)]
pub struct LogDeps {
    /// The file system.
    pub disk: Arc<dyn Disk>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
}

/// How the process that last wrote the log ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastShutdown {
    /// All logs were flushed, and the clean-shutdown marker was written. Nothing is scanned.
    Clean,
    /// The process ended without closing its logs, but the machine stayed up, so everything that was written is there.
    /// The log is scanned from the recovery point on. Only the last batch of the active segment may be incomplete.
    Killed,
    /// The logs were not closed, and it is unknown whether the machine stayed up. The log is scanned from the recovery
    /// point on, with all checksums. Only the active segment may be truncated.
    Unclean,
    /// The machine went down, and any write that was not synced may be lost. The log is scanned from the recovery point
    /// on, and may be truncated anywhere above it.
    PowerLoss,
    /// The machine stayed up, but its disk has lost writes. The log is treated as after [`PowerLoss`](Self::PowerLoss).
    /// The kernel counts the lost writes as written, so what the page cache still has of them is written again.
    FailedSync,
}

impl LastShutdown {
    /// Whether any write that was not synced may be lost.
    pub(crate) fn is_lossy(self) -> bool {
        matches!(self, Self::PowerLoss | Self::FailedSync)
    }
}

/// How to open a log.
#[derive(Debug, Clone)]
pub struct LogOpenOptions {
    /// The partition's folder. Created if it does not exist.
    pub dir: PathBuf,
    /// The partition.
    pub topic_partition: TopicPartition,
    /// Written to `partition.metadata` if that does not exist. Opening fails if the file has another topic id, unless the manifest has this one.
    pub topic_id: Option<TopicId>,
    /// The settings.
    pub config: LogConfig,
    /// From its checkpoint: records below it were durable. This and the next three offsets count only for a log that has no manifest.
    pub recovery_point: Offset,
    /// The log start offset from its checkpoint. The log may start later.
    pub log_start_offset: Offset,
    /// The high watermark from its checkpoint.
    pub high_watermark: Offset,
    /// The clean offset from its checkpoint.
    pub clean_offset: Option<Offset>,
    /// How the last process ended.
    pub shutdown: LastShutdown,
}

/// The results of opening a log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Bytes that were scanned beyond the recovery point; zero after a clean shutdown.
    pub scanned_bytes: u64,
    /// Bytes removed from the end of the log, because they were incomplete or damaged, or followed such a batch.
    pub cut_bytes: u64,
    /// The new end of the log, if something was removed.
    pub cut_at_offset: Option<Offset>,
    /// What was wrong with the first removed batch.
    pub cut_reason: Option<String>,
    /// Index files that were rebuilt, because they were missing or implausible.
    pub rebuilt_indexes: u32,
}

/// A batch that `protocol::records::validate_for_append` has accepted.
#[derive(Debug, Clone)]
pub struct ValidatedBatch {
    pub(super) batch: Batch,
    pub(super) origin: AppendOrigin,
}

impl From<AcceptedBatch> for ValidatedBatch {
    fn from(validated: AcceptedBatch) -> Self {
        Self {
            batch: validated.batch,
            origin: AppendOrigin::default(),
        }
    }
}

impl ValidatedBatch {
    /// Accepts a complete batch that this node has built itself, so that its checksum is known to be right.
    ///
    /// # Errors
    /// [`AppendError::Malformed`] if the bytes are not exactly one batch of format 2.
    pub fn new(bytes: &Bytes) -> Result<Self, AppendError> {
        let malformed = |reason: String| AppendError::Malformed { offset: 0, reason };
        let batch = Batch::parse(bytes).map_err(|e| malformed(e.to_string()))?;
        if batch.bytes.len() != bytes.len() {
            return Err(malformed("unexpected bytes after the batch".to_owned()));
        }
        let origin = AppendOrigin::default();
        Ok(Self { batch, origin })
    }

    /// Says who writes the batch, which decides the rules for its append. Without this, it is a client whose
    /// transaction coordinator was not asked.
    #[must_use]
    pub fn with_origin(self, origin: AppendOrigin) -> Self {
        Self { origin, ..self }
    }

    /// The batch's header, as the producer sent it.
    #[must_use]
    pub fn header(&self) -> &BatchHeader {
        &self.batch.header
    }

    /// The batch as the producer sent it.
    #[must_use]
    pub fn bytes(&self) -> &Bytes {
        &self.batch.bytes
    }
}

/// The result of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppendInfo {
    /// Offset of the first record; for a duplicate, that of the first attempt.
    pub base_offset: Offset,
    /// Offset of the last record, inclusive.
    pub last_offset: Offset,
    /// The append time for the response to `Produce`: set for `LogAppendTime` batches, else -1.
    pub log_append_time: TimestampMs,
    /// The log start offset.
    pub log_start_offset: Offset,
    /// Whether the batch was a retry, so that nothing was written.
    pub duplicate: bool,
    /// Whether the leader's log did not know the producer before.
    pub is_new_producer: bool,
}

/// The result of a read.
#[derive(Debug, Clone)]
pub struct ReadResult {
    /// Complete batches, the first of which contains the requested offset. Empty at the end of the log.
    pub bytes: Bytes,
    /// Base offset of the first batch, which may be lower than the requested offset; or the requested offset if nothing
    /// was read.
    pub first_offset: Offset,
    /// Where to continue reading: the offset after the last batch, or the requested offset if nothing was read.
    pub next_offset: Offset,
    /// `false` if every batch is known to have records.
    pub may_have_empty_batch: bool,
}
