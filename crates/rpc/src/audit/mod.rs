//! Compares replicas while they are in use. Below the high watermark all replicas are byte for byte the same, so their
//! digests of the same offsets must be equal.
//!
//! ```text
//!   AuditClient ── Positions ──► max(log start) .. min(high watermark): the offsets to compare
//!               ── Digests ────► one digest per chunk: finds the first chunk that differs
//!               ── Batches ────► the batches of that chunk: finds the first batch that differs
//! ```
//!
//! The server reads a portion at a time through an [`AuditSource`], and waits for slow clients. At most [`SCANS_MAX`]
//! ranges are read at once, so an audit never needs more memory than a few portions.

mod client;
mod digest;
mod model;
mod service;
mod wire;

pub use client::{AuditClient, AuditStream, BatchStream, DigestStream, Error};
pub use digest::ChunkDigester;
pub use model::{
    AuditError, AuditRange, AuditedReplica, BatchSummary, ChunkDigest, DataLossReport,
    MissingRecords, PartitionId, ReplicaState,
};
pub use service::{
    AuditGrpcService, AuditPortion, AuditPortionFuture, AuditSource, DataLossFuture, SCANS_MAX,
    service,
};
