//! Plans the topic that a drill creates for itself.

use std::collections::BTreeMap;

use rand::RngExt as _;

/// The topic has as many partitions as there are brokers, within these limits.
const PARTITIONS_MIN: usize = 3;
const PARTITIONS_MAX: usize = 12;
const REPLICAS_MAX: usize = 3;

/// One partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DrillPartitionState {
    pub(super) index: i32,
    pub(super) leader: i32,
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
}

/// A random name, so that it does not exist yet.
pub(super) fn name() -> String {
    format!("kcli-drill-{:08x}", rand::rng().random::<u32>())
}

/// The topic's partitions on these brokers, as they will be after its creation. Each is spread over the racks.
pub(super) fn partitions(
    brokers: &[i32],
    racks: &BTreeMap<i32, String>,
) -> Vec<DrillPartitionState> {
    let count = brokers.len().clamp(PARTITIONS_MIN, PARTITIONS_MAX);
    let partitions = (0..).zip(0..count).map(|(index, first)| {
        let mut candidates = brokers.to_vec();
        candidates.rotate_left(first % brokers.len().max(1));
        let mut replicas: Vec<i32> = Vec::new();
        for _ in 0..REPLICAS_MAX {
            let unused = candidates.iter().filter(|id| !replicas.contains(id));
            let next = unused.min_by_key(|id| {
                replicas
                    .iter()
                    .filter(|other| racks.get(other) == racks.get(id))
                    .count()
            });
            replicas.extend(next);
        }
        DrillPartitionState {
            index,
            leader: replicas.first().copied().unwrap_or(-1),
            isr: replicas.clone(),
            replicas,
        }
    });
    partitions.collect()
}

/// The topic's `min.insync.replicas`: writing goes on when one replica fails.
pub(super) fn min_isr(partitions: &[DrillPartitionState]) -> usize {
    let replicas = partitions.first().map_or(1, |it| it.replicas.len());
    replicas.div_ceil(2).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_broker_leads_a_partition_and_no_partition_has_a_broker_twice() {
        for (brokers, replicas, min_isr) in [(1, 1, 1), (2, 2, 1), (3, 3, 2), (5, 3, 2)] {
            let ids: Vec<i32> = (1..=brokers).collect();
            let partitions = partitions(&ids, &BTreeMap::new());
            assert!(partitions.len() >= PARTITIONS_MIN);
            for id in &ids {
                assert!(partitions.iter().any(|it| it.leader == *id), "{id}");
            }
            for partition in &partitions {
                let mut once = partition.replicas.clone();
                once.sort_unstable();
                once.dedup();
                assert_eq!((once.len(), partition.replicas.len()), (replicas, replicas));
            }
            assert_eq!(super::min_isr(&partitions), min_isr);
        }
    }

    #[test]
    fn partitions_have_one_replica_in_each_rack() {
        for layout in ["aabbcc", "abcabc", "abca", "aaaabc"] {
            let racks: BTreeMap<_, _> = (1..).zip(layout.chars().map(String::from)).collect();
            let ids: Vec<i32> = racks.keys().copied().collect();
            for partition in partitions(&ids, &racks) {
                let mut used: Vec<_> = partition.replicas.iter().map(|id| &racks[id]).collect();
                used.sort();
                assert_eq!(used, ["a", "b", "c"], "{layout}");
            }
        }
    }
}
