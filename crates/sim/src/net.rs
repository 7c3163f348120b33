//! The network: cut links and replication streams.
//!
//! A stream is ordered in each direction, as TCP is. While its link is cut, messages wait. If the
//! cut lasts, the stream breaks; each end learns that at its own time, and what it sends until then
//! is lost. Messages outside streams (requests to controllers, clients) may be delayed and
//! reordered, and are lost on a cut link.

mod delivery;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use types::NodeId;

use crate::message::StreamMessage;

/// Names a stream.
pub type ConnId = u64;

/// One stream between two brokers' processes.
#[derive(Debug)]
pub struct SimConnection {
    /// The leader's end, which opened the connection, and then the follower's.
    pub ends: [StreamEnd; 2],
    is_broken: bool,
}

/// One end of a stream.
#[derive(Debug)]
pub struct StreamEnd {
    /// The node at this end.
    pub node: NodeId,
    /// The node's process number.
    pub process: u32,
    inbox: VecDeque<StreamMessage>,
    last_at: Duration,
    knows: bool,
}

/// Links and streams.
#[derive(Debug, Default)]
pub struct SimNetwork {
    cuts: BTreeMap<(NodeId, NodeId), u32>,
    conns: BTreeMap<ConnId, SimConnection>,
    next: ConnId,
}

impl SimNetwork {
    /// Whether nothing passes from one to the other.
    #[must_use]
    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cuts.get(&(from, to)).is_some_and(|count| *count > 0)
    }

    /// The stream of that name.
    #[must_use]
    pub fn conn(&self, conn: ConnId) -> Option<&SimConnection> {
        self.conns.get(&conn)
    }
}

impl SimConnection {
    fn end(&mut self, node: NodeId) -> Option<&mut StreamEnd> {
        self.ends.iter_mut().find(|end| end.node == node)
    }

    fn other(&self, node: NodeId) -> NodeId {
        if self.ends[0].node == node {
            self.ends[1].node
        } else {
            self.ends[0].node
        }
    }
}

/// Whether the id is a controller's.
#[must_use]
pub const fn is_controller(node: NodeId) -> bool {
    node.0 > 100 && node.0 < 1000
}

/// Whether the id is a client's.
#[must_use]
pub const fn is_client(node: NodeId) -> bool {
    node.0 >= 1000
}
