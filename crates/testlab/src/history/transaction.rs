//! The events of transactions.
//!
//! ```text
//! init ─▶ begin ─▶ send, derived … ─▶ end (commit or abort) ─▶ begin …      one producer
//! reads_committed ─▶ assign ─▶ poll …                                       one reader
//! settled, scan                                                             after the recovery
//! ```
//!
//! The checks compare the times of these events, and not their places in the history: a producer in a process of its own
//! reads the clock itself, and its events arrive later.

use serde::{Deserialize, Serialize};

use super::{HistoryPartition, HistoryValue, ObservedRecord, OperationPhase};

/// An operation or observation that concerns transactions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "act", rename_all = "snake_case")]
pub enum TransactionEvent {
    /// A client takes a transactional id, which fences all that took it before.
    Init {
        /// The start or the end.
        #[serde(rename = "type")]
        phase: OperationPhase,
        /// The transactional id.
        id: HistoryPartition,
    },
    /// The client's sends belong to a new transaction from now on.
    Begin,
    /// The client ends its transaction. A commit of unknown outcome may be invoked again.
    End {
        /// The start or the end. `Fail` of a commit says that no attempt has committed the transaction.
        #[serde(rename = "type")]
        phase: OperationPhase,
        /// Commit or abort.
        is_commit: bool,
    },
    /// A member of the chain has read a record, and will send another one for it.
    Derived {
        /// The value that was read.
        input: HistoryValue,
        /// The value that will be sent.
        output: HistoryValue,
    },
    /// The consume-transform-produce chain has had time to process these partitions.
    Drained {
        /// The partitions that the chain reads.
        inputs: Vec<HistoryPartition>,
    },
    /// The client is a reader with `read_committed`.
    ReadsCommitted,
    /// A replica's offsets after the recovery, when the timeouts of all transactions have passed.
    Settled {
        /// The partition.
        tp: HistoryPartition,
        /// The broker that was asked.
        replica: i32,
        /// Its last stable offset.
        last_stable_offset: i64,
        /// The high watermark when the last transaction had begun.
        high_watermark: i64,
    },
    /// A replica was read with `read_committed` after the recovery.
    Scan {
        /// The partition.
        tp: HistoryPartition,
        /// The broker that was read from.
        replica: i32,
        /// The log start offset.
        from: i64,
        /// The end offset (exclusive).
        to: i64,
        /// All records in this range that the broker does not name as aborted.
        records: Vec<ObservedRecord>,
    },
}
