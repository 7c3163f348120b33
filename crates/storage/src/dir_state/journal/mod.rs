//! The journal of a log directory, which makes small appends to many logs durable with one write (ADR 41).
//!
//! ```text
//!  unlisted ──recycle: new salt in the manifest──▶ open ──full──▶ sealed ──recycle: no entry is needed──▶ unlisted
//! ```
//!
//! It is read only at a start, by [`replay`]. While no file is open, logs are synced in place.

mod files;
mod frame;
mod replay;

use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use types::TopicPartition;

use self::files::AlignedBuffer;
pub(crate) use self::frame::{ENTRIES_BYTES_MAX, JournalEntry, JournalPosition};
use self::frame::{FRAME_BYTES_MAX, JournalFrame};
pub(crate) use self::replay::{JournalCondition, replay};
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{Disk, DiskFile};
use crate::manifest::JournalFileEntry;

/// The open files have room for this many of the busiest rounds of housekeeping, because a checkpoint can take several seconds.
const ROUNDS_AHEAD: usize = 8;

/// No log is locked while `state` is.
#[derive(Debug, Default)]
pub(crate) struct DirJournal {
    is_enabled: AtomicBool,
    /// Whether it has been asked for. Until then it has no files.
    is_wanted: AtomicBool,
    has_room: AtomicBool,
    /// Held for one write at most.
    state: Mutex<JournalState>,
}

#[derive(Debug, Default)]
struct JournalState {
    /// The sealed ones come first.
    files: VecDeque<JournalFile>,
    next_sequence: u64,
    buffer: AlignedBuffer,
    /// The bytes that were written since the last call of [`DirJournal::recycle`], and the most between two calls.
    round_bytes: usize,
    peak_round_bytes: usize,
}

#[derive(Debug)]
struct JournalFile {
    entry: JournalFileEntry,
    /// `None` once it is sealed.
    handle: Option<Arc<dyn DiskFile>>,
    used_bytes: usize,
    /// The end of each log's last entry.
    ends: HashMap<TopicPartition, JournalPosition>,
}

impl JournalFile {
    fn new(entry: JournalFileEntry, handle: Option<Arc<dyn DiskFile>>) -> Self {
        Self {
            entry,
            handle,
            used_bytes: 0,
            ends: HashMap::new(),
        }
    }

    fn room_bytes(&self) -> usize {
        let open = self.handle.as_ref();
        open.map_or(0, |_| {
            files::size_bytes(self.entry.number) - self.used_bytes
        })
    }

    fn note_entry(&mut self, name: &TopicPartition, end: JournalPosition) {
        let latest = self.ends.entry(name.clone()).or_insert(end);
        // Two threads may commit the same log, and the later write can have fewer bytes.
        let order = |end: &JournalPosition| (end.epoch, end.base_offset, end.size_bytes);
        *latest = std::cmp::max_by_key(*latest, end, order);
    }
}

impl DirJournal {
    /// Version 0.5.0 would ignore the journal, so it is enabled only once no rollback is possible.
    pub(crate) fn enable(&self) {
        self.is_enabled.store(true, Ordering::Relaxed);
    }

    /// Has the next round of housekeeping create the files.
    pub(crate) fn request(&self) {
        self.is_wanted.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_room(&self) -> bool {
        self.has_room.load(Ordering::Relaxed)
    }

    /// Writes the entries as one frame, durably. Returns `false` if there is no room.
    ///
    /// # Errors
    /// If the disk returns an error. After a failed sync, the directory is offline.
    pub(crate) fn write<'a>(
        &self,
        dir: &DirState,
        names: impl Iterator<Item = &'a TopicPartition>,
        entries: Vec<JournalEntry>,
    ) -> Result<bool, Error> {
        let mut guard = dir.lock(&self.state)?;
        let state = &mut *guard;
        let frame = JournalFrame {
            sequence: state.next_sequence,
            manifest_count: dir.manifest().synced_count(),
            entries,
        };
        let size_bytes = frame.size_bytes();
        let Some((handle, file)) = state.files.iter_mut().find_map(|file| {
            if file.room_bytes() < size_bytes {
                file.handle = None;
            }
            Some((file.handle.clone()?, file))
        }) else {
            self.has_room.store(false, Ordering::Relaxed);
            return Ok(false);
        };
        let position = file.used_bytes;
        let blocks = state.buffer.fill(size_bytes, |out| {
            frame.write(file.entry.salt, position, out);
        });
        if let Err(error) =
            files::write(&*handle, blocks, position as u64).and_then(|()| handle.sync())
        {
            let error = Error::io(&files::path(dir.path(), file.entry.number), error);
            self.seal(state);
            return Err(dir.on_error(error));
        }
        file.used_bytes += size_bytes;
        names
            .zip(&frame.entries)
            .for_each(|(name, entry)| file.note_entry(name, entry.end));
        state.next_sequence += 1;
        state.round_bytes += size_bytes;
        // A sync on another thread may have failed meanwhile.
        dir.check().map(|()| true)
    }

    fn seal(&self, state: &mut JournalState) {
        state.files.iter_mut().for_each(|file| file.handle = None);
        state.next_sequence = 0;
        self.has_room.store(false, Ordering::Relaxed);
    }

    /// Seals all files if one was removed or shortened from outside. What is written to it would not be found again.
    pub(crate) fn check_files(&self, dir: &DirState, disk: &dyn Disk) -> Result<(), Error> {
        let numbers: Vec<_> = dir
            .lock(&self.state)?
            .files
            .iter()
            .map(|file| file.entry.number)
            .collect();
        for number in numbers {
            let path = files::path(dir.path(), number);
            match disk.open_to_read(&path).and_then(|file| file.len()) {
                Ok(size_bytes) if size_bytes >= files::size_bytes(number) as u64 => {}
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(Error::io(&path, error));
                }
                _ => {
                    tracing::warn!(path = %path.display(), "a file of the journal was changed from outside; creating it again");
                    self.seal(&mut *dir.lock(&self.state)?);
                }
            }
        }
        Ok(())
    }

    /// Whether the logs have to be synced in place, so that files can be recycled.
    pub(crate) fn needs_checkpoint(&self, dir: &DirState, disk: &dyn Disk) -> bool {
        let used_bytes: usize = dir.lock(&self.state).map_or(0, |state| {
            state.files.iter().map(|file| file.used_bytes).sum()
        });
        !self.has_room() || used_bytes >= files::total_bytes_max(disk.space(dir.path()).ok()) / 2
    }

    /// Frees the sealed files whose entries are no longer needed, and opens as many as the recent load requires. One thread at a time
    /// may call it.
    ///
    /// # Errors
    /// If the manifest cannot be synced, or a file cannot be prepared.
    pub(crate) fn recycle(&self, dir: &DirState, disk: &dyn Disk) -> Result<(), Error> {
        let (mut listed, mut lacking_bytes) = {
            let mut state = dir.lock(&self.state)?;
            let is_free = |file: &mut JournalFile| {
                file.handle.is_none()
                    && dir.manifest().read(|contents| {
                        !file
                            .ends
                            .iter()
                            .any(|(name, end)| end.is_needed(contents.logs.get(name)))
                    })
            };
            while state.files.pop_front_if(is_free).is_some() {}
            state.peak_round_bytes =
                std::mem::take(&mut state.round_bytes).max(state.peak_round_bytes);
            let wanted_bytes = (ROUNDS_AHEAD * state.peak_round_bytes).max(FRAME_BYTES_MAX);
            let room_bytes: usize = state.files.iter().map(JournalFile::room_bytes).sum();
            let listed: Vec<_> = state.files.iter().map(|file| file.entry).collect();
            (listed, wanted_bytes.saturating_sub(room_bytes))
        };
        let (mut opened, mut prepared) = (Vec::new(), Ok(()));
        if lacking_bytes > 0
            && self.is_enabled.load(Ordering::Relaxed)
            && self.is_wanted.load(Ordering::Relaxed)
        {
            let (mut total_bytes, total_bytes_max) =
                (0, files::total_bytes_max(disk.space(dir.path()).ok()));
            for number in 0..files::FILE_COUNT {
                total_bytes += files::size_bytes(number);
                if lacking_bytes == 0 || total_bytes > total_bytes_max || prepared.is_err() {
                    break;
                }
                if listed.iter().all(|entry| entry.number != number) {
                    prepared = files::prepare(disk, dir.path(), number).map(|handle| {
                        let entry = JournalFileEntry {
                            number,
                            salt: RandomState::new().hash_one(number),
                        };
                        listed.push(entry);
                        opened.push(JournalFile::new(entry, Some(handle)));
                        lacking_bytes = lacking_bytes.saturating_sub(files::size_bytes(number));
                    });
                }
            }
        }
        let prepared = prepared.map_err(|error| dir.on_error(error));
        // This entry follows those that have made the freed files needless, and precedes their reuse.
        dir.manifest()
            .record_directory(|directory| directory.journal = listed);
        if !opened.is_empty() {
            dir.sync_manifest()?;
            let mut state = dir.lock(&self.state)?;
            state.files.extend(opened);
            self.has_room.store(true, Ordering::Relaxed);
        }
        prepared.or_else(|error| {
            if error.is_disk_full() && !error.is_failed_sync() {
                Ok(())
            } else {
                Err(error)
            }
        })
    }

    /// Call it once all logs are closed. The manifest then lists no file, unless a log could not be synced.
    ///
    /// # Errors
    /// If the directory is offline.
    pub(crate) fn close(&self, dir: &DirState, disk: &dyn Disk) -> Result<(), Error> {
        self.is_enabled.store(false, Ordering::Relaxed);
        self.seal(&mut *dir.lock(&self.state)?);
        self.recycle(dir, disk)
    }
}
