//! The conditional append of a mirror, which is the only writer of a topic with `raudal.mirror.source`.

use protocol::mirror_append::MirrorAppendOutcome;
use protocol::records::{Batch, NO_TIMESTAMP};
use storage::Log;
use types::{LeaderEpoch, Offset};

use super::produce::{PartitionAppendError, PartitionAppendInfo};
use super::{Partition, PendingWakeups, State};

impl Partition {
    /// Whether only a mirror may write the topic. An append must read this under the partition's lock, so that it
    /// cannot follow a mirror's append that has seen the config.
    pub(crate) fn is_mirrored(&self) -> bool {
        self.settings.load().config.mirror_source.is_some()
    }

    /// Appends validated batches at their own offsets, for all in-sync replicas. Without batches, it only checks the
    /// conditions. The inner error is the condition that does not hold.
    ///
    /// # Errors
    /// See [`PartitionAppendError`]. If the disk failed in the middle, some of the batches may be appended.
    pub(crate) fn append_mirrored(
        &self,
        source: &str,
        expected_end: Offset,
        batches: Vec<Batch>,
    ) -> Result<Result<PartitionAppendInfo, MirrorAppendOutcome>, PartitionAppendError> {
        let mut state = self.state.lock();
        let leader = state.leader()?;
        let leader_epoch = leader.leader_epoch();
        if self.settings.load().config.mirror_source.as_deref() != Some(source) {
            return Ok(Err(MirrorAppendOutcome::NotMirrored));
        }
        if leader.is_below_min_isr() {
            return Err(PartitionAppendError::TooFewInSync);
        }
        let mut log = self.log.lock();
        if log.log_end_offset() != expected_end {
            return Ok(Err(MirrorAppendOutcome::OtherEnd(log.log_end_offset())));
        }
        if log.first_open_transaction().is_some() {
            return Ok(Err(MirrorAppendOutcome::OpenTransaction));
        }
        let written = log.append_mirrored(batches, leader_epoch);
        let info = self.info_at_end(&state, &log, leader_epoch);
        let durable_offset = log.durable_offset();
        drop(log);
        let written = written.map_err(|error| {
            state.health.is_unfit |= self.is_unfit_after(&error);
            state.tail.clear();
            PartitionAppendError::Log {
                error,
                log_start_offset: info.log_start_offset,
            }
        });
        // Followers also need the batches that were written before a failure.
        if info.end_offset > expected_end {
            let mut wakes = PendingWakeups::new();
            let moved = state.replica.on_append(info.end_offset, true, &mut wakes);
            let mut previous_end = expected_end;
            for Batch { header, bytes } in written.iter().flatten() {
                state.keep_for_followers(previous_end, header, bytes, leader_epoch);
                state.watchers.on_append(bytes.len());
                self.load.bytes_in.add_len(bytes.len());
                self.traffic().on_appended(header.record_count, bytes.len());
                previous_end = header.next_offset();
            }
            let effects = state.effects(moved, wakes);
            self.on_unsynced(&mut state, info.end_offset, durable_offset);
            drop(state);
            effects.carry_out();
        }
        written.map(|_| Ok(info))
    }

    /// An append without records at the log end. It is committed once everything in the log is.
    pub(super) fn info_at_end(
        &self,
        state: &State,
        log: &Log,
        leader_epoch: LeaderEpoch,
    ) -> PartitionAppendInfo {
        let end_offset = log.log_end_offset();
        PartitionAppendInfo {
            base_offset: end_offset,
            end_offset,
            log_append_time: NO_TIMESTAMP,
            log_start_offset: self.visible_start(log.log_start_offset()),
            leader_epoch,
            is_committed: end_offset <= state.replica.high_watermark(),
            is_counted: state.is_counted(end_offset),
            is_new_producer: false,
        }
    }
}
