//! The follower's replication quota on one stream. Throttled appends wait in memory, so that the stream is always read
//! and other partitions overtake them. They count as consumed only once they are written, which stops the leader.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::{FollowedPartitions, ReplicationReceiver};
use crate::MessageToFollower;

/// Above this, appends are written despite the quota. A leader's window is far smaller.
const DEFERRED_BYTES_MAX: usize = 128 << 20;

/// The appends of a catch-up stream that wait for the follower's quota. Times are monotonic.
///
/// Other messages may overtake them: a follower adopts the leader's offsets only up to its own log end offset, and
/// ignores the appends of a closed partition.
#[derive(Debug, Default)]
pub struct DeferredAppends<R> {
    /// In the order of their arrival.
    appends: VecDeque<MessageToFollower<R>>,
    bytes: usize,
    deadline: Option<Duration>,
}

impl<R> DeferredAppends<R> {
    /// When [`release`](Self::release) has to be called at the latest; `None` if nothing waits.
    #[must_use]
    pub const fn deadline(&self) -> Option<Duration> {
        self.deadline
    }

    /// Passes an append to the receiver, now or as soon as the quota allows. Returns any other message.
    pub fn intercept<P: Clone>(
        &mut self,
        receiver: &mut ReplicationReceiver<P>,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        message: MessageToFollower<R>,
        now: Duration,
    ) -> Option<MessageToFollower<R>> {
        let MessageToFollower::Append { batches, .. } = &message else {
            return Some(message);
        };
        self.bytes += followed.size(batches);
        self.appends.push_back(message);
        // A response wakes the leader for its next read, so a deferred append gets an empty one.
        receiver.is_reported = false;
        self.release(receiver, followed, now);
        None
    }

    /// Passes the appends that the quota allows to the receiver, in order within each partition.
    pub fn release<P: Clone>(
        &mut self,
        receiver: &mut ReplicationReceiver<P>,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) {
        self.deadline = None;
        let mut paused = BTreeSet::new();
        for append in std::mem::take(&mut self.appends) {
            if paused.contains(&append.handle()) {
                self.appends.push_back(append);
            } else if let Some(pause) = self.try_admit(receiver, followed, &append) {
                self.deadline = self.deadline.into_iter().chain([now + pause]).min();
                paused.insert(append.handle());
                self.appends.push_back(append);
            } else {
                receiver.on_message(followed, append, || now);
            }
        }
    }

    /// Returns how long the append has to wait, or `None` after accounting for its release.
    fn try_admit<P: Clone>(
        &mut self,
        receiver: &ReplicationReceiver<P>,
        followed: &mut impl FollowedPartitions<Partition = P, Records = R>,
        append: &MessageToFollower<R>,
    ) -> Option<Duration> {
        let MessageToFollower::Append {
            handle,
            base_offset,
            offsets,
            batches,
        } = append
        else {
            return None;
        };
        let bytes = followed.size(batches);
        // The leader may count a replica at the high watermark as in sync before the follower's metadata say so.
        if *base_offset < offsets.high_watermark
            && self.bytes <= DEFERRED_BYTES_MAX
            && let Some(partition) = receiver.partition(*handle)
            && let Err(pause) = followed.try_charge_quota(partition, bytes)
        {
            return Some(pause);
        }
        self.bytes -= bytes;
        None
    }
}
