//! The Raft quorum that holds the metadata log: all of openraft, and sled for the stores of version 0.1.0.
//!
//! ```text
//!            QuorumNode ───── propose ─▶ openraft ─▶ RaftLogStore ─▶ DurableStore (disk)
//!                 │                          │
//!   peers ─▶ QuorumService ──────────────────┤ commit
//!   peers ◀─ QuorumNetwork ◀─────────────────┘
//!                                            ▼
//!   readers ◀── PublishedMetadata ◀── MetadataStateMachine ── snapshots ─▶ DurableStore
//! ```
//!
//! An entry holds the records of one or more decisions; its index is their metadata offset. Nothing
//! outside of this module names openraft or sled.
//!
//! Invariants, with their names in `docs/promises.md`:
//! - a vote and an entry are durable before another node hears of them (M5);
//! - a store that is missing, damaged or shorter than it was is never voted with (M4);
//! - an entry that stands in another place than it was decided for has no effect on any node (M2).

mod addresses;
pub(crate) mod adoption;
mod change;
#[cfg(test)]
mod change_tests;
mod config;
mod consistency;
#[cfg(test)]
mod consistency_tests;
mod contact;
mod copies;
mod creation_status;
#[cfg(test)]
mod cut_tests;
mod discovery;
mod durable;
mod election;
mod errors;
mod follow;
mod followers;
mod introduce;
mod lead;
mod leadership;
#[cfg(test)]
mod link;
mod local;
mod log_store;
mod member_features;
mod memory_log;
mod network;
mod node;
#[cfg(test)]
mod node_tests;
mod peers;
mod published_metadata;
mod raft_types;
mod readiness;
mod receive;
mod records;
mod replacement;
mod restore;
mod runtime;
mod service;
#[cfg(test)]
mod service_tests;
mod snapshots;
mod start;
mod state_machine;
#[cfg(test)]
mod suite_tests;
mod tasks;
#[cfg(test)]
pub(crate) mod testing;
mod view;
mod wire;

pub(crate) use change::MembershipChangeError;
pub use config::MissingStore;
pub(crate) use config::{
    AutoJoinPolicy, BEAT_INTERVAL, ClusterCreationPolicy, QuorumConfig, QuorumTiming,
    SnapshotPolicy, VoterConfig,
};
#[cfg(test)]
pub(crate) use durable::MemoryStore;
pub(crate) use durable::{FileStore, OpenStoreError, VoterIdentity};
pub(crate) use errors::{QuorumError, QuorumStopReason};
pub use introduce::ForeignController;
pub(crate) use leadership::LeadershipWatch;
pub(crate) use node::{MemberState, ProposeError, QuorumNode};
pub(crate) use published_metadata::{PublishedMetadata, TailPiece};
pub(crate) use raft_types::VoterNode;
pub(crate) use replacement::{ReplacementConfig, ReplacementMarker};
pub(crate) use restore::{recreate_quorum, stored_image};
pub(crate) use view::QuorumNodeView;
