//! Runs clusters of real processes with faults while clients write and read, and checks that no acknowledged record
//! is lost. The cluster, the load and the checks are those of [`testlab`].
//!
//! ```text
//! scenario, chaos ──▶ fault ──▶ run (a cluster with its load, and the verdict) ──▶ testlab
//! ```
//!
//! The same scenarios run against Apache Kafka as a control: a finding that occurs there, too, is a fault of this
//! test, or a property of the protocol.

pub mod admin;
pub mod bench;
pub mod chaos;
mod control;
pub mod fault;
pub mod load;
pub mod run;
pub mod scenario;
mod threads;
