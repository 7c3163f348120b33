//! Log directories and their disks.

use super::{MetricFamily, MetricType};

families! {
    OFFLINE_COUNT Gauge "kafka_log_logmanager_offlinelogdirectorycount" [] "Number of log directories that are offline after a failure.";
    OFFLINE Gauge "raudal_log_dir_offline" ["dir"] "1 if the log directory is offline after a failure.";
    SIZE Gauge "raudal_log_dir_size_bytes" ["dir"] "Size of the file system that contains the log directory, in bytes.";
    FREE Gauge "raudal_log_dir_free_bytes" ["dir"] "Free space on the file system that contains the log directory, in bytes.";
    USED Gauge "raudal_log_bytes" [] "Total size of the logs of all replicas on this broker, in bytes.";
    STRAY_LOGS Gauge "raudal_stray_logs" [] "Number of stray logs on this broker, including the copies of moves whose other log directory is unavailable.";
    STRAY_BYTES Gauge "raudal_stray_log_bytes" [] "Total size of the stray logs on this broker, in bytes.";
    DELETED_BYTES Gauge "raudal_deleted_log_bytes" [] "Total size of the deleted logs and segments whose files are not removed yet, in bytes.";
    FULL Gauge "raudal_disk_full" [] "1 after a write has failed because a disk is full, until space is available again.";
    FSYNC Histogram "raudal_fsync_duration_seconds" [] "Time taken to flush a file or a directory to disk (fsync).";
    SYNC_LAG Gauge "raudal_sync_lag_seconds" [] "Longest time for which a record has recently stayed unsynced. It is a little over 1 while the disks keep up, and 0 without writes.";
    SCRUB_COMPLETED Gauge "raudal_scrub_completed_timestamp_seconds" [] "Time at which the scrubber last completed a pass over all logs, in seconds since the Unix epoch. It is 0 until the first pass ends.";
    LOGS_FOUND Gauge "raudal_recovery_logs" [] "Number of logs that the broker found at startup.";
    LOGS_OPENED Gauge "raudal_recovery_logs_done" [] "Number of logs found at startup that have been opened and, if necessary, recovered.";
    RECOVERY_TIME Gauge "raudal_recovery_duration_seconds" [] "Time taken to open and recover the logs at startup.";
}
