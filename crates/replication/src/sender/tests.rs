//! Deadlines and flow control. The simulator tests the protocol.

use types::{LeaderEpoch, PartitionIndex, TopicId};

use super::*;
use crate::{AckError, FollowerAck, LeaderOffsets, LogExtent, OpenedPartition};

#[test]
fn what_becomes_due_while_nobody_looks_is_not_forgotten() {
    let before = Duration::from_secs(1);
    let now = before + Duration::from_micros(1);
    assert_eq!(next_look([before].into_iter(), None, now), Some(before));
    assert_eq!(next_look([].into_iter(), Some(before), now), None);
    let due = now + IDLE_DELAY;
    assert_eq!(next_look([].into_iter(), Some(due), now), Some(due));
}

const RATE: u64 = 1000;
const THROTTLED: PartitionIndex = 0;
const UNTHROTTLED: PartitionIndex = 1;

/// Partitions that always have more records. Only the follower has a quota, and only for [`THROTTLED`].
struct EndlessLogs;

impl LedPartitions for EndlessLogs {
    type Partition = PartitionIndex;
    type Records = PartitionIndex;

    fn key(&self, partition: &PartitionIndex) -> PartitionKey {
        (TopicId::ZERO, *partition)
    }

    fn open(&mut self, _: &PartitionIndex, handle: u32) -> Option<OpenedPartition> {
        Some(OpenedPartition {
            session: SessionId(handle.into()),
            leader_epoch: LeaderEpoch::ZERO,
            leader_ranges: None,
        })
    }

    fn has(&mut self, _: &PartitionIndex, _: SessionId) -> bool {
        true
    }

    fn close(&mut self, _: &PartitionIndex, _: SessionId) {}

    fn on_position(
        &mut self,
        _: &PartitionIndex,
        _: SessionId,
        position: &LogExtent,
    ) -> Result<ReconcileAction, AckError> {
        Ok(ReconcileAction::Follow {
            offset: position.log_end_offset,
            offsets: LeaderOffsets::default(),
        })
    }

    fn on_ack(&mut self, _: &PartitionIndex, _: SessionId, _: FollowerAck) -> Result<(), AckError> {
        Ok(())
    }

    fn on_refused(&mut self, _: &PartitionIndex, _: SessionId, _: FollowerRejection) {}

    fn take(
        &mut self,
        partition: &PartitionIndex,
        _: SessionId,
        bytes: usize,
    ) -> OutboundData<PartitionIndex> {
        OutboundData::Records(OutboundRecords {
            base_offset: 0,
            end_offset: 1,
            batches: *partition,
            bytes,
            offsets: LeaderOffsets::default(),
            has_more: true,
        })
    }

    fn take_offsets(&mut self, _: &PartitionIndex, _: SessionId) -> Option<LeaderOffsets> {
        None
    }

    fn hand_over(&mut self, _: PartitionIndex) {}

    fn throttled_rate(&mut self, partition: &PartitionIndex) -> Option<u64> {
        (*partition == THROTTLED).then_some(RATE)
    }

    fn held_back(&mut self, _: &PartitionIndex) -> Option<Duration> {
        None
    }
}

/// Sends until the sender waits for the follower, and returns the partition of each append.
fn send_all(sender: &mut ReplicationSender<PartitionIndex, PartitionIndex>) -> Vec<PartitionIndex> {
    let mut appends = Vec::new();
    loop {
        sender.look(&mut EndlessLogs, Duration::ZERO);
        if !sender.has_frame(Duration::ZERO) {
            return appends;
        }
        for message in sender.pack(&mut EndlessLogs, Duration::ZERO) {
            if let MessageToFollower::Append { batches, .. } = message {
                appends.push(batches);
            }
        }
    }
}

#[test]
fn a_followers_quota_does_not_queue_a_whole_window_ahead_of_other_partitions() {
    let limits = SenderLimits {
        frame_bytes: 10_000,
        window_bytes: 20_000,
    };
    let mut sender = ReplicationSender::new(ReplicationLane::CatchUp, limits);
    sender.on_touched(&mut EndlessLogs, THROTTLED);
    sender.mark(&[0], &[], Duration::ZERO);
    assert_eq!(send_all(&mut sender), [THROTTLED]);

    sender.on_consumed(RATE);
    assert_eq!(send_all(&mut sender), [THROTTLED]);

    sender.on_touched(&mut EndlessLogs, UNTHROTTLED);
    sender.mark(&[1], &[], Duration::ZERO);
    assert_eq!(send_all(&mut sender), [UNTHROTTLED; 2]);

    // Unthrottled records in flight do not starve the throttled partition.
    sender.on_consumed(2 * RATE + 10_000);
    assert_eq!(send_all(&mut sender), [THROTTLED, UNTHROTTLED]);
}
