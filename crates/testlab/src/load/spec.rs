//! What a load consists of.

use std::time::Duration;

use types::TopicPartition;

use crate::history::HistoryPartition;

/// The load on a cluster.
#[derive(Debug, Clone)]
pub struct LoadSpec {
    /// The topic, which must exist.
    pub topic: String,
    /// The topic's name in the history, which is different for each creation of the topic.
    pub label: String,
    /// The number of partitions.
    pub partition_count: i32,
    /// The number of producers.
    pub producer_count: u32,
    /// The records per second of each producer.
    pub rate: u32,
    /// The size of a record's value in bytes, at least 16.
    pub value_bytes: usize,
    /// The number of readers, each of which reads all partitions.
    pub reader_count: u32,
    /// Whether readers have racks: the first reader that of broker 1, and so on.
    pub has_racks: bool,
    /// Whether readers read with `read_committed`.
    pub is_read_committed: bool,
    /// `delivery.timeout.ms` of the producers, which is longer than any fault.
    pub delivery_timeout: Duration,
    /// `fetch.max.wait.ms` of the readers.
    pub fetch_wait: Duration,
    /// The time between two of the watcher's metadata requests.
    pub watch_interval: Duration,
}

impl LoadSpec {
    /// Three producers with 300 records per second each, and two readers.
    #[must_use]
    pub fn new(topic: &str, partition_count: i32) -> Self {
        Self {
            topic: topic.to_owned(),
            label: topic.to_owned(),
            partition_count,
            producer_count: 3,
            rate: 300,
            value_bytes: 100,
            reader_count: 2,
            has_racks: false,
            is_read_committed: false,
            delivery_timeout: Duration::from_secs(60),
            fetch_wait: Duration::from_millis(200),
            watch_interval: Duration::from_millis(100),
        }
    }

    /// The name of a partition in the history.
    #[must_use]
    pub fn tp(&self, partition: i32) -> HistoryPartition {
        format!("{}-{partition}", self.label).into()
    }

    /// The names of all partitions in the history, in order.
    #[must_use]
    pub fn tps(&self) -> Vec<HistoryPartition> {
        (0..self.partition_count)
            .map(|index| self.tp(index))
            .collect()
    }

    /// A partition by its name in the cluster.
    #[must_use]
    pub fn partition(&self, index: i32) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), index)
    }
}
