//! The delivery of records to share groups. The leaders of the partitions export these, except for the lag.

use super::{MetricFamily, MetricType};

families! {
    SESSIONS Gauge "raudal_share_sessions" [] "Number of share sessions on this broker.";
    PARTITIONS Gauge "raudal_share_partitions" [] "Number of share partitions that this broker has in memory.";
    ACQUIRED Counter "raudal_share_acquired_records_total" [] "Records that were delivered to members of share groups, including redeliveries.";
    ACKNOWLEDGED Counter "raudal_share_acknowledged_records_total" ["type"] "Records that members have acknowledged, by acknowledgement type: `gap`, `accept`, `release`, `reject` or `renew`.";
    EXPIRED Counter "raudal_share_expired_locks_total" [] "Records whose acquisition lock expired.";
    LOST Counter "raudal_share_lost_records_total" [] "Offsets that retention deleted before a share group had finished them.";
    DEAD_LETTERS Counter "raudal_share_dead_letters_total" [] "Records that were written to dead-letter topics.";
    DEAD_LETTER_FAILURES Counter "raudal_share_dead_letter_failures_total" [] "Failed attempts to write to a dead-letter topic. They are retried.";
    BLOCKED Gauge "raudal_sharegroup_blocked_partitions" ["group"] "Partitions on this leader whose dead letters cannot be written. Their delivery stops at `share.partition.max.record.locks`. Exported only while it is above 0.";
    IN_FLIGHT Gauge "raudal_sharegroup_inflight_records" ["group", "topic", "partition"] "Records that were delivered and are not finished. They count towards `share.partition.max.record.locks`.";
    LAG Gauge "raudal_sharegroup_lag" ["group", "topic", "partition"] "Share lag: the offsets below the high watermark that the group has not finished. Exported by the group coordinator, once the group has fetched from the partition.";
}
