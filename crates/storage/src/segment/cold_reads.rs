//! Sends large reads to the blocking threads for a while after a page cache miss.
//!
//! If a segment is read from disk, even a non-blocking read occupies a thread that serves clients
//! for a millisecond, because the kernel starts to read ahead and checksums must be verified.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

/// A smaller read takes less than handing it to another thread and back.
const LARGE_READ_BYTES_MIN: usize = 128 << 10;
/// Then the page cache is tried again. Reads on other threads cost a fifth more, and a single miss is common.
const READS_PER_MISS: u32 = 16;

/// Records a segment's last page cache miss. It is only a hint, so its fields need not be
/// consistent with each other.
#[derive(Debug, Default)]
pub(super) struct ColdReadHint {
    read_count: AtomicU32,
    /// The segment's size at the last miss. What was written since is in memory, and followers read it from there.
    end: AtomicU64,
}

impl ColdReadHint {
    pub(super) fn on_miss(&self, size_bytes: u64) {
        self.end.store(size_bytes, Ordering::Relaxed);
        self.read_count.store(READS_PER_MISS, Ordering::Relaxed);
    }

    /// Whether this read is one of those for other threads.
    pub(super) fn take_read(&self, position: u64, length: usize) -> bool {
        let one_less = |count: u32| count.checked_sub(1);
        length >= LARGE_READ_BYTES_MIN
            && position < self.end.load(Ordering::Relaxed)
            && (self.read_count)
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_less)
                .is_ok()
    }
}
