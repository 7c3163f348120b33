//! Asks the kernel whether a part of a file is in the page cache, with `cachestat(2)`.
//!
//! Neither rustix nor the standard library wraps that system call, so this module has the server's only `unsafe` block.

use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd as _, BorrowedFd};
use std::sync::Once;

use tracing::info;

/// New system calls have the same number on all architectures that Raudal is built for.
const SYS_CACHESTAT: libc::c_long = 451;

/// The kernel can count too few pages when it is preempted within a large folio, so a partial count is taken again.
const ATTEMPTS: usize = 4;

static FAILURE_LOGGED: Once = Once::new();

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
