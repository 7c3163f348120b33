//! Work on many logs, with several threads because each waits for the disk.

use std::thread;

use parking_lot::Mutex;

/// Threads that only list folders. That is one read for each, and a disk answers many at a time as fast as one.
pub(super) const LISTING_THREADS: usize = 16;

/// Returns when the work is done for all items.
pub(super) fn for_each<T>(
    items: impl IntoIterator<Item = T, IntoIter: ExactSizeIterator + Send>,
    thread_count: usize,
    work: impl Fn(T) + Sync,
) {
    let items = items.into_iter();
    let thread_count = thread_count.min(items.len());
    let items = Mutex::new(items);
    thread::scope(|scope| {
        for _ in 0..thread_count {
            scope.spawn(|| {
                loop {
                    // A guard in the `let … else` would be held until the work is done.
                    let next = items.lock().next();
                    let Some(item) = next else { break };
                    work(item);
                }
            });
        }
    });
}
