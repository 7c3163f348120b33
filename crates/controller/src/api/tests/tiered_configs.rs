use metadata::{RemoteGeneration, TieredState, TieringMode, v1};
use protocol::Str;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use types::TRANSACTIONS_TOPIC;

use super::configs::{BROKER, DELETE, Edit, SET, TOPIC, cluster, legacy, tell, tell_one};
use super::{Answer, OK, answer};
use crate::decide::testing::Cluster;

const ENABLE: Edit<'_> = ("remote.storage.enable", SET, Some("true"));
const DISABLE: Edit<'_> = ("remote.storage.enable", SET, Some("false"));
const CONSENT: Edit<'_> = ("remote.log.delete.on.disable", SET, Some("true"));
const COMPACT: Edit<'_> = ("cleanup.policy", SET, Some("compact,delete"));

pub(super) fn alter(cluster: &mut Cluster, edits: &[Edit<'_>]) -> Answer {
    tell(cluster, &[(TOPIC, "t", edits)]).remove(0)
}

pub(super) fn create(cluster: &mut Cluster, name: &str, configs: &[Edit<'_>]) -> Answer {
    let configs = configs.iter().map(|(name, _, value)| CreatableTopicConfig {
        name: Str::from(*name),
        value: value.map(Str::from),
    });
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: Str::from(name),
            num_partitions: 1,
            replication_factor: 1,
            configs: configs.collect(),
            ..CreatableTopic::default()
        }],
        ..CreateTopicsRequest::default()
    };
    let result = cluster.tell(7, &request).topics.remove(0);
    answer(result.error_code, result.error_message.as_ref())
}

/// The topic `t` is tiered, and the controller's own file says nothing about a bucket.
fn tiered_cluster() -> Cluster {
    let mut cluster = cluster();
    let generation = RemoteGeneration {
        current: 1,
        ancestors: Vec::new(),
        owns_ancestors: true,
        accepts_data_loss: false,
    };
    cluster.commit(&[v1::RemoteGeneration::from(&generation).into()]);
    assert_eq!(alter(&mut cluster, &[ENABLE]), OK);
    cluster
}

#[test]
fn no_topic_becomes_tiered_after_the_bucket_was_removed_from_a_broker() {
    let mut cluster = tiered_cluster();
    let broker = cluster.image.brokers().next().expect("a broker");
    let announced = metadata::BrokerBucket {
        epoch: broker.epoch,
        url: None,
        address: String::new(),
    };
    let record = crate::decide::announce_bucket(&cluster.image, broker.id, announced);
    cluster.commit(record.expect("accepted").as_slice());
    assert_refused(
        create(&mut cluster, "later", &[ENABLE]),
        "has no raudal.remote.url",
    );
}

#[test]
fn replication_through_the_bucket_needs_a_bucket() {
    let enable = [("raudal.remote.replication.enable", SET, Some("true"))];
    assert_refused(
        alter(&mut cluster(), &enable),
        "the cluster has no raudal.remote.url",
    );
    assert_eq!(alter(&mut tiered_cluster(), &enable), OK);
}

#[test]
fn the_default_tiers_only_new_topics_that_can_be_tiered_and_do_not_decline() {
    let mut cluster = tiered_cluster();
    assert_eq!(create(&mut cluster, "before", &[]), OK);
    let defaults = [
        ("raudal.remote.topic.default.enable", SET, Some("true")),
        ("log.local.retention.ms", SET, Some("5000")),
    ];
    assert_eq!(tell(&mut cluster, &[(BROKER, "", &defaults)]), [OK]);
    let short = ("retention.ms", SET, Some("1000"));
    for (name, configs) in [
        ("plain", &[][..]),
        ("declined", &[DISABLE]),
        ("compacted", &[COMPACT]),
        ("short", &[short]),
    ] {
        assert_eq!(create(&mut cluster, name, configs), OK);
    }
    let replacement = legacy(&[(TOPIC, "plain", &[("segment.ms", Some("9000"))])]);
    assert_eq!(cluster.tell(2, &replacement).responses[0].error_code, 0);
    let values = ["before", "plain", "declined", "compacted", "short"].map(|name| {
        cluster
            .image
            .config(metadata::ConfigResourceType::Topic, name, ENABLE.0)
    });
    assert_eq!(values, [None, Some("true"), Some("false"), None, None]);
}

#[track_caller]
pub(super) fn assert_refused((_, message): Answer, reason: &str) {
    let message = message.expect("a refusal");
    assert!(message.contains(reason), "{message}");
}

#[test]
fn enabling_needs_a_bucket() {
    let mut cluster = cluster();
    assert_refused(
        create(&mut cluster, "a", &[ENABLE]),
        "disabled in the broker",
    );
    cluster
        .settings
        .file
        .set(config::remote::SYSTEM_ENABLE, "true");
    assert_eq!(create(&mut cluster, "a", &[ENABLE, COMPACT]), OK);
    assert_refused(create(&mut cluster, TRANSACTIONS_TOPIC, &[ENABLE]), "fence");
    let unlimited = ("local.retention.ms", SET, Some("-1"));
    assert_refused(
        create(&mut cluster, "b", &[ENABLE, unlimited]),
        "must not be -1",
    );
}

#[test]
fn every_way_of_disabling_needs_consent_to_the_deletion() {
    let mut cluster = tiered_cluster();
    for edit in [DISABLE, ("remote.storage.enable", DELETE, None)] {
        assert_refused(alter(&mut cluster, &[edit]), "It is invalid to disable");
    }
    let result = cluster
        .tell(2, &legacy(&[(TOPIC, "t", &[])]))
        .responses
        .remove(0);
    assert_eq!(answer(result.error_code, None).0, 40);
    assert_eq!(alter(&mut cluster, &[DISABLE, CONSENT]), OK);
}

#[test]
fn compaction_is_refused_until_no_partition_is_tiered() {
    let mut cluster = tiered_cluster();
    let topic_id = cluster.image.topic("t").unwrap().id();
    assert_refused(alter(&mut cluster, &[COMPACT]), "is tiered");
    let state = TieredState::empty_after(None, topic_id, TieringMode::Tiered, 0);
    cluster.commit(&[v1::TieredPartition::new(topic_id, 0, &state).into()]);
    assert_eq!(alter(&mut cluster, &[DISABLE, CONSENT]), OK);
    assert_refused(alter(&mut cluster, &[COMPACT]), "is tiered");
    let state = TieredState::empty_after(Some(&state), topic_id, TieringMode::Disabled, 0);
    cluster.commit(&[v1::TieredPartition::new(topic_id, 0, &state).into()]);
    assert_eq!(alter(&mut cluster, &[COMPACT, ENABLE]), OK);
}

#[test]
fn a_tiered_topic_never_inherits_compaction() {
    let mut cluster = tiered_cluster();
    let default = ("log.cleanup.policy", SET, Some("compact"));
    for broker in ["", "1"] {
        assert_refused(
            tell_one(&mut cluster, BROKER, broker, default),
            "topic t would inherit",
        );
    }
    assert_eq!(
        alter(&mut cluster, &[("cleanup.policy", SET, Some("delete"))]),
        OK
    );
    assert_eq!(tell_one(&mut cluster, BROKER, "", default), OK);
    assert_refused(
        alter(&mut cluster, &[("cleanup.policy", DELETE, None)]),
        "is tiered",
    );
}
