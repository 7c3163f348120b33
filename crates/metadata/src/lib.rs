//! Cluster metadata: versioned records, the immutable image they add up to, and what changed.
//!
//! ```text
//! MetadataRecord … ─▶ replay(image, offset, records) ─▶ (image', MetadataDelta)
//!                            │                             │
//!                            │ derive: new leaders, ISRs   └─▶ brokers act on what the delta names
//!                            ▼
//!                     snapshot(image) ─▶ records that replay into an equal image
//! ```
//!
//! The crate has no access to time, randomness, files, Raft or Kafka's wire format. Every function
//! is pure, so all nodes that replay the same records hold the same image, which [`content_hash`]
//! verifies.
//!
//! Invariants of every image that [`replay()`] returns:
//! - names and ids of topics are unique, partition indexes are 0..n without a gap;
//! - of each partition: leader ∈ ISR ⊆ assigned replicas, ELR ⊆ assigned replicas, ISR ∩ ELR = ∅;
//! - broker epochs, leader epochs, partition epochs, the controller epoch and the next producer id
//!   never go backwards.

pub mod backup;
mod broker;
mod bucket_ownership;
mod config;
mod delta;
mod demotion;
pub mod derive;
pub mod feature;
mod hash;
mod image;
mod index;
mod logouts;
mod manifest_counts;
mod partitions;
mod record;
pub mod recovery;
mod remote;
pub mod replay;
mod replication_factor;
mod restore;
mod snapshot;
mod tiered;
mod topic;

#[cfg(test)]
mod properties;
#[cfg(test)]
mod testing;

pub use broker::{BrokerRegistration, RegisteredListener, SecurityProtocol, SupportedLevels};
pub use bucket_ownership::{BrokerBucket, BucketClaim, BucketOwnership, OwnerMarker};
pub use config::{ConfigResource, ConfigResourceType, ResourceConfigs};
pub use delta::{ChangeKind, MetadataDelta, TopicDelta};
pub use demotion::DemotionCause;
pub use hash::content_hash;
pub use image::{
    ActiveController, BROKER_DRAIN, BROKER_LEAVING, BROKER_MAINTENANCE, MetadataImage,
    MetadataOffset, TopicNames,
};
pub use logouts::ConsoleLogouts;
pub use manifest_counts::ManifestCounts;
pub use record::v1;
pub use record::{Kind, MetadataRecord};
pub use replay::{ReplayError, ReplayErrorKind, replay, replay_more};
pub use replication_factor::AUTOMATIC_REPLICATION_FACTOR_MAX;
pub use restore::{CounterExhaustedError, RESTORE_SUSPENDS_CLEANUP, relocated, restored};
pub use snapshot::{snapshot, snapshot_records};
pub use tiered::{
    DeletedRemoteTopic, PurgeStage, RemoteGeneration, RemoteObjectId, RestoredEnd, TieredState,
    TieringMode,
};
pub use topic::{InvalidPartition, PartitionRegistration, TopicImage};
