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
mod full_disk;
mod inbox;
pub mod isr;
pub mod leading;
pub mod machine;
pub mod observer;
pub mod process;
mod retention;
pub mod serving;
mod syncing;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use metadata::{MetadataDelta, MetadataImage};
use replication::{
    FollowerLink, IsrProposal, IsrWatch, LeaderState, MarkUrgency, ReplicationLane,
    ReplicationReceiver, ReplicationSender,
};
use rpc::RegistrationParams;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset};

use crate::group::BrokerGroups;
use crate::log::SimRecord;
use crate::message::SimPartitionKey;
use crate::net::ConnId;
use crate::transaction;

/// A broker's process: all of it dies with it.
#[derive(Debug)]
pub struct SimBroker {
    /// What it says of itself.
    pub registration: RegistrationParams,
    /// Its epoch, once it is registered.
    pub epoch: Option<BrokerEpoch>,
    /// The newest metadata that were received.
    pub received: MetadataImage,
    /// What is to be acted upon, each entry by itself once the broker serves.
    pub unapplied: VecDeque<(MetadataImage, MetadataDelta)>,
    /// The metadata in force.
    pub image: MetadataImage,
    /// Whether it has reached its own registration and acts on metadata.
    pub is_serving: bool,
    /// Its partitions.
    pub replicas: BTreeMap<SimPartitionKey, SimReplica>,
    /// Streams to followers.
    pub to_followers: BTreeMap<ConnId, ToFollowerStream>,
    /// Streams from leaders.
    pub from_leaders: BTreeMap<ConnId, FromLeaderStream>,
    /// The controller it asks.
    pub controller: NodeId,
    /// When an active controller was last heard.
    pub heard_at: Duration,
    /// Proposals that were sent, by the number of the question.
    pub asked: BTreeMap<u64, (Duration, Vec<(SimPartitionKey, IsrProposal)>)>,
    /// The partitions whose ISR is to be looked at at the next turn.
    pub isr_watch: Arc<IsrWatch>,
    /// What streams to followers have to look at.
    pub pending_stream_work: PendingStreamWork,
    /// A write has failed for want of room, and there is none yet.
    pub is_full: bool,
    /// Partitions that it was elected for and could not lead.
    pub unled: BTreeSet<SimPartitionKey>,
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
pub struct SimReplica {
    /// Where its log is.
    pub place: machine::SimFolderKey,
    /// What it is now.
    pub state: replication::LocalReplica<FollowerStreamInfo>,
    /// Producers that wait for the high watermark.
    pub waiters: Vec<ProduceWaiter>,
    /// A sync of its log is under way.
    pub is_syncing: bool,
    /// Where acknowledgements go that come with a sync: a stream, and its handle for the partition.
    pub route: Option<(ConnId, u32)>,
}

impl SimReplica {
    /// The leader, if it leads.
    #[must_use]
    pub fn leader(&self) -> Option<&LeaderState> {
        self.state.leading().map(|leading| &*leading.leader)
    }

    /// The epoch since which it leads without a break, if it leads.
    #[must_use]
    pub fn elected_epoch(&self) -> Option<LeaderEpoch> {
        self.state
            .leading()
            .map(replication::PartitionLeadership::since)
    }
}

impl SimBroker {
    /// A process that has just started.
    #[must_use]
    pub fn new(registration: RegistrationParams, controller: NodeId) -> Self {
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
            pending_stream_work: PendingStreamWork::default(),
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
pub struct AppendRequester {
    /// The client.
    pub client: NodeId,
    /// Its attempt.
    pub attempt: u64,
    /// The partition.
    pub key: SimPartitionKey,
}

/// A producer that waits for the high watermark.
#[derive(Clone, Copy, Debug)]
pub struct ProduceWaiter {
    request: AppendRequester,
    offset: Offset,
}

/// A stream to a follower, as the partitions see it that it carries.
#[derive(Clone, Copy, Debug)]
pub struct FollowerStreamInfo {
    conn: ConnId,
    follower: NodeId,
    broker_epoch: BrokerEpoch,
    lane: ReplicationLane,
}

/// Partitions that have something to send: the stream, its handle for them, and how soon.
pub type SendMarks = Vec<(ConnId, u32, MarkUrgency)>;

impl FollowerLink for FollowerStreamInfo {
    type Wakes = SendMarks;

    fn follower(&self) -> NodeId {
        self.follower
    }

    fn broker_epoch(&self) -> BrokerEpoch {
        self.broker_epoch
    }

    fn lane(&self) -> ReplicationLane {
        self.lane
    }

    fn mark(&self, handle: u32, urgency: MarkUrgency, wakes: &mut SendMarks) {
        wakes.push((self.conn, handle, urgency));
    }
}

/// A stream to a follower.
#[derive(Debug)]
pub struct ToFollowerStream {
    carrier: FollowerStreamInfo,
    /// `None` until the follower has let it in.
    sender: Option<ReplicationSender<SimPartitionKey, Vec<SimRecord>>>,
    /// Its next turn.
    due: Option<Duration>,
}

/// What streams to followers are to look at.
#[derive(Debug, Default)]
pub struct PendingStreamWork {
    /// Partitions that may have to be opened or closed, by follower and lane.
    touched: BTreeMap<(NodeId, ReplicationLane), BTreeSet<SimPartitionKey>>,
    /// Handles with records, and with offsets that moved.
    ready: BTreeMap<ConnId, (Vec<u32>, Vec<u32>)>,
}

/// A stream from a leader.
#[derive(Debug)]
pub struct FromLeaderStream {
    /// Who leads, and which process of it.
    leader: (NodeId, BrokerEpoch),
    receiver: ReplicationReceiver<SimPartitionKey>,
}
