//! Turns the configuration of a topic and of the broker into the archiver's settings.

use std::time::Duration;

use config::remote::RemoteStorageConfig;
use tiering::{RetentionLimits, TieringPolicy};
use types::{SCHEMAS_TOPIC, SHARE_STATE_TOPIC};

use crate::partition::Partition;

/// Bounds what a failed upload of small segments repeats, and how coarse their retention becomes.
const MERGED_BYTES_MAX: u64 = 128 << 20;
/// Keeps a manifest at about 15 KiB.
const PAGE_SEGMENTS: usize = 256;
/// A copy is replaced at least this often while compaction removes records from it.
const ERASURE_MS_MAX: i64 = 24 * 60 * 60 * 1000;

pub(super) fn of_partition(
    partition: &Partition,
    config: &RemoteStorageConfig,
    retention_check: Duration,
) -> TieringPolicy {
    let settings = partition.settings();
    let (topic, remote) = (&settings.config, &settings.config.remote);
    let mut roll = config.roll;
    if [SCHEMAS_TOPIC, SHARE_STATE_TOPIC].contains(&&*partition.topic_partition().topic) {
        // Restored records cannot be read without their schemas. The share coordinator deletes old records minutes after
        // it has written the snapshots that replace them.
        roll = roll.min(config.backup_interval);
    }
    let retention = if topic.cleanup_delete && topic.mirror_source.is_none() {
        limits(topic.retention_ms, topic.retention_bytes)
    } else {
        RetentionLimits::default()
    };
    let copy_lag = if remote.storage_enable {
        limits(remote.copy_lag_ms, remote.copy_lag_bytes)
    } else {
        RetentionLimits::ZERO
    };
    TieringPolicy {
        mode: settings.tiering_mode,
        uploads: settings.tiering_mode.is_some() && !remote.copy_disable,
        retention,
        local_retention: limits(remote.local_retention_ms, remote.local_retention_bytes),
        copy_lag,
        roll_ms: millis(roll),
        erasure_ms: topic.max_compaction_lag_ms.clamp(1, ERASURE_MS_MAX),
        retention_check_ms: millis(retention_check),
        delete_delay_ms: millis(config.delete_delay),
        backoff_ms: millis(config.retry_backoff),
        backoff_ms_max: millis(config.retry_backoff_max),
        merged_bytes_max: retention
            .bytes
            .map_or(MERGED_BYTES_MAX, |bytes| MERGED_BYTES_MAX.min(bytes / 10)),
        page_segments: PAGE_SEGMENTS,
    }
}

fn limits(ms: Option<i64>, bytes: Option<i64>) -> RetentionLimits {
    RetentionLimits {
        ms,
        bytes: bytes.map(i64::unsigned_abs),
    }
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{TestBroker, server_config};

    #[tokio::test]
    async fn a_mirror_topic_has_only_local_retention() {
        let server = server_config(&[("raudal.remote.url", "file:///bucket")]);
        let remote = server.remote.expect("a bucket");
        let broker = TestBroker::start().await;
        let id = broker.create_replicated("t", &[1]).await;
        let partition = broker.state.core.partitions.get(id, 0).expect("there");
        let policy = || of_partition(&partition, &remote, Duration::ZERO);
        broker
            .set_topic_config("t", "local.retention.ms", "5")
            .await;
        assert!(policy().retention.ms.is_some());
        broker
            .set_topic_config("t", config::MIRROR_SOURCE_CONFIG, "c/t")
            .await;
        assert_eq!(policy().retention, RetentionLimits::default());
        assert_eq!(policy().local_retention.ms, Some(5));
    }
}
