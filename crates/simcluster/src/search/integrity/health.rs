//! Reads the cluster's health as `kcli cluster health` does, and checks that it forgets no damage.

use std::ops::Range;

use anyhow::Result;
use client::metadata::Partition;
use inspect::{ClusterHealth, ClusterSnapshot};
use tokio::time::sleep;
use types::{Clock as _, Offset, SystemClock, TopicPartition};

use super::DamageSearch;
use super::machine::MANIFEST_DELAY;
use super::segments::CopyLocation;
use crate::violation::check;

impl DamageSearch<'_> {
    pub(super) async fn check_reports_persist(&mut self) {
        if self.ready_brokers().is_empty() || !self.has_quorum() {
            return;
        }
        let Ok(health) = self.health().await else {
            return;
        };
        self.check_copies();
        self.check_earlier_reports(&health);
        for (index, ledger) in self.ledgers.iter().enumerate() {
            let missing = health.snapshot.data_loss.missing.iter();
            for range in missing.filter(|range| range.partition == ledger.partition()) {
                let mut offsets = ledger.required_offsets();
                offsets.retain(|offset| (range.from_offset..range.end_offset).contains(offset));
                offsets.retain(|&offset| !self.has_in_log(range.broker, index, offset));
                self.reported.extend(
                    offsets
                        .into_iter()
                        .map(|offset| (range.broker, index, offset)),
                );
            }
        }
        if !self.reported.is_empty() {
            sleep(MANIFEST_DELAY).await;
        }
    }

    /// An operator relies on health before a disk replacement, so an in-sync replica must not forget its damage.
    pub(super) fn check_earlier_reports(&mut self, health: &HealthReport) {
        for (broker, index, offset) in std::mem::take(&mut self.reported) {
            let ledger = &self.ledgers[index];
            if self.has_in_log(broker, index, offset)
                || !ledger.required_offsets().contains(&offset)
            {
                continue;
            }
            let name = ledger.partition();
            let is_in_sync = self.ready_brokers().contains(&broker)
                && health
                    .partition(&name)
                    .is_some_and(|it| it.isr.contains(&broker));
            check!(
                "forgotten-damage",
                !is_in_sync || health.reports(&name, offset),
                "broker {broker} still lacks offset {offset} of {name}, but health no longer reports it; {}",
                health.summary
            );
            self.reported.insert((broker, index, offset));
        }
    }

    pub(super) fn has_in_log(&self, broker: i32, index: usize, offset: Offset) -> bool {
        self.ledgers[index].location(offset, &self.machines[&broker].copies)
            == Some(CopyLocation::Log)
    }

    pub(super) async fn health(&self) -> Result<HealthReport> {
        let snapshot = Box::pin(ClusterSnapshot::take(&self.admin)).await?;
        let health = ClusterHealth::of(&snapshot, SystemClock::default().wall_ms());
        let messages: Vec<_> = health.reasons.iter().map(|it| &*it.message).collect();
        Ok(HealthReport {
            snapshot,
            is_healthy: health.is_healthy,
            summary: format!("health: {messages:?}"),
        })
    }
}

/// What `kcli cluster health` shows.
pub(super) struct HealthReport {
    pub(super) snapshot: ClusterSnapshot,
    is_healthy: bool,
    pub(super) summary: String,
}

impl HealthReport {
    /// Whether the partition is offline, or a range of missing or discarded records includes the offset.
    pub(super) fn reports(&self, name: &TopicPartition, offset: Offset) -> bool {
        self.reports_any(name, |range| range.contains(&offset))
    }

    pub(super) fn needs_operator(&self, name: &TopicPartition) -> bool {
        self.reports_any(name, |_| true)
    }

    pub(super) fn reports_any(
        &self,
        name: &TopicPartition,
        matches: impl Fn(Range<Offset>) -> bool,
    ) -> bool {
        let loss = &self.snapshot.data_loss;
        let mut ranges = loss.missing.iter().chain(&loss.discarded);
        let is_missing =
            ranges.any(|it| it.partition == *name && matches(it.from_offset..it.end_offset));
        self.is_offline(name) || (is_missing && !self.is_healthy)
    }

    /// Whether the partition has no leader, or its leader cannot use its log.
    pub(super) fn is_offline(&self, name: &TopicPartition) -> bool {
        let is_unusable = |partition: &Partition| {
            let offline = self.snapshot.data_loss.offline.get(&partition.leader);
            !partition.has_leader() || offline.is_some_and(|names| names.contains(name))
        };
        !self.is_healthy && self.partition(name).is_some_and(is_unusable)
    }

    fn partition(&self, name: &TopicPartition) -> Option<&Partition> {
        self.snapshot
            .topics
            .topics
            .get(&name.topic)?
            .partition(name.partition)
    }
}
