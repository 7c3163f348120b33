//! The file `log`: an append-only sequence of all changes to the Raft log.
//!
//! ```text
//! file:    "RQL2" record record …
//! record:  length(4) checksum(4) kind(1) payload
//! kinds:   1 an entry   2 the index from which on entries are void   3 the id up to which entries are purged
//! ```
//!
//! A checksum (CRC-32C) covers its record and goes on from the checksum before it, so a record counts only behind the
//! one that it was written behind. Reading ends at the first record that is not whole: a crash tore it before it was
//! acknowledged. If more than that is missing, the mark in the file `vote` knows it.
//!
//! What is purged stays in the file until more than half of it is that. Then the rest is written into a new file, which
//! takes the old one's place.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use rpc::proto::quorum::v1 as wire;
use storage::disk::{Disk, DiskFile, write_all_at};

use super::disk_reserve::QuorumDiskReserve;
use super::{OpenStoreError, StoreOperation, files};
use crate::quorum::raft_types::{Entry, LogId, size_bytes};
use crate::quorum::wire::{decode_entry, encode_entry, log_id_from_wire, log_id_to_wire};

pub(super) const FILE_NAME: &str = "log";
const MAGIC: &[u8; 4] = b"RQL2";
/// Length and checksum.
const HEADER_BYTES: usize = 8;
/// Snapshots keep the log far smaller.
const FILE_BYTES_MAX: u64 = 4 << 30;
/// Purged records of so many bytes are not worth a new file.
const GARBAGE_BYTES_MIN: u64 = 4 << 20;

const ENTRY: u8 = 1;
const VOID: u8 = 2;
const PURGED: u8 = 3;

/// The result of replaying the records of the log file.
#[derive(Debug, Clone, Default)]
pub(super) struct LogFileContents {
    pub(super) purged: Option<LogId>,
    /// The consecutive entries after `purged`.
    pub(super) entries: Vec<Entry>,
}

impl LogFileContents {
    /// # Errors
    /// Entries are missing, or are in the wrong order.
    pub(super) fn new(purged: Option<LogId>, mut entries: Vec<Entry>) -> Result<Self, String> {
        let first = purged.map_or(0, |id| id.index + 1);
        entries.retain(|entry| entry.log_id.index >= first);
        let mut before = purged;
        for (expected, entry) in (first..).zip(&entries) {
            let id = entry.log_id;
            if id.index != expected {
                return Err(format!("entry {expected} is missing before {}", id.index));
            }
            if before.is_some_and(|before| before.leader_id > id.leader_id) {
                return Err(format!("entry {id} follows one of a later term"));
            }
            before = Some(id);
        }
        Ok(Self { purged, entries })
    }
}

/// Encoded records that are written together.
#[derive(Debug)]
pub(super) struct LogFileRecords {
    bytes: Vec<u8>,
    /// The last record's checksum.
    checksum: u32,
}

impl LogFileRecords {
    /// The contents of a new file.
    pub(super) fn whole(contents: &LogFileContents) -> Self {
        let mut records = Self {
            bytes: MAGIC.to_vec(),
            checksum: types::crc32c(MAGIC),
        };
        if let Some(purged) = &contents.purged {
            records.put_purged(purged);
        }
        for entry in &contents.entries {
            records.put_entry(entry);
        }
        records
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Adds what an operation does to the log. A vote does nothing to it.
    pub(super) fn put(&mut self, operation: &StoreOperation) {
        match operation {
            StoreOperation::Append(entries) => {
                entries.iter().for_each(|entry| self.put_entry(entry));
            }
            StoreOperation::Truncate { from, .. } => self.put_record(VOID, &from.to_be_bytes()),
            StoreOperation::PurgeUpTo(log_id) => self.put_purged(log_id),
            StoreOperation::SaveVote(_)
            | StoreOperation::SaveRolledBackFrom(_)
            | StoreOperation::SaveCommitted(_) => {}
        }
    }

    fn put_entry(&mut self, entry: &Entry) {
        self.put_record(ENTRY, &encode_entry(entry));
    }

    fn put_purged(&mut self, log_id: &LogId) {
        self.put_record(PURGED, &log_id_to_wire(log_id).encode_to_vec());
    }

    fn put_record(&mut self, kind: u8, payload: &[u8]) {
        let length = u32::try_from(1 + payload.len());
        let length = length.expect("an entry is far smaller than four gigabytes");
        self.checksum = checksum(self.checksum, length, &[&[kind], payload]);
        self.bytes.extend_from_slice(&length.to_be_bytes());
        self.bytes.extend_from_slice(&self.checksum.to_be_bytes());
        self.bytes.push(kind);
        self.bytes.extend_from_slice(payload);
    }
}

fn checksum(before: u32, length: u32, parts: &[&[u8]]) -> u32 {
    let head = types::crc32c_append(before, &length.to_be_bytes());
    let append = |checksum, part: &&[u8]| types::crc32c_append(checksum, part);
    parts.iter().fold(head, append)
}

/// The file, open. Owned by the one thread that writes the store.
#[derive(Debug)]
pub(super) struct LogFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    /// Where the next record begins.
    end: u64,
    /// The last record's checksum.
    checksum: u32,
    /// About the size of what was needed when that was counted last.
    needed_bytes: u64,
}

/// The log file as a previous process left it.
#[derive(Debug)]
pub(super) struct RecoveredLogFile {
    bytes: Vec<u8>,
    read: Read,
}

impl RecoveredLogFile {
    /// Reads the file and leaves it as it is.
    ///
    /// # Errors
    /// It is missing, or holds what this version cannot read.
    pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, OpenStoreError> {
        let bytes = match disk.read(&dir.join(FILE_NAME), FILE_BYTES_MAX) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(OpenStoreError::Missing(FILE_NAME.to_owned()));
            }
            Err(error) => return Err(error.into()),
        };
        let read = read(&bytes).map_err(OpenStoreError::Unreadable)?;
        Ok(Self { bytes, read })
    }

    pub(super) const fn contents(&self) -> &LogFileContents {
        &self.read.contents
    }

    /// Takes the file over. Writes it anew in its place, without a last record that a crash has torn: a former process
    /// may have been told that a sync failed, and then some of the file is in the page cache only, although the next
    /// sync succeeds.
    pub(super) fn take_over(
        self,
        disk: Arc<dyn Disk>,
        dir: &Path,
        disk_reserve: &QuorumDiskReserve,
    ) -> io::Result<LogFile> {
        let path = dir.join(FILE_NAME);
        let whole = &self.bytes[..self.read.end];
        let file = disk.create_vital(&path)?;
        file.set_len(whole.len() as u64)?;
        // In place, which takes no new blocks but on file systems that copy on write.
        disk_reserve.with_reserve(|| write_all_at(&*file, &mut [IoSlice::new(whole)], 0))?;
        file.sync()?;
        let entries = self.read.contents.entries.iter();
        let needed_bytes = entries.map(|entry| size_bytes(entry) as u64).sum();
        Ok(LogFile {
            disk,
            path,
            file,
            end: whole.len() as u64,
            checksum: self.read.checksum,
            needed_bytes,
        })
    }
}

impl LogFile {
    /// No records yet, to be written behind those that are there.
    pub(super) const fn records(&self) -> LogFileRecords {
        LogFileRecords {
            bytes: Vec::new(),
            checksum: self.checksum,
        }
    }

    /// Adds records, durably when this returns. If it fails before the sync, nothing has changed.
    pub(super) fn append(&mut self, records: &LogFileRecords) -> io::Result<()> {
        let parts = &mut [IoSlice::new(&records.bytes)];
        if let Err(error) = write_all_at(&*self.file, parts, self.end) {
            self.file.set_len(self.end)?;
            return Err(error);
        }
        self.file.sync()?;
        self.end += records.bytes.len() as u64;
        self.checksum = records.checksum;
        Ok(())
    }

    /// Whether more than half of the file may be of no use any more.
    pub(super) const fn is_worth_a_new_file(&self) -> bool {
        self.end > self.needed_bytes * 2 + GARBAGE_BYTES_MIN
    }

    /// Writes what is needed into a new file. The old one stays if there is no room for two.
    pub(super) fn rewrite(&mut self) -> Result<(), OpenStoreError> {
        let bytes = self.disk.read(&self.path, FILE_BYTES_MAX)?;
        let read = read(&bytes).map_err(OpenStoreError::Unreadable)?;
        let records = LogFileRecords::whole(&read.contents);
        let file = match files::prepare(&*self.disk, &self.path, &[records.bytes()]) {
            Ok(file) => file,
            Err(error) => {
                tracing::warn!(%error, "cannot rewrite the metadata log; keeping the old file");
                // Tried again when the file has doubled.
                self.needed_bytes = self.end;
                return Ok(());
            }
        };
        files::finish(&*self.disk, &self.path)?;
        self.file = file;
        self.end = records.bytes.len() as u64;
        self.checksum = records.checksum;
        self.needed_bytes = self.end;
        Ok(())
    }
}

/// A file up to the first record that is not whole.
#[derive(Debug)]
struct Read {
    contents: LogFileContents,
    end: usize,
    checksum: u32,
}

fn read(file: &[u8]) -> Result<Read, String> {
    if !file.starts_with(MAGIC) {
        return Err(format!(
            "{FILE_NAME} is not a metadata log, or was written by a newer version"
        ));
    }
    let (mut purged, mut entries) = (None, Vec::new());
    let (mut end, mut last) = (MAGIC.len(), types::crc32c(MAGIC));
    while let Some((body, checksum)) = next(&file[end..], last) {
        let (kind, payload) = (body[0], &body[1..]);
        let unreadable =
            |error: String| format!("the record at byte {end} of {FILE_NAME}: {error}");
        match kind {
            // A copy: else each entry would keep the whole file in memory.
            ENTRY => entries.push(
                decode_entry(Bytes::copy_from_slice(payload))
                    .map_err(|error| unreadable(error.to_string()))?,
            ),
            VOID => {
                let index = payload.try_into().map(u64::from_be_bytes);
                let index = index.map_err(|_length| unreadable("it is truncated".to_owned()))?;
                entries.retain(|entry: &Entry| entry.log_id.index < index);
            }
            PURGED => {
                let log_id = wire::LogId::decode(payload).map_err(|e| unreadable(e.to_string()))?;
                let log_id = log_id_from_wire(log_id).map_err(|e| unreadable(e.to_string()))?;
                entries.retain(|entry| entry.log_id.index > log_id.index);
                purged = purged.max(Some(log_id));
            }
            kind => {
                return Err(unreadable(format!(
                    "record type {kind} was written by a newer version"
                )));
            }
        }
        end += HEADER_BYTES + body.len();
        last = checksum;
    }
    Ok(Read {
        contents: LogFileContents::new(purged, entries)?,
        end,
        checksum: last,
    })
}

/// The next record without its header, and its checksum. `None` if it is not whole.
fn next(mut rest: &[u8], before: u32) -> Option<(&[u8], u32)> {
    let (length, expected) = (rest.try_get_u32().ok()?, rest.try_get_u32().ok()?);
    let body = rest.get(..length as usize)?;
    let is_whole = !body.is_empty() && checksum(before, length, &[body]) == expected;
    is_whole.then_some((body, expected))
}

#[cfg(test)]
mod tests {
    use storage::disk::{FaultDisk, fault};
    use types::clock::ManualClock;

    use super::*;
    use crate::quorum::testing::{entry, log_id};

    fn disk() -> FaultDisk {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        let empty = LogFileRecords::whole(&LogFileContents::default());
        files::replace(&disk, Path::new(FILE_NAME), &[empty.bytes()]).expect("written");
        disk
    }

    fn open(disk: &FaultDisk) -> (LogFile, Vec<u64>) {
        let left = RecoveredLogFile::read(disk, Path::new("")).expect("intact");
        let indexes = left.contents().entries.iter().map(|e| e.log_id.index);
        let indexes = indexes.collect();
        let shared: Arc<dyn Disk> = Arc::new(disk.clone());
        let disk_reserve = QuorumDiskReserve::new(Arc::clone(&shared), PathBuf::new());
        let log = left.take_over(shared, Path::new(""), &disk_reserve);
        (log.expect("a healthy disk"), indexes)
    }

    fn append(log: &mut LogFile, operation: &StoreOperation) -> io::Result<()> {
        let mut records = log.records();
        records.put(operation);
        log.append(&records)
    }

    fn entries(term: u64, indexes: std::ops::Range<u64>) -> StoreOperation {
        StoreOperation::Append(indexes.map(|index| entry(term, index, 100)).collect())
    }

    #[test]
    fn a_write_that_finds_no_room_leaves_the_log_as_it_was() {
        let disk = disk();
        let (mut log, _) = open(&disk);
        append(&mut log, &entries(1, 0..3)).expect("room");
        disk.set_capacity(Some(50));
        let error = append(&mut log, &entries(1, 3..9)).expect_err("no room");
        assert!(storage::disk::is_full(&error));
        disk.set_capacity(None);
        append(&mut log, &entries(1, 3..5)).expect("room again");
        disk.crash(None);
        assert_eq!(open(&disk).1, [0, 1, 2, 3, 4]);
    }

    #[test]
    fn what_only_the_page_cache_has_is_on_the_disk_once_it_was_read() {
        let disk = disk();
        let (mut log, _) = open(&disk);
        append(&mut log, &entries(1, 0..3)).expect("a healthy disk");
        disk.set_keeps_lost(true);
        let failure = fault::DiskFault::Error(io::ErrorKind::Other);
        disk.plan(Some(fault::DiskOperation::Sync), 0, 1, failure);
        append(&mut log, &entries(1, 3..6)).expect_err("a failed sync");
        disk.kill();
        assert_eq!(open(&disk).1, [0, 1, 2, 3, 4, 5]);
        disk.crash(None);
        assert_eq!(open(&disk).1, [0, 1, 2, 3, 4, 5]);
    }

    #[test]
    fn a_record_counts_only_behind_the_one_it_was_written_behind() {
        let disk = disk();
        let (mut log, _) = open(&disk);
        append(&mut log, &entries(1, 0..1)).expect("room");
        let first_end = disk.contents(Path::new(FILE_NAME)).expect("there").len();
        append(&mut log, &entries(1, 1..2)).expect("room");
        append(&mut log, &entries(1, 2..3)).expect("room");
        let mut bytes = disk.contents(Path::new(FILE_NAME)).expect("there");
        // The same length, and a checksum of its own that is right.
        let (mut other, _) = (LogFileRecords::whole(&LogFileContents::default()), ());
        other.put(&entries(1, 0..1));
        other.put(&entries(2, 1..2));
        bytes[first_end..other.bytes().len()].copy_from_slice(&other.bytes()[first_end..]);
        disk.overwrite(Path::new(FILE_NAME), &bytes);
        assert_eq!(open(&disk).1, [0, 1]);
    }

    #[test]
    fn a_file_of_purged_records_gives_way_to_a_new_one() {
        let disk = disk();
        let (mut log, _) = open(&disk);
        let large = |index| StoreOperation::Append(vec![entry(1, index, 1 << 20)]);
        for index in 0..6 {
            append(&mut log, &large(index)).expect("room");
        }
        append(&mut log, &StoreOperation::PurgeUpTo(log_id(1, 4))).expect("room");
        assert!(log.is_worth_a_new_file());
        log.rewrite().expect("room");
        assert!(!log.is_worth_a_new_file());
        append(&mut log, &entries(1, 6..7)).expect("room");
        let size = disk.contents(Path::new(FILE_NAME)).expect("there").len();
        assert!(size < 2 << 20, "{size}");
        disk.crash(None);
        assert_eq!(open(&disk).1, [5, 6]);
    }

    #[test]
    fn entries_with_a_gap_or_of_an_earlier_term_are_refused() {
        let check =
            |purged, entries| LogFileContents::new(purged, entries).map(|it| it.entries.len());
        let sound = vec![entry(1, 3, 1), entry(1, 4, 1), entry(2, 5, 1)];
        assert_eq!(check(Some(log_id(1, 3)), sound.clone()), Ok(2));
        assert!(check(None, sound.clone()).is_err());
        assert!(check(Some(log_id(1, 1)), sound).is_err());
        assert!(check(None, vec![entry(1, 0, 1), entry(1, 2, 1)]).is_err());
        assert!(check(None, vec![entry(2, 0, 1), entry(1, 1, 1)]).is_err());
    }
}
