//! Reads a log for the broker itself: coordinators and the schema registry replay theirs.

use std::ops::Range;

use protocol::records::{Batch, BatchError, split_batches};
use storage::ReadError;
use types::Offset;

use super::LostRanges;
use super::Partition;

/// Without a bound, a log whose last file was removed would be read until housekeeping reopens it.
const RETRIES_MAX: u32 = 100;

impl Partition {
    /// Reads what the log has of these offsets, `chunk_bytes` at a time, and gives `act` each batch with the offset from
    /// which on its records are new. It may wait for the disk.
    pub(crate) fn scan<E: From<ReadError> + From<BatchError>>(
        &self,
        offsets: Range<Offset>,
        chunk_bytes: usize,
        mut act: impl FnMut(&Batch, Offset) -> Result<(), E>,
    ) -> Result<(), E> {
        let checked_reader = |from| {
            let log = self.log.lock();

            LostRanges::of(&log)
                .check(from, offsets.end)
                .map(|()| log.reader())
        };
        let mut reader = checked_reader(offsets.start)?;
        let mut offset = offsets.start.max(reader.log_start_offset());
        let mut retry_count = 0;
        while offset < offsets.end {
            let read = match reader.read(offset, chunk_bytes, offsets.end, true) {
                Ok(read) => read,
                // Compaction or retention has moved the offsets to other files, or a file was removed.
                Err(ReadError::Changed) if retry_count < RETRIES_MAX => {
                    retry_count += 1;
                    storage::find_lost_files(&self.log);
                    reader = checked_reader(offset).inspect_err(|_| self.on_failed_read())?;
                    offset = offset.max(reader.log_start_offset());
                    continue;
                }
                Err(error) => {
                    self.on_failed_read();
                    return Err(error.into());
                }
            };
            if read.next_offset <= offset {
                // What is left was compacted away.
                break;
            }
            for batch in split_batches(read.bytes) {
                act(&batch?, offset)?;
            }
            (offset, retry_count) = (read.next_offset, 0);
        }
        Ok(())
    }
}
