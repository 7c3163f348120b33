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
mod directory_queue;
mod giving_up;
mod isr;
mod isr_queue;
mod lazy_timer;
mod peers;
mod receiver;
pub(crate) mod recovery;
mod replication;
mod sender;
mod tell_logs;
mod throttle;

pub(crate) use directories::assign_directories;
#[cfg(test)]
pub(crate) use giving_up::give_up;
pub(crate) use isr::keep_isrs;
#[cfg(test)]
pub(crate) use isr::unfit_heirs;
pub(crate) use peers::ChangedPartitions;
pub(crate) use receiver::receive;
pub(crate) use replication::Replication;
pub(crate) use sender::send_to_followers;
pub(crate) use tell_logs::tell_logs;
