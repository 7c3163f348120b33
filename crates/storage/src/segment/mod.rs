//! A segment: a log file and its indexes, shared by the log that appends and its readers.
//!
//! ```text
//!   Log ──append──▶ file ──▶ size (published last, Release)
//!   readers ──size (Acquire)──▶ file       never beyond it, so never into a half-done append
//! ```
//!
//! Bytes below the published size never change. A log that has to truncate them first marks the segment as changed, and
//! continues with another `LogSegment` over the same file. A reader checks the mark after each read, and discards what it
//! has read if the mark is set.
//!
//! Checksums are verified for bytes that may have come from the disk. Bytes that this process has written or verified,
//! and that have been in memory since, are not verified again (`docs/adr/0008-checksums-of-reads.md`).

pub(crate) mod abort_index;
pub(crate) mod aborts;
pub(crate) mod buffers;
mod cold_reads;
mod cursors;
mod damage;
pub(crate) mod index;
mod index_rebuild;
mod open_file;
mod read;
pub(crate) mod region;
pub(crate) mod scan;
pub(crate) mod survey;
pub(crate) mod timestamps;
mod verify;

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};
use protocol::records::BatchHeader;
use types::{Offset, TimestampMs};

use crate::Error;
use crate::disk::{Disk, DiskFile, WritebackPhase, write_all_at, writes_are_lost};
use crate::files::names::{self, LogFileKind};
use crate::manifest::SegmentEntry;
use abort_index::AbortIndex;
use cold_reads::ColdReadHint;
use cursors::ReadCursors;
use damage::SegmentDamage;
use index::{OffsetEntry, SegmentIndex, TimeEntry};
pub(crate) use index_rebuild::{BuiltIndexes, IndexBuilder};
use open_file::OpenFile;
pub(crate) use read::{ReadRequest, SegmentReadMode};
use scan::{ScanStopReason, SegmentScan};
use verify::UnverifiedRange;

/// [`LogSegment::write_again`] copies in steps of this size.
const WRITTEN_AGAIN_BYTES: usize = 256 * 1024;

/// One log file with its indexes.
#[derive(Debug)]
pub(crate) struct LogSegment {
    disk: Arc<dyn Disk>,
    dir: Arc<Path>,
    base_offset: Offset,
    /// What the file must contain. An append changes it before it publishes the size. Locked for a few instructions only.
    entry: Mutex<SegmentEntry>,
    /// The log file.
    file: Arc<OpenFile>,
    /// Stored after the bytes were written, loaded before they are read.
    size_bytes: AtomicU64,
    /// The bytes below this position were synced or written back. It only paces syncs, and proves nothing.
    written_back_bytes: AtomicU64,
    /// The part that reads have to verify. Locked for a few instructions only.
    unverified: Mutex<UnverifiedRange>,
    cold: ColdReadHint,
    /// Set before bytes below `size_bytes` are truncated, or the file is removed.
    is_changed: AtomicBool,
    /// Set once the file has been renamed for deletion. Its bytes never change after that.
    is_retired: AtomicBool,
    /// Whether the file was gone at the last attempt to open it.
    is_lost: AtomicBool,
    /// Whether a sync has failed. Locked while a sync is running.
    has_lost_writes: Mutex<bool>,
    modified_ms: AtomicI64,
    /// Whether the indexes were rebuilt after a read had found damage. That happens only once.
    is_rebuilt: AtomicBool,
    pub(crate) indexes: RwLock<SegmentIndexes>,
    /// `None` in a segment without aborted transactions.
    aborts: RwLock<Option<Box<AbortIndex>>>,
    cursors: ReadCursors,
    pub(crate) damage: SegmentDamage,
}

/// Both indexes of a segment.
#[derive(Debug)]
pub(crate) struct SegmentIndexes {
    pub(crate) offsets: SegmentIndex<OffsetEntry>,
    pub(crate) times: SegmentIndex<TimeEntry>,
}

impl SegmentIndexes {
    /// Indexes with this many valid entries in their files.
    pub(crate) fn of_files(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        base_offset: Offset,
        offsets: u64,
        times: u64,
    ) -> Self {
        let path = |kind| names::path(dir, base_offset, kind);
        Self {
            offsets: SegmentIndex::of_file(
                Arc::clone(disk),
                path(LogFileKind::OffsetIndex),
                offsets,
            ),
            times: SegmentIndex::of_file(Arc::clone(disk), path(LogFileKind::TimeIndex), times),
        }
    }

    /// Writes the time index first. If only one of the two writes survives a crash, the time index must not lack what
    /// the offset index has.
    pub(crate) fn write(&mut self) -> io::Result<()> {
        self.times.write()?;
        self.offsets.write()
    }

    /// Writes both files again with the same contents.
    pub(crate) fn write_again(&mut self) -> io::Result<()> {
        let (times, offsets) = (self.times.load()?, self.offsets.load()?);
        self.times.replace(&times)?;
        self.offsets.replace(&offsets)
    }

    /// Returns whether a file has to be synced.
    pub(crate) fn seal(&mut self) -> io::Result<bool> {
        let is_unsynced = self.times.seal()?;
        Ok(self.offsets.seal()? || is_unsynced)
    }

    /// Seals the indexes of a closed segment. If the disk is full, a file is removed, and its entries stay in memory.
    pub(crate) fn seal_unless_disk_full(&mut self) -> io::Result<()> {
        self.times.seal_unless_disk_full()?;
        self.offsets.seal_unless_disk_full()
    }

    /// Whether memory has entries that are not in the files.
    pub(crate) fn has_unwritten(&self) -> bool {
        self.times.has_unwritten() || self.offsets.has_unwritten()
    }

    pub(crate) fn is_unsynced(&self) -> bool {
        self.times.is_unsynced() || self.offsets.is_unsynced()
    }
}

impl LogSegment {
    /// A segment over a file of `size_bytes`, which should match `entry`. Reads verify all of its checksums.
    pub(crate) fn new(
        disk: &Arc<dyn Disk>,
        dir: &Arc<Path>,
        entry: SegmentEntry,
        size_bytes: u64,
        modified_ms: TimestampMs,
        indexes: SegmentIndexes,
    ) -> Self {
        Self {
            disk: Arc::clone(disk),
            dir: Arc::clone(dir),
            base_offset: entry.base_offset,
            entry: Mutex::new(entry),
            file: Arc::default(),
            size_bytes: AtomicU64::new(size_bytes),
            written_back_bytes: AtomicU64::new(size_bytes),
            unverified: Mutex::new(UnverifiedRange::below(size_bytes)),
            cold: ColdReadHint::default(),
            is_changed: AtomicBool::new(false),
            is_retired: AtomicBool::new(false),
            is_lost: AtomicBool::new(false),
            has_lost_writes: Mutex::new(false),
            modified_ms: AtomicI64::new(modified_ms),
            is_rebuilt: AtomicBool::new(false),
            indexes: RwLock::new(indexes),
            aborts: RwLock::new(None),
            cursors: ReadCursors::default(),
            damage: SegmentDamage::of(&entry, size_bytes),
        }
    }

    /// Creates a segment with an empty file. An existing file is left over from a roll that failed, and is emptied.
    pub(crate) fn create(
        disk: &Arc<dyn Disk>,
        dir: &Arc<Path>,
        base_offset: Offset,
        now_ms: TimestampMs,
    ) -> Result<Self, Error> {
        let segment = Self::without_file(disk, dir, base_offset, now_ms);
        segment.create_file()?;
        Ok(segment)
    }

    /// A new segment without a file. Call [`create_file`](Self::create_file) before the first write.
    pub(crate) fn without_file(
        disk: &Arc<dyn Disk>,
        dir: &Arc<Path>,
        base_offset: Offset,
        now_ms: TimestampMs,
    ) -> Self {
        let indexes = SegmentIndexes::of_files(disk, dir, base_offset, 0, 0);
        Self::new(
            disk,
            dir,
            SegmentEntry::empty(base_offset),
            0,
            now_ms,
            indexes,
        )
    }

    /// Creates the file, or empties an existing one.
    pub(crate) fn create_file(&self) -> Result<(), Error> {
        let path = self.path(LogFileKind::Log);
        let file = self.disk.create(&path).map_err(|e| Error::io(&path, e))?;
        if !file.is_empty().map_err(|e| Error::io(&path, e))? {
            file.set_len(0).map_err(|e| Error::io(&path, e))?;
        }
        self.file.close();
        let kept = self.file_from(|| Ok(file));
        kept.map(drop).map_err(|e| Error::io(&path, e))
    }

    /// The same segment without the mark that it has changed, if its file did not change after all.
    pub(crate) fn unmarked(&self) -> Self {
        let (offsets, times) = {
            let indexes = self.indexes.read();
            (indexes.offsets.len(), indexes.times.len())
        };
        let indexes =
            SegmentIndexes::of_files(&self.disk, &self.dir, self.base_offset, offsets, times);
        let (size, modified) = (self.size_bytes(), self.modified_ms());
        Self {
            aborts: RwLock::new(self.aborts.read().clone()),
            ..Self::new(&self.disk, &self.dir, self.entry(), size, modified, indexes)
        }
    }

    pub(crate) fn base_offset(&self) -> Offset {
        self.base_offset
    }

    /// What the file must contain, for the manifest.
    pub(crate) fn entry(&self) -> SegmentEntry {
        SegmentEntry {
            is_damaged: self.damage.is_found(),
            ..*self.entry.lock()
        }
    }

    /// Call it only while the log is being opened, because there are no readers then.
    pub(crate) fn set_entry(&self, entry: SegmentEntry) {
        *self.entry.lock() = entry;
    }

    pub(crate) fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    pub(crate) fn dir(&self) -> &Arc<Path> {
        &self.dir
    }

    pub(crate) fn path(&self, kind: LogFileKind) -> PathBuf {
        names::path(&self.dir, self.base_offset, kind)
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.size_bytes.load(Ordering::Acquire)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.size_bytes() == 0
    }

    /// When the file was last written.
    pub(crate) fn modified_ms(&self) -> TimestampMs {
        self.modified_ms.load(Ordering::Relaxed)
    }

    /// The offset as it stands in the indexes: relative to the base offset.
    pub(crate) fn relative(&self, offset: Offset) -> i32 {
        let relative = offset.saturating_sub(self.base_offset);
        i32::try_from(relative).unwrap_or(if relative < 0 { -1 } else { i32::MAX })
    }

    /// The open file, for reads that may go to the disk. Everything in memory counts as read from the disk from now on.
    pub(crate) fn file(&self) -> io::Result<Arc<dyn DiskFile>> {
        self.on_read_from_disk(0);
        self.open_file()
    }

    /// The open file, for writes, or for reads from the page cache only.
    pub(crate) fn open_file(&self) -> io::Result<Arc<dyn DiskFile>> {
        self.file_from(|| {
            let opened = self.disk.open(&self.path(LogFileKind::Log));
            let is_lost = matches!(&opened, Err(error) if error.kind() == io::ErrorKind::NotFound);
            self.is_lost.store(is_lost, Ordering::Relaxed);
            opened
        })
    }

    fn file_from(
        &self,
        open: impl FnOnce() -> io::Result<Arc<dyn DiskFile>>,
    ) -> io::Result<Arc<dyn DiskFile>> {
        let (file, is_new) = self.file.get_or_open(open)?;
        if is_new && let Some(count_max) = self.disk.open_segments_max() {
            open_file::OF_PROCESS.add(&self.file, count_max);
        }
        Ok(file)
    }

    /// Whether the file was gone at the last attempt to open it.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_lost.load(Ordering::Relaxed)
    }

    /// Closes the file. A thread that is using it keeps it open until it has finished.
    pub(crate) fn close(&self) {
        self.file.close();
    }

    /// Closes the file if it was not used since the last call.
    pub(crate) fn close_if_unused(&self) {
        self.file.close_if_unused();
    }

    /// Writes at the end of `file`, which must be the one from [`open_file`](Self::open_file). The bytes belong to the
    /// segment only after [`publish`](Self::publish). After an error the file may be longer than the segment: call
    /// [`cut_back`](Self::cut_back).
    pub(crate) fn write(&self, file: &dyn DiskFile, parts: &mut [IoSlice<'_>]) -> io::Result<()> {
        write_all_at(file, parts, self.size_bytes())
    }

    /// Truncates the bytes that a failed [`write`](Self::write) has left.
    pub(crate) fn cut_back(&self) -> io::Result<()> {
        self.open_file()?.set_len(self.size_bytes())
    }

    /// Reserves blocks for these positions, without changing the file's size.
    pub(crate) fn reserve(&self, positions: &Range<u64>) -> io::Result<()> {
        let size_bytes = positions.end.saturating_sub(positions.start);
        self.open_file()?.reserve(positions.start, size_bytes)
    }

    /// Frees the blocks beyond the file's end. The file's size and modification time stay as they are. Only the
    /// appending thread may call this, because a write that is not published yet would be truncated.
    pub(crate) fn give_back(&self) -> io::Result<()> {
        let file = self.open_file()?;
        file.set_len(self.size_bytes())?;
        file.set_modified_ms(self.modified_ms())
    }

    /// Truncates the file, durably. Call it only while the log is being opened, because there are no readers then.
    pub(crate) fn shrink(&self, size_bytes: u64) -> io::Result<()> {
        let file = self.file()?;
        file.set_len(size_bytes)?;
        file.sync()?;
        self.size_bytes.store(size_bytes, Ordering::Release);
        Ok(())
    }

    /// Writes the file's contents from `position` on to the same place again, so that the next sync sends them to the
    /// disk again. Call it only while the log is being opened, because nothing is appended then.
    pub(crate) fn write_again(&self, mut position: u64) -> io::Result<()> {
        let file = self.file()?;
        let mut buffer = vec![0; WRITTEN_AGAIN_BYTES];
        while position < self.size_bytes() {
            let read = file.read_at(&mut buffer, position)?;
            let bytes = buffer.get(..read).unwrap_or_default();
            if bytes.is_empty() {
                break;
            }
            write_all_at(&*file, &mut [IoSlice::new(bytes)], position)?;
            position += read as u64;
        }
        file.set_modified_ms(self.modified_ms())
    }

    /// Adds batches that were written to the segment.
    pub(crate) fn publish<'a>(
        &self,
        headers: impl Iterator<Item = &'a BatchHeader>,
        now_ms: TimestampMs,
    ) {
        let mut entry = self.entry.lock();
        headers.for_each(|header| entry.push(header));
        self.modified_ms.store(now_ms, Ordering::Relaxed);
        self.size_bytes.store(entry.size_bytes, Ordering::Release);
    }

    /// Marks the segment as changed. Readers discard what they have read after this.
    pub(crate) fn mark_changed(&self) {
        self.is_changed.store(true, Ordering::SeqCst);
    }

    pub(crate) fn is_changed(&self) -> bool {
        self.is_changed.load(Ordering::SeqCst)
    }

    /// Lets responses that have the file open send the rest of their batches.
    pub(crate) fn mark_retired(&self) {
        self.is_retired.store(true, Ordering::SeqCst);
    }

    /// Whether an open file of this segment may no longer have the bytes that were published.
    fn may_be_truncated(&self) -> bool {
        self.is_changed() && !self.is_retired.load(Ordering::SeqCst)
    }

    /// Scans the batch headers from `position`, which must be a batch boundary, to the end.
    pub(crate) fn scan(&self, position: u64, next_offset: Offset) -> io::Result<SegmentScan> {
        let scan = self.scan_of(self.file()?, position, next_offset);
        // Read after the size, so it covers all batches of the scan.
        Ok(if self.entry.lock().is_contiguous() {
            scan.without_gaps()
        } else {
            scan
        })
    }

    /// The same for a file that may have another name, and gaps anywhere.
    pub(crate) fn scan_of(
        &self,
        file: Arc<dyn DiskFile>,
        position: u64,
        next_offset: Offset,
    ) -> SegmentScan {
        let next_offset = next_offset.max(self.base_offset);
        SegmentScan::headers(
            file,
            self.base_offset,
            position,
            self.size_bytes(),
            next_offset,
        )
    }

    /// The header of the first batch. Closes the file, because this is called for many segments in a row.
    pub(crate) fn first_header(&self) -> Result<Option<BatchHeader>, Error> {
        let scan = self.scan(0, self.base_offset());
        let mut scan = scan.map_err(|e| self.corrupt(e.into()))?.reading_little();
        let first = scan.next().map_err(|stop| self.corrupt(stop))?;
        self.close();
        Ok(first.map(|scanned| scanned.header))
    }

    pub(crate) fn for_each_header(
        &self,
        action: &mut impl FnMut(&BatchHeader),
    ) -> Result<(), Error> {
        let scan = self.scan(0, self.base_offset());
        let mut scan = scan.map_err(|e| self.corrupt(e.into()))?;
        while let Some(scanned) = scan.next().map_err(|stop| self.corrupt(stop))? {
            action(&scanned.header);
        }
        Ok(())
    }

    /// A scan that finds every batch with offsets from `offset` on, and begins close to it. An index entry that does
    /// not point to a batch is ignored.
    pub(crate) fn scan_near(&self, offset: Offset) -> Result<SegmentScan, Error> {
        self.check_headers()?;
        let entry = self.indexes.read().offsets.floor(self.relative(offset));
        let entry =
            or_no_entry(entry).map_err(|e| Error::io(&self.path(LogFileKind::OffsetIndex), e))?;
        let position = match entry {
            Some(entry) if self.points_to_batch(&entry)? => entry.position,
            _ => 0,
        };
        let scan = self.scan(u64::try_from(position).unwrap_or(0), self.base_offset);
        scan.map_err(|e| self.corrupt(e.into()))
    }

    /// Whether there is a batch at the entry's position, with an offset that fits the entry.
    pub(crate) fn points_to_batch(&self, entry: &OffsetEntry) -> Result<bool, Error> {
        let header = self.indexed_batch(entry)?;
        Ok(header.is_some_and(|header| self.relative(header.base_offset) <= entry.relative_offset))
    }

    /// The header at the entry's position; `None` if no batch begins there.
    pub(crate) fn indexed_batch(&self, entry: &OffsetEntry) -> Result<Option<BatchHeader>, Error> {
        let position = u64::try_from(entry.position).unwrap_or(0);
        let scan = self.scan(position, self.base_offset);
        let mut scan = scan.map_err(|e| self.corrupt(e.into()))?;
        match scan.next() {
            Ok(scanned) => Ok(scanned.map(|scanned| scanned.header)),
            Err(ScanStopReason::Bad { .. }) => Ok(None),
            Err(stop) => Err(self.corrupt(stop)),
        }
    }

    /// The error for a scan that stopped with `stop`.
    pub(crate) fn corrupt(&self, stop: ScanStopReason) -> Error {
        self.corrupt_at(&self.path(LogFileKind::Log), stop)
    }

    /// The same for a file that may have another name.
    pub(crate) fn corrupt_at(&self, path: &Path, stop: ScanStopReason) -> Error {
        match stop {
            ScanStopReason::Io(error) => Error::io(path, error),
            ScanStopReason::Bad {
                position,
                offset,
                reason,
            } => Error::Corrupt {
                path: path.to_owned(),
                position,
                offset,
                reason,
            },
        }
    }

    /// The published bytes that have not been sent to the disk.
    pub(crate) fn dirty_range(&self) -> Range<u64> {
        let end = self.size_bytes();
        self.written_back_bytes.load(Ordering::Relaxed).min(end)..end
    }

    /// Empties the [dirty range](Self::dirty_range), before a sync of the whole file system.
    pub(crate) fn clear_dirty_range(&self) {
        (self.written_back_bytes).fetch_max(self.size_bytes(), Ordering::Relaxed);
    }

    /// See [`DiskFile::write_back`].
    pub(crate) fn write_back(
        &self,
        range: &Range<u64>,
        phase: WritebackPhase,
    ) -> Result<(), Error> {
        self.transfer(range.end, |file| file.write_back(range, phase))
    }

    /// Makes the published bytes durable.
    pub(crate) fn sync(&self) -> Result<(), Error> {
        self.transfer(self.size_bytes(), |file| file.sync())
    }

    /// Sends the bytes below `end` to the disk. Only one call runs at a time: if a write is lost, Linux reports that to only
    /// one of several waiting threads.
    fn transfer(
        &self,
        end: u64,
        call: impl FnOnce(&dyn DiskFile) -> io::Result<()>,
    ) -> Result<(), Error> {
        self.written_back_bytes.fetch_max(end, Ordering::Relaxed);
        let sync = |file: Arc<dyn DiskFile>| {
            let mut has_lost_writes = self.has_lost_writes.lock();
            if *has_lost_writes {
                return Err(writes_are_lost());
            }
            call(&*file).inspect_err(|_| *has_lost_writes = true)
        };
        let result = self.open_file().and_then(sync);
        result.map_err(|e| Error::io(&self.path(LogFileKind::Log), e))
    }
}

/// An index whose file was removed or shortened only lacks entries.
pub(crate) fn or_no_entry<T: Default>(read: io::Result<T>) -> io::Result<T> {
    match read {
        Err(error)
            if matches!(
                error.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof
            ) =>
        {
            Ok(T::default())
        }
        read => read,
    }
}
