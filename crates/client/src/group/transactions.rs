//! Provides a member's offsets to a transactional producer, and rewinds the member after an aborted
//! transaction.

use std::collections::BTreeMap;

use tokio::time::Instant;
use types::TopicPartition;

use super::consumer::GroupConsumer;
use super::member::NoCommitter;
use crate::consumer::FetchPosition;
use crate::transaction::{GroupOffsets, TxnGroupMember};

/// Tracks the records that a member has returned but not yet added to a transaction.
#[derive(Debug, Default)]
pub(super) struct UnsentTxnOffsets {
    /// Whether `poll` has returned records since the application last took the offsets.
    has_records: bool,
    /// Whether the member has stopped reading a partition meanwhile. Its next owner reads those records again.
    is_overtaken: bool,
    /// The positions at which reading began without a committed offset. `auto.offset.reset=latest`
    /// would find a later offset next time.
    first_positions: BTreeMap<TopicPartition, FetchPosition>,
}

impl UnsentTxnOffsets {
    pub(super) fn on_records(&mut self) {
        self.has_records = true;
    }

    pub(super) fn on_stopped(&mut self, partition: &TopicPartition) {
        self.is_overtaken |= self.has_records;
        self.first_positions.remove(partition);
    }

    /// Where to read a partition that has no committed offset.
    pub(super) fn first_position(
        &mut self,
        partition: &TopicPartition,
        by_reset: FetchPosition,
    ) -> FetchPosition {
        let first = self
            .first_positions
            .entry(partition.clone())
            .or_insert(by_reset);
        if first.topic_id != by_reset.topic_id {
            *first = by_reset;
        }
        *first
    }
}

impl GroupConsumer {
    /// The offsets of all records returned so far, for
    /// [`send_offsets`](crate::transaction::TransactionalProducer::send_offsets). Set `enable.auto.commit` to false.
    ///
    /// A transaction may span several calls of `poll`. If one of them gave up a partition while records had been
    /// returned since the last call of this method, the producer refuses the offsets until [`GroupConsumer::rewind`].
    pub fn offsets(&mut self) -> GroupOffsets {
        let had_records = std::mem::take(&mut self.unsent.has_records);
        let offsets = self.positions();
        let view = self.view.borrow();
        let identity = match view.committer(self.loss_count) {
            _ if self.unsent.is_overtaken => {
                Err("partitions were reassigned after the records were read")
            }
            Ok(identity) => Ok(identity),
            // There is nothing to commit, so no request is sent.
            Err(_) if offsets.is_empty() && !had_records => Ok(&view.identity),
            Err(NoCommitter::Lost) => Err("the partitions were lost"),
            Err(NoCommitter::NotYet) => Err("the member has not joined the group yet"),
        };
        GroupOffsets {
            group_id: self.config.group_id.clone(),
            member: identity.map(|identity| TxnGroupMember {
                member_id: identity.member_id.clone(),
                instance_id: self.config.instance_id.clone(),
                generation: identity.generation,
            }),
            offsets,
        }
    }

    /// Continues each partition at the group's committed offset, or where the member began to read it if there is
    /// none. For use after an abort. `poll` looks the offsets up, and waits while a transaction has pending ones.
    pub fn rewind(&mut self) {
        let now = Instant::now();
        for partition in &self.assigned {
            self.consumer.unassign(partition);
            self.resets.remove(partition);
            self.committed.forget(partition);
            self.starting.add(partition.clone(), now);
        }
        self.reset_topic_ids.clear();
        self.unsent.has_records = false;
        self.unsent.is_overtaken = false;
    }
}
