//! Stores of the first version: vote and log in sled, and a witness of what sled holds at least.
//!
//! ```text
//!   store/ witness ─▶ vote log, durable ─▶ store/ and witness removed
//! ```
//!
//! They are converted when they are opened. Until the new files are durable the old ones stay as they are: sled writes
//! when it opens a database, so it gets a copy. Afterwards they have to go: an older version that found them would vote
//! with what they hold.

#[cfg(test)]
mod tests;

use std::fs;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use bytes::{Buf as _, Bytes};
use prost::Message;
use storage::disk::Disk;

use super::log_file::{self, LogFileContents, LogFileRecords};
use super::vote_file::{self, StoreMark};
use super::{OpenStoreError, RecoveredStore, VoterIdentity, files};
use crate::quorum::raft_types::Entry;
use crate::quorum::wire::{QuorumDecodeError, decode_entry, log_id_from_wire, vote_from_wire};

const STORE_DIR: &str = "store";
/// The file in which sled keeps everything.
const DATA_FILE: &str = "db";
const WITNESS_FILE: &str = "witness";

const IDENTITY: &[u8] = b"identity";
const VOTE: &[u8] = b"vote";
const COMMITTED: &[u8] = b"committed";
const PURGED: &[u8] = b"purged";
/// Begins the keys of entries: `'e' index(8) piece(4)`. An entry is cut into pieces of 4 KiB.
const ENTRY: u8 = b'e';
const KEY_BYTES: usize = 13;
/// Before an entry: its length and checksum.
const HEADER_BYTES: usize = 8;

/// Brings a store of the first version into today's form. Does nothing to others.
///
/// # Errors
/// The store is damaged, not all there, or another node's. It is left as it is.
pub(super) fn convert(
    disk: &dyn Disk,
    dir: &Path,
    identity: &VoterIdentity,
) -> Result<(), OpenStoreError> {
    let store = dir.join(STORE_DIR);
    if !disk.exists(&store)? {
        return Ok(());
    }
    // The log is the last file that is written.
    let log = dir.join(log_file::FILE_NAME);
    if !disk.exists(&log)? {
        let recovered = read(disk, dir, identity)?;
        let contents = LogFileContents {
            purged: recovered.purged,
            entries: recovered.entries.clone(),
        };
        let vote = vote_file::whole(&StoreMark::of(&recovered));
        files::replace(disk, &dir.join(vote_file::FILE_NAME), &[&vote])?;
        files::replace(disk, &log, &[LogFileRecords::whole(&contents).bytes()])?;
        tracing::info!(
            entries = contents.entries.len(),
            "the metadata quorum's store was migrated to the current format"
        );
    }
    disk.remove_dir(&store)?;
    disk.remove(&dir.join(WITNESS_FILE))?;
    Ok(disk.sync_dir(dir)?)
}

fn read(
    disk: &dyn Disk,
    dir: &Path,
    identity: &VoterIdentity,
) -> Result<RecoveredStore, OpenStoreError> {
    let store = dir.join(STORE_DIR);
    let data = store.join(DATA_FILE);
    let missing = |name: &str| OpenStoreError::Missing(name.to_owned());
    if !disk.exists(&data)? {
        return Err(missing("store/db"));
    }
    // sled's own lock.
    let _lock = disk.lock(&data).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => OpenStoreError::Locked,
        _ => error.into(),
    })?;
    let witness = vote_file::read_former(disk, &dir.join(WITNESS_FILE))?;
    let witness = witness.ok_or_else(|| missing(WITNESS_FILE))?;
    let copy = files::unfinished(&store);
    disk.remove_dir(&copy)?;
    let copied = copy_database(&store, &copy).map_err(OpenStoreError::from);
    let recovered = copied.and_then(|()| guarded(|| read_database(&copy, identity)));
    disk.remove_dir(&copy)?;
    let recovered = recovered?;
    witness.check(&StoreMark::of(&recovered))?;
    Ok(recovered)
}

/// Without what a start on a full disk left unfinished, which sled takes for damage.
fn copy_database(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let is_unfinished = entry
            .path()
            .extension()
            .is_some_and(|it| it == "generating");
        if entry.file_type()?.is_file() && !is_unfinished {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

fn read_database(dir: &Path, identity: &VoterIdentity) -> Result<RecoveredStore, OpenStoreError> {
    let config = sled::Config::new().path(dir).flush_every_ms(None);
    let database = config.open().map_err(|error| unreadable(&error))?;
    let get = |key| database.get(key).map_err(|error| unreadable(&error));
    // sled opens an emptied file as a new database.
    let owner = get(IDENTITY)?.ok_or_else(|| OpenStoreError::Lost("it is empty".to_owned()))?;
    VoterIdentity::parse(&owner)
        .ok_or_else(|| OpenStoreError::Unreadable("its identity is malformed".to_owned()))?
        .check(identity)?;
    let purged = decode(PURGED, get(PURGED)?, log_id_from_wire)?;
    let mut entries = Entries::default();
    for pair in database.scan_prefix([ENTRY]) {
        let (key, piece) = pair.map_err(|error| unreadable(&error))?;
        entries
            .add_piece(&key, &piece)
            .map_err(OpenStoreError::Unreadable)?;
    }
    let entries = entries.finish().map_err(OpenStoreError::Unreadable)?;
    Ok(RecoveredStore {
        vote: decode(VOTE, get(VOTE)?, vote_from_wire)?,
        rolled_back_from: None,
        committed: decode(COMMITTED, get(COMMITTED)?, log_id_from_wire)?,
        purged,
        // A purge that was interrupted has left some that it covers.
        entries: LogFileContents::new(purged, entries)
            .map_err(OpenStoreError::Unreadable)?
            .entries,
        snapshot: None,
    })
}

fn decode<M: Message + Default, T>(
    key: &[u8],
    value: Option<sled::IVec>,
    from_wire: fn(M) -> Result<T, QuorumDecodeError>,
) -> Result<Option<T>, OpenStoreError> {
    let value = value.map(|value| from_wire(M::decode(&*value)?));
    value.transpose().map_err(|error: QuorumDecodeError| {
        let name = String::from_utf8_lossy(key);
        OpenStoreError::Unreadable(format!("its {name} is malformed: {error}"))
    })
}

/// Puts entries together again from their pieces, in the order of their keys.
#[derive(Debug, Default)]
struct Entries {
    index: Option<u64>,
    bytes: Vec<u8>,
    pieces: u32,
    whole: Vec<Entry>,
}

impl Entries {
    fn add_piece(&mut self, key: &[u8], bytes: &[u8]) -> Result<(), String> {
        let (index, piece) = parse_key(key).ok_or_else(|| format!("unexpected key {key:02x?}"))?;
        if self.index != Some(index) {
            self.finish_entry()?;
            self.index = Some(index);
        }
        if piece != self.pieces {
            return Err(format!("entry {index} is missing chunk {}", self.pieces));
        }
        self.pieces += 1;
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    fn finish(mut self) -> Result<Vec<Entry>, String> {
        self.finish_entry()?;
        Ok(self.whole)
    }

    fn finish_entry(&mut self) -> Result<(), String> {
        let Some(index) = self.index.take() else {
            return Ok(());
        };
        self.pieces = 0;
        let mut bytes = Bytes::from(std::mem::take(&mut self.bytes));
        if bytes.len() < HEADER_BYTES {
            return Err(format!("entry {index} is truncated"));
        }
        let (length, checksum) = (bytes.get_u32(), bytes.get_u32());
        if bytes.len() != length as usize || types::crc32c(&bytes) != checksum {
            return Err(format!("entry {index} is damaged"));
        }
        let entry = decode_entry(bytes).map_err(|error| format!("entry {index}: {error}"))?;
        if entry.log_id.index != index {
            return Err(format!(
                "entry {index} contains the index {}",
                entry.log_id.index
            ));
        }
        self.whole.push(entry);
        Ok(())
    }
}

fn parse_key(key: &[u8]) -> Option<(u64, u32)> {
    let key: &[u8; KEY_BYTES] = key.try_into().ok()?;
    let index = key.get(1..9)?.try_into().ok()?;
    let piece = key.get(9..)?.try_into().ok()?;
    Some((u64::from_be_bytes(index), u32::from_be_bytes(piece)))
}

/// sled asserts where other libraries return errors. A damaged database must not take down the process without a word
/// of what to do.
fn guarded<T>(run: impl FnOnce() -> Result<T, OpenStoreError>) -> Result<T, OpenStoreError> {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        let said = panic
            .downcast_ref::<String>()
            .map(String::as_str)
            .or_else(|| panic.downcast_ref::<&str>().copied());
        let said = said.unwrap_or("an assertion failed");
        Err(OpenStoreError::Unreadable(said.to_owned()))
    })
}

fn unreadable(error: &sled::Error) -> OpenStoreError {
    OpenStoreError::Unreadable(error.to_string())
}
