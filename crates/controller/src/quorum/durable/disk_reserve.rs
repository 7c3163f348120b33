//! Reserves disk space so that the quorum can write when the disk is full.
//!
//! A controller that cannot write its log cannot decide anything, not even to delete a topic to
//! free space. So it preallocates a file, releases it when the disk is full, and allocates it again
//! when space is available. A write that still does not fit waits, because the disk has not failed.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::park_timeout;
use std::time::Duration;

use parking_lot::Mutex;
use storage::disk::{Disk, is_full};

const FILE_NAME: &str = "reserve";
/// Some 50,000 decisions.
const RESERVE_BYTES: u64 = 16 << 20;
/// The reserve takes at most this part of a disk that has a few megabytes.
const SHARE_OF_DISK: u64 = 16;
/// The reserve is made when so many times its size is free.
const FREE_AGAIN: u64 = 4;
/// Pause before a write that found no room is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The reserve file, shared by all writers in the directory. The lock is held for a few system
/// calls, by threads that write files.
#[derive(Debug)]
pub(super) struct QuorumDiskReserve {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    reserve: Mutex<Reserve>,
    /// Set when writes must stop waiting for space. It orders no other memory accesses.
    is_closed: AtomicBool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reserve {
    Kept,
    /// It was needed.
    Spent,
    /// The file system cannot reserve blocks.
    Unsupported,
}

impl QuorumDiskReserve {
    pub(super) fn new(disk: Arc<dyn Disk>, dir: PathBuf) -> Self {
        let disk_reserve = Self {
            disk,
            dir,
            reserve: Mutex::new(Reserve::Spent),
            is_closed: AtomicBool::new(false),
        };
        // What a former process reserved may have lost its blocks to a copy of the folder, so it is reserved again.
        disk_reserve.restore();
        let mut reserve = disk_reserve.reserve.lock();
        if *reserve == Reserve::Spent
            && disk_reserve
                .disk
                .exists(&disk_reserve.dir.join(FILE_NAME))
                .unwrap_or(false)
        {
            *reserve = Reserve::Kept;
        }
        drop(reserve);
        disk_reserve
    }

    /// Writes what must not wait. After an error the write is begun anew, so it has to undo what it did.
    ///
    /// # Errors
    /// What `write` returns, also that the disk is full.
    pub(super) fn with_reserve<T>(
        &self,
        mut write: impl FnMut() -> io::Result<T>,
    ) -> io::Result<T> {
        match write() {
            Err(error) if is_full(&error) && self.spend_reserve() => write(),
            written => written,
        }
    }

    /// As [`QuorumDiskReserve::with_reserve`], as soon as there is room for it.
    ///
    /// # Errors
    /// What `write` returns, unless it is that the disk is full; that too once the store is closed.
    pub(super) fn wait_for<T>(&self, mut write: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        self.retry("the metadata log", || self.with_reserve(&mut write))
    }

    /// Writes what takes so many bytes and can wait, as soon as there is that much room beside the reserve.
    ///
    /// # Errors
    /// As [`QuorumDiskReserve::wait_for`].
    pub(super) fn wait_for_spare<T>(
        &self,
        bytes: u64,
        mut write: impl FnMut() -> io::Result<T>,
    ) -> io::Result<T> {
        self.retry("a metadata snapshot", || {
            let space = self.disk.space(&self.dir)?;
            match space.usable_bytes > bytes {
                true => write(),
                false => Err(io::ErrorKind::StorageFull.into()),
            }
        })
    }

    fn retry<T>(&self, what: &str, mut write: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        let mut has_waited = false;
        loop {
            match write() {
                Err(error) if is_full(&error) && !self.is_closed.load(Ordering::Relaxed) => {
                    if !std::mem::replace(&mut has_waited, true) {
                        let dir = self.dir.display();
                        tracing::error!(
                            %dir,
                            "no disk space left for {what}; the write is retried until space is \
                             available"
                        );
                    }
                    park_timeout(RETRY_PAUSE);
                }
                written => {
                    if has_waited && written.is_ok() {
                        tracing::info!("disk space is available for {what} again");
                    }
                    return written;
                }
            }
        }
    }

    /// Nothing waits for room any more.
    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }

    /// Reserves blocks if none are and there is plenty of room.
    pub(super) fn restore(&self) {
        let mut reserve = self.reserve.lock();
        if *reserve == Reserve::Spent {
            *reserve = match self.reserve_blocks() {
                Ok(true) => Reserve::Kept,
                Err(error) if error.kind() == io::ErrorKind::Unsupported => Reserve::Unsupported,
                Ok(false) | Err(_) => Reserve::Spent,
            };
        }
    }

    /// Returns whether there is enough room.
    fn reserve_blocks(&self) -> io::Result<bool> {
        let space = self.disk.space(&self.dir)?;
        let bytes = RESERVE_BYTES.min(space.total_bytes / SHARE_OF_DISK);
        if space.usable_bytes < bytes * FREE_AGAIN {
            return Ok(false);
        }
        let file = self.disk.create(&self.dir.join(FILE_NAME))?;
        file.reserve(0, bytes)?;
        Ok(true)
    }

    /// Whether there was a reserve.
    fn spend_reserve(&self) -> bool {
        let mut reserve = self.reserve.lock();
        if *reserve != Reserve::Kept {
            return false;
        }
        *reserve = Reserve::Spent;
        let removed = self.disk.remove(&self.dir.join(FILE_NAME));
        tracing::warn!(
            dir = %self.dir.display(),
            "the disk is full: the metadata log continues in its reserved space of {} MiB",
            RESERVE_BYTES >> 20
        );
        removed.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use storage::disk::FaultDisk;
    use types::clock::ManualClock;

    use super::*;

    fn full() -> io::Error {
        io::ErrorKind::StorageFull.into()
    }

    #[test]
    fn the_reserve_is_spent_once_and_made_again_when_there_is_room() {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        let reserved = || disk.reserved_bytes(Path::new(FILE_NAME)) as u64;
        let disk_reserve = QuorumDiskReserve::new(Arc::new(disk.clone()), PathBuf::new());
        assert_eq!(reserved(), RESERVE_BYTES);
        disk_reserve.close();
        let mut tries = 0;
        let written = disk_reserve.wait_for(|| {
            tries += 1;
            match tries {
                1 => Err(full()),
                _ => Ok(tries),
            }
        });
        assert_eq!((written.expect("room in the reserve"), reserved()), (2, 0));
        disk_reserve
            .wait_for(|| Err::<(), _>(full()))
            .expect_err("the reserve is spent");
        disk.set_capacity(Some(RESERVE_BYTES * 2));
        disk_reserve.restore();
        assert_eq!(reserved(), RESERVE_BYTES * 2 / SHARE_OF_DISK);
    }

    #[test]
    fn what_a_former_process_reserved_is_known_on_a_full_disk() {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        let open = || QuorumDiskReserve::new(Arc::new(disk.clone()), PathBuf::new());
        drop(open());
        disk.set_capacity(Some(0));
        let disk_reserve = open();
        disk_reserve.close();
        let mut tries = 0..2;
        let written = disk_reserve.wait_for(|| match tries.next() {
            Some(0) => Err(full()),
            _ => Ok(()),
        });
        written.expect("room in the reserve");
    }

    #[test]
    fn a_write_waits_for_room_and_other_errors_do_not() {
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        disk.set_capacity(Some(0));
        let disk_reserve = QuorumDiskReserve::new(Arc::new(disk), PathBuf::new());
        let mut tries = 0;
        let written = disk_reserve.wait_for(|| {
            tries += 1;
            match tries {
                ..3 => Err(full()),
                _ => Ok(()),
            }
        });
        assert!(written.is_ok() && tries == 3);
        let failed = disk_reserve.wait_for(|| Err::<(), _>(io::ErrorKind::PermissionDenied.into()));
        assert_eq!(
            failed.expect_err("no room problem").kind(),
            io::ErrorKind::PermissionDenied
        );
    }
}
