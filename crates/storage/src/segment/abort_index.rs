//! `.txnindex`: the transactions that were aborted by a marker in this segment, in the order of their markers.
//!
//! ```text
//!  entry    | version 2 = 0 | producer id 8 | first offset 8 | last offset 8 | last stable offset 8 |
//!
//!  file     [●●●●][●●●●][●●●●][●●            blocks of 256 entries
//!  recent               [●●●●][●●○○][○       ○ not written yet
//!  blocks   [ ab ][ ab ][ ab ][ ab ][ ab ]   the bounds and the checksum of each
//! ```
//!
//! An abort changes memory only. A search reads only the blocks whose bounds overlap its range, and finds those near
//! the log's end in memory. A million entries take 125 KB of memory. The file is open only while it is read or written.

use bytes::{Buf, BufMut};
use protocol::records::crc32c;
use types::{Offset, ProducerId};

use crate::producers::{AbortedSearch, AbortedTransaction};

const VERSION: i16 = 0;
pub(super) const ENTRY_BYTES: usize = 34;
/// Entries of a block: 8.5 KiB, one read.
pub(super) const BLOCK_COUNT: usize = 256;

/// The count and checksum of an index's entries. Kafka's format has no checksum of its own.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct AbortIndexDigest {
    pub(crate) count: u64,
    /// The sum of the entries' CRC-32C.
    pub(crate) checksum: u32,
}

impl AbortIndexDigest {
    pub(super) fn add(&mut self, entry: &AbortedTransaction) {
        self.count += 1;
        self.checksum = self.checksum.wrapping_add(crc32c(&encode(entry)));
    }

    pub(crate) fn of(entries: &[AbortedTransaction]) -> Self {
        let mut tally = Self::default();
        entries.iter().for_each(|entry| tally.add(entry));
        tally
    }
}

/// The in-memory summary of a block of entries.
#[derive(Debug, Clone, Copy)]
pub(super) struct AbortIndexBlock {
    /// The lowest first offset among its entries.
    first_offset: Offset,
    /// The last offset and the last stable offset of its last entry.
    last_offset: Offset,
    last_stable_offset: Offset,
    /// [`AbortIndexDigest::checksum`] of all entries up to its end.
    checksum: u32,
}

/// See the module's documentation. Changed only under the log's lock.
#[derive(Debug, Clone, Default)]
pub(crate) struct AbortIndex {
    pub(super) blocks: Vec<AbortIndexBlock>,
    pub(super) count: usize,
    /// The last entries, from the beginning of a block on. Has all that are not written, and an incomplete last block.
    pub(super) recent: Vec<AbortedTransaction>,
    /// The number of valid entries in the file.
    pub(super) written_count: usize,
    /// Whether the file may have bytes behind them.
    pub(super) has_surplus: bool,
    pub(super) is_unsynced: bool,
    /// Whether a search did not find in the file what was written to it.
    pub(super) is_damaged: bool,
}

impl AbortIndex {
    pub(super) fn push(&mut self, entry: AbortedTransaction) {
        let before = self.blocks.last().map_or(0, |block| block.checksum);
        let mut block = AbortIndexBlock {
            first_offset: entry.first_offset,
            last_offset: entry.last_offset,
            last_stable_offset: entry.last_stable_offset,
            checksum: before.wrapping_add(crc32c(&encode(&entry))),
        };
        if !self.count.is_multiple_of(BLOCK_COUNT)
            && let Some(begun) = self.blocks.pop()
        {
            block.first_offset = block.first_offset.min(begun.first_offset);
        }
        self.blocks.push(block);
        self.recent.push(entry);
        self.count += 1;
    }

    pub(super) fn tally(&self) -> AbortIndexDigest {
        AbortIndexDigest {
            count: self.count as u64,
            checksum: self.blocks.last().map_or(0, |block| block.checksum),
        }
    }

    /// The number of the first entry in memory.
    pub(super) fn first_recent(&self) -> usize {
        self.count - self.recent.len()
    }

    /// Drops whole blocks from memory that are in the file, as long as `kept_count` entries stay.
    pub(super) fn trim(&mut self, kept_count: usize) {
        let end = self
            .written_count
            .min(self.count.saturating_sub(kept_count));
        let surplus = end.saturating_sub(self.first_recent());
        self.recent.drain(..surplus - surplus % BLOCK_COUNT);
        if self.recent.capacity() > 4 * self.recent.len() {
            self.recent.shrink_to_fit();
        }
    }

    /// A block's entries, if they are in memory.
    pub(super) fn recent_block(&self, number: usize) -> Option<&[AbortedTransaction]> {
        let start = (number * BLOCK_COUNT).checked_sub(self.first_recent())?;
        self.recent.get(start..)?.chunks(BLOCK_COUNT).next()
    }

    /// What a complete block in the file must add up to.
    pub(super) fn tally_of_block(&self, number: usize) -> AbortIndexDigest {
        let checksum = |number: usize| self.blocks.get(number).map_or(0, |block| block.checksum);
        let before = number.checked_sub(1).map_or(0, checksum);
        AbortIndexDigest {
            count: BLOCK_COUNT as u64,
            checksum: checksum(number).wrapping_sub(before),
        }
    }

    /// The first block with a marker at `offset` or beyond.
    pub(super) fn block_from(&self, offset: Offset) -> usize {
        (self.blocks).partition_point(|block| block.last_offset < offset)
    }

    /// Searches from block `first` on. Stops at a block that has to be read from the file, and returns its number.
    pub(super) fn search(&self, first: usize, search: &mut AbortedSearch) -> Option<usize> {
        let first = first.max(self.block_from(search.from));
        for (number, block) in self.blocks.iter().enumerate().skip(first) {
            if search.is_complete() {
                break;
            }
            if block.first_offset >= search.end {
                search.pass(block.last_stable_offset);
                continue;
            }
            let Some(entries) = self.recent_block(number) else {
                return Some(number);
            };
            let passed = entries.partition_point(|entry| entry.last_offset < search.from);
            search.look_at(entries.iter().skip(passed).copied());
        }
        None
    }
}

/// The entries of a `.txnindex` file, and how many bytes behind them are no entries.
#[must_use]
pub fn decode_aborts(bytes: &[u8]) -> (Vec<AbortedTransaction>, usize) {
    let decode = |mut entry: &[u8]| {
        (entry.get_i16() == VERSION).then(|| AbortedTransaction {
            producer_id: ProducerId(entry.get_i64()),
            first_offset: entry.get_i64(),
            last_offset: entry.get_i64(),
            last_stable_offset: entry.get_i64(),
        })
    };
    let entries: Vec<_> = bytes.chunks_exact(ENTRY_BYTES).map_while(decode).collect();
    let rest_bytes = bytes.len() - entries.len() * ENTRY_BYTES;
    (entries, rest_bytes)
}

/// The contents of a file with these entries.
pub(crate) fn encode_aborts(entries: &[AbortedTransaction]) -> Vec<u8> {
    entries.iter().flat_map(encode).collect()
}

fn encode(entry: &AbortedTransaction) -> [u8; ENTRY_BYTES] {
    let mut bytes = [0; ENTRY_BYTES];
    let mut out = &mut bytes[..];
    out.put_i16(VERSION);
    out.put_i64(entry.producer_id.0);
    out.put_i64(entry.first_offset);
    out.put_i64(entry.last_offset);
    out.put_i64(entry.last_stable_offset);
    bytes
}
