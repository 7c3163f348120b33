//! Consumers that share topics as a group (consumer group).
//!
//! ```text
//! application ─ poll, commit, close ─▶ GroupConsumer ─ assign, positions ─▶ Consumer ─▶ fetches
//!                                        │  ▲
//!                                orders  ▼  │ view: partitions to read, identity for commits
//!                                      Driver (a task) ─▶ Member (pure) ─▶ joins, syncs, heartbeats
//! ```
//!
//! The driver talks to the coordinator while the application processes records, but the set of partitions that the
//! application reads changes only inside `poll`. A partition that moves to another member is first no longer
//! returned, then its offset is committed, and only then does the other member get it. All records that a `poll` has
//! returned count as processed when the next one begins.

mod assignor;
pub(crate) mod commit;
mod commit_schedule;
mod config;
mod consumer;
mod driver;
mod exchange;
mod initializing_partitions;
mod last_commits;
mod lookup;
#[doc(hidden)]
pub mod member;
pub(crate) mod protocol;
mod reassign;
mod selection;
mod start;
mod transactions;

pub use assignor::Assignor;
pub use config::{GroupConfig, GroupProtocol};
pub(crate) use consumer::random_member_id;
pub use consumer::{Change, GroupConsumer};
pub use selection::Selection;
