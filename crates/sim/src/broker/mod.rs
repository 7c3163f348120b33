//! A broker: the product's own state machines on a simulated disk, network and clock.
//!
//! ```text
//! inbox.rs      what arrives outside streams
//! process.rs    start, kill, orderly stop; what the machine remembers
//! former.rs     a process that outlives its registration
//! observer.rs   metadata arrive, are replayed, and are acted upon later
//! leading.rs    streams to followers
//! following.rs  streams from leaders
//! isr.rs        who is in sync: proposals and their responses
//! serving.rs    producers and consumers
//! retention.rs  deletion of old records, by clocks that may be wrong
//! full_disk.rs  full disks
//! syncing.rs    durable topics
//! load_reports.rs  sizes and traffic for the balancer
//! ```
//!
//! The decisions come from the same code as in the crate `broker`; this module carries them out.

pub mod following;
pub mod former;
mod full_disk;
mod inbox;
pub mod isr;
pub mod leading;
pub mod load_reports;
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

/// The in-memory state of a broker, which is lost when its process ends.
#[derive(Debug)]
pub struct SimBroker {
    /// The parameters that the broker registers with.
    pub registration: RegistrationParams,
    /// Its epoch, once it is registered.
    pub epoch: Option<BrokerEpoch>,
    /// The newest metadata image that was received.
    pub received: MetadataImage,
    /// Metadata updates that wait to be applied, one at a time once the broker is serving.
    pub unapplied: VecDeque<(MetadataImage, MetadataDelta)>,
    /// The metadata image that has been applied.
    pub image: MetadataImage,
    /// Whether the broker has replayed its own registration and applies metadata.
    pub is_serving: bool,
    /// Its partitions.
    pub replicas: BTreeMap<SimPartitionKey, SimReplica>,
    /// Streams to followers.
    pub to_followers: BTreeMap<ConnId, ToFollowerStream>,
    /// Streams from leaders.
    pub from_leaders: BTreeMap<ConnId, FromLeaderStream>,
    /// The controller that the broker sends requests to.
    pub controller: NodeId,
    /// When an active controller was last heard.
    pub heard_at: Duration,
    /// The ISR proposals in flight, by request number.
    pub asked: BTreeMap<u64, (Duration, Vec<(SimPartitionKey, IsrProposal)>)>,
    /// The partitions whose ISR is due for a check.
    pub isr_watch: Arc<IsrWatch>,
    /// Pending work for the streams to followers.
    pub pending_stream_work: PendingStreamWork,
    /// Whether a write has failed on a full disk and no space has been freed since.
    pub is_full: bool,
    /// Partitions that the broker was elected for but could not lead.
    pub unled: BTreeSet<SimPartitionKey>,
    /// When the controlled shutdown began.
    pub stops_since: Option<Duration>,
    /// The groups that it coordinates.
    pub groups: BrokerGroups,
    /// The broker's transaction state.
    pub transactions: transaction::BrokerTransactions,
    load: load_reports::SimLoadReporter,
    next_number: u64,
}

/// A broker's replica of one partition.
#[derive(Debug)]
pub struct SimReplica {
    /// The folder of its log.
    pub place: machine::SimFolderKey,
    /// Its replication state.
    pub state: replication::LocalReplica<FollowerStreamInfo>,
    /// Producers that wait for the high watermark.
    pub waiters: Vec<ProduceWaiter>,
    /// Whether a sync of its log is in progress.
    pub is_syncing: bool,
    /// The stream and partition handle on which a completed sync is acknowledged.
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
            load: load_reports::SimLoadReporter::default(),
            next_number: 0,
        }
    }

    /// A number that this process has not used.
    pub const fn number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number
    }
}

/// The client request that an append belongs to.
#[derive(Clone, Copy, Debug)]
pub struct AppendRequester {
    /// The client.
    pub client: NodeId,
    /// The client's attempt number.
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

/// Identifies the stream that replicates a partition to a follower.
#[derive(Clone, Copy, Debug)]
pub struct FollowerStreamInfo {
    conn: ConnId,
    follower: NodeId,
    broker_epoch: BrokerEpoch,
    lane: ReplicationLane,
}

/// Partitions that have something to send: the stream, the partition handle and the urgency.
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

/// Pending work for the streams to followers.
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
