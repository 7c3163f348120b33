//! Confirms with the quorum that this broker's metadata is current.
//!
//! The [lease](super::lease) cannot show that: a reassignment, or a fencing after a refused connection, replaces a leader
//! whose lease is still valid.

use std::time::Duration;

use parking_lot::Mutex;
use rpc::ControllerClient;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use types::Clock;

use super::MetadataCache;

/// How long a read waits for the confirmation, before it proves the leadership in another way.
const WAIT_MAX: Duration = Duration::from_millis(250);
/// Far longer than [`WAIT_MAX`], because a call that times out sends all later calls to another controller.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Shared by all threads. One call to the controller is under way at a time, and serves all who have waited for it.
#[derive(Debug)]
pub(crate) struct MetadataReadBarrier {
    turn: Semaphore,
    /// The image has every change that was committed before this monotonic time.
    current_at: Mutex<Option<Duration>>,
}

impl Default for MetadataReadBarrier {
    fn default() -> Self {
        Self {
            turn: Semaphore::new(1),
            current_at: Mutex::default(),
        }
    }
}

impl MetadataReadBarrier {
    /// Waits until this broker has applied every change that was committed before the call. Returns `false` if that was
    /// not confirmed in time.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn pass(
        &self,
        clock: &dyn Clock,
        controllers: &ControllerClient,
        cache: &MetadataCache,
    ) -> bool {
        let called_at = clock.monotonic();
        let confirm = async {
            let _turn = self.turn.acquire().await;
            if *self.current_at.lock() > Some(called_at) {
                return true;
            }
            let sent_at = clock.monotonic();
            // The controller responds only after a majority has confirmed that it is still active.
            let Ok(quorum) = controllers.describe_quorum(CALL_TIMEOUT).await else {
                return false;
            };
            let is_current = cache.wait_for(quorum.high_watermark - 1, WAIT_MAX).await;
            if is_current {
                *self.current_at.lock() = Some(sent_at);
            }
            is_current
        };
        timeout(WAIT_MAX, confirm).await == Ok(true)
    }

    /// For tests without a controller, which apply all metadata themselves.
    #[cfg(test)]
    pub(crate) fn open(&self) {
        *self.current_at.lock() = Some(Duration::MAX);
    }
}
