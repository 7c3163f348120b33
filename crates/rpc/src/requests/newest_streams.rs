//! Serves only the newest stream of each node. TCP may deliver a request long after the client has
//! abandoned the connection and retried on another, and a transaction marker that is written that
//! late would end the next transaction.
//!
//! ```text
//!   newer Hello ─► the older stream ends ─► it drops its futures and StreamLease ─► Welcome
//! ```
//!
//! Only one stream of a node holds the lease at a time, so a request needs no lock or check of its
//! own.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use types::{BrokerEpoch, NodeId};

/// Nodes that are remembered, far more than a cluster has. At the limit, a new one replaces the node without a stream
/// that has not dialled for the longest time.
const NODES_MAX: usize = 4096;

/// Orders the streams of one node: the newer one is greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StreamRank {
    pub(super) broker_epoch: BrokerEpoch,
    pub(super) dial_number: u64,
}

/// The newest stream of each node. The streams of a listener share it, and lock it once for each
/// `Hello`.
#[derive(Debug, Default)]
pub(super) struct NewestStreams(Mutex<Table>);

#[derive(Debug, Default)]
struct Table {
    nodes: HashMap<NodeId, Node>,
    hellos_count: u64,
}

#[derive(Debug)]
struct Node {
    rank: StreamRank,
    /// Ends the stream of that rank.
    end: CancellationToken,
    /// Has one permit. Each stream that has it or waits for it holds a reference.
    turns: Arc<Semaphore>,
    /// The table's `hellos_count` at the last `Hello`.
    hello_index: u64,
}

/// The exclusive right to handle the requests of a node.
#[derive(Debug)]
pub(super) struct StreamLease {
    end: CancellationToken,
    _permit: OwnedSemaphorePermit,
}

impl StreamLease {
    /// Waits until a newer stream has come, or the listener stops.
    pub(super) async fn ended(&self) -> Status {
        self.end.cancelled().await;
        ended()
    }
}

fn ended() -> Status {
    Status::aborted("the broker is stopping, or has a newer stream from this node")
}

impl NewestStreams {
    /// Ends the node's older stream, and waits until it has dropped its turn.
    ///
    /// # Errors
    /// A stream of this rank or a higher one is known, too many nodes have streams, or the listener stops.
    pub(super) async fn take_turn(
        &self,
        node: NodeId,
        rank: StreamRank,
        stop: &CancellationToken,
    ) -> Result<StreamLease, Status> {
        let end = stop.child_token();
        let turns = self.0.lock().enter(node, rank, end.clone())?;
        let permit = end.run_until_cancelled(turns.acquire_owned()).await;
        let permit = permit.and_then(Result::ok).ok_or_else(ended)?;
        Ok(StreamLease {
            end,
            _permit: permit,
        })
    }
}

impl Table {
    fn enter(
        &mut self,
        id: NodeId,
        rank: StreamRank,
        end: CancellationToken,
    ) -> Result<Arc<Semaphore>, Status> {
        let turns = match self.nodes.get(&id) {
            Some(known) if known.rank >= rank => {
                return Err(Status::failed_precondition(
                    "a newer stream from this node exists",
                ));
            }
            Some(older) => {
                older.end.cancel();
                Arc::clone(&older.turns)
            }
            None => {
                self.free_slot()?;
                Arc::new(Semaphore::new(1))
            }
        };
        self.hellos_count += 1;
        let node = Node {
            rank,
            end,
            turns: Arc::clone(&turns),
            hello_index: self.hellos_count,
        };
        self.nodes.insert(id, node);
        Ok(turns)
    }

    fn free_slot(&mut self) -> Result<(), Status> {
        if self.nodes.len() < NODES_MAX {
            return Ok(());
        }
        let unused = (self.nodes.iter()).filter(|(_, node)| Arc::strong_count(&node.turns) == 1);
        let Some((&oldest, _)) = unused.min_by_key(|(_, node)| node.hello_index) else {
            return Err(Status::resource_exhausted(
                "too many nodes have open streams",
            ));
        };
        self.nodes.remove(&oldest);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt as _;
    use tonic::Code;

    use super::*;

    async fn turn(
        newest: &NewestStreams,
        node: i32,
        dial_number: u64,
    ) -> Result<StreamLease, Code> {
        let rank = StreamRank {
            broker_epoch: BrokerEpoch(1),
            dial_number,
        };
        let stop = CancellationToken::new();
        let turn = newest.take_turn(NodeId(node), rank, &stop).await;
        turn.map_err(|status| status.code())
    }

    #[tokio::test]
    async fn a_newer_stream_waits_until_the_older_one_has_ended() {
        let newest = NewestStreams::default();
        let first = turn(&newest, 1, 1).await.expect("the first");
        let (mut second, mut third) = (pin!(turn(&newest, 1, 2)), pin!(turn(&newest, 1, 3)));
        assert!(second.as_mut().now_or_never().is_none());
        assert!(first.ended().now_or_never().is_some());
        assert!(third.as_mut().now_or_never().is_none());
        assert_eq!(second.await.err(), Some(Code::Aborted));
        assert!(third.as_mut().now_or_never().is_none());
        drop(first);
        third.await.expect("its turn");
    }

    #[tokio::test]
    async fn a_full_table_forgets_the_oldest_node_without_a_stream() {
        let newest = NewestStreams::default();
        let mut turns = Vec::new();
        for node in (0..).take(NODES_MAX) {
            turns.push(turn(&newest, node, 1).await.expect("room"));
        }
        assert_eq!(
            turn(&newest, 9999, 1).await.err(),
            Some(Code::ResourceExhausted)
        );
        turns.truncate(5);
        turn(&newest, 9999, 1).await.expect("in place of node 5");
        assert_eq!(newest.0.lock().nodes.len(), NODES_MAX);
        for known in [4, 6] {
            assert_eq!(
                turn(&newest, known, 1).await.err(),
                Some(Code::FailedPrecondition)
            );
        }
        turn(&newest, 5, 1).await.expect("forgotten");
    }
}
