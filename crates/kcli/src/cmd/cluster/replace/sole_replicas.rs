//! Finds the partitions that may lose records if one broker loses its disk.

use client::metadata::Partition;
use inspect::ClusterSnapshot;

/// The broker's partitions that have no other in-sync replica, as `TOPIC/N`.
pub(super) fn only_there(snapshot: &ClusterSnapshot, id: i32) -> Vec<String> {
    let partitions = snapshot.partitions().into_iter();
    partitions
        .filter(|(_, partition, _)| is_only_there(partition, id))
        .map(|(topic, partition, _)| format!("{topic}/{}", partition.index))
        .collect()
}

/// An empty ISR counts, because the last member leaves it when it is fenced. Another eligible leader replica proves
/// nothing: a broker that has lost its disk stays eligible until it registers again.
fn is_only_there(partition: &Partition, id: i32) -> bool {
    partition.replicas.contains(&id) && partition.isr.iter().all(|broker| *broker == id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_only_there_also_matches_an_empty_isr() {
        let is_only_on_1 = |replicas: &[i32], isr: &[i32]| {
            let partition = Partition {
                index: 0,
                leader: -1,
                leader_epoch: 0,
                replicas: replicas.to_vec(),
                isr: isr.to_vec(),
                offline_replicas: Vec::new(),
            };
            is_only_there(&partition, 1)
        };
        assert!(is_only_on_1(&[1, 2], &[1]));
        assert!(is_only_on_1(&[1, 2], &[]));
        assert!(is_only_on_1(&[1], &[]));
        assert!(!is_only_on_1(&[1, 2], &[2]));
        assert!(!is_only_on_1(&[1, 2], &[1, 2]));
        assert!(!is_only_on_1(&[2], &[]));
    }
}
