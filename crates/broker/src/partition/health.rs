//! A replica that cannot do its whole work: its log is offline alone, cannot be written, or lacks records because files were
//! removed or are damaged (see `storage`'s `Log::missing`). What it still does, and when it is well again.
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
//! Every gap is reported, and consumers wait at it until it is repaired. Only a gap that the replica
//! shares with the leader that it last followed, or with all replicas, is accepted: reads skip it. A follower
//! waits at its leader's gap, unless all replicas are known to lack those records.

use std::ops::Range;
use std::time::Duration;

use replication::{LeaderRanges, ReplicaRole, ReplicaStopReason};
use rpc::replication::MISSING_MAX;
use storage::Log;
use storage::compact::CompactionProgress;
use types::Offset;

use super::gaps::{RepairableGaps, is_within};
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
            (is_out_of_service, !log.wants_repair())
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
            ReplicaRole::Leader(_) => {
                let log = self.log.lock();
                state.health.is_unfit || log.is_offline() || !log.missing().is_empty()
            }
            ReplicaRole::Stopped(ReplicaStopReason::CannotLead(_)) => true,
            ReplicaRole::Stopped(ReplicaStopReason::Final) | ReplicaRole::Follower(_) => false,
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

    /// Offsets whose records should be here and are not.
    pub(crate) fn missing(&self) -> Vec<Range<Offset>> {
        self.ask_log(|log| log.missing()).unwrap_or_default()
    }

    /// Whether the log is online and lacks no records, even if it cannot be written.
    pub(crate) fn has_all_records(&self) -> bool {
        self.ask_log(|log| !log.is_offline() && log.missing().is_empty())
            .unwrap_or_default()
    }

    /// The missing offsets, except those of damaged segments.
    pub(crate) fn lost(&self) -> Vec<Range<Offset>> {
        self.ask_log(|log| log.lost()).unwrap_or_default()
    }

    /// Empty while the log is being cut.
    pub(super) fn repairable_gaps(&self) -> RepairableGaps {
        let state = self.state.lock();
        if state.is_cutting {
            return RepairableGaps::default();
        }
        RepairableGaps::of(&self.log.lock(), &state.health.accepted_gaps)
    }

    /// Whether the log is damaged, or has lost records that another replica may have.
    pub(crate) fn needs_repair(&self) -> bool {
        self.ask_log(|log| log.is_damaged()).unwrap_or_default()
            || !self.repairable_gaps().is_empty()
    }

    /// Lets reads and followers skip the records that are lost by now.
    pub(crate) fn accept_gaps(&self) {
        if let Some(lost) = self.ask_log(|log| log.lost()) {
            let health = &mut self.state.lock().health;
            health.unrecoverable.clone_from(&lost);
            health.accepted_gaps = lost;
        }
    }

    /// Records which of the `requested` offsets are still missing after a repair.
    pub(crate) fn on_repair_ended(&self, requested: &[Range<Offset>], have_all_responded: bool) {
        let mut remaining = self.missing();
        remaining.retain(|range| is_within(range, requested));
        let health = &mut self.state.lock().health;
        if have_all_responded {
            health.unrecoverable.clone_from(&remaining);
            health.accepted_gaps.clone_from(&remaining);
        }
        health.unavailable = remaining;
    }

    /// Another replica has supplied records, so the results of earlier repairs are outdated.
    pub(crate) fn on_repair_progress(&self) {
        let health = &mut self.state.lock().health;
        health.unavailable.clear();
        health.unrecoverable.clear();
    }

    /// See [`Log::compaction_progress`]. `None` also if a lock is not available within `timeout`.
    pub(crate) fn compaction_progress(&self, timeout: Duration) -> Option<CompactionProgress> {
        let unrecoverable = self
            .state
            .try_lock_for(timeout)?
            .health
            .unrecoverable
            .clone();
        self.log
            .try_lock_for(timeout)?
            .compaction_progress(&unrecoverable)
    }

    /// Whether another replica may have records that are missing here. `None` during a truncation.
    pub(crate) fn may_be_repairable(&self, includes_unreachable: bool) -> Option<bool> {
        let missing = self.ask_log(|log| log.missing())?;
        let health = &self.state.lock().health;
        let excluded = if includes_unreachable {
            &health.unrecoverable
        } else {
            &health.unavailable
        };
        Some(missing.iter().any(|range| !is_within(range, excluded)))
    }

    /// Whether deleting the other replicas could lose records. They may have most of a damaged segment even if they cannot
    /// complete it. `None` during a truncation.
    pub(crate) fn depends_on_other_replicas(&self) -> Option<bool> {
        let is_unreadable = self.ask_log(|log| log.is_damaged() || log.is_offline())?;
        Some(is_unreadable || self.may_be_repairable(true)?)
    }

    /// The missing offsets, if reads have found another damaged segment since the last call.
    pub(crate) fn take_unreported_damage(&self) -> Option<Vec<Range<Offset>>> {
        self.ask_log(|log| log.take_unreported_damage().then(|| log.missing()))?
    }

    /// See [`Log::wants_repair`]. Unlike [`needs_repair`](Self::needs_repair), this includes the gaps that reads skip.
    pub(crate) fn wants_repair(&self) -> bool {
        self.ask_log(|log| log.wants_repair()).unwrap_or_default()
    }

    /// What the follower can get here; `None` if this broker does not lead any more, and the log is being cut. A follower
    /// takes a bounded number of ranges: the last one may cover what is between others.
    pub(crate) fn leader_ranges(&self) -> Option<LeaderRanges> {
        self.state.lock().replica.leading()?;
        // Replication never skips damage, so a follower that gets past a damaged segment has all of its records.
        let (log_start_offset, mut missing) =
            self.ask_log(|log| (log.log_start_offset(), log.lost()))?;
        if missing.len() > MISSING_MAX
            && let Some(end) = missing.last().map(|it| it.end)
        {
            missing.truncate(MISSING_MAX);
            missing
                .iter_mut()
                .skip(MISSING_MAX - 1)
                .for_each(|it| it.end = end);
        }
        Some(LeaderRanges {
            log_start_offset,
            missing,
        })
    }

    /// Whether this broker leads and serves, though records are missing.
    pub(crate) fn leads_with_missing(&self) -> bool {
        let state = self.state.lock();
        if state.replica.leading().is_none() || state.health.is_unfit {
            return false;
        }
        let log = self.log.lock();
        !log.is_offline() && !log.missing().is_empty()
    }

    /// The log is about to be continued by a leader that lacks these records.
    pub(crate) fn on_missing_at_leader(&self, missing: &[Range<Offset>]) {
        missing.clone_into(&mut self.state.lock().health.accepted_gaps);
        self.ask_log(|log| log.note_missing_at_leader(missing));
        if self.wants_repair() {
            self.shared.failed_partitions.add(self.key());
        }
    }
}
