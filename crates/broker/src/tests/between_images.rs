//! A partition has taken up another leader, and the image that says so is not shown yet: answers name the leader that
//! the partition knows.

use std::sync::mpsc;
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::timeout;
use types::LeaderEpoch;

use super::replicas::elect;
use super::*;

/// The observer, held up between the partitions and the image.
struct HeldUp {
    go_on: mpsc::Sender<()>,
    observer: JoinHandle<()>,
}

impl HeldUp {
    /// The records are acted on up to there. A change to a topic's configuration comes last before the image is shown,
    /// and waits for the log of that topic, which is locked.
    async fn apply(broker: &TestBroker, mut records: Vec<MetadataRecord>) -> Self {
        broker.create_topic("locked", 1).await;
        let config = v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: "locked".to_owned(),
            key: "retention.ms".to_owned(),
            value: Some("1000".to_owned()),
        };
        records.push(config.into());
        Self::apply_with_locked_log(broker, "locked", &records).await
    }

    /// Applies the records while the log of the topic's first partition is locked.
    async fn apply_with_locked_log(
        broker: &TestBroker,
        topic: &str,
        records: &[MetadataRecord],
    ) -> Self {
        let found = broker.state.core.partitions.get_by_name(topic, 0);
        let locked = found.expect("there");
        let (go_on, held) = mpsc::channel();
        let (is_locked, locking) = tokio::sync::oneshot::channel();
        std::thread::spawn(move || {
            let _log = locked.log().lock();
            is_locked.send(()).expect("awaited");
            let _over = held.recv();
        });
        locking.await.expect("locked");
        let (image, delta) = {
            let image = broker.image.lock();
            replay(&image, image.offset() + 1, records).expect("replays")
        };
        let state = Arc::clone(&broker.state);
        let observer = tokio::task::spawn_blocking(move || state.apply(image, &delta));
        Self { go_on, observer }
    }

    async fn go_on(self) {
        self.go_on.send(()).expect("it waits");
        self.observer.await.expect("applied");
    }
}

/// The partition moves to brokers 2 and 3, away from this one.
fn move_away(id: TopicId) -> MetadataRecord {
    v1::PartitionChange {
        topic_id: id.0.as_bytes().to_vec().into(),
        index: 0,
        partition_epoch: 1,
        replicas: Some(v1::NodeList { nodes: vec![2, 3] }),
        isr: Some(v1::NodeList { nodes: vec![2, 3] }),
        leader: Some(2),
        ..v1::PartitionChange::default()
    }
    .into()
}

/// Requests that wait here while another broker is elected, and requests that come then, are all sent to that one. `later`
/// is the code for a consumer that comes then.
async fn all_are_sent_to_the_new_leader(change: fn(TopicId) -> MetadataRecord, later: ErrorCode) {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2, 3]).await;
    let (reader, writer) = (broker.client().await, broker.client().await);
    let poll = FetchRequest {
        max_wait_ms: PATIENT_MS,
        ..reader.fetch_request("t", 0, 0)
    };
    let produce = writer.produce_request("t", 0, -1, Some(batch(&["a"])));
    let produced = writer.connection.send(&produce, 13).expect("sent");
    let polled = reader.connection.send(&poll, 17).expect("sent");
    let partition = broker
        .state
        .core
        .partitions
        .get_by_name("t", 0)
        .expect("there");
    while partition.watcher_count() == 0 || partition.log().lock().log_end_offset() == 0 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let held_up = HeldUp::apply(&broker, vec![change(id)]).await;

    let polled = timeout(testkit::TIMEOUT, polled).await;
    let produced = timeout(testkit::TIMEOUT, produced).await;
    // Without the former leader's epoch it may read here, as from any follower.
    let mut poll_later = poll.clone();
    poll_later.topics[0].partitions[0].current_leader_epoch = 0;
    let fetches = [
        (
            ErrorCode::NotLeaderOrFollower,
            polled.expect("woken").expect("answered"),
        ),
        (later, reader.call(&poll_later, 17).await),
    ];
    let produces = [
        produced.expect("woken").expect("answered"),
        writer.call(&produce, 13).await,
    ];
    for (code, answer) in fetches {
        let partition = &answer.responses[0].partitions[0];
        assert_code(partition.error_code, code);
        let leader = &partition.current_leader;
        assert_eq!((leader.leader_id, leader.leader_epoch), (2, 1));
        assert_eq!(&*answer.node_endpoints[0].host, "host2");
    }
    for answer in produces {
        let partition = &answer.responses[0].partition_responses[0];
        assert_code(partition.error_code, ErrorCode::NotLeaderOrFollower);
        let leader = &partition.current_leader;
        assert_eq!((leader.leader_id, leader.leader_epoch), (2, 1));
        assert_eq!(&*answer.node_endpoints[0].host, "host2");
    }
    let shown = || {
        broker
            .state
            .core
            .image()
            .partition(id, 0)
            .and_then(|it| it.leader)
    };
    assert_eq!(shown(), Some(NodeId(1)));
    held_up.go_on().await;
    assert_eq!(shown(), Some(NodeId(2)));
}

#[tokio::test]
async fn clients_are_sent_to_a_leader_that_no_image_shows_yet() {
    all_are_sent_to_the_new_leader(|id| elect(id, 2, 1), ErrorCode::FencedLeaderEpoch).await;
}

#[tokio::test]
async fn clients_are_sent_after_a_partition_that_moves_away() {
    all_are_sent_to_the_new_leader(move_away, ErrorCode::NotLeaderOrFollower).await;
}

#[tokio::test]
async fn active_partitions_of_a_wide_failover_do_not_wait_for_idle_ones() {
    const ACTIVE: i32 = 299;
    let broker = TestBroker::start().await;
    let id = broker.create_topic("wide", ACTIVE + 1).await;
    let client = broker.client().await;
    let produce = client.produce_request("wide", ACTIVE, -1, Some(batch(&["a"])));
    client.call(&produce, 13).await;
    let elections = (0..=ACTIVE).map(|index| v1::PartitionChange {
        topic_id: id.0.as_bytes().to_vec().into(),
        index,
        partition_epoch: 1,
        leader: Some(1),
        ..v1::PartitionChange::default()
    });
    let elections: Vec<_> = elections.map(MetadataRecord::from).collect();
    let cache = &broker.state.core.metadata_cache;
    let mut offsets = cache.offsets();
    let held_up = HeldUp::apply_with_locked_log(&broker, "wide", &elections).await;

    let woken = timeout(testkit::TIMEOUT, offsets.changed()).await;
    woken
        .expect("clients that wait for leaders are woken")
        .unwrap();
    let active = broker.state.core.partitions.get(id, ACTIVE).expect("there");
    assert!(active.epoch_end(LeaderEpoch(1), LeaderEpoch(1)).is_ok());
    let epoch_in = |image: &MetadataImage| image.partition(id, ACTIVE).unwrap().leader_epoch.0;
    assert_eq!(
        (epoch_in(&cache.routing()), epoch_in(&cache.newest())),
        (1, 0)
    );
    held_up.go_on().await;
    assert_eq!(
        (epoch_in(&cache.routing()), epoch_in(&cache.newest())),
        (1, 1)
    );
    broker.create_topic("later", 1).await;
    assert!(cache.routing().topic("later").is_some());
}
