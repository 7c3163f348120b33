//! Load reports and the balancer's timers. `simcluster` tests them together with the controller.
#![cfg(test)]

use std::time::Duration;

use balance::balancer::{BalanceRound, Balancer, BalancerInput, HealRequestError};
use balance::load::{
    BrokerLoadReport, LoadReportHeader, LoadTable, LoadTracker, REPORTED_REPLICAS_MAX,
    ReplicaSample,
};
use balance::model::DirectoryModel;
use balance::settings::{BalanceMode, BalanceSettings};
use metadata::{MetadataImage, MetadataRecord, replay, v1};
use types::{DirectoryId, NodeId, TopicId, Uuid};

const TOPIC: TopicId = TopicId(Uuid::from_bytes([7; 16]));
const DISK: DirectoryId = DirectoryId(Uuid::from_bytes([9; 16]));
const MIB: u64 = 1 << 20;

#[derive(Default)]
struct Cluster {
    image: MetadataImage,
    loads: LoadTable,
    settings: BalanceSettings,
    trackers: [LoadTracker; 4],
    now: Duration,
}

impl Cluster {
    /// Brokers 0 to 3, and one partition of 1 MiB on the first three.
    fn new(mode: BalanceMode) -> Self {
        let mut cluster = Self::default();
        cluster.settings.mode = mode;
        cluster.commit(v1::FeatureLevel {
            name: "raudal.version".into(),
            level: 11,
        });
        for broker_id in 0..4 {
            cluster.commit(v1::RegisterBroker {
                broker_id,
                incarnation: vec![1; 16].into(),
                log_dirs: vec![vec![9; 16].into()],
                ..Default::default()
            });
        }
        cluster.commit(v1::Topic {
            name: "t".into(),
            topic_id: vec![7; 16].into(),
            created_at_level: 11,
        });
        cluster.commit(v1::Partition {
            topic_id: vec![7; 16].into(),
            replicas: vec![0, 1, 2],
            isr: vec![0, 1, 2],
            leader: Some(0),
            ..Default::default()
        });
        cluster
    }

    fn commit(&mut self, record: impl Into<MetadataRecord>) {
        self.image = replay(&self.image, self.image.offset() + 1, &[record.into()])
            .unwrap()
            .0;
    }

    fn fence(&mut self, broker_id: i32) {
        let broker_epoch = self.image.broker(NodeId(broker_id)).unwrap().epoch.0;
        self.commit(v1::BrokerChange {
            broker_id,
            broker_epoch,
            fenced: Some(true),
            ..Default::default()
        });
    }

    /// Replaces broker 2 with broker 3.
    fn reassign(&mut self, is_finished: bool) {
        let list = |nodes: &[i32]| {
            Some(v1::NodeList {
                nodes: nodes.to_vec(),
            })
        };
        let change = v1::PartitionChange {
            topic_id: vec![7; 16].into(),
            partition_epoch: self.image.partition(TOPIC, 0).unwrap().partition_epoch.0 + 1,
            moved_by_balancer: Some(!is_finished),
            ..Default::default()
        };
        self.commit(if is_finished {
            let directories = Some(v1::DirectoryList {
                directories: vec![vec![9; 16].into(); 3],
            });
            v1::PartitionChange {
                replicas: list(&[0, 1, 3]),
                isr: list(&[0, 1, 3]),
                directories,
                ..change
            }
        } else {
            v1::PartitionChange {
                replicas: list(&[0, 1, 3, 2]),
                adding_replicas: list(&[3]),
                removing_replicas: list(&[2]),
                ..change
            }
        });
    }

    /// Puts the replica of broker 2 into a directory that is offline.
    fn fail_disk(&mut self) {
        let directories = [9, 9, 8].map(|byte| vec![byte; 16].into()).to_vec();
        self.commit(v1::PartitionChange {
            topic_id: vec![7; 16].into(),
            partition_epoch: 1,
            isr: Some(v1::NodeList { nodes: vec![0, 1] }),
            directories: Some(v1::DirectoryList { directories }),
            ..Default::default()
        });
    }

    fn input(&self) -> BalancerInput<'_> {
        BalancerInput {
            image: &self.image,
            loads: &self.loads,
            settings: &self.settings,
            now: self.now,
        }
    }

    fn report(&mut self, id: u8, samples: &[ReplicaSample]) -> Vec<BrokerLoadReport> {
        let broker = NodeId(id.into());
        let directory = DirectoryModel {
            id: DISK,
            capacity_bytes: 100 * MIB,
            used_bytes: samples.iter().filter_map(|sample| sample.bytes).sum(),
            ..Default::default()
        };
        let header = LoadReportHeader {
            broker,
            broker_epoch: self.image.broker(broker).unwrap().epoch,
            is_disk_full: false,
            directories: vec![directory],
        };
        let tracker = &mut self.trackers[usize::from(id)];
        tracker.sample(samples.iter().copied(), &self.settings, self.now);
        tracker.report(&header)
    }

    /// Lets the live brokers report for some minutes, and returns the rounds that were due. No proposal is committed.
    fn run(&mut self, balancer: &mut Balancer, minutes: u32) -> Vec<BalanceRound> {
        let mut rounds = Vec::new();
        for _ in 0..minutes * 6 {
            self.now += self.settings.interval;
            for id in 0..4_u8 {
                if self.image.is_live(NodeId(id.into())) {
                    for request in self.report(id, (id < 3).then(|| sample(0)).as_slice()) {
                        assert!(
                            !self
                                .loads
                                .on_report(&self.image, request, self.now)
                                .wants_full
                        );
                    }
                }
            }
            if balancer.is_round_due(&self.input()) {
                rounds.push(balancer.round(&self.input()));
            }
        }
        rounds
    }

    /// The targets of the first proposal within that time.
    fn proposed(&mut self, balancer: &mut Balancer, minutes: u32) -> Option<Option<Vec<NodeId>>> {
        let mut proposals = self
            .run(balancer, minutes)
            .into_iter()
            .flat_map(|round| round.proposals);
        proposals.next().map(|proposal| proposal.replicas)
    }
}

fn sample(index: i32) -> ReplicaSample {
    ReplicaSample {
        partition: (TOPIC, index),
        directory: DISK,
        bytes: Some(MIB),
        is_in_sync: true,
        ..Default::default()
    }
}

#[test]
fn an_idle_cluster_reports_no_replicas_and_runs_no_rounds() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Auto), &mut Balancer::default());
    assert!(!cluster.run(balancer, 5).is_empty());
    assert!(cluster.run(balancer, 120).is_empty());
    assert_eq!(cluster.report(0, &[sample(0)])[0].replicas, []);
    assert!(balancer.status(&cluster.input()).waiting.is_empty());
}

#[test]
fn a_rate_is_known_after_two_samples_and_decays_to_zero() {
    let mut cluster = Cluster::new(BalanceMode::Advise);
    cluster.report(0, &[sample(0)]);
    let written = [ReplicaSample {
        total_bytes_in: 10 * MIB,
        ..sample(0)
    }];
    cluster.now += cluster.settings.interval;
    assert_eq!(
        cluster.report(0, &written)[0].replicas[0]
            .1
            .unwrap()
            .bytes_in,
        MIB
    );
    assert!(!cluster.trackers[0].is_idle());
    for _ in 0..360 {
        cluster.now += cluster.settings.interval;
        cluster.report(0, &written);
    }
    assert!(cluster.trackers[0].is_idle());
}

#[test]
fn a_missing_or_repeated_request_makes_the_controller_ask_for_a_full_report() {
    let mut cluster = Cluster::new(BalanceMode::Advise);
    let samples: Vec<_> = (0..).take(REPORTED_REPLICAS_MAX * 3).map(sample).collect();
    let requests = cluster.report(0, &samples);
    let wants_full = [1, 0, 2, 0, 1, 2].map(|at| {
        cluster
            .loads
            .on_report(&cluster.image, requests[at].clone(), cluster.now)
            .wants_full
    });
    assert_eq!(wants_full, [true, false, true, true, false, false]);
}

#[test]
fn a_dead_broker_is_healed_after_the_limit_which_a_new_controller_restarts() {
    let mut cluster = Cluster::new(BalanceMode::Heal);
    cluster.fence(2);
    assert_eq!(cluster.proposed(&mut Balancer::default(), 29), None);
    let successor = &mut Balancer::default();
    assert_eq!(cluster.proposed(successor, 29), None);
    assert_eq!(
        cluster.proposed(successor, 2),
        Some(Some([0, 1, 3].map(NodeId).to_vec()))
    );
}

#[test]
fn the_mode_advise_plans_but_heals_only_on_request() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Advise), &mut Balancer::default());
    cluster.fence(2);
    assert_eq!(cluster.proposed(balancer, 60), None);
    assert_eq!(balancer.status(&cluster.input()).step_bytes, MIB);
    assert_eq!(
        balancer.heal(&cluster.input(), &[NodeId(1)]),
        Err(HealRequestError::Running(NodeId(1)))
    );
    balancer.heal(&cluster.input(), &[NodeId(2)]).unwrap();
    assert!(cluster.proposed(balancer, 1).is_some());
}

#[test]
fn a_wide_outage_is_reported_instead_of_healed() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Auto), &mut Balancer::default());
    cluster.fence(1);
    cluster.fence(2);
    let last = cluster.run(balancer, 60).pop().unwrap();
    assert_eq!(last.proposals, []);
    assert!(last.unmet[0].reason.starts_with("2 of 4 brokers are down"));
}

#[test]
fn a_move_to_a_failed_disk_is_cancelled() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Auto), &mut Balancer::default());
    cluster.reassign(false);
    let directories = [9, 9, 8, 9].map(|byte| vec![byte; 16].into()).to_vec();
    cluster.commit(v1::PartitionChange {
        topic_id: vec![7; 16].into(),
        partition_epoch: 2,
        directories: Some(v1::DirectoryList { directories }),
        ..Default::default()
    });
    assert_eq!(cluster.proposed(balancer, 1), Some(None));
}

#[test]
fn a_finished_move_counts_before_the_brokers_have_reported_it() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Auto), &mut Balancer::default());
    cluster.run(balancer, 1);
    cluster.reassign(true);
    let brokers = balancer.model(&cluster.input()).brokers;
    let used: Vec<_> = brokers
        .iter()
        .map(|broker| broker.directories[0].used_bytes)
        .collect();
    assert_eq!(used, [MIB, MIB, 0, MIB]);
}

#[test]
fn a_move_is_reported_when_it_stalls_and_cancelled_when_the_mode_is_lowered() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Auto), &mut Balancer::default());
    cluster.reassign(false);
    assert_eq!(cluster.proposed(balancer, 8), None);
    assert!(
        balancer.status(&cluster.input()).unmet[0]
            .reason
            .contains("t-0 has made no progress")
    );
    cluster.settings.mode = BalanceMode::Advise;
    assert_eq!(cluster.proposed(balancer, 1), Some(None));
}

#[test]
fn a_failed_disk_is_healed_after_the_limit_or_on_request() {
    let healed = Some(Some([0, 1, 3].map(NodeId).to_vec()));
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Heal), &mut Balancer::default());
    cluster.fail_disk();
    assert_eq!(cluster.proposed(balancer, 29), None);
    assert_eq!(cluster.proposed(balancer, 3), healed);
    for mode in [BalanceMode::Advise, BalanceMode::Off] {
        let balancer = &mut Balancer::default();
        cluster.settings.mode = mode;
        assert_eq!(cluster.proposed(balancer, 60), None);
        balancer.heal(&cluster.input(), &[NodeId(2)]).unwrap();
        assert_eq!(cluster.proposed(balancer, 1), healed);
    }
}

#[test]
fn a_peak_size_is_remembered_for_at_least_a_day() {
    let (mut cluster, balancer) = (Cluster::new(BalanceMode::Auto), &mut Balancer::default());
    let peak = ReplicaSample {
        bytes: Some(9 * MIB),
        ..sample(0)
    };
    for request in cluster.report(0, &[peak]) {
        assert!(
            !cluster
                .loads
                .on_report(&cluster.image, request, cluster.now)
                .wants_full
        );
    }
    balancer.round(&cluster.input());
    for regrowth_bytes in [8 * MIB, 0] {
        cluster.run(balancer, 25 * 60);
        let model = balancer.model(&cluster.input());
        assert_eq!(model.topics[0].partitions[0].regrowth_bytes, regrowth_bytes);
    }
}
