//! The offsets at which reading stops.

use std::collections::BTreeMap;

use client::Consumer;
use client::consumer::ConsumerRecord;
use types::{Offset, TopicPartition};

use super::start::PartitionReadRange;

/// The wanted range of each partition.
#[derive(Debug, Default)]
pub(super) struct ConsumeBounds {
    /// The first wanted offset, of partitions that are read from an earlier offset on.
    firsts: BTreeMap<TopicPartition, Offset>,
    /// The end offset (exclusive), of partitions that have one.
    ends: BTreeMap<TopicPartition, Offset>,
}

impl ConsumeBounds {
    pub(super) fn insert(&mut self, partition: &TopicPartition, range: PartitionReadRange) {
        if range.first > range.from {
            self.firsts.insert(partition.clone(), range.first);
        }
        self.ends.extend(range.to.map(|to| (partition.clone(), to)));
    }

    /// Whether the record is in the wanted range.
    pub(super) fn contains(&self, record: &ConsumerRecord) -> bool {
        if self.ends.is_empty() && self.firsts.is_empty() {
            return true;
        }
        let partition = TopicPartition::new(record.topic.clone(), record.partition);
        let is_after = |first: &Offset| record.offset >= *first;
        let is_before = |end: &Offset| record.offset < *end;
        self.firsts.get(&partition).is_none_or(is_after)
            && self.ends.get(&partition).is_none_or(is_before)
    }

    /// Partitions that have not been read to their end, with position and end.
    pub(super) fn unfinished(&self, consumer: &Consumer) -> Vec<(TopicPartition, Offset, Offset)> {
        let open = self.ends.iter().filter_map(|(partition, end)| {
            let position = consumer.position(partition)?;
            (position < *end).then(|| (partition.clone(), position, *end))
        });
        open.collect()
    }

    /// Stops reading partitions that have been read to their end. `true` if no partition is left.
    pub(super) fn stop_finished(&self, consumer: &mut Consumer) -> bool {
        if self.ends.is_empty() {
            return false;
        }
        let is_finished = |(partition, end): &(&TopicPartition, &Offset)| {
            consumer
                .position(partition)
                .is_some_and(|position| position >= **end)
        };
        let finished: Vec<_> = self
            .ends
            .iter()
            .filter(is_finished)
            .map(|(p, _)| p.clone())
            .collect();
        for partition in &finished {
            consumer.unassign(partition);
        }
        consumer.assignment().next().is_none()
    }
}
