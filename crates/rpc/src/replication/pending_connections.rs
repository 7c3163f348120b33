//! Limits the number of connections without an accepted call. At the limit, a new connection replaces the oldest one. A
//! broker sends its `Hello` at once, so a connection that has waited for long does not belong to a broker.

use std::collections::VecDeque;

use tokio::sync::oneshot;

/// Each one may occupy 4 KiB for its bytes, and as much for the next read.
const CONNECTIONS_MAX: usize = 256;

/// The connections whose call has not been accepted yet, oldest first.
#[derive(Debug, Default)]
pub(super) struct PendingConnections {
    waiting: VecDeque<oneshot::Sender<()>>,
}

/// Fails when the connection has to be closed for a new one. Drop it when the connection no longer counts: its call was
/// accepted, or it has ended.
pub(super) type EvictionSignal = oneshot::Receiver<()>;

impl PendingConnections {
    /// Counts a new connection.
    pub(super) fn admit(&mut self) -> EvictionSignal {
        if self.waiting.len() >= CONNECTIONS_MAX {
            self.waiting.retain(|one| !one.is_closed());
        }
        if self.waiting.len() >= CONNECTIONS_MAX {
            self.waiting.pop_front();
        }
        let (sender, eviction) = oneshot::channel();
        self.waiting.push_back(sender);
        eviction
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    #[test]
    fn the_oldest_connection_is_closed_for_a_new_one() {
        let mut unaccepted = PendingConnections::default();
        let mut evictions: Vec<_> = (0..CONNECTIONS_MAX).map(|_| unaccepted.admit()).collect();
        drop(evictions.remove(1));
        evictions.push(unaccepted.admit());
        assert_eq!(
            evictions[0].try_recv(),
            Err(TryRecvError::Empty),
            "an ended connection leaves room"
        );
        evictions.push(unaccepted.admit());
        assert_eq!(evictions[0].try_recv(), Err(TryRecvError::Closed));
        assert_eq!(evictions[1].try_recv(), Err(TryRecvError::Empty));
    }
}
