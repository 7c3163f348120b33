//! Measures what the balancer moves, and when it comes to rest.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use balance::queries::{BalanceStatus, BalanceStatusQuery};
use balance::settings::BalanceMode;
use client::Admin;
use tokio::time::{Instant, sleep};
use types::TopicPartition;

use super::tools;
use super::workload::{BULK, bulk_bytes};
use crate::run::Run;

const AT_REST_WITHIN: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, PartialEq, Eq)]
pub(super) struct ObservedAssignment {
    pub(super) replicas: Vec<i32>,
    pub(super) leader: i32,
}

pub(super) type ObservedAssignments = BTreeMap<TopicPartition, ObservedAssignment>;

pub(super) async fn assignments(admin: &Admin) -> Result<ObservedAssignments> {
    let mut all = BTreeMap::new();
    for (name, topic) in &admin.client().all_topics().await?.topics {
        for partition in &topic.partitions {
            let assignment = ObservedAssignment {
                replicas: partition.replicas.clone(),
                leader: partition.leader,
            };
            all.insert(TopicPartition::new(&**name, partition.index), assignment);
        }
    }
    Ok(all)
}

pub(super) async fn status(admin: &Admin) -> Result<BalanceStatus> {
    Ok(admin
        .ask(1, BalanceStatusQuery::SUBJECT, &BalanceStatusQuery {})
        .await?)
}

/// Follows the assignments through `Metadata`, so that the moved bytes do not depend on the balancer's own account.
pub(super) struct PlacementWatch {
    admin: Admin,
    initial: ObservedAssignments,
    /// Each replica that was seen and is not in `initial`, even if it was removed again.
    added: BTreeSet<(TopicPartition, i32)>,
    began: Instant,
    changed: Instant,
}

impl PlacementWatch {
    pub(super) async fn begin(admin: &Admin) -> Result<Self> {
        Ok(Self {
            admin: admin.clone(),
            initial: assignments(admin).await?,
            added: BTreeSet::new(),
            began: Instant::now(),
            changed: Instant::now(),
        })
    }

    /// Waits until `is_reached` has held for the time `rest`, without a move or a change of an assignment.
    pub(super) async fn until_at_rest(
        &mut self,
        rest: Duration,
        is_reached: impl Fn(&BalanceStatus, &ObservedAssignments) -> bool,
    ) -> Result<()> {
        let deadline = Instant::now() + AT_REST_WITHIN;
        let mut previous = BTreeMap::new();
        loop {
            let (status, current) = (status(&self.admin).await?, assignments(&self.admin).await?);
            for (key, assignment) in &current {
                let added = assignment
                    .replicas
                    .iter()
                    .filter(|id| !self.initial[key].replicas.contains(id));
                self.added.extend(added.map(|id| (key.clone(), *id)));
            }
            let has_steps = status.mode == BalanceMode::Auto && status.step_count > 0;
            if has_steps
                || status.move_count > 0
                || current != previous
                || !is_reached(&status, &current)
            {
                self.changed = Instant::now();
                ensure!(
                    self.changed < deadline,
                    "the balancer does not come to rest: {status:?}"
                );
            } else if self.changed.elapsed() >= rest {
                return Ok(());
            }
            previous = current;
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Checks the replicas, prints the result, and returns the percentage of all bytes that has moved.
    #[expect(
        clippy::print_stdout,
        clippy::cast_precision_loss,
        reason = "the figures belong to the result"
    )]
    pub(super) async fn conclude(&self, run: &Run) -> Result<f64> {
        let sizes = self.partition_sizes().await?;
        let moved = self
            .added
            .iter()
            .map(|(key, _broker)| sizes[key])
            .sum::<usize>() as f64;
        let percent = 100.0 * moved / (3 * sizes.values().sum::<usize>()) as f64;
        let (count, time) = (self.added.len(), self.changed - self.began);
        println!(
            "\n    moved {count} replicas with {:.1} MB ({percent:.1} % of all bytes); at rest after {time:.1?}",
            moved / 1e6
        );
        for broker in status(&self.admin).await?.brokers {
            let disk = broker.directories.first().cloned().unwrap_or_default();
            println!(
                "    broker {}: {} replicas, {} leaders, {:.1} MB, disk at {} %, {:.1} MB/s",
                broker.id,
                broker.replicas,
                broker.leaders,
                broker.bytes as f64 / 1e6,
                disk.used_bytes * 100 / disk.capacity_bytes.max(1),
                (broker.bytes_in + broker.bytes_out) as f64 / 1e6,
            );
        }
        for topic in ["t", BULK] {
            tools::audit(run, topic).await?;
        }
        Ok(percent)
    }

    /// The sizes from `DescribeLogDirs`. Fails unless each partition has three complete replicas on live brokers.
    async fn partition_sizes(&self) -> Result<BTreeMap<TopicPartition, usize>> {
        let mut replicas = Vec::new();
        for id in self.admin.client().all_topics().await?.brokers.keys() {
            let directories = self.admin.describe_log_dirs(*id).await?;
            replicas.extend(
                directories
                    .into_iter()
                    .flat_map(|directory| directory.replicas),
            );
        }
        let mut sizes = BTreeMap::new();
        for key in self.initial.keys() {
            let own = replicas.iter().filter(|replica| replica.partition == *key);
            let own = Vec::from_iter(own.map(|replica| replica.size_bytes));
            let smallest = usize::try_from(own.iter().copied().min().unwrap_or(0))?;
            let is_complete = &*key.topic != BULK || smallest >= bulk_bytes(key.partition);
            ensure!(
                own.len() == 3 && is_complete,
                "the replicas of {key} have {own:?} bytes"
            );
            sizes.insert(key.clone(), smallest);
        }
        Ok(sizes)
    }
}
