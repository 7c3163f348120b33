//! A machine's disk: a [`FaultDisk`] whose calls take simulated time, and whose deletions free space.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use storage::disk::{DirEntry, Disk, DiskFile, DiskLock, FaultDisk, FileSystemSpace};

use crate::node::LOG_DIR;

/// A slow call checks this often whether the disk has recovered.
const DELAY_STEP: Duration = Duration::from_millis(100);

/// How long calls take at most. `Duration::MAX` makes them hang until the value changes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskLatency {
    pub(crate) sync: Duration,
    /// Writes, reads that may miss the page cache, and changes of directories.
    pub(crate) other: Duration,
}

impl DiskLatency {
    pub(crate) const HEALTHY: Self = Self {
        sync: Duration::from_millis(2),
        other: Duration::ZERO,
    };
    pub(crate) const HANGING_SYNCS: Self = Self {
        sync: Duration::MAX,
        ..Self::HEALTHY
    };
}

/// All clones are the same disk.
#[derive(Clone, Debug)]
pub(crate) struct SimulatedDisk {
    pub(crate) files: FaultDisk,
    latency: Arc<Mutex<DiskLatency>>,
    /// The bytes that the node's files may take, if they are limited.
    quota_bytes: Arc<Mutex<Option<u64>>>,
}

impl SimulatedDisk {
    pub(crate) fn new(files: FaultDisk) -> Self {
        Self {
            files,
            latency: Arc::new(Mutex::new(DiskLatency::HEALTHY)),
            quota_bytes: Arc::default(),
        }
    }

    pub(crate) fn set_latency(&self, latency: DiskLatency) {
        *self.latency.lock() = latency;
    }

    /// Resizes the disk so that this many bytes are free. `None` makes it huge again.
    pub(crate) fn set_free_bytes(&self, free_bytes: Option<u64>) {
        let quota_bytes = free_bytes.map(|free| free + self.used_bytes(Path::new("/")));
        *self.quota_bytes.lock() = quota_bytes;
        self.files.set_capacity(quota_bytes);
        self.recount();
    }

    pub(crate) fn has_quota(&self) -> bool {
        self.quota_bytes.lock().is_some()
    }

    /// The size of all files below the directory, with their reserved blocks.
    pub(crate) fn used_bytes(&self, directory: &Path) -> u64 {
        let size = |entry: DirEntry| {
            let path = directory.join(&entry.name);
            if entry.is_dir {
                self.used_bytes(&path)
            } else {
                entry.size_bytes + self.files.reserved_bytes(&path) as u64
            }
        };
        self.files
            .list(directory)
            .unwrap_or_default()
            .into_iter()
            .map(size)
            .sum()
    }

    /// The `.log` files of a partition, oldest first.
    pub(crate) fn segment_paths(&self, topic: &str, index: i32) -> Vec<PathBuf> {
        let directory = Path::new(LOG_DIR).join(format!("{topic}-{index}"));
        let entries = self.files.list(&directory).unwrap_or_default();
        let mut paths: Vec<_> = entries
            .iter()
            .map(|entry| directory.join(&entry.name))
            .collect();
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
        paths.sort();
        paths
    }

    fn recount(&self) {
        if let Some(quota_bytes) = *self.quota_bytes.lock() {
            self.files
                .leave_free(quota_bytes.saturating_sub(self.used_bytes(Path::new("/"))));
        }
    }

    fn wait(&self, select: fn(DiskLatency) -> Duration) {
        let (began, tenths) = (simos::now(), rand::random_range(5..=10));
        loop {
            let latency = select(*self.latency.lock()) / 10 * tenths;
            match latency.saturating_sub(simos::now() - began) {
                Duration::ZERO => return,
                remaining => simos::block_for(remaining.min(DELAY_STEP)),
            }
        }
    }

    fn wait_for_sync(&self) {
        self.wait(|latency| latency.sync);
    }

    /// A real sync need not cover what is written while it runs, and need not persist anything before it returns. So `call`
    /// takes effect either at the start or at the end. A hanging disk persists nothing.
    fn sync(&self, call: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        if self.latency.lock().sync == Duration::MAX || rand::random() {
            self.wait_for_sync();
            return call();
        }
        let result = call();
        self.wait_for_sync();
        result
    }

    fn wait_for_access(&self) {
        self.wait(|latency| latency.other);
    }

    /// Makes a call that may free space.
    fn shrink(&self, call: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        self.wait_for_access();
        let result = call();
        self.recount();
        result
    }
}

impl Disk for SimulatedDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(SimulatedFile(
            self.clone(),
            self.files.open(path)?,
        )))
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.wait_for_access();
        Ok(Arc::new(SimulatedFile(
            self.clone(),
            self.files.create(path)?,
        )))
    }

    fn read(&self, path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
        self.wait_for_access();
        self.files.read(path, max_bytes)
    }

    fn replace(&self, path: &Path, contents: &[u8], durable: bool) -> io::Result<()> {
        if durable {
            self.wait_for_sync();
        }
        self.shrink(|| self.files.replace(path, contents, durable))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.shrink(|| self.files.rename(from, to))
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.shrink(|| self.files.remove(path))
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        self.shrink(|| self.files.remove_dir(path))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.wait_for_access();
        self.files.create_dir(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.files.list(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.files.exists(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.sync(|| self.files.sync_dir(path))
    }

    fn space(&self, path: &Path) -> io::Result<FileSystemSpace> {
        self.files.space(path)
    }

    fn boot_id(&self) -> Option<String> {
        self.files.boot_id()
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        Ok(Box::new(SimulatedLock(
            self.clone(),
            self.files.lock(path)?,
        )))
    }
}

#[derive(Debug)]
struct SimulatedLock(SimulatedDisk, Box<dyn DiskLock>);

impl DiskLock for SimulatedLock {
    fn sync_file_system(&self) -> io::Result<()> {
        self.0.sync(|| self.1.sync_file_system())
    }
}

#[derive(Debug)]
struct SimulatedFile(SimulatedDisk, Arc<dyn DiskFile>);

impl DiskFile for SimulatedFile {
    fn write_at(&self, parts: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
        self.0.wait_for_access();
        self.1.write_at(parts, position)
    }

    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.0.wait_for_access();
        self.1.read_at(buffer, position)
    }

    fn read_cached_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.1.read_cached_at(buffer, position)
    }

    fn reserve(&self, position: u64, size_bytes: u64) -> io::Result<()> {
        self.1.reserve(position, size_bytes)
    }

    fn set_len(&self, size_bytes: u64) -> io::Result<()> {
        self.0.shrink(|| self.1.set_len(size_bytes))
    }

    fn set_modified_ms(&self, modified_ms: i64) -> io::Result<()> {
        self.1.set_modified_ms(modified_ms)
    }

    fn len(&self) -> io::Result<u64> {
        self.1.len()
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync(|| self.1.sync())
    }
}
