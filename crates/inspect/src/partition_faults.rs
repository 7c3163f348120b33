//! Partitions that are offline, under min ISR or under-replicated, grouped by topic and described in one line.

use std::collections::{BTreeMap, BTreeSet};

use client::metadata::Partition;

use crate::stalled_links::StalledLinks;
use crate::topics::is_internal;
use crate::{ClusterSnapshot, PartitionHealth, brokers};

/// A line lists this many partitions for each kind of fault, and counts the others.
const LISTED_MAX: usize = 8;

/// What is wrong with a partition, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PartitionFaultKind {
    Offline,
    UnderMinIsr,
    UnderReplicated,
}

impl PartitionFaultKind {
    /// The code in the JSON of `kcli cluster health`.
    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::Offline => "partitionOffline",
            Self::UnderMinIsr => "partitionUnderMinIsr",
            Self::UnderReplicated => "partitionUnderReplicated",
        }
    }

    /// The line for `count` topics with this fault that are not named.
    pub(crate) fn describe_more_topics(self, count: usize) -> String {
        let topics = if count == 1 {
            "topic has"
        } else {
            "topics have"
        };
        format!("{count} more {topics} {}", self.plural())
    }

    /// What partitions with this fault are called.
    pub(crate) const fn plural(self) -> &'static str {
        match self {
            Self::Offline => "partitions without a leader",
            Self::UnderMinIsr => "partitions under min.insync.replicas",
            Self::UnderReplicated => "under-replicated partitions",
        }
    }
}

/// A partition that is not healthy.
#[derive(Debug)]
pub(crate) struct PartitionFault<'a> {
    pub(crate) topic: &'a str,
    pub(crate) kind: PartitionFaultKind,
    partition: &'a Partition,
    /// The fenced replicas of an offline partition; otherwise the replicas that are not in the ISR. Each has its state.
    brokers: Vec<(i32, &'static str)>,
}

impl<'a> PartitionFault<'a> {
    fn find(
        topic: &'a str,
        partition: &'a Partition,
        state: PartitionHealth,
        fenced: &[i32],
    ) -> Option<Self> {
        let kind = match state {
            PartitionHealth::Ok => return None,
            PartitionHealth::Offline => PartitionFaultKind::Offline,
            PartitionHealth::UnderMinIsr => PartitionFaultKind::UnderMinIsr,
            PartitionHealth::AtMinIsr | PartitionHealth::UnderReplicated => {
                PartitionFaultKind::UnderReplicated
            }
        };
        let mut brokers = partition.replicas.clone();
        let cause = if kind == PartitionFaultKind::Offline {
            brokers.retain(|id| fenced.contains(id));
            "fenced"
        } else {
            brokers.retain(|id| !partition.isr.contains(id));
            "out of sync"
        };
        Some(Self {
            topic,
            kind,
            partition,
            brokers: brokers.into_iter().map(|id| (id, cause)).collect(),
        })
    }
}

/// The faults of each topic that has any, the worst first. The user's topics come before internal ones, and within both
/// groups the topics with the worst faults come first.
pub(crate) fn by_topic(snapshot: &ClusterSnapshot) -> Vec<Vec<PartitionFault<'_>>> {
    let fenced = snapshot.fenced();
    let mut topics = Vec::new();
    for partitions in snapshot.partitions().chunk_by(|a, b| a.0 == b.0) {
        let faults = partitions.iter().filter_map(|&(topic, partition, state)| {
            PartitionFault::find(topic, partition, state, &fenced)
        });
        let mut faults: Vec<_> = faults.collect();
        if !faults.is_empty() {
            faults.sort_by_key(|fault| fault.kind);
            topics.push(faults);
        }
    }
    topics.sort_by_key(|faults| (is_internal(faults[0].topic), faults[0].kind));
    topics
}

/// Blames a leader that is cut off instead of its followers, and the replicas that have died while no quorum could fence
/// them. Restarts must not use this: they take it as safe to stop the only broker that is blamed.
pub(crate) fn blame_leaders(snapshot: &ClusterSnapshot, topics: &mut [Vec<PartitionFault<'_>>]) {
    let (links, silent) = (StalledLinks::of(snapshot), snapshot.silent());
    for fault in topics.iter_mut().flatten() {
        let Partition {
            leader, replicas, ..
        } = fault.partition;
        for blamed in &mut fault.brokers {
            if links.is_leader_at_fault(*leader, blamed.0) {
                *blamed = (*leader, "leader cut off");
            }
        }
        if fault.kind == PartitionFaultKind::Offline {
            let dead = replicas.iter().filter(|id| silent.contains(id));
            fault.brokers.extend(dead.map(|&id| (id, "unreachable")));
        }
    }
}

/// The brokers that these faults are due to.
pub(crate) fn brokers<'a>(
    faults: impl IntoIterator<Item = &'a PartitionFault<'a>>,
) -> BTreeSet<i32> {
    let brokers = faults.into_iter().flat_map(|fault| &fault.brokers);
    brokers.map(|(id, _)| *id).collect()
}

/// One line for faults of one topic, in the order of [`by_topic`]. `faults` must not be empty.
pub(crate) fn describe(faults: &[PartitionFault<'_>]) -> String {
    let kinds = faults.chunk_by(|a, b| a.kind == b.kind);
    let clauses: Vec<String> = kinds.map(describe_kind).collect();
    format!("topic {}: {}", faults[0].topic, clauses.join("; "))
}

fn describe_kind(faults: &[PartitionFault<'_>]) -> String {
    let (noun, has, is) = if faults.len() == 1 {
        ("partition", "has", "is")
    } else {
        ("partitions", "have", "are")
    };
    let (verb, state) = match faults[0].kind {
        PartitionFaultKind::Offline => (has, "no leader"),
        PartitionFaultKind::UnderMinIsr => (is, "under min.insync.replicas"),
        PartitionFaultKind::UnderReplicated => (is, "under-replicated"),
    };
    let listed = faults.iter().take(LISTED_MAX);
    let listed: Vec<String> = listed
        .map(|fault| fault.partition.index.to_string())
        .collect();
    let more = match faults.len() - listed.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let clause = format!("{noun} {}{more} {verb} {state}", listed.join(", "));
    let mut causes = BTreeMap::<&str, BTreeSet<i32>>::new();
    for &(id, cause) in faults.iter().flat_map(|fault| &fault.brokers) {
        causes.entry(cause).or_default().insert(id);
    }
    let causes: Vec<_> = causes
        .iter()
        .map(|(cause, ids)| format!("{cause}: {}", brokers::named(ids)))
        .collect();
    if causes.is_empty() {
        clause
    } else {
        format!("{clause} ({})", causes.join("; "))
    }
}
