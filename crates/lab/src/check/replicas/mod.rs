//! R7: are the replicas of a partition the same, byte for byte, while they work?
//!
//! ```text
//! source (a broker's audit service, or its Fetch) ─▶ positions: what can be compared
//!                                                 ─▶ digests of chunks: which chunk differs
//!                                                 ─▶ batches of that chunk: which batch differs
//! difference (pure) ─▶ what differs, and on which replicas
//! ```
//!
//! Compared is what all replicas have below their high watermarks. Brokers that know the audit service digest their own
//! logs; of others, Apache Kafka's among them, the batches are fetched and digested here. What one replica lacks at the
//! beginning counts if [`AuditRetention`] does not explain it.
//!
//! The replicas of a compacted topic have different batches, so their records are fetched and compared instead.

mod compacted;
mod difference;
mod fetch;
mod partition;
mod record_scan;
mod retention;
mod source;

pub use difference::{BatchVariant, ReplicaDifference, first};
pub use fetch::fetch_first_batch;
pub use partition::{AuditMode, AuditProgress, PartitionAudit, ReplicaAuditState, audit};
pub use retention::AuditRetention;
pub use source::AuditBroker;
