//! Connections that move much data take turns, so that one with a small request does not wait for all of them.
//!
//! The runtime runs ready tasks in their order. With 400 consumers that each get 256 KiB in a turn, a heartbeat would
//! wait 40 ms, and a record for each of its hops. So only one of them is ready at a time, for each thread; the others wait
//! in a queue of their own.

use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::yield_now;
use tokio::time::timeout;

/// A connection that has read and written this much in one turn waits in the queue before its next one.
const BULK_BYTES_MIN: usize = 128 * 1024;
/// After this long it has its turn anyway. The queue moves once for each round of the other connections, and behind a
/// thousand busy ones it would stand for seconds, with the heartbeats and acknowledgements of those that wait in it.
const WAIT_MAX: Duration = Duration::from_millis(250);

/// The queue of one listener.
#[derive(Debug, Default)]
pub(super) struct BulkQueue(OnceLock<Arc<Semaphore>>);

/// Is held for one turn, and lets the next connection have its own when it is dropped.
pub(super) type Permit = Option<OwnedSemaphorePermit>;

/// A connection's place in the queue, from the end of a large turn on. It is taken when there is something to do again.
#[derive(Default)]
pub(super) struct Place(Option<Pin<Box<dyn Future<Output = Permit> + Send>>>);

impl Place {
    /// Waits until the connection may have its turn.
    pub(super) fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<Permit> {
        let Some(waiting) = &mut self.0 else {
            return Poll::Ready(None);
        };
        let permit = ready!(waiting.as_mut().poll(cx));
        self.0 = None;
        Poll::Ready(permit)
    }

    /// A turn is over.
    pub(super) fn on_turn(&mut self, moved_bytes: usize, queue: &BulkQueue) {
        if moved_bytes < BULK_BYTES_MIN {
            return;
        }
        // With several threads, each has the next one ready.
        let permits = || Semaphore::new(2 * Handle::current().metrics().num_workers() - 1);
        let permits = Arc::clone(queue.0.get_or_init(|| Arc::new(permits())));
        self.0 = Some(Box::pin(async move {
            let permit = timeout(WAIT_MAX, permits.acquire_owned()).await.ok()?.ok();
            // The runtime looks at its sockets first, and runs what is ready.
            yield_now().await;
            permit
        }));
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
        let connection = |name: char, moved_bytes| {
            let shared = Arc::clone(&shared);
            tokio::spawn(async move {
                let mut place = Place::default();
                for _ in 0..10 {
                    place.on_turn(moved_bytes, &shared.0);
                    let permit = poll_fn(|cx| place.poll_turn(cx)).await;
                    shared.1.lock().push(name);
                    drop(permit);
                    yield_now().await;
                }
            })
        };
        let large: Vec<_> = (0..50).map(|_| connection('L', BULK_BYTES_MIN)).collect();
        connection('s', 100).await.expect("ended");
        assert!(!shared.1.lock().contains("LLL"), "{}", shared.1.lock());
        for task in large {
            task.await.expect("ended");
        }
        assert_eq!(shared.1.lock().len(), 510);
    }

    #[tokio::test(start_paused = true)]
    async fn a_queue_that_does_not_move_is_left() {
        let (queue, mut place) = (BulkQueue::default(), Place::default());
        place.on_turn(BULK_BYTES_MIN, &queue);
        let held = poll_fn(|cx| place.poll_turn(cx)).await;
        assert!(held.is_some());
        place.on_turn(BULK_BYTES_MIN, &queue);
        let turn = timeout(2 * WAIT_MAX, poll_fn(|cx| place.poll_turn(cx))).await;
        assert!(turn.expect("has its turn").is_none());
    }
}
