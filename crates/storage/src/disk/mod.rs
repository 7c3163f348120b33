//! All file system calls go through the traits in this module.
//!
//! [`RealDisk`] is the operating system. [`FaultDisk`] is a disk in memory for tests, which fails, fills up and loses
//! un-synced writes on demand.

use std::fmt;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;

use rustix::io::Errno;

pub mod fault;
mod page_cache;
mod real;

pub use fault::FaultDisk;
pub use real::{RealDisk, SYNCS};

/// The longest file name that file systems allow.
pub(crate) const NAME_BYTES_MAX: usize = 255;

/// An entry of a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirEntry {
    /// Name without the directory. Names that are not UTF-8 are not listed, because storage creates none.
    pub name: String,
    /// Whether it is a directory.
    pub is_dir: bool,
    /// Size of a file.
    pub size_bytes: u64,
    /// When a file was last written, in milliseconds since 1970.
    pub modified_ms: i64,
}

/// Space on the file system of a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileSystemSpace {
    /// Size of the file system.
    pub total_bytes: u64,
    /// Free space that this process may use.
    pub usable_bytes: u64,
}

/// What [`DiskFile::write_back`] does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WritebackPhase {
    /// Queues the writes.
    Start,
    /// Waits for the writes that are queued.
    Await,
}

/// An open file. Every call names its position, so several threads may share a file.
pub trait DiskFile: fmt::Debug + Send + Sync {
    /// Writes at `position` as much as the system accepts in one call, and returns how many bytes that were.
    fn write_at(&self, parts: &[IoSlice<'_>], position: u64) -> io::Result<usize>;

    /// Reads at `position` until `buffer` is full or the file ends; returns how much was read.
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize>;

    /// Like [`read_at`](Self::read_at), but only from the page cache: `WouldBlock` if it has none of the bytes, fewer
    /// bytes than the buffer holds if it has only some.
    fn read_cached_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize>;

    /// Like [`read_at`](Self::read_at), but bypasses the page cache if the file system supports that (`O_DIRECT`). No
    /// other thread may use this handle meanwhile.
    fn read_direct_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.read_at(buffer, position)
    }

    /// Whether all of `range` is known to be in the page cache.
    fn is_cached(&self, _range: &Range<u64>) -> bool {
        false
    }

    /// Sends as much of `range` as a non-blocking socket accepts (`sendfile`), and returns how many bytes that were.
    /// Waits for the disk unless the range [is cached](Self::is_cached).
    fn send_to(&self, _socket: BorrowedFd<'_>, _range: &Range<u64>) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Reserves blocks for `size_bytes` at `position` without changing the file's size, which makes writes there
    /// faster. [`set_len`](Self::set_len) frees what is reserved beyond the end, also if the size stays the same.
    /// `Unsupported` if the file system cannot do this. After an error some blocks may be reserved.
    fn reserve(&self, position: u64, size_bytes: u64) -> io::Result<()>;

    /// Truncates or extends the file, and frees the blocks reserved beyond its end.
    fn set_len(&self, size_bytes: u64) -> io::Result<()>;

    /// Sets when the file was last written, in milliseconds since 1970.
    fn set_modified_ms(&self, modified_ms: i64) -> io::Result<()>;

    /// The file's size.
    fn len(&self) -> io::Result<u64>;

    /// Whether the file is empty.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Starts or awaits the transfer of a non-empty `range` to the disk (`sync_file_range`), which leaves less for
    /// [`sync`](Self::sync) to do and makes nothing durable. An error is a failed sync, and `sync` will not report it again.
    fn write_back(&self, _range: &Range<u64>, _phase: WritebackPhase) -> io::Result<()> {
        Ok(())
    }

    /// Makes the contents durable (`fdatasync`). After an error the contents are unknown, so never retry.
    /// `is_failed_sync` recognises such errors.
    fn sync(&self) -> io::Result<()>;
}

/// An exclusive lock on a file, released when dropped.
pub trait DiskLock: fmt::Debug + Send + Sync {
    /// Syncs the whole file system of the lock's file (`syncfs`), with the writes of all programs. New names may still
    /// be in the disk's cache, so call [`Disk::sync_dir`] after it. Fails if any write since the lock was taken was
    /// lost; each loss is reported once. `Unsupported` if the system might not report such a loss; then nothing is
    /// synced.
    fn sync_file_system(&self) -> io::Result<()>;
}

/// All calls that storage makes on files and directories.
pub trait Disk: fmt::Debug + Send + Sync {
    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;

    /// Opens an existing file that is only read, so that it need not be writable.
    fn open_to_read(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.open(path)
    }

    /// Opens a file for reading and writing, and creates it if it does not exist.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;

    /// Like [`create`](Self::create), and also with the descriptors that logs leave free: for the few files without which
    /// a node cannot go on.
    fn create_vital(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.create(path)
    }

    /// Like [`create_vital`](Self::create_vital), but writes bypass the page cache if the file system supports that (`O_DIRECT`). Their
    /// addresses, positions and lengths must be multiples of 4 KiB.
    fn create_direct(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.create_vital(path)
    }

    /// Whether both are known to be on one file system.
    fn is_same_file_system(&self, _one: &Path, _other: &Path) -> bool {
        true
    }

    /// How many files of segments the process may keep open; `None` for any number.
    fn open_segments_max(&self) -> Option<usize> {
        None
    }

    /// Reads a whole file, which must not be larger than `max_bytes`.
    fn read(&self, path: &Path, max_bytes: u64) -> io::Result<Vec<u8>>;

    /// Replaces a file so that a crash leaves the old or the new contents: writes a temporary file, then renames it.
    /// With `durable`, the new file is synced before it is renamed, and the directory afterwards. If the first sync
    /// fails, the old file is still intact.
    fn replace(&self, path: &Path, contents: &[u8], durable: bool) -> io::Result<()>;

    /// Renames a file or directory. Durable only after [`sync_dir`](Self::sync_dir).
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file. A missing file is no error.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Removes a directory with its contents. A missing directory is no error.
    fn remove_dir(&self, path: &Path) -> io::Result<()>;

    /// Creates a directory and its parents. An existing directory is no error.
    fn create_dir(&self, path: &Path) -> io::Result<()>;

    /// Lists a directory, sorted by name.
    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>>;

    /// Whether the file or directory exists.
    fn exists(&self, path: &Path) -> io::Result<bool>;

    /// Makes creations, renames and removals in a directory durable. If descriptors or memory are lacking, nothing was
    /// synced and the call may be repeated; every other error is like one of [`DiskFile::sync`].
    fn sync_dir(&self, path: &Path) -> io::Result<()>;

    /// Space of the file system.
    fn space(&self, path: &Path) -> io::Result<FileSystemSpace>;

    /// The id of the machine's current boot. As long as it stays the same, written data that was not synced is still
    /// there. `None` if the system does not provide it.
    fn boot_id(&self) -> Option<String>;

    /// Takes an exclusive lock on a file, and creates it if it does not exist. `WouldBlock` if another process holds
    /// the lock.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>>;
}

/// Whether a file could not be opened because descriptors or memory are lacking, which may be temporary.
pub(crate) fn is_short_of_resources(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::OutOfMemory
        || [Errno::MFILE, Errno::NFILE]
            .iter()
            .any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

/// Whether the device is failing, or the file system has given up on it, so that nothing in the directory is reliable
/// any more. A full disk does not count.
pub(crate) fn is_device_failure(error: &io::Error) -> bool {
    if is_failed_sync(error) {
        return true;
    }
    const TROUBLE: [Errno; 7] = [
        Errno::IO,
        Errno::NXIO,
        Errno::NODEV,
        Errno::ROFS,
        Errno::STALE,
        Errno::UCLEAN,
        Errno::REMOTEIO,
    ];
    TROUBLE
        .iter()
        .any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

/// The operating system's error from a failed sync.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct FailedSync(io::Error);

/// Whether a sync failed, for whatever reason. What it should have written may be lost, but the kernel counts it as
/// written: the next sync may succeed and bring nothing back.
pub(crate) fn is_failed_sync(error: &io::Error) -> bool {
    let cause = error.get_ref();
    cause.is_some_and(|cause| cause.is::<FailedSync>())
}

/// Whether nothing was written because the disk, or the share of it that this user may fill, is full. A failed sync does
/// not count, whatever its reason: what it should have written may be lost.
#[must_use]
pub fn is_full(error: &io::Error) -> bool {
    let is_full = matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    );
    is_full && !is_failed_sync(error)
}

/// The error of a failed fsync. It never counts as [`is_short_of_resources`], because it is not temporary.
fn fsync_failed(error: io::Error) -> io::Error {
    let kind = match error.kind() {
        io::ErrorKind::OutOfMemory => io::ErrorKind::Other,
        kind => kind,
    };
    io::Error::new(kind, FailedSync(error))
}

/// The error for a file whose earlier sync failed. The next sync would succeed without writing what was lost.
pub(crate) fn writes_are_lost() -> io::Error {
    fsync_failed(io::Error::other("an earlier sync has failed"))
}

/// The error of a failed fsync of a new file that is not in use yet. It can be written again, so nothing is lost.
fn fsync_of_new_failed(error: io::Error) -> io::Error {
    let failed = error.downcast::<FailedSync>();
    failed.map_or_else(|error| error, |FailedSync(error)| error)
}

/// The error of a failed sync of a whole file system. It does not say whose writes are lost, if any.
fn syncfs_failed(error: io::Error) -> io::Error {
    if is_short_of_resources(&error) {
        return io::Error::other(error);
    }
    error
}

/// Writes everything, with as many calls as that takes. After an error the file may hold a part of it, and the caller
/// has to truncate the file.
///
/// # Errors
/// The first one of a write, or `WriteZero`.
pub fn write_all_at(
    file: &dyn DiskFile,
    mut parts: &mut [IoSlice<'_>],
    mut position: u64,
) -> io::Result<()> {
    IoSlice::advance_slices(&mut parts, 0);
    while !parts.is_empty() {
        let written = file.write_at(parts, position)?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        position += written as u64;
        IoSlice::advance_slices(&mut parts, written);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
