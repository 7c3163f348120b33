//! Operators win over the balancer, and the balancer's reassignments never reduce redundancy. These checks read what the
//! controller decides.

use std::collections::BTreeSet;

use metadata::{Kind, MetadataImage, MetadataRecord, PartitionRegistration, replay, replay_more};
use types::NodeId;

use super::GroundTruth;
use super::proposals::require;
use crate::message::SimPartitionKey;

/// Its name in reports.
pub const NAME: &str = "reassignments are safe";

impl GroundTruth {
    /// Checks the decision from `before` to `after` on proposals that were made for the image `planned`.
    pub fn check_balance_decision(
        &mut self,
        planned: &MetadataImage,
        before: &MetadataImage,
        after: &MetadataImage,
    ) {
        for (key, old, _) in changes(before, after) {
            if planned
                .partition(key.0, key.1)
                .is_none_or(|seen| **seen != *old)
            {
                self.violated(
                    NAME,
                    format!("a stale proposal changes {}: {old:?}", self.name(key)),
                );
            }
        }
        if before.brokers().ne(after.brokers()) {
            self.violated(
                NAME,
                "the balancer changes a broker's registration".to_owned(),
            );
        }
    }

    /// Checks each decision of a committed entry. A decision ends with a `Cause`, which names an operator's principal.
    pub fn check_reassignments(&mut self, before: &MetadataImage, records: &[MetadataRecord]) {
        let (mut image, _) = replay(before, before.offset() + 1, &[]).expect("an empty entry fits");
        for decision in
            records.split_inclusive(|record| matches!(record.kind, Some(Kind::Cause(_))))
        {
            let is_by_operator = decision.iter().any(|record| matches!(&record.kind, Some(Kind::Cause(cause)) if !cause.principal.is_empty()));
            let (next, _) = replay_more(&image, decision).expect("a committed decision fits");
            for (key, old, new) in changes(&image, &next) {
                let result = if is_by_operator {
                    self.operator_change(old, new)
                } else {
                    self.automatic_change(&next, key, old, new)
                };
                if let Err(problem) = result {
                    self.violated(
                        NAME,
                        format!("{problem}: {} from {old:?} to {new:?}", self.name(key)),
                    );
                }
            }
            image = next;
        }
    }

    fn operator_change(
        &mut self,
        old: &PartitionRegistration,
        new: &PartitionRegistration,
    ) -> Result<(), &'static str> {
        if old.is_moved_by_balancer && !new.is_moved_by_balancer {
            self.count("move overridden by an operator");
        }
        let starts = new.is_reassigning() && targets(old) != targets(new);
        require(
            !starts || (new.is_pinned && !new.is_moved_by_balancer),
            "an operator's reassignment is left to the balancer",
        )
    }

    fn automatic_change(
        &mut self,
        image: &MetadataImage,
        key: SimPartitionKey,
        old: &PartitionRegistration,
        new: &PartitionRegistration,
    ) -> Result<(), &'static str> {
        require(
            old.is_pinned == new.is_pinned,
            "the pin changes without an operator",
        )?;
        if old.is_reassigning() && !old.is_moved_by_balancer {
            return require(
                targets(old) == targets(new) && !new.is_moved_by_balancer,
                "an operator's reassignment is changed",
            );
        }
        require(
            new.is_moved_by_balancer == new.is_reassigning(),
            "the throttle does not match the reassignment",
        )?;
        let removed = without(&old.replicas, &new.replicas);
        if removed.is_empty() {
            return Ok(());
        }
        if new.replicas == targets(old) {
            self.count("move completed");
        }
        require(
            new.isr.len() >= without(&old.isr, &old.adding_replicas).len(),
            "the ISR is smaller than without the move",
        )?;
        let topic = image.topic_by_id(key.0).expect("the partition exists");
        let min_isr = image.min_insync_replicas(topic.name(), new.replication_factor());
        let loses_candidate = removed
            .iter()
            .any(|id| old.isr.contains(id) || old.elr.contains(id));
        require(
            !loses_candidate || new.isr.len() + new.elr.len() >= min_isr,
            "a removal leaves fewer complete replicas than min ISR",
        )
    }
}

/// The partitions that differ between two images, with their old and new registrations.
fn changes<'a>(
    before: &'a MetadataImage,
    after: &'a MetadataImage,
) -> impl Iterator<
    Item = (
        SimPartitionKey,
        &'a PartitionRegistration,
        &'a PartitionRegistration,
    ),
> {
    before.topics().flat_map(move |topic| {
        topic.partitions().filter_map(move |(index, old)| {
            let new = after.partition(topic.id(), index)?;
            (old != new).then_some(((topic.id(), index), &**old, &**new))
        })
    })
}

/// The replicas before the ongoing reassignment.
pub(super) fn sources(partition: &PartitionRegistration) -> Vec<NodeId> {
    without(&partition.replicas, &partition.adding_replicas)
}

/// The replicas after the ongoing reassignment.
pub(super) fn targets(partition: &PartitionRegistration) -> Vec<NodeId> {
    without(&partition.replicas, &partition.removing_replicas)
}

pub(super) fn without(ids: &[NodeId], excluded: &[NodeId]) -> Vec<NodeId> {
    ids.iter()
        .copied()
        .filter(|id| !excluded.contains(id))
        .collect()
}

pub(super) fn rack_count(image: &MetadataImage, ids: &[NodeId]) -> usize {
    let racks = ids.iter().filter_map(|id| image.broker(*id)?.rack.as_ref());
    racks.collect::<BTreeSet<_>>().len()
}
