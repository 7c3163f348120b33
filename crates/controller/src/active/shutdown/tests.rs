use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::DemotionCause;
use metadata::v1::Restart;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rpc::{RegistrationParams, SHUTDOWN_TRY_TIMEOUT, ShutdownRequest, ShutdownVerdict};
use types::{NodeId, Uuid};

use super::expected_voters;
use super::permits::{CLUSTER_STOP_DELAY, ShutdownContext, ShutdownPermits};
use crate::decide::BrokerHeartbeatError;
use crate::decide::demotion::set_demotion;
use crate::decide::testing::{Cluster, restarted};

const SECOND: Duration = Duration::from_secs(1);
const SESSION: Duration = Duration::from_secs(3);
const NOTICE_TIME: Duration = SESSION.saturating_add(SHUTDOWN_TRY_TIMEOUT);

/// Brokers have ids from 1. Voters with other ids are dedicated controllers.
struct Fixture {
    cluster: Cluster,
    voters: Vec<i32>,
    /// The nodes that the controller knows to be down.
    down: BTreeSet<i32>,
    /// The time of each node's last heartbeat, unless it is `now`.
    heard_at: BTreeMap<i32, Duration>,
    stalled: Option<NodeId>,
    permits: ShutdownPermits,
    now: Duration,
}

impl Fixture {
    fn new(brokers: i32, voters: &[i32]) -> Self {
        Self {
            cluster: Cluster::of(brokers),
            voters: voters.to_vec(),
            down: BTreeSet::new(),
            heard_at: BTreeMap::new(),
            stalled: None,
            permits: ShutdownPermits::begin(SESSION, Duration::ZERO),
            now: NOTICE_TIME,
        }
    }

    fn request_of(&self, node: i32) -> ShutdownRequest {
        let broker = self.cluster.image.broker(NodeId(node));
        ShutdownRequest {
            node_id: NodeId(node),
            broker_epoch: broker.map(|broker| broker.epoch),
        }
    }

    fn decide(
        &mut self,
        request: ShutdownRequest,
    ) -> Result<ShutdownVerdict, BrokerHeartbeatError> {
        let voters = self
            .voters
            .iter()
            .map(|id| (NodeId(*id), !self.down.contains(id)));
        let context = ShutdownContext {
            image: &self.cluster.image,
            voters: &voters.collect::<Vec<_>>(),
            has_session: &|broker| !self.down.contains(&broker.0),
            heard_at: &|node| Some(self.heard_at.get(&node.0).copied().unwrap_or(self.now)),
            stalled: self.stalled.into_iter().collect(),
            now: self.now,
        };
        self.permits.decide(&context, request)
    }

    fn may_stop(&mut self, node: i32) -> bool {
        !matches!(
            self.decide(self.request_of(node)).unwrap(),
            ShutdownVerdict::Denied(_)
        )
    }

    /// How long a node retries until it gets a permit, or `None` if that takes more than a minute.
    fn wait_of(&mut self, node: i32) -> Option<Duration> {
        let start = self.now;
        (0..60).map(Duration::from_secs).find(|waited| {
            self.now = start + *waited;
            self.may_stop(node)
        })
    }

    /// The node sends no further heartbeat, but is not known to be down.
    fn hang(&mut self, node: i32) {
        self.heard_at.insert(node, self.now);
        self.now += SECOND;
    }

    fn fail_over(&mut self) {
        self.permits = ShutdownPermits::begin(SESSION, self.now);
    }

    fn stop(&mut self, node: i32) {
        self.down.insert(node);
        if self.request_of(node).broker_epoch.is_some() {
            self.cluster.fence(node);
        }
    }

    fn start(&mut self, node: i32) {
        self.down.remove(&node);
        if let Some(epoch) = self.request_of(node).broker_epoch {
            let registration = RegistrationParams {
                incarnation_id: Uuid::from_bytes(self.cluster.random.random()),
                ..restarted(node, epoch, Restart::Clean)
            };
            self.cluster.join(&registration);
        }
    }

    fn catch_up(&mut self, topic: &str) {
        let partition = self.cluster.partition(topic, 0);
        let replicas = partition.replicas.iter().map(|id| id.0);
        let isr: Vec<i32> = replicas.filter(|id| !self.down.contains(id)).collect();
        if isr.len() > partition.isr.len() {
            self.cluster.set_isr(topic, 0, &isr);
        }
    }
}

#[test]
fn a_permit_does_not_wait_for_what_waiting_cannot_mend() {
    let mut single = Fixture::new(1, &[1]);
    single.cluster.create("t", &[&[1]]);
    single.fail_over();
    assert!(single.may_stop(1));

    let mut pair = Fixture::new(3, &[1, 2]);
    pair.cluster.create("t", &[&[1, 2], &[2, 1]]);
    pair.cluster.set_min_isr("t", "2");
    assert!(pair.may_stop(1));
    assert!(pair.may_stop(1), "the response may have been lost");
    assert_eq!(pair.wait_of(2), None, "the partitions can stay readable");
}

#[test]
fn a_permit_waits_for_a_new_heartbeat_of_each_replica_and_voter_that_it_relies_on() {
    for (hung, stopping) in [(2, 3), (7, 8)] {
        let mut fixture = Fixture::new(4, &[7, 8, 9]);
        fixture.cluster.create("t", &[&[1, 2, 3]]);
        fixture.cluster.set_min_isr("t", "2");
        fixture.hang(hung);
        assert!(fixture.may_stop(4), "it relies on no other node");
        assert_eq!(fixture.wait_of(stopping), None);
        fixture.heard_at.insert(hung, fixture.now);
        fixture.now += SECOND;
        assert!(fixture.may_stop(stopping));
    }
}

#[test]
fn a_permit_does_not_rely_on_a_node_that_hung_during_the_wait() {
    let mut fixture = Fixture::new(3, &[100]);
    fixture.cluster.create("t", &[&[1, 2, 3]]);
    fixture.cluster.set_min_isr("t", "2");
    fixture.cluster.set_isr("t", 0, &[1, 3]);
    assert_eq!(fixture.wait_of(3), None);
    fixture.catch_up("t");
    fixture.hang(1);
    assert_eq!(fixture.wait_of(3), None);
}

#[test]
fn a_permit_does_not_rely_on_a_stalled_or_demoted_member_of_the_isr() {
    let mut fixture = Fixture::new(3, &[100]);
    fixture.cluster.create("t", &[&[1, 2, 3]]);
    fixture.cluster.set_min_isr("t", "2");
    fixture.stalled = Some(NodeId(3));
    assert_eq!(fixture.wait_of(2), None);

    fixture.stalled = None;
    let cause = Some(DemotionCause::Network);
    let record = set_demotion(&fixture.cluster.image, NodeId(3), cause);
    fixture.cluster.commit(record.as_slice());
    assert_eq!(fixture.wait_of(2), None);
    assert!(fixture.may_stop(3), "the sick broker itself can stop");
}

#[test]
fn expected_voters_include_the_third_voter_during_its_replacement() {
    let two = vec![(NodeId(1), true), (NodeId(3), true)];
    let added = |members: &[i32], configured| {
        expected_voters(two.clone(), members.iter().copied().map(NodeId), configured).split_off(2)
    };
    assert_eq!(added(&[1, 3], "1@a:9093,3@c:9093"), []);
    assert_eq!(
        added(&[1, 3], "1@a:9093, 2@b:9093, 3@c:9093"),
        [(NodeId(2), false)]
    );
    assert_eq!(added(&[1, 2, 3], ""), [(NodeId(2), false)]);
}

#[test]
fn a_replica_that_is_out_of_sync_gets_a_permit_and_the_others_do_not() {
    let mut fixture = Fixture::new(3, &[100]);
    fixture.cluster.create("t", &[&[1, 2, 3]]);
    fixture.cluster.set_isr("t", 0, &[1]);
    let reason = "partition t-0 would go offline (replicas out of sync or stopping: 2, 3)";
    assert_eq!(
        fixture.decide(fixture.request_of(1)),
        Ok(ShutdownVerdict::Denied(reason.to_owned()))
    );
    assert!(fixture.may_stop(3));
}

#[test]
fn a_starting_voter_neither_counts_for_a_permit_nor_as_stopped() {
    let mut fixture = Fixture::new(3, &[1, 2, 3]);
    fixture.cluster.fence(3);
    assert!(!fixture.may_stop(1));
    assert_eq!(fixture.wait_of(2), None);
    fixture.stop(3);
    assert_eq!(fixture.wait_of(2), Some(CLUSTER_STOP_DELAY));
    assert_eq!(
        fixture.decide(fixture.request_of(1)),
        Ok(ShutdownVerdict::ClusterStopping)
    );
}

#[test]
fn permits_and_requests_do_not_carry_over_to_the_next_process() {
    let mut fixture = Fixture::new(2, &[100]);
    fixture.cluster.create("t", &[&[1, 2]]);
    fixture.stop(2);
    let former = fixture.request_of(1);
    for _ in 0..2 {
        assert_eq!(fixture.wait_of(1), Some(CLUSTER_STOP_DELAY));
        fixture.stop(1);
        fixture.now += Duration::from_mins(1);
        fixture.start(1);
    }
    assert!(fixture.decide(former).is_err());
}

#[test]
fn permits_keep_partitions_and_the_quorum_available_and_every_node_gets_one() {
    for seed in 0..100 {
        check_random_restarts(seed);
    }
}

/// Signals nodes at random, with controller failovers, lost responses and stops that the controller notices late.
fn check_random_restarts(seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let layouts: [&[i32]; 4] = [&[1, 2, 3], &[1, 2, 3, 4, 5], &[7, 8, 9], &[1, 2, 7, 8, 9]];
    let voters = layouts[random.random_range(0..layouts.len())];
    // Broker 6 is never signalled, so the cluster as a whole never stops.
    let mut fixture = Fixture::new(6, voters);
    let topics = ["a", "b", "c"].map(|name| {
        let mut replicas: Vec<i32> = (1..=6).collect();
        replicas.shuffle(&mut random);
        replicas.truncate(random.random_range(2..=5));
        let min_isr = random.random_range(1..replicas.len());
        fixture.cluster.create(name, &[&replicas]);
        fixture.cluster.set_min_isr(name, &min_isr.to_string());
        (name, min_isr)
    });
    let mut nodes = [1, 2, 3, 4, 5, 7, 8, 9];
    let (mut waiting, mut noticed_at) = (BTreeSet::new(), BTreeMap::new());
    for step in 0..300 {
        let is_turbulent = step < 100;
        fixture.now += SECOND;
        let now = fixture.now;
        for (node, _) in noticed_at.extract_if(.., |_, time| *time <= now) {
            fixture.stop(node);
        }
        if is_turbulent && random.random_bool(0.1) {
            fixture.fail_over();
        }
        nodes.shuffle(&mut random);
        for node in nodes {
            if waiting.contains(&node) {
                if fixture.may_stop(node) && random.random_bool(0.8) {
                    waiting.remove(&node);
                    noticed_at.insert(node, now + NOTICE_TIME.mul_f64(random.random()));
                }
            } else if random.random_bool(0.3) {
                if fixture.down.contains(&node) {
                    fixture.start(node);
                } else if is_turbulent && !noticed_at.contains_key(&node) {
                    waiting.insert(node);
                }
            }
        }
        let runs = |id: &i32| !fixture.down.contains(id) && !noticed_at.contains_key(id);
        assert!(
            voters.iter().copied().filter(runs).count() > voters.len() / 2,
            "seed {seed}"
        );
        for (name, min_isr) in topics {
            let isr = fixture.cluster.partition(name, 0).isr;
            assert!(
                isr.iter().filter(|id| runs(&id.0)).count() >= min_isr,
                "seed {seed}"
            );
        }
        fixture.catch_up(topics[random.random_range(0..topics.len())].0);
    }
    assert!(waiting.is_empty(), "seed {seed}: {waiting:?} still wait");
}
