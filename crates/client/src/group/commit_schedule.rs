//! Commits a member's offsets: at intervals, before partitions are given up, and when the member leaves. Only one
//! commit is in flight at a time, so that an older one never overwrites a newer one.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt as _;
use tokio::time::{Instant, sleep, timeout_at};
use types::TopicPartition;

use super::commit::{CommitFailure, OffsetsToCommit};
use super::consumer::{GroupConsumer, GroupTaskResult};
use crate::consumer::SILENT_AFTER;
use crate::{Error, Result};

/// How long a member that leaves waits for a commit that records no progress.
const OPTIONAL_COMMIT_WITHIN: Duration = Duration::from_secs(2);

impl GroupConsumer {
    pub(super) fn maybe_commit(&mut self, now: Instant) {
        if !self.config.is_auto_commit || self.commit_at > now {
            return;
        }
        self.commit_at = now + self.config.auto_commit_interval;
        let is_member = self.view.borrow().identity.generation >= 0;
        if self.is_committing || self.giving_up.is_some() || !is_member {
            return;
        }
        let offsets = self.committed.due(self.positions(), now);
        if !offsets.is_empty() {
            self.begin_commit(offsets);
        }
    }

    pub(super) fn begin_commit(&mut self, offsets: OffsetsToCommit) {
        self.is_committing = true;
        let committer = self.committer.clone();
        let deadline = Instant::now() + self.commit_timeout();
        let loss_count = self.loss_count;
        self.work.push(Box::pin(async move {
            let result = committer
                .commit(offsets.clone(), loss_count, deadline)
                .await;
            GroupTaskResult::Committed(offsets, result)
        }));
    }

    /// The time limit of a commit before partitions are given up: the other members wait for this one, and the group
    /// removes it after `max.poll.interval.ms`.
    pub(super) fn commit_timeout(&self) -> Duration {
        let api_timeout = self.client.config().api_timeout;
        api_timeout.min(self.config.poll_interval_max / 2)
    }

    pub(super) fn on_committed(
        &mut self,
        offsets: OffsetsToCommit,
        result: std::result::Result<(), CommitFailure>,
    ) {
        self.is_committing = false;
        match result {
            Ok(()) => {
                let now = Instant::now();
                for (partition, progress) in offsets {
                    if self.assigned.contains(&partition) {
                        self.committed.on_committed(partition, progress, now);
                    }
                }
            }
            Err(failed) => {
                let group = &self.config.group_id;
                tracing::warn!(group, error = %failed.error, "the commit failed");
                self.forget_membership(&failed);
            }
        }
        self.maybe_give_up();
    }

    pub(super) fn forget_membership(&self, failed: &CommitFailure) {
        if let Some(identity) = &failed.disowned {
            let identity = Some(identity.clone());
            self.orders.send_modify(|orders| orders.disowned = identity);
        }
    }

    pub(super) async fn commit_now(
        &mut self,
        offsets: OffsetsToCommit,
        deadline: Instant,
    ) -> Result<()> {
        if offsets.is_empty() {
            return Ok(());
        }
        let committed = self
            .committer
            .commit(offsets.clone(), self.loss_count, deadline);
        match committed.await {
            Ok(()) => {
                self.on_committed(offsets, Ok(()));
                Ok(())
            }
            Err(failed) => {
                self.forget_membership(&failed);
                Err(failed.error)
            }
        }
    }

    /// Waits for the commit in flight, so that it cannot overwrite a later one.
    pub(super) async fn finish_commits(&mut self, deadline: Instant) -> Result<()> {
        while self.is_committing {
            match timeout_at(deadline, self.work.next()).await {
                Ok(Some(done)) => {
                    if let Err(error) = self.on_done(done) {
                        tracing::debug!(%error, "background request failed; the next poll will \
                                                 encounter the error again");
                    }
                }
                Ok(None) => return Ok(()),
                Err(_elapsed) => {
                    return Err(Error::TimedOut {
                        what: format!("commit of group {}", self.config.group_id),
                        after: self.client.config().api_timeout,
                        last: None,
                    });
                }
            }
        }
        Ok(())
    }

    /// The positions of all partitions.
    pub(super) fn positions(&self) -> OffsetsToCommit {
        self.positions_of(&self.assigned)
    }

    pub(super) fn positions_of(&self, partitions: &BTreeSet<TopicPartition>) -> OffsetsToCommit {
        let read = partitions.iter().filter_map(|partition| {
            let position = self.consumer.fetch_position(partition)?;
            Some((partition.clone(), position.into()))
        });
        read.collect()
    }

    /// The last commit of a member that leaves. Unchanged offsets are committed, too, so that all are kept equally
    /// long; an error does not matter for those.
    pub(super) async fn commit_last(&mut self, deadline: Instant) -> Result<()> {
        let positions = self.positions();
        if !self.committed.changed(positions.clone()).is_empty() {
            return self.commit_now(positions, deadline).await;
        }
        self.try_commit(positions, deadline).await;
        Ok(())
    }

    /// Finishes the lookups of positions, and commits their results. Otherwise the next member would reset again, and
    /// `latest` would skip the records in between. Nothing was read from these partitions, so errors are only logged.
    pub(super) async fn commit_pending_positions(&mut self, deadline: Instant) {
        let mut pending = self.assigned.clone();
        // An offset that the application has committed in the meantime takes precedence.
        pending.retain(|partition| {
            self.consumer.fetch_position(partition).is_none() && !self.committed.contains(partition)
        });
        let resolve_by = deadline.min(Instant::now() + SILENT_AFTER);
        let _elapsed = timeout_at(resolve_by, self.resolve_positions()).await;
        // A lookup that is opening a connection would block other requests to that broker.
        self.work.clear();
        for partition in &pending {
            self.cancel_start(partition);
        }
        let positions = self.committed.changed(self.positions_of(&pending));
        if !positions.is_empty() {
            self.try_commit(positions, deadline).await;
        }
    }

    async fn resolve_positions(&mut self) {
        let backoff = self.client.config().retry_backoff;
        while !self.starting.is_empty() || !self.resets.is_empty() {
            self.look_up_starts(Instant::now());
            let result = tokio::select! {
                Some(done) = self.work.next() => self.on_done(done),
                resolved = self.resets.resolved() => self.on_reset(resolved),
                () = sleep(backoff) => Ok(()),
            };
            if let Err(error) = result {
                tracing::debug!(%error, "looking up a position failed");
                sleep(backoff).await;
            }
        }
    }

    async fn try_commit(&mut self, positions: OffsetsToCommit, deadline: Instant) {
        let deadline = deadline.min(Instant::now() + OPTIONAL_COMMIT_WITHIN);
        if let Err(error) = self.commit_now(positions, deadline).await {
            tracing::debug!(%error, "the last commit failed, but had no progress");
        }
    }
}
