//! An index: a sorted list of fixed-size entries, all of them in a file, the newest ones also in memory.
//!
//! ```text
//!  .index      | rel. offset 4 | position 4 |  …      .timeindex  | timestamp 8 | rel. offset 4 |  …
//!
//!  file     ●●●●●●●●●●●●●●●●●●●●●●●●
//!  recent                       ●●●●●●○○○     ○ not written yet
//! ```
//!
//! An append changes memory only, and [`SegmentIndex::write`] writes the new entries to the file. If a lookup needs older
//! entries, it searches the file with a few small reads. No file is mapped into memory, an idle log's index uses none,
//! and the file can be rebuilt from the log.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{Disk, DiskFile, write_all_at};

/// An entry of fixed size, sorted by its key.
pub(crate) trait IndexEntry: Copy + std::fmt::Debug + PartialEq {
    const SIZE: usize;
    type Key: Ord + Copy;
    fn key(&self) -> Self::Key;
    fn encode(&self, out: &mut Vec<u8>);
    /// `bytes` must have [`Self::SIZE`] bytes.
    fn decode(bytes: &[u8]) -> Option<Self>;
    /// Whether this entry may come after `before`.
    fn may_follow(&self, before: &Self) -> bool;
}

/// An entry of the offset index: the last offset of a batch, and the batch's position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OffsetEntry {
    /// Last offset of the batch, minus the segment's base offset. Inclusive.
    pub(crate) relative_offset: i32,
    /// Position of the batch in the file.
    pub(crate) position: i32,
}

/// An entry of the time index: the largest timestamp so far, and the last offset of its batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimeEntry {
    pub(crate) timestamp: i64,
    /// Last offset of the batch, minus the segment's base offset. Inclusive.
    pub(crate) relative_offset: i32,
}

impl IndexEntry for OffsetEntry {
    const SIZE: usize = 8;
    type Key = i32;

    fn key(&self) -> i32 {
        self.relative_offset
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.relative_offset.to_be_bytes());
        out.extend(self.position.to_be_bytes());
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (offset, position) = bytes.split_first_chunk::<4>()?;
        Some(Self {
            relative_offset: i32::from_be_bytes(*offset),
            position: i32::from_be_bytes(*position.first_chunk::<4>()?),
        })
    }

    fn may_follow(&self, before: &Self) -> bool {
        self.relative_offset > before.relative_offset && self.position > before.position
    }
}

impl IndexEntry for TimeEntry {
    const SIZE: usize = 12;
    type Key = i64;

    fn key(&self) -> i64 {
        self.timestamp
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.timestamp.to_be_bytes());
        out.extend(self.relative_offset.to_be_bytes());
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (timestamp, offset) = bytes.split_first_chunk::<8>()?;
        Some(Self {
            timestamp: i64::from_be_bytes(*timestamp),
            relative_offset: i32::from_be_bytes(*offset.first_chunk::<4>()?),
        })
    }

    fn may_follow(&self, before: &Self) -> bool {
        self.timestamp > before.timestamp && self.relative_offset >= before.relative_offset
    }
}

/// The number of an index's entries, and the last one. Its file may have more.
#[derive(Debug, Clone, Copy)]
pub(crate) struct IndexEnd<E> {
    pub(crate) count: u64,
    pub(crate) last: Option<E>,
}

/// Entries that stay in memory after they were written: enough for consumers near the end of the log.
const RECENT_KEPT: usize = 512;
/// [`SegmentIndex::push`] asks for a write after this many unwritten entries.
const UNWRITTEN_MAX: usize = 1024;
/// A search ends with one read of this many entries.
const SEARCH_WINDOW: u64 = 256;

/// A segment's offset index or time index.
#[derive(Debug)]
pub(crate) struct SegmentIndex<E> {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    /// The number of valid entries in the file.
    written: u64,
    /// The last entries, beginning with number `written - recent_written`.
    recent: Vec<E>,
    /// How many of `recent` are also in the file.
    recent_written: usize,
    /// Whether the file may have writes that were not synced.
    is_unsynced: bool,
}

impl<E: IndexEntry> SegmentIndex<E> {
    /// An index with the first `written` entries of its file. Further entries in the file are overwritten, or truncated
    /// when the index is sealed.
    pub(crate) fn of_file(disk: Arc<dyn Disk>, path: PathBuf, written: u64) -> Self {
        Self {
            disk,
            path,
            written,
            recent: Vec::new(),
            recent_written: 0,
            is_unsynced: false,
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn len(&self) -> u64 {
        self.written + self.unwritten().len() as u64
    }

    fn unwritten(&self) -> &[E] {
        self.recent.get(self.recent_written..).unwrap_or_default()
    }

    /// Appends an entry in memory. An entry that must not come after the last one is left out, because an index may
    /// have fewer entries. Returns whether [`write`](Self::write) is due.
    pub(crate) fn push(&mut self, entry: E) -> bool {
        if self.recent.last().is_none_or(|last| entry.may_follow(last)) {
            self.recent.push(entry);
        }
        self.unwritten().len() >= UNWRITTEN_MAX
    }

    /// The last entry.
    pub(crate) fn last(&self) -> io::Result<Option<E>> {
        if let Some(last) = self.recent.last() {
            return Ok(Some(*last));
        }
        match self.written.checked_sub(1) {
            Some(last) => Ok(read(&*self.disk.open(&self.path)?, last, 1)?.pop()),
            None => Ok(None),
        }
    }

    /// The last entry of the file, if it is also in memory.
    pub(crate) fn last_written(&self) -> Option<E> {
        self.recent
            .get(self.recent_written.checked_sub(1)?)
            .copied()
    }

    /// Where the index ends; `None` unless all entries are in the file and the last one is in memory.
    pub(crate) fn end(&self) -> Option<IndexEnd<E>> {
        let (count, last) = (self.written, self.recent.last().copied());
        let is_known = !self.has_unwritten() && (last.is_some() || count == 0);
        is_known.then_some(IndexEnd { count, last })
    }

    /// Continues an index [of a file](Self::of_file) there.
    pub(crate) fn resume(&mut self, end: IndexEnd<E>, is_synced: bool) {
        self.written = end.count;
        self.recent = end.last.into_iter().collect();
        self.recent_written = self.recent.len();
        self.is_unsynced = end.count > 0 && !is_synced;
    }

    /// The last entry with a key of at most `key`, if it is in memory.
    pub(crate) fn floor_in_memory(&self, key: E::Key) -> Option<E> {
        let after = self.recent.partition_point(|entry| entry.key() <= key);
        self.recent.get(after.checked_sub(1)?).copied()
    }

    /// Whether memory has all entries of the file.
    pub(crate) fn is_all_in_memory(&self) -> bool {
        self.recent.len() as u64 == self.len()
    }

    /// The last entry with a key of at most `key`.
    pub(crate) fn floor(&self, key: E::Key) -> io::Result<Option<E>> {
        if let Some(entry) = self.floor_in_memory(key) {
            return Ok(Some(entry));
        }
        if self.is_all_in_memory() {
            return Ok(None);
        }
        let file = self.disk.open(&self.path)?;
        let (mut low, mut high) = (0, self.written);
        while high - low > SEARCH_WINDOW {
            let middle = low + (high - low) / 2;
            match read::<E>(&*file, middle, 1)?.first() {
                Some(entry) if entry.key() <= key => low = middle,
                _ => high = middle,
            }
        }
        let window = read::<E>(&*file, low, high - low)?;
        let after = window.partition_point(|entry| entry.key() <= key);
        Ok(after.checked_sub(1).and_then(|i| window.get(i)).copied())
    }

    /// All entries, from the file and from memory.
    pub(crate) fn load(&self) -> io::Result<Vec<E>> {
        let mut entries = Vec::new();
        if self.written > 0 {
            entries = read(&*self.disk.open(&self.path)?, 0, self.written)?;
        }
        entries.extend_from_slice(self.unwritten());
        Ok(entries)
    }

    /// Appends the new entries to the file. Does not sync it, because it can be rebuilt.
    pub(crate) fn write(&mut self) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(self.unwritten().len() * E::SIZE);
        for entry in self.unwritten() {
            entry.encode(&mut bytes);
        }
        if bytes.is_empty() {
            return Ok(());
        }
        let file = self.disk.create(&self.path)?;
        self.is_unsynced = true;
        write_all_at(
            &*file,
            &mut [IoSlice::new(&bytes)],
            self.written * E::SIZE as u64,
        )?;
        self.written = self.len();
        let surplus = self.recent.len().saturating_sub(RECENT_KEPT);
        self.recent.drain(..surplus);
        self.recent_written = self.recent.len();
        Ok(())
    }

    /// Writes the new entries and truncates the file to its entries, as Kafka does when a segment is closed. Only the
    /// last entry stays in memory. Returns whether the file has to be synced, because of this or an earlier write.
    pub(crate) fn seal(&mut self) -> io::Result<bool> {
        self.write()?;
        self.is_unsynced |= !self.disk.exists(&self.path)?;
        let file = self.disk.create(&self.path)?;
        let size_bytes = self.written * E::SIZE as u64;
        let has_surplus = file.len()? != size_bytes;
        if has_surplus {
            self.is_unsynced = true;
            file.set_len(size_bytes)?;
        }
        self.recent = self.recent.last().copied().into_iter().collect();
        self.recent_written = self.recent.len();
        Ok(self.is_unsynced)
    }

    /// Keeps `entries` in memory and removes the file. The next start rebuilds a missing file, but would trust an
    /// incomplete one. [`write`](Self::write) creates the file again.
    fn keep_in_memory(&mut self, entries: Vec<E>) -> io::Result<()> {
        self.disk.remove(&self.path)?;
        self.written = 0;
        self.recent = entries;
        self.recent_written = 0;
        Ok(())
    }

    /// [`seal`](Self::seal)s the file of a closed segment. If the disk is full, its entries stay in memory.
    pub(crate) fn seal_unless_disk_full(&mut self) -> io::Result<()> {
        match self.seal() {
            Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                let entries = self.load()?;
                self.keep_in_memory(entries)
            }
            result => result.map(drop),
        }
    }

    /// [`replace`](Self::replace)s the file of a closed segment. If the disk is full, the entries stay in memory.
    pub(crate) fn replace_unless_disk_full(&mut self, entries: Vec<E>) -> io::Result<()> {
        match self.replace(&entries) {
            Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                self.keep_in_memory(entries)
            }
            result => result,
        }
    }

    pub(crate) fn has_unwritten(&self) -> bool {
        !self.unwritten().is_empty()
    }

    /// Whether the file may have writes that were not synced.
    pub(crate) fn is_unsynced(&self) -> bool {
        self.is_unsynced
    }

    /// Replaces the whole file.
    pub(crate) fn replace(&mut self, entries: &[E]) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(entries.len() * E::SIZE);
        for entry in entries {
            entry.encode(&mut bytes);
        }
        self.is_unsynced = true;
        self.disk.replace(&self.path, &bytes, false)?;
        self.trust(entries);
        Ok(())
    }

    /// Assumes that `entries` are the contents of the file.
    pub(crate) fn trust(&mut self, entries: &[E]) {
        self.written = entries.len() as u64;
        self.recent = entries.last().copied().into_iter().collect();
        self.recent_written = self.recent.len();
    }
}

/// Reads up to `count` entries, beginning with entry `first`; fewer if the file ends early.
fn read<E: IndexEntry>(file: &dyn DiskFile, first: u64, count: u64) -> io::Result<Vec<E>> {
    let bytes = usize::try_from(count).map_err(io::Error::other)? * E::SIZE;
    let mut buffer = vec![0; bytes];
    let read = file.read_at(&mut buffer, first * E::SIZE as u64)?;
    buffer.truncate(read);
    Ok(buffer.chunks_exact(E::SIZE).filter_map(E::decode).collect())
}

/// Parses an index file up to the first entry that is out of order or not `is_sound`. Returns the entries, and whether
/// that was the whole file.
pub(crate) fn sound_prefix<E: IndexEntry>(
    bytes: &[u8],
    is_sound: impl Fn(&E) -> bool,
) -> (Vec<E>, bool) {
    let mut entries: Vec<E> = Vec::new();
    for entry in bytes.chunks_exact(E::SIZE).filter_map(E::decode) {
        let follows = entries.last().is_none_or(|last| entry.may_follow(last));
        if !follows || !is_sound(&entry) {
            return (entries, false);
        }
        entries.push(entry);
    }
    (entries, bytes.len().is_multiple_of(E::SIZE))
}
