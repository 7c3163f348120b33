//! The flows of a mirror that runs inside this node (`raudal.mirror.*`).

use super::{Family, Kind};

families! {
    ACTIVE Gauge "raudal_mirror_active" ["flow"] "1 on the node that runs the flow, 0 on a node that is on standby or cannot start it.";
    LAG Gauge "raudal_mirror_lag_records" ["flow"] "Offsets of the source that are not copied yet, measured every 5 seconds. Only the active node exports it, and only while all source partitions respond.";
    RECORDS Counter "raudal_mirror_records_total" ["flow"] "Records that this node has copied and the target has acknowledged.";
    STALLED Gauge "raudal_mirror_stalled_partitions" ["flow"] "Partitions whose copying has been failing for 10 seconds or more.";
    PROBLEMS Gauge "raudal_mirror_problems" ["flow"] "Other tasks that have been failing for 10 seconds or more, such as connecting, creating topics, or syncing configs, ACLs, checkpoints or schemas.";
}
