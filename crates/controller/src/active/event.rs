//! What the engine is told, and the ways back to those who ask.

use rpc::alter_partitions::Proposals;
use rpc::tell_logs::BrokerLogReport;
use rpc::{
    DirectoryAnswer, DirectoryAssignment, ForwardRequest, Forwarded, HeartbeatAnswer,
    HeartbeatState, PartitionAnswer, ProducerIdBlock, QuorumDescription, Registered, Registration,
};
use tokio::sync::oneshot;
use types::{BrokerEpoch, ErrorCode, NodeId};

use crate::decide::{QuorumMember, Sender};

/// Takes the response. It is dropped without one only if the controller has ended.
pub type Reply<T> = oneshot::Sender<Result<T, Refusal>>;
/// Where the response arrives. Needs no runtime. If it is dropped, the engine can see that the requester has gone.
pub type Response<T> = oneshot::Receiver<Result<T, Refusal>>;

/// The way back to one requester.
#[must_use]
pub fn reply<T>() -> (Reply<T>, Response<T>) {
    oneshot::channel()
}

/// A request, or news that need no response.
#[derive(Debug)]
pub enum Event {
    /// A broker wants to register.
    Register {
        /// What it says of itself.
        registration: Box<Registration>,
        /// The way back.
        reply: Reply<Registered>,
    },
    /// A broker is alive.
    Heartbeat {
        /// The broker.
        broker: NodeId,
        /// The epoch of its registration.
        epoch: BrokerEpoch,
        /// What it reports.
        state: HeartbeatState,
        /// The way back.
        reply: Reply<HeartbeatAnswer>,
    },
    /// A broker's heartbeat stream has ended.
    SessionBroken {
        /// The broker.
        broker: NodeId,
        /// The epoch of its registration.
        epoch: BrokerEpoch,
    },
    /// The port of a broker refuses connections.
    DialRefused {
        /// The broker.
        broker: NodeId,
        /// The epoch of its registration.
        epoch: BrokerEpoch,
    },
    /// A client's admin request.
    Forward {
        /// The request as the client sent it.
        request: ForwardRequest,
        /// All controllers, if the request needs them.
        quorum: Vec<QuorumMember>,
        /// The way back.
        reply: Reply<Forwarded>,
    },
    /// A leader proposes the ISRs of its partitions.
    AlterPartitions {
        /// One for each partition.
        proposals: Proposals,
        /// The way back.
        reply: Reply<Vec<PartitionAnswer>>,
    },
    /// A broker reports the log directories of its replicas.
    AssignDirectories {
        /// The broker.
        sender: Sender,
        /// One for each replica.
        assignments: Vec<DirectoryAssignment>,
        /// The way back.
        reply: Reply<Vec<DirectoryAnswer>>,
    },
    /// A broker reports its logs of partitions that lack a complete replica.
    TellLogs {
        /// The broker.
        sender: Sender,
        /// Its logs and its recovery state.
        report: BrokerLogReport,
        /// Receives the reasons why partitions stay offline.
        reply: Reply<Vec<String>>,
    },
    /// A broker needs producer ids.
    AllocateProducerIds {
        /// The broker.
        broker: NodeId,
        /// The epoch of its registration.
        epoch: BrokerEpoch,
        /// The way back.
        reply: Reply<ProducerIdBlock>,
    },
    /// A request for a description of the quorum.
    DescribeQuorum {
        /// The controllers. The engine adds the brokers, its epoch and the high watermark.
        controllers: QuorumDescription,
        /// The way back.
        reply: Reply<QuorumDescription>,
    },
}

impl Event {
    /// Answers with a refusal, if the event expects a response.
    pub fn refuse(self, refusal: Refusal) {
        match self {
            Self::Register { reply, .. } => answer(reply, Err(refusal)),
            Self::Heartbeat { reply, .. } => answer(reply, Err(refusal)),
            Self::Forward { reply, .. } => answer(reply, Err(refusal)),
            Self::AlterPartitions { reply, .. } => answer(reply, Err(refusal)),
            Self::AssignDirectories { reply, .. } => answer(reply, Err(refusal)),
            Self::TellLogs { reply, .. } => answer(reply, Err(refusal)),
            Self::AllocateProducerIds { reply, .. } => answer(reply, Err(refusal)),
            Self::DescribeQuorum { reply, .. } => answer(reply, Err(refusal)),
            Self::SessionBroken { .. } | Self::DialRefused { .. } => {}
        }
    }
}

/// Sends a response. The requester may have gone, which does not matter.
pub(super) fn answer<T>(reply: Reply<T>, result: Result<T, Refusal>) {
    let _asker_is_there = reply.send(result).is_ok();
}

/// Why a request was not carried out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// This controller is not active, or was replaced in the meantime.
    #[error("this is not the active controller")]
    NotActive,
    /// Too many requests are waiting.
    #[error("too many requests are waiting")]
    Busy,
    /// The request is invalid.
    #[error("{0}")]
    Invalid(String),
    /// An error with a code of Kafka.
    #[error("{message}")]
    Code {
        /// The code.
        code: ErrorCode,
        /// What is wrong.
        message: String,
    },
}

impl Refusal {
    pub(super) fn code(code: ErrorCode, error: &dyn std::error::Error) -> Self {
        Self::Code {
            code,
            message: error.to_string(),
        }
    }
}
