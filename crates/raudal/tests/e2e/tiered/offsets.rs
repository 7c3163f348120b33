//! `ListOffsets`, `OffsetForLeaderEpoch`, and everything that moves the log start offset.

use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use types::ErrorCode;

use super::{EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, TIERED, TieredServer, fetch_request, now_ms};
use crate::share_delivery::member::eventually;

const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// The low watermark, or the error code.
fn delete_records(node: &TieredServer, offset: i64) -> Result<i64, i16> {
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "jobs".into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset,
            }],
        }],
        timeout_ms: 30_000,
    };
    let result = &node.client.ask(&request, 2).topics[0].partitions[0];
    (result.error_code == 0)
        .then_some(result.low_watermark)
        .ok_or(result.error_code)
}

#[track_caller]
fn assert_starts_at(node: &TieredServer, offset: i64, values: &[&str]) {
    assert_eq!(node.list_offset("jobs", EARLIEST).offset, offset);
    assert_eq!(
        node.fetch("jobs", offset - 1).error_code,
        ErrorCode::OffsetOutOfRange.to_wire()
    );
    assert_eq!(node.consume("jobs", offset), values);
}

fn await_segment_count(node: &TieredServer, count: usize) {
    eventually(|| (node.objects("log").len() == count).then_some(()));
}

#[test]
fn list_offsets_searches_the_bucket_and_the_disk_but_not_deleted_records() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &TIERED);
    let named = || {
        [
            EARLIEST,
            EARLIEST_LOCAL,
            LATEST_TIERED,
            EARLIEST_PENDING_UPLOAD,
        ]
        .map(|place| node.list_offset("jobs", place).offset)
    };
    assert_eq!(named(), [0, 0, -1, 0]);
    let base_ms = now_ms() - 60_000;
    let times = [10, 90, 20, 30, 70, 40, 70, 50, 60].map(|ms| base_ms + ms);
    node.append_at(&times[..3]);
    node.await_offset("jobs", EARLIEST_LOCAL, 3);
    node.append_at(&times[3..6]);
    node.await_offset("jobs", EARLIEST_LOCAL, 6);
    node.keep_on_disk("jobs");
    node.append_at(&times[6..]);
    assert_eq!(named(), [0, 6, 5, 6]);
    for start in 0..9 {
        assert_eq!(delete_records(&node, start), Ok(start));
        let records = (0..).zip(times).filter(|(offset, _)| *offset >= start);
        let largest = records
            .clone()
            .map(|(_, time)| time)
            .max()
            .expect("a record");
        let searches = times.into_iter().map(|time| (time, time));
        for (query, least) in searches.chain([(MAX_TIMESTAMP, largest)]) {
            let expected = records.clone().find(|(_, time)| *time >= least);
            let found = node.list_offset("jobs", query);
            assert_eq!(found.error_code, 0);
            assert_eq!(
                (found.offset, found.timestamp),
                expected.unwrap_or((-1, -1)),
                "{query} from {start}"
            );
        }
    }
    assert_eq!(named(), [8, 8, -1, 8]);
}

#[test]
fn epochs_below_the_local_log_end_where_the_manifest_says() {
    let overrides = ["remote.fetch.max.wait.ms=30000"];
    let mut node = TieredServer::start(&overrides);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a", "b"]);
    let leader_epoch = node.list_offset("jobs", -1).leader_epoch;
    node = node.restart(&overrides);
    node.fill("jobs", &["c"]);
    assert_eq!(
        node.list_offset("jobs", EARLIEST).leader_epoch,
        leader_epoch
    );
    assert!(node.list_offset("jobs", LATEST_TIERED).leader_epoch > leader_epoch);
    let request = OffsetForLeaderEpochRequest {
        topics: vec![OffsetForLeaderTopic {
            topic: "jobs".into(),
            partitions: vec![OffsetForLeaderPartition {
                leader_epoch,
                ..OffsetForLeaderPartition::default()
            }],
        }],
        ..OffsetForLeaderEpochRequest::default()
    };
    let epoch_end = |node: &TieredServer| {
        let end = &node.client.ask(&request, 4).topics[0].partitions[0];
        (end.error_code, end.leader_epoch, end.end_offset)
    };
    assert_eq!(epoch_end(&node), (0, leader_epoch, 2));
    let mut fetch = fetch_request(&[("jobs", 2)]);
    fetch.topics[0].partitions[0].last_fetched_epoch = leader_epoch;
    let partition = &node.client.ask(&fetch, 12).responses[0].partitions[0];
    assert_eq!(
        (partition.error_code, partition.diverging_epoch.epoch),
        (0, -1)
    );

    node.await_trimmed(3);
    node.bucket = tempfile::TempDir::new().expect("an empty bucket");
    node = node.restart(&["remote.fetch.max.wait.ms=50"]);
    node.await_offset("jobs", EARLIEST_LOCAL, 3);
    assert_eq!(epoch_end(&node), (0, leader_epoch, 3));
    let code = eventually(|| Some(node.fetch("jobs", 0).error_code).filter(|code| *code != 0));
    assert_eq!(code, ErrorCode::KafkaStorageError.to_wire());
    assert_eq!(delete_records(&node, 1), Ok(1));
}

#[test]
fn delete_records_survives_a_crash_and_empties_the_bucket() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.fill("jobs", &["b", "c"]);
    assert_eq!(node.consume("jobs", 0), ["a", "b", "c"]);
    assert_eq!(
        delete_records(&node, 4),
        Err(ErrorCode::OffsetOutOfRange.to_wire())
    );
    assert_eq!(delete_records(&node, 2), Ok(2));
    assert_starts_at(&node, 2, &["c"]);
    let node = node.restart(&[]);
    node.fill("jobs", &["d"]);
    assert_starts_at(&node, 2, &["c", "d"]);
    assert_eq!(delete_records(&node, 1), Ok(2));
    assert_eq!(delete_records(&node, -1), Ok(4));
    await_segment_count(&node, 0);
    node.fill("jobs", &["e"]);
    assert_starts_at(&node, 4, &["e"]);
}

#[test]
fn retention_by_time_and_by_size_deletes_remote_segments() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &[TIERED[0], TIERED[1], ("retention.ms", "-1")]);
    node.append_at(&[now_ms() - 7_200_000]);
    node.await_offset("jobs", EARLIEST_LOCAL, 1);
    let value = &*"x".repeat(1000);
    (0..3).for_each(|_| node.fill("jobs", &[value]));
    node.configure("jobs", &[("retention.ms", "3600000")]);
    await_segment_count(&node, 3);
    assert_starts_at(&node, 1, &[value; 3]);
    node.configure("jobs", &[("retention.bytes", "1500")]);
    await_segment_count(&node, 2);
    assert_starts_at(&node, 2, &[value; 2]);
}

#[test]
fn without_a_retention_time_remote_segments_age_from_their_write() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &TIERED);
    node.append_at(&[now_ms() - 30 * 86_400_000]);
    node.await_offset("jobs", EARLIEST_LOCAL, 1);
    node.fill("jobs", &["a"]);
    node.fill("jobs", &["b"]);
    assert_eq!(node.list_offset("jobs", EARLIEST).offset, 0);
}

#[test]
fn tiering_can_be_paused_disabled_and_enabled_again() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.keep_on_disk("jobs");
    node.client.produce("jobs", &["b"]).expect("appended");
    // Another topic's upload shows that this one would have been due.
    node.create_topic("other", &TIERED);
    node.fill("other", &["x"]);
    assert_eq!(node.list_offset("jobs", LATEST_TIERED).offset, 0);
    node.configure("jobs", &[("remote.log.copy.disable", "false")]);
    node.await_offset("jobs", LATEST_TIERED, 1);
    // This caches a manifest whose objects are about to be deleted.
    assert_eq!(node.consume("jobs", 0), ["a", "b"]);

    node.configure(
        "jobs",
        &[
            ("remote.storage.enable", "false"),
            ("remote.log.delete.on.disable", "true"),
        ],
    );
    await_segment_count(&node, 1);
    assert_starts_at(&node, 1, &["b"]);
    assert_eq!(node.list_offset("jobs", EARLIEST_PENDING_UPLOAD).offset, -1);
    node.configure("jobs", &TIERED);
    node.fill("jobs", &["c"]);
    assert_starts_at(&node, 1, &["b", "c"]);
}
