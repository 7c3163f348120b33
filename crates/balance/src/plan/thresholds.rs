//! Compares the load of open brokers and their disks with the mean.

use super::layout::{Layout, ReplicaSite};
use super::racks::open_racks;
use crate::steps::{ImbalanceKey, MeasuredImbalance};

const START_PERCENT: i128 = 120;
const STOP_PERCENT: i128 = 110;
/// A lower rate, in bytes per second, is never an imbalance.
const RATE_FLOOR: i128 = 1_000_000;
/// A lower disk usage is never an imbalance.
const DISK_FLOOR_PERCENT: i128 = 10;

/// A load that should be even. Its holders are disks for `DiskUsage`, and otherwise brokers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LoadKind {
    LeaderTraffic,
    DiskUsage,
    BytesIn,
}

/// The thresholds of one broker or disk.
pub(super) struct LoadGauge {
    pub kind: LoadKind,
    pub holder: usize,
    pub broker: usize,
    /// The rack within which the load is compared, or 0 for the whole cluster.
    pub group: usize,
    pub mean: i128,
    pub stop: i128,
    start: i128,
    key: ImbalanceKey,
}

impl LoadKind {
    pub(super) fn holder(self, layout: &Layout<'_>, site: ReplicaSite) -> Option<usize> {
        if self == Self::DiskUsage {
            layout.disk_of(site)
        } else {
            Some(site.broker)
        }
    }

    fn load(self, layout: &Layout<'_>, holder: usize) -> i128 {
        match self {
            Self::LeaderTraffic => layout.brokers[holder].totals.traffic,
            Self::DiskUsage => layout.disks[holder].used + layout.disks[holder].regrowth,
            Self::BytesIn => layout.brokers[holder].totals.bytes_in,
        }
    }

    pub(super) fn gauges(self, layout: &Layout<'_>) -> Vec<LoadGauge> {
        // The holder, its broker, and its capacity relative to the others.
        let holders: Vec<(usize, usize, i128)> = if self == Self::DiskUsage {
            let disks = layout.disks.iter().enumerate();
            let known = disks
                .filter(|(_, disk)| disk.capacity > 0 && layout.brokers[disk.broker].is_open());
            known
                .map(|(holder, disk)| (holder, disk.broker, disk.capacity))
                .collect()
        } else {
            layout
                .open
                .iter()
                .map(|broker| (*broker, *broker, 1))
                .collect()
        };
        let is_by_rack = self != Self::LeaderTraffic && racks_fix_shares(layout);
        let group = |broker: usize| {
            if is_by_rack {
                layout.brokers[broker].rack
            } else {
                0
            }
        };
        let mut sums = vec![(0, 0); layout.brokers.len()];
        for &(holder, broker, capacity) in &holders {
            sums[group(broker)].0 += self.load(layout, holder);
            sums[group(broker)].1 += capacity;
        }
        let gauges = holders.into_iter().map(|(holder, broker, capacity)| {
            let (total_load, total_capacity) = sums[group(broker)];
            let mean = capacity.saturating_mul(total_load) / total_capacity;
            let id = layout.brokers[broker].id;
            let (key, floor) = match self {
                Self::LeaderTraffic => (ImbalanceKey::LeaderTraffic(id), RATE_FLOOR),
                Self::BytesIn => (ImbalanceKey::BytesIn(id), RATE_FLOOR),
                Self::DiskUsage => (
                    ImbalanceKey::DiskUsage(id, layout.disks[holder].model.id),
                    capacity * DISK_FLOOR_PERCENT / 100,
                ),
            };
            LoadGauge {
                kind: self,
                holder,
                broker,
                group: group(broker),
                mean,
                stop: floor.max(mean * STOP_PERCENT / 100),
                start: floor.max(mean * START_PERCENT / 100),
                key,
            }
        });
        gauges.collect()
    }
}

impl LoadGauge {
    pub(super) fn load(&self, layout: &Layout<'_>) -> i128 {
        self.kind.load(layout, self.holder)
    }

    /// The load above the stop threshold, which is negative if there is headroom.
    pub(super) fn excess(&self, layout: &Layout<'_>) -> i128 {
        self.load(layout) - self.stop
    }

    pub(super) fn percent_of_mean(&self, layout: &Layout<'_>) -> i128 {
        self.load(layout) * 100 / self.mean.max(1)
    }

    pub(super) fn is_above_start(&self, layout: &Layout<'_>) -> bool {
        self.load(layout) > self.start
    }

    /// Whether the plan should reduce this load.
    pub(super) fn is_active(&self, layout: &Layout<'_>) -> bool {
        match &layout.rules.active_imbalances {
            Some(active) => active.contains(&self.key) && self.excess(layout) > 0,
            None => self.is_above_start(layout),
        }
    }
}

/// Whether most data needs a replica in every rack, so that moves between racks cannot even it out.
fn racks_fix_shares(layout: &Layout<'_>) -> bool {
    let racks = open_racks(layout).len();
    let votes = layout.partitions.iter().map(|planned| {
        let bytes =
            i128::from(planned.model.bytes.max(1)) + i128::from(planned.model.regrowth_bytes);
        if planned.sites.len() >= racks {
            bytes
        } else {
            -bytes
        }
    });
    votes.sum::<i128>() > 0
}

pub(super) fn imbalances(layout: &Layout<'_>) -> Vec<MeasuredImbalance> {
    let full = layout
        .disks
        .iter()
        .filter(|disk| disk.used > disk.relieved)
        .map(|disk| MeasuredImbalance {
            key: ImbalanceKey::DiskSpace(layout.brokers[disk.broker].id, disk.model.id),
            is_above_start: disk.used > disk.limit,
        });
    let uneven = [
        LoadKind::LeaderTraffic,
        LoadKind::DiskUsage,
        LoadKind::BytesIn,
    ]
    .into_iter()
    .flat_map(|kind| kind.gauges(layout))
    .filter(|gauge| gauge.excess(layout) > 0)
    .map(|gauge| MeasuredImbalance {
        key: gauge.key,
        is_above_start: gauge.is_above_start(layout),
    });
    full.chain(uneven).collect()
}
