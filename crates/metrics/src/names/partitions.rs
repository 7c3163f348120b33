//! Single partitions. Their leaders tell of them, so that a sum over all brokers counts each once; every replica tells of its own log.

use super::{Family, Kind};

families! {
    LOG_SIZE Gauge "kafka_log_log_size" ["topic", "partition"] "Bytes in the log of this replica.";
    LOG_START Gauge "kafka_log_log_logstartoffset" ["topic", "partition"] "First offset in the log of this replica.";
    LOG_END Gauge "kafka_log_log_logendoffset" ["topic", "partition"] "Offset that the next record of this replica gets.";
    AT_MIN_ISR Gauge "kafka_cluster_partition_atminisr" ["topic", "partition"] "1 if exactly min.insync.replicas are in sync.";
    UNDER_MIN_ISR Gauge "kafka_cluster_partition_underminisr" ["topic", "partition"] "1 if fewer than min.insync.replicas are in sync.";
    UNDER_REPLICATED Gauge "kafka_cluster_partition_underreplicated" ["topic", "partition"] "1 if fewer replicas are in sync than assigned.";
    REPLICAS Gauge "kafka_cluster_partition_replicascount" ["topic", "partition"] "Assigned replicas.";
    IN_SYNC Gauge "kafka_cluster_partition_insyncreplicascount" ["topic", "partition"] "Replicas in sync.";
    UNSTABLE Gauge "kafka_cluster_partition_laststableoffsetlag" ["topic", "partition"] "Offsets below the high watermark that lie behind the oldest open transaction.";
    CURRENT_OFFSET Gauge "kafka_topic_partition_current_offset" ["topic", "partition"] "The high watermark.";
    OLDEST_OFFSET Gauge "kafka_topic_partition_oldest_offset" ["topic", "partition"] "First offset that can be read.";
    LEADER Gauge "kafka_topic_partition_leader" ["topic", "partition"] "Id of the leader, -1 if there is none.";
    LEADER_IS_PREFERRED Gauge "kafka_topic_partition_leader_is_preferred" ["topic", "partition"] "1 if the first assigned replica leads.";
    EXPORTER_REPLICAS Gauge "kafka_topic_partition_replicas" ["topic", "partition"] "Assigned replicas.";
    EXPORTER_IN_SYNC Gauge "kafka_topic_partition_in_sync_replica" ["topic", "partition"] "Replicas in sync.";
    EXPORTER_UNDER_REPLICATED Gauge "kafka_topic_partition_under_replicated_partition" ["topic", "partition"] "1 if fewer replicas are in sync than assigned.";
}
