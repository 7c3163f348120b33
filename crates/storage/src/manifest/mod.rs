//! The file `manifest`, which says what each log of a directory must contain (ADR 40).
//!
//! ```text
//!  record ─▶ in memory ──write──▶ survives a kill ──sync──▶ survives a power failure
//! ```
//!
//! Entries reach the disk in their order. Each log describes only what its files have durably, so any prefix of the file is
//! true, unless a later entry was a fence.

mod entry;

mod model;
#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use types::TopicPartition;

use self::entry::ManifestEntry;
pub(crate) use self::entry::{ManifestContents, decode_topic_id, encode_topic_id};

pub use self::model::DiscardedRecords;
pub(crate) use self::model::{
    DirectoryEntry, JournalFileEntry, KnownAborts, LogManifest, LogStateEntry, SegmentAborts,
    SegmentEntry, SegmentReplacement,
};
use crate::disk::{Disk, DiskFile, write_all_at};
use crate::files::names::TEMPORARY;
use crate::frames::{FRAME_HEADER_LEN, FrameChain, FramesEnd};

pub(crate) const NAME: &str = "manifest";

const FILE_BYTES_MAX: u64 = 4 << 30;

/// Blocks are reserved this far ahead, because freeing space on a full disk needs entries. A smaller file is not rewritten.
const SPARE_BYTES: u64 = 32 << 10;

/// The state in which a start has found the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ManifestCondition {
    Absent,
    Intact,
    /// Its last write was interrupted.
    Torn,
    /// Only a prefix is readable. After a power failure, the rest may have been unsynced.
    Damaged,
}

/// The manifest of one log directory. Its locks come after all others, and `syncing` before `state`.
#[derive(Debug)]
pub(crate) struct Manifest {
    /// `None` in a directory that could not be opened.
    disk: Option<Arc<dyn Disk>>,
    path: PathBuf,
    /// Held for one write at most, never for a sync.
    state: Mutex<State>,
    /// Held during a sync or a rewrite.
    syncing: Mutex<()>,
    synced_count: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    contents: ManifestContents,
    /// The encoded entries that are not in the file.
    unwritten: Vec<Vec<u8>>,
    /// The entries since the beginning of a rewrite that is under way.
    recent: Option<Vec<Vec<u8>>>,
    /// `None` until the first write.
    file: Option<Arc<dyn DiskFile>>,
    /// `None` while the file cannot be continued, and has to be replaced.
    chain: Option<FrameChain>,
    reserved_bytes: u64,
    /// The count after the last removal of a log.
    removal_count: u64,
    /// The size that a rewritten file had, or would have had, at the last check.
    live_bytes: u64,
}

impl Manifest {
    /// Reads the file, and changes nothing.
    pub(crate) fn open(
        disk: &Arc<dyn Disk>,
        path: PathBuf,
    ) -> io::Result<(Self, ManifestCondition)> {
        let mut state = State::default();
        let condition = match disk.read(&path, FILE_BYTES_MAX) {
            Ok(bytes) => state.read(&bytes),
            Err(error) if error.kind() == ErrorKind::NotFound => ManifestCondition::Absent,
            Err(error) => return Err(error),
        };
        let manifest = Self {
            disk: Some(Arc::clone(disk)),
            path,
            state: Mutex::new(state),
            ..Self::unavailable()
        };
        Ok((manifest, condition))
    }

    /// An empty manifest that cannot be written.
    pub(crate) fn unavailable() -> Self {
        Self {
            disk: None,
            path: NAME.into(),
            state: Mutex::default(),
            syncing: Mutex::default(),
            synced_count: AtomicU64::new(0),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Reads the contents, including the entries that are not written yet.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&ManifestContents) -> T) -> T {
        read(&self.state.lock().contents)
    }

    pub(crate) fn log(&self, name: &TopicPartition) -> Option<LogManifest> {
        self.read(|contents| contents.logs.get(name).cloned())
    }

    /// The number of entries so far.
    pub(crate) fn count(&self) -> u64 {
        self.read(|contents| contents.count)
    }

    /// The number of entries that this process knows to be durable. Never waits for the disk.
    pub(crate) fn synced_count(&self) -> u64 {
        self.synced_count.load(Ordering::Acquire)
    }

    /// Adds an entry, unless the log is described like this already.
    pub(crate) fn record(&self, name: &TopicPartition, log: &LogManifest) {
        let mut state = self.state.lock();
        let entry = match state.contents.logs.get(name) {
            Some(old) if old == log => return,
            Some(old) => ManifestEntry::change(name, old, log),
            None => ManifestEntry::change(name, &LogManifest::default(), log),
        };
        state.push(entry);
    }

    /// Changes the small fields of a log that is not open. Does nothing if the log is not listed.
    pub(crate) fn change_state(
        &self,
        name: &TopicPartition,
        change: impl FnOnce(&mut LogStateEntry),
    ) {
        if let Some(mut log) = self.log(name) {
            change(&mut log.state);
            self.record(name, &log);
        }
    }

    pub(crate) fn record_removal(&self, name: &TopicPartition) {
        let mut state = self.state.lock();
        if state.contents.logs.contains_key(name) {
            state.push(ManifestEntry::removal(name));
            state.removal_count = state.contents.count;
        }
    }

    /// Whether a power failure could bring back the entry of a removed log.
    pub(crate) fn has_unsynced_removal(&self) -> bool {
        self.state.lock().removal_count > self.synced_count()
    }

    pub(crate) fn record_summary(&self, name: &TopicPartition, summary: Bytes) {
        self.state
            .lock()
            .push(ManifestEntry::of_summary(name, summary));
    }

    pub(crate) fn record_directory(&self, change: impl FnOnce(&mut DirectoryEntry)) {
        let mut state = self.state.lock();
        let mut directory = state.contents.directory.clone();
        change(&mut directory);
        if directory != state.contents.directory {
            state.push(ManifestEntry::of_directory(directory));
        }
    }

    pub(crate) fn record_note(&self, note: &DiscardedRecords) {
        self.state.lock().push(ManifestEntry::of_note(note, false));
    }

    pub(crate) fn remove_notes(&self, mut matches: impl FnMut(&DiscardedRecords) -> bool) {
        let mut notes = self.read(|contents| contents.notes.clone());
        notes.retain(|note| matches(note));
        for note in notes {
            self.state.lock().push(ManifestEntry::of_note(&note, true));
        }
    }

    /// Raises the count beyond its value so far, and to at least `count`.
    pub(crate) fn raise_count(&self, count: u64) {
        let mut state = self.state.lock();
        let count = count.max(state.contents.count + 1);
        state.push(ManifestEntry::of_count(count));
    }

    /// Has the next sync replace the file, whose bytes on the disk are unknown.
    pub(crate) fn distrust_file(&self) {
        self.state.lock().chain = None;
    }

    /// Writes all entries so far, and returns their count. After an error they stay in memory.
    pub(crate) fn write(&self) -> io::Result<u64> {
        let mut state = self.state.lock();
        if state.chain.is_some() {
            return state.write(self.disk()?, &self.path);
        }
        let count = state.contents.count;
        drop(state);
        self.sync_up_to(count).map(|()| count)
    }

    /// Makes the first `count` entries durable. Threads that call it together share one sync.
    pub(crate) fn sync_up_to(&self, count: u64) -> io::Result<()> {
        if self.synced_count() >= count {
            return Ok(());
        }
        let _syncing = self.syncing.lock();
        if self.synced_count() >= count {
            return Ok(());
        }
        let mut state = self.state.lock();
        if state.chain.is_none() {
            drop(state);
            return self.rewrite();
        }
        let written_count = state.write(self.disk()?, &self.path)?;
        let file = state.open(self.disk()?, &self.path)?;
        drop(state);
        file.sync()?;
        self.synced_count.store(written_count, Ordering::Release);
        Ok(())
    }

    /// Rewrites the file if half of it is obsolete.
    pub(crate) fn maybe_compact(&self) -> io::Result<()> {
        let _syncing = self.syncing.lock();
        let mut state = self.state.lock();
        let size_bytes = state.chain.map_or(0, |chain| chain.size_bytes);
        let is_obsolete = |live_bytes| size_bytes > 2 * live_bytes + SPARE_BYTES;
        if is_obsolete(state.live_bytes) {
            let sizes = state
                .contents
                .entries()
                .map(|entry| FRAME_HEADER_LEN + entry.encoded_len());
            state.live_bytes = sizes.sum::<usize>() as u64;
        }
        if !is_obsolete(state.live_bytes) {
            return Ok(());
        }
        drop(state);
        self.rewrite()
    }

    /// Rewrites the file if it was removed, replaced or shortened from outside.
    pub(crate) fn check_file(&self) -> io::Result<()> {
        let _syncing = self.syncing.lock();
        let Some(chain) = self.state.lock().chain else {
            return self.rewrite();
        };
        match self.disk()?.open(&self.path).and_then(|file| file.len()) {
            Ok(size_bytes) if size_bytes >= chain.size_bytes => Ok(()),
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => {
                tracing::warn!(path = %self.path.display(), "the manifest was changed from outside; writing it again");
                self.rewrite()
            }
        }
    }

    /// Replaces the file. The caller holds `syncing`, so no entry that is added meanwhile counts as durable in the old file.
    fn rewrite(&self) -> io::Result<()> {
        let disk = self.disk()?;
        let temporary = self
            .path
            .with_added_extension(TEMPORARY.trim_start_matches('.'));
        let replaced = self.replace_by(disk, &temporary);
        self.state.lock().recent = None;
        let count = replaced.inspect_err(|_| drop(disk.remove(&temporary)))?;
        let synced = disk.sync_dir(self.path.parent().unwrap_or(&self.path));
        synced.inspect_err(|_| self.distrust_file())?;
        self.synced_count.store(count, Ordering::Release);
        Ok(())
    }

    /// Returns the number of entries that are synced in the new file.
    fn replace_by(&self, disk: &dyn Disk, temporary: &Path) -> io::Result<u64> {
        let mut bytes = Vec::new();
        let (count, mut chain) = {
            let mut state = self.state.lock();
            state.recent = Some(Vec::new());
            let mut chain = FrameChain::begin(state.contents.count, &mut bytes);
            (state.contents.entries())
                .for_each(|entry| chain.push(&entry.encode_to_vec(), &mut bytes));
            (state.contents.count, chain)
        };
        let live_bytes = chain.size_bytes;
        let file = disk.create_vital(temporary)?;
        file.set_len(0)?;
        write_all_at(&*file, &mut [IoSlice::new(&bytes)], 0)?;
        file.sync()?;

        let mut state = self.state.lock();
        append(&*file, &mut chain, &state.recent.take().unwrap_or_default())?;
        disk.rename(temporary, &self.path)?;
        state.unwritten = Vec::new();
        (state.file, state.chain) = (Some(file), Some(chain));
        (state.live_bytes, state.reserved_bytes) = (live_bytes, 0);
        state.reserve();
        Ok(count)
    }

    fn disk(&self) -> io::Result<&dyn Disk> {
        self.disk
            .as_deref()
            .ok_or_else(|| io::Error::other("the log directory is not open"))
    }
}

impl State {
    fn read(&mut self, bytes: &[u8]) -> ManifestCondition {
        let (chain, end) = FrameChain::read(bytes, |payload| {
            ManifestEntry::decode(payload)
                .map(|entry| self.contents.apply(entry))
                .is_ok()
        });
        self.chain = (chain.size_bytes > 0).then_some(chain);
        match end {
            // The count is set by the last entry of a new file, which is synced before it gets its name.
            _ if self.contents.count == 0 => ManifestCondition::Damaged,
            FramesEnd::Nothing => ManifestCondition::Intact,
            FramesEnd::IncompleteFrame => ManifestCondition::Torn,
            FramesEnd::InvalidBytes => ManifestCondition::Damaged,
        }
    }

    fn push(&mut self, entry: ManifestEntry) {
        let payload = entry.encode_to_vec();
        if let Some(recent) = &mut self.recent {
            recent.push(payload.clone());
        }
        self.unwritten.push(payload);
        self.contents.apply(entry);
    }

    /// The file, without the bytes that follow its valid frames.
    fn open(&mut self, disk: &dyn Disk, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        if let Some(file) = &self.file {
            return Ok(Arc::clone(file));
        }
        let file = disk.create_vital(path)?;
        let size_bytes = self.chain.map_or(0, |chain| chain.size_bytes);
        if file.len()? > size_bytes {
            file.set_len(size_bytes)?;
        }
        Ok(Arc::clone(self.file.insert(file)))
    }

    fn write(&mut self, disk: &dyn Disk, path: &Path) -> io::Result<u64> {
        if !self.unwritten.is_empty() {
            let file = self.open(disk, path)?;
            let chain = self.chain.as_mut().ok_or(ErrorKind::NotFound)?;
            append(&*file, chain, &self.unwritten)?;
            self.unwritten = Vec::new();
            self.reserve();
        }
        Ok(self.contents.count)
    }

    /// Without the blocks, only a full disk makes a later write fail. So an error is ignored.
    fn reserve(&mut self) {
        if let (Some(file), Some(chain)) = (&self.file, self.chain)
            && self.reserved_bytes < chain.size_bytes + SPARE_BYTES / 2
            && file.reserve(chain.size_bytes, SPARE_BYTES).is_ok()
        {
            self.reserved_bytes = chain.size_bytes + SPARE_BYTES;
        }
    }
}

/// After an error the chain is as it was, so the next attempt overwrites a partial write with the same bytes.
fn append(file: &dyn DiskFile, chain: &mut FrameChain, payloads: &[Vec<u8>]) -> io::Result<()> {
    let (mut next, mut bytes) = (*chain, Vec::new());
    payloads
        .iter()
        .for_each(|payload| next.push(payload, &mut bytes));
    write_all_at(file, &mut [IoSlice::new(&bytes)], chain.size_bytes)?;
    *chain = next;
    Ok(())
}
