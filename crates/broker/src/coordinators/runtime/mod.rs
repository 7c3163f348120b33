//! Hosts the shards of a coordinator: one for each partition of its topic that this broker leads. Groups and
//! transactions are hosted alike.
//!
//! ```text
//!  elected ─► Hosted (loading, 14) ─► log replayed, high watermark there ─► serving
//!                 `── resigned ──────────────────────────────┴──► dropped: who waits gets 16
//!
//!  request ─► lock ─► shard decides ─► one batch appended, inline ─► unlock
//!  high watermark, deadlines, news of topics ─► lock ─► the same
//! ```
//!
//! All of that is decided by the pure crate `coordinator`. Here is what it asks of the broker: the log, the locks and the
//! threads. A request is decided on the task of its connection. One task meets the deadlines of all shards.
//!
//! # Locks
//!
//! The map of shards is locked for a lookup only. A shard's lock comes before its partition's and before the lease's, which
//! are never held together, and no thread has the locks of two shards. The thread that moves a high watermark, most often
//! that of a follower's connection, never waits for a shard: if another thread has its lock, that one hears of the high
//! watermark before it goes.

mod alarm;
mod hosted;
mod load;
mod load_error;
mod load_queue;
mod shards;
mod task;
mod write;

pub(crate) use hosted::{Coordinator, Hosted};
pub(crate) use load_error::LoadError;
pub(crate) use shards::{Shards, Surroundings};
pub(crate) use write::{WriteFailure, batch_of};
