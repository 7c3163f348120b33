//! A budget of bytes shared by the connections of a listener: `queued.max.request.bytes`.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;

/// Limits the bytes of requests that are in memory at the same time.
///
/// A frame is admitted while *any* budget is left, so that a frame larger than the rest, or than the whole budget,
/// still gets through: memory in use never exceeds the limit by more than one frame.
#[derive(Debug)]
pub struct MemoryBudget {
    limit_bytes: usize,
    used_bytes: AtomicUsize,
    waiting_count: AtomicUsize,
    freed: Notify,
}

impl MemoryBudget {
    /// A budget of `limit_bytes`, at least 1.
    #[must_use]
    pub fn new(limit_bytes: usize) -> Arc<Self> {
        Arc::new(Self {
            limit_bytes: limit_bytes.max(1),
            used_bytes: AtomicUsize::new(0),
            waiting_count: AtomicUsize::new(0),
            freed: Notify::new(),
        })
    }

    /// Bytes charged and not released yet.
    #[must_use]
    pub fn used_bytes(&self) -> usize {
        self.used_bytes.load(Ordering::Relaxed)
    }

    pub(crate) const fn limit_bytes(&self) -> usize {
        self.limit_bytes
    }

    /// Charges a frame to the budget. Refuses if the budget is used up.
    pub(crate) fn try_charge(&self, bytes: usize) -> bool {
        // SeqCst here and in `release`: either the release sees the waiter, or the waiter sees the release.
        self.used_bytes
            .try_update(Ordering::SeqCst, Ordering::SeqCst, |used| {
                (used < self.limit_bytes).then(|| used.saturating_add(bytes))
            })
            .is_ok()
    }

    /// Waits until the budget is no longer used up.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing: only [`Self::try_charge`] charges.
    pub(crate) async fn wait(&self) {
        let freed = self.freed.notified();
        let _waiting = Waiting::new(&self.waiting_count);
        if self.used_bytes.load(Ordering::SeqCst) < self.limit_bytes {
            return;
        }
        freed.await;
    }

    /// Gives `bytes` back and wakes the connections that wait for budget.
    pub(crate) fn release(&self, bytes: usize) {
        if bytes == 0 {
            return;
        }
        let before = self.used_bytes.fetch_sub(bytes, Ordering::SeqCst);
        debug_assert!(before >= bytes, "released {bytes} of {before} bytes");
        if self.waiting_count.load(Ordering::SeqCst) > 0 {
            self.freed.notify_waiters();
        }
    }
}

/// Counts as one waiter until it is dropped.
struct Waiting<'a>(&'a AtomicUsize);

impl<'a> Waiting<'a> {
    fn new(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::SeqCst);
        Self(count)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The two budgets of a listener, each with half of its bytes: one for large frames, one for small ones. A large frame
/// is charged when its length arrives, long before its body. Peers that announce large frames and send them slowly
/// delay other large frames, but never the small requests of other clients.
#[derive(Clone, Debug)]
pub(crate) struct ListenerBudgets {
    pub(crate) small: Arc<MemoryBudget>,
    pub(crate) large: Arc<MemoryBudget>,
}

/// Larger frames are charged to the budget for large ones.
const SMALL_BYTES_MAX: usize = 1024 * 1024;

impl ListenerBudgets {
    pub(crate) fn new(limit_bytes: usize) -> Self {
        Self {
            small: MemoryBudget::new(limit_bytes / 2),
            large: MemoryBudget::new(limit_bytes / 2),
        }
    }

    /// Whether a frame of `frame_bytes` counts as large.
    pub(crate) const fn is_large(frame_bytes: usize) -> bool {
        frame_bytes > SMALL_BYTES_MAX
    }

    /// The budget to which a frame of `frame_bytes` is charged.
    pub(crate) const fn of(&self, frame_bytes: usize) -> &Arc<MemoryBudget> {
        if Self::is_large(frame_bytes) {
            &self.large
        } else {
            &self.small
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_frame_may_exceed_the_budget_but_not_a_second_one() {
        let budget = MemoryBudget::new(100);
        assert!(budget.try_charge(99));
        assert!(budget.try_charge(500));
        assert!(!budget.try_charge(1));
        budget.release(500);
        assert!(budget.try_charge(1));
        assert_eq!(budget.used_bytes(), 100);
    }

    #[tokio::test]
    async fn releasing_memory_wakes_waiting_connections() {
        let budget = MemoryBudget::new(10);
        assert!(budget.try_charge(10));
        let waiter = tokio::spawn({
            let budget = Arc::clone(&budget);
            async move { budget.wait().await }
        });
        tokio::task::yield_now().await;
        assert!(!waiter.is_finished());
        budget.release(10);
        waiter.await.expect("the waiter ends");
        assert_eq!(budget.waiting_count.load(Ordering::SeqCst), 0);
    }
}
