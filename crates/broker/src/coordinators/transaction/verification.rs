//! Before a leader appends the first records of a transaction, it has the coordinator verify the partition (KIP-890).
//! Kafka: `AddPartitionsToTxnManager`.
//!
//! In transaction protocol v2 (TV2) this adds the partition to the transaction. In v1 the producer has added it, and the
//! coordinator only confirms that. One request covers all partitions of the producer's request.

use std::sync::Arc;
use std::time::Duration;

use coordinator::transaction::{TransactionVersion, registration_of};
use protocol::Str;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTransaction,
};
use tokio::time::{sleep, timeout};
use types::{ErrorCode, NodeId, ProducerIdAndEpoch};

use super::add::{add_batched, find_by_id, topic_by_id};
use crate::coordinators::BrokerCoordinators;
use crate::partition::{Partition, UnverifiedPartition, VerificationGuard};

/// The newest version of `AddPartitionsToTxn`.
const VERSION: i16 = 5;
/// The limit for all attempts: longer than the coordinator lets a request wait, and than most failovers take.
const VERIFICATION_TIMEOUT: Duration = Duration::from_secs(2);
/// Between two attempts: Kafka's `add.partitions.to.txn.retry.backoff.ms`.
const RETRY_BACKOFF: Duration = Duration::from_millis(20);

/// Why a partition gets no [`VerificationGuard`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VerificationError {
    /// No coordinator has responded. The producer may retry.
    Unanswered,
    /// The producer has not added the partition to its transaction.
    NotAdded,
    /// The coordinator returned this error.
    Refused(ErrorCode),
}

impl VerificationError {
    /// The error code for the producer. `try_again` is the retriable code of its API.
    pub(crate) const fn code(self, knows_abortable: bool, try_again: ErrorCode) -> ErrorCode {
        match self {
            Self::Unanswered => try_again,
            Self::NotAdded if knows_abortable => ErrorCode::TransactionAbortable,
            Self::NotAdded => ErrorCode::InvalidTxnState,
            Self::Refused(code) => code,
        }
    }
}

/// The partitions of one request that the transaction coordinator has to verify.
#[derive(Debug)]
pub(crate) struct PendingVerification {
    id: Str,
    producer: ProducerIdAndEpoch,
    protocol: TransactionVersion,
    partitions: Vec<(Arc<Partition>, UnverifiedPartition)>,
}

impl PendingVerification {
    pub(crate) const fn new(
        id: Str,
        producer: ProducerIdAndEpoch,
        protocol: TransactionVersion,
    ) -> Self {
        Self {
            id,
            producer,
            protocol,
            partitions: Vec::new(),
        }
    }

    /// Returns the partition's guard if the coordinator is not needed. Otherwise adds it to those to be verified.
    pub(crate) fn include(&mut self, partition: Arc<Partition>) -> Option<VerificationGuard> {
        if self.protocol == TransactionVersion::V1 && !partition.settings().verifies_transactions {
            return Some(VerificationGuard::UNCHECKED);
        }
        let unverified = partition.start_verification(self.producer);
        unverified
            .map(|unverified| self.partitions.push((partition, unverified)))
            .err()
    }

    /// Calls the coordinator, locally or on another broker. Returns a result for each partition, in their order.
    ///
    /// # Cancel safety
    /// The partitions may have been added. They then get a marker without having records.
    pub(crate) async fn verify(
        &self,
        state: &BrokerCoordinators,
    ) -> Vec<Result<VerificationGuard, VerificationError>> {
        let attempts = async {
            loop {
                match self.try_verify(state).await {
                    Some(codes) => return codes,
                    None => sleep(RETRY_BACKOFF).await,
                }
            }
        };
        let mut codes = timeout(VERIFICATION_TIMEOUT, attempts)
            .await
            .unwrap_or_default()
            .into_iter();
        let result = |(_, unverified): &(_, UnverifiedPartition)| match codes.next() {
            None => Err(VerificationError::Unanswered),
            Some(ErrorCode::None) => {
                Ok(unverified.confirmed(self.protocol == TransactionVersion::V2))
            }
            Some(ErrorCode::TransactionAbortable) => Err(VerificationError::NotAdded),
            // Only a coordinator fences a producer for good.
            Some(ErrorCode::ProducerFenced) => {
                Err(VerificationError::Refused(ErrorCode::InvalidProducerEpoch))
            }
            Some(code) => Err(VerificationError::Refused(code)),
        };
        self.partitions.iter().map(result).collect()
    }

    /// Returns `None` after a retriable error.
    async fn try_verify(&self, state: &BrokerCoordinators) -> Option<Vec<ErrorCode>> {
        let (coordinator, request) = (self.coordinator(state)?, self.request());
        let response = match coordinator == state.core.node_id() {
            true => add_batched(state, request, &find_by_id).await,
            false => {
                state
                    .core
                    .peers
                    .call(state.core.broker_epoch(), coordinator, &request, VERSION)
                    .await?
            }
        };
        let topics = response
            .results_by_transaction
            .iter()
            .flat_map(|it| &it.topic_results);
        let results = topics.flat_map(|topic| &topic.results_by_partition);
        let codes = results.map(|it| match ErrorCode::from_wire(it.partition_error_code)? {
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            // The coordinator's image is behind this broker's.
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::OperationNotAttempted => None,
            code => Some(code),
        });
        codes.collect()
    }

    /// `None` also if a marker shows that there is a newer coordinator than this broker knows of.
    fn coordinator(&self, state: &BrokerCoordinators) -> Option<NodeId> {
        let image = state.core.image();
        let partition = registration_of(&image, &self.id)?;
        let is_newest = |(_, unverified): &(_, UnverifiedPartition)| {
            unverified.coordinator_epoch <= partition.leader_epoch
        };
        partition
            .leader
            .filter(|_| self.partitions.iter().all(is_newest))
    }

    fn request(&self) -> AddPartitionsToTxnRequest {
        let topics = self.partitions.iter().map(|(partition, _)| {
            topic_by_id(partition.topic_id(), partition.topic_partition().partition)
        });
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: self.id.clone(),
            producer_id: self.producer.id.0,
            producer_epoch: self.producer.epoch.0,
            verify_only: self.protocol == TransactionVersion::V1,
            topics: topics.collect(),
        };
        AddPartitionsToTxnRequest {
            transactions: vec![transaction],
            ..AddPartitionsToTxnRequest::default()
        }
    }
}
