//! What the coordinator is asked about a transactional id, and what it answers.

use protocol::records::Outcome;
use types::{ErrorCode, ProducerIdAndEpoch, TopicPartition};

use super::state::{TransactionMetadata, TransactionVersion};

/// A question about one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionRequest {
    /// `InitProducerId`. Answered with [`TransactionResponse::Producer`].
    Init {
        /// How long the producer's transactions may stay open.
        timeout_ms: i32,
        /// What the producer is now, if it wants to go on after an error (KIP-360). `None` fences all earlier producers.
        current: Option<ProducerIdAndEpoch>,
    },
    /// `AddPartitionsToTxn` and `AddOffsetsToTxn`. Answered with [`TransactionResponse::Added`].
    Add {
        /// Who asks.
        producer: ProducerIdAndEpoch,
        /// They exist, as far as the caller knows.
        partitions: Vec<TopicPartition>,
        /// By which rules.
        protocol: TransactionVersion,
    },
    /// A leader asks whether a producer of protocol v1 has added its partitions. Answered with [`TransactionResponse::Verified`].
    Verify {
        /// Who has sent records.
        producer: ProducerIdAndEpoch,
        /// For which partitions.
        partitions: Vec<TopicPartition>,
    },
    /// `EndTxn`. Answered with [`TransactionResponse::Producer`].
    End {
        /// Who asks.
        producer: ProducerIdAndEpoch,
        /// Commit or abort.
        outcome: Outcome,
        /// By which rules.
        protocol: TransactionVersion,
    },
    /// `DescribeTransactions`. Answered with [`TransactionResponse::Described`].
    Describe,
}

/// The answer to a [`TransactionRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionResponse {
    /// What the producer is from now on.
    Producer(ProducerIdAndEpoch),
    /// The partitions belong to the open transaction.
    Added,
    /// For each partition, whether it belongs to the open transaction.
    Verified(Vec<bool>),
    /// What is known of the id.
    Described(Box<TransactionMetadata>),
    /// Why not, in the code of the request's newest version.
    Refused(ErrorCode),
}
