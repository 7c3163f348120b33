//! Chooses the brokers for the replicas of new partitions.
//!
//! The live brokers form a ring in which neighbours are in different racks as far as possible. Leaders are taken from
//! the ring one after the other, from a random start. The followers of a partition are taken from the brokers after
//! its leader, always from the rack that has the fewest replicas of the partition. The distance to the first follower
//! starts at random and changes with each round, so that many brokers take over from a failed leader, also if each
//! topic has one partition. Then followers are moved from
//! brokers with many replicas of the topic to brokers with few, unless that would crowd a rack. Partitions that the topic
//! already has count for both leaders and replicas. Draining and leaving brokers get replicas only if the others are
//! too few, and brokers whose log directories are all cordoned get none.
//!
//! ```text
//! racks a: 1 2   b: 3 4   c: 5      ring  1 3 5 2 4
//! partition 0: leader 1, followers from 3 5 2 4   partition 1: leader 3, followers from 5 2 4 1
//! ```

use std::collections::BTreeMap;

use metadata::feature::ELIGIBLE_LEADER_REPLICAS;
use metadata::{BrokerRegistration, MetadataImage, TopicImage, v1};
use rand::RngExt;
use types::{DirectoryId, LeaderEpoch, NodeId, PartitionEpoch, PartitionIndex, TopicId};

use super::fields::id_bytes;

/// Why replicas cannot be placed, or why an assignment is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaAssignmentError {
    /// There are fewer registered brokers than replicas.
    #[error(
        "Unable to replicate the partition {wanted} time(s): The target replication factor of \
         {wanted} cannot be reached because only {registered} broker(s) are registered."
    )]
    TooFewBrokers {
        /// The replication factor.
        wanted: usize,
        /// The number of registered brokers, live or not.
        registered: usize,
    },
    /// Too many brokers have cordoned all their log directories.
    #[error(
        "Unable to replicate the partition {wanted} time(s): The target replication factor of \
         {wanted} cannot be reached because only {usable} broker(s) have a log directory that is \
         not cordoned."
    )]
    TooFewUncordoned {
        /// The replication factor.
        wanted: usize,
        /// The number of brokers that take new replicas.
        usable: usize,
    },
    /// A manual assignment adds a replica to a broker that takes none.
    #[error(
        "The manual partition assignment includes broker {0}, but all its log directories are \
         cordoned."
    )]
    Cordoned(i32),
    /// No broker is live.
    #[error(
        "Unable to replicate the partition {wanted} time(s): All brokers are currently fenced or \
         in controlled shutdown."
    )]
    NoLiveBroker {
        /// The replication factor.
        wanted: usize,
    },
    /// An internal topic would begin below `min.insync.replicas`.
    #[error(
        "The topic needs {min_isr} in-sync replica(s), but only {live} broker(s) are live and have \
         a log directory that is not cordoned. Start the other brokers, or decommission them."
    )]
    TooFewLiveBrokers {
        /// The number of live brokers that take new replicas.
        live: usize,
        /// The topic's `min.insync.replicas`.
        min_isr: usize,
    },
    /// A manual assignment has no broker.
    #[error("The manual partition assignment includes an empty replica list.")]
    Empty,
    /// A manual assignment has a broker twice.
    #[error("The manual partition assignment includes the broker {0} more than once.")]
    Duplicate(i32),
    /// A manual assignment has a broker that is not registered.
    #[error(
        "The manual partition assignment includes broker {0}, but no such broker is registered."
    )]
    UnknownBroker(i32),
    /// The partitions of the topic would have different numbers of replicas.
    #[error(
        "The manual partition assignment includes a partition with {given} replica(s), but this is \
         not consistent with previous partitions, which have {expected} replica(s)."
    )]
    Inconsistent {
        /// The number of replicas of this partition.
        given: usize,
        /// The number of replicas of the other partitions.
        expected: usize,
    },
    /// No broker of a manual assignment is live.
    #[error(
        "All brokers specified in the manual partition assignment for partition {0} are fenced or \
         in controlled shutdown."
    )]
    NobodyLive(PartitionIndex),
}

/// Places the replicas of `count` new partitions, which are added to `topic` if that exists.
pub(super) fn place_replicas(
    image: &MetadataImage,
    topic: Option<&TopicImage>,
    count: usize,
    replication_factor: usize,
    random: &mut dyn rand::Rng,
) -> Result<Vec<Vec<NodeId>>, ReplicaAssignmentError> {
    let registered = image.brokers().count();
    if replication_factor > registered {
        return Err(ReplicaAssignmentError::TooFewBrokers {
            wanted: replication_factor,
            registered,
        });
    }
    let uncordoned = || image.brokers().filter(|broker| !broker.is_cordoned());
    let usable = uncordoned().count();
    if replication_factor > usable {
        return Err(ReplicaAssignmentError::TooFewUncordoned {
            wanted: replication_factor,
            usable,
        });
    }
    let mut of = |is_wanted: &dyn Fn(NodeId) -> bool| {
        ring(uncordoned().filter(|broker| is_wanted(broker.id)), random)
    };
    let mut live = of(&|id| image.accepts_new_replicas(id));
    let mut draining =
        of(&|id| image.is_live(id) && image.avoids_leadership(id) && !image.is_leaving(id));
    let mut leaving = of(&|id| image.is_live(id) && image.is_leaving(id));
    // Brokers that are not live get replicas only if there are too few live ones. They never lead a new partition.
    let down = of(&|id| !image.is_live(id) && !image.is_leaving(id));
    let gone = of(&|id| !image.is_live(id) && image.is_leaving(id));
    for fallback in [&mut draining, &mut leaving] {
        if live.is_empty() {
            live = std::mem::take(fallback);
        }
    }
    let spare = [draining, leaving, down, gone];
    if live.is_empty() {
        let wanted = replication_factor;
        return Err(ReplicaAssignmentError::NoLiveBroker { wanted });
    }
    // Selects both the first leader and the distance to its first follower.
    let start = random.random_range(0..live.len() * (live.len() - 1).max(1));
    let mut load = TopicLoad::default();
    for (_, partition) in topic.into_iter().flat_map(TopicImage::partitions) {
        load.add(partition.replicas.iter().copied());
    }
    let mut partitions = Vec::with_capacity(count);
    for turn in start..start + count {
        let positions = (turn..turn + live.len()).map(|position| position % live.len());
        let leader = positions
            .min_by_key(|position| live.get(*position).map(|broker| load.leaders(broker.id)));
        let (leader, round) = (leader.unwrap_or(0), turn / live.len());
        let chosen = replicas(&live, &spare, leader, round, replication_factor);
        load.add(chosen.iter().map(|broker| broker.id));
        partitions.push(chosen);
    }
    even_out(&mut partitions, &live, &mut load);
    let ids = |chosen: &Vec<RingBroker<'_>>| chosen.iter().map(|broker| broker.id).collect();
    Ok(partitions.iter().map(ids).collect())
}

/// The number of one topic's preferred leaders and replicas on each broker.
#[derive(Default)]
struct TopicLoad {
    leaders: BTreeMap<NodeId, usize>,
    replicas: BTreeMap<NodeId, usize>,
}

impl TopicLoad {
    /// Counts the replicas of one partition, the first of which is the preferred leader.
    fn add(&mut self, replicas: impl Iterator<Item = NodeId>) {
        for (position, broker) in replicas.enumerate() {
            *self.leaders.entry(broker).or_default() += usize::from(position == 0);
            *self.replicas.entry(broker).or_default() += 1;
        }
    }

    fn leaders(&self, broker: NodeId) -> usize {
        self.leaders.get(&broker).copied().unwrap_or(0)
    }

    fn replicas(&self, broker: NodeId) -> usize {
        self.replicas.get(&broker).copied().unwrap_or(0)
    }
}

/// Moves followers to live brokers that have at least two replicas fewer, within their rack or to a rack with fewer
/// replicas of the partition. Each move lowers the variance of the load, so the loop ends.
fn even_out<'a>(
    partitions: &mut [Vec<RingBroker<'a>>],
    live: &[RingBroker<'a>],
    load: &mut TopicLoad,
) {
    let mut has_moved = true;
    while std::mem::take(&mut has_moved) {
        for chosen in &mut *partitions {
            for position in 1..chosen.len() {
                if let Some(target) = less_loaded(chosen, position, live, load)
                    && let Some(follower) = chosen.get_mut(position)
                {
                    *load.replicas.entry(follower.id).or_default() -= 1;
                    *load.replicas.entry(target.id).or_default() += 1;
                    *follower = target;
                    has_moved = true;
                }
            }
        }
    }
}

/// The broker to which [`even_out`] moves the replica at `position` of a partition, if there is one.
fn less_loaded<'a>(
    chosen: &[RingBroker<'a>],
    position: usize,
    live: &[RingBroker<'a>],
    load: &TopicLoad,
) -> Option<RingBroker<'a>> {
    let follower = chosen.get(position)?;
    let own_load = load.replicas(follower.id);
    let in_rack = |rack: &str| chosen.iter().filter(|broker| broker.rack == rack).count();
    live.iter()
        .filter(|broker| load.replicas(broker.id) + 1 < own_load)
        .filter(|broker| chosen.iter().all(|other| other.id != broker.id))
        .filter(|broker| {
            broker.rack == follower.rack || in_rack(broker.rack) < in_rack(follower.rack)
        })
        .min_by_key(|broker| load.replicas(broker.id))
        .copied()
}

/// Chooses up to `count` live brokers for additional replicas of a partition with these `replicas`, in other racks as
/// far as possible.
pub(super) fn more_replicas(
    image: &MetadataImage,
    replicas: &[NodeId],
    count: usize,
    random: &mut dyn rand::Rng,
) -> Vec<NodeId> {
    let has = |broker: &BrokerRegistration| replicas.contains(&broker.id);
    let of_rack =
        |broker: &BrokerRegistration| broker.rack.as_deref().unwrap_or_default().to_owned();
    let racks: Vec<String> = image
        .brokers()
        .filter(|b| has(b))
        .map(|b| of_rack(b))
        .collect();
    let may_take =
        |broker: &BrokerRegistration| image.accepts_new_replicas(broker.id) && !has(broker);
    let candidates = ring(image.brokers().filter(|broker| may_take(broker)), random);
    let mut chosen: Vec<RingBroker<'_>> = replicas
        .iter()
        .zip(&racks)
        .map(|(broker, rack)| RingBroker { id: *broker, rack })
        .collect();
    let taken = chosen.len();
    take_spread(&mut chosen, candidates, taken + count);
    chosen.iter().skip(taken).map(|broker| broker.id).collect()
}

/// A broker on the ring.
#[derive(Clone, Copy)]
struct RingBroker<'a> {
    id: NodeId,
    rack: &'a str,
}

/// The brokers in an order in which neighbours are in different racks as far as possible.
fn ring<'a>(
    brokers: impl Iterator<Item = &'a std::sync::Arc<BrokerRegistration>>,
    random: &mut dyn rand::Rng,
) -> Vec<RingBroker<'a>> {
    let mut racks: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
    for broker in brokers {
        let rack = broker.rack.as_deref().unwrap_or_default();
        racks.entry(rack).or_default().push(broker.id);
    }
    for rack in racks.values_mut() {
        let first = random.random_range(0..rack.len());
        rack.rotate_left(first);
    }
    let longest = racks.values().map(Vec::len).max().unwrap_or(0);
    (0..longest)
        .flat_map(|row| {
            racks.iter().filter_map(move |(rack, brokers)| {
                let id = *brokers.get(row)?;
                Some(RingBroker { id, rack })
            })
        })
        .collect()
}

fn replicas<'a>(
    live: &[RingBroker<'a>],
    spare: &[Vec<RingBroker<'a>>],
    leader: usize,
    round: usize,
    count: usize,
) -> Vec<RingBroker<'a>> {
    let mut chosen = Vec::with_capacity(count);
    chosen.extend(live.get(leader).copied());
    let mut followers: Vec<RingBroker<'_>> = live
        .iter()
        .copied()
        .cycle()
        .skip(leader + 1)
        .take(live.len() - 1)
        .collect();
    if !followers.is_empty() {
        let shift = round % followers.len();
        followers.rotate_left(shift);
    }
    take_spread(&mut chosen, followers, count);
    for spare in spare {
        take_spread(&mut chosen, spare.clone(), count);
    }
    chosen
}

/// Moves candidates to `chosen` until it has `count`: each time the first candidate whose rack has the fewest
/// replicas.
fn take_spread<'a>(
    chosen: &mut Vec<RingBroker<'a>>,
    mut candidates: Vec<RingBroker<'a>>,
    count: usize,
) {
    while chosen.len() < count && !candidates.is_empty() {
        let used = |broker: &RingBroker<'_>| {
            chosen
                .iter()
                .filter(|other| other.rack == broker.rack)
                .count()
        };
        let next = (0..candidates.len())
            .min_by_key(|i| candidates.get(*i).map(used))
            .unwrap_or(0);
        chosen.push(candidates.remove(next));
    }
}

/// Checks one partition of a manual assignment. Its `current` replicas may stay on cordoned brokers.
pub(super) fn check_manual(
    image: &MetadataImage,
    broker_ids: &[i32],
    replication_factor: Option<usize>,
    current: &[NodeId],
) -> Result<Vec<NodeId>, ReplicaAssignmentError> {
    if broker_ids.is_empty() {
        return Err(ReplicaAssignmentError::Empty);
    }
    let mut nodes: Vec<NodeId> = Vec::with_capacity(broker_ids.len().min(64));
    let mut sorted: Vec<i32> = broker_ids.to_vec();
    sorted.sort_unstable();
    for id in broker_ids {
        let broker = image.broker(NodeId(*id));
        let broker = broker.ok_or(ReplicaAssignmentError::UnknownBroker(*id))?;
        if broker.is_cordoned() && !current.contains(&broker.id) {
            return Err(ReplicaAssignmentError::Cordoned(*id));
        }
        nodes.push(NodeId(*id));
    }
    for pair in sorted.windows(2) {
        if let [one, other] = pair
            && one == other
        {
            return Err(ReplicaAssignmentError::Duplicate(*one));
        }
    }
    match replication_factor {
        Some(expected) if expected != nodes.len() => Err(ReplicaAssignmentError::Inconsistent {
            given: nodes.len(),
            expected,
        }),
        Some(_) | None => Ok(nodes),
    }
}

/// The `min.insync.replicas` of a topic whose `overrides` are not in the image yet.
pub(super) fn min_isr_of_new_topic<'a>(
    image: &MetadataImage,
    topic: &str,
    replication_factor: usize,
    overrides: &dyn Fn(&str) -> Option<&'a str>,
) -> usize {
    overrides("min.insync.replicas")
        .and_then(|value| value.parse().ok())
        .unwrap_or_else(|| image.min_insync_replicas(topic, replication_factor))
}

/// The record of a new partition. Its live replicas are in sync. The leader is the first of them that is not on a
/// draining broker.
///
/// Below `min_isr` nothing is committed, so the other replicas are complete and form the ELR.
pub(super) fn new_partition(
    image: &MetadataImage,
    topic_id: TopicId,
    index: PartitionIndex,
    replicas: &[NodeId],
    min_isr: usize,
) -> Result<v1::Partition, ReplicaAssignmentError> {
    let isr: Vec<NodeId> = replicas
        .iter()
        .copied()
        .filter(|node| image.is_live(*node))
        .collect();
    let leader = isr.iter().find(|node| !image.avoids_leadership(**node));
    let leader = leader.or_else(|| isr.first());
    let leader = *leader.ok_or(ReplicaAssignmentError::NobodyLive(index))?;
    let has_elr = isr.len() < min_isr && image.feature_level(ELIGIBLE_LEADER_REPLICAS) > 0;
    let elr = replicas
        .iter()
        .filter(|node| has_elr && !isr.contains(node));
    let directories = replicas
        .iter()
        .map(|node| id_bytes(directory_on(image, *node).0));
    Ok(v1::Partition {
        topic_id: id_bytes(topic_id.0),
        index,
        replicas: replicas.iter().map(|node| node.0).collect(),
        isr: isr.iter().map(|node| node.0).collect(),
        elr: elr.map(|node| node.0).collect(),
        leader: Some(leader.0),
        leader_epoch: LeaderEpoch::ZERO.0,
        partition_epoch: PartitionEpoch::ZERO.0,
        directories: directories.collect(),
        ..v1::Partition::default()
    })
}

/// The log directory of a broker that has only one; zero if the broker must choose.
pub(super) fn directory_on(image: &MetadataImage, node: NodeId) -> DirectoryId {
    let log_dirs = image.broker(node).map(|broker| broker.log_dirs.as_slice());
    match log_dirs {
        Some([only]) => *only,
        Some(_) | None => DirectoryId::ZERO,
    }
}
