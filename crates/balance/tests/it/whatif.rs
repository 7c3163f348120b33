//! Forecasts for small clusters whose images are built from real records.

#![cfg(test)]

use std::sync::Arc;

use balance::model::{
    BrokerModel, ClusterModel, DirectoryModel, PartitionModel, PlacementRole, ReplicaModel,
    TopicModel,
};
use balance::queries::LISTED_MAX;
use balance::settings::{BalanceMode, BalanceSettings};
use balance::whatif::{
    FailureKind, FailureTarget, ForecastInput, ScenarioForecast, WhatIfError, WhatIfQuery,
    WhatIfResponse, forecast, simulate_failure,
};
use metadata::{MetadataImage, MetadataRecord, v1};
use types::{NodeId, OFFSETS_TOPIC};

const GIB: u64 = 1 << 30;

/// Each broker has two disks of 100 GiB. Partitions have 1 GiB, and alternate between the disks.
#[derive(Default)]
struct ForecastFixture {
    image: MetadataImage,
    settings: BalanceSettings,
    voters: Vec<(NodeId, bool)>,
    unreported: Vec<NodeId>,
}

fn id_bytes<Bytes: From<Vec<u8>>>(first: i32, second: i32) -> Bytes {
    [first, second, 1, 1].map(i32::to_be_bytes).concat().into()
}

impl ForecastFixture {
    /// One broker for each letter, which is its rack.
    fn new(racks: &str) -> Self {
        let mut cluster = Self::default();
        let name = metadata::feature::ELIGIBLE_LEADER_REPLICAS.to_owned();
        cluster.commit(v1::FeatureLevel { name, level: 1 });
        for (broker_id, rack) in (1..).zip(racks.chars()) {
            cluster.commit(v1::RegisterBroker {
                broker_id,
                incarnation: id_bytes(broker_id, 9),
                rack: Some(rack.to_string()),
                log_dirs: vec![id_bytes(broker_id, 0), id_bytes(broker_id, 1)],
                ..Default::default()
            });
        }
        cluster
    }

    fn commit(&mut self, record: impl Into<MetadataRecord>) {
        let offset = self.image.offset() + 1;
        (self.image, _) = metadata::replay(&self.image, offset, &[record.into()]).unwrap();
    }

    fn topic<const N: usize>(mut self, name: &str, assignments: &[[i32; N]]) -> Self {
        let number = self.image.topic_count().try_into().unwrap();
        self.commit(v1::Topic {
            name: name.to_owned(),
            topic_id: id_bytes(number, 8),
            ..Default::default()
        });
        for (index, replicas) in (0..).zip(assignments) {
            self.commit(v1::Partition {
                topic_id: id_bytes(number, 8),
                index,
                replicas: replicas.to_vec(),
                directories: replicas.map(|id| id_bytes(id, index % 2)).to_vec(),
                isr: replicas.to_vec(),
                leader: Some(replicas[0]),
                ..Default::default()
            });
        }
        self
    }

    fn configure(&mut self, topic: &str, key: &str, value: &str) {
        self.commit(v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: topic.to_owned(),
            key: key.to_owned(),
            value: Some(value.to_owned()),
        });
    }

    fn set_fenced(&mut self, broker_id: i32, fenced: bool) {
        let broker_epoch = self.image.broker(NodeId(broker_id)).unwrap().epoch.0;
        self.commit(v1::BrokerChange {
            broker_id,
            broker_epoch,
            fenced: Some(fenced),
            ..Default::default()
        });
    }

    fn model(&self) -> ClusterModel {
        let brokers = self.image.brokers().map(|broker| {
            let directories = (0..).zip(&broker.log_dirs).map(|(position, id)| {
                let replicas = self
                    .image
                    .partitions_of(broker.id)
                    .filter(|(_, index, _)| index % 2 == position);
                DirectoryModel {
                    id: *id,
                    path: format!("/data/{position}"),
                    capacity_bytes: 100 * GIB,
                    used_bytes: replicas.count() as u64 * GIB,
                    ..Default::default()
                }
            });
            BrokerModel {
                id: broker.id,
                rack: broker.rack.clone(),
                role: if broker.fenced {
                    PlacementRole::Away
                } else {
                    PlacementRole::Open
                },
                is_down: broker.fenced,
                directories: directories
                    .filter(|_| !self.unreported.contains(&broker.id))
                    .collect(),
                ..Default::default()
            }
        });
        let topics = self.image.topics().map(|topic| {
            let partitions = topic.partitions().map(|(index, partition)| {
                let replicas = partition.replicas.iter().map(|broker| ReplicaModel {
                    broker: *broker,
                    directory: (!self.unreported.contains(broker))
                        .then_some(u16::from(index % 2 == 1)),
                    bytes: GIB,
                    is_in_sync: partition.isr.contains(broker),
                    is_eligible: partition.elr.contains(broker),
                    ..Default::default()
                });
                PartitionModel {
                    index,
                    replicas: replicas.collect(),
                    leader: partition.leader,
                    bytes: GIB,
                    bytes_in: 100,
                    ..Default::default()
                }
            });
            TopicModel {
                name: Arc::clone(topic.name()),
                partitions: partitions.collect(),
                ..Default::default()
            }
        });
        ClusterModel {
            brokers: brokers.collect(),
            topics: topics.collect(),
        }
    }

    fn input<'a>(&'a self, model: &'a ClusterModel) -> ForecastInput<'a> {
        ForecastInput {
            image: &self.image,
            model,
            settings: &self.settings,
            voters: &self.voters,
        }
    }

    fn query(&self, query: WhatIfQuery) -> Result<WhatIfResponse, WhatIfError> {
        forecast(&self.input(&self.model()), &query)
    }

    fn scenario(&self, query: WhatIfQuery) -> ScenarioForecast {
        self.query(query).unwrap().scenarios.remove(0)
    }
}

fn targets(text: &str) -> Vec<FailureTarget> {
    text.split_whitespace()
        .map(|word| word.parse().unwrap())
        .collect()
}

fn lose(text: &str) -> WhatIfQuery {
    WhatIfQuery::Lose {
        targets: targets(text),
        is_permanent: false,
    }
}

fn lose_for_good(text: &str) -> WhatIfQuery {
    WhatIfQuery::Lose {
        targets: targets(text),
        is_permanent: true,
    }
}

fn stop(text: &str) -> WhatIfQuery {
    WhatIfQuery::Stop {
        targets: targets(text),
    }
}

#[test]
fn losing_a_rack_sorts_partitions_by_what_is_left_of_them() {
    let cluster = ForecastFixture::new("aabc")
        .topic("t", &[[1, 2, 3], [1, 3, 4]])
        .topic(OFFSETS_TOPIC, &[[3, 4], [1, 2], [2, 4]]);
    let scenario = cluster.scenario(lose("rack:a"));
    let impact = scenario.partitions;
    assert_eq!(impact.offline.names, ["__consumer_offsets-1"]);
    assert_eq!(impact.read_only.names, ["t-0"]);
    assert_eq!(impact.single_replica.names, ["__consumer_offsets-2", "t-0"]);
    assert_eq!((impact.lost.count, scenario.leader_changes), (0, 3));
    assert_eq!(scenario.coordinators[0].unavailable, [1]);
    let survivor = &scenario.brokers[2];
    assert_eq!(
        (survivor.before.bytes_in, survivor.after.bytes_in),
        (Some(100), Some(300))
    );
    assert_eq!(
        cluster.scenario(lose_for_good("rack:a")).partitions.lost,
        impact.offline
    );
}

#[test]
fn a_forecast_separates_existing_damage_from_new_damage() {
    let mut cluster = ForecastFixture::new("aaaa")
        .topic("solo", &[[1]])
        .topic("t", &[[2, 3, 4]]);
    cluster.set_fenced(1, true);
    let response = cluster.query(lose("1 2")).unwrap();
    assert_eq!(response.existing.offline.names, ["solo-0"]);
    assert!(!response.is_harmful(), "{response:?}");
    assert_eq!(
        cluster.scenario(lose_for_good("1")).problems,
        ["1 partition would lose the last complete replica: solo-0"]
    );
}

#[test]
fn an_eligible_replica_takes_over_but_an_out_of_sync_one_needs_unclean_election() {
    let mut cluster = ForecastFixture::new("aa")
        .topic("clean", &[[1, 2]])
        .topic("eligible", &[[1, 2]])
        .topic("unclean", &[[1, 2]]);
    cluster.configure("eligible", "min.insync.replicas", "2");
    cluster.configure("unclean", "unclean.leader.election.enable", "true");
    cluster.set_fenced(2, true);
    cluster.set_fenced(2, false);
    let scenario = cluster.scenario(lose("1"));
    assert_eq!(scenario.partitions.offline.names, ["clean-0"]);
    assert_eq!(scenario.partitions.unclean_election.names, ["unclean-0"]);
    assert_eq!(scenario.leader_changes, 1);
}

#[test]
fn simultaneous_failures_are_replayed_in_the_worst_order() {
    let mut cluster = ForecastFixture::new("aa")
        .topic("strict", &[[1, 2]])
        .topic("t", &[[1, 2]]);
    cluster.configure("strict", "min.insync.replicas", "2");
    for text in [
        "disk:1/0 2",
        "2 disk:1/0",
        "disk:2/0 1",
        "disk:1/0 disk:1/1 2",
        "1 2 disk:1/0",
    ] {
        assert_eq!(
            cluster.scenario(lose(text)).partitions.lost.names,
            ["t-0"],
            "{text}"
        );
    }
}

#[test]
fn the_worst_order_is_chosen_for_each_partition() {
    let cluster = ForecastFixture::new("aa").topic("t", &[[1, 2], [1, 2]]);
    let scenario = cluster.scenario(lose("rack:a disk:1/0 disk:2/1"));
    assert_eq!(scenario.partitions.lost.names, ["t-0", "t-1"]);
}

#[test]
fn without_a_quorum_only_a_controlled_shutdown_moves_leaders() {
    let mut cluster = ForecastFixture::new("aaaa").topic("t", &[[1, 2], [2, 1], [2, 3]]);
    cluster.voters = vec![(NodeId(1), true), (NodeId(101), true), (NodeId(102), false)];
    for query in [lose("1"), stop("1 node:101"), stop("1 4")] {
        let scenario = cluster.scenario(query);
        assert_eq!(scenario.partitions.offline.names, ["t-0"]);
        assert_eq!(scenario.partitions.read_only.names, ["t-1"]);
        assert_eq!((scenario.leader_changes, scenario.moves), (0, None));
    }
    let scenario = cluster.scenario(stop("1"));
    assert_eq!((scenario.leader_changes, scenario.problems.len()), (1, 1));
    assert!(!scenario.quorum.has_majority);
    assert!(cluster.scenario(lose("node:102")).quorum.has_majority);
}

#[test]
fn a_forecast_without_a_quorum_says_which_clients_are_affected() {
    let mut cluster = ForecastFixture::new("aa").topic("t", &[[1, 2]]);
    cluster.voters = vec![(NodeId(1), true), (NodeId(101), true), (NodeId(102), false)];
    for (target, is_lost) in [("node:101", true), ("node:102", false)] {
        let notes = cluster.scenario(lose(target)).notes.join("; ");
        for subject in ["consumer groups", "share groups", "schema", "producer ID"] {
            assert_eq!(notes.contains(subject), is_lost, "{notes}");
        }
    }
}

#[test]
fn a_disk_takes_its_replicas_and_the_last_disk_takes_the_node() {
    let mut cluster = ForecastFixture::new("aa")
        .topic("solo", &[[1], [1]])
        .topic("t", &[[1, 2], [1, 2]]);
    cluster.voters = vec![(NodeId(1), true)];
    let scenario = cluster.scenario(lose("disk:1/data/1"));
    assert_eq!(scenario.partitions.lost.names, ["solo-1"]);
    assert_eq!(scenario.moves.unwrap().bytes, Some(GIB));
    let mut model = cluster.model();
    for directory in &mut model.brokers[0].directories {
        directory.file_system = Some(7);
    }
    let shared = simulate_failure(
        &cluster.input(&model),
        &targets("disk:1/1"),
        FailureKind::Crash,
    )
    .unwrap();
    assert_eq!(
        (shared.caused.lost.len(), shared.quorum.has_majority),
        (2, false)
    );
}

#[test]
fn healing_counts_bytes_and_time_unless_sizes_are_unknown() {
    let mut cluster = ForecastFixture::new("aaa").topic("t", &[[1, 2]; 4]);
    cluster.settings.bytes_per_second = GIB / 8;
    let scenario = cluster.scenario(lose("1"));
    let moves = scenario.moves.unwrap();
    assert_eq!(
        (moves.replicas, moves.bytes, moves.seconds),
        (4, Some(4 * GIB), Some(32))
    );
    assert_eq!(scenario.brokers[2].settled.bytes, Some(4 * GIB));
    cluster.unreported.push(NodeId(1));
    let scenario = cluster.scenario(lose("1"));
    let moves = scenario.moves.unwrap();
    assert_eq!(
        (moves.replicas, moves.bytes, moves.seconds),
        (4, None, None)
    );
    assert_eq!(scenario.brokers[2].settled.disk_percent, None);
    assert_eq!(
        cluster.query(WhatIfQuery::Grow { percent: 200 }),
        Err(WhatIfError::UnknownDiskUsage(1))
    );
}

#[test]
fn a_forecast_says_whether_healing_would_start_by_itself() {
    let mut cluster = ForecastFixture::new("aabbc").topic("t", &[[1, 3, 5]]);
    assert!(cluster.scenario(lose("1")).notes[0].ends_with("is advise"));
    cluster.settings.mode = BalanceMode::Heal;
    assert_eq!(
        cluster.scenario(lose("1")).notes,
        ["healing would start after 1800 s"]
    );
    assert!(cluster.scenario(lose("5")).notes[0].contains("rack"));
}

#[test]
fn remove_names_the_topic_that_prevents_it() {
    let remove = || WhatIfQuery::Remove { brokers: vec![1] };
    let cluster = ForecastFixture::new("aaa").topic("narrow", &[[1, 2]]);
    let scenario = cluster.scenario(remove());
    assert_eq!(
        (
            scenario.problems.len(),
            scenario.brokers[0].settled.replicas
        ),
        (0, 0)
    );
    let scenario = cluster.topic("wide", &[[1, 2, 3]]).scenario(remove());
    assert_eq!(
        scenario.problems,
        ["topic wide has replication factor 3, but 2 brokers would remain"]
    );
    let add_wide = |cluster: ForecastFixture, name| cluster.topic(name, &[[1, 2, 3]]);
    let many = ["a", "b", "c", "d", "e"]
        .into_iter()
        .fold(ForecastFixture::new("aaa"), add_wide);
    assert_eq!(
        many.scenario(remove()).problems,
        ["topics a, b, c and 2 more have replication factor 3, but 2 brokers would remain"]
    );
    let full = ForecastFixture::new("aa")
        .topic("ballast", &[[2]; 170])
        .topic("stuck", &[[1]]);
    assert_eq!(
        full.scenario(remove()).problems[0],
        "stuck-0 cannot be reassigned"
    );
}

#[test]
fn add_gives_a_broker_in_the_smallest_rack_its_share() {
    let cluster = ForecastFixture::new("aab").topic("t", &[[1, 3], [3, 2]].repeat(4));
    let scenario = cluster.scenario(WhatIfQuery::Add {
        count: 1,
        rack: None,
    });
    let new = &scenario.brokers[3];
    assert_eq!(
        (new.id, new.rack.as_deref(), new.settled.replicas),
        (4, Some("b"), 4)
    );
    assert_eq!(scenario.moves.unwrap().bytes, Some(4 * GIB));
}

#[test]
fn grow_fills_a_disk_unless_the_balancer_may_relieve_it() {
    let mut cluster = ForecastFixture::new("aa").topic("t", &[[1]; 20]);
    let grow = |percent| WhatIfQuery::Grow { percent };
    assert!(cluster.scenario(grow(900)).problems.is_empty());
    assert_eq!(
        cluster.scenario(grow(1100)).problems,
        ["a disk of broker 1 would be full: the data needs 110 % of it"]
    );
    cluster.settings.mode = BalanceMode::Heal;
    assert!(cluster.scenario(grow(1100)).problems.is_empty());
    assert_eq!(cluster.scenario(grow(3000)).problems.len(), 1);
}

#[test]
fn any_finds_the_worst_failure_of_each_kind() {
    let cluster = ForecastFixture::new("abbc")
        .topic("solo", &[[4]])
        .topic("t", &[[2, 3]; 2]);
    let response = cluster.query(WhatIfQuery::Any).unwrap();
    let names: Vec<_> = response
        .scenarios
        .iter()
        .map(|scenario| &scenario.name)
        .collect();
    assert_eq!(names, ["lose broker:4", "lose disk:4/0", "lose rack:b"]);
    assert_eq!(
        response.single_points_of_failure,
        targets("broker:4 disk:4/0 rack:b rack:c")
    );
}

#[test]
fn a_response_counts_all_partitions_but_lists_a_limited_number() {
    let cluster = ForecastFixture::new("a").topic("t", &[[1]; LISTED_MAX + 1]);
    let offline = cluster.scenario(stop("1")).partitions.offline;
    assert_eq!(
        (offline.count, offline.names.len()),
        (LISTED_MAX + 1, LISTED_MAX)
    );
    assert_eq!(offline.examples(), "t-0, t-1, t-2 and 998 more");
}

#[test]
fn invalid_queries_are_rejected_by_name() {
    let cluster = ForecastFixture::new("ab");
    for (query, message) in [
        (lose("1 7"), "broker:7 does not exist; choose from 1, 2"),
        (lose("rack:z"), "rack:z does not exist; choose from a, b"),
        (lose("disk:7/0"), "broker:7 does not exist"),
        (
            lose("disk:1/2"),
            "disk:1/2 does not exist; choose from 0 (/data/0), 1 (/data/1)",
        ),
        (lose(""), "the number of targets"),
        (stop("disk:1/0"), "disk:1/0 cannot be stopped"),
        (
            WhatIfQuery::Remove { brokers: vec![7] },
            "broker:7 does not exist",
        ),
        (
            WhatIfQuery::Add {
                count: usize::MAX,
                rack: None,
            },
            "the number of new brokers",
        ),
        (
            WhatIfQuery::Grow { percent: u32::MAX },
            "the load in percent",
        ),
    ] {
        let error = cluster.query(query).unwrap_err().to_string();
        assert!(error.starts_with(message), "{error}");
    }
    for text in ["zone:a", "broker:x", "disk:1", ""] {
        assert!(text.parse::<FailureTarget>().is_err(), "{text}");
    }
}
