//! Fetches across the local start offset.

use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::records::{BatchBuilder, Compression};
use tiering::RemoteManifest;
use types::{ErrorCode, ProducerEpoch, ProducerId};

use super::{EARLIEST_LOCAL, TIERED, TieredServer, fetch_request, files_below, now_ms};
use crate::share_delivery::member::{append, configure, eventually};

const LONG_WAIT: &str = "remote.fetch.max.wait.ms=600000";
const BROKER: i8 = 4;

fn record_bytes(node: &TieredServer, positions: &[(&str, i64)], min_bytes: i32) -> Vec<usize> {
    let mut request = fetch_request(positions);
    (request.min_bytes, request.max_wait_ms) = (min_bytes, 600_000);
    let topics = node.client.ask(&request, 12).responses.into_iter();
    let sizes = topics.flat_map(|topic| topic.partitions).map(|partition| {
        assert_eq!(partition.error_code, 0);
        partition.records.expect("records").len()
    });
    sizes.collect()
}

#[test]
fn fetch_reads_more_than_the_cache_holds_and_continues_on_the_disk_after_a_restart() {
    let small_cache = ["raudal.remote.cache.bytes=8388608"];
    let node = TieredServer::start(&small_cache);
    node.create_topic("jobs", &[("max.message.bytes", "20000000")]);
    let mut values: Vec<_> = (10..40)
        .map(|index| index.to_string().repeat(150_000))
        .collect();
    values.push("larger than the cache".repeat(450_000));
    for value in &values {
        node.client.produce("jobs", &[value]).expect("appended");
    }
    node.configure("jobs", &TIERED);
    node.await_offset("jobs", EARLIEST_LOCAL, 31);
    node.await_trimmed(31);
    node.keep_on_disk("jobs");
    let response = node.client.append("jobs", &["local"]);
    values.push("local".to_owned());
    assert_eq!(
        response.responses[0].partition_responses[0].log_start_offset,
        0
    );
    assert_eq!(node.fetch("jobs", 31).log_start_offset, 0);
    assert!(node.consume("jobs", 0) == values);

    let node = node.restart(&small_cache);
    node.await_offset("jobs", EARLIEST_LOCAL, 31);
    assert!(node.consume("jobs", 17) == values[17..]);
}

#[test]
fn one_fetch_returns_records_of_all_its_remote_partitions() {
    let node = TieredServer::start(&[
        LONG_WAIT,
        "remote.log.reader.threads=1",
        "remote.log.reader.max.pending.tasks=1",
    ]);
    let topics = ["a", "b", "c", "d"];
    for topic in topics {
        node.create_topic(topic, &TIERED);
        node.fill(topic, &[&"x".repeat(1000)]);
    }
    let sizes = record_bytes(&node, &topics.map(|topic| (topic, 0)), 4000);
    assert!(sizes.iter().all(|size| *size > 1000), "{sizes:?}");
}

#[test]
fn read_committed_learns_of_an_abort_whose_marker_is_in_a_later_segment() {
    let node = TieredServer::start(&[LONG_WAIT]);
    node.create_topic("jobs", &[("segment.bytes", "1048576")]);
    let find = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: vec!["x".into()],
        ..FindCoordinatorRequest::default()
    };
    let init = InitProducerIdRequest {
        transactional_id: Some("x".into()),
        transaction_timeout_ms: 600_000,
        ..InitProducerIdRequest::default()
    };
    let producer = eventually(|| {
        node.client.ask(&find, 4);
        Some(node.client.ask(&init, 5)).filter(|response| response.error_code == 0)
    });
    let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
    for sequence in 0..2 {
        let mut batch = BatchBuilder::new(Compression::None);
        batch
            .set_producer(
                ProducerId(producer_id),
                ProducerEpoch(producer_epoch),
                sequence,
            )
            .set_transactional(true)
            .append(now_ms(), None, Some(&vec![0; 600_000]), &[])
            .expect("appended");
        assert_eq!(append(&node.client, batch, Some("x".into())), 0);
    }
    let abort = EndTxnRequest {
        transactional_id: "x".into(),
        producer_id,
        producer_epoch,
        committed: false,
    };
    assert_eq!(node.client.ask(&abort, 5).error_code, 0);
    node.await_offset("jobs", -1, 3);
    node.configure("jobs", &TIERED);
    node.await_offset("jobs", EARLIEST_LOCAL, 3);
    node.fill("jobs", &["after"]);
    let aborted = |offset| -> Vec<_> {
        let listed = node
            .fetch("jobs", offset)
            .aborted_transactions
            .expect("a list");
        listed
            .iter()
            .map(|one| (one.producer_id, one.first_offset))
            .collect()
    };
    assert_eq!(aborted(0), [(producer_id, 0)]);
    assert_eq!(aborted(1), [(producer_id, 0)]);
    assert_eq!(aborted(3), []);
    let mut member = super::share_groups::join(
        &node,
        &[("share.isolation.level", "read_committed")],
        "earliest",
    );
    assert_eq!(member.take(10), [(3, 3, 1)]);
}

#[test]
fn a_missing_or_corrupt_object_is_a_storage_error_until_it_is_repaired() {
    let node = TieredServer::start(&["remote.fetch.max.wait.ms=50"]);
    node.create_topic("jobs", &TIERED);
    let values = ["a", "b", "c", "d"];
    values.iter().for_each(|value| node.fill("jobs", &[value]));
    let (logs, indexes) = (node.objects("log"), node.objects("aux"));
    let intact = [&logs[0], &logs[1], &indexes[2]].map(|path| (path, std::fs::read(path).unwrap()));
    let mut flipped = intact[1].1.clone();
    flipped[65] ^= 1;
    std::fs::remove_file(&logs[0]).unwrap();
    std::fs::write(&logs[1], flipped).unwrap();
    std::fs::copy(&indexes[0], &indexes[2]).unwrap();
    for offset in 0..3 {
        let code = eventually(|| {
            let partition = node.fetch("jobs", offset);
            assert!(partition.records?.is_empty());
            Some(partition.error_code).filter(|code| *code != 0)
        });
        assert_eq!(code, ErrorCode::KafkaStorageError.to_wire());
    }
    let old = node.client.ask(&fetch_request(&[("jobs", 0)]), 5);
    assert_eq!(
        old.responses[0].partitions[0].error_code,
        ErrorCode::NotLeaderOrFollower.to_wire()
    );
    assert_eq!(
        node.list_offset("jobs", 0).error_code,
        ErrorCode::KafkaStorageError.to_wire()
    );
    assert_eq!(node.consume("jobs", 3), ["d"]);
    for (offset, (path, bytes)) in (0..).zip(intact) {
        std::fs::write(path, bytes).unwrap();
        eventually(|| (node.fetch("jobs", offset).error_code == 0).then_some(()));
    }
    assert_eq!(node.consume("jobs", 0), values);
}

#[test]
fn a_download_that_is_held_up_delays_no_local_partition_and_ends_in_an_empty_response() {
    let rate = "remote.log.manager.fetch.max.bytes.per.second";
    let node = TieredServer::start(&[
        LONG_WAIT,
        &format!("{rate}=1"),
        "remote.list.offsets.request.timeout.ms=50",
    ]);
    node.create_topic("local", &[]);
    node.client.produce("local", &["x"]).expect("appended");
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.fill("jobs", &["b"]);
    // This download uses up the rate for minutes.
    assert_eq!(node.consume("jobs", 1), ["b"]);

    let sizes = record_bytes(&node, &[("jobs", 0), ("local", 0)], 1);
    assert!(matches!(sizes[..], [0, (1..)]), "{sizes:?}");
    assert_eq!(
        node.list_offset("jobs", 0).error_code,
        ErrorCode::RequestTimedOut.to_wire()
    );
    configure(
        &node.client,
        BROKER,
        "",
        &[("remote.fetch.max.wait.ms", "20")],
    );
    // The broker has applied the setting once it knows a later topic.
    node.create_topic("later", &[]);
    assert_eq!(record_bytes(&node, &[("jobs", 0)], 1), [0]);
    let mut one_shot = fetch_request(&[("jobs", 0)]);
    one_shot.max_wait_ms = 0;
    let partition = &node.client.ask(&one_shot, 12).responses[0].partitions[0];
    assert_eq!(partition.error_code, ErrorCode::KafkaStorageError.to_wire());
    configure(&node.client, BROKER, "", &[(rate, "1000000")]);
    assert_eq!(node.consume("jobs", 0), ["a", "b"]);
}

#[test]
fn consumers_and_share_groups_pass_empty_remote_segments() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &TIERED);
    ["a", "b", "c"]
        .iter()
        .for_each(|value| node.fill("jobs", &[value]));
    node.keep_on_disk("jobs");
    node.client.produce("jobs", &["d"]).expect("appended");
    for path in files_below(node.bucket.path()) {
        if let Ok(mut manifest) =
            RemoteManifest::decode(&std::fs::read(&path).unwrap_or_default(), &[])
        {
            manifest
                .segments
                .iter_mut()
                .step_by(2)
                .for_each(|segment| segment.bytes = 0);
            std::fs::write(path, &manifest.encode()[0].1).unwrap();
        }
    }
    assert_eq!(node.consume("jobs", 0), ["b", "d"]);
    let mut member = super::share_groups::join(&node, &[], "earliest");
    let mut acquired = member.take(10);
    if acquired.len() == 1 {
        acquired.extend(member.take(10));
    }
    assert_eq!(acquired, [(1, 1, 1), (3, 3, 1)]);
}

#[test]
fn nothing_is_uploaded_to_a_directory_that_is_not_mounted() {
    let node = TieredServer::start(&[]);
    node.create_topic("old", &TIERED);
    node.fill("old", &["a"]);
    node.server.kill();
    let empty = tempfile::TempDir::new().expect("a folder");
    let node = TieredServer::start_in(node.dir, empty, &[]);
    node.create_topic("new", &TIERED);
    assert_eq!(node.client.produce("new", &["b"]), Ok(0));
    node.await_lockout("mount");
    assert!(node.objects("log").is_empty() && node.objects("backup").is_empty());
}
