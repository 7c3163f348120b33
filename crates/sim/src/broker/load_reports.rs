//! A broker's load reports. Simulated records have no bytes, so each partition has a constant size and constant rates.

use std::collections::BTreeMap;
use std::time::Duration;

use balance::load::{LoadReportHeader, LoadTracker, ReplicaSample};
use balance::model::DirectoryModel;
use types::NodeId;

use crate::event::SimTimer;
use crate::message::{SimMessage, SimPartitionKey};
use crate::plan::FAULTS_END;
use crate::world::SimWorld;

/// The state of one broker process's reports.
#[derive(Debug, Default)]
pub struct SimLoadReporter {
    pub(super) tracker: LoadTracker,
    sampled_at: Duration,
    /// The counters of appended and of fetched bytes.
    totals: BTreeMap<SimPartitionKey, (u64, u64)>,
}

/// The size of a complete replica.
#[must_use]
pub fn partition_bytes(key: SimPartitionKey) -> u64 {
    pick(key, 0, [0, 50, 100, 300]) * 1_000_000
}

/// Chooses by two bits of the random topic ID. Each `property` and each partition uses other bits.
fn pick(key: SimPartitionKey, property: u8, values: [u64; 4]) -> u64 {
    let byte = key.0.0.as_bytes()[usize::try_from(key.1).unwrap_or(0)];
    values[usize::from((byte >> (2 * property)) & 3)]
}

impl SimWorld {
    /// Samples the broker's replicas, and sends the report to the controller that gets its heartbeats.
    pub fn on_load_timer(&mut self, id: NodeId) {
        let Some(plan) = &self.plan.balancing else {
            return;
        };
        let (settings, lost_reports) = (plan.settings, plan.lost_reports);
        self.set_timer(id, settings.interval, SimTimer::ReportLoad);
        let Some(broker_epoch) = self.brokers[&id].epoch else {
            return;
        };
        let (now, capacity_bytes) = (self.now, self.plan.capacity(id));
        let samples = self.sample_replicas(id);
        let stored: u64 = samples.iter().filter_map(|sample| sample.bytes).sum();
        let is_disk_full = self.brokers[&id].is_full;
        let header = LoadReportHeader {
            broker: id,
            broker_epoch,
            is_disk_full,
            directories: vec![DirectoryModel {
                id: self.machines[&id].directory,
                path: "/data".to_owned(),
                capacity_bytes,
                used_bytes: if is_disk_full {
                    capacity_bytes.max(stored)
                } else {
                    stored
                },
                ..DirectoryModel::default()
            }],
        };
        let broker = self.broker(id);
        if !broker.is_serving {
            return;
        }
        let controller = broker.controller;
        broker.load.tracker.sample(samples, &settings, now);
        for report in broker.load.tracker.report(&header) {
            if now >= FAULTS_END || !self.random.per_mille(lost_reports) {
                self.send(id, controller, None, SimMessage::Load(Box::new(report)));
            }
        }
    }

    fn sample_replicas(&mut self, id: NodeId) -> Vec<ReplicaSample> {
        let (now, directory) = (self.now, self.machines[&id].directory);
        let broker = self.broker(id);
        let elapsed = now - std::mem::replace(&mut broker.load.sampled_at, now);
        let elapsed_ms = u64::try_from(elapsed.as_millis()).unwrap_or(0);
        let samples = broker.replicas.iter().filter_map(|(&key, replica)| {
            let partition = broker.image.partition(key.0, key.1)?;
            let (is_in_sync, is_leader) = (partition.isr.contains(&id), replica.leader().is_some());
            let is_partial = !is_in_sync && partition.adding_replicas.contains(&id);
            let totals = broker.load.totals.entry(key).or_default();
            totals.0 += elapsed_ms * pick(key, 1, [0, 0, 300, 1500]);
            totals.1 += elapsed_ms * pick(key, 2, [0, 500, 2000, 6000]) * u64::from(is_leader);
            Some(ReplicaSample {
                partition: key,
                directory,
                future: None,
                bytes: Some(partition_bytes(key) / if is_partial { 4 } else { 1 }),
                is_in_sync,
                is_leader,
                total_bytes_in: totals.0,
                total_bytes_out: totals.1,
            })
        });
        samples.collect()
    }
}
