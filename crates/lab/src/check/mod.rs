//! Checks the [guarantees](../../../../docs/promises.md) on a running cluster.
//!
//! [`claims`] counts which of one producer's numbered records are lost, duplicated, out of order, moved (a duplicate of
//! which one copy is gone) or vanished. [`replicas`] compares replicas, and [`shares`] checks the deliveries of a share group.

pub mod claims;
pub mod replicas;
pub mod shares;
