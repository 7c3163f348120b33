//! Reading a segment file batch by batch, in bounded memory.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{Batch, BatchHeader, HEADER_LEN, Record};
use storage::disk::{Disk as _, DiskFile, RealDisk};

/// The largest batch that is read. A larger size means a damaged header.
const BATCH_BYTES_MAX: usize = 1 << 30;
/// How much of the unused space is checked at a time.
const ZEROS_READ_BYTES: u64 = 1 << 20;

/// The trouble with what follows the last batch of a broker that was killed.
pub(super) const UNUSED: &str =
    "zeros: space preallocated by a broker that did not shut down cleanly";

/// A segment file and the position of the next batch.
#[derive(Debug)]
pub(crate) struct SegmentDumpReader {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    size_bytes: u64,
    position: u64,
}

/// A batch and its position in the file.
#[derive(Debug)]
pub(crate) struct PositionedBatch {
    pub(crate) position: u64,
    pub(crate) batch: Batch,
}

impl SegmentDumpReader {
    pub(crate) fn open(path: &Path) -> std::io::Result<Self> {
        let file = RealDisk.open_to_read(path)?;
        Ok(Self {
            path: path.to_owned(),
            size_bytes: file.len()?,
            file,
            position: 0,
        })
    }

    /// The size of the file when it was opened.
    pub(crate) fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    /// The next batch; `None` at the end. Reading ends with the first error, since the size of a damaged batch does
    /// not lead to the next one.
    pub(crate) fn next_batch(&mut self) -> Option<Result<PositionedBatch, String>> {
        let left = self.size_bytes - self.position;
        if left == 0 {
            return None;
        }
        let position = self.position;
        let read = self.read_batch(left);
        match &read {
            Ok(batch) => self.position += batch.bytes.len() as u64,
            Err(_) => self.position = self.size_bytes,
        }
        let at = |reason| format!("{}: at byte {position}: {reason}", self.path.display());
        Some(
            read.map(|batch| PositionedBatch { position, batch })
                .map_err(at),
        )
    }

    /// Whether the file has only zeros from this position to its end.
    pub(super) fn is_unused_from(&mut self, position: u64) -> Result<bool, String> {
        self.position = position;
        while self.position < self.size_bytes {
            let bytes = self.read((self.size_bytes - self.position).min(ZEROS_READ_BYTES))?;
            if bytes.iter().any(|byte| *byte != 0) {
                return Ok(false);
            }
            self.position += bytes.len() as u64;
        }
        Ok(true)
    }

    fn read_batch(&self, left: u64) -> Result<Batch, String> {
        let header = self.read(left.min(HEADER_LEN as u64))?;
        if header.iter().all(|byte| *byte == 0) {
            return Err(UNUSED.to_owned());
        }
        let size = BatchHeader::parse(&header)
            .map_err(|e| e.to_string())?
            .size_in_bytes();
        if size > BATCH_BYTES_MAX {
            return Err(format!("a batch of {size} bytes"));
        }
        let bytes = self.read(left.min(size as u64))?;
        Batch::parse(&bytes).map_err(|error| error.to_string())
    }

    fn read(&self, length: u64) -> Result<Bytes, String> {
        let mut buffer = vec![0; usize::try_from(length).map_err(|e| e.to_string())?];
        let mut filled = 0;
        while filled < buffer.len() {
            let position = self.position + filled as u64;
            match self.file.read_at(&mut buffer[filled..], position) {
                Ok(0) => return Err("the file was truncated while it was being read".to_owned()),
                Ok(count) => filled += count,
                Err(error) => return Err(error.to_string()),
            }
        }
        Ok(buffer.into())
    }
}

/// The records of a batch, or why they cannot be read.
pub(crate) fn read_records(batch: &Batch) -> Result<Vec<Record>, String> {
    const DECOMPRESSED_BYTES_MAX: usize = 256 * 1024 * 1024;
    let records = batch
        .records(DECOMPRESSED_BYTES_MAX)
        .map_err(|error| error.to_string())?;
    records
        .map(|record| record.map_err(|error| error.to_string()))
        .collect()
}
