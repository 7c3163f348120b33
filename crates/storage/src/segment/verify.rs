//! Verifies the checksums of batches that were read.
//!
//! ```text
//!   0             from                      to                        size
//!   │ was verified  │ may have come from disk │ written here, in memory │
//! ```

use std::ops::Range;

use protocol::records::{BatchHeader, verify_crc};
use types::Offset;

use super::LogSegment;
use super::read::ReadRequest;
use crate::ReadError;

/// The part of a segment that may have come from the disk since it was last verified: positions, the second one
/// exclusive. The other parts were verified or written by this process, and have been in memory since, as far as it can
/// know.
#[derive(Debug, Default)]
pub(super) struct UnverifiedRange {
    from: u64,
    to: u64,
    /// How often bytes may have been read from the disk.
    disk_reads: u64,
}

impl UnverifiedRange {
    /// The part below this position.
    pub(super) fn below(position: u64) -> Self {
        Self {
            to: position,
            ..Self::default()
        }
    }

    fn is_nothing(&self) -> bool {
        self.from >= self.to
    }
}

/// The undamaged part of a read.
pub(super) struct ValidPart {
    pub(super) len: usize,
    pub(super) next_offset: Offset,
}

impl LogSegment {
    /// Called when bytes from `position` on may be read from the disk. The kernel reads ahead, so that concerns all
    /// bytes up to the end of the segment.
    pub(super) fn on_read_from_disk(&self, position: u64) {
        let mut unverified = self.unverified.lock();
        let is_first = unverified.is_nothing() || position < unverified.from;
        unverified.from = if is_first { position } else { unverified.from };
        unverified.to = self.size_bytes();
        unverified.disk_reads += 1;
    }

    /// Whether no byte at these positions may have come from the disk since it was last verified.
    pub(super) fn is_verified(&self, positions: &Range<u64>) -> bool {
        let unverified = self.unverified.lock();
        unverified.from.max(positions.start) >= unverified.to.min(positions.end)
    }

    /// Call it before a read that is to be verified.
    pub(super) fn disk_reads(&self) -> u64 {
        self.unverified.lock().disk_reads
    }

    /// Verifies batches that begin at `position`. Returns how much of them is undamaged; `None` if they need no
    /// verification. `disk_reads` is the value from before the read: if other bytes were read from the disk since,
    /// these may be damaged, and the segment's part is not marked as verified.
    pub(super) fn verify(
        &self,
        bytes: &[u8],
        position: u64,
        disk_reads: u64,
        wanted: &ReadRequest,
    ) -> Result<Option<ValidPart>, ReadError> {
        if wanted.is_direct {
            // These bytes say nothing about those in the page cache.
            return self.intact(bytes, bytes.len(), position, wanted).map(Some);
        }
        let end = position + bytes.len() as u64;
        let (from, to) = {
            let unverified = self.unverified.lock();
            (unverified.from.max(position), unverified.to.min(end))
        };
        if !wanted.verifies_crc || from >= to {
            return Ok(None);
        }
        let unverified_bytes = usize::try_from(to - position).unwrap_or(usize::MAX);
        let intact = self.intact(bytes, unverified_bytes, position, wanted)?;
        let mut unverified = self.unverified.lock();
        let sound_end = position + intact.len as u64;
        if unverified.disk_reads == disk_reads && (position..sound_end).contains(&unverified.from) {
            unverified.from = sound_end;
        }
        Ok(Some(intact))
    }

    /// The batches in front of the first damaged one. They are returned, and the next read reports the damage. Only
    /// batches that begin within the first `unverified` bytes can be damaged.
    fn intact(
        &self,
        bytes: &[u8],
        unverified: usize,
        position: u64,
        wanted: &ReadRequest,
    ) -> Result<ValidPart, ReadError> {
        let mut intact = ValidPart {
            len: 0,
            next_offset: wanted.offset,
        };
        while let Some(rest) = bytes.get(intact.len..).filter(|rest| !rest.is_empty()) {
            let checked = BatchHeader::parse(rest)
                .map_err(|error| error.to_string())
                .and_then(|header| {
                    let batch = rest.get(..header.size_in_bytes());
                    let is_held = intact.len >= unverified;
                    match batch.is_some_and(|batch| is_held || verify_crc(batch)) {
                        true => Ok(header),
                        false => Err("the checksum does not match".to_owned()),
                    }
                });
            match checked {
                Ok(header) => {
                    intact.len += header.size_in_bytes();
                    intact.next_offset = header.next_offset();
                }
                Err(reason) if intact.len == 0 => {
                    return Err(self.bad(position, wanted, reason));
                }
                Err(_) => break,
            }
        }
        Ok(intact)
    }
}
