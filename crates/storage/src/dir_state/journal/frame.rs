//! The stored format of the journal. Nothing here touches a disk.
//!
//! ```text
//!  file    | frame | padding | frame | padding | … | frames of earlier uses, or zeros
//! ```
//!
//! Each frame begins a block, so no write touches a block that was acknowledged. It is a [chain](crate::frames) of its own, whose salt is
//! that of the file plus its position. Frames behind a damaged one can therefore still be verified.

use prost::Message;
use types::{Offset, TopicPartition};

use crate::frames::{FILE_HEADER_LEN, FRAME_HEADER_LEN, FrameChain};
use crate::manifest::LogManifest;

/// Also the alignment that `O_DIRECT` needs.
pub(super) const BLOCK_BYTES: usize = 4096;
pub(super) const FRAME_BYTES_MAX: usize = 512 << 10;
/// What the entries of one frame may take, by [`JournalEntry::size_bytes`].
pub(crate) const ENTRIES_BYTES_MAX: usize =
    FRAME_BYTES_MAX - FILE_HEADER_LEN - FRAME_HEADER_LEN - 32;

/// The payload of one write.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct JournalFrame {
    /// Counts the frames from 0, so that a missing one is noticed.
    #[prost(uint64, tag = "1")]
    pub(super) sequence: u64,
    /// The manifest had this many entries durably.
    #[prost(uint64, tag = "2")]
    pub(super) manifest_count: u64,
    #[prost(message, repeated, tag = "3")]
    pub(super) entries: Vec<JournalEntry>,
}

/// Bytes that were appended to a segment. All bytes before them were durable already.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct JournalEntry {
    #[prost(string, tag = "1")]
    pub(crate) topic: String,
    #[prost(int32, tag = "2")]
    pub(crate) partition: i32,
    #[prost(message, required, tag = "3")]
    pub(crate) end: JournalPosition,
    #[prost(bytes = "vec", tag = "4")]
    pub(crate) bytes: Vec<u8>,
}

/// Where an entry ends in its log.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct JournalPosition {
    /// See [`LogStateEntry::journal_epoch`](crate::manifest::LogStateEntry::journal_epoch).
    #[prost(uint64, tag = "1")]
    pub(crate) epoch: u64,
    #[prost(int64, tag = "2")]
    pub(crate) base_offset: Offset,
    /// The size of that segment.
    #[prost(uint64, tag = "3")]
    pub(crate) size_bytes: u64,
    #[prost(int64, tag = "4")]
    pub(crate) end_offset: Offset,
}

impl JournalPosition {
    /// Whether a start has to replay the entry. Otherwise a fence has voided it, or the segments have it durably.
    pub(super) fn is_needed(&self, log: Option<&LogManifest>) -> bool {
        log.is_some_and(|log| {
            let synced = log
                .segments
                .last()
                .map(|last| (last.base_offset, last.size_bytes));
            log.state.journal_epoch == self.epoch
                && Some((self.base_offset, self.size_bytes)) > synced
        })
    }
}

impl JournalEntry {
    pub(super) fn name(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }

    /// Its size in a frame, at most.
    pub(crate) fn size_bytes(&self) -> usize {
        self.encoded_len() + 8
    }
}

impl JournalFrame {
    /// The size of the blocks that it takes.
    pub(super) fn size_bytes(&self) -> usize {
        (FILE_HEADER_LEN + FRAME_HEADER_LEN + self.encoded_len()).next_multiple_of(BLOCK_BYTES)
    }

    /// Appends its blocks to `out`.
    pub(super) fn write(&self, file_salt: u64, position: usize, out: &mut Vec<u8>) {
        let end = out.len() + self.size_bytes();
        FrameChain::begin(salt_at(file_salt, position), out).push(&self.encode_to_vec(), out);
        out.resize(end, 0);
    }

    /// The frame with which these bytes begin, whatever its salt is.
    pub(super) fn read_any(bytes: &[u8]) -> Option<Self> {
        let mut frame = None;
        FrameChain::read(bytes, |payload| {
            frame = Self::decode(payload).ok();
            false
        });
        frame
    }

    /// The valid frames of a file, with their positions.
    pub(super) fn read_all(file: &[u8], file_salt: u64) -> impl Iterator<Item = (usize, Self)> {
        (0..file.len())
            .step_by(BLOCK_BYTES)
            .filter_map(move |position| {
                let bytes = &file[position..];
                let is_own = FrameChain::salt_of(bytes) == Some(salt_at(file_salt, position));
                Some((position, is_own.then(|| Self::read_any(bytes))??))
            })
    }
}

const fn salt_at(file_salt: u64, position: usize) -> u64 {
    file_salt.wrapping_add(position as u64)
}
