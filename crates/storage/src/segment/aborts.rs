//! Reads and writes a segment's `.txnindex` file. [`abort_index`](super::abort_index) has its format.

use std::io::{self, IoSlice};

use types::Offset;

use super::abort_index::{
    AbortIndex, AbortIndexDigest, BLOCK_COUNT, ENTRY_BYTES, decode_aborts, encode_aborts,
};
use super::{LogSegment, SegmentReadMode};
use crate::disk::{DiskFile, write_all_at};
use crate::files::names::LogFileKind;
use crate::producers::{AbortedSearch, AbortedTransaction};
use crate::{Error, ReadError};

/// Entries that stay in memory at least after they were written: enough for consumers near the end of the log.
const RECENT_KEPT: usize = 2 * BLOCK_COUNT;
/// A file is read in steps of so many entries when its log is opened.
const STEP_COUNT: usize = 16 * BLOCK_COUNT;

/// Why a search for aborted transactions failed.
#[derive(Debug)]
pub(crate) enum AbortSearchError {
    /// The index may lack entries. A scan of the log rebuilds it.
    Unindexed,
    Read(ReadError),
}

impl LogSegment {
    /// Whether the segment has aborted transactions, or a file that had some.
    pub(crate) fn has_abort_index(&self) -> bool {
        self.aborts.read().is_some()
    }

    /// Whether a search has found the file damaged.
    pub(crate) fn has_damaged_aborts(&self) -> bool {
        self.aborts.read().as_ref().is_some_and(|it| it.is_damaged)
    }

    pub(crate) fn tally_of_aborts(&self) -> AbortIndexDigest {
        let index = self.aborts.read();
        index
            .as_ref()
            .map_or_else(AbortIndexDigest::default, |it| it.tally())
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
            let path = self.path(LogFileKind::TransactionIndex);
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
        if self.has_damaged_aborts() || self.tally_of_aborts() != AbortIndexDigest::of(entries) {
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
    pub(crate) fn open_aborts(
        &self,
        kept_end: Offset,
        tallied_end: Offset,
    ) -> io::Result<AbortIndexDigest> {
        let file = self.disk.open(&self.path(LogFileKind::TransactionIndex))?;
        let (mut index, mut tally) = (Box::<AbortIndex>::default(), AbortIndexDigest::default());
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
        mode: SegmentReadMode,
    ) -> Result<(), AbortSearchError> {
        let mut first = 0;
        loop {
            let next = self.aborts.read().as_ref().and_then(|index| {
                let number = index.search(first, search)?;
                Some((number, index.tally_of_block(number)))
            });
            let Some((number, tally)) = next else {
                return Ok(());
            };
            if mode == SegmentReadMode::Cached {
                return Err(AbortSearchError::Read(ReadError::WouldBlock));
            }
            let entries = self.read_block(number, tally);
            search.look_at(entries.map_err(|why| self.on_unread_block(why))?);
            first = number + 1;
        }
    }

    fn read_block(
        &self,
        number: usize,
        tally: AbortIndexDigest,
    ) -> Result<Vec<AbortedTransaction>, AbortSearchError> {
        let path = self.path(LogFileKind::TransactionIndex);
        let file = self.disk.open(&path);
        match file.and_then(|file| read(&*file, number * BLOCK_COUNT, BLOCK_COUNT)) {
            Ok(entries) if AbortIndexDigest::of(&entries) == tally => Ok(entries),
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(AbortSearchError::Read(Error::io(&path, error).into()))
            }
            _ => Err(AbortSearchError::Unindexed),
        }
    }

    fn on_unread_block(&self, why: AbortSearchError) -> AbortSearchError {
        if self.is_changed() {
            return AbortSearchError::Read(ReadError::Changed);
        }
        if let (AbortSearchError::Unindexed, Some(index)) = (&why, self.aborts.write().as_mut()) {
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
