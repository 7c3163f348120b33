//! The state of a log directory: online or offline.

pub(crate) mod journal;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};
use types::TopicPartition;

use self::journal::DirJournal;
use crate::disk::Disk;
use crate::files::boot_id;
use crate::free_space::FreeSpaceTracker;
use crate::manifest::Manifest;
use crate::sync_pacer::SyncPacer;
use crate::{Error, ProducerIdLimit};

/// How long a failure waits until the file `boot-id` says that writes were lost. The disk that failed may hang by now.
const LOSS_NOTED_WITHIN: Duration = Duration::from_secs(3);

/// How often a thread that waits for a lock checks whether the directory has gone offline.
const OFFLINE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Shared by a log directory and the logs in it. The first failure that may have lost writes takes all of them offline
/// until the next start: after a failed fsync, a second one succeeds without writing what was lost.
#[derive(Debug, Clone)]
pub(crate) struct DirState {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    path: PathBuf,
    /// Stored (Release) after `reason`, and loaded (Acquire) at every append.
    is_offline: AtomicBool,
    reason: Mutex<Option<String>>,
    /// The disk with the file `boot-id`; `None` for a log that is opened without its directory.
    disk: Option<Arc<dyn Disk>>,
    manifest: Manifest,
    journal: DirJournal,
    loss: LostWrites,
    /// Held while `boot-id` is written.
    boot_id_file: Mutex<()>,
    folders: Folders,
    /// Logs with work for housekeeping. No other lock is taken while this one is held.
    noted: Mutex<Vec<TopicPartition>>,
    /// Whether the next round of housekeeping writes the checkpoints.
    is_checkpoint_due: AtomicBool,
    sync_pacer: SyncPacer,
    free_space: FreeSpaceTracker,
    /// Held while a log is scanned for aborted transactions. Never waited for.
    scanning: Mutex<()>,
    /// Shared by all directories.
    producer_limit: Arc<ProducerIdLimit>,
}

/// Whether writes were lost, and whether `boot-id` says so for the next start.
#[derive(Debug, Default)]
struct LostWrites {
    /// Stored before `is_offline`.
    has_lost_writes: AtomicBool,
    /// A thread has begun to write `boot-id`.
    is_begun: AtomicBool,
    /// That thread has finished, with or without success.
    is_over: Mutex<bool>,
    changed: Condvar,
}

/// The number of log folders created in this directory, and how many of them have durable names.
#[derive(Debug, Default)]
struct Folders {
    created: AtomicU64,
    synced: AtomicU64,
}

impl DirState {
    pub(crate) fn new(
        path: &Path,
        disk: Option<Arc<dyn Disk>>,
        manifest: Manifest,
        producer_limit: Arc<ProducerIdLimit>,
    ) -> Self {
        Self {
            inner: Arc::new(Inner {
                path: path.to_owned(),
                is_offline: AtomicBool::new(false),
                reason: Mutex::new(None),
                disk,
                manifest,
                journal: DirJournal::default(),
                loss: LostWrites::default(),
                boot_id_file: Mutex::default(),
                folders: Folders::default(),
                noted: Mutex::default(),
                is_checkpoint_due: AtomicBool::new(false),
                sync_pacer: SyncPacer::default(),
                free_space: FreeSpaceTracker::default(),
                scanning: Mutex::default(),
                producer_limit,
            }),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.inner.path
    }

    pub(crate) fn producer_limit(&self) -> &Arc<ProducerIdLimit> {
        &self.inner.producer_limit
    }

    pub(crate) fn manifest(&self) -> &Manifest {
        &self.inner.manifest
    }

    pub(crate) fn journal(&self) -> &DirJournal {
        &self.inner.journal
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.inner, &other.inner)
    }

    /// Writes the manifest's entries so that they survive a kill, and returns their count.
    pub(crate) fn write_manifest(&self) -> Result<u64, Error> {
        self.with_manifest(Manifest::write)
    }

    /// Makes all entries of the manifest durable.
    pub(crate) fn sync_manifest(&self) -> Result<(), Error> {
        self.with_manifest(|manifest| manifest.sync_up_to(manifest.count()))
    }

    /// Makes a call that accesses the manifest's file. The directory goes offline if its disk is failing.
    pub(crate) fn with_manifest<T>(
        &self,
        call: impl FnOnce(&Manifest) -> std::io::Result<T>,
    ) -> Result<T, Error> {
        self.check()?;
        let manifest = self.manifest();
        let result =
            call(manifest).map_err(|error| self.on_error(Error::io(manifest.path(), error)))?;
        // A sync on another thread may have failed meanwhile.
        self.check().map(|()| result)
    }

    pub(crate) fn sync_pacer(&self) -> &SyncPacer {
        &self.inner.sync_pacer
    }

    /// Why the directory is offline; `None` while it is online.
    pub(crate) fn offline_reason(&self) -> Option<String> {
        self.inner.reason.lock().clone()
    }

    /// # Errors
    /// [`Error::Offline`] if the directory is offline.
    pub(crate) fn check(&self) -> Result<(), Error> {
        if !self.inner.is_offline.load(Ordering::Acquire) {
            return Ok(());
        }
        Err(self.offline_error(self.offline_reason().unwrap_or_default()))
    }

    /// Locks a mutex whose holder may be waiting for the disk. Gives up once the directory is offline, because a disk
    /// that hangs may never answer.
    ///
    /// # Errors
    /// [`Error::Offline`] if the directory is offline.
    pub(crate) fn lock<'a, T>(&self, mutex: &'a Mutex<T>) -> Result<MutexGuard<'a, T>, Error> {
        loop {
            self.check()?;
            if let Some(guard) = mutex.try_lock_for(OFFLINE_CHECK_INTERVAL) {
                return Ok(guard);
            }
        }
    }

    /// Takes the directory offline after a failure that may have lost writes, and notes that loss for the next start.
    /// Returns the error to pass on; housekeeping reports the directory.
    pub(crate) fn fail(&self, reason: String) -> Error {
        let has_lost_writes = &self.inner.loss.has_lost_writes;
        has_lost_writes.store(true, Ordering::Release);
        let error = self.go_offline(reason);
        self.note_loss();
        error
    }

    /// Takes the directory offline after a failure that lost nothing: the next start finds all that was written.
    pub(crate) fn go_offline(&self, reason: String) -> Error {
        let reason = self.inner.reason.lock().get_or_insert(reason).clone();
        self.inner.is_offline.store(true, Ordering::Release);
        self.offline_error(reason)
    }

    /// Returns the error. If it says that the disk is failing, the directory goes offline.
    pub(crate) fn on_error(&self, error: Error) -> Error {
        if error.is_device_failure() {
            return self.fail(error.to_string());
        }
        error
    }

    /// Like [`on_error`](Self::on_error) for an error of a read, which loses no writes.
    pub(crate) fn on_read_error(&self, error: Error) -> Error {
        if error.is_device_failure() {
            return self.go_offline(error.to_string());
        }
        error
    }

    /// If writes were lost, writes that to `boot-id` for the next start, and waits up to 3 s for it, because the disk
    /// may hang. The file is not synced. In the page cache it survives the process; and after a reboot the next start
    /// sees another boot id, and assumes lost writes without it.
    pub(crate) fn note_loss(&self) {
        let loss = &self.inner.loss;
        if self.inner.disk.is_none() || !loss.has_lost_writes.load(Ordering::Acquire) {
            return;
        }
        if !loss.is_begun.swap(true, Ordering::AcqRel) {
            let state = self.clone();
            let thread = thread::Builder::new().name("boot-id".to_owned());
            if thread.spawn(move || state.write_loss()).is_err() {
                self.write_loss();
            }
        }
        let mut is_over = loss.is_over.lock();
        let is_under_way = |is_over: &mut bool| !*is_over;
        let waited = loss
            .changed
            .wait_while_for(&mut is_over, is_under_way, LOSS_NOTED_WITHIN);
        if waited.timed_out() {
            let path = self.inner.path.display();
            tracing::error!(
                %path,
                "cannot record lost writes for the next start yet: the disk is not responding"
            );
        }
    }

    fn write_loss(&self) {
        let path = self.inner.path.join(boot_id::NAME);
        if let Some(disk) = &self.inner.disk {
            let _writing = self.inner.boot_id_file.lock();
            if let Err(error) = disk.replace(&path, boot_id::WRITES_LOST.as_bytes(), false) {
                tracing::error!(
                    path = %path.display(),
                    %error,
                    "cannot record lost writes for the next start"
                );
            }
        }
        *self.inner.loss.is_over.lock() = true;
        self.inner.loss.changed.notify_all();
    }

    /// Stores the id of the machine's current boot. A later start that finds the same id knows that only the process
    /// crashed. Durable on return.
    ///
    /// # Errors
    /// If the disk returns an error, or the directory is offline.
    pub(crate) fn store_boot_id(&self, disk: &Arc<dyn Disk>, id: &str) -> Result<(), Error> {
        // A note about lost writes must not be overwritten.
        let _writing = self.inner.boot_id_file.lock();
        self.check()?;
        let path = self.inner.path.join(boot_id::NAME);
        let stored = disk.replace(&path, id.as_bytes(), true);
        stored.map_err(|e| Error::io(&path, e))
    }

    /// Counts a folder that was created in this directory, or that an earlier run may have left without syncing its
    /// name. Returns its number for [`sync_folder`](Self::sync_folder).
    pub(crate) fn note_folder(&self) -> u64 {
        self.inner.folders.created.fetch_add(1, Ordering::AcqRel) + 1
    }

    /// Makes the name of this folder durable, together with those of all folders counted so far.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub(crate) fn sync_folder(&self, disk: &Arc<dyn Disk>, number: u64) -> Result<(), Error> {
        let folders = &self.inner.folders;
        if folders.synced.load(Ordering::Acquire) >= number {
            return Ok(());
        }
        let created = folders.created.load(Ordering::Acquire);
        let synced = disk.sync_dir(&self.inner.path);
        synced.map_err(|e| Error::io(&self.inner.path, e))?;
        folders.synced.fetch_max(created, Ordering::AcqRel);
        Ok(())
    }

    /// Notes that housekeeping has work to do for this log.
    pub(crate) fn note_log(&self, topic_partition: &TopicPartition) {
        self.inner.noted.lock().push(topic_partition.clone());
    }

    /// What [`take_noted`](Self::take_noted) would return.
    pub(crate) fn noted(&self) -> Vec<TopicPartition> {
        self.inner.noted.lock().clone()
    }

    /// Has the next round of housekeeping write Kafka's checkpoints.
    pub(crate) fn request_checkpoint(&self) {
        self.inner.is_checkpoint_due.store(true, Ordering::Relaxed);
    }

    pub(crate) fn take_checkpoint_request(&self) -> bool {
        self.inner.is_checkpoint_due.swap(false, Ordering::Relaxed)
    }

    /// The logs noted since the last call. Some may have been deleted since.
    pub(crate) fn take_noted(&self) -> Vec<TopicPartition> {
        std::mem::take(&mut *self.inner.noted.lock())
    }

    /// Takes room for records on the directory's file system.
    ///
    /// # Errors
    /// The error of a full disk, if too little would be left for other files.
    pub(crate) fn reserve_space(&self, disk: &dyn Disk, size_bytes: u64) -> Result<(), Error> {
        self.inner
            .free_space
            .take(disk, &self.inner.path, size_bytes)
    }

    /// The turn to scan a whole log; `None` while another thread has it.
    pub(crate) fn try_scan(&self) -> Option<MutexGuard<'_, ()>> {
        self.inner.scanning.try_lock()
    }

    fn offline_error(&self, reason: String) -> Error {
        Error::Offline {
            path: self.inner.path.clone(),
            reason,
        }
    }
}
