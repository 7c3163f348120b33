//! Transactions as their coordinators know them.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::Str;
use protocol::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TransactionState,
};
use protocol::messages::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use types::{ProducerId, ProducerIdAndEpoch, TimestampMs, TopicPartition};

use super::Admin;
use crate::coordinator::CoordinatorKeyType;
use crate::request::RequestTarget;
use crate::transaction::requests::TxnCoordinatorClient;
use crate::{Error, Result};

/// Which transactional ids to list. Empty lists mean all.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct TransactionFilter {
    /// Only ids in one of these states, in Kafka's words: `Ongoing`, `CompleteCommit`, ….
    pub states: Vec<String>,
    /// Only ids with one of these producer ids.
    pub producer_ids: Vec<ProducerId>,
    /// Only ids whose last transaction began longer ago.
    pub older_than: Option<Duration>,
    /// Only ids that match this regular expression as a whole.
    pub pattern: Option<String>,
}

/// A transactional id in the list.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListedTransaction {
    /// The transactional id.
    pub transactional_id: String,
    /// Its producer id.
    pub producer_id: ProducerId,
    /// The state in Kafka's words.
    pub state: String,
    /// The broker that coordinates it.
    pub coordinator: i32,
}

/// The transactional ids that the brokers listed.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct TransactionListing {
    /// In the order of their ids.
    pub transactions: Vec<ListedTransaction>,
    /// Brokers that did not answer. Their ids are missing.
    pub failed: Vec<(i32, Error)>,
}

/// A transactional id and its last transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionDescription {
    /// The transactional id.
    pub transactional_id: String,
    /// The state in Kafka's words.
    pub state: String,
    /// The producer that has the id.
    pub producer: ProducerIdAndEpoch,
    /// The producer's `transaction.timeout.ms`.
    pub timeout: Duration,
    /// When the last transaction began, by the coordinator's clock.
    pub start_time_ms: Option<TimestampMs>,
    /// The partitions that have no marker of the transaction yet, in order.
    pub partitions: Vec<TopicPartition>,
    /// The broker that coordinates it.
    pub coordinator: i32,
}

impl Admin {
    /// Lists the transactional ids of all brokers that the user may describe.
    ///
    /// # Errors
    /// No broker answered, each within `default.api.timeout.ms`, or all refuse the filter.
    pub async fn list_transactions(
        &self,
        filter: &TransactionFilter,
    ) -> Result<TransactionListing> {
        let list = |node_id| self.list_transactions_of(node_id, filter);
        let (mut transactions, failed) = self
            .list_of_all_brokers(CoordinatorKeyType::Transaction, list)
            .await?;
        transactions.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
        transactions.dedup_by(|a, b| a.transactional_id == b.transactional_id);
        Ok(TransactionListing {
            transactions,
            failed,
        })
    }

    async fn list_transactions_of(
        &self,
        node_id: i32,
        filter: &TransactionFilter,
    ) -> Result<Vec<ListedTransaction>> {
        let millis = |age: Duration| i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
        let make = |_version| ListTransactionsRequest {
            state_filters: filter.states.iter().map(|it| Str::from(&**it)).collect(),
            producer_id_filters: filter.producer_ids.iter().map(|id| id.0).collect(),
            duration_filter: filter.older_than.map_or(-1, millis),
            transactional_id_pattern: filter.pattern.as_deref().map(Str::from),
        };
        let check = |response: &ListTransactionsResponse| {
            let what = || format!("list the transactions of broker {node_id}");
            Error::check(response.error_code, None, what)
        };
        let asked = self
            .client
            .request(RequestTarget::Node(node_id), make, check);
        let (_version, response) = asked.await?;
        check(&response)?;
        let listed = response.transaction_states.iter();
        let listed = listed.map(|it| ListedTransaction {
            transactional_id: it.transactional_id.to_string(),
            producer_id: ProducerId(it.producer_id),
            state: it.transaction_state.to_string(),
            coordinator: node_id,
        });
        Ok(listed.collect())
    }

    /// Describes transactional ids, with a result for each. An unknown one has `TRANSACTIONAL_ID_NOT_FOUND`.
    ///
    /// # Errors
    /// No coordinator answered within `default.api.timeout.ms`.
    pub async fn describe_transactions(
        &self,
        ids: &[&str],
    ) -> Result<BTreeMap<String, Result<TransactionDescription>>> {
        let make = |ids: &[&str], _version| {
            let transactional_ids = ids.iter().map(|id| Str::from(*id)).collect();
            vec![DescribeTransactionsRequest { transactional_ids }]
        };
        let read = |_: &_, response: DescribeTransactionsResponse, _version| {
            let all = response.transaction_states.iter();
            all.map(|it| (it.transactional_id.to_string(), self.description(it)))
                .collect()
        };
        self.by_coordinator_of(CoordinatorKeyType::Transaction, ids, i16::MAX, make, read)
            .await
    }

    fn description(&self, state: &TransactionState) -> Result<TransactionDescription> {
        let id = &*state.transactional_id;
        let what = || format!("describe transactional id {id}");
        Error::check(state.error_code, None, what)?;
        let topics = state.topics.iter();
        let partitions = topics.flat_map(|it| {
            let indexes = it.partitions.iter();
            indexes.map(|index| TopicPartition::new(&*it.topic, *index))
        });
        let mut partitions: Vec<_> = partitions.collect();
        partitions.sort();
        let known = self
            .client
            .coordinators(CoordinatorKeyType::Transaction)
            .lock();
        let timeout_ms = u64::try_from(state.transaction_timeout_ms).unwrap_or(0);
        Ok(TransactionDescription {
            transactional_id: id.to_owned(),
            state: state.transaction_state.to_string(),
            producer: ProducerIdAndEpoch::new(state.producer_id, state.producer_epoch),
            timeout: Duration::from_millis(timeout_ms),
            start_time_ms: Some(state.transaction_start_time_ms).filter(|ms| *ms >= 0),
            partitions,
            coordinator: known.get(id).copied().unwrap_or(-1),
        })
    }

    /// Fences the producer that has this transactional id, and aborts its open transaction in all partitions. An id that
    /// does not exist is created. Returns the new epoch.
    ///
    /// # Errors
    /// The coordinator refuses, or does not answer within `default.api.timeout.ms`.
    pub async fn fence_producer(&self, transactional_id: &str) -> Result<ProducerIdAndEpoch> {
        // No transaction follows, so any timeout does that is below the broker's limit.
        let timeout = Duration::from_secs(1);
        let coordinator = TxnCoordinatorClient::new(self.client.clone(), transactional_id);
        coordinator.init(timeout, ProducerIdAndEpoch::NONE).await
    }
}
