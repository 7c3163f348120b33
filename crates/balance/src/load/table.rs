//! The active controller's copy of the brokers' load reports.

use std::collections::BTreeMap;
use std::time::Duration;

use imbl::OrdMap;
use metadata::MetadataImage;
use types::NodeId;

use super::{
    BrokerLoadReport, DirectoryMoveOrder, LoadKey, LoadReportHeader, LoadReportResponse,
    ReplicaLoad,
};

/// The newest load of each broker. A clone is cheap, so a round plans on one while further reports arrive.
#[derive(Clone, Debug, Default)]
pub struct LoadTable {
    pub(crate) brokers: OrdMap<NodeId, ReportedBrokerLoad>,
    /// Increases with each report that may change a plan.
    pub(crate) version: u64,
}

/// The sum of one broker's reports.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReportedBrokerLoad {
    pub(crate) header: LoadReportHeader,
    pub(crate) follower_bytes_out: u64,
    pub(crate) replicas: OrdMap<LoadKey, ReplicaLoad>,
    /// When the last report ended. `None` until the first one has.
    pub(crate) reported_at: Option<Duration>,
    /// The orders that no report reflects yet, and whether each has been sent.
    pub(crate) orders: OrdMap<LoadKey, (DirectoryMoveOrder, bool)>,
    /// The replicas including the requests of an unfinished report.
    staged: OrdMap<LoadKey, ReplicaLoad>,
    sequence: u64,
    inflow: u64,
}

impl LoadTable {
    /// Applies one request at the monotonic time `now`. A request from a process that is not registered is ignored.
    pub fn on_report(
        &mut self,
        image: &MetadataImage,
        report: BrokerLoadReport,
        now: Duration,
    ) -> LoadReportResponse {
        let ignored = LoadReportResponse {
            wants_full: true,
            ..LoadReportResponse::default()
        };
        let (id, epoch) = (report.header.broker, report.header.broker_epoch);
        if image.broker(id).is_none_or(|broker| broker.epoch != epoch) {
            return ignored;
        }
        let known = self.brokers.entry(id).or_default();
        if known.header.broker_epoch != epoch {
            // The former process's sizes remain the best estimate until the new one has reported.
            (known.header.broker_epoch, known.sequence, known.reported_at) = (epoch, 0, None);
        }
        if report.begins_full && report.sequence > known.sequence {
            known.staged.clear();
        } else if known.sequence == 0 || report.sequence != known.sequence.wrapping_add(1) {
            return ignored;
        }
        known.sequence = report.sequence;
        let has_changed = report.begins_full
            || !report.replicas.is_empty()
            || !known.orders.is_empty()
            || disks_differ(&known.header, &report.header);
        self.version += u64::from(has_changed);
        for (key, load) in report.replicas {
            match load {
                Some(load) => known.staged.insert(key, load),
                None => known.staged.remove(&key),
            };
        }
        if !report.is_last {
            return LoadReportResponse::default();
        }
        known.replicas = known.staged.clone();
        known.header = report.header;
        known.follower_bytes_out = report.follower_bytes_out;
        known.reported_at = Some(now);
        let mut directory_moves = Vec::new();
        for (key, (order, is_sent)) in std::mem::take(&mut known.orders) {
            // An operator may have pinned the partition since the round.
            if !is_sent
                && image
                    .partition(key.0, key.1)
                    .is_some_and(|partition| !partition.is_pinned)
            {
                directory_moves.push(order.clone());
                known.orders.insert(key, (order, true));
            }
        }
        LoadReportResponse {
            wants_full: false,
            inflow: known.inflow,
            directory_moves,
        }
    }

    /// Stores a round's instructions for the next responses, and forgets brokers that were unregistered.
    pub fn instruct(
        &mut self,
        image: &MetadataImage,
        instructions: &BTreeMap<NodeId, LoadReportResponse>,
    ) {
        for (id, mut known) in std::mem::take(&mut self.brokers) {
            let instruction = instructions.get(&id).cloned().unwrap_or_default();
            known.inflow = instruction.inflow;
            for order in instruction.directory_moves {
                known.orders.insert(order.partition, (order, false));
            }
            if image.broker(id).is_some() {
                self.brokers.insert(id, known);
            }
        }
    }
}

/// Compares usage in whole percents, because other programs change the free space of an idle broker's disk.
fn disks_differ(before: &LoadReportHeader, after: &LoadReportHeader) -> bool {
    let [old, new] = [before, after].map(|header| {
        header.directories.iter().map(|directory| {
            let percent = directory
                .used_bytes
                .checked_div(directory.capacity_bytes / 100);
            (
                directory.id,
                directory.is_cordoned,
                directory.deleted_bytes,
                percent,
            )
        })
    });
    before.is_disk_full != after.is_disk_full || old.ne(new)
}
