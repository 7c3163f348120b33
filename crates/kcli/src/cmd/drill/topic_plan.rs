//! Plans the topic that a drill creates for itself.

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

/// The topic's partitions on these brokers, as they will be after its creation.
pub(super) fn partitions(brokers: &[i32]) -> Vec<DrillPartitionState> {
    let count = brokers.len().clamp(PARTITIONS_MIN, PARTITIONS_MAX);
    let partitions = (0..).zip(0..count).map(|(index, first)| {
        let replicas = brokers.iter().cycle().skip(first % brokers.len().max(1));
        let replicas = replicas.take(brokers.len().min(REPLICAS_MAX)).copied();
        let replicas: Vec<i32> = replicas.collect();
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
            let partitions = partitions(&ids);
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
}
