//! The requests and responses of the transaction coordinator.

use protocol::records::Outcome;
use types::{ErrorCode, ProducerIdAndEpoch, TopicPartition};

use super::state::{TransactionMetadata, TransactionVersion};

/// A request for one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionRequest {
    /// `InitProducerId`. Answered with [`TransactionResponse::Producer`].
    Init {
        /// How long the producer's transactions may stay open.
        timeout_ms: i32,
        /// The current id and epoch of a recovering producer (KIP-360). `None` fences earlier ones.
        current: Option<ProducerIdAndEpoch>,
    },
    /// `AddPartitionsToTxn` and `AddOffsetsToTxn`. Answered with [`TransactionResponse::Added`].
    Add {
        /// The producer's id and epoch.
        producer: ProducerIdAndEpoch,
        /// The partitions to add. The caller has checked that they exist.
        partitions: Vec<TopicPartition>,
        /// The producer's transaction version.
        protocol: TransactionVersion,
    },
    /// A leader asks whether a producer of protocol v1 has added its partitions. Answered with [`TransactionResponse::Verified`].
    Verify {
        /// The producer that has sent records.
        producer: ProducerIdAndEpoch,
        /// The partitions to verify.
        partitions: Vec<TopicPartition>,
    },
    /// `EndTxn`. Answered with [`TransactionResponse::Producer`].
    End {
        /// The producer's id and epoch.
        producer: ProducerIdAndEpoch,
        /// Commit or abort.
        outcome: Outcome,
        /// The producer's transaction version.
        protocol: TransactionVersion,
    },
    /// `DescribeTransactions`. Answered with [`TransactionResponse::Described`].
    Describe,
}

/// The response to a [`TransactionRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionResponse {
    /// The id and epoch that the producer uses from now on.
    Producer(ProducerIdAndEpoch),
    /// The partitions belong to the open transaction.
    Added,
    /// For each partition, whether it belongs to the open transaction.
    Verified(Vec<bool>),
    /// The id's metadata.
    Described(Box<TransactionMetadata>),
    /// The error, with the code of the request's newest version.
    Refused(ErrorCode),
    /// The response to a new producer's [`TransactionRequest::Init`] that has aborted its predecessor's open transaction.
    AfterAbort(Box<Self>),
}

impl TransactionResponse {
    /// The response for the client, without [`Self::AfterAbort`].
    #[must_use]
    pub fn for_client(self) -> Self {
        match self {
            Self::AfterAbort(response) => *response,
            response => response,
        }
    }
}
