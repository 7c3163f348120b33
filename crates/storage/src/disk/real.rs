//! The operating system's files.

use std::fs;
use std::io::{self, IoSlice, IoSliceMut};
use std::ops::Range;
use std::os::fd::{AsFd as _, AsRawFd as _, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use metrics::DurationHistogram;
use rustix::fs::{FallocateFlags, FlockOperation, Mode, OFlags, Timespec, Timestamps};
use rustix::io::{Errno, ReadWriteFlags};
use rustix::process::{Resource, getrlimit};
use types::{Clock as _, SystemClock};

use super::{
    DirEntry, Disk, DiskFile, DiskLock, FileSystemSpace, WritebackPhase, fsync_failed,
    fsync_of_new_failed, syncfs_failed,
};

/// How long `fdatasync` of files and `fsync` of directories have taken in this process.
pub static SYNCS: DurationHistogram = DurationHistogram::new();

/// The operating system's files.
#[derive(Debug, Clone, Copy, Default)]
pub struct RealDisk;

#[derive(Debug)]
struct RealFile {
    fd: OwnedFd,
}

/// Both kinds of lock are taken. `fcntl` excludes Kafka, because a JVM uses it; `flock` excludes a second lock within
/// this process.
#[derive(Debug)]
struct RealLock {
    fd: OwnedFd,
}

impl DiskLock for RealLock {
    fn sync_file_system(&self) -> io::Result<()> {
        let fd = &self.fd;
        let release = fs::read_to_string("/proc/sys/kernel/osrelease")?;
        let file_system = rustix::fs::fstatfs(fd)?.f_type;
        if !reports_write_errors(&release) || !SYNCED_AS_A_WHOLE.contains(&file_system) {
            return Err(io::ErrorKind::Unsupported.into());
        }
        rustix::fs::syncfs(fd).map_err(|errno| syncfs_failed(errno.into()))
    }
}

/// ext2 to ext4, and XFS: there `syncfs` writes everything and reports all losses. On FUSE it does nothing, and
/// overlayfs does not report losses of the file system below.
const SYNCED_AS_A_WHOLE: [i64; 2] = [0xef53, 0x5846_5342];

/// Whether `syncfs` of that kernel release reports data that could not be written. Linux does since 5.8.
fn reports_write_errors(release: &str) -> bool {
    let mut numbers = release.split('.').map(|number| number.parse::<u32>().ok());
    let version = numbers.next().flatten().zip(numbers.next().flatten());
    version.is_some_and(|version| version >= (5, 8))
}

const FILE_MODE: Mode = Mode::from_raw_mode(0o644);

fn open_file(path: &Path, flags: OFlags) -> io::Result<OwnedFd> {
    Ok(rustix::fs::open(path, flags | OFlags::CLOEXEC, FILE_MODE)?)
}

/// Logs leave 1/16 of the file descriptors free, at most 512, for new clients and for files that are open for a moment.
/// Connections leave twice as many, so idle connections are closed before a log lacks descriptors.
const SPARE_SHARE: u64 = 16;
const SPARE_MAX: u64 = 512;

/// Whether logs may open no more files. `next` is the lowest free descriptor, which shows how many are in use.
fn is_spare(next: u64, limit: u64) -> bool {
    next >= limit - (limit / SPARE_SHARE).min(SPARE_MAX)
}

/// Fails like `open` without a free descriptor, but while some are left for clients. Called before a file is created,
/// because an empty file that cannot be opened would be left behind.
fn leave_spare() -> io::Result<()> {
    let Some(limit) = getrlimit(Resource::Nofile).current else {
        return Ok(());
    };
    let next = match rustix::fs::open("/", OFlags::PATH | OFlags::CLOEXEC, Mode::empty()) {
        Ok(next) => u64::try_from(next.as_raw_fd()).unwrap_or(0),
        Err(Errno::MFILE) => limit,
        Err(errno) => return Err(errno.into()),
    };
    if is_spare(next, limit) {
        tracing::error!(
            limit,
            "too many files are open, so some partitions cannot be written or read; raise LimitNOFILE or ulimit -Hn"
        );
        return Err(Errno::MFILE.into());
    }
    Ok(())
}

/// Repeats a system call that a signal interrupted.
fn uninterrupted<T>(mut call: impl FnMut() -> Result<T, Errno>) -> io::Result<T> {
    loop {
        match call() {
            Err(Errno::INTR) => {}
            result => return Ok(result?),
        }
    }
}

fn timed_sync(sync: impl FnMut() -> Result<(), Errno>) -> io::Result<()> {
    let since_begin = SystemClock::new();
    let result = uninterrupted(sync);
    SYNCS.record(since_begin.monotonic());
    result.map_err(fsync_failed)
}

impl DiskFile for RealFile {
    fn write_at(&self, parts: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
        uninterrupted(|| rustix::io::pwritev(&self.fd, parts, position))
    }

    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            let at = position + filled as u64;
            let read = uninterrupted(|| rustix::io::pread(&self.fd, &mut buffer[filled..], at))?;
            if read == 0 {
                break;
            }
            filled += read;
        }
        Ok(filled)
    }

    fn read_cached_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let result = uninterrupted(|| {
            let parts = &mut [IoSliceMut::new(buffer)];
            rustix::io::preadv2(&self.fd, parts, position, ReadWriteFlags::NOWAIT)
        });
        match result {
            // Some file systems do not support reads that never wait.
            Err(error) if error.raw_os_error() == Some(Errno::OPNOTSUPP.raw_os_error()) => {
                Err(io::ErrorKind::WouldBlock.into())
            }
            result => result,
        }
    }

    fn read_direct_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        /// `O_DIRECT` needs an address, a position and a length that are multiples of the block size.
        const BLOCK_BYTES: usize = 4096;
        let skip = usize::try_from(position % BLOCK_BYTES as u64).unwrap_or(0);
        let end = skip + buffer.len();
        let length = end.next_multiple_of(BLOCK_BYTES);
        let mut memory = vec![0_u8; length + BLOCK_BYTES];
        let start = BLOCK_BYTES - memory.as_ptr().addr() % BLOCK_BYTES;
        let flags = rustix::fs::fcntl_getfl(&self.fd)?;
        let read = uninterrupted(|| {
            rustix::fs::fcntl_setfl(&self.fd, flags | OFlags::DIRECT)?;
            rustix::io::pread(
                &self.fd,
                &mut memory[start..start + length],
                position - skip as u64,
            )
        });
        rustix::fs::fcntl_setfl(&self.fd, flags)?;
        match read {
            Ok(read) if read >= end => {
                buffer.copy_from_slice(&memory[start + skip..start + end]);
                Ok(buffer.len())
            }
            Err(error) if error.kind() != io::ErrorKind::InvalidInput => Err(error),
            // The read was short, or the file system does not support it.
            Ok(_) | Err(_) => self.read_at(buffer, position),
        }
    }

    fn is_cached(&self, range: &Range<u64>) -> bool {
        super::page_cache::is_cached(self.fd.as_fd(), range)
    }

    fn send_to(&self, socket: BorrowedFd<'_>, range: &Range<u64>) -> io::Result<usize> {
        let count = usize::try_from(range.end - range.start).unwrap_or(usize::MAX);
        let mut position = range.start;
        uninterrupted(|| rustix::fs::sendfile(socket, &self.fd, Some(&mut position), count))
    }

    fn reserve(&self, position: u64, size_bytes: u64) -> io::Result<()> {
        let flags = FallocateFlags::KEEP_SIZE;
        uninterrupted(|| rustix::fs::fallocate(&self.fd, flags, position, size_bytes))
    }

    fn set_len(&self, size_bytes: u64) -> io::Result<()> {
        uninterrupted(|| rustix::fs::ftruncate(&self.fd, size_bytes))
    }

    fn set_modified_ms(&self, modified_ms: i64) -> io::Result<()> {
        let time = Timespec {
            tv_sec: modified_ms.div_euclid(1000),
            tv_nsec: modified_ms.rem_euclid(1000) * 1_000_000,
        };
        let times = Timestamps {
            last_access: time,
            last_modification: time,
        };
        uninterrupted(|| rustix::fs::futimens(&self.fd, &times))
    }

    fn len(&self) -> io::Result<u64> {
        let stat = uninterrupted(|| rustix::fs::fstat(&self.fd))?;
        u64::try_from(stat.st_size).map_err(io::Error::other)
    }

    fn write_back(&self, range: &Range<u64>, phase: WritebackPhase) -> io::Result<()> {
        super::page_cache::write_back(self.fd.as_fd(), range, phase).map_err(fsync_failed)
    }

    fn sync(&self) -> io::Result<()> {
        timed_sync(|| rustix::fs::fdatasync(&self.fd))
    }
}

impl Disk for RealDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        leave_spare()?;
        let fd = open_file(path, OFlags::RDWR)?;
        Ok(Arc::new(RealFile { fd }))
    }

    fn open_to_read(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let fd = open_file(path, OFlags::RDONLY)?;
        Ok(Arc::new(RealFile { fd }))
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        leave_spare()?;
        self.create_vital(path)
    }

    fn create_vital(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let fd = open_file(path, OFlags::RDWR | OFlags::CREATE)?;
        Ok(Arc::new(RealFile { fd }))
    }

    fn create_direct(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        match open_file(path, OFlags::RDWR | OFlags::CREATE | OFlags::DIRECT) {
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => self.create_vital(path),
            opened => Ok(Arc::new(RealFile { fd: opened? })),
        }
    }

    fn is_same_file_system(&self, one: &Path, other: &Path) -> bool {
        let [one, other] = [one, other].map(|path| rustix::fs::stat(path).ok().map(|it| it.st_dev));
        one.is_some() && one == other
    }

    /// Two thirds of the descriptors: the others are for connections.
    fn open_segments_max(&self) -> Option<usize> {
        let limit = getrlimit(Resource::Nofile).current?;
        usize::try_from(limit / 3 * 2).ok()
    }

    fn read(&self, path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
        let file = RealFile {
            fd: open_file(path, OFlags::RDONLY)?,
        };
        let size = file.len()?;
        if size > max_bytes {
            let message = format!("{size} bytes, expected at most {max_bytes}");
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
        }
        let mut contents = vec![0; usize::try_from(size).map_err(io::Error::other)?];
        let read = file.read_at(&mut contents, 0)?;
        contents.truncate(read);
        Ok(contents)
    }

    fn replace(&self, path: &Path, contents: &[u8], durable: bool) -> io::Result<()> {
        let temporary = temporary_name(path);
        let flags = OFlags::RDWR | OFlags::CREATE | OFlags::TRUNC;
        let file = RealFile {
            fd: open_file(&temporary, flags)?,
        };
        super::write_all_at(&file, &mut [IoSlice::new(contents)], 0)?;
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
        Ok(rustix::fs::rename(from, to)?)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        absent_is_fine(fs::remove_file(path))
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        absent_is_fine(fs::remove_dir_all(path))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            let Ok(name) = entry.file_name().into_string() else {
                continue;
            };
            // Asking for a file's size reads its inode, and a log directory may have 100,000 folders.
            let is_dir = entry.file_type().is_ok_and(|it| it.is_dir());
            let (mut size_bytes, mut modified_ms) = (0, 0);
            if !is_dir {
                // Files may be removed while the directory is read, so a listing is never exact.
                let Ok(metadata) = entry.metadata() else {
                    continue;
                };
                let modified = metadata.modified()?.duration_since(UNIX_EPOCH);
                size_bytes = metadata.len();
                modified_ms = modified.map_or(0, |d| i64::try_from(d.as_millis()).unwrap_or(0));
            }
            entries.push(DirEntry {
                name,
                is_dir,
                size_bytes,
                modified_ms,
            });
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        path.try_exists()
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let fd = open_file(path, OFlags::RDONLY | OFlags::DIRECTORY)?;
        timed_sync(|| rustix::fs::fsync(&fd))
    }

    fn space(&self, path: &Path) -> io::Result<FileSystemSpace> {
        let stat = uninterrupted(|| rustix::fs::statvfs(path))?;
        Ok(FileSystemSpace {
            total_bytes: stat.f_blocks.saturating_mul(stat.f_frsize),
            usable_bytes: stat.f_bavail.saturating_mul(stat.f_frsize),
        })
    }

    fn boot_id(&self) -> Option<String> {
        let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
        Some(id.trim().to_owned()).filter(|id| !id.is_empty())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        let fd = open_file(path, OFlags::RDWR | OFlags::CREATE)?;
        rustix::fs::flock(&fd, FlockOperation::NonBlockingLockExclusive)?;
        match rustix::fs::fcntl_lock(&fd, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Box::new(RealLock { fd })),
            // For a lock held by another process, POSIX allows this error number too.
            Err(Errno::ACCESS) => Err(io::ErrorKind::WouldBlock.into()),
            Err(errno) => Err(errno.into()),
        }
    }
}

fn absent_is_fine(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// The temporary file of [`Disk::replace`].
pub(super) fn temporary_name(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    name.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernels_whose_syncfs_reports_lost_writes_are_known_by_their_release() {
        for release in ["5.8.0", "5.10.0-21-amd64", "6.18.44-fc", "10.0"] {
            assert!(reports_write_errors(release), "{release}");
        }
        for release in ["5.7.19", "4.19.0-27", "5", "", "six.one"] {
            assert!(!reports_write_errors(release), "{release}");
        }
    }

    #[test]
    fn logs_leave_some_file_descriptors_free() {
        for (limit, last) in [(300, 281), (65_536, 65_023), (1, 0), (0, -1)] {
            let mut free = (0..limit).filter(|next| !is_spare(*next, limit));
            assert_eq!(
                free.next_back().map_or(-1, u64::cast_signed),
                last,
                "{limit}"
            );
        }
    }

    #[test]
    fn syncing_a_file_system_succeeds_or_is_unsupported() {
        let dir = tempfile::tempdir().unwrap();
        let lock = RealDisk.lock(&dir.path().join("lock")).unwrap();
        match lock.sync_file_system() {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => {}
            result => result.unwrap(),
        }
    }

    #[test]
    fn a_link_may_lead_to_another_file_system() {
        let dir = tempfile::tempdir().unwrap();
        let link = dir.path().join("t-0");
        std::os::unix::fs::symlink("/proc", &link).unwrap();
        assert!(RealDisk.is_same_file_system(dir.path(), dir.path()));
        assert!(!RealDisk.is_same_file_system(dir.path(), &link));
    }
}
