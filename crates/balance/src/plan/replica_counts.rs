//! Goal 6: evens out the number of replicas, first within each topic and then in total.
//!
//! The counts decide between which brokers a replica moves. Its size decides which replica that is, so that a new broker
//! also ends near its share of the bytes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::layout::{Layout, ReplicaSite};
use super::obstacles::Obstacle;
use crate::steps::BalanceGoal;

const GOAL: BalanceGoal = BalanceGoal::ReplicaCounts;
/// The number of replicas that are compared for one move, unless none of them can move.
const SAMPLE_SIZE: usize = 128;

/// The levelling of one topic or of all.
struct CountLevelling {
    topic: Option<usize>,
    /// The mean size of these replicas.
    mean_bytes: i128,
    /// The mean size of all replicas of a broker together.
    share_bytes: i128,
    /// The partitions that each broker had at the start.
    held: Vec<Vec<usize>>,
    /// The partitions that a broker may give to a rack, and the position at which the next sample starts.
    candidates: BTreeMap<(usize, usize), (Vec<usize>, usize)>,
}

/// The broker, the partition and the obstacle of moves that an operator could make possible.
type BlockedMoves = BTreeSet<(usize, usize, Obstacle)>;

pub(super) fn level(layout: &mut Layout<'_>) {
    let totals = || {
        layout
            .open
            .iter()
            .map(|broker| &layout.brokers[*broker].totals)
    };
    let bytes: i128 = totals().map(|totals| totals.bytes).sum();
    let replicas: i32 = totals().map(|totals| totals.replicas).sum();
    let mut topics: Vec<usize> = (0..layout.topics.len())
        .filter(|topic| layout.topics[*topic].partitions.len() > 1)
        .collect();
    // Smaller partitions can make up for the deviation that larger ones leave.
    topics.sort_by_key(|topic| Reverse(layout.topics[*topic].mean_bytes));
    let mut blocked = BlockedMoves::new();
    for topic in topics.into_iter().map(Some).chain([None]) {
        let mut levelling = CountLevelling {
            topic,
            mean_bytes: topic.map_or(bytes / i128::from(replicas.max(1)), |topic| {
                layout.topics[topic].mean_bytes
            }),
            share_bytes: bytes / layout.open.len().max(1) as i128,
            held: Vec::new(),
            candidates: BTreeMap::new(),
        };
        levelling.run(layout, &mut blocked);
    }
    for (broker, partition, obstacle) in blocked {
        layout.report(GOAL, Some(broker), Some(partition), obstacle);
    }
}

/// Gives the target of a move leaderships in step with its replicas, and so from every topic. After the move, the
/// cooldown would postpone a reordering.
fn share_leadership(layout: &mut Layout<'_>, partition: usize, to: usize) {
    let sites = &layout.partitions[partition].sites;
    let (leader, target) = (sites[0].broker, &layout.brokers[to].totals);
    let share = target.replicas / i32::try_from(sites.len()).unwrap_or(i32::MAX);
    if target.leaders < share
        && target.leaders + 1 < layout.brokers[leader].totals.leaders
        && !layout.topic_of(partition).model.is_internal
        && layout.keeps_leader_goals(partition, leader, to)
    {
        layout.put_first(partition, to);
    }
}

impl CountLevelling {
    fn count(&self, layout: &Layout<'_>, broker: usize) -> i32 {
        self.topic
            .map_or(layout.brokers[broker].totals.replicas, |topic| {
                layout.topics[topic].count(broker)
            })
    }

    fn run(&mut self, layout: &mut Layout<'_>, blocked: &mut BlockedMoves) {
        let mut counts: Vec<i32> = (0..layout.brokers.len())
            .map(|broker| self.count(layout, broker))
            .collect();
        let open_counts = || layout.open.iter().map(|broker| counts[*broker]);
        if open_counts().max() <= open_counts().min().map(|fewest| fewest + 1) {
            return;
        }
        self.held = vec![Vec::new(); layout.brokers.len()];
        for partition in self.topic.map_or(0..layout.partitions.len(), |topic| {
            layout.topics[topic].partitions.clone()
        }) {
            for broker in layout.partitions[partition].brokers() {
                self.held[broker].push(partition);
            }
        }
        let mut brokers = layout.open.clone();
        // For each target, the sources that have nothing for it.
        let mut exhausted = vec![BTreeSet::new(); layout.brokers.len()];
        let mut is_finished = vec![false; layout.brokers.len()];
        'moves: loop {
            brokers.sort_by_key(|broker| {
                let totals = &layout.brokers[*broker].totals;
                (counts[*broker], totals.replicas, totals.bytes, *broker)
            });
            for &to in &brokers {
                for &from in brokers.iter().rev() {
                    if is_finished[to] || counts[from] - counts[to] < 2 {
                        break;
                    }
                    if exhausted[to].contains(&from) {
                        continue;
                    }
                    if let Some((partition, site)) = self.choose(layout, from, to, blocked) {
                        layout.relocate(partition, from, site);
                        share_leadership(layout, partition, to);
                        layout.record(partition, GOAL, self.reason(layout, from, to));
                        counts[from] -= 1;
                        counts[to] += 1;
                        continue 'moves;
                    }
                    exhausted[to].insert(from);
                }
                is_finished[to] = true;
            }
            return;
        }
    }

    fn reason(&self, layout: &Layout<'_>, from: usize, to: usize) -> String {
        let scope = if self.topic.is_some() {
            " of this topic"
        } else {
            ""
        };
        format!(
            "broker {} has more replicas{scope} than broker {}",
            layout.brokers[from].id, layout.brokers[to].id
        )
    }

    /// The bytes that a broker has beyond what is usual for its number of replicas.
    fn surplus(&self, layout: &Layout<'_>, broker: usize) -> i128 {
        let totals = &layout.brokers[broker].totals;
        totals.bytes
            - if self.topic.is_some() {
                totals.typical_bytes
            } else {
                self.mean_bytes * i128::from(totals.replicas)
            }
    }

    fn choose(
        &mut self,
        layout: &Layout<'_>,
        from: usize,
        to: usize,
        blocked: &mut BlockedMoves,
    ) -> Option<(usize, ReplicaSite)> {
        let wanted = self.mean_bytes + (self.surplus(layout, from) - self.surplus(layout, to)) / 2;
        let missing = self.share_bytes - layout.brokers[to].totals.bytes;
        let (candidates, cursor) = self
            .candidates
            .entry((from, layout.brokers[to].rack))
            .or_insert_with(|| {
                let held = self.held[from].iter().copied();
                (
                    held.filter(|partition| layout.keeps_racks(*partition, from, to))
                        .collect(),
                    0,
                )
            });
        let mut best = None;
        let mut example = None;
        for examined in 0..candidates.len() {
            if examined >= SAMPLE_SIZE && best.is_some() {
                break;
            }
            let partition = candidates[*cursor];
            *cursor = (*cursor + 1) % candidates.len();
            let (planned, topic) = (&layout.partitions[partition], layout.topic_of(partition));
            let bytes = i128::from(planned.model.bytes);
            let rank = (
                // Redirecting a move of this plan copies nothing more.
                planned.cause.is_none() || layout.existing(partition, from).is_some(),
                (bytes - missing).max(0),
                (bytes - wanted).abs(),
                planned.preferred_leader() == Some(from),
            );
            if best.as_ref().is_some_and(|(least, _)| *least <= rank)
                || topic.count(from) <= topic.count(to)
            {
                continue;
            }
            let allowed = layout.check_levelling(partition, from, to);
            match allowed.and_then(|()| {
                layout.emptiest_site(partition, None, layout.target_sites(partition, to), GOAL)
            }) {
                Ok(site) => best = Some((rank, (partition, site))),
                Err(
                    obstacle @ (Obstacle::Pinned | Obstacle::NoRoom | Obstacle::SpaceNotReleased),
                ) => {
                    example = example.or(Some((from, partition, obstacle)));
                }
                Err(_) => {}
            }
        }
        blocked.extend(example.filter(|_| best.is_none()));
        best.map(|(_, choice)| choice)
    }
}
