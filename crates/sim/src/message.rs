//! What nodes and clients say to each other: the words of `proto/`, as far as the simulation needs them.

use std::sync::Arc;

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
    /// What it says.
    pub records: Arc<[MetadataRecord]>,
}

/// A message outside streams.
#[derive(Clone, Debug)]
pub enum SimMessage {
    /// Broker to controller.
    Ask(u64, SimControllerRequest),
    /// The answer; `None` if this controller is not the active one, or cannot tell.
    Answer(u64, Option<SimControllerResponse>),
    /// Broker to any controller: what follows that offset?
    Tail(Offset),
    /// The entries from that offset on.
    Entries(Offset, Vec<SimMetadataEntry>),
    /// The image at that offset, as records.
    Snapshot(Offset, Arc<[MetadataRecord]>),
    /// Controller to controller.
    Raft(SimRaftMessage),
    /// Client to broker.
    Produce {
        /// The client's number of this attempt.
        attempt: u64,
        /// The partition.
        key: SimPartitionKey,
        /// What to append; its epoch is the leader's to fill in.
        record: SimRecord,
        /// Whether all of the ISR must have it.
        needs_all: bool,
    },
    /// Broker to client.
    Produced {
        /// The attempt.
        attempt: u64,
        /// The partition.
        key: SimPartitionKey,
        /// What became of it.
        result: Result<Offset, SimProduceError>,
    },
    /// Client to broker.
    Fetch {
        /// The partition.
        key: SimPartitionKey,
        /// Where to read.
        offset: Offset,
        /// Whether a follower may answer.
        from_follower: bool,
    },
    /// Client or broker to broker, about transactions, with the caller's number of the call.
    Call(u64, Box<SimTxnRequest>),
    /// The answer.
    Reply(u64, Box<SimTxnResponse>),
    /// Client to broker.
    AskGroup(SimGroupRequest),
    /// Broker to client.
    GroupAnswer {
        /// The asker's number of the question.
        number: u64,
        /// What the group says.
        answer: Box<coordinator::GroupResponse>,
    },
    /// Broker to client.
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

/// What a broker asks the active controller.
#[derive(Clone, Debug)]
pub enum SimControllerRequest {
    /// To be registered.
    Register(Box<RegistrationParams>),
    /// To be known alive.
    Heartbeat(NodeId, BrokerEpoch, HeartbeatState),
    /// To change ISRs.
    AlterPartitions(NodeId, BrokerEpoch, Vec<PartitionUpdate>),
    /// What an administrator wants, as a broker forwards it.
    Admin(Box<ForwardRequest>),
}

/// What the active controller answers.
#[derive(Clone, Debug)]
pub enum SimControllerResponse {
    /// With that epoch.
    Registered(BrokerEpoch),
    /// Another process has that broker id.
    RegistrationRefused,
    /// The broker is known.
    Beat(HeartbeatResult),
    /// The registration is not that of the process that asks.
    Unknown,
    /// One answer for each partition, with the partition as it is then.
    Altered(Vec<AlterPartitionOutcome>),
    /// It is done, or was refused.
    Done,
}

/// The quorum's own messages.
#[derive(Clone, Debug)]
pub enum SimRaftMessage {
    /// A candidate asks.
    Vote {
        /// Its term.
        term: u64,
        /// Exclusive end of its log, and the term of the last entry.
        end: Offset,
        /// That entry's term.
        last_term: u64,
    },
    /// The vote is given or not.
    Voted {
        /// The voter's term.
        term: u64,
        /// Whether it is given.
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
        /// Exclusive end.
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

/// Leader to follower, on a stream.
#[derive(Clone, Debug)]
pub enum SimMessageToFollower {
    /// The first message: which registration of the follower is meant, and which the leader has.
    Hello(BrokerEpoch, BrokerEpoch),
    /// What the leader says about partitions.
    Frame(Vec<replication::MessageToFollower<Vec<SimRecord>>>),
}

/// Follower to leader, on a stream.
#[derive(Clone, Debug)]
pub enum SimMessageToLeader {
    /// The stream may be used.
    Welcome,
    /// It may not: not the registration that is meant, or not the leader's.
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

/// A question to a group.
#[derive(Clone, Debug)]
pub struct SimGroupRequest {
    /// The asker's number of it.
    pub number: u64,
    /// Where the group belongs.
    pub key: SimPartitionKey,
    /// What the client calls itself.
    pub client_id: String,
    /// The version of the request.
    pub version: i16,
    /// What is asked.
    pub request: Box<GroupRequest>,
}
