//! The balancer in the mode `auto`, which gets unevenly placed topics while faults happen, and must come to rest afterwards.
//! A [`BalancerWatcher`] checks each of its steps.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use client::Admin;
use client::admin::ResourceKind;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::info;
use types::TopicPartition;

use super::SearchWorkload;
use super::balancer_watcher::BalancerWatcher;
use crate::cluster::SimCluster;
use crate::topic::{TrackedTopic, set_configs};
use crate::violation::within;

const TOPIC_COUNT: usize = 6;
/// Longer than the cooldown of 360 intervals, after which a partition could move back.
const LONG_REST_SECONDS: u32 = 40;
/// Several rounds of the balancer. Most runs use it, because the long rest doubles their cost.
const SHORT_REST_SECONDS: u32 = 3;

#[derive(Debug)]
pub(super) struct BalancerWorkload {
    admin: Admin,
    /// They begin on the same three brokers, and are pinned there until `run` releases them.
    topics: Vec<TrackedTopic>,
    watcher: BalancerWatcher,
}

impl SearchWorkload for BalancerWorkload {
    fn server_settings() -> String {
        format!(
            "raudal.balance.mode=auto raudal.balance.interval.ms=400 raudal.balance.dead.broker.ms={} \
             raudal.balance.bytes.per.second={} raudal.balance.moves.per.broker={}",
            rand::random_range(1000..15_000),
            1 << rand::random_range(15..22),
            rand::random_range(1..=3),
        )
    }

    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let mut topics = Vec::new();
        for index in 0..TOPIC_COUNT {
            let name = format!("balanced-{index}");
            let topic = TrackedTopic::create(cluster, &name, &cluster.broker_ids[..3], "").await?;
            // At the highest rate, the move of a smaller partition would take no slot.
            topic.produce_sized(4, 22_000).await?;
            topics.push(topic);
        }
        Ok(Self {
            admin: cluster.admin().await?,
            watcher: BalancerWatcher::start(cluster, &topics),
            topics,
        })
    }

    async fn run(&self, _cluster: &SimCluster, stop: &CancellationToken) -> Result<()> {
        stop.run_until_cancelled(async {
            for topic in self.topics.iter().cycle() {
                sleep(Duration::from_millis(rand::random_range(0..8000))).await;
                let outcome = self.unpin([topic.partition()].into()).await;
                info!("unpinning {}: {outcome:?}", topic.name);
            }
        })
        .await;
        Ok(())
    }

    /// The final checks of all workloads need replicas that stay in place.
    async fn settle(&self) -> Result<()> {
        let rest_seconds = if rand::random_bool(0.2) {
            LONG_REST_SECONDS
        } else {
            SHORT_REST_SECONDS
        };
        within("balancer", 300, async || {
            set_configs(
                &self.admin,
                ResourceKind::Broker,
                "",
                "raudal.balance.interval.ms=100",
            )
            .await?;
            let assignments = self.assignments().await?;
            self.unpin(assignments.keys().cloned().collect()).await?;
            for _ in 0..rest_seconds {
                sleep(Duration::from_secs(1)).await;
                let status = inspect::balancer::status(&self.admin).await?;
                ensure!(
                    status.move_count + status.step_count == 0,
                    "not at rest: {status:?}"
                );
                ensure!(
                    self.assignments().await? == assignments,
                    "the assignments still change"
                );
            }
            let brokers = inspect::balancer::status(&self.admin).await?.brokers;
            // Each rack has one replica of a partition, however many brokers it has.
            let mut racks = BTreeMap::<_, Vec<_>>::new();
            for broker in &brokers {
                racks.entry(&broker.rack).or_default().push(broker.replicas);
            }
            for (partition, replicas) in &assignments {
                let hosts = brokers
                    .iter()
                    .filter(|broker| replicas.contains(&broker.id));
                let used: BTreeSet<_> = hosts.map(|broker| &broker.rack).collect();
                ensure!(
                    used.len() == replicas.len().min(racks.len()),
                    "at rest with {partition} on {replicas:?}, which could span more racks"
                );
            }
            for counts in racks.values_mut() {
                counts.sort_unstable();
                ensure!(
                    counts.iter().all(|count| count - counts[0] <= 1),
                    "at rest with {counts:?} replicas"
                );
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
        let end = self.admin.describe_quorum().await?.high_watermark;
        self.watcher
            .wait_until("all steps are checked", |image| image.offset() + 1 >= end)
            .await;
        Ok(())
    }
}

impl BalancerWorkload {
    async fn unpin(&self, partitions: BTreeSet<TopicPartition>) -> Result<()> {
        inspect::reassignments::unpin(&self.admin, &partitions, false).await?;
        Ok(())
    }

    async fn assignments(&self) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
        let mut assignments = BTreeMap::new();
        for topic in self.admin.client().all_topics().await?.topics.values() {
            for partition in &topic.partitions {
                assignments.insert(
                    TopicPartition::new(&*topic.name, partition.index),
                    partition.replicas.clone(),
                );
            }
        }
        Ok(assignments)
    }
}
