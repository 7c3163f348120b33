//! A replica that cannot do its whole work: its log is offline alone, cannot be written, or lacks records because files were
//! removed or are damaged (see [`storage::IntegrityState`]). What it still does, and when it is well again.
//!
//! ```text
//!  offline, cannot be written:
//!  leader    ─► is suspended while another leader is asked for ─┬─► follows it
//!                                                               └─► no other can: leads on
//!  follower  ─► tells its leader, follows none until it is well
//!
//!  lacks records:
//!  leader    ─► asks another replica to lead, as soon as a healthy one is in sync
//!  follower  ─► does not join an ISR that can spare it, unless no replica can supply the records
//!  any role  ─► keeps what it has, while `background::repairer` copies the rest from other replicas
//! ```
//!
//! Consumers wait at a missing range until it is repaired, or its loss is accepted. So does a follower, unless no replica
//! can supply the range: then it lacks the range too, and continues behind it.

use std::time::Duration;

use replication::{ReplicaRole, ReplicaStopReason};
use storage::compact::CompactionProgress;
use storage::{Log, LogIntegrity, OffsetRanges, ReplicaDuty};

use super::{Partition, State};

impl State {
    /// A failed append counts until the next check, whose smaller write may succeed although appends keep failing.
    pub(super) const fn is_out_of_service(&self) -> bool {
        self.health.is_out_of_service || self.health.is_unfit
    }

    /// Ends a follower's session with a storage error, upon which the leader removes it from the ISR.
    pub(super) fn refuse_session(&mut self) {
        if let Some(follower) = self.replica.following_mut()
            && let Some(session) = follower.session()
        {
            self.syncs.refuse(session);
            follower.on_close(session);
        }
    }
}

impl Partition {
    /// Tries whether the replica can do its work now, and returns whether it can and lacks no records. A follower that
    /// cannot has its leader told, so that it counts for nothing and is not elected. Waits for the disk.
    pub(crate) fn check_health(&self) -> bool {
        let mut state = self.state.lock();
        if state.is_cutting {
            // The task that cuts the log holds the log's lock.
            return false;
        }
        if let ReplicaRole::Stopped(stop) = state.replica.role() {
            state.health.is_out_of_service = matches!(stop, ReplicaStopReason::CannotLead(_));
            return !state.health.is_out_of_service;
        }
        let (is_out_of_service, is_complete) = {
            let mut log = self.log.lock();
            state.health.is_unfit = state.health.is_unfit && log.probe().is_err();
            let is_out_of_service = log.is_offline() || state.health.is_unfit;
            (
                is_out_of_service,
                log.integrity().allows(ReplicaDuty::CountAsComplete),
            )
        };
        state.health.is_out_of_service = is_out_of_service;
        if is_out_of_service {
            state.refuse_session();
        }
        !is_out_of_service && is_complete
    }

    /// Whether the log is offline or unwritable.
    pub(crate) fn is_out_of_service(&self) -> bool {
        self.state.lock().is_out_of_service()
    }

    /// Has the next retry of failed partitions report the damage that a read may have found.
    pub(crate) fn on_failed_read(&self) {
        self.shared.failed_partitions.add(self.key());
    }

    /// Another leader is about to be asked for. Until the answer is here that one may lead already, and this log may
    /// open again: so nothing is served until [`resume`](Self::resume), or until a decision gives another role.
    ///
    /// Returns whether it is so: not if the replica can lead by now.
    pub(crate) fn suspend_leadership(&self) -> bool {
        let mut state = self.state.lock();
        state.health.is_suspended = match state.replica.role() {
            ReplicaRole::Leader(leading) => {
                state.health.is_unfit
                    || leading.leader.successor().is_some()
                    || !self
                        .log
                        .lock()
                        .integrity()
                        .allows(ReplicaDuty::CountAsComplete)
            }
            ReplicaRole::Stopped(ReplicaStopReason::CannotLead(_)) => true,
            // Its repair may have to wait for the bucket.
            ReplicaRole::Follower(_) => {
                state.health.awaits_repair
                    && !state.is_cutting
                    && !self.log.lock().lost().is_empty()
            }
            ReplicaRole::Stopped(ReplicaStopReason::Final) => false,
        };
        state.health.is_suspended
    }

    /// The controller left the leadership here: the partition is served again.
    pub(crate) fn resume(&self) {
        self.state.lock().health.is_suspended = false;
    }

    /// Whether another leader was asked for, and may be there already.
    pub(crate) fn is_leadership_suspended(&self) -> bool {
        self.state.lock().health.is_suspended
    }
}

impl Partition {
    /// Whether the partition's lock stays taken for a moment, possibly by a request that waits for the disk.
    pub(crate) fn is_blocked(&self) -> bool {
        self.state.try_lock_for(Duration::from_millis(1)).is_none()
    }

    /// Asks the log; `None` while it is being cut, as that takes long, and changes what is missing.
    fn ask_log<T>(&self, ask: impl FnOnce(&mut Log) -> T) -> Option<T> {
        let state = self.state.lock();
        (!state.is_cutting).then(|| ask(&mut self.log.lock()))
    }

    /// The state of the log, and the offsets that it lacks.
    pub(crate) fn integrity(&self) -> LogIntegrity {
        self.ask_log(|log| log.integrity())
            .unwrap_or_else(LogIntegrity::unavailable)
    }

    /// Records which of the `requested` offsets are still missing after a repair.
    pub(crate) fn on_repair_ended(&self, requested: &OffsetRanges) {
        let missing = self.integrity().missing;
        let remaining = missing
            .as_slice()
            .iter()
            .filter(|range| requested.covers(range));
        self.state.lock().health.unavailable = remaining.cloned().collect();
    }

    /// Another replica has supplied records, so the results of earlier repairs are outdated.
    pub(crate) fn on_repair_progress(&self) {
        self.state.lock().health.unavailable = OffsetRanges::default();
    }

    /// See [`Log::compaction_progress`]. `None` also if the log's lock is not available within `timeout`.
    pub(crate) fn compaction_progress(&self, timeout: Duration) -> Option<CompactionProgress> {
        self.log.try_lock_for(timeout)?.compaction_progress()
    }

    /// Whether a reachable replica may have some of these `missing` offsets.
    pub(crate) fn may_be_repairable(&self, missing: &OffsetRanges) -> bool {
        let unavailable = &self.state.lock().health.unavailable;
        !missing
            .as_slice()
            .iter()
            .all(|range| unavailable.covers(range))
    }

    /// Whether reads have found another damaged segment since the last call.
    pub(crate) fn take_unreported_damage(&self) -> bool {
        self.ask_log(Log::take_unreported_damage)
            .unwrap_or_default()
    }

    /// Whether the log can be written, as far as is known.
    pub(crate) fn is_fit(&self) -> bool {
        !self.state.lock().health.is_unfit
    }
}
