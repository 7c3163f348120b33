//! A budget of bytes shared by the connections of a listener: `queued.max.request.bytes`.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;

use crate::buffers::{CHUNK_BYTES, MAX_POOLED_BYTES};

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

    /// Whether the budget is used up, and a connection waits for it.
    pub(crate) fn is_contended(&self) -> bool {
        self.waiting_count.load(Ordering::Relaxed) > 0 && self.used_bytes() >= self.limit_bytes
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

/// The budgets of a listener, by frame size, so that uploads never delay the small requests of other clients.
///
/// | Frames | Share | Charged when |
/// |---|---|---|
/// | that fit a connection's read buffer | 2/8 | they are complete |
/// | up to 1 MiB | 3/8 | their length arrives |
/// | larger | 3/8 | their length arrives |
#[derive(Clone, Debug)]
pub(crate) struct ListenerBudgets(pub(crate) [Arc<MemoryBudget>; 3]);

impl ListenerBudgets {
    pub(crate) fn new(limit_bytes: usize) -> Self {
        Self([2, 3, 3].map(|eighths| MemoryBudget::new(limit_bytes / 8 * eighths)))
    }

    /// The index of the budget to which a frame of `frame_bytes` is charged.
    pub(crate) const fn index_of(frame_bytes: usize) -> usize {
        (frame_bytes > CHUNK_BYTES) as usize + (frame_bytes > MAX_POOLED_BYTES) as usize
    }

    /// The budget to which a frame of `frame_bytes` is charged.
    pub(crate) const fn of(&self, frame_bytes: usize) -> &Arc<MemoryBudget> {
        &self.0[Self::index_of(frame_bytes)]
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
        assert!(budget.is_contended());
        budget.release(10);
        assert!(!budget.is_contended(), "although the waiter has not run");
        waiter.await.expect("the waiter ends");
        assert_eq!(budget.waiting_count.load(Ordering::SeqCst), 0);
    }
}
