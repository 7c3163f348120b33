//! Copies topics, their settings, rules of access and the offsets of groups from one cluster to another. It is a Kafka
//! client of both, so either may be Apache Kafka, and it keeps its state in the topics of MirrorMaker 2.
//!
//! ```text
//! settings ─▶ flow ─┬─ topics    what is copied; makes it in the target
//!                   ├─ copy      batches, as they are, each record once
//!                   ├─ journal   how far, in mm2-offsets and mm2-offset-syncs
//!                   ├─ schema_sync  the schemas that the target's registry lacks
//!                   └─ groups    offsets, translated: checkpoints
//! status, verify, failover       read the same topics, beside a flow or without one
//! migrate                        one flow that keeps all names, and its end
//! ```
//!
//! Upstream offsets are those of the source, downstream offsets those of the target.

mod acls;
mod anchors;
mod cluster_client;
mod compare;
mod copy;
mod error;
pub mod failover;
pub mod flow;
mod flow_state;
mod formats;
mod groups;
mod journal;
mod logs;
pub mod migrate;
mod pair;
mod range_reader;
mod records;
mod schema_sync;
pub mod settings;
#[cfg(test)]
mod simulation;
pub mod status;
#[cfg(test)]
mod testing;
pub mod topics;
mod translate;
pub mod verify;

pub use error::{Error, Result};
pub use flow_state::{FlowNotice, FlowNoticeListener};
pub use pair::{AliasedCluster, ClusterPair};
pub use schema_sync::SchemaComparison;
