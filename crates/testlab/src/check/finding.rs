//! The anomalies that the checks report.

use std::fmt;

use crate::history::HistoryPartition;

/// Kinds of anomalies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AnomalyKind {
    /// Two values at one offset.
    Conflicting,
    /// One value at two offsets.
    Duplicated,
    /// An acknowledged record that a reader skipped and no reader ever got.
    PassedOver,
    /// An acknowledged record that a replica lacks.
    Lost,
    /// A record that was read although no send of it succeeded.
    Invented,
    /// A reader that went back, or skipped a record that others got.
    Skipped,
    /// Two records of one producer in the wrong order.
    OutOfOrder,
    /// A record below a group's committed offset that no member got.
    LeftOut,
    /// A record that was read and is missing or different.
    Vanished,
    /// A record that is stored after a record that was sent later.
    Overtaken,
    /// A committed offset that decreased or came from nowhere.
    CommitLost,
    /// A partition with two owners.
    OwnedTwice,
    /// A topic id that returns, or two topics with one name.
    TopicConfused,
    /// Replicas whose bytes differ.
    ReplicasDiffer,
    /// Two leaders in one epoch.
    LedTwice,
    /// A record of a transaction that was never committed, read with `read_committed`.
    AbortedRead,
    /// A record read with `read_committed` before its commit.
    OpenRead,
    /// A transaction that is only partly visible.
    Torn,
    /// A record of a committed transaction that a replica does not show.
    TransactionLost,
    /// A write or a commit of a fenced producer.
    Unfenced,
    /// A transaction that never ends.
    Hanging,
    /// An input of a chain without a committed output.
    InputLost,
    /// An input of a chain with several committed outputs.
    InputDoubled,
}

/// An anomaly in a partition or topic.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AnomalyFinding {
    /// What is wrong.
    pub anomaly: AnomalyKind,
    /// The partition or topic.
    pub tp: HistoryPartition,
    /// The offset, value or epoch concerned.
    pub subject: String,
    /// The description.
    pub detail: String,
}

impl AnomalyFinding {
    pub(crate) fn new(
        anomaly: AnomalyKind,
        tp: &HistoryPartition,
        subject: impl fmt::Display,
        detail: impl Into<String>,
    ) -> Self {
        Self {
            anomaly,
            tp: HistoryPartition::clone(tp),
            subject: subject.to_string(),
            detail: detail.into(),
        }
    }
}

impl fmt::Display for AnomalyFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}: {}", self.anomaly, self.tp, self.detail)
    }
}
