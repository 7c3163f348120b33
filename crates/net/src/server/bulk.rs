//! Connections that move much data take turns, so that one with a small request does not wait for all of them.
//!
//! The runtime runs ready tasks in their order. With 400 consumers that each get 256 KiB in a turn, a heartbeat would
//! wait 40 ms, and a record for each of its hops. So only one of them is ready at a time on each thread; the others wait
//! in a queue of their own.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::yield_now;
use tokio::time::timeout;

/// A connection waits in the queue before it writes this much, and after it has read and written this much in one turn.
pub(super) const BULK_BYTES_MIN: usize = 128 * 1024;
/// After this long for each connection in the queue, a new one has its turn anyway. The queue moves once for each round
/// of the other connections, and behind a thousand busy ones it would stand for seconds. One time for all would let them
/// go at the same moment.
const WAIT_PER_CONNECTION: Duration = Duration::from_millis(4);
/// But no longer than this, far below the timeouts of clients.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// More connections in the queue are a crowd.
const FEW_MAX: usize = 8;
/// A crowd is over after so many large writes without it. The queue is also short while all wait for the disk.
const CALM_WRITES: u32 = 1000;
/// In a crowd a turn writes this part of what is unsent, and [`BULK_BYTES_MIN`] at least: 50 MB must not take 400 turns.
const PARTS: usize = 8;

/// The queue of one listener on one thread.
#[derive(Debug)]
pub(super) struct BulkQueue {
    permits: Arc<Semaphore>,
    /// Each connection that waits holds a reference.
    waiting: Arc<()>,
    /// Large writes until the crowd is over.
    crowded_for: AtomicU32,
}

impl Default for BulkQueue {
    fn default() -> Self {
        Self {
            permits: Arc::new(Semaphore::new(1)),
            waiting: Arc::default(),
            crowded_for: AtomicU32::default(),
        }
    }
}

impl BulkQueue {
    fn waiting_count(&self) -> usize {
        Arc::strong_count(&self.waiting) - 1
    }

    /// How much of its unsent bytes a connection may write now. In a crowd, many of them only after a wait in the queue.
    pub(super) fn writable_bytes(&self, unsent_bytes: usize, has_waited: bool) -> usize {
        if unsent_bytes < BULK_BYTES_MIN {
            return usize::MAX;
        }
        let crowded_for = match self.waiting_count() > FEW_MAX {
            true => CALM_WRITES,
            false => self.crowded_for.load(Ordering::Relaxed).saturating_sub(1),
        };
        self.crowded_for.store(crowded_for, Ordering::Relaxed);
        match crowded_for {
            0 => usize::MAX,
            _ if has_waited => BULK_BYTES_MIN.max(unsent_bytes / PARTS),
            _ => 0,
        }
    }

    fn wait(&self) -> Waiting {
        let permits = Arc::clone(&self.permits);
        let counted = Arc::clone(&self.waiting);
        let wait = WAIT_PER_CONNECTION * self.waiting_count().try_into().unwrap_or(u32::MAX);
        Box::pin(async move {
            let _counted = counted;
            let permit = timeout(wait.min(WAIT_MAX), permits.acquire_owned())
                .await
                .ok()?
                .ok();
            // The runtime looks at its sockets first, and runs what is ready.
            yield_now().await;
            permit
        })
    }
}

type Waiting = Pin<Box<dyn Future<Output = Option<OwnedSemaphorePermit>> + Send>>;

/// Held for one turn. Dropping it lets the next connection take its turn.
pub(super) struct BulkPermit {
    /// Whether the connection has waited in the queue.
    pub(super) has_waited: bool,
    _held: Option<OwnedSemaphorePermit>,
}

/// The state of a connection with regard to the bulk queue.
#[derive(Default)]
pub(super) enum BulkQueueState {
    #[default]
    Outside,
    /// The connection enters the queue when it next has work to do.
    Due,
    Waiting(Waiting),
}

impl BulkQueueState {
    /// Waits until the connection may have its turn.
    pub(super) fn poll_turn(
        &mut self,
        queue: &BulkQueue,
        cx: &mut Context<'_>,
    ) -> Poll<BulkPermit> {
        if let Self::Due = self {
            *self = Self::Waiting(queue.wait());
        }
        let (has_waited, held) = match self {
            Self::Waiting(waiting) => (true, ready!(waiting.as_mut().poll(cx))),
            Self::Outside | Self::Due => (false, None),
        };
        *self = Self::Outside;
        Poll::Ready(BulkPermit {
            has_waited,
            _held: held,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use parking_lot::Mutex;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_small_turn_waits_for_two_large_ones_at_most() {
        let (queue, turns) = (BulkQueue::default(), Mutex::new(String::new()));
        let shared = Arc::new((queue, turns));
        let connection = |name: char, is_large: bool| {
            let shared = Arc::clone(&shared);
            tokio::spawn(async move {
                for _ in 0..10 {
                    let mut queue_state = if is_large {
                        BulkQueueState::Due
                    } else {
                        BulkQueueState::Outside
                    };
                    let permit = poll_fn(|cx| queue_state.poll_turn(&shared.0, cx)).await;
                    shared.1.lock().push(name);
                    drop(permit);
                    yield_now().await;
                }
            })
        };
        let large: Vec<_> = (0..50).map(|_| connection('L', true)).collect();
        connection('s', false).await.expect("ended");
        assert!(!shared.1.lock().contains("LLL"), "{}", shared.1.lock());
        for task in large {
            task.await.expect("ended");
        }
        assert_eq!(shared.1.lock().len(), 510);
    }

    #[tokio::test(start_paused = true)]
    async fn a_queue_that_does_not_move_is_left_by_one_connection_after_the_other() {
        let queue = Arc::new(BulkQueue::default());
        let _held = queue.wait().await.expect("the first one");
        let begun = tokio::time::Instant::now();
        let leaving = [(); 3].map(|()| {
            let waiting = queue.wait();
            tokio::spawn(async move { (waiting.await.is_some(), begun.elapsed()) })
        });
        for (place, left) in (1..).zip(leaving) {
            assert_eq!(
                left.await.expect("ended"),
                (false, WAIT_PER_CONNECTION * place)
            );
        }
        assert_eq!(queue.waiting_count(), 0);
    }

    #[tokio::test]
    async fn large_writes_wait_and_go_in_pieces_until_a_crowd_has_been_gone_for_a_while() {
        let queue = BulkQueue::default();
        let all = |unsent| [false, true].map(|has_waited| queue.writable_bytes(unsent, has_waited));
        assert_eq!(all(1 << 20), [usize::MAX; 2]);
        let crowd: Vec<_> = (0..=FEW_MAX).map(|_| queue.wait()).collect();
        assert_eq!(all(1000), [usize::MAX; 2]);
        assert_eq!(all(40 << 20), [0, 5 << 20]);
        drop(crowd);
        assert_eq!(all(300_000), [0, BULK_BYTES_MIN]);
        let mut later = (0..CALM_WRITES).map(|_| all(300_000));
        assert!(later.any(|bytes| bytes == [usize::MAX; 2]));
    }
}
