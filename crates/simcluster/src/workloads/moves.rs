//! An operator who reassigns the partitions of all workloads, throttles and cancels the moves, and elects leaders.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use client::Admin;
use client::admin::{Election, ResourceKind};
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::info;
use types::TopicPartition;

use super::SearchWorkload;
use crate::cluster::{RECOVERY_SECONDS_MAX, SimCluster};
use crate::topic::{TrackedTopic, set_configs};
use crate::violation::within;

const REPLICATION_FACTOR: usize = 3;
/// The workload's own topics also move to this many replicas, which is their `min.insync.replicas`.
const LOWER_REPLICATION_FACTOR: usize = 2;
const THROTTLED_REPLICAS: &str =
    "leader.replication.throttled.replicas=* follower.replication.throttled.replicas=*";
const UNLIMITED_RATE: u64 = 1 << 30;
/// In bytes per second. The first one practically stops a move.
const RATES: [u64; 3] = [1, 2000, UNLIMITED_RATE];
const FINAL_MOVE_COUNT: usize = 12;
const BUSY_PERIOD: Duration = Duration::from_secs(10);
/// Without throttles or new moves, so that the cluster becomes healthy between faults.
const QUIET_PERIOD: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(super) struct MovesWorkload {
    admin: Admin,
    /// Topics with enough data for a throttle to matter.
    topics: Vec<TrackedTopic>,
    /// Whether the throttles cover a topic. It is drawn before the topic's first move.
    is_throttled: RefCell<BTreeMap<String, bool>>,
    /// The other workloads' topics with a lower replication factor. A move by the balancer hides that while it adds a replica.
    skipped_topics: RefCell<BTreeSet<String>>,
}

impl SearchWorkload for MovesWorkload {
    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let mut topics = Vec::new();
        for name in [
            "moved-a", "moved-b", "moved-c", "moved-d", "moved-e", "moved-f",
        ] {
            let replicas = &cluster.broker_ids[..REPLICATION_FACTOR];
            let configs = format!("min.insync.replicas={LOWER_REPLICATION_FACTOR}");
            let topic = TrackedTopic::create(cluster, name, replicas, &configs).await?;
            topic.produce_sized(3, 6000).await?;
            topics.push(topic);
        }
        Ok(Self {
            admin: cluster.admin().await?,
            topics,
            is_throttled: RefCell::default(),
            skipped_topics: RefCell::default(),
        })
    }

    async fn run(&self, cluster: &SimCluster, stop: &CancellationToken) -> Result<()> {
        stop.run_until_cancelled(async {
            loop {
                let outcome = timeout(BUSY_PERIOD, self.operate(cluster)).await;
                info!("the operator pauses: {outcome:?}");
                while self
                    .set_rates(UNLIMITED_RATE, UNLIMITED_RATE)
                    .await
                    .is_err()
                {
                    sleep(Duration::from_secs(1)).await;
                }
                sleep(QUIET_PERIOD).await;
            }
        })
        .await;
        self.check_unthrottled_moves(cluster).await;
        within("M6", 25, async || {
            self.set_rates(UNLIMITED_RATE, UNLIMITED_RATE).await
        })
        .await;
        within("reassignment", RECOVERY_SECONDS_MAX, async || {
            let ongoing = self.admin.list_reassignments(None).await?;
            ensure!(ongoing.is_empty(), "{ongoing:?}");
            let metadata = self.admin.client().all_topics().await?;
            let topics = metadata.topics.values();
            for topic in
                topics.filter(|topic| self.is_throttled.borrow().contains_key(&*topic.name))
            {
                for partition in &topic.partitions {
                    let counts = [partition.replicas.len(), partition.isr.len()];
                    let is_lowered =
                        self.owns(&topic.name) && counts == [LOWER_REPLICATION_FACTOR; 2];
                    ensure!(
                        is_lowered || counts == [REPLICATION_FACTOR; 2],
                        "{}: {partition:?}",
                        topic.name
                    );
                }
            }
            Ok(())
        })
        .await;
        Ok(())
    }

    async fn verify(&self, _cluster: &SimCluster) -> Result<()> {
        for topic in &self.topics {
            topic.check_records("R1").await;
        }
        Ok(())
    }
}

impl MovesWorkload {
    /// Sets random throttles, and sends requests until one of them fails as a whole.
    async fn operate(&self, cluster: &SimCluster) -> Result<()> {
        let rate = || RATES[rand::random_range(..RATES.len())];
        self.set_rates(rate(), rate()).await?;
        loop {
            match rand::random_range(0..6) {
                0 => self.cancel_a_move().await?,
                1 => drop(self.admin.elect_leaders(Election::Preferred, None).await?),
                _ => self.start_a_move(draw_replicas(cluster)).await?,
            }
            sleep(Duration::from_millis(rand::random_range(0..1500))).await;
        }
    }

    /// Checks that moves of unthrottled topics complete while a throttle stops all others.
    async fn check_unthrottled_moves(&self, cluster: &SimCluster) {
        // With the same targets and cold page caches, both kinds of moves share catch-up streams.
        let replicas = draw_replicas(cluster);
        for node in &cluster.nodes {
            node.disk().files.set_cold(true);
        }
        within("M6", RECOVERY_SECONDS_MAX, async || {
            self.set_rates(UNLIMITED_RATE, 1).await?;
            for _ in 0..FINAL_MOVE_COUNT {
                self.start_a_move(replicas.clone()).await?;
                sleep(Duration::from_millis(50)).await;
            }
            Ok(())
        })
        .await;
        within("throttle", RECOVERY_SECONDS_MAX, async || {
            let mut ongoing = self.admin.list_reassignments(None).await?;
            ongoing.retain(|moving| {
                self.is_throttled.borrow().get(&*moving.partition.topic) == Some(&false)
            });
            ensure!(
                ongoing.is_empty(),
                "unthrottled moves do not complete: {ongoing:?}"
            );
            Ok(())
        })
        .await;
    }

    async fn set_rates(&self, leader: u64, follower: u64) -> Result<()> {
        let rates = format!(
            "leader.replication.throttled.rate={leader} follower.replication.throttled.rate={follower}"
        );
        info!("setting {rates}");
        set_configs(&self.admin, ResourceKind::Broker, "", &rates).await
    }

    /// The partition may be moving already, and its new brokers may be down.
    async fn start_a_move(&self, mut replicas: Vec<i32>) -> Result<()> {
        let mut candidates = Vec::new();
        for topic in self.admin.client().all_topics().await?.topics.values() {
            let (name, mut skipped) = (&*topic.name, self.skipped_topics.borrow_mut());
            let partitions = || topic.partitions.iter();
            if !self.owns(name)
                && partitions().any(|partition| partition.replicas.len() < REPLICATION_FACTOR)
            {
                skipped.insert(name.to_owned());
            }
            if !skipped.contains(name) {
                candidates.extend(
                    partitions().map(|partition| TopicPartition::new(name, partition.index)),
                );
            }
        }
        let Some(partition) = candidates.choose(&mut rand::rng()) else {
            return Ok(());
        };
        let topic = &*partition.topic;
        if self.owns(topic) && rand::random_ratio(1, 3) {
            replicas.truncate(LOWER_REPLICATION_FACTOR);
        }
        let is_throttled = *self
            .is_throttled
            .borrow_mut()
            .entry(topic.to_owned())
            .or_insert_with(rand::random);
        if is_throttled {
            set_configs(&self.admin, ResourceKind::Topic, topic, THROTTLED_REPLICAS).await?;
        }
        info!(is_throttled, "reassigning {partition} to {replicas:?}");
        self.admin
            .alter_reassignments(&[(partition.clone(), Some(replicas))])
            .await?;
        Ok(())
    }

    fn owns(&self, name: &str) -> bool {
        self.topics.iter().any(|topic| topic.name == name)
    }

    async fn cancel_a_move(&self) -> Result<()> {
        let ongoing = self.admin.list_reassignments(None).await?;
        if let Some(moving) = ongoing.choose(&mut rand::rng()) {
            info!("cancelling {moving:?}");
            self.admin
                .alter_reassignments(&[(moving.partition.clone(), None)])
                .await?;
        }
        Ok(())
    }
}

fn draw_replicas(cluster: &SimCluster) -> Vec<i32> {
    let mut replicas = cluster.broker_ids.clone();
    replicas.shuffle(&mut rand::rng());
    replicas.truncate(REPLICATION_FACTOR);
    replicas
}
