//! Logs of partitions that the metadata assign to other brokers, while no replica is known to have all records. The local
//! log may be the complete one, so it stays open for log recovery, but serves nothing.
//!
//! ```text
//! start ─▶ no replica is complete ─▶ reported to the controller ─▶ assigned to this broker: served
//!                                                               └▶ another broker leads: set aside
//! ```

use std::collections::BTreeMap;

use parking_lot::Mutex;
use replication::PartitionKey;
use types::{TopicId, TopicPartition};

/// The unclaimed logs, nearly always none. No other lock is taken while this one is held.
#[derive(Debug, Default)]
pub(crate) struct UnclaimedLogs(Mutex<BTreeMap<PartitionKey, TopicPartition>>);

impl UnclaimedLogs {
    pub(crate) fn add(&self, partition: PartitionKey, name: TopicPartition) {
        self.0.lock().insert(partition, name);
    }

    /// Whether a folder of the partition was found, even if its log could not be opened.
    pub(crate) fn has(&self, partition: PartitionKey) -> bool {
        self.0.lock().contains_key(&partition)
    }

    /// Removes a partition that was assigned to this broker, or recovered without it.
    pub(crate) fn take(&self, partition: PartitionKey) -> Option<TopicPartition> {
        self.0.lock().remove(&partition)
    }

    /// Removes the partitions of a deleted topic.
    pub(crate) fn take_topic(&self, topic_id: TopicId) -> Vec<TopicPartition> {
        let mut all = self.0.lock();
        let taken = all.extract_if(.., |(id, _), _| *id == topic_id);
        taken.map(|(_, name)| name).collect()
    }
}
