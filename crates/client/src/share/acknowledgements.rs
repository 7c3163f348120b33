//! Acknowledgements that wait to be sent to a leader, and their results.

use std::collections::BTreeMap;

use types::{Offset, TopicPartition};

use crate::Result;

/// The wire type of an acquired offset that has no record for the application.
const GAP: i8 = 0;

/// What the application has decided about a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcknowledgeType {
    /// The record was processed. It is not delivered again.
    Accept = 1,
    /// The record is to be delivered again, unless it has reached the group's delivery count limit.
    Release = 2,
    /// The record cannot be processed. It is not delivered again, and goes to the group's dead-letter topic, if any.
    Reject = 3,
    /// The record is still being processed. Its lock starts again, and it must be acknowledged once more.
    Renew = 4,
}

/// The result of the acknowledgements that one request carried for one partition.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct AcknowledgementResult {
    /// The partition.
    pub partition: TopicPartition,
    /// The acknowledged offsets, in ascending order.
    pub offsets: Vec<(Offset, AcknowledgeType)>,
    /// `Ok` if the leader has confirmed them. After an error, the records may or may not be delivered again.
    pub result: Result<()>,
}

/// Consecutive offsets with the same wire type. Both ends are inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct AcknowledgedRange {
    pub(super) first: Offset,
    pub(super) last: Offset,
    pub(super) wire_type: i8,
}

impl AcknowledgedRange {
    pub(super) fn gap(first: Offset, last: Offset) -> Self {
        Self {
            first,
            last,
            wire_type: GAP,
        }
    }

    pub(super) fn of(first: Offset, last: Offset, decision: AcknowledgeType) -> Self {
        Self {
            first,
            last,
            wire_type: decision as i8,
        }
    }
}

/// The acknowledgements of one partition for one request.
#[derive(Debug)]
pub(super) struct PartitionAcknowledgements {
    partition: TopicPartition,
    /// The application's decisions. A later one replaces an earlier one.
    pub(super) decisions: BTreeMap<Offset, AcknowledgeType>,
    /// Acquired offsets that the application never saw.
    pub(super) unseen: Vec<AcknowledgedRange>,
}

impl PartitionAcknowledgements {
    pub(super) fn new(partition: TopicPartition) -> Self {
        Self {
            partition,
            decisions: BTreeMap::new(),
            unseen: Vec::new(),
        }
    }

    pub(super) fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    pub(super) fn has_renewal(&self) -> bool {
        let mut decisions = self.decisions.values();
        decisions.any(|decision| *decision == AcknowledgeType::Renew)
    }

    /// As few ranges as possible, in ascending order, as a leader requires.
    pub(super) fn ranges(&self) -> Vec<AcknowledgedRange> {
        let decided = self.decisions.iter();
        let mut ranges: Vec<_> = decided
            .map(|(offset, decision)| AcknowledgedRange::of(*offset, *offset, *decision))
            .chain(self.unseen.iter().copied())
            .collect();
        ranges.sort_by_key(|range| range.first);
        ranges.dedup_by(|next, kept| {
            let joins =
                next.wire_type == kept.wire_type && next.first <= kept.last.saturating_add(1);
            if joins {
                kept.last = kept.last.max(next.last);
            }
            joins
        });
        ranges
    }

    /// The result for the application; `None` if the application had decided nothing.
    pub(super) fn conclude(self, result: Result<()>) -> Option<AcknowledgementResult> {
        (!self.decisions.is_empty()).then(|| AcknowledgementResult {
            partition: self.partition,
            offsets: self.decisions.into_iter().collect(),
            result,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::AcknowledgeType::{Accept, Reject};
    use super::*;

    #[test]
    fn neighbours_of_one_type_are_sent_as_one_range_in_ascending_order() {
        let mut pending = PartitionAcknowledgements::new(TopicPartition::new("t", 0));
        let decisions = [
            (9, Accept),
            (0, Accept),
            (1, Accept),
            (2, Reject),
            (7, Accept),
        ];
        pending.decisions.extend(decisions);
        pending.unseen = vec![AcknowledgedRange::gap(5, 6), AcknowledgedRange::gap(3, 4)];
        let ranges = pending.ranges();
        let ranges: Vec<_> = ranges
            .iter()
            .map(|r| (r.first, r.last, r.wire_type))
            .collect();
        assert_eq!(
            ranges,
            [(0, 1, 1), (2, 2, 3), (3, 6, 0), (7, 7, 1), (9, 9, 1)]
        );
    }

    #[test]
    fn gaps_alone_have_no_result_for_the_application() {
        let mut pending = PartitionAcknowledgements::new(TopicPartition::new("t", 0));
        pending.unseen.push(AcknowledgedRange::gap(0, 4));
        assert!(pending.conclude(Ok(())).is_none());
    }
}
