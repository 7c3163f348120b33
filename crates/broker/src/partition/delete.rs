//! Moving the log start offset up, so that older records are gone (KIP-107), and waiting until they are gone from all
//! replicas.
//!
//! ```text
//!  delete_before ─► log start moves ─► followers hear of it ─► they acknowledge theirs ─► DeletionWait: look again
//!                                                 another leader, another image ─────────►
//! ```
//!
//! A follower tells its leader where its log begins once a restart keeps that: until then deleted records may come back,
//! and `DeleteRecords` is not answered.
//!
//! ```text
//!  leader's log start ─► moved in memory ─► queued, once ─► thread of the disk: one checkpoint for all ─► leader is told
//! ```

use std::sync::Arc;

use replication::{FollowerAck, ReplicaRole};
use storage::Log;
use types::{NodeId, Offset};

use super::waits::DeletionWait;
use super::{Partition, PartitionAccessError, State};

/// Why no records were deleted.
#[derive(Debug)]
pub(crate) enum DeleteRecordsError {
    Denied(PartitionAccessError),
    /// The topic is only compacted: its records are deleted by newer ones.
    OnlyCompacted,
    /// Only the mirror that `raudal.mirror.source` names deletes records of a mirror topic, and of no other topic.
    OtherSource,
    /// Beyond what is committed, or negative.
    OutOfRange,
    Log(storage::Error),
}

/// Keeps a `DeleteRecords` request registered at a partition until it is dropped.
#[derive(Debug)]
pub(crate) struct DeletionWaitGuard {
    partition: Arc<Partition>,
    wait: Arc<DeletionWait>,
}

impl DeletionWaitGuard {
    pub(crate) fn new(partition: Arc<Partition>, wait: &Arc<DeletionWait>) -> Self {
        let wait = Arc::clone(wait);
        partition.state.lock().deletions.add(Arc::clone(&wait));
        Self { partition, wait }
    }

    pub(crate) fn partition(&self) -> &Partition {
        &self.partition
    }
}

impl Drop for DeletionWaitGuard {
    fn drop(&mut self) {
        self.partition.state.lock().deletions.remove(&self.wait);
    }
}

impl Partition {
    /// Deletes everything below `before`, or everything committed. Returns the offset below which this replica has
    /// nothing more to show; it is durable once the log starts were checkpointed.
    ///
    /// # Errors
    /// See [`DeleteRecordsError`].
    pub(crate) fn delete_before(
        &self,
        before: Option<Offset>,
    ) -> Result<Offset, DeleteRecordsError> {
        self.delete_for_source(None, before)
    }

    /// As [`delete_before`](Self::delete_before), if `source` is the topic's `raudal.mirror.source`. A mirror also
    /// trims a topic that is only compacted.
    ///
    /// # Errors
    /// See [`DeleteRecordsError`].
    pub(crate) fn delete_for_source(
        &self,
        source: Option<&str>,
        before: Option<Offset>,
    ) -> Result<Offset, DeleteRecordsError> {
        let state = self.state.lock();
        let before = self.deletion_end(&state, source, before)?;
        let mut log = self.log.lock();
        log.increment_log_start(before.min(state.replica.high_watermark()))
            .map_err(DeleteRecordsError::Log)?;
        drop((log, state));
        self.on_log_start();
        Ok(before)
    }

    /// What [`delete_for_source`](Self::delete_for_source) would return, without deleting anything.
    ///
    /// # Errors
    /// See [`DeleteRecordsError`].
    pub(crate) fn check_deletion(
        &self,
        source: Option<&str>,
        before: Option<Offset>,
    ) -> Result<Offset, DeleteRecordsError> {
        self.deletion_end(&self.state.lock(), source, before)
    }

    fn deletion_end(
        &self,
        state: &State,
        source: Option<&str>,
        before: Option<Offset>,
    ) -> Result<Offset, DeleteRecordsError> {
        let settings = self.settings();
        if source.is_none() && !settings.may_delete_records() {
            return Err(DeleteRecordsError::OnlyCompacted);
        }
        state.leader().map_err(DeleteRecordsError::Denied)?;
        if settings.config.mirror_source.as_deref() != source {
            return Err(DeleteRecordsError::OtherSource);
        }
        // The high watermark of a new leader may be below a start offset that its predecessor has committed.
        let committed_end = state.replica.high_watermark().max(self.visible_start(0));
        let before = before.unwrap_or(committed_end);
        if before < 0 || before > committed_end {
            return Err(DeleteRecordsError::OutOfRange);
        }
        Ok(before)
    }

    /// The least log start offset of the replicas whose brokers are alive, as far as this leader knows them; `None`
    /// while it does not know that of one of them. See [`replication::LeaderState::low_watermark`].
    ///
    /// # Errors
    /// This broker does not answer for the partition.
    pub(crate) fn low_watermark(
        &self,
        is_alive: &dyn Fn(NodeId) -> bool,
    ) -> Result<Option<Offset>, PartitionAccessError> {
        let state = self.state.lock();
        let leader = state.leader()?;
        let log_start_offset = self.log.lock().log_start_offset();
        Ok(leader.low_watermark(log_start_offset, is_alive))
    }
}

impl Partition {
    /// Asks for the log start offset to be written down, if it is beyond what a restart keeps.
    pub(super) fn keep_start(&self, state: &mut State, log: &Log) {
        let start = log.log_start_offset();
        if start > state.kept_start.offset() && self.tiered_pointer().is_some() {
            state.kept_start.on_tiered_start(start);
        }
        if state.kept_start.look(start) {
            self.sync_queue.load().push_log_start(self.key());
        }
    }

    /// The partition's turn has come: returns the log start offset to write down. May wait for the disk.
    /// [`Partition::on_start_written`] must follow, or another turn.
    pub(crate) fn begin_start(&self) -> Offset {
        self.state.lock().kept_start.begin();
        self.log.lock().log_start_offset()
    }

    /// A restart keeps that log start offset: a follower tells its leader, which may have a client waiting for it.
    pub(crate) fn on_start_written(&self, log_start_offset: Offset) {
        let mut state = self.state.lock();
        if state.kept_start.end(log_start_offset) {
            state.report_start();
        }
        // A log that is being cut is locked for long; it is looked at again when its leader goes on.
        if matches!(state.replica.role(), ReplicaRole::Follower(_)) && !state.is_cutting {
            let log = self.log.lock();
            self.keep_start(&mut state, &log);
        }
    }
}

impl State {
    /// Repeats the last acknowledgement, with the log start offset that is new. Before the first one there is nothing
    /// to repeat, and it will tell.
    pub(super) fn report_start(&self) {
        if let ReplicaRole::Follower(follower) = self.replica.role()
            && let Some((session, log_end_offset)) = follower.last_acknowledged()
        {
            self.syncs.acknowledge(session, self.acked(log_end_offset));
        }
    }

    /// What a follower says that has written everything below `log_end_offset`.
    pub(super) fn acked(&self, log_end_offset: Offset) -> FollowerAck {
        FollowerAck {
            log_end_offset,
            log_start_offset: self.kept_start.offset(),
        }
    }
}
