//! Properties of the `simple` assignor.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::fixture::topic_id;
use crate::assignor::PartitionAssignment;
use crate::share::assignor::{ShareMemberSpec, assign};

/// Assigns two topics to members that subscribe to both.
fn assign_all(previous: &[PartitionAssignment], counts: [i32; 2]) -> Vec<PartitionAssignment> {
    let topics = ["a", "b"].map(topic_id);
    let assignable = (topics.into_iter().zip(counts)).map(|(id, count)| (id, (0..count).collect()));
    let members = previous.iter().map(|previous| ShareMemberSpec {
        topics: BTreeSet::from(topics),
        previous,
    });
    assign(&members.collect::<Vec<_>>(), &assignable.collect())
}

fn is_balanced(loads: impl Iterator<Item = usize>) -> bool {
    let loads: BTreeSet<usize> = loads.collect();
    !loads.contains(&0) && loads.last().unwrap() - loads.first().unwrap() <= 1
}

proptest! {
    #[test]
    fn assignments_are_balanced_and_sticky(before in 1..20_usize, after in 1..20_usize, a in 1..8, b in 1..8) {
        let mut previous = assign_all(&vec![PartitionAssignment::new(); before], [a, b]);
        previous.resize(after, PartitionAssignment::new());
        let targets = assign_all(&previous, [a, b]);
        let pairs: Vec<_> = targets.iter().flat_map(PartitionAssignment::partitions).collect();
        let partitions: BTreeSet<_> = pairs.iter().collect();
        prop_assert_eq!(partitions.len(), usize::try_from(a + b).unwrap());
        prop_assert_eq!(pairs.len(), after.max(partitions.len()));
        prop_assert!(is_balanced(targets.iter().map(|target| target.partitions().count())));
        prop_assert!(is_balanced(partitions.iter().map(|key| pairs.iter().filter(|pair| pair == key).count())));
        prop_assert_eq!(&assign_all(&targets, [a, b]), &targets);
        // When members join, nobody else gains a partition.
        for (old, new) in previous.iter().zip(&targets).take(if after >= before { before } else { 0 }) {
            prop_assert!(new.partitions().all(|(id, index)| old.contains(id, index)));
        }
    }
}
