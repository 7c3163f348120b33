//! The messages between nodes and clients: the part of `proto/` that the simulation needs.

use std::sync::Arc;

use balance::load::BrokerLoadReport;
use coordinator::GroupRequest;
use metadata::MetadataRecord;
use rpc::{
    AlterPartitionOutcome, ForwardRequest, HeartbeatResult, HeartbeatState, PartitionUpdate,
    RegistrationParams,
};
use types::{BrokerEpoch, NodeId, Offset};

use crate::log::SimRecord;
use crate::transaction::call::{SimTxnRequest, SimTxnResponse};

/// Names a partition of one creation of a topic.
pub type SimPartitionKey = replication::PartitionKey;

/// One entry of the metadata log.
#[derive(Clone, Debug)]
pub struct SimMetadataEntry {
    /// The term of the controller that proposed it.
    pub term: u64,
    /// The metadata records.
    pub records: Arc<[MetadataRecord]>,
}

/// A message outside the replication streams.
#[derive(Clone, Debug)]
pub enum SimMessage {
    /// A broker's request to a controller, with its request number.
    Ask(u64, SimControllerRequest),
    /// The response, or `None` if this controller is not the active one or cannot tell.
    Answer(u64, Option<SimControllerResponse>),
    /// A broker asks any controller for the metadata entries from this offset on.
    Tail(Offset),
    /// The entries from that offset on.
    Entries(Offset, Vec<SimMetadataEntry>),
    /// The image at that offset, as records.
    Snapshot(Offset, Arc<[MetadataRecord]>),
    /// A broker's load report.
    Load(Box<BrokerLoadReport>),
    /// The controller has ignored a load report, and needs a full one.
    WantsFullLoad,
    /// A Raft message between controllers.
    Raft(SimRaftMessage),
    /// A produce request.
    Produce {
        /// The client's attempt number.
        attempt: u64,
        /// The partition.
        key: SimPartitionKey,
        /// The record to append. The leader sets its epoch.
        record: SimRecord,
        /// Whether the producer uses `acks=all`.
        needs_all: bool,
    },
    /// A produce response.
    Produced {
        /// The attempt.
        attempt: u64,
        /// The partition.
        key: SimPartitionKey,
        /// The record's offset, or the error.
        result: Result<Offset, SimProduceError>,
    },
    /// A fetch request.
    Fetch {
        /// The partition.
        key: SimPartitionKey,
        /// Where to read.
        offset: Offset,
        /// Whether a follower may answer.
        from_follower: bool,
    },
    /// A transaction request from a client or broker, with its request number.
    Call(u64, Box<SimTxnRequest>),
    /// The response to a transaction request.
    Reply(u64, Box<SimTxnResponse>),
    /// A request to a group coordinator.
    AskGroup(SimGroupRequest),
    /// A group coordinator's response.
    GroupAnswer {
        /// The request number.
        number: u64,
        /// The response.
        answer: Box<coordinator::GroupResponse>,
    },
    /// A fetch response.
    Fetched {
        /// The partition.
        key: SimPartitionKey,
        /// Where the records begin.
        offset: Offset,
        /// The records, and the log start; `None` if this broker cannot answer.
        result: Option<(Vec<SimRecord>, Offset)>,
    },
}

/// Why a record is not acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimProduceError {
    /// This broker does not lead, or no longer does: the outcome of an earlier append is unknown.
    NotLeader,
    /// Too few replicas are in sync; nothing was appended.
    TooFewInSync,
    /// The disk is full; nothing was appended.
    NoRoom,
    /// The sequence has a gap.
    OutOfOrder,
}

/// A broker's request to the active controller.
#[derive(Clone, Debug)]
pub enum SimControllerRequest {
    /// Registers the broker.
    Register(Box<RegistrationParams>),
    /// A broker heartbeat.
    Heartbeat(NodeId, BrokerEpoch, HeartbeatState),
    /// Proposes ISR changes.
    AlterPartitions(NodeId, BrokerEpoch, Vec<PartitionUpdate>),
    /// An administrator's request that the broker forwards.
    Admin(Box<ForwardRequest>),
}

/// A response of the active controller.
#[derive(Clone, Debug)]
pub enum SimControllerResponse {
    /// The broker was registered with this epoch.
    Registered(BrokerEpoch),
    /// Another process has that broker id.
    RegistrationRefused,
    /// The response to a heartbeat.
    Beat(HeartbeatResult),
    /// The current registration does not belong to the requesting process.
    Unknown,
    /// The outcome for each partition, with the partition's resulting state.
    Altered(Vec<AlterPartitionOutcome>),
    /// The request was carried out or refused.
    Done,
}

/// The Raft messages between controllers.
#[derive(Clone, Debug)]
pub enum SimRaftMessage {
    /// A candidate requests a vote.
    Vote {
        /// Its term.
        term: u64,
        /// The end offset of its log (exclusive).
        end: Offset,
        /// The term of its last entry.
        last_term: u64,
    },
    /// The response to a vote request.
    Voted {
        /// The voter's term.
        term: u64,
        /// Whether the vote is granted.
        granted: bool,
    },
    /// The leader's entries from `from` on.
    Append {
        /// Its term.
        term: u64,
        /// Where the entries begin.
        from: Offset,
        /// Term of the entry before.
        previous_term: u64,
        /// The entries.
        entries: Vec<SimMetadataEntry>,
        /// Exclusive end of what is committed.
        committed: Offset,
    },
    /// The leader's snapshot, up to but without `end`.
    Install {
        /// Its term.
        term: u64,
        /// The end offset (exclusive).
        end: Offset,
        /// Term of the last entry in it.
        last_term: u64,
        /// The image.
        records: Arc<[MetadataRecord]>,
    },
    /// How far the follower's log agrees.
    Appended {
        /// The follower's term.
        term: u64,
        /// Exclusive end of what is known to agree, or where to try next.
        end: Offset,
        /// Whether it agrees.
        ok: bool,
    },
}

/// A message from leader to follower on a replication stream.
#[derive(Clone, Debug)]
pub enum SimMessageToFollower {
    /// The first message, with the broker epochs of the intended follower and of the leader.
    Hello(BrokerEpoch, BrokerEpoch),
    /// What the leader says about partitions.
    Frame(Vec<replication::MessageToFollower<Vec<SimRecord>>>),
}

/// A message from follower to leader on a replication stream.
#[derive(Clone, Debug)]
pub enum SimMessageToLeader {
    /// The follower accepts the stream.
    Welcome,
    /// The follower refuses the stream, because one of the broker epochs does not match.
    NotMe,
    /// What the follower says about partitions, and how many records it has taken off the stream.
    Frame(Vec<replication::MessageToLeader>, u64),
}

/// Either direction.
#[derive(Clone, Debug)]
pub enum StreamMessage {
    /// Leader to follower.
    ToFollower(SimMessageToFollower),
    /// Follower to leader.
    ToLeader(SimMessageToLeader),
}

/// A request to a group coordinator.
#[derive(Clone, Debug)]
pub struct SimGroupRequest {
    /// The client's request number.
    pub number: u64,
    /// The group's partition of the offsets topic.
    pub key: SimPartitionKey,
    /// The client id.
    pub client_id: String,
    /// The version of the request.
    pub version: i16,
    /// The request.
    pub request: Box<GroupRequest>,
}
