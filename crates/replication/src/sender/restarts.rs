//! Restarts followers of tiered partitions with the leader's producer snapshot.
//!
//! ```text
//!  Position ─► queued ─► snapshot is read ─► one piece in each frame ─► Position
//! ```
//!
//! A connection has one snapshot in memory at a time, and other partitions' records travel between its pieces.

use std::collections::VecDeque;
use std::time::Duration;

use types::Offset;

use super::ReplicationSender;
use crate::{LedPartitions, MessageToFollower, ReadBackoff};

/// The restarts of one connection.
#[derive(Debug)]
pub(super) struct FollowerRestarts {
    /// Handles with their new start offsets. `stage` belongs to the first one.
    queue: VecDeque<(u32, Offset)>,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    Waiting,
    Reading,
    Sending {
        snapshot: Vec<u8>,
        sent_bytes: usize,
    },
}

impl FollowerRestarts {
    pub(super) const fn new() -> Self {
        Self {
            queue: VecDeque::new(),
            stage: Stage::Waiting,
        }
    }

    pub(super) fn push(&mut self, handle: u32, offset: Offset) {
        self.queue.push_back((handle, offset));
    }

    pub(super) const fn has_piece(&self) -> bool {
        matches!(self.stage, Stage::Sending { .. })
    }

    /// Whether a producer snapshot is to be read next.
    pub(super) fn has_waiting_read(&self) -> bool {
        matches!(self.stage, Stage::Waiting) && !self.queue.is_empty()
    }

    fn finish(&mut self) -> Option<u32> {
        self.stage = Stage::Waiting;
        self.queue.pop_front().map(|(handle, _)| handle)
    }
}

impl<P: Clone, R> ReplicationSender<P, R> {
    /// The result of [`LedPartitions::read_producers`].
    pub fn on_producers(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        read: Result<Vec<u8>, ReadBackoff>,
        now: Duration,
    ) {
        match read {
            Ok(snapshot) => {
                self.restarts.stage = Stage::Sending {
                    snapshot,
                    sent_bytes: 0,
                }
            }
            Err(pause) => {
                if let Some(handle) = self.restarts.finish() {
                    self.close_and_open_again(led, handle, pause.duration(), now);
                }
            }
        }
    }

    pub(super) fn begin_restart(
        &mut self,
        led: &mut impl LedPartitions<Partition = P, Records = R>,
        now: Duration,
    ) {
        while let (Stage::Waiting, Some(&(handle, offset))) =
            (&self.restarts.stage, self.restarts.queue.front())
        {
            let Some(carried) = self.carried.get(&handle) else {
                self.restarts.finish();
                continue;
            };
            match led.read_producers(&carried.partition, carried.session, offset) {
                Ok(()) => self.restarts.stage = Stage::Reading,
                Err(pause) => self.on_producers(led, Err(pause), now),
            }
        }
    }

    pub(super) fn next_snapshot_piece(&mut self) -> Option<MessageToFollower<R>> {
        let Stage::Sending {
            snapshot,
            sent_bytes,
        } = &mut self.restarts.stage
        else {
            return None;
        };
        let first = self.restarts.queue.front();
        let Some(&(handle, offset)) = first.filter(|(handle, _)| self.carried.contains_key(handle))
        else {
            self.restarts.finish();
            return None;
        };
        let rest = &snapshot[*sent_bytes..];
        let piece = rest[..rest.len().min(self.limits.frame_bytes)].to_vec();
        let is_last = piece.len() == rest.len();
        *sent_bytes += piece.len();
        if is_last {
            self.restarts.finish();
        }
        Some(MessageToFollower::StartWithProducers {
            handle,
            offset,
            piece,
            is_last,
        })
    }
}
