//! The broker's part of the balancer: load reports, the derived throttle, and authorization.

use std::time::Duration;

use balance::load::ReplicaLoad;
use balance::queries::{BalanceStatusQuery, HealRequest, UnpinRequest};
use balance::settings::{LEAVING_KEY, LEAVING_RATE_KEY};
use balance::whatif::WhatIfQuery;
use protocol::broker_query::{BrokerQuery, BrokerQueryResponse};
use types::TopicPartition;

use super::pair::Pair;
use super::*;
use crate::replica::load_reports::LoadSampler;

const INTERVAL: Duration = Duration::from_secs(10);
const RATE: (&str, &str) = ("raudal.balance.bytes.per.second", "10000");

/// The replicas in the report after one more interval, by partition index.
fn next_report(broker: &TestBroker, sampler: &mut LoadSampler) -> BTreeMap<i32, ReplicaLoad> {
    broker.clock.advance(INTERVAL);
    let replicas = sampler
        .next_report(&broker.state.replication)
        .into_iter()
        .flat_map(|request| request.replicas);
    replicas
        .map(|(key, load)| (key.1, load.expect("not removed")))
        .collect()
}

#[tokio::test]
async fn a_load_report_has_the_size_and_rates_of_the_replicas_that_changed() {
    let (broker, mut sampler) = (TestBroker::start().await, LoadSampler::default());
    broker.create_topic("t", 2).await;
    assert_eq!(next_report(&broker, &mut sampler).len(), 2);

    let (client, records) = (broker.client().await, batch(&[&"x".repeat(10_000)]));
    let bytes = records.len() as u64;
    client.produce("t", records).await;
    for _consumer in 0..10 {
        client.fetch("t", 0).await;
    }
    let report = next_report(&broker, &mut sampler);
    assert_eq!(Vec::from_iter(report.keys()), [&0]);
    let load = report[&0];
    assert_eq!(
        (load.bytes, load.bytes_in, load.bytes_out),
        (bytes, (bytes + 5) / 10, bytes)
    );
    assert!(next_report(&broker, &mut sampler)[&0].bytes_in < load.bytes_in);
}

#[tokio::test]
async fn a_follower_counts_its_appends_for_load_reports() {
    let (mut pair, records) = (Pair::new().await, batch(&["a"]));
    pair.follower.receive();
    pair.leader.produce(&records);
    pair.ends_at(1).await;
    assert_eq!(
        pair.follower.partition().load_sample().total_bytes_in,
        records.len() as u64
    );
}

#[tokio::test]
async fn an_idle_broker_scans_its_replicas_only_for_every_thirtieth_load_report() {
    let (broker, mut sampler) = (TestBroker::start().await, LoadSampler::default());
    let id = broker.create_topic("t", 1).await;
    let client = broker.client().await;
    client.produce("t", batch(&["a"])).await;
    client.produce("t", batch(&["b"])).await;
    let bytes = next_report(&broker, &mut sampler)[&0].bytes;

    // Only a scan can notice this change.
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    let third = storage::ValidatedBatch::new(&batch(&["c"])).expect("one batch");
    let appended = partition
        .log()
        .lock()
        .append_as_leader(&[third], types::LeaderEpoch(0));
    appended.expect("appended");
    for _interval in 1..30 {
        assert!(next_report(&broker, &mut sampler).is_empty());
    }
    assert_eq!(next_report(&broker, &mut sampler)[&0].bytes, bytes / 2 * 3);
}

/// Creates a partition whose replica moves from the broker `from` to broker 3.
async fn start_move(
    broker: &TestBroker,
    name: &str,
    from: i32,
    moved_by_balancer: bool,
) -> TopicPartition {
    let id = topic_id(name);
    let moving = v1::Partition {
        topic_id: id.0.as_bytes().to_vec().into(),
        replicas: vec![3, 1, 2],
        isr: vec![1],
        adding_replicas: vec![3],
        removing_replicas: vec![from],
        leader: Some(1),
        moved_by_balancer,
        ..v1::Partition::default()
    };
    broker.apply(vec![topic(name, id), moving.into()]).await;
    TopicPartition::new(name, 0)
}

fn broker_config(id: &str, key: &str, value: &str) -> MetadataRecord {
    MetadataRecord::from(v1::Config {
        resource_type: v1::ResourceType::Broker.into(),
        resource_name: id.to_owned(),
        key: key.to_owned(),
        value: Some(value.to_owned()),
    })
}

#[tokio::test]
async fn the_balancer_throttles_only_the_replicas_that_it_adds_and_allows_for_the_inflow() {
    let broker = TestBroker::start_with(&[RATE]).await;
    let automatic = start_move(&broker, "automatic", 2, true).await;
    let manual = start_move(&broker, "manual", 2, false).await;
    tokio::time::pause();
    let (state, replication) = (&broker.state, &broker.state.replication);
    for throttle in [&replication.leader_throttle, &replication.follower_throttle] {
        replication.set_move_inflow(0);
        let pauses = [
            (&automatic, 3),
            (&automatic, 2),
            (&manual, 3),
            (&automatic, 3),
        ]
        .map(|(partition, follower)| {
            throttle.spend(&state.replication, partition, NodeId(follower), 4000);
            throttle
                .pause(&state.replication, partition, NodeId(follower))
                .map(|pause| pause.as_millis())
        });
        assert_eq!(pauses, [Some(400), None, None, Some(800)]);
        replication.set_move_inflow(30_000);
        assert_eq!(
            throttle.pause(&state.replication, &automatic, NodeId(3)),
            Some(Duration::from_millis(200))
        );
    }
}

#[tokio::test]
async fn the_throttles_of_operators_the_balancer_and_leaving_brokers_have_separate_debts() {
    let broker = TestBroker::start_with(&[RATE]).await;
    let moves = [
        start_move(&broker, "automatic", 1, true).await,
        start_move(&broker, "leaving", 2, true).await,
        start_move(&broker, "manual", 2, false).await,
    ];
    broker
        .set_topic_config("manual", "leader.replication.throttled.replicas", "*")
        .await;
    let configs = vec![
        broker_config("2", LEAVING_KEY, "true"),
        broker_config("2", LEAVING_RATE_KEY, "40000"),
        broker_config("1", "leader.replication.throttled.rate", RATE.1),
    ];
    broker.apply(configs).await;
    tokio::time::pause();
    let (state, throttle) = (&broker.state, &broker.state.replication.leader_throttle);
    for partition in &moves {
        throttle.spend(&state.replication, partition, NodeId(3), 4000);
    }
    let pauses = moves.map(|partition| throttle.pause(&state.replication, &partition, NodeId(3)));
    assert_eq!(
        pauses,
        [400, 100, 400].map(|ms| Some(Duration::from_millis(ms)))
    );
}

async fn error_code(broker: &TestBroker, subject: &str, request: impl serde::Serialize) -> i16 {
    let query = BrokerQuery {
        correlation_id: 1,
        client_id: None,
        subject: subject.into(),
        body: serde_json::to_vec(&request).expect("serialized").into(),
    };
    let frame = query.encode().expect("encoded").to_bytes().slice(4..);
    let ServiceReply::Later(response) = broker.dispatch(frame, None) else {
        panic!("the connection was closed");
    };
    let frame = response
        .await
        .expect("a response")
        .frame
        .to_bytes()
        .slice(4..);
    BrokerQueryResponse::decode(frame)
        .expect("decoded")
        .error_code
}

#[tokio::test]
async fn balancer_requests_need_describe_or_alter_on_the_cluster() {
    use ErrorCode::{ClusterAuthorizationFailed as Denied, RequestTimedOut as Forwarded};
    const ALTER: i32 = 7;
    const DESCRIBE: i32 = 8;
    const CLUSTER_ACTION: i32 = 9;
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let broker = TestBroker::start_with(&[
        ("authorizer.class.name", authorizer),
        ("super.users", "User:admin"),
        ("request.timeout.ms", "1"),
    ])
    .await;
    for (operation, read, write) in [
        (CLUSTER_ACTION, Denied, Denied),
        (DESCRIBE, Forwarded, Denied),
        (ALTER, Forwarded, Forwarded),
    ] {
        let allow = v1::Acl {
            resource_type: 4,
            pattern_type: 3,
            resource_name: security::acl::CLUSTER.to_owned(),
            principal: "User:ANONYMOUS".to_owned(),
            host: "*".to_owned(),
            operation,
            permission_type: 3,
        };
        broker.apply(vec![allow.into()]).await;
        assert_code(
            error_code(&broker, BalanceStatusQuery::SUBJECT, BalanceStatusQuery {}).await,
            read,
        );
        let add = WhatIfQuery::Add {
            count: 1,
            rack: None,
        };
        assert_code(error_code(&broker, WhatIfQuery::SUBJECT, add).await, read);
        assert_code(
            error_code(&broker, HealRequest::SUBJECT, HealRequest::default()).await,
            write,
        );
        assert_code(
            error_code(&broker, UnpinRequest::SUBJECT, UnpinRequest::default()).await,
            write,
        );
    }
}
