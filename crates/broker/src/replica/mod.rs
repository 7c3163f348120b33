//! Replication between brokers: connections to followers, connections from leaders, and who is in sync.
//!
//! ```text
//!  append ─► partition marks its streams ─► Connection's ready list ─► sender task ─► frame ─► follower
//!                                                                                                │
//!  HW, waiters, ISR candidates ◄─ partition.on_ack ◄─ sender task ◄─ acks ◄────── receiver task ┘
//! ```
//!
//! There is one sender task per follower broker and lane, one receiver task per accepted stream, and
//! one task for all ISRs. None per partition, and no timer per partition. What holds is decided by the
//! `replication` crate, under the partition's lock; this module moves bytes and marks.

mod conversation;
mod directories;
mod giving_up;
mod isr;
mod lazy_timer;
mod peers;
mod receiver;
pub(crate) mod recovery;
mod sender;
mod tell_logs;
mod throttle;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use replication::SessionId;

use self::directories::DirectoryQueue;
use self::isr::IsrQueue;
use self::peers::Peers;
use self::throttle::Throttle;
use crate::partition::TailBudget;

pub(crate) use directories::assign_directories;
#[cfg(test)]
pub(crate) use giving_up::give_up;
pub(crate) use isr::keep_isrs;
#[cfg(test)]
pub(crate) use isr::unfit_heirs;
pub(crate) use peers::ChangedPartitions;
pub(crate) use receiver::receive;
pub(crate) use sender::send_to_followers;
pub(crate) use tell_logs::tell_logs;

/// Bytes of recent appends that all partitions keep for their followers.
const TAIL_BYTES_MAX: usize = 64 << 20;

/// The state that the replication tasks of a broker share.
#[derive(Debug)]
pub(crate) struct Replication {
    pub(crate) peers: Peers,
    pub(crate) isr: IsrQueue,
    pub(crate) directories: DirectoryQueue,
    pub(crate) tail_budget: Arc<TailBudget>,
    leader_throttle: Throttle,
    follower_throttle: Throttle,
    next_session: AtomicU64,
}

impl Replication {
    pub(crate) fn new() -> Self {
        Self {
            peers: Peers::default(),
            isr: IsrQueue::default(),
            directories: DirectoryQueue::default(),
            tail_budget: TailBudget::new(TAIL_BYTES_MAX),
            leader_throttle: Throttle::of_leader(),
            follower_throttle: Throttle::of_follower(),
            next_session: AtomicU64::new(1),
        }
    }

    /// Names one opening of a partition on a stream. Never the same twice.
    pub(crate) fn session_id(&self) -> SessionId {
        SessionId(self.next_session.fetch_add(1, Ordering::Relaxed))
    }
}
