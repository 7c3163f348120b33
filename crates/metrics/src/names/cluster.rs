//! The cluster as `kafka_exporter` tells of it. Only the broker in service with the lowest id does, also for partitions without a leader.

use super::{MetricFamily, MetricType};

families! {
    BROKERS Gauge "kafka_brokers" [] "Number of active brokers.";
    BROKER_INFO Gauge "kafka_broker_info" ["id", "address"] "Always 1, with one series for each active broker.";
    PARTITIONS Gauge "kafka_topic_partitions" ["topic"] "Number of partitions of the topic.";
}
