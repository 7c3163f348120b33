//! Goal 7: evens out disk usage, and then the produce rate of replicas.
//!
//! The cheapest remedy is a move to another disk of the broker. A move to another broker must keep the replica counts
//! even, so it is usually a swap of a heavy replica for a light one.
//! Partitions count with their recent peak sizes, so that retention and compaction cause no moves.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::layout::{Layout, ReplicaSite};
use super::obstacles::Obstacle;
use super::thresholds::{LoadGauge, LoadKind};
use crate::steps::BalanceGoal;

const GOAL: BalanceGoal = BalanceGoal::DiskUsage;
/// A source is given up after this many other brokers or disks, the emptiest first, could take nothing.
const FAILED_TARGETS_MAX: usize = 8;
/// The number of light replicas of each kind that are tried in a swap for one heavy replica.
const PARTNERS_MAX: usize = 16;

pub(super) fn level(layout: &mut Layout<'_>) {
    let disks = LoadKind::DiskUsage.gauges(layout);
    level_gauges(layout, &disks, &[]);
    level_gauges(layout, &LoadKind::BytesIn.gauges(layout), &disks);
}

fn level_gauges(layout: &mut Layout<'_>, gauges: &[LoadGauge], protected: &[LoadGauge]) {
    let mut sources: Vec<_> = gauges
        .iter()
        .filter(|gauge| gauge.is_active(layout))
        .collect();
    let Some(kind) = sources.first().map(|gauge| gauge.kind) else {
        return;
    };
    sources.sort_by_key(|gauge| Reverse(gauge.percent_of_mean(layout)));
    let holders = layout.disks.len().max(layout.brokers.len());
    let held = layout.partitions_by(holders, |site| kind.holder(layout, site));
    for source in sources {
        let subject = if kind == LoadKind::DiskUsage {
            format!("{}, which", layout.describe_disk(source.holder))
        } else {
            format!(
                "the produce rate of the replicas on broker {}",
                layout.brokers[source.broker].id
            )
        };
        let reason = format!(
            "{subject} is {} % of the mean",
            source.percent_of_mean(layout)
        );
        let mut heavy: Vec<_> = weighted(layout, source, &held[source.holder]).collect();
        heavy.sort_unstable_by_key(|entry| Reverse(*entry));
        // Replicas that together make up less than 1 % of the threshold are not worth moving.
        let negligible = source.stop / 100 / heavy.len().max(1) as i128;
        heavy.retain(|(weight, _)| *weight > negligible);
        let mut targets: Vec<_> = gauges
            .iter()
            .filter(|target| target.group == source.group && target.excess(layout) < 0)
            .collect();
        targets.sort_by_key(|target| {
            (
                target.broker != source.broker,
                target.percent_of_mean(layout),
            )
        });
        let mut failures = 0;
        for target in targets {
            if source.excess(layout) <= 0 || failures == FAILED_TARGETS_MAX {
                break;
            }
            let edits = layout.edits;
            let protected = protected
                .iter()
                .filter(|gauge| [source.broker, target.broker].contains(&gauge.broker))
                .collect();
            LoadTransfer {
                source,
                target,
                protected,
                reason: &reason,
            }
            .run(layout, &heavy, &held[target.holder]);
            failures += usize::from(layout.edits == edits && target.broker != source.broker);
        }
        if source.is_above_start(layout) {
            let blocked = heavy.iter().filter_map(|&(weight, partition)| {
                let too_hot = (weight > source.stop).then_some(Obstacle::TooHot);
                Some((
                    partition,
                    too_hot.or(layout.check_movable(partition, GOAL).err())?,
                ))
            });
            layout.report_all(
                GOAL,
                source.broker,
                blocked.collect(),
                Obstacle::EarlierGoal,
            );
        }
    }
}

fn holds(layout: &Layout<'_>, gauge: &LoadGauge, partition: usize) -> bool {
    let site = layout.partitions[partition].site_on(gauge.broker);
    site.and_then(|site| gauge.kind.holder(layout, site)) == Some(gauge.holder)
}

/// The partitions that still contribute to a gauge, each preceded by its contribution.
fn weighted(
    layout: &Layout<'_>,
    gauge: &LoadGauge,
    partitions: &[usize],
) -> impl Iterator<Item = (i128, usize)> {
    let present = partitions
        .iter()
        .copied()
        .filter(|partition| holds(layout, gauge, *partition));
    present.map(|partition| {
        if gauge.kind == LoadKind::DiskUsage {
            (layout.regrown_size_on(partition, gauge.broker), partition)
        } else {
            (
                layout.partitions[partition].model.bytes_in.into(),
                partition,
            )
        }
    })
}

/// Whether a move keeps the partition's topic as even as it is.
fn keeps_topic_even(layout: &Layout<'_>, partition: usize, from: usize, to: usize) -> bool {
    let topic = layout.topic_of(partition);
    topic.count(from) > topic.count(to)
}

/// The site that a replica may move to.
fn destination(
    layout: &Layout<'_>,
    partition: usize,
    from: &LoadGauge,
    to: &LoadGauge,
) -> Option<ReplicaSite> {
    layout
        .check_levelling(partition, from.broker, to.broker)
        .ok()?;
    let sites = layout
        .target_sites(partition, to.broker)
        .filter(|site| to.kind.holder(layout, *site) == Some(to.holder));
    layout.emptiest_site(partition, None, sites, GOAL).ok()
}

/// Shifts load from one broker or disk to another.
struct LoadTransfer<'a> {
    source: &'a LoadGauge,
    target: &'a LoadGauge,
    /// Loads of a higher priority, which must not rise above their thresholds.
    protected: Vec<&'a LoadGauge>,
    reason: &'a str,
}

impl LoadTransfer<'_> {
    fn run(&self, layout: &mut Layout<'_>, heavy: &[(i128, usize)], held_by_target: &[usize]) {
        let (source, target) = (self.source, self.target);
        let (from, to) = (source.broker, target.broker);
        // Swap partners by topic and weight. Those that can be swapped for another topic are also listed under `None`.
        let mut light = BTreeSet::new();
        for (weight, partition) in weighted(layout, target, held_by_target) {
            if !layout.partitions[partition].is_on(from)
                && layout.keeps_racks(partition, to, from)
                && layout.check_movable(partition, GOAL).is_ok()
            {
                light.insert((Some(layout.partitions[partition].topic), weight, partition));
                if keeps_topic_even(layout, partition, to, from) {
                    light.insert((None, weight, partition));
                }
            }
        }
        for &(weight, partition) in heavy {
            if source.excess(layout) <= 0 {
                break;
            }
            if !holds(layout, source, partition) {
                continue;
            }
            let headroom = -target.excess(layout);
            if from == to {
                if weight <= headroom {
                    layout.move_to_directory(
                        partition,
                        source.holder,
                        |disk| disk == target.holder,
                        GOAL,
                        self.reason,
                    );
                }
                continue;
            }
            let is_spare = keeps_topic_even(layout, partition, from, to);
            let has_more =
                layout.brokers[from].totals.replicas > layout.brokers[to].totals.replicas;
            if is_spare && has_more && weight <= headroom && self.exchange(layout, partition, None)
            {
                continue;
            }
            // A swap of similar replicas would copy much and gain little.
            let (lightest, heaviest) = (weight - headroom, weight * 3 / 4);
            if lightest > heaviest {
                continue;
            }
            let topic = Some(layout.partitions[partition].topic);
            let lists = [topic].into_iter().chain(is_spare.then_some(None));
            let mut partners: Vec<_> = lists
                .flat_map(|list| {
                    light
                        .range((list, lightest, 0)..=(list, heaviest, usize::MAX))
                        .take(PARTNERS_MAX)
                })
                .copied()
                .collect();
            partners.sort_by_key(|(_, weight, _)| *weight);
            for (list, weight, partner) in partners {
                if list.is_none() && !keeps_topic_even(layout, partner, to, from) {
                    light.remove(&(None, weight, partner));
                } else if self.exchange(layout, partition, Some(partner)) {
                    light.remove(&(None, weight, partner));
                    light.remove(&(Some(layout.partitions[partner].topic), weight, partner));
                    break;
                }
            }
        }
    }

    /// Moves `heavy` to the target and `light` to the source, or changes nothing and returns `false`.
    fn exchange(&self, layout: &mut Layout<'_>, heavy: usize, light: Option<usize>) -> bool {
        let limits = self
            .protected
            .iter()
            .map(|gauge| (*gauge, gauge.excess(layout).max(0)));
        let limits: Vec<_> = limits
            .chain([
                (self.target, 0),
                (self.source, self.source.excess(layout) - 1),
            ])
            .collect();
        let back = light.map(|light| (light, self.target, self.source));
        let mut moved = Vec::new();
        let is_placed = [(heavy, self.source, self.target)]
            .into_iter()
            .chain(back)
            .all(|(partition, from, to)| {
                let site = destination(layout, partition, from, to);
                moved.extend(
                    site.map(|site| (partition, layout.relocate(partition, from.broker, site))),
                );
                site.is_some()
            });
        if !is_placed
            || limits
                .iter()
                .any(|(gauge, limit)| gauge.excess(layout) > *limit)
        {
            for (partition, previous) in moved {
                layout.assign(partition, previous);
            }
            return false;
        }
        let edits = layout.edits;
        let suffix = if moved.len() > 1 {
            "; two replicas are swapped"
        } else {
            ""
        };
        for (partition, _) in moved {
            // Both halves count as one edit, so they start together. Goal 6 would undo a single half.
            layout.edits = edits;
            layout.record(partition, GOAL, format!("{}{suffix}", self.reason));
        }
        true
    }
}
