//! A disk in memory for tests. It fails on demand, and knows what a power cut would destroy.
//!
//! Every file and directory has two states: what the process sees, and what was synced. [`FaultDisk::crash`] sets the
//! first to the second, the worst that a power cut can do. With a seed, each un-synced write is kept or lost at random,
//! as if the kernel had written some of them back.
//!
//! ```text
//!   write_at ──▶ current ──sync──▶ durable          (contents, per file)
//!   create, rename, remove ──▶ current ──sync_dir──▶ durable   (names, per directory)
//! ```
//!
//! A sync that fails does what Linux does: what it should have written is lost, but counts as written from then on. The
//! next sync succeeds and brings nothing back.

mod contents;
mod copy;
mod crash;
mod file;
mod plan;

use std::fmt;
use std::io::{self, IoSlice};
use std::path::{Component, Path};
use std::sync::Arc;

use parking_lot::Mutex;
use rustix::io::Errno;
use types::Clock;

use super::real::temporary_name;
use super::{
    DirEntry, Disk, DiskFile, DiskLock, FileSystemSpace, NAME_BYTES_MAX, fsync_failed,
    fsync_of_new_failed, is_device_failure, syncfs_failed, write_all_at,
};
use contents::{FaultDirEntries, FaultFileContents, FaultInode};
use plan::{PlannedFault, ProcessKilledError};

pub use plan::{DiskFault, DiskOperation};

/// An action of another thread or process just before a call.
struct ConcurrentAction {
    op: DiskOperation,
    action: Box<dyn FnOnce() + Send>,
}

impl fmt::Debug for ConcurrentAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ConcurrentAction({:?})", self.op)
    }
}

#[derive(Debug, Default)]
struct Faults {
    planned: Vec<PlannedFault>,
    meanwhile: Option<ConcurrentAction>,
    calls: u64,
    capacity_bytes: Option<u64>,
    used_bytes: u64,
    is_cold: bool,
    keeps_lost: bool,
    locked: Vec<String>,
    boots: u64,
}

#[derive(Debug)]
struct State {
    root: Arc<Mutex<FaultDirEntries>>,
    faults: Mutex<Faults>,
    clock: Arc<dyn Clock>,
}

/// A disk in memory that fails on demand. All clones are the same disk.
#[derive(Debug, Clone)]
pub struct FaultDisk {
    state: Arc<State>,
}

impl FaultDisk {
    /// An empty disk. Files get their modification time from `clock`.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            state: Arc::new(State {
                root: Arc::default(),
                faults: Mutex::default(),
                clock,
            }),
        }
    }

    /// Another disk with the same files, synced or not, as a snapshot of a volume has them. Its clock is the same;
    /// planned faults, locks and the capacity stay behind.
    #[must_use]
    pub fn copy(&self) -> Self {
        Self {
            state: Arc::new(State {
                root: copy::copy_dir(&self.state.root),
                faults: Mutex::default(),
                clock: Arc::clone(&self.state.clock),
            }),
        }
    }

    /// Lets `skip` calls of kind `op` (any kind for `None`) pass, then fails `times` of them.
    pub fn plan(&self, op: Option<DiskOperation>, skip: u64, times: u64, fault: DiskFault) {
        self.state.faults.lock().planned.push(PlannedFault {
            op,
            skip,
            times,
            fault,
        });
    }

    /// Runs `action` just before the next call of kind `op`, to test a race with a fixed outcome.
    pub fn meanwhile(&self, op: DiskOperation, action: impl FnOnce() + Send + 'static) {
        self.state.faults.lock().meanwhile = Some(ConcurrentAction {
            op,
            action: Box::new(action),
        });
    }

    /// Cancels the faults that have not happened yet.
    pub fn heal(&self) {
        self.state.faults.lock().planned.clear();
    }

    /// The number of planned faults that have not happened yet.
    #[must_use]
    pub fn planned_count(&self) -> usize {
        let faults = self.state.faults.lock();
        faults.planned.iter().filter(|p| p.times > 0).count()
    }

    /// The number of calls so far that change something or could fail.
    #[must_use]
    pub fn calls(&self) -> u64 {
        self.state.faults.lock().calls
    }

    /// Makes the disk full once files hold this many bytes. Only growth counts: removing files frees nothing, but a new
    /// capacity does.
    pub fn set_capacity(&self, capacity_bytes: Option<u64>) {
        let mut faults = self.state.faults.lock();
        faults.capacity_bytes = capacity_bytes;
        faults.used_bytes = 0;
    }

    /// Other files take up the disk, except for this many bytes. Does nothing without a capacity.
    pub fn leave_free(&self, free_bytes: u64) {
        let mut faults = self.state.faults.lock();
        let capacity_bytes = faults.capacity_bytes.unwrap_or(0);
        faults.used_bytes = capacity_bytes.saturating_sub(free_bytes);
    }

    /// Whether [`DiskFile::read_cached_at`] finds nothing in memory.
    pub fn set_cold(&self, is_cold: bool) {
        self.state.faults.lock().is_cold = is_cold;
    }

    /// Whether memory keeps what a failed sync has lost until the power is cut. Otherwise it is lost at once.
    pub fn set_keeps_lost(&self, keeps_lost: bool) {
        self.state.faults.lock().keeps_lost = keeps_lost;
    }

    /// The contents of a file; `None` if it does not exist.
    #[must_use]
    pub fn contents(&self, path: &Path) -> Option<Vec<u8>> {
        Some(self.file(path).ok()?.lock().current.clone())
    }

    /// The number of bytes reserved beyond a file's end.
    #[must_use]
    pub fn reserved_bytes(&self, path: &Path) -> usize {
        let Ok(file) = self.file(path) else { return 0 };
        let file = file.lock();
        file.reserved_end.saturating_sub(file.current.len())
    }

    /// Changes a file unnoticed, as bit rot would. Creates the file if it does not exist.
    pub fn overwrite(&self, path: &Path, contents: &[u8]) {
        if let Ok((names, name)) = self.parent(path) {
            let mut names = names.lock();
            let node = names.current.get(&name).cloned();
            let file = match node {
                Some(FaultInode::File(file)) => file,
                _ => Arc::default(),
            };
            {
                let mut file = file.lock();
                file.current = contents.to_vec();
                file.durable = contents.to_vec();
                file.unsynced.clear();
                file.lost.clear();
            }
            names
                .current
                .insert(name.clone(), FaultInode::File(Arc::clone(&file)));
            names.durable.insert(name, FaultInode::File(file));
        }
    }

    /// Cuts the power. Files and names are as of their last sync; with a seed, some un-synced writes survive. Open
    /// files must not be used any more; locks are released.
    pub fn crash(&self, seed: Option<u64>) {
        self.kill();
        self.state.faults.lock().boots += 1;
        let mut random = seed.map(crash::SplitMix64);
        crash::crash_dir(&self.state.root, &mut random);
    }

    /// Kills the process: everything that was written stays. Locks are released.
    pub fn kill(&self) {
        self.heal();
        self.release_locks();
    }

    /// Like [`kill`](Self::kill), but the planned faults also hit the next process.
    pub fn release_locks(&self) {
        self.state.faults.lock().locked.clear();
    }

    fn before(&self, op: DiskOperation) -> io::Result<Option<usize>> {
        let meanwhile = {
            let mut faults = self.state.faults.lock();
            faults.meanwhile.take_if(|meanwhile| meanwhile.op == op)
        };
        if let Some(meanwhile) = meanwhile {
            (meanwhile.action)();
        }
        let mut faults = self.state.faults.lock();
        faults.calls += 1;
        let Some(planned) = faults
            .planned
            .iter_mut()
            .find(|p| p.times > 0 && p.op.is_none_or(|wanted| wanted == op))
        else {
            return Ok(None);
        };
        if planned.skip > 0 {
            planned.skip -= 1;
            return Ok(None);
        }
        planned.times -= 1;
        match planned.fault {
            DiskFault::Error(kind) => Err(kind.into()),
            DiskFault::Errno(errno) => Err(io::Error::from_raw_os_error(errno)),
            DiskFault::Short(bytes) => Ok(Some(bytes)),
            DiskFault::Killed => Err(io::Error::other(ProcessKilledError)),
        }
    }

    /// Applies the consequences of a failed sync to a file.
    fn on_failed_sync(&self, file: &mut FaultFileContents, error: &io::Error) {
        if !error
            .get_ref()
            .is_some_and(|error| error.is::<ProcessKilledError>())
        {
            file.fail_to_sync(self.state.faults.lock().keeps_lost);
        }
    }

    fn dir(&self, path: &Path) -> io::Result<Arc<Mutex<FaultDirEntries>>> {
        let mut dir = Arc::clone(&self.state.root);
        for name in parts(path)? {
            let next = match dir.lock().current.get(&name) {
                Some(FaultInode::Dir(next)) => Arc::clone(next),
                Some(FaultInode::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
                None => return Err(io::ErrorKind::NotFound.into()),
            };
            dir = next;
        }
        Ok(dir)
    }

    fn parent(&self, path: &Path) -> io::Result<(Arc<Mutex<FaultDirEntries>>, String)> {
        let name = parts(path)?.pop().ok_or(io::ErrorKind::InvalidInput)?;
        let parent = path.parent().unwrap_or(Path::new(""));
        Ok((self.dir(parent)?, name))
    }

    fn file(&self, path: &Path) -> io::Result<Arc<Mutex<FaultFileContents>>> {
        let (names, name) = self.parent(path)?;
        let names = names.lock();
        match names.current.get(&name) {
            Some(FaultInode::File(file)) => Ok(Arc::clone(file)),
            Some(FaultInode::Dir(_)) => Err(io::ErrorKind::IsADirectory.into()),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn handle(&self, contents: Arc<Mutex<FaultFileContents>>) -> Arc<dyn DiskFile> {
        Arc::new(file::FaultFile {
            disk: self.clone(),
            contents,
        })
    }
}

/// Fails like a file system if a name is too long.
fn parts(path: &Path) -> io::Result<Vec<String>> {
    let names = path.components().filter_map(|part| match part {
        Component::Normal(name) => name.to_str(),
        _ => None,
    });
    let checked = names.map(|name| match name.len() {
        ..=NAME_BYTES_MAX => Ok(name.to_owned()),
        _ => Err(Errno::NAMETOOLONG.into()),
    });
    checked.collect()
}

#[derive(Debug)]
struct FaultLock {
    disk: FaultDisk,
    name: String,
}

impl DiskLock for FaultLock {
    fn sync_file_system(&self) -> io::Result<()> {
        let root = &self.disk.state.root;
        if let Err(error) = self.disk.before(DiskOperation::SyncFileSystem) {
            if is_device_failure(&error) {
                crash::for_each_file(root, &|file| self.disk.on_failed_sync(file, &error));
            }
            return Err(syncfs_failed(error));
        }
        crash::sync_below(root);
        Ok(())
    }
}

impl Drop for FaultLock {
    fn drop(&mut self) {
        let mut faults = self.disk.state.faults.lock();
        faults.locked.retain(|name| *name != self.name);
    }
}

impl Disk for FaultDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.before(DiskOperation::Open)?;
        Ok(self.handle(self.file(path)?))
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        if let Ok(file) = self.file(path) {
            return Ok(self.handle(file));
        }
        self.before(DiskOperation::Names)?;
        let (names, name) = self.parent(path)?;
        let contents: Arc<Mutex<FaultFileContents>> = Arc::default();
        contents.lock().modified_ms = self.state.clock.wall_ms();
        let node = FaultInode::File(Arc::clone(&contents));
        names.lock().current.insert(name, node);
        Ok(self.handle(contents))
    }

    fn read(&self, path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
        self.before(DiskOperation::Read)?;
        let contents = self.file(path)?.lock().current.clone();
        if contents.len() as u64 > max_bytes {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        Ok(contents)
    }

    fn replace(&self, path: &Path, contents: &[u8], durable: bool) -> io::Result<()> {
        let temporary = temporary_name(path);
        self.remove(&temporary)?;
        let file = self.create(&temporary)?;
        write_all_at(&*file, &mut [IoSlice::new(contents)], 0)?;
        if durable {
            file.sync().map_err(fsync_of_new_failed)?;
        }
        self.rename(&temporary, path)?;
        match path.parent() {
            Some(parent) if durable => self.sync_dir(parent),
            _ => Ok(()),
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.before(DiskOperation::Names)?;
        let (from_names, from_name) = self.parent(from)?;
        let (to_names, to_name) = self.parent(to)?;
        let node = from_names.lock().current.remove(&from_name);
        let node = node.ok_or(io::ErrorKind::NotFound)?;
        to_names.lock().current.insert(to_name, node);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.before(DiskOperation::Names)?;
        match self.parent(path) {
            Ok((names, name)) => drop(names.lock().current.remove(&name)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        self.remove(path)
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.before(DiskOperation::Names)?;
        let mut dir = Arc::clone(&self.state.root);
        for name in parts(path)? {
            let next = match dir
                .lock()
                .current
                .entry(name)
                .or_insert_with(|| FaultInode::Dir(Arc::default()))
            {
                FaultInode::Dir(next) => Arc::clone(next),
                FaultInode::File(_) => return Err(io::ErrorKind::NotADirectory.into()),
            };
            dir = next;
        }
        Ok(())
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let dir = self.dir(path)?;
        let dir = dir.lock();
        let entry = |(name, node): (&String, &FaultInode)| {
            let (is_dir, size_bytes, modified_ms) = match node {
                FaultInode::Dir(_) => (true, 0, 0),
                FaultInode::File(file) => {
                    let file = file.lock();
                    (false, file.current.len() as u64, file.modified_ms)
                }
            };
            DirEntry {
                name: name.clone(),
                is_dir,
                size_bytes,
                modified_ms,
            }
        };
        Ok(dir.current.iter().map(entry).collect())
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        parts(path)?;
        Ok(self.dir(path).is_ok() || self.file(path).is_ok())
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.before(DiskOperation::Open)?;
        let dir = self.dir(path)?;
        self.before(DiskOperation::SyncDir).map_err(fsync_failed)?;
        let mut dir = dir.lock();
        dir.durable = dir.current.clone();
        Ok(())
    }

    fn space(&self, _path: &Path) -> io::Result<FileSystemSpace> {
        let faults = self.state.faults.lock();
        let total_bytes = faults.capacity_bytes.unwrap_or(1 << 40);
        Ok(FileSystemSpace {
            total_bytes,
            usable_bytes: total_bytes.saturating_sub(faults.used_bytes),
        })
    }

    fn boot_id(&self) -> Option<String> {
        Some(format!("boot-{}", self.state.faults.lock().boots))
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.create(path)?;
        let name = path.to_string_lossy().into_owned();
        let mut faults = self.state.faults.lock();
        if faults.locked.contains(&name) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        faults.locked.push(name.clone());
        drop(faults);
        Ok(Box::new(FaultLock {
            disk: self.clone(),
            name,
        }))
    }
}
