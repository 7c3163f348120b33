//! Reports the progress of long operations on standard error every few seconds.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use types::Clock;

const TELL_EVERY: Duration = Duration::from_secs(5);

/// The progress of one operation, shared by the threads that perform it.
pub(super) struct AdoptionProgress {
    verb: &'static str,
    total_bytes: u64,
    done_bytes: AtomicU64,
    clock: Arc<dyn Clock>,
    reported_at: Mutex<Duration>,
}

impl AdoptionProgress {
    pub(super) fn begin(verb: &'static str, total_bytes: u64, clock: Arc<dyn Clock>) -> Self {
        Self {
            verb,
            total_bytes,
            done_bytes: AtomicU64::new(0),
            reported_at: Mutex::new(clock.monotonic()),
            clock,
        }
    }

    #[expect(clippy::print_stderr, reason = "the command has no log")]
    pub(super) fn add(&self, bytes: u64) {
        let before = self.done_bytes.fetch_add(bytes, Ordering::Relaxed);
        // The clock is read once for each MiB, not for each batch.
        if before >> 20 == (before + bytes) >> 20 {
            return;
        }
        let (now, mut told_at) = (self.clock.monotonic(), self.reported_at.lock());
        if now >= *told_at + TELL_EVERY {
            *told_at = now;
            let (done, total) = (size(before + bytes), size(self.total_bytes));
            eprintln!("{} {done} of {total}", self.verb);
        }
    }
}

/// A number of bytes, for people.
pub(super) fn size(bytes: u64) -> String {
    let units = [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)];
    match units.into_iter().find(|(_, bits)| bytes >> bits > 0) {
        Some((unit, bits)) => {
            let tenths = (u128::from(bytes) * 10) >> bits;
            format!("{}.{} {unit}", tenths / 10, tenths % 10)
        }
        None => format!("{bytes} B"),
    }
}
