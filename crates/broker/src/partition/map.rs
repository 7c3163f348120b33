//! The map of this broker's replicas. Kafka: `ReplicaManager.allPartitions`.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::RwLock;
use replication::PartitionKey;
use types::{PartitionIndex, TopicId};

use super::Partition;
use super::traffic::{BrokerTopicMetrics, BrokerTraffic};

/// All replicas of this broker, by topic id and by name. Shared; read-locked for one lookup, written by
/// the metadata observer alone.
#[derive(Debug, Default)]
pub(crate) struct LocalPartitions {
    tables: RwLock<Tables>,
    traffic: Arc<BrokerTraffic>,
}

#[derive(Debug, Default)]
struct Tables {
    partitions: HashMap<PartitionKey, Arc<Partition>>,
    /// Only topics with a replica here.
    topics: HashMap<Arc<str>, Topic>,
}

#[derive(Debug)]
struct Topic {
    id: TopicId,
    replica_count: usize,
    /// Greater than the partition index of every replica.
    index_end: PartitionIndex,
    traffic: Arc<BrokerTopicMetrics>,
}

impl LocalPartitions {
    pub(crate) fn get(&self, topic: TopicId, index: PartitionIndex) -> Option<Arc<Partition>> {
        self.tables.read().partitions.get(&(topic, index)).cloned()
    }

    pub(crate) fn get_by_name(&self, topic: &str, index: PartitionIndex) -> Option<Arc<Partition>> {
        let tables = self.tables.read();
        let id = tables.topics.get(topic)?.id;
        tables.partitions.get(&(id, index)).cloned()
    }

    /// All of them, in no order.
    pub(crate) fn all(&self) -> Vec<Arc<Partition>> {
        self.tables.read().partitions.values().cloned().collect()
    }

    /// Every `count`th of them, `first` being skipped. As long as nothing comes or goes, the `count` parts are
    /// all of them.
    pub(crate) fn every(&self, count: usize, first: usize) -> Vec<Arc<Partition>> {
        let tables = self.tables.read();
        let all = tables.partitions.values();
        all.skip(first).step_by(count).cloned().collect()
    }

    /// The indexes among which all replicas of that topic are.
    pub(crate) fn indexes_of(&self, name: &str, id: TopicId) -> Range<PartitionIndex> {
        let tables = self.tables.read();
        let topic = tables.topics.get(name).filter(|topic| topic.id == id);
        0..topic.map_or(0, |topic| topic.index_end)
    }

    /// The traffic counters of the whole broker.
    pub(crate) fn traffic(&self) -> &BrokerTraffic {
        &self.traffic
    }

    /// The traffic counters for a new replica: those of the topic's other replicas, if there are any.
    pub(crate) fn traffic_of(&self, name: &str, id: TopicId) -> Arc<BrokerTopicMetrics> {
        match self.tables.read().topics.get(name) {
            Some(topic) if topic.id == id => Arc::clone(&topic.traffic),
            _ => Arc::new(BrokerTopicMetrics::new(Arc::clone(&self.traffic))),
        }
    }

    pub(crate) fn insert(&self, partition: Arc<Partition>) {
        let name = Arc::clone(&partition.topic_partition().topic);
        let id = partition.topic_id();
        let key = (id, partition.topic_partition().partition);
        let mut tables = self.tables.write();
        let first = || Topic {
            id,
            replica_count: 0,
            index_end: 0,
            traffic: Arc::clone(partition.traffic()),
        };
        let topic = tables.topics.entry(name).or_insert_with(first);
        // A topic created again under its name: the older one's partitions are about to be removed.
        if topic.id != id {
            *topic = first();
        }
        topic.replica_count += 1;
        topic.index_end = topic.index_end.max(key.1.saturating_add(1));
        if tables.partitions.insert(key, partition).is_some() {
            debug_assert!(false, "partition {key:?} was here already");
        }
    }

    pub(crate) fn remove(&self, topic: TopicId, index: PartitionIndex) -> Option<Arc<Partition>> {
        let mut tables = self.tables.write();
        let removed = tables.partitions.remove(&(topic, index))?;
        let name = &removed.topic_partition().topic;
        if let Some(entry) = tables
            .topics
            .get_mut(name)
            .filter(|entry| entry.id == topic)
        {
            entry.replica_count -= 1;
            if entry.replica_count == 0 {
                tables.topics.remove(name);
            }
        }
        Some(removed)
    }
}
