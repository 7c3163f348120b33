//! Offsets that were committed in transactions which have not ended yet.
//!
//! Of two offsets for one partition the later one in the log wins, whichever transaction ends first. Compaction keeps
//! that one, too, so a shard is the same before and after it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use protocol::records::Outcome;
use types::{PartitionIndex, ProducerId};

use super::OffsetAndMetadata;
use crate::record::GroupId;

/// A topic and one of its partitions.
pub(super) type PendingPartition = (Arc<str>, PartitionIndex);

/// The offsets of open transactions.
#[derive(Debug, Default)]
pub(super) struct PendingTxnOffsets {
    /// In the order of the log, one for each producer. Without empty maps or lists inside.
    groups: BTreeMap<GroupId, BTreeMap<PendingPartition, Vec<Written>>>,
    /// Where each producer has written, so that a marker costs as much as its transaction.
    producers: HashMap<ProducerId, BTreeSet<(GroupId, PendingPartition)>>,
}

#[derive(Debug)]
struct Written {
    producer: ProducerId,
    /// `None` once a later offset counts.
    offset: Option<OffsetAndMetadata>,
}

impl PendingTxnOffsets {
    pub(super) fn has_any(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// Whether an open transaction has an offset for the partition.
    pub(super) fn has(&self, group: &str, topic: &str, partition: PartitionIndex) -> bool {
        let places = self.groups.get(group);
        places.is_some_and(|places| places.contains_key(&(Arc::from(topic), partition)))
    }

    /// The partitions for which open transactions have offsets of the group.
    pub(super) fn partitions(
        &self,
        group: &str,
    ) -> impl Iterator<Item = &PendingPartition> + use<'_> {
        self.groups.get(group).into_iter().flat_map(BTreeMap::keys)
    }

    pub(super) fn insert(
        &mut self,
        producer: ProducerId,
        group: &GroupId,
        place: PendingPartition,
        offset: OffsetAndMetadata,
    ) {
        let of_producer = self.producers.entry(producer).or_default();
        of_producer.insert((Arc::clone(group), place.clone()));
        let places = self.groups.entry(Arc::clone(group)).or_default();
        let written = places.entry(place).or_default();
        written.retain(|it| it.producer != producer);
        let offset = Some(offset);
        written.push(Written { producer, offset });
    }

    /// An offset was committed outside of transactions, or `is_deleted`: the earlier ones will never count.
    pub(super) fn on_later(
        &mut self,
        group: &str,
        topic: &Arc<str>,
        partition: PartitionIndex,
        is_deleted: bool,
    ) {
        if !self.has_any(group) {
            return;
        }
        self.change(
            group,
            &(Arc::clone(topic), partition),
            |written| match is_deleted {
                true => written.clear(),
                false => written.iter_mut().for_each(|it| it.offset = None),
            },
        );
    }

    /// The producer's transaction has ended. Returns where it had written, each with the offset that counts from now on,
    /// if one does.
    pub(super) fn end(
        &mut self,
        producer: ProducerId,
        outcome: Outcome,
    ) -> Vec<(GroupId, PendingPartition, Option<OffsetAndMetadata>)> {
        let places = self.producers.remove(&producer).unwrap_or_default();
        let end = |(group, place): (GroupId, PendingPartition)| {
            let offset = self.change(&group, &place, |written| take(written, producer, outcome));
            (group, place, offset.flatten())
        };
        places.into_iter().map(end).collect()
    }

    fn change<T>(
        &mut self,
        group: &str,
        place: &PendingPartition,
        change: impl FnOnce(&mut Vec<Written>) -> T,
    ) -> Option<T> {
        let places = self.groups.get_mut(group)?;
        let written = places.get_mut(place)?;
        let changed = change(written);
        if written.is_empty() {
            places.remove(place);
        }
        if places.is_empty() {
            self.groups.remove(group);
        }
        Some(changed)
    }
}

/// Removes the producer's offset, and returns it if it counts.
fn take(
    written: &mut Vec<Written>,
    producer: ProducerId,
    outcome: Outcome,
) -> Option<OffsetAndMetadata> {
    let position = written.iter().position(|it| it.producer == producer)?;
    let offset = written.remove(position).offset;
    if outcome == Outcome::Abort {
        return None;
    }
    for earlier in written.iter_mut().take(position) {
        earlier.offset = None;
    }
    offset
}
