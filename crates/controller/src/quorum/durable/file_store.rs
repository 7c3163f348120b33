//! The store on disk.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use parking_lot::Mutex;
use storage::disk::{Disk, DiskLock};

use super::log_file::{self, Contents, Left, Records};
use super::room::Room;
use super::vote_file::{self, Mark, VoteFile};
use super::writer::{Files, Writer};
use super::{
    Done, DurableStore, Identity, OpenError, Operation, Recovered, StoredSnapshot, files, former,
    identity, snapshot_file,
};
use crate::quorum::raft_types::LogId;

const LOCK_FILE: &str = "lock";

/// One voter's vote, log and snapshots in one folder.
#[derive(Debug)]
pub(crate) struct FileStore {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    room: Arc<Room>,
    /// Dropped before the lock: its thread writes what waits.
    writer: Writer,
    /// Held across the writing of a snapshot: one that was built must not run into one that is being
    /// installed. No thread of the runtime waits for it.
    snapshots: Mutex<()>,
    _lock: Box<dyn DiskLock>,
}

impl FileStore {
    /// Whose store is at `dir`; `None` if none was ever made there, as far as the folder tells.
    ///
    /// # Errors
    /// There is something, but it does not say whose it is.
    pub(crate) fn find(disk: &dyn Disk, dir: &Path) -> Result<Option<Identity>, OpenError> {
        let identity = Identity::read(disk, dir)?;
        if identity.is_none() && disk.exists(dir)? && !disk.list(dir)?.is_empty() {
            return Err(OpenError::Missing(identity::FILE_NAME.to_owned()));
        }
        Ok(identity)
    }

    /// Makes an empty store where [`FileStore::find`] found none, durably.
    ///
    /// Everything is made in a folder beside, synced, and brought to its place by one rename. So a store is there as a
    /// whole or not at all, and what is missing inside of it later was lost.
    pub(crate) fn format(
        disk: &dyn Disk,
        dir: &Path,
        identity: &Identity,
    ) -> Result<(), OpenError> {
        Self::format_with(disk, dir, identity, &Recovered::default())
    }

    /// Makes a store that holds this, as [`FileStore::format`] does.
    ///
    /// # Errors
    /// There is a store already, or the disk fails.
    pub(crate) fn format_with(
        disk: &dyn Disk,
        dir: &Path,
        identity: &Identity,
        recovered: &Recovered,
    ) -> Result<(), OpenError> {
        if let Some(found) = Self::find(disk, dir)? {
            return Err(OpenError::Foreign {
                field: "directory.id",
                found: found.directory_id.to_string(),
                expected: identity.directory_id.to_string(),
            });
        }
        let unfinished = files::unfinished(dir);
        disk.remove_dir(&unfinished)?;
        disk.create_dir(&snapshot_file::dir(&unfinished))?;
        if let Some(snapshot) = &recovered.snapshot {
            snapshot_file::save(disk, &unfinished, snapshot)?;
        }
        let log = Records::whole(&Contents {
            purged: recovered.purged,
            entries: recovered.entries.clone(),
        });
        let text = identity.to_text();
        let vote = vote_file::whole(&Mark::of(recovered));
        let parts = [
            (identity::FILE_NAME, text.as_bytes()),
            (vote_file::FILE_NAME, &vote),
            (log_file::FILE_NAME, log.bytes()),
        ];
        let written: io::Result<Vec<_>> = parts
            .iter()
            .map(|(name, contents)| files::write(disk, &unfinished.join(name), &[contents]))
            .collect();
        let written = written?;
        // All at once: a journaling file system then commits once or twice, not once for each file.
        thread::scope(|scope| {
            let files = written.iter().map(|file| scope.spawn(|| file.sync()));
            let folders = [snapshot_file::dir(&unfinished), unfinished.clone()];
            let folders = folders.map(|folder| scope.spawn(move || disk.sync_dir(&folder)));
            let syncs: Vec<_> = files.chain(folders).collect();
            syncs.into_iter().try_for_each(|sync| {
                let died = |_panic| Err(io::Error::other("a thread panicked"));
                sync.join().unwrap_or_else(died)
            })
        })?;
        files::finish(disk, dir)?;
        // The parent may be new, too.
        let above = dir.parent().and_then(Path::parent);
        if let Some(above) = above.filter(|path| !path.as_os_str().is_empty()) {
            disk.sync_dir(above)?;
        }
        Ok(())
    }

    /// Opens a store that was made before and reads what it holds. Blocks.
    ///
    /// # Errors
    /// It is missing, damaged, not all there, or another node's. It is left as it is.
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        identity: &Identity,
    ) -> Result<(Self, Recovered), OpenError> {
        let (lock, files, recovered) = open_files(&disk, dir, identity)?;
        let store = Self {
            disk,
            dir: dir.to_owned(),
            room: Arc::clone(&files.room),
            writer: Writer::start(files)?,
            snapshots: Mutex::new(()),
            _lock: lock,
        };
        Ok((store, recovered))
    }
}

/// Opens a store for writing, and reads what it holds.
pub(super) fn open_files(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    identity: &Identity,
) -> Result<(Box<dyn DiskLock>, Files, Recovered), OpenError> {
    FileStore::find(&**disk, dir)?
        .ok_or_else(|| OpenError::Missing("everything".to_owned()))?
        .check(identity)?;
    let lock = disk
        .lock(&dir.join(LOCK_FILE))
        .map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => OpenError::Locked,
            _ => error.into(),
        })?;
    former::convert(&**disk, dir, identity)?;
    let room = Room::new(Arc::clone(disk), dir.to_owned());
    let left = Left::read(&**disk, dir)?;
    let (vote_file, vote, mark) = VoteFile::open(&**disk, dir, &room)?;
    let contents = left.contents();
    let recovered = Recovered {
        vote,
        committed: mark.committed,
        purged: contents.purged,
        entries: contents.entries.clone(),
        snapshot: snapshot_file::load(&**disk, dir)?,
    };
    let held = Mark::of(&recovered);
    mark.check(&held)?;
    check_reach(&recovered)?;
    let log = left.take_over(Arc::clone(disk), dir, &room)?;
    // A former process may have ended between giving a new log or snapshot its name and syncing the folder.
    disk.sync_dir(dir)?;
    disk.sync_dir(&snapshot_file::dir(dir))?;
    let files = Files {
        vote: vote_file,
        log,
        held,
        room: Arc::new(room),
        failure: None,
    };
    Ok((lock, files, recovered))
}

/// Whether snapshot and log together reach from the first entry to the last committed one.
fn check_reach(recovered: &Recovered) -> Result<(), OpenError> {
    let snapshot = recovered.snapshot.as_ref().and_then(|s| s.meta.last_log_id);
    if index(snapshot) < index(recovered.purged) {
        let purged = recovered.purged.map_or(0, |id| id.index);
        let message = format!("no snapshot covers the purged entries up to {purged}");
        return Err(OpenError::Lost(message));
    }
    if index(recovered.committed) > index(recovered.last_log_id()).max(index(snapshot)) {
        let committed = recovered.committed.map_or(0, |id| id.index);
        let message = format!("committed entry {committed} is missing");
        return Err(OpenError::Lost(message));
    }
    Ok(())
}

fn index(log_id: Option<LogId>) -> Option<u64> {
    log_id.map(|id| id.index)
}

impl DurableStore for FileStore {
    fn submit(&self, operation: Operation, done: Done) {
        self.writer.submit(operation, done);
    }

    fn counts(&self) -> (u64, u64) {
        self.writer.counts()
    }

    fn save_snapshot(&self, snapshot: &StoredSnapshot) -> io::Result<()> {
        let _one_at_a_time = self.snapshots.lock();
        let bytes = snapshot.data.len() as u64;
        let save = || snapshot_file::save(&*self.disk, &self.dir, snapshot);
        self.room.wait_for_spare(bytes, save)
    }

    fn close(&self) {
        self.room.close();
    }
}

impl Drop for FileStore {
    fn drop(&mut self) {
        self.room.close();
    }
}
