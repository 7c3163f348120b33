//! Counters of records and bytes, per partition, per topic and for the whole broker. Kafka: `BrokerTopicMetrics`.

use std::sync::Arc;

use metrics::names::traffic as names;
use metrics::{Counter, LabelSet, MetricFamily, MetricsPage};

/// The counters that the partitions of one topic share on this broker. They take no lock.
#[derive(Debug, Default)]
pub(crate) struct BrokerTopicMetrics {
    topic: TrafficCounters,
    broker: Arc<BrokerTraffic>,
}

/// The traffic of all topics, deleted ones included.
#[derive(Debug, Default)]
pub(crate) struct BrokerTraffic {
    pub(crate) clients: TrafficCounters,
    replication_bytes_in: Counter,
    replication_bytes_out: Counter,
}

#[derive(Debug, Default)]
pub(crate) struct TrafficCounters {
    pub(crate) records_in: Counter,
    pub(crate) bytes_in: Counter,
    pub(crate) bytes_out: Counter,
    bytes_rejected: Counter,
    produces: Counter,
    fetches: Counter,
    failed_produces: Counter,
    failed_fetches: Counter,
}

/// The bytes that one replica has received and served, for the balancer's load reports.
#[derive(Debug, Default)]
pub(crate) struct PartitionTraffic {
    /// What the replica has appended, as the leader or as a follower.
    pub(super) bytes_in: Counter,
    /// What consumers and share consumers have read from this replica.
    pub(super) bytes_out: Counter,
}

type Field = fn(&TrafficCounters) -> &Counter;

const FAMILIES: [(&MetricFamily, Field); 8] = [
    (&names::RECORDS_IN, |it| &it.records_in),
    (&names::BYTES_IN, |it| &it.bytes_in),
    (&names::BYTES_OUT, |it| &it.bytes_out),
    (&names::BYTES_REJECTED, |it| &it.bytes_rejected),
    (&names::PRODUCES, |it| &it.produces),
    (&names::FETCHES, |it| &it.fetches),
    (&names::FAILED_PRODUCES, |it| &it.failed_produces),
    (&names::FAILED_FETCHES, |it| &it.failed_fetches),
];

impl BrokerTopicMetrics {
    pub(crate) fn new(broker: Arc<BrokerTraffic>) -> Self {
        let topic = TrafficCounters::default();
        Self { topic, broker }
    }

    /// A producer has sent records for a partition.
    pub(crate) fn on_produce(&self) {
        self.add(|it| &it.produces, 1);
    }

    /// Counts a rejected batch. `too_large_bytes` is its size if it was rejected as too large, and otherwise 0.
    pub(crate) fn on_failed_produce(&self, too_large_bytes: usize) {
        self.add(|it| &it.failed_produces, 1);
        self.add(|it| &it.bytes_rejected, too_large_bytes);
    }

    /// Counts a batch that the leader has appended and that was no duplicate.
    pub(crate) fn on_appended(&self, record_count: i32, bytes: usize) {
        let record_count = usize::try_from(record_count).unwrap_or(0);
        self.add(|it| &it.records_in, record_count);
        self.add(|it| &it.bytes_in, bytes);
    }

    /// Counts one partition of a response to a consumer.
    pub(crate) fn on_fetched(&self, bytes: usize) {
        self.add(|it| &it.fetches, 1);
        self.add(|it| &it.bytes_out, bytes);
    }

    pub(crate) fn on_failed_fetch(&self) {
        self.add(|it| &it.fetches, 1);
        self.add(|it| &it.failed_fetches, 1);
    }

    pub(crate) fn on_appended_as_follower(&self, bytes: usize) {
        self.broker.replication_bytes_in.add_len(bytes);
    }

    pub(crate) fn on_sent_to_follower(&self, bytes: usize) {
        self.broker.replication_bytes_out.add_len(bytes);
    }

    #[inline]
    fn add(&self, field: impl Fn(&TrafficCounters) -> &Counter, count: usize) {
        if count > 0 {
            field(&self.topic).add_len(count);
            field(&self.broker.clients).add_len(count);
        }
    }
}

impl BrokerTraffic {
    /// All bytes that were appended here. While it stands still, no log has grown.
    pub(crate) fn appended_bytes(&self) -> u64 {
        self.clients.bytes_in.get() + self.replication_bytes_in.get()
    }

    /// Writes the sums, and these topics.
    pub(crate) fn write(
        &self,
        page: &mut MetricsPage<'_>,
        topics: &[(LabelSet, &BrokerTopicMetrics)],
    ) {
        for (family, field) in FAMILIES {
            let mut samples = page.family(family);
            samples.add(&[], field(&self.clients).get());
            for (labels, traffic) in topics {
                samples.add_with(labels, field(&traffic.topic).get());
            }
        }
        page.one(
            &names::REPLICATION_BYTES_IN,
            self.replication_bytes_in.get(),
        );
        page.one(
            &names::REPLICATION_BYTES_OUT,
            self.replication_bytes_out.get(),
        );
    }
}
