//! Single partitions. Their leaders tell of them, so that a sum over all brokers counts each once; every replica tells of its own log.

use super::{MetricFamily, MetricType};

families! {
    LOG_SIZE Gauge "kafka_log_log_size" ["topic", "partition"] "Size of this replica's log, in bytes.";
    LOG_START Gauge "kafka_log_log_logstartoffset" ["topic", "partition"] "Log start offset of this replica.";
    LOG_END Gauge "kafka_log_log_logendoffset" ["topic", "partition"] "Log end offset (LEO) of this replica, which is the offset of the next record.";
    AT_MIN_ISR Gauge "kafka_cluster_partition_atminisr" ["topic", "partition"] "1 if the partition is at min ISR: it has exactly min.insync.replicas in-sync replicas.";
    UNDER_MIN_ISR Gauge "kafka_cluster_partition_underminisr" ["topic", "partition"] "1 if the partition is under min ISR: it has fewer than min.insync.replicas in-sync replicas.";
    UNDER_REPLICATED Gauge "kafka_cluster_partition_underreplicated" ["topic", "partition"] "1 if the partition is under-replicated: it has fewer in-sync replicas than assigned replicas.";
    REPLICAS Gauge "kafka_cluster_partition_replicascount" ["topic", "partition"] "Number of assigned replicas.";
    IN_SYNC Gauge "kafka_cluster_partition_insyncreplicascount" ["topic", "partition"] "Number of in-sync replicas (ISR).";
    UNSTABLE Gauge "kafka_cluster_partition_laststableoffsetlag" ["topic", "partition"] "The high watermark minus the last stable offset (LSO), which the oldest open transaction holds back.";
    CURRENT_OFFSET Gauge "kafka_topic_partition_current_offset" ["topic", "partition"] "High watermark of the partition.";
    OLDEST_OFFSET Gauge "kafka_topic_partition_oldest_offset" ["topic", "partition"] "Earliest offset that can be read from the partition.";
    LEADER Gauge "kafka_topic_partition_leader" ["topic", "partition"] "Broker ID of the partition leader, or -1 if there is none.";
    LEADER_IS_PREFERRED Gauge "kafka_topic_partition_leader_is_preferred" ["topic", "partition"] "1 if the leader is the preferred replica, which is the first assigned replica.";
    EXPORTER_REPLICAS Gauge "kafka_topic_partition_replicas" ["topic", "partition"] "Number of assigned replicas.";
    EXPORTER_IN_SYNC Gauge "kafka_topic_partition_in_sync_replica" ["topic", "partition"] "Number of in-sync replicas (ISR).";
    EXPORTER_UNDER_REPLICATED Gauge "kafka_topic_partition_under_replicated_partition" ["topic", "partition"] "1 if the partition is under-replicated: it has fewer in-sync replicas than assigned replicas.";
}
