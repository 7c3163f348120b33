//! Evens out the traffic (goal 5) and the number (goal 6) of preferred leaders. No data moves.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::layout::Layout;
use super::obstacles::Obstacle;
use super::thresholds::{LoadGauge, LoadKind};
use crate::model::PartitionMobility;
use crate::steps::BalanceGoal;

pub(super) fn level_traffic(layout: &mut Layout<'_>) {
    let mut gauges = LoadKind::LeaderTraffic.gauges(layout);
    layout.traffic_limit = gauges.first().map_or(0, |gauge| gauge.stop);
    gauges.retain(|gauge| gauge.is_active(layout));
    if gauges.is_empty() {
        return;
    }
    gauges.sort_by_key(|gauge| Reverse(gauge.load(layout)));
    let partitions = layout.partitions_by(layout.brokers.len(), |site| Some(site.broker));
    for gauge in gauges {
        shed_traffic(layout, &gauge, &partitions[gauge.broker]);
    }
}

fn shed_traffic(layout: &mut Layout<'_>, gauge: &LoadGauge, partitions: &[usize]) {
    let (goal, from) = (BalanceGoal::LeaderTraffic, gauge.broker);
    let reason = format!(
        "the leader traffic of broker {} is {} % of the mean",
        layout.brokers[from].id,
        gauge.percent_of_mean(layout)
    );
    let led = partitions
        .iter()
        .filter(|partition| layout.partitions[**partition].preferred_leader() == Some(from));
    let mut led: Vec<_> = led
        .map(|partition| (layout.partitions[*partition].traffic(), *partition))
        .collect();
    led.sort_unstable();
    let mut blocked = Vec::new();
    let mut negligible = 0;
    if let Some((_, partition)) = led.pop_if(|(traffic, _)| *traffic > gauge.stop) {
        blocked.push((partition, Obstacle::TooHot));
        // The threshold is out of reach, which must not cost the broker all its quiet leaders.
        negligible = gauge.stop / 100;
    }
    for (traffic, partition) in led.into_iter().rev() {
        if traffic <= negligible || gauge.excess(layout) <= 0 {
            break;
        }
        if layout.topic_of(partition).model.is_internal {
            continue;
        }
        let load = |broker: &usize| layout.brokers[*broker].totals.traffic;
        let followers = layout.partitions[partition].brokers().filter(|to| {
            load(to) + traffic < load(&from)
                && layout.can_lead(partition, *to)
                && layout.keeps_leader_racks(partition, from, *to)
        });
        let Some(to) = followers.min_by_key(load) else {
            continue;
        };
        match layout.check_editable(partition, goal) {
            Ok(()) => {
                layout.put_first(partition, to);
                layout.record(partition, goal, reason.clone());
            }
            Err(obstacle) => blocked.push((partition, obstacle)),
        }
    }
    if gauge.is_above_start(layout) {
        layout.report_all(goal, from, blocked, Obstacle::EarlierGoal);
    }
}

/// For each broker, the partitions whose leadership it could hand to each other broker. Entries are checked when used.
struct HandoverGraph(Vec<BTreeMap<usize, Vec<usize>>>);

impl HandoverGraph {
    fn add(&mut self, layout: &Layout<'_>, partition: usize) {
        if layout
            .check_editable(partition, BalanceGoal::ReplicaCounts)
            .is_err()
        {
            return;
        }
        let mut brokers = layout.partitions[partition].brokers();
        let Some(from) = brokers.next() else { return };
        for to in brokers.filter(|to| layout.can_lead(partition, *to)) {
            self.0[from].entry(to).or_default().push(partition);
        }
    }

    /// The shortest chain of handovers from `source` to a broker with at least two leaders fewer, as partitions with
    /// their new leaders. The last handover comes first, so that no broker's traffic peaks in between.
    fn chain(&mut self, layout: &Layout<'_>, source: usize) -> Option<Vec<(usize, usize)>> {
        let leaders = |broker: &usize| layout.brokers[*broker].totals.leaders;
        let mut reached_by = vec![None; self.0.len()];
        let mut frontier = vec![source];
        loop {
            for from in std::mem::take(&mut frontier) {
                for (&to, partitions) in &mut self.0[from] {
                    if to == source || reached_by[to].is_some() {
                        continue;
                    }
                    let is_usable = |partition: &usize| {
                        layout.partitions[*partition].preferred_leader() == Some(from)
                            && layout.keeps_leader_goals(*partition, from, to)
                    };
                    partitions.truncate(
                        partitions
                            .iter()
                            .rposition(is_usable)
                            .map_or(0, |last| last + 1),
                    );
                    if let Some(partition) = partitions.last() {
                        reached_by[to] = Some((*partition, from));
                        frontier.push(to);
                    }
                }
            }
            let mut to = frontier.iter().copied().min_by_key(leaders)?;
            if leaders(&source) - leaders(&to) >= 2 {
                let mut chain = Vec::new();
                while let Some((partition, from)) = reached_by[to] {
                    chain.push((partition, to));
                    to = from;
                }
                return Some(chain);
            }
        }
    }
}

pub(super) fn level_counts(layout: &mut Layout<'_>) {
    let goal = BalanceGoal::ReplicaCounts;
    let mut sources = layout.open.clone();
    if busiest(layout, &sources).is_none() {
        return;
    }
    let mut partitions: Vec<usize> = (0..layout.partitions.len()).collect();
    // The last ones are used first: those without a coordinator to reload, and those that already have a step.
    partitions.sort_by_key(|partition| {
        (
            !layout.topic_of(*partition).model.is_internal,
            layout.partitions[*partition].cause.is_some(),
        )
    });
    let mut graph = HandoverGraph(vec![BTreeMap::new(); layout.brokers.len()]);
    for partition in partitions {
        graph.add(layout, partition);
    }
    while let Some(source) = busiest(layout, &sources) {
        let Some(chain) = graph.chain(layout, source) else {
            let pinned = layout.partitions.iter().position(|planned| {
                planned.preferred_leader() == Some(source)
                    && planned.sites.len() > 1
                    && planned.model.mobility == PartitionMobility::Pinned
            });
            if pinned.is_some() {
                layout.report(goal, Some(source), pinned, Obstacle::Pinned);
            }
            sources.retain(|broker| *broker != source);
            continue;
        };
        for (partition, to) in chain {
            layout.put_first(partition, to);
            let reason = format!(
                "broker {} is the preferred leader of more partitions than others",
                layout.brokers[source].id
            );
            layout.record(partition, goal, reason);
            graph.add(layout, partition);
        }
    }
}

/// The source with the most leaders, if it has at least two more than some open broker.
fn busiest(layout: &Layout<'_>, sources: &[usize]) -> Option<usize> {
    let leaders = |broker: &usize| layout.brokers[*broker].totals.leaders;
    let fewest = layout.open.iter().map(leaders).min()?;
    sources
        .iter()
        .copied()
        .max_by_key(leaders)
        .filter(|broker| leaders(broker) - fewest >= 2)
}
