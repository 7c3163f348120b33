//! `AlterReplicaLogDirs`, the balancer's moves and `cordoned.log.dirs`. The tests take the place of the mover threads.

use std::time::Duration;

use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use types::TopicPartition;

use super::*;
use crate::directory_moves::mover::ReplicaMover;
use crate::directory_moves::{ongoing, start_for_balancer};
use crate::observer::load::load;

const A: DirectoryId = DirectoryId(Uuid::from_bytes([9; 16]));
const B: DirectoryId = DirectoryId(Uuid::from_bytes([10; 16]));
const C: DirectoryId = DirectoryId(Uuid::from_bytes([11; 16]));
const LOG_DIRS: (&str, &str) = ("log.dirs", "/a,/b,/c");
const RATE_KEY: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

fn placed(name: &str, directory: DirectoryId) -> Vec<MetadataRecord> {
    let id = topic_id(name);
    let change = v1::PartitionChange {
        topic_id: id.0.as_bytes().to_vec().into(),
        partition_epoch: 1,
        directories: Some(v1::DirectoryList {
            directories: vec![directory.0.as_bytes().to_vec().into()],
        }),
        ..v1::PartitionChange::default()
    };
    vec![
        topic(name, id),
        partition(id, 0, &[1], &[1], 1),
        change.into(),
    ]
}

/// A broker with two records of `t-0` in `/a`.
async fn started() -> (TestBroker, ReplicaMover) {
    let broker = TestBroker::start_with(&[LOG_DIRS]).await;
    broker.apply(placed("t", A)).await;
    broker
        .client()
        .await
        .produce("t", sequenced(7, 0, 0, &["a", "b"]))
        .await;
    let mover = ReplicaMover::new(&broker.state.directory_moves);
    (broker, mover)
}

async fn set(broker: &TestBroker, resource: &str, key: &str, value: &str) {
    let config = v1::Config {
        resource_type: v1::ResourceType::Broker.into(),
        resource_name: resource.to_owned(),
        key: key.to_owned(),
        value: Some(value.to_owned()),
    };
    broker.apply(vec![config.into()]).await;
}

async fn alter(broker: &TestBroker, topic: &str, path: &str) -> ErrorCode {
    let topics = vec![AlterReplicaLogDirTopic {
        name: topic.into(),
        partitions: vec![0],
    }];
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir {
            path: path.into(),
            topics,
        }],
    };
    let response = broker.client().await.call(&request, 2).await;
    ErrorCode::from_wire(response.results[0].partitions[0].error_code).expect("known")
}

async fn described(broker: &TestBroker) -> Vec<String> {
    let response = broker
        .client()
        .await
        .call(&DescribeLogDirsRequest { topics: None }, 5)
        .await;
    let mut lines = Vec::new();
    for dir in response.results {
        lines.extend(dir.is_cordoned.then(|| format!("{} cordoned", dir.log_dir)));
        for topic in dir.topics {
            let log = &topic.partitions[0];
            let future = log.is_future_key.then(|| {
                format!(
                    " future, {} bytes, lag {}",
                    log.partition_size, log.offset_lag
                )
            });
            lines.push(format!(
                "{}/{}{}",
                dir.log_dir,
                topic.name,
                future.unwrap_or_default()
            ));
        }
    }
    lines
}

/// The directories for the controller, and whether they pin.
fn reported(state: &BrokerState) -> Vec<(DirectoryId, bool)> {
    let assignments = state.directory_moves.assignments.take();
    assignments
        .iter()
        .map(|assignment| (assignment.directory, assignment.pins))
        .collect()
}

fn restarted(broker: &TestBroker, log_dirs: &str) -> Arc<BrokerState> {
    let state = BrokerState::new(
        options(
            &[("log.dirs", log_dirs)],
            &broker.disk.copy(),
            &broker.clock,
        ),
        None,
    );
    load(&state, broker.image.lock().clone()).expect("loads");
    state
}

#[tokio::test]
async fn alter_replica_log_dirs_moves_a_leader_within_the_rate_limit_and_pins_it() {
    let (broker, mover) = started().await;
    set(&broker, "1", RATE_KEY, "100").await;
    assert_eq!(alter(&broker, "t", "/b").await, ErrorCode::None);
    for _ in 0..2 {
        mover.step(B);
        mover.step(B);
        broker.clock.advance(Duration::from_secs(1));
    }
    assert_eq!(alter(&broker, "t", "/b").await, ErrorCode::None);
    assert_eq!(
        described(&broker).await,
        ["/a/t", "/b/t future, 20 bytes, lag 2"]
    );
    set(&broker, "1", RATE_KEY, "100000").await;
    mover.step(B);
    assert_eq!(described(&broker).await, ["/b/t"]);
    assert_eq!(reported(&broker.state), [(B, true)]);
    let client = broker.client().await;
    assert_eq!(
        client
            .produce("t", sequenced(7, 0, 0, &["a", "b"]))
            .await
            .base_offset,
        0
    );
    client.produce("t", sequenced(7, 0, 2, &["c"])).await;
    assert_eq!(client.read_all("t").await.len(), 3);
}

#[tokio::test]
async fn an_operator_replaces_or_cancels_any_move_and_the_balancer_none() {
    let (broker, mover) = started().await;
    let key = (topic_id("t"), 0);
    start_for_balancer(&broker.state.directory_moves, key, B, "full");
    assert_eq!(ongoing(&broker.state.directory_moves), [(key, B, 0)]);
    alter(&broker, "t", "/c").await;
    start_for_balancer(&broker.state.directory_moves, key, B, "full");
    assert_eq!(ongoing(&broker.state.directory_moves), [(key, C, 0)]);
    alter(&broker, "t", "/a").await;
    mover.step(C);
    assert_eq!(described(&broker).await, ["/a/t"]);
    assert_eq!(reported(&broker.state), [(A, true)]);
    assert_eq!(ongoing(&restarted(&broker, LOG_DIRS.1).directory_moves), []);
}

#[tokio::test]
async fn the_balancers_move_ignores_the_operators_rate_and_does_not_pin() {
    let (broker, mover) = started().await;
    set(&broker, "", RATE_KEY, "1").await;
    start_for_balancer(&broker.state.directory_moves, (topic_id("t"), 0), B, "full");
    mover.step(B);
    assert_eq!(reported(&broker.state), [(B, false)]);
}

#[tokio::test]
async fn a_move_ends_only_after_the_metadata_name_its_source_and_lets_others_pass() {
    let (broker, mover) = started().await;
    let mut records = placed("u", B);
    let assignment = records.split_off(2);
    broker.apply(records).await;
    alter(&broker, "u", "/c").await;
    alter(&broker, "t", "/c").await;
    for _ in 0..60 {
        mover.step(C);
    }
    assert_eq!(
        ongoing(&broker.state.directory_moves),
        [((topic_id("u"), 0), C, 0)]
    );
    broker.apply(assignment).await;
    mover.step(C);
    assert_eq!(described(&broker).await, ["/c/t", "/c/u"]);
}

#[tokio::test]
async fn a_restart_resumes_an_operators_move_and_never_recreates_a_moved_log_in_its_source() {
    let (broker, mover) = started().await;
    alter(&broker, "t", "/b").await;
    assert_eq!(
        ongoing(&restarted(&broker, LOG_DIRS.1).directory_moves),
        [((topic_id("t"), 0), B, 0)]
    );
    mover.step(B);
    for (log_dirs, expected) in [(LOG_DIRS.1, Some(B)), ("/a", None)] {
        let state = restarted(&broker, log_dirs);
        assert_eq!(
            state
                .core
                .log_dirs
                .directory_of(&TopicPartition::new("t", 0)),
            expected
        );
        assert_eq!(reported(&state), [(B, false)]);
    }
}

#[tokio::test]
async fn a_new_replica_is_created_where_the_metadata_or_an_operator_say() {
    let (broker, _mover) = started().await;
    assert_eq!(
        alter(&broker, "u", "/a").await,
        ErrorCode::UnknownTopicOrPartition
    );
    broker.create_topic("u", 1).await;
    broker.apply(placed("v", A)).await;
    assert_eq!(described(&broker).await, ["/a/t", "/a/u", "/a/v"]);
    assert_eq!(reported(&broker.state), [(A, true)]);
}

#[tokio::test]
async fn alter_replica_log_dirs_returns_kafkas_errors() {
    let broker = TestBroker::start_with(&[LOG_DIRS]).await;
    broker.apply(placed("t", A)).await;
    let remote = topic_id("remote");
    broker
        .apply(vec![
            topic("remote", remote),
            partition(remote, 0, &[2], &[2], 2),
        ])
        .await;
    for (topic, path, code) in [
        ("t", "/a", ErrorCode::None),
        ("t", "/other", ErrorCode::LogDirNotFound),
        ("remote", "/a", ErrorCode::ReplicaNotAvailable),
        (&"x".repeat(214), "/a", ErrorCode::InvalidTopicException),
    ] {
        assert_eq!(alter(&broker, topic, path).await, code, "{topic} {path}");
    }
}

#[tokio::test]
async fn a_cordoned_log_dir_gets_no_replicas_and_the_dynamic_value_replaces_the_files() {
    let broker = TestBroker::start_with(&[LOG_DIRS, ("cordoned.log.dirs", "/a,/b")]).await;
    let id = broker.create_topic("t", 1).await;
    assert_eq!(
        alter(&broker, "t", "/a").await,
        ErrorCode::InvalidReplicaAssignment
    );
    start_for_balancer(&broker.state.directory_moves, (id, 0), B, "full");
    assert_eq!(
        described(&broker).await,
        ["/a cordoned", "/b cordoned", "/c/t"]
    );
    set(&broker, "1", "cordoned.log.dirs", "").await;
    assert_eq!(described(&broker).await, ["/c/t"]);
}
