//! Settings of a transactional producer, with Kafka's defaults.

use std::time::Duration;

/// The protocol between a transactional producer and the brokers. The cluster's `transaction.version` chooses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransactionProtocol {
    /// Levels 0 and 1: the producer tells the coordinator each partition before it writes there.
    V1,
    /// Level 2 (KIP-890): the partitions' leaders do that, and each transaction has an epoch of its own.
    V2,
}

/// Settings of a transactional producer. The doc of a field begins with Kafka's key, where there is one.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct TransactionConfig {
    /// `transactional.id`: only the newest producer with this id can write.
    pub transactional_id: String,
    /// `transaction.timeout.ms`: the coordinator aborts a transaction that is open for longer. At most the broker's
    /// `transaction.max.timeout.ms`.
    pub timeout: Duration,
    /// The newest protocol to speak, whatever the cluster offers.
    pub protocol_max: TransactionProtocol,
}

impl TransactionConfig {
    /// Kafka's defaults, for this transactional id.
    #[must_use]
    pub fn new(transactional_id: impl Into<String>) -> Self {
        Self {
            transactional_id: transactional_id.into(),
            timeout: Duration::from_secs(60),
            protocol_max: TransactionProtocol::V2,
        }
    }
}
