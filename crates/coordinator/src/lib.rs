//! The group coordinator and the transaction coordinator as pure state machines, and the [`runtime`] that they share.
//!
//! A [`GroupShard`] holds all groups whose ids hash to one partition of `__consumer_offsets`. It turns requests, timers
//! and metadata changes into records and responses. A record changes the state only when it is replayed, by the same
//! function after an append and after a failover. Transactions are in [`transaction`].
//!
//! ```text
//!                    records  ──▶ the partition's log ──▶ replay
//!  request ─▶ decide                                        │
//!                    response ──▶ deferred until the high watermark covers the group's records ──▶
//! ```
//!
//! Refuses to know: sockets, storage, threads, clocks, randomness.
//!
//! # Invariants
//!
//! - What a group promised (offsets, epochs, assignments) is what its records say; waiting requests, timers
//!   and ids handed out live in memory only, and their loss costs a rejoin at most.
//! - A response is sent only when everything that it reports is committed. This includes reads.
//! - Nothing is answered from a log that was not read up to its committed end.
//! - In one generation or epoch a partition belongs to at most one member, except in share groups.
//! - An id has one type of group at a time.

mod assignor;
mod by_topic;
mod classic;
mod consumer;
mod env;
mod group;
pub mod handover;
mod offsets;
mod partitioner;
mod record;
mod records;
mod request;
pub mod runtime;
mod settings;
mod shard;
mod share;
pub mod share_state;
mod streams;
mod summary;
#[cfg(test)]
mod testing;
mod timers;
pub mod transaction;

pub use by_topic::by_topic;
pub use env::{
    CommitterIdentity, CoordinatorResult, DescribableTopics, GroupCall, GroupCaller,
    GroupEnvironment, GroupShardAction, IdleGroupEviction, ShareStateOperation,
    ShareStateOperationKind,
};
pub use group::{CoordinatedGroup, GroupEmptiness};
pub use offsets::{GroupOffsetPosition, LogStartOffsets, OffsetMetadataManager};
pub use partitioner::{GroupPartitioner, OFFSETS_TOPIC};
pub use record::{
    ConsumerGroupPart, GroupId, GroupRecord, ReplayMode, ShareGroupPart, StreamsGroupPart,
};
pub use records::CoordinatorRecordError;
pub use request::{GroupRequest, GroupResponse, StreamsHeartbeatResult};
pub use settings::{
    GroupConfigBounds, GroupCoordinatorConfig, MigrationPolicy, ShareGroupConfig,
    StreamsGroupConfig,
};
pub use shard::GroupShard;
pub use summary::GroupSummary;
pub use timers::{GroupTimerKey, GroupTimerKind, GroupTimers};
