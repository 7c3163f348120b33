//! The store of a simulated voter: the product's files, written by the runtime's thread instead of others.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;

use parking_lot::Mutex;
use storage::disk::{Disk, DiskLock};

use super::file_store::open_files;
use super::writer::StoreFiles;
use super::{
    DurableStore, OpenStoreError, RecoveredStore, StoreCallback, StoreOperation, StoredSnapshot,
    VoterIdentity, snapshot_file,
};

/// One voter's files. A full disk is a failure here, because waiting for room would stop the one thread that could make
/// some.
#[derive(Debug)]
pub(crate) struct DirectStore {
    open: Arc<Open>,
    errands: Arc<DeferredStoreJobs>,
}

#[derive(Debug)]
struct Open {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    files: Mutex<StoreFiles>,
    /// Stored and loaded alone: the process has ended, and what is left of it must not write.
    has_ended: AtomicBool,
    _lock: Box<dyn DiskLock>,
}

impl DirectStore {
    /// As [`super::FileStore::open`].
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        identity: &VoterIdentity,
        errands: Arc<DeferredStoreJobs>,
    ) -> Result<(Self, RecoveredStore), OpenStoreError> {
        let (lock, files, recovered) = open_files(&disk, dir, identity)?;
        files.disk_reserve.close();
        let open = Open {
            disk,
            dir: dir.to_owned(),
            files: Mutex::new(files),
            has_ended: AtomicBool::new(false),
            _lock: lock,
        };
        let open = Arc::new(open);
        Ok((Self { open, errands }, recovered))
    }
}

impl Open {
    fn check_process(&self) -> io::Result<()> {
        match self.has_ended.load(Ordering::Relaxed) {
            true => Err(io::Error::other("the process has ended")),
            false => Ok(()),
        }
    }

    fn write(&self, operation: StoreOperation) -> io::Result<()> {
        self.check_process()?;
        let is_purge = matches!(operation, StoreOperation::PurgeUpTo(_));
        let mut files = self.files.lock();
        files.write(&[operation])?;
        // The product does it once there is some garbage, which a simulated voter never has.
        if is_purge && let Err(error) = files.log.rewrite() {
            files.failure = Some(error.to_string());
        }
        files.tidy();
        Ok(())
    }

    fn save_snapshot(&self, snapshot: &StoredSnapshot) -> io::Result<()> {
        self.check_process()?;
        let disk_reserve = Arc::clone(&self.files.lock().disk_reserve);
        let save = || snapshot_file::save(&*self.disk, &self.dir, snapshot);
        disk_reserve.wait_for_spare(snapshot.data.len() as u64, save)
    }
}

impl DurableStore for DirectStore {
    fn submit(&self, operation: StoreOperation, done: StoreCallback) {
        done(self.open.write(operation));
    }

    fn save_snapshot(&self, snapshot: &StoredSnapshot) -> io::Result<()> {
        let (open, snapshot) = (Arc::clone(&self.open), snapshot.clone());
        self.errands.run(move || open.save_snapshot(&snapshot))
    }

    fn close(&self) {
        self.open.has_ended.store(true, Ordering::Relaxed);
    }
}

/// Jobs that normally run on other threads. The runtime's thread runs them when it is idle, so that
/// their order does not depend on the OS scheduler.
#[derive(Default)]
pub struct DeferredStoreJobs(Mutex<State>);

#[derive(Default)]
struct State {
    waiting: VecDeque<Box<dyn FnOnce() + Send>>,
    is_over: bool,
}

impl DeferredStoreJobs {
    /// For the runtime's thread before it parks.
    pub fn run_one(&self) {
        let first = self.0.lock().waiting.pop_front();
        if let Some(errand) = first {
            errand();
        }
    }

    /// The runtime's thread does no more: each does its own.
    pub fn end(&self) {
        self.0.lock().is_over = true;
        while !self.0.lock().waiting.is_empty() {
            self.run_one();
        }
    }

    /// For another thread of the runtime, which waits until it is done.
    ///
    /// # Panics
    /// The errand panics.
    pub fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let (done, result) = sync_channel(1);
        {
            let mut state = self.0.lock();
            if state.is_over {
                drop(state);
                return work();
            }
            let errand = move || done.send(work()).expect("it is waited for");
            state.waiting.push_back(Box::new(errand));
        }
        // Wakes the runtime's thread.
        tokio::spawn(async {});
        result.recv().expect("no errand is dropped")
    }
}

impl fmt::Debug for DeferredStoreJobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Errands({})", self.0.lock().waiting.len())
    }
}
