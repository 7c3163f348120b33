//! The engine with brokers whose reports a test scripts.

mod manifest_counts;
mod racks;

use std::sync::Arc;

use metadata::DemotionCause::{Flapping, FullDisk, Network, SlowDisk, WrongClock};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rpc::BrokerHealthReport;

use super::*;
use crate::active::{BatchRequirement, ControllerEvent, DecisionTime, EngineConfig, reply};
use crate::decide::testing::{Cluster, nodes, registration};

const SECOND: Duration = Duration::from_secs(1);
const DAY_MS: i64 = 86_400_000;

struct Scene {
    cluster: Cluster,
    engine: ControllerEngine,
    now: Duration,
    silent: Vec<i32>,
    /// The metadata offset at which the brokers are stuck.
    applied_offset: Option<MetadataOffset>,
}

impl Scene {
    fn new(controller: i32) -> Self {
        Self::in_racks(3, controller)
    }

    fn in_racks(broker_count: i32, controller: i32) -> Self {
        let mut cluster = Cluster::empty();
        for id in 1..=broker_count {
            let mut broker = registration(id);
            broker.rack = Some((id % 3).to_string());
            cluster.join(&broker);
        }
        cluster.create("t", &[&[1, 2, 3], &[2, 3, 1], &[3, 1, 2]]);
        cluster.create("alone", &[&[1]]);
        let config = EngineConfig {
            settings: cluster.settings.clone(),
            cluster_id: None,
            new_cluster_id: None,
            session_timeout: 3 * SECOND,
        };
        let now = Duration::ZERO;
        let mut engine = ControllerEngine::new(NodeId(controller), config, [1; 32], now);
        engine.begin_term(&cluster.image, now);
        let mut scene = Self {
            cluster,
            engine,
            now,
            silent: Vec::new(),
            applied_offset: None,
        };
        scene.run(3, healthy);
        scene
    }

    /// Returns the first broker that is demoted afterwards.
    fn run(
        &mut self,
        seconds: u32,
        fault: impl Fn(i32, &mut BrokerHealthReport),
    ) -> Option<(i32, DemotionCause)> {
        for _ in 0..seconds * 2 {
            self.now += SECOND / 2;
            for broker in (1..).take(self.cluster.image.brokers().count()) {
                let mut report = BrokerHealthReport {
                    disk_latency: Some(SECOND / 500),
                    ..BrokerHealthReport::default()
                };
                fault(broker, &mut report);
                if !self.silent.contains(&broker) {
                    self.heartbeat(NodeId(broker), report);
                }
            }
        }
        self.cluster
            .image
            .demoted()
            .next()
            .map(|(id, cause)| (id.0, cause))
    }

    /// Broker 2 proposes an ISR without broker 1, which has not followed it. Returns whether that is accepted.
    fn removes_silent_broker(&mut self, topic: &str, index: i32) -> bool {
        let partition = self.cluster.partition(topic, index);
        let member = |id| rpc::IsrMember {
            node: NodeId(id),
            broker_epoch: BrokerEpoch::NONE,
        };
        let update = rpc::PartitionUpdate {
            topic_id: self.cluster.image.topic(topic).unwrap().id(),
            index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: vec![member(2), member(3)],
            incomplete: Vec::new(),
            stays_eligible: false,
            silent: nodes(&[1]),
        };
        let proposals = rpc::alter_partitions::IsrProposals {
            broker: NodeId(2),
            broker_epoch: self.cluster.epoch(NodeId(2)),
            number: 0,
            updates: vec![update],
        };
        self.decide(ControllerEvent::AlterPartitions {
            proposals,
            reply: reply().0,
        });
        self.cluster.partition(topic, index).isr == nodes(&[2, 3])
    }

    fn heartbeat(&mut self, broker: NodeId, report: BrokerHealthReport) {
        let (cluster, offset) = (&self.cluster, self.cluster.image.offset());
        let event = ControllerEvent::Heartbeat {
            broker,
            epoch: cluster.epoch(broker),
            state: HeartbeatState {
                metadata_offset: self.applied_offset.unwrap_or(offset),
                want_fence: false,
                want_shutdown: false,
                offline_log_dirs: Vec::new(),
                cordoned_log_dirs: Vec::new(),
                image_hash: None,
                health: Some(report),
            },
            reply: reply().0,
        };
        self.decide(event);
    }

    /// Runs one batch. Without an event, only the time has passed.
    fn decide(&mut self, event: impl Into<Option<ControllerEvent>>) {
        let Self {
            cluster,
            engine,
            now,
            ..
        } = self;
        let mut batch = engine
            .open_batch(&cluster.image, cluster.image.offset() + 1, 1, *now)
            .unwrap()
            .unwrap();
        if let Some(event) = event.into() {
            let time = DecisionTime {
                monotonic: *now,
                wall_ms: 0,
            };
            engine.decide(&mut batch, event, time);
        }
        if let BatchRequirement::Commit(records) = engine.close_batch(&mut batch, true, *now) {
            cluster.commit(&records);
            cluster.check_snapshot();
        }
        engine.on_committed(batch, &Arc::new(cluster.image.clone()), true, *now);
    }

    #[track_caller]
    fn expect(&self, topic: &str, leader: i32, isr: &[i32]) {
        let partition = self.cluster.partition(topic, 0);
        assert_eq!(
            (partition.leader, partition.isr),
            (Some(NodeId(leader)), nodes(isr))
        );
    }
}

fn healthy(_: i32, _: &mut BrokerHealthReport) {}

fn stalled(links: &[(i32, i32)]) -> impl Fn(i32, &mut BrokerHealthReport) {
    stalled_for(3 * SECOND, links)
}

fn stalled_for(stall: Duration, links: &[(i32, i32)]) -> impl Fn(i32, &mut BrokerHealthReport) {
    move |broker, report| {
        for (_, to) in links.iter().filter(|(from, _)| *from == broker) {
            report.peer_stalls.insert(NodeId(*to), stall);
        }
    }
}

fn cut_off() -> impl Fn(i32, &mut BrokerHealthReport) {
    stalled(&[(1, 2), (1, 3)])
}

fn disks(ms: [u64; 3]) -> impl Fn(i32, &mut BrokerHealthReport) {
    move |broker, report| {
        report.disk_latency = Some(Duration::from_millis(
            ms[usize::try_from(broker - 1).unwrap()],
        ));
    }
}

#[test]
fn a_leader_without_followers_is_demoted_and_keeps_what_only_it_has() {
    let mut scene = Scene::new(100);
    assert_eq!(scene.run(1, cut_off()), Some((1, Network)));
    scene.expect("t", 2, &[1, 2, 3]);
    scene.expect("alone", 1, &[1]);
    scene.cluster.create("new", &[&[1, 2, 3]]);
    assert_eq!(scene.run(60, cut_off()), Some((1, Network)));
    scene.expect("new", 2, &[1, 2, 3]);
}

#[test]
fn a_broker_whose_links_stall_in_turn_is_demoted_instead_of_its_peer() {
    for controller in [2, 100] {
        let mut scene = Scene::new(controller);
        scene.run(1, |broker, report| {
            if broker == 1 {
                report.peer_stalls.insert(NodeId(2), SECOND / 2);
            }
        });
        assert_eq!(scene.run(5, healthy), None);
        assert_eq!(scene.run(1, stalled(&[(2, 3)])), Some((2, Network)));
    }
}

#[test]
fn a_former_leader_stays_in_the_isr_while_it_may_still_hold_its_lease() {
    for is_moved_by_drain in [false, true] {
        let mut scene = Scene::new(100);
        scene.applied_offset = Some(scene.cluster.image.offset());
        if is_moved_by_drain {
            let drain = metadata::BROKER_DRAIN;
            scene.cluster.configure_broker("1", drain, "true").unwrap();
        }
        scene.run(3, cut_off());
        assert!(!scene.removes_silent_broker("t", 0));
        assert!(scene.removes_silent_broker("t", 1), "it never led this one");
        scene.run(1, cut_off());
        assert!(scene.removes_silent_broker("t", 0));
    }
}

#[test]
fn a_new_controller_keeps_a_silent_replica_until_it_reports_current_metadata() {
    let mut scene = Scene::new(100);
    scene.run(1, cut_off());
    scene.engine.begin_term(&scene.cluster.image, scene.now);
    assert!(!scene.removes_silent_broker("t", 0));
    scene.run(1, cut_off());
    assert!(scene.removes_silent_broker("t", 0));
}

#[test]
fn a_reassignment_that_removes_the_leader_elects_no_demoted_broker() {
    let mut scene = Scene::new(100);
    scene.applied_offset = Some(scene.cluster.image.offset());
    scene.run(1, cut_off());
    scene.expect("t", 2, &[1, 2, 3]);
    scene.cluster.reassign("t", Some(&[1, 3])).unwrap();
    scene.expect("t", 3, &[1, 3]);
}

#[test]
fn only_a_replica_with_all_acknowledged_records_succeeds_a_demoted_leader() {
    for (min_isr, leader, isr) in [("2", 3, &[1, 3][..]), ("1", 1, &[1])] {
        let mut scene = Scene::new(100);
        scene.cluster.set_min_isr("t", min_isr);
        scene.cluster.set_isr("t", 0, &[1, 3]);
        scene.cluster.set_isr("t", 0, &[1]);
        scene.run(5, cut_off());
        scene.expect("t", leader, isr);
    }
}

#[test]
fn an_eligible_replica_that_can_catch_up_does_so_before_it_succeeds_a_demoted_leader() {
    let mut scene = Scene::new(100);
    scene.cluster.set_isr("t", 0, &[1]);
    assert_eq!(scene.run(5, disks([4000, 2, 2])), Some((1, SlowDisk)));
    scene.expect("t", 1, &[1]);
    scene.cluster.set_isr("t", 0, &[1, 3]);
    scene.run(1, disks([4000, 2, 2]));
    scene.expect("t", 3, &[1, 3]);
}

#[test]
fn one_slow_probe_does_not_prolong_a_demotion() {
    let mut scene = Scene::new(100);
    assert!(scene.run(1, disks([4000, 2, 2])).is_some());
    scene.run(5, healthy);
    scene.run(2, disks([100, 2, 2]));
    assert_eq!(scene.run(3, healthy), None);
}

#[test]
fn a_leader_is_not_demoted_for_followers_that_are_dead_or_reconnecting() {
    let mut scene = Scene::new(100);
    scene.silent = vec![2, 3];
    scene.run(2, healthy);
    assert_eq!(scene.run(3, cut_off()), None);
    scene.silent.clear();
    assert_eq!(scene.run(2, cut_off()), None);
}

#[test]
fn no_broker_is_demoted_when_all_are_equally_overloaded() {
    let mut scene = Scene::new(100);
    let all_links = stalled(&[(1, 2), (2, 3), (3, 1)]);
    scene.run(1, |broker, report| {
        all_links(broker, report);
        report
            .peer_stalls
            .values_mut()
            .for_each(|stall| *stall = SECOND);
        report.disk_latency = Some(SECOND);
    });
    let overloaded = |broker, report: &mut BrokerHealthReport| {
        all_links(broker, report);
        disks([5000, 1000, 2000])(broker, report);
    };
    assert_eq!(scene.run(60, overloaded), None);
}

#[test]
fn a_slow_disk_is_demoted_after_thirty_seconds_and_a_hanging_or_full_one_at_once() {
    let mut scene = Scene::new(100);
    assert_eq!(scene.run(29, disks([2, 100, 5])), None);
    assert_eq!(scene.run(1, disks([2, 100, 5])), Some((2, SlowDisk)));
    assert_eq!(
        Scene::new(100).run(1, disks([2, 2, 4000])),
        Some((3, SlowDisk))
    );
    let full = Scene::new(100).run(1, |broker, report| report.is_disk_full = broker == 1);
    assert_eq!(full, Some((1, FullDisk)));
}

#[test]
fn a_wrong_clock_is_demoted_and_does_not_move_the_cluster_time() {
    for skew_ms in [-DAY_MS, DAY_MS] {
        let mut scene = Scene::new(3);
        let demoted = scene.run(1, |broker, report| {
            report.wall_ms = skew_ms * i64::from(broker == 2);
        });
        assert_eq!(demoted, Some((2, WrongClock)));
        let detector = &scene.engine.demotions.detector;
        assert_eq!(
            detector.cluster_time_ms(&scene.cluster.image, 0, scene.now),
            Some(0)
        );
    }
}

#[test]
fn each_relapse_doubles_the_time_until_a_broker_is_reinstated() {
    let mut scene = Scene::new(100);
    for probation in [10, 20, 40] {
        scene.run(1, cut_off());
        assert_eq!(scene.run(probation - 1, healthy), Some((1, Network)));
        assert_eq!(scene.run(1, healthy), None);
    }
}

#[test]
fn a_flapping_broker_stays_demoted_from_its_second_timeout_on() {
    let mut scene = Scene::new(100);
    for flap in 1..=4 {
        scene.silent = vec![1];
        scene.run(5, healthy);
        scene.silent.clear();
        assert_eq!(scene.run(25, healthy), (flap > 1).then_some((1, Flapping)));
    }
    assert_eq!(scene.run(25, healthy), None);
}

#[test]
fn switching_demotion_off_reinstates_the_broker() {
    let mut scene = Scene::new(100);
    assert!(scene.run(1, cut_off()).is_some());
    scene
        .cluster
        .configure_broker("", "raudal.demotion.enable", "false")
        .unwrap();
    assert_eq!(scene.run(1, cut_off()), None);
}

#[test]
fn a_controller_resigns_when_it_demotes_its_own_broker() {
    for controller in [1, 2] {
        let mut scene = Scene::new(controller);
        assert_eq!(scene.run(1, cut_off()), Some((1, Network)));
        assert_eq!(scene.engine.demotions.wants_resignation, controller == 1);
    }
}

#[test]
fn after_any_history_of_stalls_no_stalled_link_is_between_two_leaders() {
    for seed in 0..40 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut scene = Scene::new(random.random_range(1..=4));
        for _ in 0..5 {
            let sick = random.random_range(1..=3);
            let peers = (1..=3).filter(|peer| *peer != sick);
            let mut links: Vec<_> = peers
                .flat_map(|peer| [(sick, peer), (peer, sick)])
                .collect();
            links.retain(|_| random.random());
            scene.run(5, stalled(&links));
            let partitions = [0, 1, 2].map(|index| scene.cluster.partition("t", index));
            let leads = |id: &i32| partitions.iter().any(|one| one.leader == Some(NodeId(*id)));
            assert!(partitions.iter().all(|one| one.isr.len() == 3));
            assert!(
                !links.iter().any(|(from, to)| leads(from) && leads(to)),
                "seed {seed}: {partitions:?} with {links:?}"
            );
        }
    }
}

#[test]
fn delegation_tokens_expire_by_the_cluster_time() {
    for (brokers_ms, token_count) in [(-DAY_MS, 1), (0, 0)] {
        let mut scene = Scene::new(100);
        scene.run(1, |_, report| report.wall_ms = brokers_ms);
        let token = metadata::v1::DelegationToken {
            id: "token".to_owned(),
            owner: "User:ana".to_owned(),
            requester: "User:ana".to_owned(),
            expires_ms: -DAY_MS / 2,
            fingerprint: vec![1_u8; 32].into(),
            ..metadata::v1::DelegationToken::default()
        };
        scene.cluster.commit(&[token.into()]);
        scene.run(1, |_, report| report.wall_ms = brokers_ms);
        assert_eq!(scene.cluster.image.token_count(), token_count);
    }
}

#[test]
fn there_is_a_cluster_time_between_infrequent_heartbeats() {
    let scene = Scene::new(1);
    let (detector, later) = (&scene.engine.demotions.detector, scene.now + 9 * SECOND);
    assert_eq!(
        detector.cluster_time_ms(&scene.cluster.image, 9000, later),
        Some(9000)
    );
}
