//! Normalisation of config values, and the size limit of a request.

use protocol::Str;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use types::{ErrorCode, SHARE_STATE_TOPIC};

use super::OK;
use super::configs::{Edit, GROUP, Resource, SET, TOPIC, cluster, incremental, legacy, tell};
use crate::decide::testing::Cluster;

#[test]
fn a_request_that_makes_more_metadata_than_an_entry_may_have_is_refused_as_a_whole() {
    let cluster = cluster();
    let names: Vec<String> = (100..700).map(|i| i.to_string().repeat(10_000)).collect();
    let edits: &[Edit<'_>] = &[("consumer.session.timeout.ms", SET, Some("50000"))];
    let ask = |count| {
        let resources: Vec<Resource<'_>> = names[..count]
            .iter()
            .map(|name| (GROUP, &**name, edits))
            .collect();
        let records = cluster.evaluate(1, &incremental(&resources)).records.len();
        let answers = cluster.ask(1, &incremental(&resources)).responses;
        let codes: Vec<i16> = answers.iter().map(|answer| answer.error_code).collect();
        (records, codes)
    };
    assert_eq!(ask(100), (100, vec![0; 100]));
    let refused = ErrorCode::PolicyViolation.to_wire();
    assert_eq!(ask(600), (0, vec![refused; 600]));
}

#[test]
fn blanks_around_a_value_are_not_kept() {
    let mut cluster = cluster();
    let min_isr = |cluster: &Cluster, topic| cluster.image.min_insync_replicas(topic, 3);
    let edits: &[Edit<'_>] = &[("min.insync.replicas", SET, Some(" 3 "))];
    assert_eq!(tell(&mut cluster, &[(TOPIC, "t", edits)]), [OK]);
    assert_eq!(min_isr(&cluster, "t"), 3);
    let edits: &[(&str, Option<&str>)] = &[("min.insync.replicas", Some("1\t"))];
    cluster.tell(2, &legacy(&[(TOPIC, "t", edits)]));
    assert_eq!(min_isr(&cluster, "t"), 1);
    let mut request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: Str::from("new"),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        ..CreateTopicsRequest::default()
    };
    request.topics[0].configs = vec![CreatableTopicConfig {
        name: Str::from("min.insync.replicas"),
        value: Some(Str::from("3 ")),
    }];
    cluster.tell(7, &request);
    assert_eq!(min_isr(&cluster, "new"), 3);
}

#[test]
fn the_share_state_topic_cannot_be_compacted() {
    let mut cluster = Cluster::of(1);
    cluster.create(SHARE_STATE_TOPIC, &[&[1]]);
    let mut set = |policy| {
        let edits: &[Edit<'_>] = &[("cleanup.policy", SET, Some(policy))];
        tell(&mut cluster, &[(TOPIC, SHARE_STATE_TOPIC, edits)])
    };
    assert_eq!(set("delete"), [OK]);
    assert_ne!(set("delete, compact"), [OK]);
}
