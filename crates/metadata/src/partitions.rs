//! The partitions of a topic, in a persistent list whose clones share memory.

use std::sync::Arc;

use imbl::Vector;

use crate::PartitionRegistration;

/// Changing a partition of a copy counts a reference to each of its neighbours, and each count misses the processor's
/// cache. With imbl's 64 neighbours, fencing one of 100 brokers would touch every partition of the cluster.
const CHUNK_LEN: usize = 8;

/// Partitions by index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PartitionTable {
    /// All chunks but the last are full.
    chunks: Vector<Arc<[Arc<PartitionRegistration>]>>,
}

impl PartitionTable {
    pub(crate) fn len(&self) -> usize {
        let last = self.chunks.back();
        last.map_or(0, |last| (self.chunks.len() - 1) * CHUNK_LEN + last.len())
    }

    pub(crate) fn get(&self, index: usize) -> Option<&Arc<PartitionRegistration>> {
        self.chunks.get(index / CHUNK_LEN)?.get(index % CHUNK_LEN)
    }

    pub(crate) fn get_mut(&mut self, index: usize) -> Option<&mut Arc<PartitionRegistration>> {
        Arc::make_mut(self.chunks.get_mut(index / CHUNK_LEN)?).get_mut(index % CHUNK_LEN)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Arc<PartitionRegistration>> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }

    pub(crate) fn push(&mut self, partition: Arc<PartitionRegistration>) {
        match self.chunks.back_mut().filter(|it| it.len() < CHUNK_LEN) {
            Some(last) => *last = last.iter().cloned().chain([partition]).collect(),
            None => self.chunks.push_back(Arc::new([partition])),
        }
    }

    /// Whether one is an unchanged copy of the other.
    pub(crate) fn is_clone_of(&self, other: &Self) -> bool {
        // imbl keeps short lists in place, where they have no address to compare.
        let mut pairs = self.chunks.iter().zip(&other.chunks);
        self.chunks.ptr_eq(&other.chunks)
            || (self.chunks.len() == other.chunks.len() && pairs.all(|(a, b)| Arc::ptr_eq(a, b)))
    }
}

impl FromIterator<Arc<PartitionRegistration>> for PartitionTable {
    fn from_iter<I: IntoIterator<Item = Arc<PartitionRegistration>>>(all: I) -> Self {
        let mut partitions = Self::default();
        all.into_iter().for_each(|one| partitions.push(one));
        partitions
    }
}

#[cfg(test)]
mod tests {
    use types::LeaderEpoch;

    use super::*;

    fn numbered(number: i32) -> Arc<PartitionRegistration> {
        Arc::new(PartitionRegistration {
            leader_epoch: LeaderEpoch(number),
            ..PartitionRegistration::default()
        })
    }

    #[test]
    fn a_change_of_a_copy_leaves_the_original_as_it_is() {
        for count in [1, 7, 8, 9, 100, 1000] {
            let original: PartitionTable = (0..count).map(numbered).collect();
            let last = usize::try_from(count).unwrap() - 1;
            assert_eq!((original.len(), original.get(last + 1)), (last + 1, None));
            let (mut changed, mut longer) = (original.clone(), original.clone());
            assert!(changed.is_clone_of(&original));
            *changed.get_mut(last).unwrap() = numbered(-1);
            longer.push(numbered(count));
            assert!(!changed.is_clone_of(&original) && !longer.is_clone_of(&original));
            assert_eq!(changed.get(last), Some(&numbered(-1)));
            assert!(original.iter().cloned().eq((0..count).map(numbered)));
            assert!(longer.iter().cloned().eq((0..=count).map(numbered)));
        }
    }
}
