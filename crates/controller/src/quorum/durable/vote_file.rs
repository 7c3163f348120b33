//! The file `vote`: what this voter has promised, and a mark of what its store holds at least.
//!
//! ```text
//!  page 0, 1   the vote, and the log's end before a rollback: written in turn, and synced before they count
//!  page 2, 3   the mark: written in turn after each sync of the log, and not synced itself
//! ```
//!
//! A torn write leaves the version before it. The mark tells a log that has lost acknowledged entries from one whose
//! last write was torn by a crash:
//!
//! ```text
//! raise (vote, append): store durable ─▶ mark written ─▶ done is reported
//! lower (truncate):     mark durable ─▶ log truncated
//! ```
//!
//! In that order the store never holds less than its mark says, unless it lost something. Not syncing the mark saves
//! half of the syncs: it survives `kill -9`, and after a power cut it may say less than it could, never more.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use prost::Message;
use rpc::proto::quorum::v1 as wire;
use storage::disk::{Disk, DiskFile, write_all_at};

use super::disk_reserve::QuorumDiskReserve;
use super::{OpenStoreError, RecoveredStore};
use crate::quorum::raft_types::{LogId, Vote};
use crate::quorum::wire::{log_id_to_wire, optional_log_id, vote_from_wire, vote_to_wire};

pub(super) const FILE_NAME: &str = "vote";
/// Versions lie on pages of their own, so that a torn write damages one.
const PAGE_BYTES: usize = 4096;
const PAGES_MAX: usize = 4;
const MAGIC: &[u8; 4] = b"RQW1";
/// Magic, length, checksum.
const HEADER_BYTES: usize = 12;
const PAYLOAD_BYTES_MAX: usize = 1024;

/// A lower bound on the store's contents, used to detect lost data.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct StoreMark {
    pub(super) vote: Option<Vote>,
    pub(super) last_log_id: Option<LogId>,
    /// Only a hint, which may be missing.
    pub(super) committed: Option<LogId>,
}

impl StoreMark {
    pub(super) fn of(recovered: &RecoveredStore) -> Self {
        Self {
            vote: recovered.vote,
            last_log_id: recovered.last_log_id(),
            committed: recovered.committed,
        }
    }

    /// Compares what the store holds with what it is known to have held.
    pub(super) fn check(&self, held: &Self) -> Result<(), OpenStoreError> {
        if held.vote < self.vote {
            let (known, found) = (text(self.vote.as_ref()), text(held.vote.as_ref()));
            let message = format!("its last vote was {known}, but it contains {found}");
            return Err(OpenStoreError::Lost(message));
        }
        if held.last_log_id < self.last_log_id {
            let known = text(self.last_log_id.as_ref());
            let found = text(held.last_log_id.as_ref());
            let message = format!("its last entry was {known}, but is now {found}");
            return Err(OpenStoreError::Lost(message));
        }
        Ok(())
    }
}

fn text(value: Option<&impl ToString>) -> String {
    value.map_or_else(|| "nothing".to_owned(), ToString::to_string)
}

/// The file, open. Owned by the one thread that writes the store.
#[derive(Debug)]
pub(super) struct VoteFile {
    file: Arc<dyn DiskFile>,
    vote: Pair,
    /// The contents of the vote's pages. Their `last_log_id` is the log's end before a rollback, which 0.4.0 ignores.
    promised: StoreMark,
    mark: Pair,
}

/// Two pages, written in turn.
#[derive(Debug)]
struct Pair {
    first_page: usize,
    sequence: u64,
}

impl Pair {
    /// Writes the next version over the one before the newest.
    fn write(&mut self, file: &dyn DiskFile, held: &StoreMark) -> io::Result<()> {
        let sequence = self.sequence + 1;
        let page = self.first_page + usize::from(!sequence.is_multiple_of(2));
        let position = (page * PAGE_BYTES) as u64;
        write_all_at(file, &mut [IoSlice::new(&encode(sequence, held))], position)?;
        self.sequence = sequence;
        Ok(())
    }
}

/// The contents of a new file.
pub(super) fn whole(held: &StoreMark) -> Vec<u8> {
    let vote = StoreMark {
        vote: held.vote,
        ..StoreMark::default()
    };
    let mut contents = vec![0; PAGE_BYTES * PAGES_MAX];
    for (page, version) in [(0, &vote), (2, held)] {
        let encoded = encode(0, version);
        contents[page * PAGE_BYTES..][..encoded.len()].copy_from_slice(&encoded);
    }
    contents
}

impl VoteFile {
    fn path(dir: &Path) -> PathBuf {
        dir.join(FILE_NAME)
    }

    /// Reads the vote and the mark, and writes them anew: a former process may have been told that a sync failed, and
    /// then they are in the page cache only, although the next sync succeeds.
    pub(super) fn open(
        disk: &dyn Disk,
        dir: &Path,
        disk_reserve: &QuorumDiskReserve,
    ) -> Result<(Self, Option<Vote>, StoreMark), OpenStoreError> {
        let path = Self::path(dir);
        let bytes =
            read(disk, &path)?.ok_or_else(|| OpenStoreError::Missing(FILE_NAME.to_owned()))?;
        let (votes, marks) = bytes.split_at(bytes.len().min(2 * PAGE_BYTES));
        let unreadable = || OpenStoreError::Unreadable(format!("no part of {FILE_NAME} is intact"));
        let (vote_sequence, vote) = newest(votes).ok_or_else(unreadable)?;
        let (mark_sequence, mark) = newest(marks).ok_or_else(unreadable)?;
        let file = disk.create_vital(&path)?;
        disk_reserve.with_reserve(|| write_all_at(&*file, &mut [IoSlice::new(&bytes)], 0))?;
        file.sync()?;
        let pair = |first_page, sequence| Pair {
            first_page,
            sequence,
        };
        let own = Self {
            file,
            vote: pair(0, vote_sequence),
            promised: vote.clone(),
            mark: pair(2, mark_sequence),
        };
        Ok((own, vote.vote, mark))
    }

    /// Replaces the vote, durably.
    pub(super) fn save(&mut self, vote: &Vote) -> io::Result<()> {
        self.promised.vote = Some(*vote);
        self.write_promised()
    }

    /// Notes, durably, the last entry that the log had before its disk was rolled back.
    pub(super) fn save_rolled_back_from(&mut self, last: LogId) -> io::Result<()> {
        self.promised.last_log_id = Some(last);
        self.write_promised()
    }

    /// The entry that [`save_rolled_back_from`](Self::save_rolled_back_from) has noted. It is forgotten once the log,
    /// which ends at `last`, has caught up.
    pub(super) fn rolled_back_from(&mut self, last: Option<LogId>) -> Option<LogId> {
        self.promised.last_log_id.take_if(|had| Some(*had) <= last);
        self.promised.last_log_id
    }

    fn write_promised(&mut self) -> io::Result<()> {
        self.vote.write(&*self.file, &self.promised)?;
        self.file.sync()
    }

    /// Replaces the mark. It is in the operating system's hands when this returns, no further.
    pub(super) fn mark(&mut self, held: &StoreMark) -> io::Result<()> {
        self.mark.write(&*self.file, held)
    }

    /// Replaces the mark, durably.
    pub(super) fn mark_durably(&mut self, held: &StoreMark) -> io::Result<()> {
        self.mark(held)?;
        self.file.sync()
    }
}

/// The pages of a file, `None` if it is missing.
fn read(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, OpenStoreError> {
    match disk.read(path, (PAGE_BYTES * PAGES_MAX) as u64) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The newest mark of a store that another process may be writing.
pub(super) fn read_mark(disk: &dyn Disk, dir: &Path) -> Result<StoreMark, OpenStoreError> {
    let bytes = read(disk, &VoteFile::path(dir))?;
    let bytes = bytes.ok_or_else(|| OpenStoreError::Missing(FILE_NAME.to_owned()))?;
    let marks = newest(bytes.get(2 * PAGE_BYTES..).unwrap_or_default());
    let unreadable = || OpenStoreError::Unreadable(format!("no part of {FILE_NAME} is intact"));
    marks.map(|(_, mark)| mark).ok_or_else(unreadable)
}

/// The mark in the file of stores of the first version, which holds nothing else.
pub(super) fn read_former(
    disk: &dyn Disk,
    path: &Path,
) -> Result<Option<StoreMark>, OpenStoreError> {
    let Some(bytes) = read(disk, path)? else {
        return Ok(None);
    };
    let (_, mark) = newest(&bytes).ok_or_else(|| {
        OpenStoreError::Unreadable(format!("no part of {} is intact", path.display()))
    })?;
    Ok(Some(mark))
}

/// The newest version that can be read.
fn newest(pages: &[u8]) -> Option<(u64, StoreMark)> {
    let versions = pages.chunks(PAGE_BYTES).filter_map(decode);
    versions.max_by_key(|(sequence, _)| *sequence)
}

fn encode(sequence: u64, held: &StoreMark) -> Vec<u8> {
    let payload = wire::Witness {
        sequence,
        vote: held.vote.as_ref().map(vote_to_wire),
        last_log_id: held.last_log_id.as_ref().map(log_id_to_wire),
        committed: held.committed.as_ref().map(log_id_to_wire),
    };
    let payload = payload.encode_to_vec();
    let length = u32::try_from(payload.len()).expect("three ids and a number are short");
    let mut version = Vec::with_capacity(HEADER_BYTES + payload.len());
    version.extend_from_slice(MAGIC);
    version.extend_from_slice(&length.to_be_bytes());
    version.extend_from_slice(&types::crc32c(&payload).to_be_bytes());
    version.extend_from_slice(&payload);
    version
}

fn decode(page: &[u8]) -> Option<(u64, StoreMark)> {
    let (header, rest) = page.split_at_checked(HEADER_BYTES)?;
    let (magic, numbers) = header.split_at_checked(MAGIC.len())?;
    let (length, checksum) = numbers.split_at_checked(4)?;
    let length = u32::from_be_bytes(length.try_into().ok()?) as usize;
    if magic != MAGIC || length > PAYLOAD_BYTES_MAX {
        return None;
    }
    let payload = rest.get(..length)?;
    let intact = types::crc32c(payload) == u32::from_be_bytes(checksum.try_into().ok()?);
    let version = intact.then(|| wire::Witness::decode(payload).ok())??;
    let mark = StoreMark {
        vote: version.vote.map(vote_from_wire).transpose().ok()?,
        last_log_id: optional_log_id(version.last_log_id).ok()?,
        committed: optional_log_id(version.committed).ok()?,
    };
    Some((version.sequence, mark))
}

#[cfg(test)]
mod tests {
    use storage::disk::{FaultDisk, fault};
    use types::clock::ManualClock;

    use super::*;
    use crate::quorum::testing::log_id;

    fn mark(index: u64) -> StoreMark {
        StoreMark {
            vote: Some(Vote::new(index, 1)),
            last_log_id: Some(log_id(1, index)),
            committed: None,
        }
    }

    fn disk() -> FaultDisk {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        let contents = whole(&StoreMark::default());
        disk.replace(Path::new(FILE_NAME), &contents, true)
            .expect("written");
        disk
    }

    fn open(disk: &FaultDisk) -> Result<(VoteFile, Option<Vote>, StoreMark), OpenStoreError> {
        let disk_reserve = QuorumDiskReserve::new(Arc::new(disk.clone()), PathBuf::new());
        VoteFile::open(disk, Path::new(""), &disk_reserve)
    }

    #[test]
    fn the_newest_version_holds_and_a_torn_one_leaves_the_one_before() {
        let disk = disk();
        for index in 1..=3 {
            let (mut file, ..) = open(&disk).expect("intact");
            file.save(&Vote::new(index, 1)).expect("written");
            file.mark(&mark(index)).expect("written");
        }
        let (_, vote, newest) = open(&disk).expect("intact");
        assert_eq!((vote, newest), (Some(Vote::new(3, 1)), mark(3)));
        let path = Path::new(FILE_NAME);
        let mut bytes = disk.contents(path).expect("there");
        // The third version of each lies on the second page of its pair.
        bytes[3 * PAGE_BYTES + 14] ^= 0xff;
        disk.overwrite(path, &bytes);
        let (_, vote, newest) = open(&disk).expect("one version of the mark is left");
        assert_eq!((vote, newest), (Some(Vote::new(3, 1)), mark(2)));
        bytes[2 * PAGE_BYTES + 14] ^= 0xff;
        disk.overwrite(path, &bytes);
        assert!(matches!(open(&disk), Err(OpenStoreError::Unreadable(_))));
    }

    #[test]
    fn a_vote_that_only_the_page_cache_has_is_on_the_disk_once_it_was_read() {
        let disk = disk();
        let (mut file, ..) = open(&disk).expect("intact");
        file.save(&Vote::new(1, 1)).expect("written");
        disk.set_keeps_lost(true);
        let failure = fault::DiskFault::Error(io::ErrorKind::Other);
        disk.plan(Some(fault::DiskOperation::Sync), 0, 1, failure);
        file.save(&Vote::new(2, 1)).expect_err("a failed sync");
        disk.kill();
        let (_, vote, _) = open(&disk).expect("intact");
        assert_eq!(vote, Some(Vote::new(2, 1)));
        disk.crash(None);
        let (_, vote, _) = open(&disk).expect("intact");
        assert_eq!(vote, Some(Vote::new(2, 1)));
    }

    #[test]
    fn a_store_may_hold_more_than_its_mark_and_never_less() {
        let known = mark(5);
        assert!(known.check(&mark(5)).is_ok());
        assert!(known.check(&mark(6)).is_ok());
        assert!(matches!(
            known.check(&mark(4)),
            Err(OpenStoreError::Lost(_))
        ));
        assert!(known.check(&StoreMark::default()).is_err());
        // A later term outranks a higher index.
        let shorter = StoreMark {
            last_log_id: Some(log_id(2, 3)),
            ..mark(5)
        };
        assert!(known.check(&shorter).is_ok());
    }
}
