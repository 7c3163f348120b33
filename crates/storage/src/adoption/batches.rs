//! Reads a file of batches from its start, in any format, and verifies every checksum.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{
    Batch, BatchError, CompressionLevels, LOG_OVERHEAD, is_legacy, size_of_first, upgrade_message,
};
use types::{LeaderEpoch, Offset};

use crate::Error;
use crate::disk::{Disk, DiskFile};

const WINDOW_BYTES: usize = 1 << 20;
/// The most that a compressed message of an old format may inflate to.
const WRAPPER_BYTES_MAX: usize = 512 << 20;

/// A batch of a file.
#[derive(Debug)]
pub struct FoundBatch {
    /// In format v2.
    pub batch: Batch,
    /// Whether the file has it in format v0 or v1.
    pub is_old: bool,
    /// Its size in the file.
    pub stored_bytes: u64,
}

/// Why the rest of a batch file cannot be read.
#[derive(Debug)]
pub(super) enum BatchFileError {
    Disk(Error),
    Damage(BatchError),
}

/// A segment, or a snapshot of Kafka's metadata.
#[derive(Debug)]
pub struct BatchFile {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    size_bytes: u64,
    /// Of the next batch.
    position: u64,
    /// What is read of the file from there on.
    window: Bytes,
    /// Old messages have no leader epoch, and replicas compare their logs by it. They get that of the batch before them.
    pub(super) epoch: LeaderEpoch,
    /// The levels at which converted messages are compressed.
    pub(super) levels: CompressionLevels,
}

impl BatchFile {
    /// Opens the file for reading only.
    ///
    /// # Errors
    /// The disk's.
    pub fn open(disk: &dyn Disk, path: &Path) -> Result<Self, Error> {
        let file = disk.open_to_read(path).map_err(|e| Error::io(path, e))?;
        Ok(Self {
            path: path.to_owned(),
            size_bytes: file.len().map_err(|e| Error::io(path, e))?,
            file,
            position: 0,
            window: Bytes::new(),
            epoch: LeaderEpoch(0),
            levels: CompressionLevels::DEFAULT,
        })
    }

    /// The next batch; `None` at the end of the file.
    ///
    /// # Errors
    /// The disk's, or [`Error::Corrupt`].
    pub fn next_batch(&mut self) -> Result<Option<FoundBatch>, Error> {
        self.read().map_err(|stop| match stop {
            BatchFileError::Disk(error) => error,
            BatchFileError::Damage(damage) => self.corrupt(-1, damage.to_string()),
        })
    }

    pub(super) fn read(&mut self) -> Result<Option<FoundBatch>, BatchFileError> {
        if self.position == self.size_bytes {
            return Ok(None);
        }
        self.fill(LOG_OVERHEAD)?;
        let size = size_of_first(&self.window).map_err(BatchFileError::Damage)?;
        self.fill(size)?;
        let is_old = is_legacy(&self.window);
        let batch = match is_old {
            true => upgrade_message(&self.window, self.epoch, self.levels, WRAPPER_BYTES_MAX),
            false => Batch::parse(&self.window).and_then(|it| it.check_crc().map(|()| it)),
        };
        let batch = batch.map_err(BatchFileError::Damage)?;
        self.epoch = self.epoch.max(batch.header.partition_leader_epoch);
        self.window = self.window.slice(size..);
        self.position += size as u64;
        Ok(Some(FoundBatch {
            batch,
            is_old,
            stored_bytes: size as u64,
        }))
    }

    /// Where the batches end that were read.
    pub(super) const fn position(&self) -> u64 {
        self.position
    }

    pub(super) fn corrupt(&self, offset: Offset, reason: String) -> Error {
        Error::Corrupt {
            path: self.path.clone(),
            position: self.position,
            offset,
            reason,
        }
    }

    /// Sees to it that the window has so many bytes. Never allocates more than the file has.
    fn fill(&mut self, needed: usize) -> Result<(), BatchFileError> {
        if self.window.len() >= needed {
            return Ok(());
        }
        let left = usize::try_from(self.size_bytes - self.position).unwrap_or(usize::MAX);
        let incomplete =
            |available| BatchFileError::Damage(BatchError::Incomplete { needed, available });
        if left < needed {
            return Err(incomplete(left));
        }
        let mut bytes = vec![0; needed.max(WINDOW_BYTES).min(left)];
        let read = self.file.read_at(&mut bytes, self.position);
        let read = read.map_err(|e| BatchFileError::Disk(Error::io(&self.path, e)))?;
        if read < needed {
            return Err(incomplete(read));
        }
        bytes.truncate(read);
        self.window = bytes.into();
        Ok(())
    }
}
