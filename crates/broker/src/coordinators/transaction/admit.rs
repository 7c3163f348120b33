//! A leader asks the coordinator before it takes the first records of a transaction (KIP-890).
//!
//! With the second protocol that adds the partitions to the transaction; with the first one the producer has done so,
//! and it is verified. All partitions of a request are asked about at once.

use std::sync::Arc;
use std::time::Duration;

use coordinator::transaction::{Protocol, registration_of};
use protocol::Str;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTransaction,
};
use tokio::time::{sleep, timeout};
use types::{ErrorCode, NodeId, ProducerIdAndEpoch};

use super::add::{add_batched, find_by_id, topic_by_id};
use crate::partition::{Partition, UnverifiedPartition, VerificationGuard};
use crate::state::BrokerState;

/// The newest version of `AddPartitionsToTxn`.
const VERSION: i16 = 5;
/// How long the coordinator is tried. Longer than it lets a request wait, and than most failovers take.
const ASK_MAX: Duration = Duration::from_secs(2);
/// Between two attempts: Kafka's `add.partitions.to.txn.retry.backoff.ms`.
const PAUSE: Duration = Duration::from_millis(20);

/// Why a partition does not get a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VerificationError {
    /// No coordinator has answered; the producer may try again.
    Unanswered,
    /// The producer has not added the partition to its transaction.
    NotAdded,
    /// The coordinator's code.
    Refused(ErrorCode),
}

impl VerificationError {
    /// The code for a producer that knows `TRANSACTION_ABORTABLE` or not. Each API has its own for "try again".
    pub(crate) const fn code(self, knows_abortable: bool, try_again: ErrorCode) -> ErrorCode {
        match self {
            Self::Unanswered => try_again,
            Self::NotAdded if knows_abortable => ErrorCode::TransactionAbortable,
            Self::NotAdded => ErrorCode::InvalidTxnState,
            Self::Refused(code) => code,
        }
    }
}

/// The partitions of one request whose coordinator has to be asked.
#[derive(Debug)]
pub(crate) struct PendingVerification {
    id: Str,
    producer: ProducerIdAndEpoch,
    protocol: Protocol,
    questions: Vec<(Arc<Partition>, UnverifiedPartition)>,
}

impl PendingVerification {
    pub(crate) const fn new(id: Str, producer: ProducerIdAndEpoch, protocol: Protocol) -> Self {
        Self {
            id,
            producer,
            protocol,
            questions: Vec::new(),
        }
    }

    /// The ticket for the partition, unless the coordinator has to be asked about it: then it is among the questions.
    pub(crate) fn include(&mut self, partition: Arc<Partition>) -> Option<VerificationGuard> {
        if self.protocol == Protocol::First && !partition.settings().verifies_transactions {
            return Some(VerificationGuard::UNCHECKED);
        }
        let question = partition.question(self.producer);
        question
            .map(|it| self.questions.push((partition, it)))
            .err()
    }

    /// The partitions that are asked about, in the order of their verdicts.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.questions.iter().map(|(partition, _)| &**partition)
    }

    /// Asks the coordinator, wherever it is. Returns a verdict for each question, in their order.
    ///
    /// # Cancel safety
    /// The partitions may have been added. They then get a marker without having records.
    pub(crate) async fn ask(
        &self,
        state: &BrokerState,
    ) -> Vec<Result<VerificationGuard, VerificationError>> {
        let asking = async {
            loop {
                match self.ask_once(state).await {
                    Some(codes) => return codes,
                    None => sleep(PAUSE).await,
                }
            }
        };
        let mut codes = timeout(ASK_MAX, asking)
            .await
            .unwrap_or_default()
            .into_iter();
        let verdict = |(_, question): &(_, UnverifiedPartition)| match codes.next() {
            None => Err(VerificationError::Unanswered),
            Some(ErrorCode::None) => Ok(question.confirmed(self.protocol == Protocol::Second)),
            Some(ErrorCode::TransactionAbortable) => Err(VerificationError::NotAdded),
            // Only a coordinator fences a producer for good.
            Some(ErrorCode::ProducerFenced) => {
                Err(VerificationError::Refused(ErrorCode::InvalidProducerEpoch))
            }
            Some(code) => Err(VerificationError::Refused(code)),
        };
        self.questions.iter().map(verdict).collect()
    }

    /// `None` if it is worth asking again.
    async fn ask_once(&self, state: &BrokerState) -> Option<Vec<ErrorCode>> {
        let (coordinator, request) = (self.coordinator(state)?, self.request());
        let response = match coordinator == state.node_id() {
            true => add_batched(state, request, &find_by_id).await,
            false => {
                state
                    .peers
                    .call(state.broker_epoch(), coordinator, &request, VERSION)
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
    fn coordinator(&self, state: &BrokerState) -> Option<NodeId> {
        let image = state.image();
        let partition = registration_of(&image, &self.id)?;
        let is_newest = |(_, question): &(_, UnverifiedPartition)| {
            question.coordinator_epoch <= partition.leader_epoch
        };
        partition
            .leader
            .filter(|_| self.questions.iter().all(is_newest))
    }

    fn request(&self) -> AddPartitionsToTxnRequest {
        let partitions = self.partitions();
        let topics =
            partitions.map(|it| topic_by_id(it.topic_id(), it.topic_partition().partition));
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: self.id.clone(),
            producer_id: self.producer.id.0,
            producer_epoch: self.producer.epoch.0,
            verify_only: self.protocol == Protocol::First,
            topics: topics.collect(),
        };
        AddPartitionsToTxnRequest {
            transactions: vec![transaction],
            ..AddPartitionsToTxnRequest::default()
        }
    }
}
