//! Retention with a wrong clock, and on a full disk.

use std::path::Path;
use std::time::Duration;

use storage::disk::Disk as _;

use super::*;
use crate::background::housekeeping::keep_directory;
use crate::lifecycle::heartbeat::BrokerLifecycleState;

/// Longer than every default retention.
pub(super) const MONTH_MS: i64 = 30 * 24 * 3_600_000;
const MONTH: Duration = Duration::from_millis(MONTH_MS.unsigned_abs());

/// A broker whose topic "t" has one record of an idempotent producer.
async fn broker_with_record() -> (TestBroker, Client) {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    let client = broker.client().await;
    let produced = client.produce("t", sequenced(7, 0, 0, &["a"])).await;
    assert_code(produced.error_code, ErrorCode::None);
    (broker, client)
}

/// Runs a round of housekeeping, and returns the log start offset of "t" if that topic exists.
async fn housekeep(broker: &TestBroker) -> Option<i64> {
    let state = Arc::clone(&broker.state);
    let round = move || keep_directory(&state, &BrokerLifecycleState::new(), 0);
    let result = tokio::task::spawn_blocking(round).await.expect("no panic");
    result.expect("the disk works");
    let partition = broker.state.core.partitions.get_by_name("t", 0)?;
    Some(partition.log().lock().log_start_offset())
}

fn start_heartbeats(broker: &TestBroker) {
    broker.state.core.cluster_clock.on_heartbeats_started();
}

fn report_full_disk(broker: &TestBroker) {
    let error = storage::Error::Io {
        path: PathBuf::from("/data"),
        source: Arc::new(std::io::ErrorKind::StorageFull.into()),
    };
    broker.state.disk_space.on_failed_write(&error);
}

fn has_deleted_entries(broker: &TestBroker, folder: &str) -> bool {
    let entries = broker.disk.list(Path::new(folder)).expect("listed");
    let mut names = entries.iter().map(|entry| &entry.name);
    names.any(|name| name.contains("delete"))
}

#[tokio::test]
async fn a_clock_that_jumps_ahead_expires_neither_records_nor_producers() {
    let (broker, client) = broker_with_record().await;
    broker.state.core.cluster_clock.on_heartbeat(Some(START_MS));
    broker.clock.set_wall_ms(START_MS + MONTH_MS);
    broker.state.core.cluster_clock.on_heartbeat(None);
    assert_eq!(housekeep(&broker).await, Some(0));
    let retried = client.produce("t", sequenced(7, 0, 0, &["a"])).await;
    assert_eq!((retried.error_code, retried.base_offset), (0, 0));
    broker.clock.suspend(MONTH);
    assert_eq!(housekeep(&broker).await, Some(1));
}

#[tokio::test]
async fn after_a_start_records_expire_only_if_the_cluster_confirms_the_time() {
    for (cluster_time_ms, start_offset) in [(START_MS, 0), (START_MS + MONTH_MS, 1)] {
        let (broker, _client) = broker_with_record().await;
        broker.clock.set_wall_ms(START_MS + MONTH_MS);
        start_heartbeats(&broker);
        assert_eq!(housekeep(&broker).await, Some(0));
        let clock = &broker.state.core.cluster_clock;
        clock.on_heartbeat(Some(cluster_time_ms));
        broker.clock.advance(Duration::from_mins(5));
        assert_eq!(housekeep(&broker).await, Some(start_offset));
    }
}

#[tokio::test]
async fn without_a_cluster_time_no_record_expires() {
    let (broker, _client) = broker_with_record().await;
    broker.clock.advance(MONTH);
    start_heartbeats(&broker);
    assert!(!broker.state.core.cluster_clock.is_overdue());
    broker.clock.advance(MONTH);
    assert!(broker.state.core.cluster_clock.is_overdue());
    assert_eq!(housekeep(&broker).await, Some(0));
}

#[tokio::test]
async fn a_full_disk_skips_the_retention_interval_and_the_deletion_delay() {
    let (broker, _client) = broker_with_record().await;
    broker.set_topic_config("t", "retention.ms", "1000").await;
    broker.clock.advance(Duration::from_secs(2));
    assert_eq!(housekeep(&broker).await, Some(0));
    report_full_disk(&broker);
    assert_eq!(housekeep(&broker).await, Some(1));
    assert!(!has_deleted_entries(&broker, "/data/t-0"));
}

#[tokio::test]
async fn low_space_skips_the_retention_interval_although_no_write_has_failed() {
    let (broker, _client) = broker_with_record().await;
    broker.set_topic_config("t", "retention.ms", "1000").await;
    broker.clock.advance(Duration::from_secs(2));
    broker.disk.set_capacity(Some(1_000_000));
    assert_eq!(housekeep(&broker).await, Some(0));
    broker.disk.leave_free(40_000);
    assert_eq!(housekeep(&broker).await, Some(1));
}

#[tokio::test]
async fn a_full_disk_removes_a_deleted_topic_at_once() {
    let (broker, _client) = broker_with_record().await;
    let removed = v1::RemoveTopic {
        topic_id: topic_id("t").0.as_bytes().to_vec().into(),
    };
    broker.apply(vec![removed.into()]).await;
    housekeep(&broker).await;
    assert!(has_deleted_entries(&broker, "/data"));
    report_full_disk(&broker);
    housekeep(&broker).await;
    assert!(!has_deleted_entries(&broker, "/data"));
}

#[tokio::test]
async fn what_was_written_while_the_clock_was_behind_survives_its_correction() {
    let (broker, client) = broker_with_record().await;
    broker
        .set_topic_config("t", "message.timestamp.type", "LogAppendTime")
        .await;
    broker.state.core.cluster_clock.on_heartbeat(Some(START_MS));
    broker.clock.set_wall_ms(START_MS - MONTH_MS);
    let produced = client.produce("t", sequenced(7, 0, 1, &["b"])).await;
    assert_eq!(produced.log_append_time_ms, START_MS);
    broker.clock.set_wall_ms(START_MS);
    broker.clock.advance(Duration::from_hours(1));
    assert_eq!(housekeep(&broker).await, Some(0));
    let retried = client.produce("t", sequenced(7, 0, 1, &["b"])).await;
    assert_eq!((retried.error_code, retried.base_offset), (0, 1));
}
