//! Both ends of catch-up streams with quotas, on a virtual clock. A record counts as a byte.

use types::{LeaderEpoch, PartitionIndex, TopicId};

use super::*;
use crate::{
    AckError, DeferredAppends, FollowedPartitions, FollowerAck, FollowerRejection, LeaderLog,
    LeaderOffsets, LeaderStatus, LogExtent, OpenFailure, OpenedPartition, OutboundData,
    OutboundRecords, PartitionKey, PartitionLookup, ReconcileAction, ReplicationLane,
    ReplicationReceiver, SenderLimits, SessionId,
};

const LIMITS: SenderLimits = SenderLimits {
    frame_bytes: 1000,
    window_bytes: 16_000,
};
const ENDLESS: Offset = 1 << 40;
const BURST: Offset = 100_000;
const OTHER: PartitionIndex = 1000;

#[derive(Clone, Copy, Default)]
struct Replica {
    leader_end: Offset,
    high_watermark: Offset,
    sent: Offset,
    written: Offset,
    acknowledged: Offset,
    batch_bytes: usize,
    leader_rate: Option<u64>,
    follower_rate: Option<u64>,
    /// The leader's metadata lack the throttle.
    is_leader_stale: bool,
    is_cancelled: bool,
}

fn replica(end: Offset, leader_rate: Option<u64>, follower_rate: Option<u64>) -> Replica {
    Replica {
        leader_end: end,
        high_watermark: end,
        leader_rate,
        follower_rate,
        ..Replica::default()
    }
}

/// For each rate, the time at which its debt is paid.
#[derive(Default)]
struct Quota(BTreeMap<u64, Duration>);

impl Quota {
    fn pause(&self, rate: Option<u64>, now: Duration) -> Option<Duration> {
        let pause = self.0.get(&rate?)?.saturating_sub(now);
        (!pause.is_zero()).then_some(pause.min(Duration::from_secs(1)))
    }

    fn charge(&mut self, rate: Option<u64>, bytes: usize, now: Duration) {
        if let Some(rate) = rate {
            let time = Duration::from_micros(bytes as u64 * 1_000_000 / rate);
            self.0.insert(rate, now + time);
        }
    }
}

#[derive(Default)]
struct Logs {
    replicas: BTreeMap<PartitionIndex, Replica>,
    leader_quota: Quota,
    follower_quota: Quota,
    now: Duration,
}

impl Logs {
    fn get(&mut self, index: PartitionIndex) -> &mut Replica {
        self.replicas.get_mut(&index).expect("added")
    }
}

impl LedPartitions for Logs {
    type Partition = PartitionIndex;
    type Records = usize;

    fn key(&self, index: &PartitionIndex) -> PartitionKey {
        (TopicId::ZERO, *index)
    }

    fn open(&mut self, index: &PartitionIndex, handle: u32) -> Option<OpenedPartition> {
        (!self.get(*index).is_cancelled).then_some(OpenedPartition {
            session: SessionId(handle.into()),
            leader_epoch: LeaderEpoch::ZERO,
        })
    }

    fn has(&mut self, index: &PartitionIndex, _: SessionId) -> bool {
        !self.get(*index).is_cancelled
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

    fn on_ack(
        &mut self,
        index: &PartitionIndex,
        _: SessionId,
        acked: FollowerAck,
    ) -> Result<(), AckError> {
        self.get(*index).acknowledged = acked.log_end_offset;
        Ok(())
    }

    fn on_refused(&mut self, _: &PartitionIndex, _: SessionId, _: FollowerRejection) {}

    fn take(
        &mut self,
        index: &PartitionIndex,
        _: SessionId,
        bytes_max: usize,
    ) -> OutboundData<usize> {
        let replica = *self.get(*index);
        let rest = usize::try_from(replica.leader_end - replica.sent).unwrap();
        let bytes = bytes_max.max(replica.batch_bytes).min(rest);
        let end_offset = replica.sent + Offset::try_from(bytes).unwrap();
        self.get(*index).sent = end_offset;
        self.leader_quota
            .charge(replica.leader_rate, bytes, self.now);
        OutboundData::Records(OutboundRecords {
            base_offset: replica.sent,
            end_offset,
            batches: bytes,
            bytes,
            offsets: LeaderOffsets {
                high_watermark: replica.high_watermark,
                log_start_offset: 0,
                producer_expiry_offset: 0,
            },
            has_more: bytes < rest,
        })
    }

    fn take_offsets(&mut self, _: &PartitionIndex, _: SessionId) -> Option<LeaderOffsets> {
        None
    }

    fn hand_over(&mut self, _: PartitionIndex) {}

    fn throttled_rate(&mut self, index: &PartitionIndex) -> Option<u64> {
        let replica = self.get(*index);
        let applies = replica.acknowledged < replica.high_watermark && !replica.is_leader_stale;
        replica
            .leader_rate
            .or(replica.follower_rate)
            .filter(|_| applies)
    }

    fn is_in_sync(&mut self, index: &PartitionIndex) -> bool {
        let replica = self.get(*index);
        replica.acknowledged >= replica.high_watermark
    }

    fn held_back(&mut self, index: &PartitionIndex) -> Option<Duration> {
        self.leader_quota
            .pause(self.replicas[index].leader_rate, self.now)
    }
}

impl FollowedPartitions for Logs {
    type Partition = PartitionIndex;
    type Records = usize;

    fn size(&self, records: &usize) -> usize {
        *records
    }

    fn find(&mut self, _: TopicId, index: PartitionIndex) -> PartitionLookup<PartitionIndex> {
        PartitionLookup {
            leader: LeaderStatus::Registered,
            registration: None,
            partition: Some(index),
        }
    }

    fn open(
        &mut self,
        _: &PartitionIndex,
        handle: u32,
        last_epoch: LeaderEpoch,
    ) -> Result<(SessionId, LogExtent), OpenFailure> {
        let position = LogExtent {
            log_start_offset: 0,
            log_end_offset: 0,
            last_epoch,
        };
        Ok((SessionId(handle.into()), position))
    }

    fn follow(
        &mut self,
        _: &PartitionIndex,
        _: SessionId,
        _: (Offset, LeaderOffsets),
        _: Option<LeaderLog>,
    ) -> Result<Option<FollowerAck>, FollowerRejection> {
        Ok(None)
    }

    fn append(
        &mut self,
        index: &PartitionIndex,
        _: SessionId,
        (base_offset, _): (Offset, LeaderOffsets),
        bytes: usize,
    ) -> Result<Option<FollowerAck>, FollowerRejection> {
        let replica = self.get(*index);
        assert_eq!(base_offset, replica.written, "appends stay in order");
        replica.written += Offset::try_from(bytes).unwrap();
        Ok(Some(FollowerAck {
            log_end_offset: replica.written,
            log_start_offset: 0,
        }))
    }

    fn try_charge_quota(&mut self, index: &PartitionIndex, bytes: usize) -> Result<(), Duration> {
        let rate = self.get(*index).follower_rate;
        if let Some(pause) = self.follower_quota.pause(rate, self.now) {
            return Err(pause);
        }
        self.follower_quota.charge(rate, bytes, self.now);
        Ok(())
    }

    fn on_offsets(
        &mut self,
        _: &PartitionIndex,
        _: SessionId,
        _: LeaderOffsets,
    ) -> Result<(), FollowerRejection> {
        Ok(())
    }

    fn close(&mut self, _: &PartitionIndex, _: SessionId) {}
}

struct Stream {
    sender: ReplicationSender<PartitionIndex, usize>,
    receiver: ReplicationReceiver<PartitionIndex>,
    deferred: DeferredAppends<usize>,
}

impl Stream {
    /// One round trip. Returns whether the leader has a reason for another: an answer, or a read that waits.
    fn exchange(&mut self, logs: &mut Logs) -> bool {
        let (now, receiver) = (logs.now, &mut self.receiver);
        self.sender.start_due_work(logs, now);
        for message in self.sender.pack(logs, now) {
            if let Some(message) = self.deferred.intercept(receiver, logs, message, now) {
                receiver.on_message(logs, message, || now);
            }
        }
        let mut is_active = self.sender.has_waiting_read();
        self.deferred.release(receiver, logs, now);
        while let Some((messages, consumed_bytes)) = receiver.take_answer() {
            is_active = true;
            self.sender.on_consumed(consumed_bytes);
            for message in messages {
                self.sender.on_message(logs, message, now);
            }
        }
        is_active
    }
}

/// One follower with a stream from each leader. Only quotas take time.
#[derive(Default)]
struct Cluster {
    logs: Logs,
    streams: BTreeMap<i32, Stream>,
}

impl Cluster {
    fn set(&mut self, leader: i32, index: PartitionIndex, replica: Replica) {
        self.logs.replicas.insert(index, replica);
        let stream = self.streams.entry(leader).or_insert_with(|| Stream {
            sender: ReplicationSender::new(ReplicationLane::CatchUp, LIMITS),
            receiver: ReplicationReceiver::default(),
            deferred: DeferredAppends::default(),
        });
        stream.sender.on_touched(&mut self.logs, index);
    }

    fn run(&mut self, seconds: u64) {
        let end = self.logs.now + Duration::from_secs(seconds);
        loop {
            let (now, mut deadlines) = (self.logs.now, Vec::new());
            for stream in self.streams.values_mut() {
                assert!((0..10_000).any(|_| !stream.exchange(&mut self.logs)));
                deadlines.extend(stream.sender.next_deadline(now));
                deadlines.extend(stream.deferred.deadline());
            }
            let Some(next) = deadlines.into_iter().min().filter(|next| *next <= end) else {
                self.logs.now = end;
                return;
            };
            assert!(next > now, "a task would spin");
            self.logs.now = next;
        }
    }

    #[track_caller]
    fn assert_burst_takes_no_time(&mut self) {
        self.set(0, OTHER, replica(BURST, None, None));
        self.run(0);
        assert_eq!(self.logs.get(OTHER).acknowledged, BURST);
    }

    fn total(&self, field: impl Fn(&Replica) -> Offset) -> u64 {
        let moving = self.logs.replicas.range(..OTHER);
        moving
            .map(|(_, replica)| field(replica).unsigned_abs())
            .sum()
    }
}

/// The leader's and the follower's rate.
fn sides(rate: u64) -> [(Option<u64>, Option<u64>); 3] {
    let rate = Some(rate);
    [(rate, None), (None, rate), (rate, rate)]
}

#[test]
fn small_replicas_catch_up_without_waiting_for_a_timer() {
    let mut cluster = Cluster::default();
    (0..100).for_each(|index| cluster.set(0, index, replica(10, None, None)));
    cluster.run(0);
    assert_eq!(cluster.total(|replica| replica.acknowledged), 1000);
    assert!(cluster.streams[&0].sender.is_done());
}

#[test]
fn a_throttle_holds_its_rate_and_never_delays_another_partition() {
    for rate in [1, 50, 1000, 50_000] {
        for (leader_rate, follower_rate) in sides(rate) {
            for (leaders, batch_bytes) in [(1, 1), (3, 50), (8, 1000), (2, 20_000)] {
                let mut cluster = Cluster::default();
                let mut moving = replica(ENDLESS, leader_rate, follower_rate);
                moving.batch_bytes = batch_bytes;
                for index in 0..40 {
                    cluster.set(index % leaders, index, moving);
                }
                cluster.run(5);
                cluster.assert_burst_takes_no_time();
                cluster.run(5);

                let append_bytes = rate.min(1000).max(batch_bytes as u64);
                let written = cluster.total(|replica| replica.written);
                assert!((10 * rate..=10 * rate + append_bytes).contains(&written));
                let in_flight = cluster.total(|replica| replica.sent) - written;
                assert!(in_flight <= cluster.streams.len() as u64 * (rate + append_bytes));
            }
        }
    }
}

#[test]
fn a_throttle_ends_as_soon_as_the_replica_reaches_the_high_watermark() {
    for (leader_rate, follower_rate) in sides(100) {
        let mut cluster = Cluster::default();
        let mut joining = replica(BURST, leader_rate, follower_rate);
        joining.high_watermark = 200;
        cluster.set(0, 0, joining);
        cluster.run(0);
        assert_eq!(cluster.logs.get(0).acknowledged, 100);
        cluster.run(1);
        assert_eq!(cluster.logs.get(0).acknowledged, BURST);
    }
}

#[test]
fn a_throttle_that_finds_a_full_window_in_flight_delays_no_other_partition() {
    let mut cluster = Cluster::default();
    let mut moving = replica(ENDLESS, None, Some(1));
    moving.is_leader_stale = true;
    cluster.set(0, 0, moving);
    cluster.run(0);
    assert!(!cluster.streams[&0].sender.has_window());
    cluster.logs.get(0).is_leader_stale = false;
    cluster.assert_burst_takes_no_time();
}

#[test]
fn an_in_sync_replica_passes_a_copy_that_the_follower_has_paused() {
    let mut cluster = Cluster::default();
    let mut copy = replica(ENDLESS, None, Some(1));
    copy.is_leader_stale = true;
    cluster.set(0, 0, copy);
    cluster.run(1);
    assert!(!cluster.streams[&0].sender.has_window());
    let mut in_sync = replica(BURST, None, None);
    in_sync.high_watermark = 0;
    cluster.set(0, OTHER, in_sync);
    cluster.run(0);
    assert_eq!(cluster.logs.get(OTHER).acknowledged, BURST);
}

#[test]
fn a_slow_and_a_fast_throttle_on_one_stream_each_get_their_rate() {
    let mut cluster = Cluster::default();
    cluster.set(0, 0, replica(ENDLESS, None, Some(10)));
    cluster.set(0, 1, replica(ENDLESS, None, Some(10_000)));
    cluster.run(10);
    let written = [0, 1].map(|index| cluster.logs.get(index).written);
    assert_eq!(written, [110, 101_000]);
}

#[test]
fn a_removed_throttle_ends_within_a_second() {
    for (leader_rate, follower_rate) in sides(1) {
        let mut cluster = Cluster::default();
        let mut moving = replica(BURST, leader_rate, follower_rate);
        moving.batch_bytes = 1000;
        cluster.set(0, 0, moving);
        cluster.run(3);
        let moving = cluster.logs.get(0);
        (moving.leader_rate, moving.follower_rate) = (None, None);
        cluster.run(1);
        assert_eq!(cluster.logs.get(0).acknowledged, BURST);
    }
}

#[test]
fn closing_a_throttled_partition_drops_its_deferred_appends_and_frees_its_window() {
    let mut cluster = Cluster::default();
    cluster.set(0, 0, replica(ENDLESS, None, Some(100)));
    cluster.run(0);
    let mut cancelled = *cluster.logs.get(0);
    cancelled.is_cancelled = true;
    cluster.set(0, 0, cancelled);
    cluster.set(0, 1, replica(200, None, Some(100)));
    cluster.run(2);
    let written = [0, 1].map(|index| cluster.logs.get(index).written);
    assert_eq!(written, [100, 200]);
    assert_eq!(cluster.streams[&0].sender.unconsumed_bytes(), 0);
}

#[test]
fn many_throttled_partitions_get_a_small_share_of_a_busy_stream() {
    let mut cluster = Cluster::default();
    cluster.set(0, OTHER, replica(ENDLESS, None, None));
    for index in 0..100 {
        cluster.set(0, index, replica(ENDLESS, Some(u64::MAX), None));
    }
    let stream = cluster.streams.get_mut(&0).unwrap();
    // The handshake takes two round trips.
    for _ in 0..2 + 90 {
        stream.exchange(&mut cluster.logs);
    }
    assert_eq!(cluster.logs.get(OTHER).written, 80_000);
    assert_eq!(cluster.total(|replica| replica.written), 10_000);
}

#[test]
fn a_sender_forgets_the_failures_of_a_deleted_partition() {
    let mut logs = Logs::default();
    logs.replicas.insert(0, Replica::default());
    let mut sender = ReplicationSender::new(ReplicationLane::CatchUp, LIMITS);
    sender.on_touched(&mut logs, 0);
    let refusal = crate::MessageToLeader::Refused {
        handle: sender.handles[&(TopicId::ZERO, 0)],
        reason: FollowerRejection::NotReplica,
    };
    sender.on_message(&mut logs, refusal, Duration::ZERO);
    assert_eq!(sender.failures.len(), 1);

    logs.get(0).is_cancelled = true;
    sender.on_touched(&mut logs, 0);
    assert!(sender.failures.is_empty());
}
