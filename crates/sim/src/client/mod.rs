//! Producers and consumers.
//!
//! A producer has one record in flight, which it retries with the same sequence number until it
//! learns the outcome. A consumer reads a partition from its start, from the leader or any
//! follower, and remembers all that it has read.

mod acting;

use std::collections::BTreeMap;
use std::time::Duration;

use types::{LeaderEpoch, NodeId, Offset};

use crate::log::SimRecord;
use crate::message::SimPartitionKey;

/// When producers begin nothing more.
pub const LAST_RECORD: Duration = Duration::from_millis(16_500);

/// The plain producers and consumers of a run.
#[derive(Debug, Default)]
pub struct SimClients {
    /// The producers, by client number.
    pub producers: BTreeMap<u32, SimProducer>,
    consumers: BTreeMap<u32, Consumer>,
    next_value: u64,
    next_producer: u32,
    next_attempt: u64,
}

/// A producer with at most one record in flight.
#[derive(Debug)]
pub struct SimProducer {
    needs_all: bool,
    /// The partition it writes to.
    pub key: Option<SimPartitionKey>,
    /// The newest leader epoch that it knows. It never returns to an older leader (KIP-320).
    leader_epoch: LeaderEpoch,
    /// The producer id, or 0 if the producer is not idempotent.
    id: u32,
    sequence: i32,
    outstanding: Option<Outstanding>,
    /// Whether a record was acknowledged after the faults ended.
    has_acked_after: bool,
    /// The time of the latest acknowledgement.
    pub acked_at: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Outstanding {
    record: SimRecord,
    attempt: u64,
    sent_at: Duration,
    /// The newest offset that was acknowledged when it was first sent.
    floor: Offset,
}

#[derive(Debug, Default)]
struct Consumer {
    key: Option<SimPartitionKey>,
    offset: Offset,
}

impl SimClients {
    /// A value that no client has written.
    pub const fn fresh_value(&mut self) -> u64 {
        self.next_value += 1;
        self.next_value
    }
}

impl SimProducer {
    /// Whether it has nothing on its way, and got something through since the faults ended.
    #[must_use]
    pub const fn is_content(&self) -> bool {
        self.outstanding.is_none() && (self.has_acked_after || self.key.is_none())
    }
}

/// Where a client is.
#[must_use]
pub const fn node_of(client: u32) -> NodeId {
    NodeId(1000 + client.cast_signed())
}

/// Which client is there.
#[must_use]
pub const fn client_of(node: NodeId) -> u32 {
    (node.0 - 1000).cast_unsigned()
}
