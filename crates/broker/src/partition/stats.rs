//! Snapshots of a partition for metrics and load reports. They never wait long for its locks, which a
//! thread that is blocked on a failing disk may hold.

use std::sync::Arc;
use std::time::Duration;

use balance::load::ReplicaSample;
use replication::{FollowerProgress, ReplicaRole};
use storage::LogReader;
use types::{NodeId, Offset, TimestampMs};

use super::Partition;
use crate::partition::traffic::BrokerTopicMetrics;

/// An append holds a lock for microseconds, but its thread may lose the processor meanwhile.
const LOCK_WAIT_MAX: Duration = Duration::from_millis(200);

/// A snapshot of a replica's replication state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReplicaStats {
    /// The replica is stopped, or its log is offline or unwritable.
    pub(crate) is_offline: bool,
    pub(crate) high_watermark: Offset,
}

/// A snapshot of a log's state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartitionLogStats {
    pub(crate) size_bytes: u64,
    /// Of the deleted segments whose files are not removed yet.
    pub(crate) deleted_bytes: u64,
    pub(crate) start_offset: Offset,
    /// Exclusive.
    pub(crate) end_offset: Offset,
    pub(crate) last_stable_offset: Offset,
    /// When the oldest open transaction began.
    pub(crate) oldest_transaction_ms: Option<TimestampMs>,
}

impl Partition {
    /// Where the partition's records are counted.
    pub(crate) fn traffic(&self) -> &Arc<BrokerTopicMetrics> {
        &self.shared.traffic
    }

    /// Counts this partition's part of a response to a consumer or a share consumer.
    pub(crate) fn on_fetched(&self, bytes: usize) {
        self.load.bytes_out.add_len(bytes);
        self.traffic().on_fetched(bytes);
    }

    /// The size of the segments whose records are all older than `age_ms`, and the size of the log. May read the disk.
    pub(crate) fn old_and_total_bytes(
        &self,
        age_ms: i64,
        now_ms: TimestampMs,
    ) -> Option<(u64, u64)> {
        let segments = self
            .log
            .try_lock_for(LOCK_WAIT_MAX)?
            .segment_summaries()
            .ok()?;
        let old = segments
            .iter()
            .filter(|segment| segment.times.are_older_than(age_ms, now_ms.into()));
        Some((
            old.map(|segment| segment.bytes).sum(),
            segments.iter().map(|segment| segment.bytes).sum(),
        ))
    }

    /// The log's size and the traffic counters. The caller adds the directory and the role.
    pub(crate) fn load_sample(&self) -> ReplicaSample {
        ReplicaSample {
            partition: self.key(),
            bytes: self
                .log
                .try_lock_for(LOCK_WAIT_MAX)
                .map(|log| log.size_bytes()),
            total_bytes_in: self.load.bytes_in.get(),
            total_bytes_out: self.load.bytes_out.get(),
            ..ReplicaSample::default()
        }
    }

    /// `None` if the lock is not free in time. A leader shows each follower with its own log end offset, under the lock.
    pub(crate) fn replica_stats(
        &self,
        mut on_follower: impl FnMut(NodeId, FollowerProgress, Offset),
    ) -> Option<ReplicaStats> {
        let state = self.state.try_lock_for(LOCK_WAIT_MAX)?;
        if let Some(leading) = state.replica.leading() {
            for (follower, progress) in leading.leader.followers() {
                on_follower(follower, progress, leading.leader.log_end_offset());
            }
        }
        Some(ReplicaStats {
            is_offline: matches!(state.replica.role(), ReplicaRole::Stopped(_))
                || state.is_out_of_service(),
            high_watermark: state.replica.high_watermark(),
        })
    }

    /// The high watermark and a reader, if this broker leads and the locks are free in time. A new leader tells nothing
    /// while its high watermark may be lower than one that consumers have seen (KIP-207).
    pub(crate) fn led_end(&self) -> Option<(Offset, LogReader)> {
        let high_watermark = {
            let state = self.state.try_lock_for(LOCK_WAIT_MAX)?;
            let leader = state.leader().ok()?;
            leader
                .may_answer_latest()
                .then(|| leader.high_watermark())?
        };
        Some((
            high_watermark,
            self.log.try_lock_for(LOCK_WAIT_MAX)?.reader(),
        ))
    }

    /// `None` if the locks are not free in time.
    pub(crate) fn log_stats(&self) -> Option<PartitionLogStats> {
        let high_watermark = (self.state.try_lock_for(LOCK_WAIT_MAX)?.replica).high_watermark();
        let log = self.log.try_lock_for(LOCK_WAIT_MAX)?;
        Some(PartitionLogStats {
            size_bytes: log.size_bytes(),
            deleted_bytes: log.deleted_bytes(),
            start_offset: self.visible_start(log.log_start_offset()),
            end_offset: log.log_end_offset(),
            last_stable_offset: log.last_stable_offset(high_watermark),
            oldest_transaction_ms: log.oldest_transaction_ms(),
        })
    }
}
