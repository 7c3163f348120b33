//! The flows of a mirror that runs inside this node (`raudal.mirror.*`).

use super::{MetricFamily, MetricType};

families! {
    ACTIVE Gauge "raudal_mirror_active" ["flow"] "1 on the node that runs the flow, 0 on a node that is on standby or cannot start it.";
    LAG Gauge "raudal_mirror_lag_records" ["flow"] "Number of offsets in the source cluster that have not been mirrored yet, measured every 5 seconds. Only the active node exports it, and only while all source partitions respond.";
    RECORDS Counter "raudal_mirror_records_total" ["flow"] "Number of records that this node has mirrored and the target cluster has acknowledged.";
    STALLED Gauge "raudal_mirror_stalled_partitions" ["flow"] "Number of partitions whose mirroring has been failing for 10 seconds or more.";
    PROBLEMS Gauge "raudal_mirror_problems" ["flow"] "Number of other mirror tasks that have been failing for 10 seconds or more, such as connecting, creating topics, or syncing configs, ACLs, checkpoints or schemas.";
}
