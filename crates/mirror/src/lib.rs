//! Copies topics, their configs, ACLs and group offsets from one cluster to another. It is a Kafka
//! client of both, so either may be Apache Kafka, and it keeps its state in the topics of
//! MirrorMaker 2.
//!
//! ```text
//! settings ─▶ flow ─┬─ topics       selects topics and creates them in the target
//!                   ├─ copy         copies batches, each record once
//!                   ├─ journal      stores progress in mm2-offsets and mm2-offset-syncs
//!                   ├─ schema_sync  copies the schemas that the target's registry lacks
//!                   ├─ acl_sync     copies ACLs, and deletes those that the source has revoked
//!                   └─ groups       translates group offsets and writes checkpoints, with the group configs
//! status, verify, failover          read the same topics, whether or not a flow runs
//! same_offsets                      promotes, reverses and resyncs the read-only copies of `preserve.offsets`
//! inbound                           finds the flows into a cluster, without their file or their source
//! migrate                           runs one flow that keeps all names, then cuts over
//! hand_over                         the steps that a planned promotion and a cut-over share
//! ```
//!
//! Upstream offsets are those of the source, downstream offsets those of the target.

mod acl_sync;
mod acls;
mod anchors;
mod compare;
mod continuity;
mod copy;
pub mod dead_letters;
mod error;
mod failback;
pub mod failover;
mod failover_watch;
pub mod flow;
mod flow_state;
mod foreign_records;
mod formats;
mod group_configs;
mod groups;
mod hand_over;
pub mod hidden_resources;
pub mod inbound;
mod journal;
mod key_comparison;
mod left_behind;
mod logs;
pub mod migrate;
mod mirror_topic;
mod offset_ledger;
mod offset_translator;
mod pair;
mod promotion_record;
mod range_reader;
mod record_multiset;
mod records;
pub mod same_offsets;
mod schema_hold;
mod schema_sync;
pub mod settings;
mod skipped_records;
mod state_topic;
pub mod status;
#[cfg(test)]
mod testing;
mod tombstone_window;
pub mod topics;
mod translate;
pub mod verify;

pub use error::{Error, Result};
pub use flow_state::{FlowNotice, FlowNoticeListener};
pub use pair::{AliasedCluster, ClusterPair};
pub use schema_sync::SchemaComparison;
