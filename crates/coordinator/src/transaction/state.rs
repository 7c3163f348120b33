//! The metadata of one transactional id. Each record in the log contains all of it.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::records::Outcome;
use types::{ProducerId, ProducerIdAndEpoch, TimestampMs, TopicPartition};

/// A transactional id, owned: a [`protocol::Str`] of a request would keep the whole request in memory.
pub type TransactionalId = Arc<str>;

/// The state of a transaction (Kafka: `TransactionState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionPhase {
    /// The producer has not begun one yet.
    Empty,
    /// It is open.
    Ongoing,
    /// Its outcome is decided, and markers are being written.
    Prepare(Outcome),
    /// Every partition has its marker.
    Complete(Outcome),
}

impl TransactionPhase {
    /// All of them, in the order of their numbers in the log.
    pub const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::Prepare(Outcome::Commit),
        Self::Prepare(Outcome::Abort),
        Self::Complete(Outcome::Commit),
        Self::Complete(Outcome::Abort),
    ];

    /// Kafka's name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::Prepare(Outcome::Commit) => "PrepareCommit",
            Self::Prepare(Outcome::Abort) => "PrepareAbort",
            Self::Complete(Outcome::Commit) => "CompleteCommit",
            Self::Complete(Outcome::Abort) => "CompleteAbort",
        }
    }
}

/// The version of the transaction protocol that a producer uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionVersion {
    /// `transaction.version` 0 and 1: the producer adds its partitions, and keeps its epoch from one transaction to the next.
    V1,
    /// `transaction.version` 2 (KIP-890): leaders add the partitions, and each transaction has an epoch of its own.
    V2,
}

impl TransactionVersion {
    /// That of a level of `transaction.version`.
    #[must_use]
    pub const fn of_level(level: i16) -> Self {
        match level {
            ..=1 => Self::V1,
            2.. => Self::V2,
        }
    }

    /// The lowest level of `transaction.version` that has it.
    #[must_use]
    pub const fn level(self) -> i8 {
        match self {
            Self::V1 => 0,
            Self::V2 => 2,
        }
    }
}

/// A transactional id's producer, and its newest transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionMetadata {
    /// The one producer that may write.
    pub producer: ProducerIdAndEpoch,
    /// The id and epoch before the last bump, until the producer uses the new ones. A response may
    /// be lost and the request retried. `None` if that producer was fenced.
    pub former: Option<ProducerIdAndEpoch>,
    /// The id that the producer has once the markers are written, if they use up its last epoch.
    pub next_id: Option<ProducerId>,
    /// How long a transaction may stay open.
    pub timeout_ms: i32,
    /// The transaction's state.
    pub phase: TransactionPhase,
    /// Where it may have records. Empty unless it is open or prepared.
    pub partitions: BTreeSet<TopicPartition>,
    /// When it began, -1 while [`TransactionPhase::Empty`]. Wall clock.
    pub started_ms: TimestampMs,
    /// When it last changed. Wall clock.
    pub updated_ms: TimestampMs,
    /// The version with which the transaction began or, once it has ended, with which it ended.
    pub protocol: TransactionVersion,
}

impl TransactionMetadata {
    /// What a prepared transaction becomes when all its markers are written. `None` for one that is not prepared.
    pub(super) fn completed(&self, now_ms: TimestampMs) -> Option<Self> {
        let TransactionPhase::Prepare(outcome) = self.phase else {
            return None;
        };
        let next = self.next_id.map(|id| ProducerIdAndEpoch::new(id.0, 0));
        Some(Self {
            producer: next.unwrap_or(self.producer),
            next_id: None,
            phase: TransactionPhase::Complete(outcome),
            partitions: BTreeSet::new(),
            updated_ms: now_ms,
            ..*self
        })
    }
}
