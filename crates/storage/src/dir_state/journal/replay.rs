//! Writes the journal's entries back to their segments, before any log is opened.
//!
//! Nothing is synced here. The files of the journal stay listed until their entries are no longer needed, so an interrupted replay is
//! repeated.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, IoSlice};
use std::path::Path;

use types::TopicPartition;

use super::frame::{FRAME_BYTES_MAX, JournalEntry, JournalFrame};
use super::{JournalFile, files};
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{Disk, write_all_at};
use crate::files::names::{self, LogFileKind};

/// What a start has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JournalCondition {
    /// At most the last frame is incomplete.
    Intact,
    /// A file or a frame is missing. The other frames were replayed.
    Damaged,
    /// The manifest once had this higher count. Nothing was replayed, because it may have lost a fence.
    AheadOfManifest(u64),
}

/// `manifest_count` is the count with which the manifest was found. Unless writes `may_be_lost`, the page cache has everything, and unused
/// files are not searched for frames behind damage.
///
/// # Errors
/// If the disk returns an error or is full.
pub(crate) fn replay(
    dir: &DirState,
    disk: &dyn Disk,
    manifest_count: u64,
    may_be_lost: bool,
) -> Result<JournalCondition, Error> {
    let read = |number, size_bytes| {
        let path = files::path(dir.path(), number);
        read_prefix(disk, &path, size_bytes).map_err(|error| Error::io(&path, error))
    };
    let listed = dir
        .manifest()
        .read(|contents| contents.directory.journal.clone());
    let (mut newest_count, mut used) = (0, Vec::new());
    for number in 0..files::FILE_COUNT {
        let head = read(number, FRAME_BYTES_MAX)?;
        newest_count = JournalFrame::read_any(&head)
            .map_or(0, |frame| frame.manifest_count)
            .max(newest_count);
        used.extend(listed.iter().filter(|entry| {
            entry.number == number && JournalFrame::read_all(&head, entry.salt).next().is_some()
        }));
    }

    let (mut condition, mut next_sequence, mut sealed) =
        (JournalCondition::Intact, None, Vec::new());
    let mut needed: BTreeMap<TopicPartition, Vec<JournalEntry>> = BTreeMap::new();
    for entry in &listed {
        let mut file = JournalFile::new(*entry, None);
        if may_be_lost || used.contains(&entry) {
            let bytes = read(entry.number, files::size_bytes(entry.number))?;
            if bytes.len() < files::size_bytes(entry.number) {
                condition = JournalCondition::Damaged;
            }
            for (position, frame) in JournalFrame::read_all(&bytes, entry.salt) {
                let is_first = sealed.is_empty() && position == 0;
                if !is_first && frame.sequence != 0 && next_sequence != Some(frame.sequence) {
                    condition = JournalCondition::Damaged;
                }
                (next_sequence, newest_count) = (
                    Some(frame.sequence + 1),
                    newest_count.max(frame.manifest_count),
                );
                for entry in frame.entries {
                    let name = entry.name();
                    if dir
                        .manifest()
                        .read(|contents| entry.end.is_needed(contents.logs.get(&name)))
                    {
                        file.note_entry(&name, entry.end);
                        needed.entry(name).or_default().push(entry);
                    }
                }
            }
        }
        sealed.push(file);
    }
    if newest_count > manifest_count {
        dir.manifest()
            .record_directory(|directory| directory.journal.clear());
        return Ok(JournalCondition::AheadOfManifest(newest_count));
    }

    for (name, entries) in needed {
        let folder = dir.path().join(name.to_string());
        for of_segment in entries.chunk_by(|a, b| a.end.base_offset == b.end.base_offset) {
            write_back(disk, &folder, of_segment).map_err(|error| Error::io(&folder, error))?;
        }
        let end = entries
            .iter()
            .map(|entry| entry.end.end_offset)
            .max()
            .unwrap_or(0);
        dir.manifest().change_state(&name, |state| {
            state.journal_end = state.journal_end.max(end);
        });
    }
    dir.journal().state.lock().files = sealed.into();
    Ok(condition)
}

/// Empty if the file does not exist.
fn read_prefix(disk: &dyn Disk, path: &Path, size_bytes: usize) -> io::Result<Vec<u8>> {
    if !disk.exists(path)? {
        return Ok(Vec::new());
    }
    let mut bytes = vec![0; size_bytes];
    let read_bytes = disk.open_to_read(path)?.read_at(&mut bytes, 0)?;
    bytes.truncate(read_bytes);
    Ok(bytes)
}

/// Writes the entries of one segment. Those behind missing bytes are left out, and the log then ends below its `journal_end`.
fn write_back(disk: &dyn Disk, folder: &Path, entries: &[JournalEntry]) -> io::Result<()> {
    let start_of = |entry: &JournalEntry| {
        entry
            .end
            .size_bytes
            .saturating_sub(entry.bytes.len() as u64)
    };
    let Some(first) = entries.first() else {
        return Ok(());
    };
    let path = names::path(folder, first.end.base_offset, LogFileKind::Log);
    let file = match disk.open(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound && start_of(first) > 0 => return Ok(()),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            disk.create_dir(folder).and_then(|()| disk.create(&path))?
        }
        opened => opened?,
    };
    for run in entries.chunk_by(|a, b| a.end.size_bytes == start_of(b)) {
        let position = start_of(&run[0]);
        if position <= file.len()? {
            let mut parts: Vec<_> = run.iter().map(|entry| IoSlice::new(&entry.bytes)).collect();
            write_all_at(&*file, &mut parts, position)?;
        }
    }
    Ok(())
}
