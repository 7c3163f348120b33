//! Queries the page cache with `cachestat(2)`, and writes it back with `sync_file_range(2)`.
//!
//! Neither rustix nor the standard library wraps these system calls, so each needs an `unsafe` block.

use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd as _, BorrowedFd};
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};

use tracing::info;

use super::WritebackPhase;

/// New system calls have the same number on all architectures that Raudal is built for.
const SYS_CACHESTAT: libc::c_long = 451;

/// The kernel can count too few pages when it is preempted within a large folio, so a partial count is taken again.
const ATTEMPTS: usize = 4;

static FAILURE_LOGGED: Once = Once::new();

/// Whether the kernel or a seccomp filter has rejected `sync_file_range`.
static IS_WRITEBACK_REJECTED: AtomicBool = AtomicBool::new(false);

/// Whether all pages of the non-empty `range` are cached. `false` also if the kernel does not tell: before Linux 6.5, or
/// under a seccomp filter that does not know the call.
pub(super) fn is_cached(file: BorrowedFd<'_>, range: &Range<u64>) -> bool {
    if range.is_empty() {
        return false;
    }
    let page_bytes = rustix::param::page_size() as u64;
    let page_count = range.end.div_ceil(page_bytes) - range.start / page_bytes;
    (0..ATTEMPTS)
        .map(|_| count_cached_pages(file, range))
        .take_while(|count| *count > 0)
        .any(|count| count == page_count)
}

/// Returns 0 if the call fails.
#[expect(unsafe_code, reason = "there is no safe wrapper for cachestat")]
fn count_cached_pages(file: BorrowedFd<'_>, range: &Range<u64>) -> u64 {
    // `struct cachestat_range` and `struct cachestat`, whose first field counts the cached pages.
    let query: [u64; 2] = [range.start, range.end - range.start];
    let mut counts = [0_u64; 5];
    let (fd, flags) = (libc::c_long::from(file.as_raw_fd()), libc::c_long::from(0));
    // SAFETY: the kernel reads two and writes five `u64` through the pointers, which is the size of the arrays, and keeps
    // neither pointer. The descriptor is borrowed for the duration of the call.
    let status = unsafe {
        libc::syscall(
            SYS_CACHESTAT,
            fd,
            query.as_ptr(),
            counts.as_mut_ptr(),
            flags,
        )
    };
    if status != 0 {
        let error = io::Error::last_os_error();
        FAILURE_LOGGED.call_once(|| {
            info!(%error, "cachestat is not available; fetch responses are copied instead of sent with sendfile");
        });
        return 0;
    }
    counts[0]
}

/// Does nothing if the kernel or a seccomp filter rejects the call itself.
#[expect(unsafe_code, reason = "there is no safe wrapper for sync_file_range")]
pub(super) fn write_back(
    file: BorrowedFd<'_>,
    range: &Range<u64>,
    phase: WritebackPhase,
) -> io::Result<()> {
    if IS_WRITEBACK_REJECTED.load(Ordering::Relaxed) {
        return Ok(());
    }
    let flags = match phase {
        WritebackPhase::Start => libc::SYNC_FILE_RANGE_WRITE,
        WritebackPhase::Await => libc::SYNC_FILE_RANGE_WAIT_BEFORE,
    };
    let [start, size] = [range.start, range.end - range.start].map(u64::cast_signed);
    // SAFETY: the call takes no pointer, and the descriptor is borrowed for its duration.
    if unsafe { libc::sync_file_range(file.as_raw_fd(), start, size, flags) } == 0 {
        return Ok(());
    }
    let error = io::Error::last_os_error();
    match (phase, error.raw_os_error()) {
        // A wait consumes the file's stored write error, whatever its number, so only a start may be ignored.
        (WritebackPhase::Start, Some(libc::ENOSYS | libc::EPERM)) => {
            info!(%error, "sync_file_range is not available; periodic syncs do not yield to others");
            IS_WRITEBACK_REJECTED.store(true, Ordering::Relaxed);
            Ok(())
        }
        _ => Err(error),
    }
}
