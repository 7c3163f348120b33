//! The leader's end of a connection to a follower: the partitions that it carries, and what is sent
//! for them and when.
//!
//! ```text
//!  touched partitions ─► Open ─► Position ─► Reconcile … ─► Append, Offsets … ─► Close
//!
//!  frame:  control messages first │ records, one partition after the other │ offsets that moved
//! ```
//!
//! Batching needs no timer: when the connection has room for a frame, it is filled from all
//! partitions that are marked as ready. Replicas that are far behind use the catch-up lane, whose
//! records are read from disk one partition at a time. So do throttled replicas, however small
//! their lag, so that the live lane needs no quotas.

mod catch_up;
mod restarts;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use types::{ExponentialBackoff, Offset};

use crate::{
    FollowerRejection, LedPartitions, MessageToFollower, MessageToLeader, OutboundData,
    OutboundRecords, PartitionKey, ReadBackoff, ReconcileAction, ReplicationLane, SessionId,
};
use catch_up::ThrottleQueues;
use restarts::FollowerRestarts;

/// How long offsets wait for records to travel with. A consumer that reads from a follower waits as long for the last
/// records before a silence; a frame of their own costs as much as one with records.
const IDLE_DELAY: Duration = Duration::from_millis(20);
/// Messages of each kind in one frame, so that it stays well below what the other side takes.
const FRAME_ITEMS: usize = 4096;

/// Before a partition is opened again that was closed because something did not fit.
const AFTER_MISMATCH: Duration = Duration::from_millis(100);
/// The same if the follower's metadata are behind: it has waited already.
const AFTER_BEHIND: Duration = Duration::from_millis(50);
/// The same if a disk fails.
const AFTER_STORAGE: Duration = Duration::from_secs(2);
/// The longest pause, and after how many doublings it is reached.
const PAUSE_MAX: Duration = Duration::from_secs(4);
const DOUBLINGS_MAX: u32 = 6;

impl ReadBackoff {
    const fn duration(self) -> Duration {
        match self {
            Self::LogChanged => AFTER_MISMATCH,
            Self::Storage => AFTER_STORAGE,
        }
    }
}

/// How much is on its way at once.
#[derive(Clone, Copy, Debug)]
pub struct SenderLimits {
    /// Record bytes in one frame, but for a last batch that is larger.
    pub frame_bytes: usize,
    /// Record bytes under way to the follower, not taken off the stream by it.
    pub window_bytes: u64,
}

/// A partition on this connection.
#[derive(Debug)]
struct Carried<P> {
    partition: P,
    session: SessionId,
    /// It is in [`ReplicationSender::data`] or [`ReplicationSender::throttled`].
    is_queued: bool,
    /// Where the follower began to follow. What it acknowledges beyond is progress.
    follows_from: Option<Offset>,
    /// Once the follower has acknowledged this much, the live lane takes over.
    leaves_at: Option<Offset>,
    /// Where the follower was last told to start with the leader's producers.
    restarted_at: Option<Offset>,
}

/// The leader's end of one stream. Times are monotonic.
#[derive(Debug)]
pub struct ReplicationSender<P, R> {
    lane: ReplicationLane,
    limits: SenderLimits,
    carried: BTreeMap<u32, Carried<P>>,
    handles: BTreeMap<PartitionKey, u32>,
    next_handle: u32,
    /// Control messages, which are sent first.
    control: VecDeque<MessageToFollower<R>>,
    /// Partitions with records to send, in round-robin order.
    data: VecDeque<u32>,
    /// Partitions whose offsets moved. They are sent by `idle_due`.
    idle: Vec<u32>,
    idle_due: Option<Duration>,
    /// Partitions to be opened again, and when.
    to_reopen: BTreeMap<PartitionKey, (Duration, P)>,
    /// `to_reopen` ordered by time. A follower with a full disk has all its partitions here, and
    /// each iteration needs the earliest.
    reopenings: BTreeSet<(Duration, PartitionKey)>,
    /// Consecutive reopenings of each partition. The count ends with an acknowledgement, or when the partition has left.
    failures: BTreeMap<PartitionKey, u32>,
    /// Record bytes sent since the connection was opened.
    sent_bytes: u64,
    consumed_bytes: u64,
    are_records_paused: bool,
    /// The partition whose records are being read from disk.
    reading: Option<u32>,
    /// The catch-up lane starts its next read once `control` has been packed.
    is_read_blocked: bool,
    throttled: ThrottleQueues,
    restarts: FollowerRestarts,
}

impl<P: Clone, R> ReplicationSender<P, R> {
    /// A connection that carries nothing yet.
    #[must_use]
    pub const fn new(lane: ReplicationLane, limits: SenderLimits) -> Self {
        Self {
            lane,
            limits,
            carried: BTreeMap::new(),
            handles: BTreeMap::new(),
            next_handle: 0,
            control: VecDeque::new(),
            data: VecDeque::new(),
            idle: Vec::new(),
            idle_due: None,
            to_reopen: BTreeMap::new(),
            reopenings: BTreeSet::new(),
            failures: BTreeMap::new(),
            sent_bytes: 0,
            consumed_bytes: 0,
            are_records_paused: false,
            reading: None,
            is_read_blocked: false,
            throttled: ThrottleQueues::new(),
            restarts: FollowerRestarts::new(),
        }
    }

    /// Whether a connection for replicas that are behind has nothing left to do.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.lane == ReplicationLane::CatchUp
            && self.carried.is_empty()
            && self.to_reopen.is_empty()
    }

    /// Whether offsets that move now will be told soon, without anyone asking for it.
    #[must_use]
    pub const fn expects_offsets(&self) -> bool {
        self.idle_due.is_some()
    }

    /// The bytes of records that were packed, and that the follower has yet to confirm.
    #[must_use]
    pub const fn unconsumed_bytes(&self) -> u64 {
        self.sent_bytes - self.consumed_bytes
    }

    /// While paused, frames have everything but records.
    pub const fn pause_records(&mut self, is_paused: bool) {
        self.are_records_paused = is_paused;
    }

    /// When to look again.
    #[must_use]
    pub fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let to_reopen = self.reopenings.first().map(|(at, _)| *at).into_iter();
        next_look(to_reopen.chain(self.throttled.deadline), self.idle_due, now)
    }

    /// These partitions have something to send.
    pub fn mark(&mut self, data: &[u32], idle: &[u32], now: Duration) {
        for handle in data {
            self.queue(*handle);
        }
        if !idle.is_empty() {
            self.expect_offsets(now);
            self.idle.extend(idle);
        }
    }

    /// The follower has taken so many record bytes off the stream, since the connection began.
    pub fn on_consumed(&mut self, consumed_bytes: u64) {
        // What was never sent cannot have been consumed.
        self.consumed_bytes = consumed_bytes.clamp(self.consumed_bytes, self.sent_bytes);
    }

    /// Offsets move, or will when what was sent is acknowledged.
    fn expect_offsets(&mut self, now: Duration) {
        self.idle_due.get_or_insert(now + IDLE_DELAY);
    }

    /// Records wait for that partition's turn.
    fn queue(&mut self, handle: u32) {
        if let Some(carried) = self.carried.get_mut(&handle)
            && !std::mem::replace(&mut carried.is_queued, true)
        {
            self.data.push_back(handle);
        }
    }

    fn has_window(&self) -> bool {
        !self.are_records_paused && self.unconsumed_bytes() < self.limits.window_bytes
    }
}

/// Which partitions it carries.
impl<P: Clone, R> ReplicationSender<P, R> {
    /// The partition has to be carried, or not any more, or in another epoch.
    pub fn on_touched(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        partition: P,
    ) {
        let key = led.key(&partition);
        if let Some(handle) = self.handles.get(&key).copied()
            && let Some(carried) = self.carried.get(&handle)
        {
            if led.has(&carried.partition, carried.session) {
                return;
            }
            self.close(led, handle);
        }
        self.take_to_reopen(key);
        self.open(led, partition);
    }

    fn take_to_reopen(&mut self, key: PartitionKey) -> Option<P> {
        let (at, partition) = self.to_reopen.remove(&key)?;
        self.reopenings.remove(&(at, key));
        Some(partition)
    }

    fn open(&mut self, led: &mut impl LedPartitions<Partition = P, Records = R>, partition: P) {
        let handle = self.next_handle;
        let key = led.key(&partition);
        let Some(opened) = led.open(&partition, handle) else {
            self.failures.remove(&key);
            return;
        };
        // Four billion openings on one connection would take years.
        self.next_handle = self.next_handle.wrapping_add(1);
        self.control.push_back(MessageToFollower::Open {
            handle,
            topic_id: key.0,
            partition: key.1,
            leader_epoch: opened.leader_epoch,
            lost_end: 0,
        });
        self.handles.insert(key, handle);
        let carried = Carried {
            partition,
            session: opened.session,
            is_queued: false,
            follows_from: None,
            leaves_at: None,
            restarted_at: None,
        };
        self.carried.insert(handle, carried);
    }

    /// Takes the partition off the connection, and says so.
    fn close(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        handle: u32,
    ) -> Option<P> {
        let carried = self.carried.remove(&handle)?;
        let key = led.key(&carried.partition);
        if self.handles.get(&key) == Some(&handle) {
            self.handles.remove(&key);
        }
        led.close(&carried.partition, carried.session);
        self.throttled.remove(handle);
        self.throttled.forget_appends(handle, Offset::MAX);
        self.control.push_back(MessageToFollower::Close { handle });
        Some(carried.partition)
    }

    /// Opens the partition again after a while, as a new conversation. What fails again and again is tried
    /// less and less often.
    fn close_and_open_again(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        handle: u32,
        pause: Duration,
        now: Duration,
    ) {
        if let Some(partition) = self.close(led, handle) {
            let key = led.key(&partition);
            let failures = self.failures.entry(key).or_default();
            let pause =
                ExponentialBackoff::new(pause, PAUSE_MAX).delay((*failures).min(DOUBLINGS_MAX));
            *failures = failures.saturating_add(1);
            let at = now + pause;
            self.take_to_reopen(key);
            self.to_reopen.insert(key, (at, partition));
            self.reopenings.insert((at, key));
        }
    }

    /// The other lane takes the partition over.
    fn hand_over(&mut self, led: &mut impl LedPartitions<Partition = P, Records = R>, handle: u32) {
        if let Some(partition) = self.close(led, handle) {
            led.hand_over(partition);
        }
    }

    /// The connection is over. Returns the partitions for the next one, and closes each as it is taken.
    pub fn end(
        self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
    ) -> impl Iterator<Item = P> {
        let carried = self.carried.into_values().map(|carried| {
            led.close(&carried.partition, carried.session);
            carried.partition
        });
        let to_reopen = self.to_reopen.into_values().map(|(_, partition)| partition);
        carried.chain(to_reopen)
    }
}

/// What the follower says.
impl<P: Clone, R> ReplicationSender<P, R> {
    /// The follower says something about a partition.
    pub fn on_message(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        message: MessageToLeader,
        now: Duration,
    ) {
        let handle = message.handle();
        // Closed meanwhile: what is still on its way is of no interest.
        let Some(carried) = self.carried.get_mut(&handle) else {
            return;
        };
        let (partition, session) = (&carried.partition, carried.session);
        match message {
            MessageToLeader::Position { position, .. } => {
                let log = led.leader_log(partition, &position).map(Box::new);
                self.control
                    .extend(log.map(|log| MessageToFollower::LeaderLog { handle, log }));
                if let Some(offset) = led.restart_offset(partition, &position, carried.restarted_at)
                {
                    carried.restarted_at = Some(offset);
                    return self.restarts.push(handle, offset);
                }
                let Ok(reconcile) = led.on_position(partition, session, &position) else {
                    return self.close_and_open_again(led, handle, AFTER_MISMATCH, now);
                };
                self.control
                    .push_back(MessageToFollower::Reconcile { handle, reconcile });
                if let ReconcileAction::Follow { offset, .. } = reconcile {
                    carried.follows_from = Some(offset);
                    // The live lane is woken by marks; the catch-up lane looks for itself.
                    if self.lane == ReplicationLane::CatchUp {
                        self.queue(handle);
                    }
                }
            }
            MessageToLeader::Ack { acked, .. } => {
                if led.on_ack(partition, session, acked).is_err() {
                    return self.close_and_open_again(led, handle, AFTER_MISMATCH, now);
                }
                let end = acked.log_end_offset;
                // More than it came with: all is well.
                if !self.failures.is_empty() && carried.follows_from < Some(end) {
                    self.failures.remove(&led.key(partition));
                }
                if carried.leaves_at.is_some_and(|leaves_at| end >= leaves_at) {
                    self.hand_over(led, handle);
                } else if self.lane == ReplicationLane::CatchUp {
                    self.on_catch_up_ack(led, handle, end);
                }
            }
            MessageToLeader::Refused { reason, .. } => {
                led.on_refused(partition, session, reason);
                let pause = match reason {
                    // The image that says so will close the partition; until then there is nothing to do.
                    FollowerRejection::StaleEpoch { .. }
                    | FollowerRejection::NotReplica
                    | FollowerRejection::HasCommittedRecords
                    | FollowerRejection::HasLongerLog
                    | FollowerRejection::Diverged => AFTER_MISMATCH,
                    FollowerRejection::Behind => AFTER_BEHIND,
                    FollowerRejection::Storage => AFTER_STORAGE,
                };
                self.close_and_open_again(led, handle, pause, now);
            }
        }
    }
}

/// What it says.
impl<P: Clone, R> ReplicationSender<P, R> {
    /// Opens partitions whose pause is over and, on the catch-up lane, begins to read for the partition whose turn it is.
    pub fn start_due_work(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) {
        let due = self.reopenings.iter().take_while(|(at, _)| *at <= now);
        // In the order of their names, as when they were first opened.
        for key in due.map(|(_, key)| *key).collect::<BTreeSet<_>>() {
            if let Some(partition) = self.take_to_reopen(key) {
                self.on_touched(led, partition);
            }
        }
        self.begin_restart(led, now);
        if self.lane == ReplicationLane::CatchUp {
            self.catch_up(led, now);
        }
    }

    /// Whether [`pack`](Self::pack) has made room for a read, which [`start_due_work`](Self::start_due_work) starts. No event
    /// announces that, because the follower does not answer every frame.
    #[must_use]
    pub fn has_waiting_read(&self) -> bool {
        // A copy waits for the answer to a full frame, so that it does not fill the connection ahead of in-sync replicas.
        // With a full window, only they and throttled partitions are read.
        let copy_bytes = self.limits.frame_bytes as u64..self.limits.window_bytes;
        let is_unblocked = self.is_read_blocked && self.control.is_empty();
        (is_unblocked && !copy_bytes.contains(&self.unthrottled_bytes()))
            || self.restarts.has_waiting_read()
    }

    /// Whether there is something to send now.
    #[must_use]
    pub fn has_frame(&self, now: Duration) -> bool {
        let sends_data = self.lane.is_live() && self.has_window();
        !self.control.is_empty()
            || self.restarts.has_piece()
            || (sends_data && !self.data.is_empty())
            || self.idle_due.is_some_and(|due| due <= now)
    }

    /// The next frame, of what is ready now. May be empty.
    pub fn pack(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) -> Vec<MessageToFollower<R>> {
        let control = self.control.len().min(FRAME_ITEMS);
        let mut frame: Vec<_> = self.control.drain(..control).collect();
        if !self.control.is_empty() {
            // Records must not overtake what announces them.
            return frame;
        }
        frame.extend(self.next_snapshot_piece());
        if self.lane.is_live() {
            self.pack_records(led, &mut frame, now);
        }
        let has_records = !frame.is_empty();
        if has_records || self.idle_due.is_some_and(|due| due <= now) {
            self.pack_offsets(led, &mut frame);
        }
        if has_records {
            self.expect_offsets(now);
        }
        frame
    }

    fn pack_records(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        frame: &mut Vec<MessageToFollower<R>>,
        now: Duration,
    ) {
        let mut bytes = 0;
        while bytes < self.limits.frame_bytes
            && frame.len() < FRAME_ITEMS
            && self.has_window()
            && !led.is_turn_over()
        {
            let Some(handle) = self.data.pop_front() else {
                return;
            };
            let Some(carried) = self.carried.get_mut(&handle) else {
                continue;
            };
            carried.is_queued = false;
            if led.throttled_rate(&carried.partition).is_some() {
                self.hand_over(led, handle);
                continue;
            }
            let bytes_max = self.limits.frame_bytes - bytes;
            match led.take(&carried.partition, carried.session, bytes_max) {
                OutboundData::Records(records) => {
                    bytes += records.bytes;
                    if records.has_more {
                        self.queue(handle);
                    }
                    let item = self.append(handle, records);
                    frame.push(item);
                }
                OutboundData::Offsets(offsets) => {
                    frame.push(MessageToFollower::Offsets { handle, offsets });
                }
                OutboundData::TooOld => self.hand_over(led, handle),
                OutboundData::Unreadable(pause) => {
                    self.close_and_open_again(led, handle, pause.duration(), now);
                }
                OutboundData::Nothing | OutboundData::Reading => {}
                OutboundData::Gone => drop(self.close(led, handle)),
            }
        }
    }

    /// Offsets that moved and that nothing else carried.
    fn pack_offsets(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        frame: &mut Vec<MessageToFollower<R>>,
    ) {
        let count = self.idle.len().min(FRAME_ITEMS);
        for handle in self.idle.drain(..count) {
            let Some(carried) = self.carried.get(&handle) else {
                continue;
            };
            if let Some(offsets) = led.take_offsets(&carried.partition, carried.session) {
                frame.push(MessageToFollower::Offsets { handle, offsets });
            }
        }
        // Partitions that did not fit are due at once.
        self.idle_due = self.idle_due.filter(|_| !self.idle.is_empty());
    }

    /// What was being read is there.
    pub fn on_read(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        taken: OutboundData<R>,
        now: Duration,
    ) {
        if let Some(handle) = self.reading.take() {
            self.on_taken(led, handle, taken, now);
        }
    }

    /// Something for a replica that is behind.
    fn on_taken(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        handle: u32,
        taken: OutboundData<R>,
        now: Duration,
    ) {
        match taken {
            OutboundData::Records(records) => {
                let (end, has_more) = (records.end_offset, records.has_more);
                // The partition may have been closed during the read.
                if self.carried.contains_key(&handle) {
                    let (bytes, rate) = (records.bytes as u64, self.rate_of(led, handle));
                    self.throttled.on_sent(handle, end, bytes, rate);
                }
                let item = self.append(handle, records);
                self.control.push_back(item);
                if has_more {
                    self.queue(handle);
                } else if let Some(carried) = self.carried.get_mut(&handle) {
                    // That is near the log's end: once the follower has it, the live lane goes on.
                    carried.leaves_at = Some(end);
                }
            }
            OutboundData::Reading => self.reading = Some(handle),
            OutboundData::Unreadable(pause) => {
                self.close_and_open_again(led, handle, pause.duration(), now);
            }
            // The follower has everything: the live lane goes on.
            OutboundData::Offsets(_) | OutboundData::Nothing | OutboundData::TooOld => {
                self.hand_over(led, handle);
            }
            OutboundData::Gone => drop(self.close(led, handle)),
        }
    }

    fn append(&mut self, handle: u32, records: OutboundRecords<R>) -> MessageToFollower<R> {
        self.sent_bytes += records.bytes as u64;
        MessageToFollower::Append {
            handle,
            base_offset: records.base_offset,
            offsets: records.offsets,
            batches: records.batches,
        }
    }
}

/// What became due since it was looked at is looked at once more now. Offsets that are due wait for room
/// on the connection, not for time.
fn next_look(
    looks: impl Iterator<Item = Duration>,
    idle_due: Option<Duration>,
    now: Duration,
) -> Option<Duration> {
    looks.chain(idle_due.filter(|due| *due > now)).min()
}

#[cfg(test)]
mod tests;
