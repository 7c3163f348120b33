//! How groups, transactional producers and the schema registry continue after a restore.

use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use protocol::records::{BatchBuilder, Compression};
use serde_json::json;
use tiering::restore_queries::WRITE_RESTORE_POINTS_SUBJECT;
use types::{
    Clock as _, OFFSETS_TOPIC, ProducerEpoch, ProducerId, SCHEMAS_TOPIC, SHARE_STATE_TOPIC,
    SystemClock,
};

use super::{SETTINGS, STOP_UPLOADS, assert_has, new_dir, restore, url};
use crate::http::support::Http;
use crate::job_queue::{DEAD_LETTERS, JobQueue, QUEUE};
use crate::share_delivery::member::{
    ACCEPT, GROUP, Member, append, configure, eventually, initialize,
};
use crate::tiered::{LATEST_TIERED, TIERED, TieredServer};

fn find_coordinator(node: &TieredServer, key_type: i8) {
    let request = FindCoordinatorRequest {
        key_type,
        coordinator_keys: vec!["app".into()],
        ..FindCoordinatorRequest::default()
    };
    eventually(|| (node.client.ask(&request, 6).coordinators[0].error_code == 0).then_some(()));
}

fn commit(node: &TieredServer, topic: &str, committed_offset: i64) {
    find_coordinator(node, 0);
    let request = OffsetCommitRequest {
        group_id: "app".into(),
        topics: vec![OffsetCommitRequestTopic {
            name: topic.into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    eventually(|| {
        (node.client.ask(&request, 8).topics[0].partitions[0].error_code == 0).then_some(())
    });
}

/// The group's offsets, in the order of the topics' names.
fn committed(node: &TieredServer) -> Vec<i64> {
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: "app".into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        }],
        ..OffsetFetchRequest::default()
    };
    let group = eventually(|| {
        node.client
            .ask(&request, 8)
            .groups
            .pop()
            .filter(|group| group.error_code == 0)
    });
    (group.topics.iter())
        .map(|topic| topic.partitions[0].committed_offset)
        .collect()
}

/// A node whose topic `jobs` has three records, of which only the first is in the bucket.
fn partly_uploaded() -> TieredServer {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.configure("jobs", &STOP_UPLOADS);
    assert_eq!(node.client.produce("jobs", &["lost", "lost"]), Ok(1));
    node
}

/// Reuses the lost offsets, and moves the new records to the bucket.
fn refill(node: &TieredServer) {
    node.configure("jobs", &[("remote.log.copy.disable", "false"), TIERED[1]]);
    node.fill("jobs", &["b", "c", "d"]);
}

#[test]
fn a_consumer_group_skips_no_new_record_even_after_a_second_restore() {
    let node = partly_uploaded();
    node.create_topic("local", &[]);
    assert_eq!(node.client.produce("local", &["lost"]), Ok(0));
    commit(&node, "jobs", 3);
    commit(&node, "local", 1);
    node.await_bucket(&[OFFSETS_TOPIC]);

    let (node, _) = node.lose_and_restore(&[]);
    refill(&node);
    assert_eq!(node.client.produce("local", &["x", "y"]), Ok(0));
    assert_eq!(committed(&node), [1, 0]);

    let generation = node.await_bucket(&[]);
    let (node, _) = node.lose_and_restore(&["--generation", &generation]);
    assert_eq!(node.restored_values("jobs"), ["a", "b", "c", "d"]);
    assert_eq!(committed(&node), [1, 0]);
    commit(&node, "jobs", 3);
    assert_eq!(committed(&node), [3, 0]);
}

#[test]
fn a_share_group_skips_no_new_record_after_a_restore() {
    let node = partly_uploaded();
    configure(
        &node.client,
        GROUP,
        "g",
        &[("share.auto.offset.reset", "earliest")],
    );
    initialize(&[node.server.port()]);
    let mut member = Member::connect(node.server.port(), "before");
    eventually(|| member.take(9).pop().filter(|(_, last, _)| *last == 2));
    member.acknowledge(0, 2, ACCEPT);
    node.await_bucket(&[OFFSETS_TOPIC, SHARE_STATE_TOPIC]);

    let (node, _) = node.lose_and_restore(&[]);
    refill(&node);
    assert_eq!(
        Member::connect(node.server.port(), "after").take(9),
        [(1, 3, 1)]
    );
}

#[test]
fn a_queue_delivers_only_its_open_jobs_after_a_restore_from_the_bucket() {
    let node = TieredServer::start(&SETTINGS);
    JobQueue::at(node.server.port()).create().begin();
    let node = node.restart(&SETTINGS);
    JobQueue::at(node.server.port()).proceed();
    node.configure(QUEUE, &TIERED);
    node.configure(DEAD_LETTERS, &TIERED);
    node.await_bucket(&[QUEUE, DEAD_LETTERS, OFFSETS_TOPIC, SHARE_STATE_TOPIC]);

    let (node, _) = node.lose_and_restore(&[]);
    assert_eq!(node.restored_values(DEAD_LETTERS), ["3", "6"]);
    JobQueue::at(node.server.port()).assert_delivers(QUEUE, &[4, 7], &[7]);
}

#[test]
fn a_restore_tells_to_rewind_groups_to_the_time_up_to_which_all_topics_are_complete() {
    let node = TieredServer::start(&SETTINGS);
    let kept = [TIERED[0], ("retention.ms", "-1")];
    node.create_topic("jobs", &kept);
    node.create_topic("output", &kept);
    node.create_topic("local", &[]);
    node.append_at(&[1_700_000_000_000]);
    commit(&node, "jobs", 0);
    node.await_bucket(&["jobs", OFFSETS_TOPIC]);
    let report = |bucket: &_| restore(&new_dir(), bucket, &[&url(bucket)]).expect("restored");
    // The broker's restore points show that the idle topic and the empty one lack nothing.
    eventually(|| {
        node.ask(WRITE_RESTORE_POINTS_SUBJECT).ok()?;
        (report(&node.bucket).contains("No restored offset commit is newer")).then_some(())
    });

    node.configure("output", &STOP_UPLOADS);
    assert_eq!(node.client.produce("output", &["lost"]), Ok(0));
    commit(&node, "jobs", 1);
    node.await_bucket(&[OFFSETS_TOPIC]);
    node.ask(WRITE_RESTORE_POINTS_SUBJECT).expect("written");
    let points = node.objects("restore-points").remove(0);
    node.server.kill();
    let text = report(&node.bucket);
    assert_has(&text, "unless they are rewound: app Next steps");
    assert!(
        !text.contains("@1970-") && !text.contains("@2023-"),
        "{text}"
    );

    // Only the record's timestamp is left, less `transaction.max.timeout.ms`.
    std::fs::write(points, "damaged").expect("written");
    let text = report(&node.bucket);
    assert_has(
        &text,
        "proves nothing for output-0) 2023-11-14T22:13:20Z 2023-11-14T21:58:20Z jobs",
    );
    assert_has(&text, "kcli group rewind --all --to @1970-01-01T00:00:00Z");
}

/// Appends a record to `jobs` in a new transaction, and returns the request that commits it.
pub(super) fn begin(node: &TieredServer, value: &str) -> EndTxnRequest {
    find_coordinator(node, 1);
    let request = InitProducerIdRequest {
        transactional_id: Some("app".into()),
        transaction_timeout_ms: 600_000,
        ..InitProducerIdRequest::default()
    };
    let producer = eventually(|| {
        Some(node.client.ask(&request, 4)).filter(|response| response.error_code == 0)
    });
    let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
    let mut batch = BatchBuilder::new(Compression::None);
    (batch.set_producer(ProducerId(producer_id), ProducerEpoch(producer_epoch), 0))
        .set_transactional(true)
        .append(
            SystemClock::new().wall_ms(),
            Some(value.as_bytes()),
            Some(value.as_bytes()),
            &[],
        )
        .expect("it fits");
    assert_eq!(append(&node.client, batch, Some("app".into())), 0);
    EndTxnRequest {
        transactional_id: "app".into(),
        producer_id,
        producer_epoch,
        committed: true,
    }
}

#[test]
fn a_cut_transaction_is_reported_and_ended_and_its_transactional_id_works_again() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED[..1]);
    let end = begin(&node, "before");
    let second_segment = node.dir.path().join(format!("data/jobs-0/{:020}.log", 1));
    eventually(|| second_segment.is_file().then_some(()));
    // The marker stays in the active segment.
    let node = node.restart(&[&SETTINGS[..], &["raudal.remote.roll.ms=3600000"]].concat());
    eventually(|| (node.client.ask(&end, 5).error_code == 0).then_some(()));
    node.await_offset("jobs", LATEST_TIERED, 0);
    node.await_bucket(&[]);

    let (node, report) = node.lose_and_restore(&[]);
    assert_has(
        &report,
        &format!("jobs-0: producer {}, from offset 0", end.producer_id),
    );
    assert_eq!(node.restored_values("jobs"), ["before"]);
    assert_eq!(node.client.ask(&begin(&node, "after"), 5).error_code, 0);
    assert_eq!(node.consume("jobs", 0), ["before", "after"]);
}

#[test]
fn restored_schemas_keep_their_ids_and_new_ones_avoid_those_that_may_be_lost() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let register = |node: &TieredServer, name: &str| {
        let http = Http::named(&node.server, "schema_registry");
        let path = format!("/subjects/{name}/versions");
        let body = json!({ "schema": json!(name).to_string() });
        eventually(|| {
            runtime
                .block_on(http.send("POST", &path, Some(body.clone())))
                .json()["id"]
                .as_i64()
        })
    };
    let node = TieredServer::start(&SETTINGS);
    assert_eq!(register(&node, "int"), 1);
    node.await_bucket(&[SCHEMAS_TOPIC]);

    let (node, _) = node.lose_and_restore(&[]);
    assert_eq!(register(&node, "long"), 10_002);
    assert_eq!(register(&node, "int"), 1);
    node.server.kill();
    let node = TieredServer::start_restored(node.dir, node.bucket, &[]);
    assert_eq!(register(&node, "string"), 10_003);
}
