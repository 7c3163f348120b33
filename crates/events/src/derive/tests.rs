use security::Principal;
use security::acl::{AuthorizationContext, Authorizer, AuthorizerConfig};
use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;
use serde_json::{Value, json};

use super::*;
use crate::testing::{Log, cause, config, fence, remove_topic, topic};
use crate::{Severity, as_seen_by};

fn events(entry: &ReplayedEntry) -> Vec<Event> {
    entry.events(NodeId(3), 7).0
}

fn lines(entry: &ReplayedEntry) -> Vec<String> {
    let line = |it: Event| format!("{} {}: {}", it.code, it.about, it.message);
    events(entry).into_iter().map(line).collect()
}

/// A change of partition 0 of topic 1.
fn change(partition_epoch: i32) -> v1::PartitionChange {
    let topic_id = vec![1; 16].into();
    v1::PartitionChange {
        topic_id,
        partition_epoch,
        ..v1::PartitionChange::default()
    }
}

fn nodes(nodes: &[i32]) -> Option<v1::NodeList> {
    let nodes = nodes.to_vec();
    Some(v1::NodeList { nodes })
}

fn acl(user: &str, operation: i32) -> MetadataRecord {
    let acl = v1::Acl {
        resource_type: 2,
        pattern_type: 3,
        resource_name: "t".to_owned(),
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation,
        permission_type: 3,
    };
    acl.into()
}

#[test]
fn a_failover_is_told_from_the_loss_until_all_is_in_sync() {
    let mut log = Log::of_three();
    log.decide("", topic(1, "t", 1));
    let why = v1::Cause {
        lost_at_ms: Some(90),
        reason: "its process is gone".to_owned(),
        ..cause("", 100)
    };
    let fenced = log.append(vec![fence(1, true), why.into()]);
    assert_eq!(
        lines(&fenced),
        [
            "brokerLost broker/1: broker 1 lost contact with the controller",
            "brokerFenced broker/1: broker 1 is fenced: its process is gone",
            "leaderElected partition/t-0: broker 2 is the leader instead of 1",
            "isrShrunk partition/t-0: left the ISR: 1; ISR: 2",
        ]
    );
    let times: Vec<_> = events(&fenced).iter().map(|it| it.at).collect();
    assert_eq!(times, [90, 100, 100, 100]);
    let isr = nodes(&[2, 1]);
    let back = log.decide(
        "",
        vec![
            fence(1, false),
            v1::PartitionChange { isr, ..change(2) }.into(),
        ],
    );
    let codes: Vec<_> = events(&back).into_iter().map(|it| it.code).collect();
    assert_eq!(codes, ["brokerUnfenced", "isrExpanded", "brokerInSync"]);
}

#[test]
fn a_demotion_and_its_end_are_events_that_name_the_broker_and_the_cause() {
    let mut log = Log::of_three();
    for (demotion, code) in [
        (v1::Demotion::SlowDisk, "brokerDemoted"),
        (v1::Demotion::None, "brokerReinstated"),
    ] {
        let change = v1::BrokerChange {
            broker_id: 2,
            demotion: Some(demotion.into()),
            ..v1::BrokerChange::default()
        };
        let derived = events(&log.decide("", vec![change.into()]));
        assert_eq!(derived.len(), 1);
        assert_eq!(derived[0].code, code);
        assert_eq!(derived[0].details["broker"], 2);
        assert_eq!(derived[0].details["cause"], "slowDisk");
    }
}

#[test]
fn an_election_from_outside_the_isr_is_an_error() {
    let mut log = Log::of_three();
    log.decide("", topic(1, "t", 1));
    log.decide(
        "",
        vec![
            v1::PartitionChange {
                isr: nodes(&[1]),
                ..change(1)
            }
            .into(),
        ],
    );
    let unclean = v1::PartitionChange {
        isr: nodes(&[2]),
        leader: Some(2),
        ..change(2)
    };
    let elected = events(&log.decide("", vec![unclean.into()])).remove(0);
    assert_eq!(
        (elected.severity, &elected.details["isUnclean"]),
        (Severity::Error, &json!(true))
    );
}

#[test]
fn a_reassignment_event_has_the_reason_of_its_decision() {
    let mut log = Log::of_three();
    log.decide("", topic(1, "t", 1));
    let reordered = v1::PartitionChange {
        replicas: nodes(&[2, 1]),
        ..change(1)
    };
    let cause = v1::Cause {
        reason: "balancer: broker 1 is busy".to_owned(),
        ..v1::Cause::default()
    };
    assert_eq!(
        lines(&log.append(vec![reordered.into(), cause.into()])),
        ["replicasChanged partition/t-0: replicas: 1,2 → 2,1 (balancer: broker 1 is busy)"]
    );
}

#[test]
fn a_move_is_told_with_its_beginning_and_its_end() {
    let mut log = Log::of_three();
    log.decide("", topic(1, "t", 1));
    let begun = v1::PartitionChange {
        replicas: nodes(&[1, 3, 2]),
        adding_replicas: nodes(&[3]),
        removing_replicas: nodes(&[2]),
        ..change(1)
    };
    assert_eq!(
        lines(&log.decide("User:ana", vec![begun.into()])),
        ["reassignmentStarted partition/t-0: reassignment started: 1,2 → 1,3"]
    );
    let ended = v1::PartitionChange {
        replicas: nodes(&[1, 3]),
        isr: nodes(&[1, 3]),
        adding_replicas: nodes(&[]),
        removing_replicas: nodes(&[]),
        ..change(2)
    };
    assert_eq!(
        lines(&log.decide("", vec![ended.into()])),
        [
            "replicasChanged partition/t-0: replicas: 1,2 → 1,3",
            "isrExpanded partition/t-0: joined the ISR: 3; ISR: 1,3"
        ]
    );
}

#[test]
fn each_decision_of_an_entry_has_its_own_author_and_its_own_former_value() {
    let mut log = Log::of_three();
    log.decide("", topic(1, "t", 1));
    let entry = log.append(vec![
        config("t", "retention.ms", "1"),
        cause("User:ana", 10).into(),
        config("t", "retention.ms", "2"),
        cause("User:bo", 11).into(),
        remove_topic(1),
        cause("User:cy", 12).into(),
    ]);
    let told = events(&entry).into_iter();
    let told = told.map(|it| {
        format!(
            "{} {} {} {}",
            it.id,
            it.at,
            it.by.expect("known").principal,
            it.message
        )
    });
    assert_eq!(
        told.collect::<Vec<_>>(),
        [
            "2-00000 10 User:ana retention.ms: not set → 1",
            "2-00001 11 User:bo retention.ms: 1 → 2",
            "2-00002 12 User:cy deleted; partitions: 1, replicas: 2",
        ]
    );
}

#[test]
fn without_a_cause_the_time_is_the_brokers_and_the_author_unknown() {
    let created = events(&Log::of_three().append(topic(1, "t", 1))).remove(0);
    assert_eq!(
        (&*created.code, created.at, created.by),
        ("topicCreated", 7, None)
    );
}

#[test]
fn a_large_failover_is_summarised() {
    let mut log = Log::of_three();
    log.decide("", topic(1, "t", 1000));
    let told = events(&log.decide("", vec![fence(1, true)]));
    assert_eq!(told.len(), 1 + 2 * 100 + 2);
    let last = told.last().map(|it| Value::Object(it.details.clone()));
    assert_eq!(last, Some(json!({ "code": "leaderElected", "count": 900 })));
}

#[test]
fn changes_of_access_are_told_without_any_secret() {
    let credential = StoredScramCredential::new(Hash::Sha256, "hunter2", b"hunter2".to_vec(), 4096);
    let token = v1::DelegationToken {
        id: "T".to_owned(),
        owner: "User:ana".to_owned(),
        requester: "User:ana".to_owned(),
        fingerprint: vec![7; 32].into(),
        ..v1::DelegationToken::default()
    };
    let quota = v1::Quota {
        user: Some("ana".to_owned()),
        key: "producer_byte_rate".to_owned(),
        value: Some(1024.0),
        ..v1::Quota::default()
    };
    let voter = v1::VoterChange {
        node_id: 4,
        before: 1,
        after: 2,
    };
    let records = vec![
        config("", "listener.name.out.ssl.key.password", "hunter2"),
        config("", "ssl.key.password", "hunter2"),
        v1::ScramCredential::new("ana", Hash::Sha256, &credential).into(),
        acl("ana", 3),
        quota.into(),
        token.into(),
        voter.into(),
    ];
    let entry = Log::of_three().decide("User:root", records);
    assert_eq!(
        lines(&entry),
        [
            "voterChanged controller/4: role in the quorum: observer → voter",
            "configChanged broker/default: listener.name.out.ssl.key.password: not set → [hidden]",
            "configChanged broker/default: ssl.key.password: not set → [hidden]",
            "aclCreated acl/User:ana: added: ALLOW User:ana from * READ on TOPIC t",
            "userCreated user/ana: credential created for SCRAM-SHA-256",
            "quotaChanged quota/user=ana: producer_byte_rate: not set → 1024",
            "tokenCreated token/T: a delegation token of User:ana was created",
        ]
    );
    assert!(!json!(events(&entry)).to_string().contains("hunter2"));
}

#[test]
fn a_user_sees_events_about_what_that_user_may_describe() {
    let mut log = Log::of_three();
    let mut records = [topic(1, "t", 1), topic(2, "other", 1)].concat();
    records.extend([
        config("t", "retention.ms", "1"),
        acl("reader", 3),
        acl("keeper", 10),
    ]);
    let mut told = events(&log.decide("User:root", records));
    told.extend(events(&log.decide("", vec![fence(1, true)])));
    let policy = AuthorizerConfig {
        super_users: [Principal::user("root")].into(),
        allows_without_acl: false,
    };
    let seen = |user| {
        let principal = Principal::user(user);
        let host = [127, 0, 0, 1].into();
        let authorizer = Authorizer::of(AuthorizationContext {
            acls: log.image.acls(),
            policy: &policy,
            principal: &principal,
            host,
        });
        let seen = told
            .iter()
            .filter_map(|event| as_seen_by(authorizer, event.clone()));
        seen.collect::<Vec<_>>()
    };
    let codes = |user| seen(user).into_iter().map(|it| it.code).collect::<Vec<_>>();
    assert_eq!(seen("root"), told);
    assert_eq!(
        codes("reader"),
        ["topicCreated", "leaderElected", "isrShrunk"]
    );
    assert_eq!(codes("keeper"), ["configChanged"]);
    assert_eq!(seen("stranger"), []);
    assert_eq!(
        seen("reader")[0].by.as_ref().map(|by| by.host.is_some()),
        Some(false)
    );
}
