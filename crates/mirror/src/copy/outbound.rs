//! What one request carries for one partition of the target.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use protocol::RecordSet;
use protocol::records::{Batch, BatchHeader};
use types::Offset;

use crate::records::PositionedRecords;
use crate::{Error, Result};

/// One batch for `Produce`, or any number for `MirrorAppend`.
#[derive(Clone, Debug)]
pub(super) struct PackedRecords {
    /// The batches, in pieces that share the fetched bytes.
    pub(super) pieces: Vec<Bytes>,
    pub(super) size_bytes: usize,
    pub(super) record_count: u64,
    /// Distinguishes the requests in flight.
    pub(super) sequence: i32,
    /// The offsets of the source that become consecutive offsets of the copy.
    pub(super) offsets: Vec<Range<Offset>>,
    /// The source's leader epoch at their end.
    pub(super) leader_epoch: i32,
    /// Whether its records are so old that the target may forget their producer at any time.
    pub(super) is_expired: bool,
    /// `None` for `Produce`.
    pub(super) mirror_append: Option<MirrorAppendFields>,
}

/// What a `MirrorAppend` has besides its batches.
#[derive(Clone, Debug)]
pub(super) struct MirrorAppendFields {
    pub(super) link: Arc<str>,
    pub(super) expected_end: Offset,
    pub(super) log_start_offset: Option<Offset>,
}

impl PackedRecords {
    pub(super) fn records(&self) -> RecordSet {
        self.pieces.iter().cloned().collect()
    }

    /// Adds the next `MirrorAppend` to this one.
    pub(super) fn extend(&mut self, next: Self) {
        self.pieces.extend(next.pieces);
        self.size_bytes += next.size_bytes;
        self.record_count += next.record_count;
        self.offsets.extend(next.offsets);
        self.leader_epoch = next.leader_epoch;
        if let (Some(own), Some(next)) = (&mut self.mirror_append, next.mirror_append) {
            own.log_start_offset = own.log_start_offset.max(next.log_start_offset);
        }
    }

    /// Whether a batch of the target has these records. The target may have recompressed them, or set their time.
    pub(super) fn is_stored_as(&self, stored: &Batch) -> Result<bool> {
        let header = self.pieces.first().map(|first| BatchHeader::parse(first));
        if header.is_some_and(|header| header.is_ok_and(|it| it.crc == stored.header.crc)) {
            return Ok(true);
        }
        let sent = Batch::parse(&self.records().to_bytes());
        let sent = sent.map_err(|error| Error::batch(stored.header.base_offset, &error))?;
        let mut copies = PositionedRecords::of(stored)?;
        for original in PositionedRecords::of(&sent)? {
            let (original, copy) = (original?, copies.next().transpose()?);
            if !copy.is_some_and(|copy| copy.is_copy_of(&original)) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
