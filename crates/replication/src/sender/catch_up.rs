//! Chooses the partition that the catch-up lane reads next, so that throttled replicas never hold up the others.
//!
//! Throttled partitions wait in a queue for their rate, and each rate has a window of its own. Their appends may wait
//! [at the follower](crate::DeferredAppends), so they do not count against the connection's window.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use types::Offset;

use super::ReplicationSender;
use crate::LedPartitions;

/// How often the rates of waiting partitions are looked up again.
const REVIEW_INTERVAL: Duration = Duration::from_secs(1);
/// Appends in flight for each rate. The follower checks all of them whenever its quota allows one.
const THROTTLED_APPENDS_MAX: usize = 16;
/// While both kinds are ready, unthrottled partitions get this many reads for each throttled one.
const UNTHROTTLED_TURNS: u32 = 8;

/// The throttled partitions of a connection. Empty on the live lane.
#[derive(Debug)]
pub(super) struct ThrottleQueues {
    /// By rate, the partitions with records to send, in round-robin order.
    waiting: BTreeMap<u64, VecDeque<u32>>,
    /// By handle and end offset. Includes unthrottled appends, because a throttle may be set while they are in flight.
    unacknowledged: BTreeMap<(u32, Offset), SentAppend>,
    /// Reads since the last throttled one.
    unthrottled_turns: u32,
    review_at: Duration,
    pub(super) deadline: Option<Duration>,
}

#[derive(Debug)]
struct SentAppend {
    bytes: u64,
    rate: Option<u64>,
}

impl ThrottleQueues {
    pub(super) const fn new() -> Self {
        Self {
            waiting: BTreeMap::new(),
            unacknowledged: BTreeMap::new(),
            unthrottled_turns: 0,
            review_at: Duration::ZERO,
            deadline: None,
        }
    }

    pub(super) fn on_sent(&mut self, handle: u32, end: Offset, bytes: u64, rate: Option<u64>) {
        self.unacknowledged
            .insert((handle, end), SentAppend { bytes, rate });
    }

    /// Forgets the partition's appends up to `end`.
    pub(super) fn forget_appends(&mut self, handle: u32, end: Offset) {
        let range = (handle, Offset::MIN)..=(handle, end);
        while let Some((&key, _)) = self.unacknowledged.range(range.clone()).next() {
            self.unacknowledged.remove(&key);
        }
    }

    /// Takes the partition out of its queue, and returns whether it was in one.
    pub(super) fn remove(&mut self, handle: u32) -> bool {
        self.waiting.values_mut().any(|queue| {
            let index = queue.iter().position(|waiting| *waiting == handle);
            index.and_then(|index| queue.remove(index)).is_some()
        })
    }

    fn push(&mut self, handle: u32, rate: u64) {
        self.waiting.entry(rate).or_default().push_back(handle);
        let range = (handle, Offset::MIN)..=(handle, Offset::MAX);
        for (_, append) in self.unacknowledged.range_mut(range) {
            append.rate = Some(rate);
        }
    }

    /// The count and the bytes of the throttled appends in flight whose rate matches.
    fn in_flight(&self, matches: impl Fn(u64) -> bool) -> (usize, u64) {
        self.unacknowledged
            .values()
            .filter(|append| append.rate.is_some_and(&matches))
            .fold((0, 0), |(count, bytes), append| {
                (count + 1, bytes + append.bytes)
            })
    }

    fn wake_by(&mut self, at: Duration) {
        self.deadline = self.deadline.into_iter().chain([at]).min();
    }
}

impl<P: Clone, R> ReplicationSender<P, R> {
    /// Sends for the partition whose turn it is, if none is being read for.
    pub(super) fn catch_up(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) {
        self.throttled.deadline = None;
        if self.throttled.review_at <= now {
            self.throttled.review_at = now + REVIEW_INTERVAL;
            self.review_rates(led);
        }
        while self.reading.is_none()
            && self.control.is_empty()
            && let Some((handle, bytes_max)) = self.next_read(led, now)
            && let Some(carried) = self.carried.get_mut(&handle)
        {
            carried.is_queued = false;
            let taken = led.take(&carried.partition, carried.session, bytes_max);
            self.on_taken(led, handle, taken, now);
        }
        self.is_read_blocked = self.reading.is_none() && !self.control.is_empty();
        if !self.throttled.waiting.is_empty() || !self.has_window() {
            self.throttled.wake_by(self.throttled.review_at);
        }
    }

    /// A replica that has reached the high watermark may join the ISR at once, so it cannot wait for the next review.
    pub(super) fn on_catch_up_ack(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        handle: u32,
        end: Offset,
    ) {
        self.throttled.forget_appends(handle, end);
        if self.rate_of(led, handle).is_none() && self.throttled.remove(handle) {
            self.data.push_back(handle);
        }
    }

    pub(super) fn rate_of(
        &self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        handle: u32,
    ) -> Option<u64> {
        led.throttled_rate(&self.carried.get(&handle)?.partition)
    }

    fn review_rates(&mut self, led: &mut impl LedPartitions<Partition = P, Records = R>) {
        let waiting = std::mem::take(&mut self.throttled.waiting);
        for handle in waiting.into_values().flatten().rev() {
            self.data.push_front(handle);
        }
        for ((handle, _), append) in &mut self.throttled.unacknowledged {
            let carried = self.carried.get(handle);
            let rate = carried.and_then(|carried| led.throttled_rate(&carried.partition));
            // The follower may not know yet that a throttle was removed.
            append.rate = rate.or(append.rate);
        }
    }

    /// The partition to read for, and how many bytes.
    fn next_read(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) -> Option<(u32, usize)> {
        let is_ready = self.skip_to_unthrottled(led)
            && (self.unthrottled_bytes() < self.limits.window_bytes || self.skip_to_in_sync(led));
        if !is_ready || self.throttled.unthrottled_turns >= UNTHROTTLED_TURNS {
            self.throttled.unthrottled_turns = 0;
            let read = self.next_throttled_read(led, now);
            if read.is_some() || !is_ready {
                return read;
            }
        }
        self.throttled.unthrottled_turns += 1;
        Some((self.data.pop_front()?, self.limits.frame_bytes))
    }

    /// Moves throttled partitions from the front of `data` to their queues. Returns whether another one follows.
    fn skip_to_unthrottled(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
    ) -> bool {
        while let Some(&handle) = self.data.front() {
            if let Some(rate) = self.rate_of(led, handle) {
                self.throttled.push(handle, rate);
            } else if self.carried.contains_key(&handle) {
                return true;
            }
            self.data.pop_front();
        }
        false
    }

    /// Moves an in-sync replica to the front of `data`, if there is one. The follower never defers its appends, but may
    /// fill the window with those of a copy that waits for its disk.
    fn skip_to_in_sync(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
    ) -> bool {
        let index = self.data.iter().position(|handle| {
            (self.carried.get(handle)).is_some_and(|carried| led.is_in_sync(&carried.partition))
        });
        index.inspect(|index| self.data.swap(0, *index)).is_some()
    }

    /// The bytes in flight that count against the connection's window.
    pub(super) fn unthrottled_bytes(&self) -> u64 {
        let (_, throttled_bytes) = self.throttled.in_flight(|_| true);
        self.unconsumed_bytes().saturating_sub(throttled_bytes)
    }

    /// Lower rates go first, because they leave turns for the higher ones.
    fn next_throttled_read(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) -> Option<(u32, usize)> {
        let queues = self.throttled.waiting.iter();
        let heads: Vec<_> = queues
            .filter_map(|(rate, queue)| Some((*rate, *queue.front()?)))
            .collect();
        for (rate, handle) in heads {
            // A quota is charged after sending, so one second's worth of it is sent at a time, or one batch.
            let window_bytes = rate.min(self.limits.window_bytes / 4).max(1);
            let (count, bytes) = self.throttled.in_flight(|other| other == rate);
            if count >= THROTTLED_APPENDS_MAX || bytes >= window_bytes {
                continue;
            }
            if let Some(pause) = led.held_back(&self.carried.get(&handle)?.partition) {
                self.throttled.wake_by(now + pause);
                continue;
            }
            self.throttled.remove(handle);
            let bytes_max = usize::try_from(window_bytes).unwrap_or(usize::MAX);
            return Some((handle, bytes_max.min(self.limits.frame_bytes)));
        }
        None
    }
}

#[cfg(test)]
mod tests;
