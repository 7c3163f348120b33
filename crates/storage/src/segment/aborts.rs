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

use std::io::{self, IoSlice};

use bytes::{Buf, BufMut};
use protocol::records::crc32c;
use types::{Offset, ProducerId};

use super::{Mode, Segment};
use crate::disk::{DiskFile, write_all_at};
use crate::files::names::Kind;
use crate::producers::{AbortedSearch, AbortedTransaction};
use crate::{Error, ReadError};

const VERSION: i16 = 0;
const ENTRY_BYTES: usize = 34;
/// Entries of a block: 8.5 KiB, one read.
const BLOCK_COUNT: usize = 256;
/// Entries that stay in memory at least after they were written: enough for consumers near the end of the log.
const RECENT_KEPT: usize = 2 * BLOCK_COUNT;
/// A file is read in steps of so many entries when its log is opened.
const STEP_COUNT: usize = 16 * BLOCK_COUNT;

/// Why a search has no result.
#[derive(Debug)]
pub(crate) enum Unanswered {
    /// The index may lack entries. A scan of the log mends that.
    Unindexed,
    Read(ReadError),
}

/// Tells one list of entries from another. Kafka's format has no checksum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) count: u64,
    /// The sum of the entries' CRC-32C.
    pub(crate) checksum: u32,
}

impl Tally {
    fn add(&mut self, entry: &AbortedTransaction) {
        self.count += 1;
        self.checksum = self.checksum.wrapping_add(crc32c(&encode(entry)));
    }

    fn of(entries: &[AbortedTransaction]) -> Self {
        let mut tally = Self::default();
        entries.iter().for_each(|entry| tally.add(entry));
        tally
    }
}

/// What memory keeps of a block.
#[derive(Debug, Clone, Copy)]
struct Block {
    /// The lowest of its entries.
    first_offset: Offset,
    /// Those of its last entry.
    last_offset: Offset,
    last_stable_offset: Offset,
    /// [`Tally::checksum`] of all entries up to its end.
    checksum: u32,
}

/// See the module's documentation. Changed only under the log's lock.
#[derive(Debug, Clone, Default)]
pub(crate) struct AbortIndex {
    blocks: Vec<Block>,
    count: usize,
    /// The last entries, from the beginning of a block on. Has all that are not written, and an incomplete last block.
    recent: Vec<AbortedTransaction>,
    /// The number of valid entries in the file.
    written_count: usize,
    /// Whether the file may have bytes behind them.
    has_surplus: bool,
    is_unsynced: bool,
    /// Whether a search did not find in the file what was written to it.
    is_damaged: bool,
}

impl AbortIndex {
    fn push(&mut self, entry: AbortedTransaction) {
        let before = self.blocks.last().map_or(0, |block| block.checksum);
        let mut block = Block {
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

    fn tally(&self) -> Tally {
        Tally {
            count: self.count as u64,
            checksum: self.blocks.last().map_or(0, |block| block.checksum),
        }
    }

    /// The number of the first entry in memory.
    fn first_recent(&self) -> usize {
        self.count - self.recent.len()
    }

    /// Drops whole blocks from memory that are in the file, as long as `kept_count` entries stay.
    fn trim(&mut self, kept_count: usize) {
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
    fn recent_block(&self, number: usize) -> Option<&[AbortedTransaction]> {
        let start = (number * BLOCK_COUNT).checked_sub(self.first_recent())?;
        self.recent.get(start..)?.chunks(BLOCK_COUNT).next()
    }

    /// What a complete block in the file must add up to.
    fn tally_of_block(&self, number: usize) -> Tally {
        let checksum = |number: usize| self.blocks.get(number).map_or(0, |block| block.checksum);
        let before = number.checked_sub(1).map_or(0, checksum);
        Tally {
            count: BLOCK_COUNT as u64,
            checksum: checksum(number).wrapping_sub(before),
        }
    }

    /// The first block with a marker at `offset` or beyond.
    fn block_from(&self, offset: Offset) -> usize {
        (self.blocks).partition_point(|block| block.last_offset < offset)
    }

    /// Searches from block `first` on. Stops at a block that has to be read from the file, and returns its number.
    fn search(&self, first: usize, search: &mut AbortedSearch) -> Option<usize> {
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

impl Segment {
    /// Whether the segment has aborted transactions, or a file that had some.
    pub(crate) fn has_abort_index(&self) -> bool {
        self.aborts.read().is_some()
    }

    /// Whether a search has found the file damaged.
    pub(crate) fn has_damaged_aborts(&self) -> bool {
        self.aborts.read().as_ref().is_some_and(|it| it.is_damaged)
    }

    pub(crate) fn tally_of_aborts(&self) -> Tally {
        let index = self.aborts.read();
        index.as_ref().map_or_else(Tally::default, |it| it.tally())
    }

    /// Adds an entry in memory. Returns whether [`write_aborts`](Self::write_aborts) is due.
    pub(crate) fn push_abort(&self, entry: AbortedTransaction) -> bool {
        let mut index = self.aborts.write();
        let index = index.get_or_insert_default();
        index.push(entry);
        index.count.is_multiple_of(BLOCK_COUNT)
    }

    /// Makes the file equal to the index. Does not sync it.
    pub(crate) fn write_aborts(&self, is_active: bool) -> Result<(), Error> {
        let mut index = self.aborts.write();
        let Some(index) = index.as_mut() else {
            return Ok(());
        };
        if index.written_count < index.count || index.has_surplus {
            let path = self.path(Kind::TransactionIndex);
            let file = self.disk.create(&path);
            let written = file.and_then(|file| write_rest(&*file, index));
            written.map_err(|e| Error::io(&path, e))?;
        }
        index.trim(if is_active { RECENT_KEPT } else { 0 });
        Ok(())
    }

    /// Whether the file was written since the last call. The caller has it synced.
    pub(crate) fn take_unsynced_aborts(&self) -> bool {
        let mut index = self.aborts.write();
        (index.as_mut()).is_some_and(|it| std::mem::take(&mut it.is_unsynced))
    }

    /// Replaces all entries, unless they are the same and the file is sound. Writes nothing.
    pub(crate) fn replace_aborts(&self, entries: &[AbortedTransaction]) {
        if self.has_damaged_aborts() || self.tally_of_aborts() != Tally::of(entries) {
            let mut index = index_of(entries);
            index.has_surplus = true;
            *self.aborts.write() = Some(index);
        }
    }

    /// Assumes that `entries` are the contents of the file of this sealed segment.
    pub(crate) fn trust_aborts(&self, entries: &[AbortedTransaction]) {
        let mut index = index_of(entries);
        index.written_count = index.count;
        index.trim(0);
        *self.aborts.write() = Some(index).filter(|index| index.count > 0);
    }

    /// Reads the file as far as its entries are in order, and takes those with markers below `kept_end`. Returns the
    /// tally of those with markers below `tallied_end`.
    pub(crate) fn open_aborts(&self, kept_end: Offset, tallied_end: Offset) -> io::Result<Tally> {
        let file = self.disk.open(&self.path(Kind::TransactionIndex))?;
        let (mut index, mut tally) = (Box::<AbortIndex>::default(), Tally::default());
        let mut next_offset = self.base_offset;
        'file: for first in (0..).step_by(STEP_COUNT) {
            let entries = read(&*file, first, STEP_COUNT)?;
            for entry in &entries {
                if entry.last_offset < next_offset || entry.first_offset > entry.last_offset {
                    break 'file;
                }
                next_offset = entry.last_offset.saturating_add(1);
                if entry.last_offset < tallied_end {
                    tally.add(entry);
                }
                if entry.last_offset < kept_end {
                    index.push(*entry);
                }
            }
            index.written_count = index.count;
            index.trim(RECENT_KEPT);
            if entries.len() < STEP_COUNT {
                break;
            }
        }
        index.written_count = index.count;
        index.has_surplus = file.len()? != position_of(index.count);
        *self.aborts.write() = Some(index);
        Ok(tally)
    }

    /// Takes over the entries of `old`, a segment over the same files, whose markers are below `end`. Returns `false`
    /// if some of them could not be read, and are left out.
    pub(crate) fn inherit_aborts(&self, old: &Self, end: Offset) -> bool {
        let Some(mut index) = old.aborts.read().clone() else {
            return true;
        };
        let number = index.block_from(end);
        let mut is_complete = true;
        if number < index.blocks.len() {
            let entries = match index.recent_block(number) {
                Some(entries) => Ok(entries.to_vec()),
                None => self.read_block(number, index.tally_of_block(number)),
            };
            is_complete = entries.is_ok();
            let count = number * BLOCK_COUNT;
            let recent_count = count.saturating_sub(index.first_recent());
            index.recent.truncate(recent_count);
            index.blocks.truncate(number);
            index.count = count;
            let entries = entries.unwrap_or_default().into_iter();
            for entry in entries.take_while(|entry| entry.last_offset < end) {
                index.push(entry);
            }
            index.written_count = index.written_count.min(index.count);
            index.has_surplus = true;
        }
        *self.aborts.write() = Some(index);
        is_complete
    }

    /// Continues a search with this segment's entries. Holds no lock while it reads the file.
    pub(crate) fn search_aborts(
        &self,
        search: &mut AbortedSearch,
        mode: Mode,
    ) -> Result<(), Unanswered> {
        let mut first = 0;
        loop {
            let next = self.aborts.read().as_ref().and_then(|index| {
                let number = index.search(first, search)?;
                Some((number, index.tally_of_block(number)))
            });
            let Some((number, tally)) = next else {
                return Ok(());
            };
            if mode == Mode::Cached {
                return Err(Unanswered::Read(ReadError::WouldBlock));
            }
            let entries = self.read_block(number, tally);
            search.look_at(entries.map_err(|why| self.on_unread_block(why))?);
            first = number + 1;
        }
    }

    fn read_block(
        &self,
        number: usize,
        tally: Tally,
    ) -> Result<Vec<AbortedTransaction>, Unanswered> {
        let path = self.path(Kind::TransactionIndex);
        let file = self.disk.open(&path);
        match file.and_then(|file| read(&*file, number * BLOCK_COUNT, BLOCK_COUNT)) {
            Ok(entries) if Tally::of(&entries) == tally => Ok(entries),
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(Unanswered::Read(Error::io(&path, error).into()))
            }
            _ => Err(Unanswered::Unindexed),
        }
    }

    fn on_unread_block(&self, why: Unanswered) -> Unanswered {
        if self.is_changed() {
            return Unanswered::Read(ReadError::Changed);
        }
        if let (Unanswered::Unindexed, Some(index)) = (&why, self.aborts.write().as_mut()) {
            index.is_damaged = true;
        }
        why
    }
}

fn index_of(entries: &[AbortedTransaction]) -> Box<AbortIndex> {
    let mut index = Box::<AbortIndex>::default();
    entries.iter().for_each(|entry| index.push(*entry));
    index
}

fn write_rest(file: &dyn DiskFile, index: &mut AbortIndex) -> io::Result<()> {
    let first = index.written_count - index.first_recent();
    let bytes = encode_aborts(index.recent.get(first..).unwrap_or_default());
    index.is_unsynced = true;
    let position = position_of(index.written_count);
    write_all_at(file, &mut [IoSlice::new(&bytes)], position)?;
    if index.has_surplus {
        file.set_len(position_of(index.count))?;
    }
    (index.written_count, index.has_surplus) = (index.count, false);
    Ok(())
}

fn position_of(number: usize) -> u64 {
    number as u64 * ENTRY_BYTES as u64
}

/// Reads up to `count` entries from entry `first` on; fewer if the file ends, or has something else there.
fn read(file: &dyn DiskFile, first: usize, count: usize) -> io::Result<Vec<AbortedTransaction>> {
    let mut bytes = vec![0; count * ENTRY_BYTES];
    let read = file.read_at(&mut bytes, position_of(first))?;
    bytes.truncate(read);
    Ok(decode_aborts(&bytes).0)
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
