//! The types that all other crates share: ids, epochs, offsets, error codes, addresses, the clock and backoff.
//!
//! Every other crate may depend on it, and it depends on no other crate of the workspace.
//!
//! # Offsets of one partition
//!
//! ```text
//! log_start_offset ≤ last_stable_offset ≤ high_watermark ≤ log_end_offset
//! ```
//!
//! `log_end_offset` is exclusive: the offset that the next record will get.

mod address;
mod backoff;
mod checksum;
pub mod clock;
mod epochs;
mod error_code;
mod ids;
mod internal_topics;
mod uuid;

pub use address::{HostPort, canonical_peer, is_public_address, java_host_address};
pub use backoff::ExponentialBackoff;
pub use checksum::{crc32c, crc32c_append};
pub use clock::{Clock, ManualClock, SystemClock, TimestampMs};
pub use epochs::{BrokerEpoch, LeaderEpoch, PartitionEpoch, ProducerEpoch};
pub use error_code::ErrorCode;
pub use ids::{
    DirectoryId, NodeId, PartitionIndex, ProducerId, ProducerIdAndEpoch, SharePartitionKey,
    TopicId, TopicPartition,
};
pub use internal_topics::{
    InternalTopic, OFFSETS_TOPIC, SCHEMAS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC,
    is_internal_topic,
};
pub use uuid::{ParseUuidError, Uuid};

/// Position of a record in a partition. Zero for the first record ever appended, never negative in
/// a log; negative values on the wire are Kafka's sentinels and are translated where they are read.
pub type Offset = i64;
