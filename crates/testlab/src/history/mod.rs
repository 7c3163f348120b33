//! The history of a run, as its clients saw it: one event per line of JSON.
//!
//! ```text
//! send: invoke ─▶ ok (offset) | fail (certainly not appended) | info (unknown)
//! assign ─▶ poll, poll, poll …        the records that a reader got, in order
//! scan                                after the recovery: all records of a replica
//! member ─▶ owns ─▶ poll ─▶ commit    a reader that is a member of a group
//! init ─▶ begin ─▶ send ─▶ end        a transactional producer: `TransactionEvent`
//! ```
//!
//! Of a single producer's numbered records a [`SendLedger`](lab::ledger::SendLedger) is enough, which takes far less memory.
//!
//! `fail` is recorded only if the error proves that nothing was appended. A wrong `fail` would blame a correct
//! broker, and a wrong `ok` would hide a loss.

mod recorder;
mod transaction;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use recorder::HistoryRecorder;
pub use transaction::TransactionEvent;

/// A partition by name, such as `t-0`. If a topic is deleted and created again, its partitions get a new name here.
pub type HistoryPartition = Arc<str>;

/// A record's value. Unique in a run.
pub type HistoryValue = u64;

/// An event of a history, with its time and client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryEvent {
    /// Nanoseconds since the start of the run.
    pub t_ns: u64,
    /// The client. Unique in a run.
    pub client: u32,
    /// The operation or observation.
    #[serde(flatten)]
    pub what: HistoryEventKind,
}

/// The state of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OperationPhase {
    /// The operation starts.
    Invoke,
    /// The operation succeeded.
    Ok,
    /// The operation failed and has no effect.
    Fail,
    /// The outcome is unknown.
    Info,
}

/// A record as a reader got it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedRecord {
    /// The record's offset.
    pub offset: i64,
    /// The epoch of the leader that appended the record.
    pub epoch: i32,
    /// The record's value.
    pub value: HistoryValue,
}

/// An operation or observation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "f", rename_all = "snake_case")]
pub enum HistoryEventKind {
    /// A record is sent. Its value links the start and the end.
    Send {
        /// The start or the end.
        #[serde(rename = "type")]
        phase: OperationPhase,
        /// The partition.
        tp: HistoryPartition,
        /// The record's value.
        value: HistoryValue,
        /// The record's offset; `None` if the broker did not tell it.
        offset: Option<i64>,
    },
    /// A reader continues from this offset.
    Assign {
        /// The partition.
        tp: HistoryPartition,
        /// The next offset.
        offset: i64,
    },
    /// A reader got records.
    Poll {
        /// The partition.
        tp: HistoryPartition,
        /// The records in the order in which they were returned.
        records: Vec<ObservedRecord>,
    },
    /// The position of a reader is out of range.
    OutOfRange {
        /// The partition.
        tp: HistoryPartition,
        /// The reader's next offset.
        offset: i64,
    },
    /// The end offset of a partition is requested.
    EndOffset {
        /// The start or the end.
        #[serde(rename = "type")]
        phase: OperationPhase,
        /// The partition.
        tp: HistoryPartition,
        /// The end offset, exclusive.
        offset: Option<i64>,
    },
    /// A replica was read after the recovery.
    Scan {
        /// The partition.
        tp: HistoryPartition,
        /// The broker that was read from.
        replica: i32,
        /// The log start offset.
        from: i64,
        /// The end offset (exclusive).
        to: i64,
        /// All records in this range.
        records: Vec<ObservedRecord>,
    },
    /// A broker named a partition's leader.
    Leader {
        /// The partition.
        tp: HistoryPartition,
        /// The leader's epoch.
        epoch: i32,
        /// The leader's node id.
        leader: i32,
        /// The in-sync replicas.
        isr: Vec<i32>,
    },
    /// A topic was created, deleted or listed.
    Topic {
        /// What happened to the topic.
        act: TopicAction,
        /// The topic's name.
        name: HistoryPartition,
        /// The topic's id.
        id: HistoryPartition,
    },
    /// A record was not acknowledged. This is the last error that its producer got.
    Error {
        /// The client's error message.
        text: HistoryPartition,
    },
    /// A client is a member of a group from now on.
    Member {
        /// The group.
        group: HistoryPartition,
    },
    /// A member got its assignment.
    Owns {
        /// The group.
        group: HistoryPartition,
        /// The group's generation or the member's epoch, if the client tells it.
        generation: Option<i32>,
        /// All partitions of the member.
        tps: Vec<HistoryPartition>,
    },
    /// A member commits an offset.
    Commit {
        /// The start or the end.
        #[serde(rename = "type")]
        phase: OperationPhase,
        /// The group.
        group: HistoryPartition,
        /// The partition.
        tp: HistoryPartition,
        /// The committed offset.
        offset: i64,
    },
    /// The committed offset of a partition is requested.
    Committed {
        /// The start or the end.
        #[serde(rename = "type")]
        phase: OperationPhase,
        /// The group.
        group: HistoryPartition,
        /// The partition.
        tp: HistoryPartition,
        /// The committed offset; `None` if there is none.
        offset: Option<i64>,
    },
    /// The coordinator described the assignment of all members, in one response.
    Owners {
        /// The group.
        group: HistoryPartition,
        /// The members with their partitions, by member id.
        members: Vec<(String, Vec<HistoryPartition>)>,
    },
    /// An event of transactions.
    Txn(TransactionEvent),
    /// A fault started or ended.
    Fault {
        /// The name of the fault.
        name: HistoryPartition,
        /// Whether the fault ended.
        is_over: bool,
    },
}

/// What happened to a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TopicAction {
    /// Its creation was acknowledged.
    Created,
    /// Its deletion was acknowledged.
    Deleted,
    /// A broker listed the topic.
    Listed,
}
