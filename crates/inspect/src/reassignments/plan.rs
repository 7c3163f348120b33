//! Plans reassignments that move as few replicas as possible. Nothing here sends a request.
//!
//! ```text
//! leave     replicas on brokers that leave go to others
//! resize    a partition loses its least useful replicas, or gets new ones on the emptiest brokers
//! spread    two replicas on one rack, and a rack without: one moves
//! level     the fullest broker gives to the emptiest, while they differ by two or more
//! lead      the first replica is another one where a broker is first too often; no data moves
//! ```

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::num::NonZeroUsize;

use types::TopicPartition;

/// The ID of no broker, for a new replica that replaces none.
const NO_BROKER: i32 = -1;

/// A broker of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanBroker {
    /// `node.id`.
    pub id: i32,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// What a plan may do with it.
    pub role: PlanBrokerRole,
}

/// How a plan may use a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlanBrokerRole {
    /// Replicas may be added and removed.
    Open,
    /// The broker is down or draining, which may end soon: it gets no new replicas, and loses one only if the
    /// replication factor decreases.
    Away,
    /// All its replicas must move to other brokers.
    Leaving,
}

/// A partition and its replicas, preferred leader first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionPlacement {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas.
    pub replicas: Vec<i32>,
}

/// A partition whose replicas change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedReassignment {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas before.
    pub from: Vec<i32>,
    /// Its replicas after.
    pub to: Vec<i32>,
}

impl PlannedReassignment {
    /// Brokers that get a new replica.
    pub fn adding(&self) -> Vec<i32> {
        let new = self.to.iter().filter(|id| !self.from.contains(id));
        new.copied().collect()
    }

    /// Brokers that lose their replica.
    pub fn removing(&self) -> Vec<i32> {
        let old = self.from.iter().filter(|id| !self.to.contains(id));
        old.copied().collect()
    }
}

/// A partition with more replicas than there would be brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TooFewBrokersError {
    /// The partition.
    pub partition: TopicPartition,
    /// The number of its replicas.
    pub replica_count: usize,
    /// The number of brokers that could have them.
    pub broker_count: usize,
}

impl fmt::Display for TooFewBrokersError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            partition,
            replica_count,
            broker_count,
        } = self;
        write!(
            f,
            "{}/{} cannot have {replica_count} replicas: the number of available brokers is \
             {broker_count}",
            partition.topic, partition.partition
        )
    }
}

/// Moves all replicas from leaving brokers to open ones.
///
/// # Errors
/// A partition has more replicas than there are brokers.
pub fn leave(
    placed: &[PartitionPlacement],
    brokers: &[PlanBroker],
) -> Result<Vec<PlannedReassignment>, TooFewBrokersError> {
    let mut planner = Planner::new(placed, brokers);
    planner.evacuate()?;
    Ok(planner.changes())
}

/// Balances replicas and preferred leaders over open brokers and their racks, and moves all replicas off leaving
/// brokers.
///
/// # Errors
/// A partition has more replicas than there are brokers.
pub fn balance(
    placed: &[PartitionPlacement],
    brokers: &[PlanBroker],
) -> Result<Vec<PlannedReassignment>, TooFewBrokersError> {
    let mut planner = Planner::new(placed, brokers);
    planner.evacuate()?;
    planner.spread();
    planner.level();
    planner.lead();
    Ok(planner.changes())
}

/// Gives the `selected` partitions `factor` replicas each, none of them on a leaving broker. `selected` has the ISR of
/// each partition. The other partitions in `placed` stay as they are, and count towards the load of their brokers.
///
/// # Errors
/// There are fewer brokers than `factor`.
pub fn resize(
    placed: &[PartitionPlacement],
    brokers: &[PlanBroker],
    selected: &BTreeMap<TopicPartition, Vec<i32>>,
    factor: NonZeroUsize,
) -> Result<Vec<PlannedReassignment>, TooFewBrokersError> {
    let mut planner = Planner::new(placed, brokers);
    for (index, placement) in placed.iter().enumerate() {
        if let Some(isr) = selected.get(&placement.partition) {
            planner.shrink(index, factor.get(), isr);
            planner.fill(index, factor.get())?;
        }
    }
    Ok(planner.changes())
}

struct Planner<'a> {
    before: &'a [PartitionPlacement],
    now: Vec<Vec<i32>>,
    /// The racks of all brokers, including those that are away or leaving.
    racks: BTreeMap<i32, &'a str>,
    /// Brokers whose replicas must stay.
    away: BTreeSet<i32>,
    /// The number of replicas on each open broker.
    counts: BTreeMap<i32, usize>,
    /// The number of replicas for each topic and broker.
    topic_counts: HashMap<(&'a str, i32), usize>,
    /// The number of partitions whose first replica is on each open broker.
    leads: BTreeMap<i32, usize>,
}

impl<'a> Planner<'a> {
    fn new(before: &'a [PartitionPlacement], brokers: &'a [PlanBroker]) -> Self {
        let rack = |broker: &'a PlanBroker| (broker.id, broker.rack.as_deref().unwrap_or_default());
        let ids = |role| {
            let all = brokers.iter().filter(move |broker| broker.role == role);
            all.map(|broker| broker.id)
        };
        let mut planner = Self {
            before,
            now: before
                .iter()
                .map(|placed| placed.replicas.clone())
                .collect(),
            racks: brokers.iter().map(rack).collect(),
            away: ids(PlanBrokerRole::Away).collect(),
            counts: ids(PlanBrokerRole::Open).map(|id| (id, 0)).collect(),
            topic_counts: HashMap::new(),
            leads: ids(PlanBrokerRole::Open).map(|id| (id, 0)).collect(),
        };
        for placed in before {
            for id in &placed.replicas {
                planner.count(&placed.partition.topic, *id, 1);
            }
            if let Some(first) = placed.replicas.first() {
                planner.leads.entry(*first).and_modify(|n| *n += 1);
            }
        }
        planner
    }

    fn count(&mut self, topic: &'a str, id: i32, by: isize) {
        let add = |n: usize| n.saturating_add_signed(by);
        self.counts.entry(id).and_modify(|n| *n = add(*n));
        let of_topic = self.topic_counts.entry((topic, id)).or_default();
        *of_topic = add(*of_topic);
    }

    fn topic_count(&self, index: usize, id: i32) -> usize {
        let topic = &*self.before[index].partition.topic;
        self.topic_counts.get(&(topic, id)).copied().unwrap_or(0)
    }

    /// Replaces a replica's broker by another one.
    fn replace(&mut self, index: usize, old: i32, new: i32) {
        let topic = &*self.before[index].partition.topic;
        let Some(position) = self.now[index].iter().position(|id| *id == old) else {
            return;
        };
        self.now[index][position] = new;
        self.count(topic, old, -1);
        self.count(topic, new, 1);
        if position == 0 {
            self.leads
                .entry(old)
                .and_modify(|n| *n = n.saturating_sub(1));
            self.leads.entry(new).and_modify(|n| *n += 1);
        }
    }

    fn rack_of(&self, id: i32) -> &'a str {
        self.racks.get(&id).copied().unwrap_or_default()
    }

    /// The racks of a partition's replicas, without one replica.
    fn racks_without(&self, index: usize, left_out: i32) -> BTreeSet<&'a str> {
        let others = self.now[index].iter().filter(|id| **id != left_out);
        others.map(|id| self.rack_of(*id)).collect()
    }

    /// The best broker for a replica that moves away from `instead_of`.
    fn best_for(&self, index: usize, instead_of: i32) -> Option<i32> {
        let taken = self.racks_without(index, instead_of);
        let free = self
            .counts
            .iter()
            .filter(|(id, _)| !self.now[index].contains(id));
        let best = free.min_by_key(|(id, count)| {
            let shares_rack = taken.contains(self.rack_of(**id));
            (shares_rack, **count, self.topic_count(index, **id), **id)
        });
        best.map(|(id, _)| *id)
    }

    fn is_open(&self, id: i32) -> bool {
        self.counts.contains_key(&id)
    }

    /// Whether a broker may keep its replicas.
    fn stays(&self, id: i32) -> bool {
        self.is_open(id) || self.away.contains(&id)
    }

    /// Replaces replicas on brokers that are leaving or unknown to the cluster.
    fn evacuate(&mut self) -> Result<(), TooFewBrokersError> {
        (0..self.now.len()).try_for_each(|index| self.fill(index, self.now[index].len()))
    }

    /// Replaces the replicas of one partition that may not stay, and adds replicas until it has `factor`.
    fn fill(&mut self, index: usize, factor: usize) -> Result<(), TooFewBrokersError> {
        let before = self.before;
        let partition = &before[index].partition;
        let kept = self.now[index].iter().filter(|id| self.away.contains(id));
        let broker_count = self.counts.len() + kept.count();
        let too_few = || TooFewBrokersError {
            partition: partition.clone(),
            replica_count: factor,
            broker_count,
        };
        let gone = self.now[index].iter().filter(|id| !self.stays(**id));
        let gone: Vec<i32> = gone.copied().collect();
        for old in gone {
            let new = self.best_for(index, old).ok_or_else(too_few)?;
            self.replace(index, old, new);
        }
        while self.now[index].len() < factor {
            let new = self.best_for(index, NO_BROKER).ok_or_else(too_few)?;
            self.now[index].push(new);
            self.count(&partition.topic, new, 1);
        }
        Ok(())
    }

    /// Removes replicas of one partition until it has `factor`. Replicas outside the ISR go before those in it, because a
    /// reassignment completes only when all remaining replicas are in sync.
    fn shrink(&mut self, index: usize, factor: usize, isr: &[i32]) {
        let before = self.before;
        let placement = &before[index];
        while self.now[index].len() > factor {
            let worst = self.now[index].iter().copied().max_by_key(|id| {
                (
                    !self.stays(*id),
                    !isr.contains(id),
                    !self.is_open(*id),
                    placement.replicas.first() != Some(id),
                    self.racks_without(index, *id).contains(self.rack_of(*id)),
                    self.counts.get(id).copied(),
                )
            });
            let Some(worst) = worst else { break };
            self.now[index].retain(|id| *id != worst);
            self.count(&placement.partition.topic, worst, -1);
        }
    }

    fn spread(&mut self) {
        for index in 0..self.now.len() {
            // Each step improves one replica, so this many are enough.
            for _ in 0..self.now[index].len() {
                let Some((old, new)) = self.crowded(index) else {
                    break;
                };
                self.replace(index, old, new);
            }
        }
    }

    /// A replica that shares its rack with another one, and a broker on a rack without a replica.
    fn crowded(&self, index: usize) -> Option<(i32, i32)> {
        let shares = |id: &&i32| {
            let others = self.racks_without(index, **id);
            others.contains(self.rack_of(**id))
        };
        let replicas = self.now[index].iter().rev();
        let old = *replicas.filter(|id| self.is_open(**id)).find(shares)?;
        let new = self.best_for(index, old)?;
        let taken = self.racks_without(index, old);
        (!taken.contains(self.rack_of(new))).then_some((old, new))
    }

    fn level(&mut self) {
        let most: usize = self.counts.values().sum();
        for _ in 0..most {
            let Some((index, old, new)) = self.uneven() else {
                break;
            };
            self.replace(index, old, new);
        }
    }

    /// A replica that can move from a fuller broker to an emptier one without more replicas sharing a rack.
    fn uneven(&self) -> Option<(usize, i32, i32)> {
        for (full, empty) in pairs(&self.counts) {
            let may_move = |index: &usize| {
                let replicas = &self.now[*index];
                let others = self.racks_without(*index, full);
                let is_worse =
                    others.contains(self.rack_of(empty)) && !others.contains(self.rack_of(full));
                replicas.contains(&full) && !replicas.contains(&empty) && !is_worse
            };
            let best = (0..self.now.len()).filter(may_move).min_by_key(|index| {
                let gain = self.topic_count(*index, empty).cast_signed()
                    - self.topic_count(*index, full).cast_signed();
                let is_first = self.now[*index].first() == Some(&full);
                (gain, is_first)
            });
            if let Some(index) = best {
                return Some((index, full, empty));
            }
        }
        None
    }

    fn lead(&mut self) {
        for _ in 0..self.now.len() {
            let Some(steps) = self.unfair() else { break };
            for (index, new) in steps {
                self.put_first(index, new);
            }
        }
    }

    /// Partitions whose first replica should change to balance the leaders: one partition, or a chain of two.
    fn unfair(&self) -> Option<Vec<(usize, i32)>> {
        let hands = |from: i32, to: i32| {
            let is_it = |r: &Vec<i32>| r.first() == Some(&from) && r.contains(&to);
            self.now.iter().position(is_it)
        };
        for (often, seldom) in pairs(&self.leads) {
            if let Some(index) = hands(often, seldom) {
                return Some(vec![(index, seldom)]);
            }
            for between in self
                .leads
                .keys()
                .filter(|id| **id != often && **id != seldom)
            {
                if let (Some(a), Some(b)) = (hands(often, *between), hands(*between, seldom)) {
                    return Some(vec![(a, *between), (b, seldom)]);
                }
            }
        }
        None
    }

    fn put_first(&mut self, index: usize, new: i32) {
        let replicas = &mut self.now[index];
        let Some(position) = replicas.iter().position(|id| *id == new) else {
            return;
        };
        let old = replicas[0];
        replicas.swap(0, position);
        self.leads
            .entry(old)
            .and_modify(|n| *n = n.saturating_sub(1));
        self.leads.entry(new).and_modify(|n| *n += 1);
    }

    fn changes(self) -> Vec<PlannedReassignment> {
        let pairs = self.before.iter().zip(self.now);
        let changed = pairs.filter(|(before, now)| before.replicas != *now);
        changed
            .map(|(before, now)| PlannedReassignment {
                partition: before.partition.clone(),
                from: before.replicas.clone(),
                to: now,
            })
            .collect()
    }
}

/// Pairs of brokers whose counts differ by two or more, the largest difference first.
fn pairs(counts: &BTreeMap<i32, usize>) -> Vec<(i32, i32)> {
    let mut pairs = Vec::new();
    for (full, most) in counts {
        for (empty, least) in counts {
            let difference = most.saturating_sub(*least);
            if difference >= 2 {
                pairs.push((std::cmp::Reverse(difference), *full, *empty));
            }
        }
    }
    pairs.sort_unstable();
    pairs
        .into_iter()
        .map(|(_, full, empty)| (full, empty))
        .collect()
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;
