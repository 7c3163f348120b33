//! Applies changes of the assignment: gives partitions up after a commit, and starts new ones.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::time::Instant;
use types::{TopicPartition, Uuid};

use super::commit::OffsetsToCommit;
use super::consumer::{CHANGES_MAX, Change, GroupConsumer, GroupTaskResult, PendingRevocation};
use super::member::View;
use super::start::{self, InitialPosition, InitialPositions};
use crate::Result;
use crate::consumer::{FetchPosition, ResolvedOffsets};

impl GroupConsumer {
    /// Starts to apply the partitions that the group has assigned to this member.
    pub(super) fn on_view(&mut self) -> Result<()> {
        if self.giving_up.is_some() {
            self.maybe_give_up();
            return Ok(());
        }
        let view = self.view.borrow_and_update().clone();
        if let Some(failure) = view.failure {
            return Err(failure);
        }
        if view.loss_count != self.loss_count {
            self.loss_count = view.loss_count;
            let lost = std::mem::take(&mut self.assigned);
            lost.iter().for_each(|partition| self.stop(partition));
            self.remember(Change::Lost(lost.into_iter().collect()));
        }
        if view.revision == self.applied {
            return Ok(());
        }
        let is_kept = |key: &&TopicPartition| {
            view.partitions.contains(*key) && view.topic_id(key) == self.topic_ids.get(&key.topic)
        };
        let revoked = self.assigned.iter().filter(|key| !is_kept(key));
        let revoked: Vec<TopicPartition> = revoked.cloned().collect();
        if revoked.is_empty() {
            self.apply(&view);
            return Ok(());
        }
        let revoked_set: BTreeSet<_> = revoked.iter().cloned().collect();
        let offsets = match self.config.is_auto_commit {
            true => self.committed.changed(self.positions_of(&revoked_set)),
            false => OffsetsToCommit::new(),
        };
        for partition in &revoked {
            self.assigned.remove(partition);
            self.stop(partition);
        }
        self.remember(Change::Revoked(revoked));
        self.giving_up = Some(PendingRevocation {
            view,
            offsets,
            is_committing: false,
        });
        self.maybe_give_up();
        Ok(())
    }

    /// Commits the offsets of the partitions that are being given up, once no other commit is in flight. After that
    /// the view is applied.
    pub(super) fn maybe_give_up(&mut self) {
        if self.is_committing {
            return;
        }
        let Some(giving_up) = &mut self.giving_up else {
            return;
        };
        if !giving_up.offsets.is_empty() && !giving_up.is_committing {
            giving_up.is_committing = true;
            let offsets = giving_up.offsets.clone();
            self.begin_commit(offsets);
            return;
        }
        if let Some(giving_up) = self.giving_up.take() {
            self.apply(&giving_up.view);
        }
    }

    /// Starts to read the partitions that the view adds. Those that it lacks have been stopped before.
    pub(super) fn apply(&mut self, view: &View) {
        let added = view.partitions.difference(&self.assigned).cloned();
        let added: Vec<TopicPartition> = added.collect();
        self.applied = view.revision;
        self.topic_ids = Arc::clone(&view.topic_ids);
        if !added.is_empty() {
            self.assigned.extend(added.iter().cloned());
            self.start(added);
        }
        let applied = self.applied;
        self.orders.send_modify(|orders| orders.applied = applied);
    }

    /// Looks up the positions of these partitions, and reads them from there.
    fn start(&mut self, partitions: Vec<TopicPartition>) {
        let now = Instant::now();
        for partition in &partitions {
            self.starting.add(partition.clone(), now);
        }
        self.remember(Change::Assigned(partitions));
    }

    /// Restarts the partitions of a topic that was deleted and created again. Only their names are the same.
    pub(super) fn restart_recreated(&mut self) {
        let mut recreated = self.consumer.take_recreated();
        recreated.retain(|partition| self.assigned.contains(partition));
        if recreated.is_empty() {
            return;
        }
        recreated.iter().for_each(|partition| self.stop(partition));
        self.remember(Change::Revoked(recreated.clone()));
        self.start(recreated);
    }

    /// Looks up the positions that are due.
    pub(super) fn look_up_starts(&mut self, now: Instant) {
        if let Some((request_id, asked)) = self.starting.ask(now) {
            let (starter, first_ids) = (self.starter.clone(), self.first_ids.clone());
            self.work.push(Box::pin(async move {
                GroupTaskResult::Started(request_id, starter.starts(asked, &first_ids).await)
            }));
        }
    }

    pub(super) fn stop(&mut self, partition: &TopicPartition) {
        self.consumer.unassign(partition);
        self.cancel_start(partition);
        self.committed.forget(partition);
        self.unsent.on_stopped(partition);
    }

    /// Ends the lookup of a partition's position. A response that is on its way is ignored.
    pub(super) fn cancel_start(&mut self, partition: &TopicPartition) {
        self.starting.remove(partition);
        self.resets.remove(partition);
        self.reset_topic_ids.remove(partition);
    }

    pub(super) fn remember(&mut self, change: Change) {
        if self.changes.len() >= CHANGES_MAX {
            self.changes.pop_front();
        }
        self.changes.push_back(change);
    }

    pub(super) fn on_done(&mut self, done: GroupTaskResult) -> Result<()> {
        match done {
            GroupTaskResult::Started(request_id, starts) => {
                return self.on_started(request_id, starts);
            }
            GroupTaskResult::Committed(offsets, result) => self.on_committed(offsets, result),
        }
        Ok(())
    }

    /// Starts the partitions whose position was found, and schedules a retry for the others. That includes errors
    /// that only the application can resolve, for example with a commit or with `seek`.
    fn on_started(&mut self, request_id: u64, starts: InitialPositions) -> Result<()> {
        let mut outcome = Ok(());
        let again_at = match starts.iter().all(|(_, start)| start.is_ok()) {
            true => {
                self.start_backoff.reset();
                Instant::now()
            }
            false => Instant::now() + self.start_backoff.next_pause(),
        };
        for (partition, start) in starts {
            match start {
                // A partition that was given up in the meantime is ignored, even if it was assigned again: another
                // member may have read on.
                Ok(start) => {
                    if self.starting.on_found(&partition, request_id) {
                        self.on_start(partition, start);
                    }
                }
                Err(error) => {
                    tracing::debug!(
                        %partition,
                        %error,
                        "looking up the start position failed; retrying"
                    );
                    let is_awaited = self.starting.on_failed(&partition, request_id, again_at);
                    if is_awaited && !start::may_help(&error) {
                        outcome = outcome.and(Err(error));
                    }
                }
            }
        }
        outcome
    }

    fn on_start(&mut self, partition: TopicPartition, start: InitialPosition) {
        match start {
            InitialPosition::Committed(position) => {
                self.committed.on_found(partition.clone(), position.into());
                self.begin(partition, position);
            }
            InitialPosition::Reset(topic_id, query) => {
                self.reset_topic_ids.insert(partition.clone(), topic_id);
                self.resets.insert(partition, vec![query]);
            }
        }
    }

    /// Starts the partitions whose leader has told the offset that `auto.offset.reset` demands.
    pub(super) fn on_reset(
        &mut self,
        resolved: Result<Vec<(TopicPartition, ResolvedOffsets)>>,
    ) -> Result<()> {
        let resolved = match resolved {
            Err(error) if start::may_help(&error) => return Ok(()),
            resolved => resolved?,
        };
        for (partition, offsets) in resolved {
            let topic_id = self.reset_topic_ids.remove(&partition);
            let by_reset = FetchPosition {
                topic_id: topic_id.unwrap_or(Uuid::ZERO),
                ..FetchPosition::from(offsets.start(0))
            };
            let position = self.unsent.first_position(&partition, by_reset);
            self.begin(partition, position);
        }
        Ok(())
    }

    fn begin(&mut self, partition: TopicPartition, position: FetchPosition) {
        if !position.topic_id.is_zero() {
            let name = Arc::clone(&partition.topic);
            self.first_ids.entry(name).or_insert(position.topic_id);
        }
        self.consumer.assign_at(partition, position);
    }
}
