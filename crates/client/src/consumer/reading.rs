//! The assigned partitions and their fetched records. Nothing here waits.
//!
//! Every request to a broker has an id. A response counts only if the partition still waits for that very request. It
//! is ignored if the partition was unassigned meanwhile, even if it was assigned again, or if another request was
//! sent.

use std::collections::{BTreeMap, VecDeque};

use types::TopicPartition;

use super::fetched::{CompletedFetch, SkippedAborts};
use super::position::{FetchPosition, PartitionFetchState};
use super::record::ConsumerRecord;
use super::wire::PartitionFetchResult;
use crate::{ConsumerConfig, Error, Result};

/// The positions of all assigned partitions, and the records that `poll` has not returned yet.
#[derive(Debug, Default)]
pub(super) struct SubscriptionState {
    pub(super) positions: BTreeMap<TopicPartition, PartitionFetchState>,
    fetched: VecDeque<CompletedFetch>,
    /// An error after records that must be returned first.
    failure: Option<(TopicPartition, Error)>,
    request_count: u64,
    pub(super) skipped: SkippedAborts,
}

impl SubscriptionState {
    /// Reads the partition from this position on. Replaces an earlier position.
    pub(super) fn assign(&mut self, partition: TopicPartition, position: FetchPosition) {
        self.unassign(&partition);
        self.positions
            .insert(partition, PartitionFetchState::new(position));
    }

    pub(super) fn unassign(&mut self, partition: &TopicPartition) {
        self.positions.remove(partition);
        self.fetched
            .retain(|fetched| fetched.partition != *partition);
        self.failure.take_if(|(failed, _)| failed == partition);
    }

    /// The id for a new request.
    pub(super) fn next_request_id(&mut self) -> u64 {
        self.request_count += 1;
        self.request_count
    }

    /// The partition's position, if it waits for the response to this request. After the call it no longer waits.
    pub(super) fn answered(
        &mut self,
        partition: &TopicPartition,
        request_id: u64,
    ) -> Option<&mut PartitionFetchState> {
        let position = self.positions.get_mut(partition)?;
        position.on_answered(request_id).then_some(position)
    }

    /// Stores fetched batches until `poll` returns them.
    ///
    /// # Errors
    /// The response has bytes, but no whole batch.
    pub(super) fn add(
        &mut self,
        partition: TopicPartition,
        answer: PartitionFetchResult,
    ) -> Result<()> {
        let Some(position) = self.positions.get_mut(&partition) else {
            return Ok(());
        };
        position.high_watermark = Some(answer.high_watermark);
        position.last_stable_offset = Some(answer.last_stable_offset).filter(|it| *it >= 0);
        let from = position.fetch_offset;
        if let Some((next, epoch)) = answer.end().filter(|(next, _)| *next > from) {
            position.fetch_offset = next;
            position.fetched_epoch = epoch;
            position.waiting_count += 1;
            self.fetched
                .push_back(CompletedFetch::new(partition, answer));
        } else if !answer.records.is_empty() {
            return Err(Error::Malformed {
                what: format!("fetch {partition} at offset {from}"),
                reason: "the record data ends before the first batch is complete".to_owned(),
            });
        }
        Ok(())
    }

    /// Takes the next records, at most `max.poll.records`, and advances the positions.
    ///
    /// # Errors
    /// The next batch of a partition cannot be read. The position stays before it, and the batch is fetched again: it
    /// may have been damaged in transit.
    pub(super) fn take(&mut self, config: &ConsumerConfig) -> Result<Vec<ConsumerRecord>> {
        if let Some((_, error)) = self.failure.take() {
            return Err(error);
        }
        let mut records = Vec::new();
        while let Some(front) = self.fetched.front_mut() {
            let Some(position) = self.positions.get_mut(&front.partition) else {
                self.fetched.pop_front();
                continue;
            };
            let room = config.poll_records_max - records.len();
            let taken = front.take(&mut records, room, position, config);
            let skipped = std::mem::take(&mut front.skipped);
            self.skipped.record_count += skipped.record_count;
            self.skipped.marker_count += skipped.marker_count;
            if let Err(error) = taken {
                let (partition, place) = (front.partition.clone(), position.fetch_position());
                self.assign(partition.clone(), place);
                if records.is_empty() {
                    return Err(error);
                }
                self.failure = Some((partition, error));
                break;
            }
            if !front.is_empty() {
                break;
            }
            position.waiting_count -= 1;
            self.fetched.pop_front();
            if records.len() >= config.poll_records_max {
                break;
            }
        }
        Ok(records)
    }
}

#[cfg(test)]
#[path = "reading_tests.rs"]
mod tests;
