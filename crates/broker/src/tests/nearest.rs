//! Consumers that read from the replica in their rack, and brokers that are read as followers (KIP-392).

use std::time::Duration;

use protocol::messages::api_versions::ApiVersionsRequest;
use replication::{LeaderOffsets, SessionId};
use tokio::time::timeout;
use types::LeaderEpoch;

use super::*;
use crate::api::testing::config;
use crate::partition::{AckRoute, Partition};

const BY_RACK: (&str, &str) = (
    "replica.selector.class",
    "org.apache.kafka.common.replica.RackAwareReplicaSelector",
);

fn register_in(id: i32, rack: &str, fenced: bool) -> MetadataRecord {
    registration(id, rack, fenced).into()
}

fn registration(id: i32, rack: &str, fenced: bool) -> v1::RegisterBroker {
    let listener = v1::Listener {
        name: "PLAINTEXT".to_owned(),
        host: format!("host{id}"),
        port: 9092,
        security_protocol: 0,
    };
    v1::RegisterBroker {
        broker_id: id,
        incarnation: vec![u8::try_from(id).expect("small") + 10; 16].into(),
        listeners: vec![listener],
        rack: Some(rack.to_owned()),
        fenced,
        ..v1::RegisterBroker::default()
    }
}

/// Node 1 leads and stands in rack a; nodes 2 and 3 stand in rack b. Two records are on all of them.
async fn led_here(properties: &[(&str, &str)], isr: &[i32]) -> TestBroker {
    let broker = TestBroker::start_with(properties).await;
    let racks = [(1, "a"), (2, "b"), (3, "b")];
    let registrations = racks.map(|(id, rack)| register_in(id, rack, false));
    broker.apply(registrations.to_vec()).await;
    broker.create_replicated("t", isr).await;
    let client = broker.client().await;
    let appended = client.produce_at(13, "t", 1, batch(&["x", "y"])).await;
    assert_code(appended.error_code, ErrorCode::None);
    broker
}

fn partition_of(broker: &TestBroker) -> Arc<Partition> {
    broker
        .state
        .core
        .partitions
        .get_by_name("t", 0)
        .expect("there")
}

fn ack(broker: &TestBroker, follower: i32, end: i64) {
    partition_of(broker)
        .on_follower_ack(NodeId(follower), LeaderEpoch(0), end)
        .expect("counts");
}

/// Whom a consumer in that rack is sent to, and whether it gets records as well.
async fn sent_to(broker: &TestBroker, version: i16, rack: &str, offset: i64) -> (i32, bool) {
    let client = broker.client().await;
    let mut request = client.fetch_request("t", 0, offset);
    request.rack_id = rack.into();
    let response = client.call(&request, version).await;
    let answer = response.responses[0].partitions[0].clone();
    assert_code(answer.error_code, ErrorCode::None);
    let has_records = answer.records.is_some_and(|records| !records.is_empty());
    (answer.preferred_read_replica, has_records)
}

#[tokio::test]
async fn a_consumer_is_sent_to_the_in_sync_replica_in_its_rack_that_has_most() {
    let broker = led_here(&[BY_RACK], &[1, 2, 3]).await;
    ack(&broker, 2, 2);
    assert_eq!(sent_to(&broker, 17, "b", 0).await, (2, false));
    ack(&broker, 3, 2);
    assert_eq!(sent_to(&broker, 11, "b", 2).await, (3, false));
    // The leader's rack, one without a replica, and a client that names none.
    assert_eq!(sent_to(&broker, 17, "a", 0).await, (-1, true));
    assert_eq!(sent_to(&broker, 17, "elsewhere", 0).await, (-1, true));
    assert_eq!(sent_to(&broker, 17, "", 0).await, (-1, true));
}

#[tokio::test]
async fn nobody_is_sent_to_a_replica_that_lacks_the_offset_or_is_out_of_service() {
    let broker = led_here(&[BY_RACK], &[1, 2]).await;
    // Out of sync, and so much it has.
    ack(&broker, 3, 2);
    assert_eq!(sent_to(&broker, 17, "b", 0).await, (-1, false));
    ack(&broker, 2, 2);
    assert_eq!(sent_to(&broker, 17, "b", 2).await, (2, false));
    let client = broker.client().await;
    let more = client.produce_at(13, "t", 1, batch(&["z"])).await;
    assert_code(more.error_code, ErrorCode::None);
    assert_eq!(sent_to(&broker, 17, "b", 3).await, (-1, false));
    broker.apply(vec![register_in(2, "b", true)]).await;
    assert_eq!(sent_to(&broker, 17, "b", 0).await, (-1, true));
}

#[tokio::test]
async fn without_the_selector_everybody_reads_from_the_leader() {
    let broker = led_here(&[], &[1, 2, 3]).await;
    ack(&broker, 2, 2);
    ack(&broker, 3, 2);
    assert_eq!(sent_to(&broker, 17, "b", 0).await, (-1, true));
}

const SESSION: SessionId = SessionId(71);

const fn carried(high_watermark: i64) -> LeaderOffsets {
    LeaderOffsets {
        high_watermark,
        log_start_offset: 0,
        producer_expiry_offset: 0,
    }
}

/// Node 2 leads; this broker has followed it to offset 3, and knows 2 to be committed.
async fn followed_here() -> TestBroker {
    followed_with(&[]).await
}

async fn followed_with(properties: &[(&str, &str)]) -> TestBroker {
    followed_at_level(properties, 15).await
}

/// The leader's software serves `raudal.version` up to `max_level`.
async fn followed_at_level(properties: &[(&str, &str)], max_level: i32) -> TestBroker {
    let broker = TestBroker::start_with(properties).await;
    let leader = v1::RegisterBroker {
        features: vec![v1::SupportedFeature {
            name: "raudal.version".to_owned(),
            min_level: 0,
            max_level,
        }],
        ..registration(2, "a", false)
    };
    broker.apply(vec![leader.into()]).await;
    let id = topic_id("t");
    let records = vec![topic("t", id), partition(id, 0, &[2, 1, 3], &[2, 1, 3], 2)];
    broker.apply(records).await;
    let partition = partition_of(&broker);
    partition
        .open_as_follower(
            SESSION,
            NodeId(2),
            LeaderEpoch(0),
            AckRoute::new(&Arc::default(), 0),
        )
        .expect("open");
    partition
        .follow(SESSION, 0, carried(0), None)
        .expect("reconciled");
    push(&broker, 0, &["x", "y"], 2);
    push(&broker, 2, &["z"], 2);
    broker
}

/// The leader pushes a batch.
fn push(broker: &TestBroker, base_offset: i64, values: &[&str], high_watermark: i64) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(base_offset);
    builder.set_leader_epoch(LeaderEpoch(0));
    let batch = built(builder, values);
    partition_of(broker)
        .append_as_follower(SESSION, base_offset, &[batch], carried(high_watermark))
        .expect("continues");
}

async fn fetch_at(client: &Client, version: i16, offset: i64) -> PartitionData {
    let request = client.fetch_request("t", 0, offset);
    let response = client.call(&request, version).await;
    response.responses[0].partitions[0].clone()
}

#[tokio::test]
async fn a_follower_serves_consumers_up_to_its_own_high_watermark() {
    let broker = followed_here().await;
    let client = broker.client().await;
    assert_eq!(client.read_all("t").await.len(), 2);
    for offset in [2, 3] {
        let answer = fetch_at(&client, 17, offset).await;
        assert_code(answer.error_code, ErrorCode::None);
        assert_eq!(answer.records.map_or(0, |records| records.len()), 0);
        assert_eq!(answer.high_watermark, 2);
    }
    // Whether there is such an offset only the leader knows.
    let answer = fetch_at(&client, 17, 4).await;
    assert_code(answer.error_code, ErrorCode::OffsetNotAvailable);
    let answer = fetch_at(&client, 17, -1).await;
    assert_code(answer.error_code, ErrorCode::OffsetOutOfRange);
    // Before KIP-392 consumers read from leaders.
    let answer = fetch_at(&client, 10, 0).await;
    assert_code(answer.error_code, ErrorCode::NotLeaderOrFollower);
}

#[tokio::test]
async fn a_consumer_waits_at_a_follower_until_its_high_watermark_moves() {
    let broker = followed_here().await;
    let client = broker.client().await;
    let mut request = client.fetch_request("t", 0, 2);
    request.max_wait_ms = PATIENT_MS;
    let mut sent = client.connection.send(&request, 17).expect("sent");
    assert!(timeout(Duration::from_millis(30), &mut sent).await.is_err());
    partition_of(&broker)
        .on_leader_offsets(SESSION, carried(3))
        .expect("open");
    let answer = timeout(testkit::TIMEOUT, sent).await.expect("woken");
    let answer = answer.expect("answered").responses[0].partitions[0].clone();
    assert_eq!(answer.high_watermark, 3);
    assert!(answer.records.is_some_and(|records| !records.is_empty()));
}

#[tokio::test]
async fn whoever_waits_at_a_follower_is_told_of_another_leader() {
    let broker = followed_here().await;
    let client = broker.client().await;
    let mut request = client.fetch_request("t", 0, 2);
    request.max_wait_ms = PATIENT_MS;
    request.topics[0].partitions[0].current_leader_epoch = 0;
    let sent = client.connection.send(&request, 17).expect("sent");
    tokio::time::sleep(Duration::from_millis(20)).await;
    broker
        .apply(vec![replicas::elect(topic_id("t"), 3, 1)])
        .await;
    let answer = timeout(testkit::TIMEOUT, sent).await.expect("woken");
    let answer = answer.expect("answered");
    let partition = &answer.responses[0].partitions[0];
    assert_code(partition.error_code, ErrorCode::FencedLeaderEpoch);
    let leader = &partition.current_leader;
    assert_eq!((leader.leader_id, leader.leader_epoch), (3, 1));
    let named: Vec<_> = answer
        .node_endpoints
        .iter()
        .map(|node| &*node.host)
        .collect();
    assert_eq!(named, ["host3"]);
}

#[tokio::test]
async fn a_kafka_broker_that_wants_to_replicate_is_refused() {
    let broker = led_here(&[], &[1, 2, 3]).await;
    let client = broker.client().await;
    for version in [4, 12, 17] {
        let mut request = client.fetch_request("t", 0, 0);
        if version < 15 {
            request.replica_id = 2;
        } else {
            request.replica_state.replica_id = 2;
        }
        let response = client.call(&request, version).await;
        let code = response.responses[0].partitions[0].error_code;
        assert_code(code, ErrorCode::TopicAuthorizationFailed);
    }
}

/// The tests' clients connect over loopback.
const LOOPBACK_IN_B: (&str, &str) = ("raudal.client.rack.ranges", "c:10.0.0.0/8,b:127.0.0.0/8");

/// A fetch that may wait, from a consumer without `client.rack`.
async fn fetch_without_rack(client: &Client, offset: i64) -> PartitionData {
    let mut request = client.fetch_request("t", 0, offset);
    request.max_wait_ms = 1;
    client.call(&request, 17).await.responses[0].partitions[0].clone()
}

async fn set_ranges(broker: &TestBroker) {
    let (key, value) = LOOPBACK_IN_B;
    let ranges = config(v1::ResourceType::Broker, "", key, value);
    broker.apply(vec![ranges]).await;
}

const JAVA: (&str, &str) = ("apache-kafka-java", "4.4.0");

async fn client_of(broker: &TestBroker, (name, version): (&str, &str)) -> Client {
    let client = broker.client().await;
    let request = ApiVersionsRequest {
        client_software_name: name.into(),
        client_software_version: version.into(),
        ..ApiVersionsRequest::default()
    };
    assert_code(client.call(&request, 3).await.error_code, ErrorCode::None);
    client
}

#[tokio::test]
async fn an_inferred_rack_redirects_a_consumer_until_it_returns_without_progress() {
    let broker = led_here(&[BY_RACK, ("broker.rack", "a")], &[1, 2]).await;
    ack(&broker, 2, 2);
    let client = client_of(&broker, JAVA).await;
    let mut replicas = vec![fetch_without_rack(&client, 0).await.preferred_read_replica];
    set_ranges(&broker).await;
    for offset in [2, 0, 0] {
        let answer = fetch_without_rack(&client, offset).await;
        replicas.push(answer.preferred_read_replica);
    }
    assert_eq!(replicas, [-1, -1, 2, -1]);
    let bytes = broker.state.core.zones.traffic.fetch.bytes();
    assert!(
        bytes.same == 0 && bytes.other > 0 && bytes.other == bytes.unknown,
        "{bytes:?}"
    );

    // Neither a consumer that names its rack, nor a tool that does not wait, is affected.
    assert_eq!(sent_to(&broker, 17, "a", 0).await, (-1, true));
    let mut request = client.fetch_request("t", 0, 0);
    request.max_wait_ms = 0;
    let response = client_of(&broker, JAVA).await.call(&request, 17).await;
    assert_eq!(
        response.responses[0].partitions[0].preferred_read_replica,
        -1
    );
}

#[tokio::test]
async fn a_rack_is_inferred_only_for_libraries_that_return_to_the_leader() {
    let broker = led_here(&[BY_RACK, ("broker.rack", "a")], &[1, 2]).await;
    ack(&broker, 2, 2);
    set_ranges(&broker).await;
    for (software, expected) in [
        (("apache-kafka-java", "3.3.1"), -1),
        (("apache-kafka-java", "3.3.2"), 2),
        (("librdkafka", "2.6.0"), -1),
        (("librdkafka", "2.10.0"), 2),
        (("kgo", "v1.22.3"), -1),
        (("kgo", "v1.22.4"), 2),
        (("raudal-client", "0.5.0"), 2),
        (("sarama", "v1.62.0"), -1),
    ] {
        let answer = fetch_without_rack(&client_of(&broker, software).await, 0).await;
        assert_eq!(answer.preferred_read_replica, expected, "{software:?}");
    }
    let unnamed = fetch_without_rack(&broker.client().await, 0).await;
    assert_eq!(unnamed.preferred_read_replica, -1);

    let zones = &broker.state.core.zones;
    assert_eq!(
        zones.not_redirected.seen_since(Duration::ZERO),
        [
            "apache-kafka-java 3.3.1",
            "kgo v1.22.3",
            "librdkafka 2.6.0",
            "sarama v1.62.0",
            "test"
        ]
    );
    let bytes = zones.traffic.fetch_not_redirected.bytes();
    assert!(
        bytes.other > 0 && bytes == zones.traffic.fetch.bytes(),
        "{bytes:?}"
    );
}

/// The reasons for which consumers avoid a follower that may still be in sync.
#[derive(Clone, Copy, Debug)]
enum Withdrawal {
    Drain,
    Maintenance,
    Demotion,
    Shutdown,
}

impl Withdrawal {
    const ALL: [Self; 4] = [
        Self::Drain,
        Self::Maintenance,
        Self::Demotion,
        Self::Shutdown,
    ];

    async fn apply_to(self, broker: &TestBroker, id: i32) {
        let set = |key, value| config(v1::ResourceType::Broker, &id.to_string(), key, value);
        let epoch = (broker.state.core.image().broker(NodeId(id))).map(|known| known.epoch);
        let mut change = v1::BrokerChange {
            broker_id: id,
            broker_epoch: epoch.expect("registered").0,
            ..v1::BrokerChange::default()
        };
        let records = match self {
            Self::Drain => vec![set(metadata::BROKER_DRAIN, "true")],
            Self::Maintenance => {
                let name = "raudal.version".to_owned();
                let level = v1::FeatureLevel { name, level: 14 };
                vec![
                    level.into(),
                    set(metadata::BROKER_MAINTENANCE, "9000000000000"),
                ]
            }
            Self::Demotion => {
                change.demotion = Some(v1::Demotion::SlowDisk.into());
                vec![change.into()]
            }
            Self::Shutdown => {
                change.in_controlled_shutdown = Some(true);
                vec![change.into()]
            }
        };
        broker.apply(records).await;
    }
}

#[tokio::test]
async fn no_consumer_is_sent_to_a_follower_that_is_drained_demoted_or_shutting_down() {
    for withdrawal in Withdrawal::ALL {
        let broker = led_here(&[BY_RACK], &[1, 2, 3]).await;
        ack(&broker, 2, 2);
        ack(&broker, 3, 2);
        withdrawal.apply_to(&broker, 3).await;
        assert_eq!(
            sent_to(&broker, 17, "b", 0).await,
            (2, false),
            "{withdrawal:?}"
        );
        withdrawal.apply_to(&broker, 2).await;
        assert_eq!(
            sent_to(&broker, 17, "b", 0).await,
            (-1, true),
            "{withdrawal:?}"
        );
    }
}

#[tokio::test]
async fn such_a_follower_sends_its_consumers_to_the_leader_although_it_has_records() {
    for withdrawal in Withdrawal::ALL {
        let broker = followed_with(&[BY_RACK]).await;
        assert_eq!(sent_to(&broker, 17, "b", 0).await, (-1, true));
        withdrawal.apply_to(&broker, 1).await;
        assert_eq!(
            sent_to(&broker, 17, "b", 0).await,
            (2, false),
            "{withdrawal:?}"
        );
        let inferred = fetch_without_rack(&client_of(&broker, JAVA).await, 0).await;
        assert_eq!(inferred.preferred_read_replica, 2, "{withdrawal:?}");
        let unnamed = fetch_without_rack(&broker.client().await, 0).await;
        assert_code(unnamed.error_code, ErrorCode::NotLeaderOrFollower);
    }
}

#[tokio::test]
async fn a_drained_follower_keeps_the_consumers_that_an_older_leader_would_send_back() {
    let broker = followed_at_level(&[BY_RACK], 14).await;
    Withdrawal::Drain.apply_to(&broker, 1).await;
    assert_eq!(sent_to(&broker, 17, "b", 0).await, (-1, true));
}

#[tokio::test]
async fn a_lagging_follower_serves_what_it_has_and_then_sends_the_consumer_to_the_leader() {
    for (leaves_isr, disk_hangs) in [(false, false), (true, false), (true, true)] {
        // This broker cannot infer the consumer's rack.
        let broker = followed_with(&[BY_RACK]).await;
        let client = broker.client().await;
        assert_code(
            fetch_without_rack(&client, 2).await.error_code,
            ErrorCode::None,
        );
        if leaves_isr {
            let change = v1::PartitionChange {
                topic_id: topic_id("t").0.as_bytes().to_vec().into(),
                partition_epoch: 1,
                isr: Some(v1::NodeList { nodes: vec![2, 3] }),
                ..v1::PartitionChange::default()
            };
            if disk_hangs {
                let image = broker.state.core.image();
                let replayed = replay(&image, image.offset() + 1, &[change.into()]);
                let newer = Arc::new(replayed.expect("replays").0);
                broker.state.core.metadata_cache.set_read_ahead(Some(newer));
            } else {
                broker.apply(vec![change.into()]).await;
            }
        } else {
            partition_of(&broker).close_as_follower(SESSION);
        }
        assert_code(
            fetch_without_rack(&client, 0).await.error_code,
            ErrorCode::None,
        );
        assert_code(
            fetch_without_rack(&client, 2).await.error_code,
            ErrorCode::NotLeaderOrFollower,
        );
        // franz-go would stay after an error.
        let client = client_of(&broker, ("kgo", "v1.22.4")).await;
        assert_eq!(
            fetch_without_rack(&client, 2).await.preferred_read_replica,
            2
        );
    }
}
