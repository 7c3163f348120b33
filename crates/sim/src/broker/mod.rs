//! A broker: the product's own state machines on a simulated disk, network and clock.
//!
//! ```text
//! inbox.rs      what arrives outside streams
//! process.rs    start, kill, orderly stop; what the machine remembers
//! former.rs     a process that outlives its registration
//! observer.rs   metadata arrive, are replayed, and are acted upon later
//! leading.rs    streams to followers
//! following.rs  streams from leaders
//! isr.rs        who is in sync: proposals and their answers
//! serving.rs    producers and consumers
//! retention.rs  old records go, by clocks that may be wrong
//! room.rs       disks without room
//! syncing.rs    durable topics
//! ```
//!
//! What decides is the same as in the crate `broker`; what is here carries it out.

pub mod following;
pub mod former;
mod inbox;
pub mod isr;
pub mod leading;
pub mod machine;
pub mod observer;
pub mod process;
mod retention;
mod room;
pub mod serving;
mod syncing;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use metadata::{Delta, MetadataImage};
use replication::{IsrWatch, Lane, Leader, Link, Proposal, Receiver, Sender, Urgency};
use rpc::Registration;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset};

use crate::group::BrokerGroups;
use crate::log::Record;
use crate::message::Key;
use crate::net::ConnId;
use crate::transaction;

/// A broker's process: all of it dies with it.
#[derive(Debug)]
pub struct Broker {
    /// What it says of itself.
    pub registration: Registration,
    /// Its epoch, once it is registered.
    pub epoch: Option<BrokerEpoch>,
    /// The newest metadata that were received.
    pub received: MetadataImage,
    /// What is to be acted upon, each entry by itself once the broker serves.
    pub unapplied: VecDeque<(MetadataImage, Delta)>,
    /// The metadata in force.
    pub image: MetadataImage,
    /// Whether it has reached its own registration and acts on metadata.
    pub is_serving: bool,
    /// Its partitions.
    pub replicas: BTreeMap<Key, Replica>,
    /// Streams to followers.
    pub to_followers: BTreeMap<ConnId, ToFollowerStream>,
    /// Streams from leaders.
    pub from_leaders: BTreeMap<ConnId, FromLeaderStream>,
    /// The controller it asks.
    pub controller: NodeId,
    /// When an active controller was last heard.
    pub heard_at: Duration,
    /// Proposals that were sent, by the number of the question.
    pub asked: BTreeMap<u64, (Duration, Vec<(Key, Proposal)>)>,
    /// The partitions whose ISR is to be looked at at the next turn.
    pub isr_watch: Arc<IsrWatch>,
    /// What streams to followers have to look at.
    pub to_look: ToLook,
    /// A write has failed for want of room, and there is none yet.
    pub is_full: bool,
    /// Partitions that it was elected for and could not lead.
    pub unled: BTreeSet<Key>,
    /// When it was asked to stop.
    pub stops_since: Option<Duration>,
    /// The groups that it coordinates.
    pub groups: BrokerGroups,
    /// What it does for transactions.
    pub transactions: transaction::BrokerTransactions,
    next_number: u64,
}

/// One partition on this broker.
#[derive(Debug)]
pub struct Replica {
    /// Where its log is.
    pub place: machine::Place,
    /// What it is now.
    pub state: replication::Replica<Carrier>,
    /// Producers that wait for the high watermark.
    pub waiters: Vec<Waiter>,
    /// A sync of its log is under way.
    pub is_syncing: bool,
    /// Where acknowledgements go that come with a sync: a stream, and its handle for the partition.
    pub route: Option<(ConnId, u32)>,
}

impl Replica {
    /// The leader, if it leads.
    #[must_use]
    pub fn leader(&self) -> Option<&Leader> {
        self.state.leading().map(|leading| &*leading.leader)
    }

    /// The epoch since which it leads without a break, if it leads.
    #[must_use]
    pub fn elected_epoch(&self) -> Option<LeaderEpoch> {
        self.state.leading().map(replication::Leadership::since)
    }
}

impl Broker {
    /// A process that has just started.
    #[must_use]
    pub fn new(registration: Registration, controller: NodeId) -> Self {
        Self {
            registration,
            epoch: None,
            received: MetadataImage::empty(),
            unapplied: VecDeque::new(),
            image: MetadataImage::empty(),
            is_serving: false,
            replicas: BTreeMap::new(),
            to_followers: BTreeMap::new(),
            from_leaders: BTreeMap::new(),
            controller,
            heard_at: Duration::ZERO,
            asked: BTreeMap::new(),
            isr_watch: Arc::default(),
            to_look: ToLook::default(),
            is_full: false,
            unled: BTreeSet::new(),
            stops_since: None,
            groups: BrokerGroups::default(),
            transactions: transaction::BrokerTransactions::default(),
            next_number: 0,
        }
    }

    /// A number that this process has not used.
    pub const fn number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number
    }
}

/// Who asked for an append.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// The client.
    pub client: NodeId,
    /// Its attempt.
    pub attempt: u64,
    /// The partition.
    pub key: Key,
}

/// A producer that waits for the high watermark.
#[derive(Clone, Copy, Debug)]
pub struct Waiter {
    request: Request,
    offset: Offset,
}

/// A stream to a follower, as the partitions see it that it carries.
#[derive(Clone, Copy, Debug)]
pub struct Carrier {
    conn: ConnId,
    follower: NodeId,
    broker_epoch: BrokerEpoch,
    lane: Lane,
}

/// Partitions that have something to send: the stream, its handle for them, and how soon.
pub type Marks = Vec<(ConnId, u32, Urgency)>;

impl Link for Carrier {
    type Wakes = Marks;

    fn follower(&self) -> NodeId {
        self.follower
    }

    fn broker_epoch(&self) -> BrokerEpoch {
        self.broker_epoch
    }

    fn lane(&self) -> Lane {
        self.lane
    }

    fn mark(&self, handle: u32, urgency: Urgency, wakes: &mut Marks) {
        wakes.push((self.conn, handle, urgency));
    }
}

/// A stream to a follower.
#[derive(Debug)]
pub struct ToFollowerStream {
    carrier: Carrier,
    /// `None` until the follower has let it in.
    sender: Option<Sender<Key, Vec<Record>>>,
    /// Its next turn.
    due: Option<Duration>,
}

/// What streams to followers are to look at.
#[derive(Debug, Default)]
pub struct ToLook {
    /// Partitions that may have to be opened or closed, by follower and lane.
    touched: BTreeMap<(NodeId, Lane), BTreeSet<Key>>,
    /// Handles with records, and with offsets that moved.
    ready: BTreeMap<ConnId, (Vec<u32>, Vec<u32>)>,
}

/// A stream from a leader.
#[derive(Debug)]
pub struct FromLeaderStream {
    /// Who leads, and which process of it.
    leader: (NodeId, BrokerEpoch),
    receiver: Receiver<Key>,
}
