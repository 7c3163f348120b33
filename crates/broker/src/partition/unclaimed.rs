//! Logs of partitions that the metadata give to other brokers, while no replica is known to have all records: this one
//! may be the one that has. They are open, and serve nothing.
//!
//! ```text
//! start ─▶ no replica is complete ─▶ told to the controller ─▶ it gives the partition to this broker: served
//!                                                           └▶ another one leads: set aside
//! ```

use std::collections::BTreeMap;

use parking_lot::Mutex;
use replication::PartitionKey;
use types::{TopicId, TopicPartition};

/// Such logs. Nearly always none. Its lock is a leaf.
#[derive(Debug, Default)]
pub(crate) struct Unclaimed(Mutex<BTreeMap<PartitionKey, TopicPartition>>);

impl Unclaimed {
    pub(crate) fn add(&self, partition: PartitionKey, name: TopicPartition) {
        self.0.lock().insert(partition, name);
    }

    /// Whether a folder of the partition was found, even if its log could not be opened.
    pub(crate) fn has(&self, partition: PartitionKey) -> bool {
        self.0.lock().contains_key(&partition)
    }

    /// The partition is this broker's now, or is decided without it.
    pub(crate) fn take(&self, partition: PartitionKey) -> Option<TopicPartition> {
        self.0.lock().remove(&partition)
    }

    /// Those of a topic that is gone.
    pub(crate) fn take_topic(&self, topic_id: TopicId) -> Vec<TopicPartition> {
        let mut all = self.0.lock();
        let taken = all.extract_if(.., |(id, _), _| *id == topic_id);
        taken.map(|(_, name)| name).collect()
    }
}
