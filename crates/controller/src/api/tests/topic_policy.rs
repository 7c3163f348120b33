use metadata::ConfigResourceType;
use protocol::Str;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use types::ErrorCode;

use super::configs::{BROKER, DELETE, Edit, SET, TOPIC, legacy, tell, tell_one};
use super::{Answer, OK, answer, error};
use crate::decide::testing::Cluster;

const POLICY: [Edit<'_>; 5] = [
    ("raudal.topic.policy.min.replication.factor", SET, Some("3")),
    ("raudal.topic.policy.min.insync.replicas", SET, Some("2")),
    ("raudal.topic.policy.max.partitions", SET, Some("3")),
    (
        "raudal.topic.policy.max.retention.ms",
        SET,
        Some("604800000"),
    ),
    ("raudal.topic.policy.name.pattern", SET, Some("a|b|c")),
];
const VIOLATION: i16 = 44;

fn with_policy(mut cluster: Cluster) -> Cluster {
    assert_eq!(tell(&mut cluster, &[(BROKER, "", &POLICY)]), [OK]);
    cluster
}

fn creation(
    name: &str,
    (num_partitions, replication_factor): (i32, i16),
    configs: &[Edit<'_>],
) -> CreateTopicsRequest {
    let configs = configs
        .iter()
        .filter(|edit| edit.1 == SET)
        .map(|(name, _, value)| CreatableTopicConfig {
            name: Str::from(*name),
            value: value.map(Str::from),
        });
    CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: Str::from(name),
            num_partitions,
            replication_factor,
            configs: configs.collect(),
            ..CreatableTopic::default()
        }],
        ..CreateTopicsRequest::default()
    }
}

fn create(cluster: &mut Cluster, request: &CreateTopicsRequest) -> Answer {
    let result = cluster.tell(7, request).topics.remove(0);
    answer(result.error_code, result.error_message.as_ref())
}

#[test]
fn create_topics_names_each_violated_rule_also_when_it_only_validates() {
    let mut cluster = with_policy(Cluster::of(3));
    let mut request = creation("ab", (4, 3), &[]);
    let message = "Topic 'ab' violates the topic policy: the partition count is 4, but \
        raudal.topic.policy.max.partitions=3; the name does not match raudal.topic.policy.name.pattern=a|b|c.";
    for validate_only in [true, false] {
        request.validate_only = validate_only;
        assert_eq!(
            create(&mut cluster, &request),
            error(ErrorCode::PolicyViolation, message)
        );
    }
    let off = POLICY.map(|(key, ..)| (key, DELETE, None));
    assert_eq!(tell(&mut cluster, &[(BROKER, "", &off)]), [OK]);
    assert_eq!(create(&mut cluster, &request), OK);
}

#[test]
fn only_the_clusters_own_topics_are_exempt_from_the_policy() {
    let mut cluster = with_policy(Cluster::of(1));
    for (name, count, cleanup, code) in [
        ("__mine", 1, "compact", VIOLATION),
        ("mm2-offsets.a.internal", 1, "compact", VIOLATION),
        ("_schemas", 2, "compact", VIOLATION),
        ("_schemas", 1, "delete", VIOLATION),
        ("_schemas", 1, "compact", 0),
        ("__consumer_offsets", 50, "compact", 0),
        ("__transaction_state", 50, "compact", 0),
        ("__share_group_state", 50, "delete", 0),
    ] {
        let request = creation(name, (count, 1), &[("cleanup.policy", SET, Some(cleanup))]);
        assert_eq!(create(&mut cluster, &request).0, code, "{name}");
    }
}

#[test]
fn a_policy_rule_that_would_not_act_is_refused() {
    let mut cluster = Cluster::of(1);
    for (broker, key, value, reason) in [
        ("1", POLICY[2].0, "3", "for all brokers"),
        ("", POLICY[2].0, "0", "at least 1"),
        ("", POLICY[4].0, "(a", "regular expression"),
        ("", "raudal.topic.policy.partitions", "3", "Unknown"),
        ("", "raudal.topic.policies.max.partitions", "3", "Unknown"),
    ] {
        let error = cluster.configure_broker(broker, key, value).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[test]
fn the_resources_of_one_request_cannot_combine_to_a_policy_violation() {
    let mut cluster = with_policy(Cluster::of(3));
    let request = creation("a", (1, 3), &[("retention.ms", SET, Some("5"))]);
    assert_eq!(create(&mut cluster, &request), OK);
    let answers = tell(
        &mut cluster,
        &[
            (BROKER, "", &[("log.retention.ms", SET, Some("-1"))]),
            (TOPIC, "a", &[("retention.ms", DELETE, None)]),
        ],
    );
    assert_eq!([answers[0].0, answers[1].0], [0, VIOLATION]);
}

fn pick<T: Copy>(random: &mut StdRng, choices: &[T]) -> T {
    choices[random.random_range(0..choices.len())]
}

/// Sends the request that the seed selects. Returns its kind, and whether it has violated the policy.
fn random_request(cluster: &mut Cluster, seed: u64) -> (usize, bool) {
    let random = &mut StdRng::seed_from_u64(seed);
    let name = pick(random, &["a", "b", "c", "x"]);
    let (key, default_key, values) = pick(
        random,
        &[
            ("retention.ms", "log.retention.ms", ["5", "604800001", "-1"]),
            (
                "cleanup.policy",
                "log.cleanup.policy",
                ["compact", "compact,delete", ""],
            ),
            (
                "min.insync.replicas",
                "min.insync.replicas",
                ["1", "2", "3"],
            ),
            ("segment.ms", "log.roll.ms", ["1", "2", "3"]),
        ],
    );
    let edit = (
        key,
        pick(random, &[SET, SET, DELETE]),
        Some(pick(random, &values)),
    );
    let replicas = pick::<&[i32]>(
        random,
        &[&[1], &[2, 4], &[1, 2, 3], &[2, 3, 4], &[1, 2, 3, 4]],
    );
    let kind = random.random_range(0..7_usize);
    let message = match kind {
        0 => {
            let counts = (pick(random, &[-1, 3, 4]), pick(random, &[-1, 2, 3, 4]));
            create(cluster, &creation(name, counts, &[edit])).1
        }
        1 => {
            let mut request = creation(name, (-1, -1), &[edit]);
            request.topics[0]
                .assignments
                .push(CreatableReplicaAssignment {
                    partition_index: 0,
                    broker_ids: replicas.to_vec(),
                });
            create(cluster, &request).1
        }
        2 => tell_one(cluster, TOPIC, name, edit).1,
        3 => {
            tell_one(
                cluster,
                BROKER,
                pick(random, &["", "", "1"]),
                (default_key, edit.1, edit.2),
            )
            .1
        }
        4 => {
            let response = cluster.tell(2, &legacy(&[(TOPIC, name, &[(key, edit.2)])]));
            response.responses[0]
                .error_message
                .as_ref()
                .map(ToString::to_string)
        }
        _ if cluster.image.topic(name).is_none() => None,
        5 => cluster
            .add_partition(name, None)
            .err()
            .map(|error| error.to_string()),
        _ => cluster
            .reassign(name, random.random_bool(0.8).then_some(replicas))
            .err()
            .map(|error| error.to_string()),
    };
    (
        kind,
        message.is_some_and(|text| text.contains("raudal.topic.policy.")),
    )
}

/// By how much a partition exceeds each rule of [`POLICY`], computed without the product's check.
fn excess(cluster: &Cluster, name: &str, index: i32) -> [usize; 5] {
    let image = &cluster.image;
    let Some(topic) = image.topic(name) else {
        return [0; 5];
    };
    let factor = topic.partition(index).unwrap().replication_factor();
    let retention = |broker: &str| -> usize {
        let value = |key: &str| {
            let default = |broker: &str| {
                image.config(ConfigResourceType::Broker, broker, &format!("log.{key}"))
            };
            image
                .config(ConfigResourceType::Topic, name, key)
                .or(default(broker))
                .or(default(""))
        };
        match (value("cleanup.policy"), value("retention.ms")) {
            (Some("compact"), _) => 0,
            (Some(""), _) | (_, Some("-1")) => 2,
            (_, retention) => usize::from(retention == Some("604800001")),
        }
    };
    [
        3_usize.saturating_sub(factor),
        2_usize.saturating_sub(image.min_insync_replicas(name, factor)),
        topic.partition_count().saturating_sub(3),
        retention("1").max(retention("2")),
        usize::from(name == "x"),
    ]
}

#[test]
fn the_policy_refuses_exactly_the_requests_that_add_or_worsen_a_violation() {
    let mut refusals = [0; 7];
    for seed in 0..60 {
        let mut cluster = Cluster::of(4);
        for step in 0..10 {
            random_request(&mut cluster, seed * 100 + step);
        }
        let mut cluster = with_policy(cluster);
        for step in 10..50 {
            let mut free = Cluster {
                image: cluster.image.clone(),
                ..Cluster::empty()
            };
            tell(
                &mut free,
                &[(BROKER, "", &POLICY.map(|(key, ..)| (key, DELETE, None)))],
            );
            random_request(&mut free, seed * 100 + step);
            let is_worse = free.image.topics().any(|topic| {
                let name = topic.name();
                let former = cluster.image.topic(name).unwrap_or(topic);
                former.partitions().any(|(index, _)| {
                    let (before, after) =
                        (excess(&cluster, name, index), excess(&free, name, index));
                    after
                        .into_iter()
                        .zip(before)
                        .any(|(after, before)| after > before)
                })
            });
            let hash = metadata::content_hash(&cluster.image);
            let (kind, is_refused) = random_request(&mut cluster, seed * 100 + step);
            assert_eq!(
                is_refused, is_worse,
                "seed {seed}, step {step}, kind {kind}"
            );
            if is_refused {
                assert_eq!(metadata::content_hash(&cluster.image), hash);
                refusals[kind] += 1;
            }
        }
    }
    assert!(refusals.iter().all(|count| *count > 5), "{refusals:?}");
}
