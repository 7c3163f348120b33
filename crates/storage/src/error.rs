//! Errors of files, appends and reads, grouped by what the caller can do about them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, ProducerIdAndEpoch};

use crate::disk;

/// A log or a log directory could not be opened, written, flushed or deleted.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// The operating system returned an error. The state on disk is as it was before the call.
    #[error("{path}: {source}", path = path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: Arc<io::Error>,
    },
    /// Data that was durable is damaged. The replica has to be repaired from another one; nothing was truncated or
    /// changed.
    #[error(
        "{path} is corrupt at byte {position}, near offset {offset}: {reason}",
        path = path.display()
    )]
    Corrupt {
        /// The damaged file.
        path: PathBuf,
        /// Position in the file, in bytes.
        position: u64,
        /// The offset expected at this position.
        offset: Offset,
        /// What is wrong.
        reason: String,
    },
    /// The log or its whole directory is offline after an earlier failure: a failed fsync, or a partial write that
    /// could not be undone. Only a restart helps.
    #[error("{path} is offline: {reason}", path = path.display())]
    Offline {
        /// The directory.
        path: PathBuf,
        /// Why it is offline.
        reason: String,
    },
    /// This node may not use the directory: it belongs to another cluster or node, is in use by another process, or is
    /// neither formatted nor empty.
    #[error("log directory {path}: {reason}", path = path.display())]
    Refused {
        /// The log directory.
        path: PathBuf,
        /// Why, and what to do about it.
        reason: String,
    },
    /// The call makes no sense: an offset outside the log, or a partition that exists already.
    #[error("{0}")]
    Invalid(String),
}

impl Error {
    pub(crate) fn io(path: &Path, source: io::Error) -> Self {
        Self::Io {
            path: path.to_owned(),
            source: Arc::new(source),
        }
    }

    /// Whether the disk is full, so that deleting old segments would help.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        matches!(self, Self::Io { source, .. } if source.kind() == io::ErrorKind::StorageFull)
    }

    /// Whether the file or directory does not exist.
    pub(crate) fn is_not_found(&self) -> bool {
        matches!(self, Self::Io { source, .. } if source.kind() == io::ErrorKind::NotFound)
    }

    /// Whether a file could not be opened because descriptors or memory are lacking, which may be temporary.
    pub(crate) fn is_short_of_resources(&self) -> bool {
        matches!(self, Self::Io { source, .. } if disk::is_short_of_resources(source))
    }

    /// Whether a sync failed, so that what it should have written may be lost.
    pub(crate) fn is_failed_sync(&self) -> bool {
        matches!(self, Self::Io { source, .. } if disk::is_failed_sync(source))
    }

    /// Whether the disk is failing, so that nothing else in its directory is reliable.
    pub(crate) fn is_device_failure(&self) -> bool {
        matches!(self, Self::Io { source, .. } if disk::is_device_failure(source))
    }

    /// Whether it is `EIO`, which a single bad sector can cause.
    pub(crate) fn is_media_error(&self) -> bool {
        let code = Some(rustix::io::Errno::IO.raw_os_error());
        matches!(self, Self::Io { source, .. } if source.raw_os_error() == code)
    }

    /// Whether the log refuses all calls until it is opened again.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        matches!(self, Self::Offline { .. })
    }
}

/// A batch was not appended. The log is as it was before the call.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AppendError {
    /// The sequence number neither follows the producer's last one nor repeats one of its last five batches:
    /// `OUT_OF_ORDER_SEQUENCE_NUMBER`.
    #[error(
        "producer {producer_id} sent sequence {sequence} to offset {offset}, \
         its last sequence was {last_sequence}"
    )]
    OutOfOrderSequence {
        /// The producer.
        producer_id: ProducerId,
        /// The batch's first sequence.
        sequence: i32,
        /// The producer's last known sequence number, -1 if it has none.
        last_sequence: i32,
        /// The offset that the batch would have got.
        offset: Offset,
    },
    /// The producer id was used with a newer epoch already: `INVALID_PRODUCER_EPOCH`.
    #[error("producer {producer_id} has epoch {current}, the batch has {epoch}")]
    InvalidProducerEpoch {
        /// The producer.
        producer_id: ProducerId,
        /// The batch's epoch.
        epoch: ProducerEpoch,
        /// The newest known epoch.
        current: ProducerEpoch,
    },
    /// A transactional batch would open a transaction that its coordinator does not know, or has ended already:
    /// `INVALID_TXN_STATE`.
    #[error("producer {producer} has no open transaction on this partition")]
    OutsideTransaction {
        /// The batch's producer.
        producer: ProducerIdAndEpoch,
    },
    /// The batch is not transactional, but its producer has an open transaction: `INVALID_TXN_STATE`.
    #[error("producer {producer} has an open transaction, and the batch is not part of it")]
    InsideTransaction {
        /// The batch's producer.
        producer: ProducerIdAndEpoch,
    },
    /// A newer coordinator has written a marker for this producer already: `TRANSACTION_COORDINATOR_FENCED`.
    #[error("producer {producer_id} has coordinator epoch {current}, the marker has {epoch}")]
    CoordinatorFenced {
        /// The producer.
        producer_id: ProducerId,
        /// The marker's coordinator epoch.
        epoch: i32,
        /// The newest known coordinator epoch.
        current: i32,
    },
    /// The producer is new to the log, and the broker has reached its [limit](crate::ProducerIdLimit):
    /// `THROTTLING_QUOTA_EXCEEDED`.
    #[error("the broker has reached its limit of {count_max} producer IDs")]
    TooManyProducers {
        /// The limit.
        count_max: usize,
    },
    /// The batches are larger than a segment may be: `RECORD_LIST_TOO_LARGE`.
    #[error("{size_bytes} bytes exceed the segment size of {segment_bytes}")]
    LargerThanSegment {
        /// Size of the append.
        size_bytes: u64,
        /// `segment.bytes`.
        segment_bytes: u64,
    },
    /// The batch is a retry, and the file with its first attempt is missing. No other replica may have copied it.
    #[error("the first attempt of this retry, at offset {offset}, is missing")]
    RetryOfMissing {
        /// The base offset of the first attempt.
        offset: Offset,
    },
    /// The batch has an older leader epoch than the log's latest.
    #[error("leader epoch {epoch} is older than {latest}, the log's latest")]
    StaleLeaderEpoch {
        /// The epoch of the append.
        epoch: LeaderEpoch,
        /// The log's latest.
        latest: LeaderEpoch,
    },
    /// The bytes from the leader do not continue this log.
    #[error("bytes for offset {offset} do not continue a log that ends at {log_end_offset}")]
    UnexpectedOffset {
        /// First offset of the refused batch.
        offset: Offset,
        /// Where the log ends.
        log_end_offset: Offset,
    },
    /// The bytes are not complete batches of format 2 with correct checksums.
    #[error("malformed batch at offset {offset}: {reason}")]
    Malformed {
        /// The batch's offset, or the offset that it would have got.
        offset: Offset,
        /// What is wrong.
        reason: String,
    },
    /// The disk returned an error, or the log is offline.
    #[error(transparent)]
    Storage(#[from] Error),
}

/// Why a read returned nothing.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ReadError {
    /// The offset is below the log start or above the log end.
    #[error("offset {offset} is outside {log_start_offset}..={log_end_offset}")]
    OffsetOutOfRange {
        /// The requested offset.
        offset: Offset,
        /// First offset of the log.
        log_start_offset: Offset,
        /// End of the log, exclusive.
        log_end_offset: Offset,
    },
    /// Only from [`LogReader::try_read_cached`](crate::LogReader::try_read_cached): the bytes are not in the page
    /// cache. Read again on a thread that may block.
    #[error("the bytes are not in memory")]
    WouldBlock,
    /// The log was truncated, or the segment was deleted, after the reader was created. Create a new reader.
    #[error("the log changed during the read")]
    Changed,
    /// The data on disk is damaged, or the disk returned an error.
    #[error(transparent)]
    Storage(#[from] Error),
}
