//! The metadata quorum: decides requests, replicates the records, and fences brokers.
//!
//! ```text
//!   brokers ─▶ service ─▶ active (one task) ─▶ decide, api (pure) ─▶ records
//!                │              │                                       │ one entry
//!                │              ▼                                       ▼
//!                │           session                          quorum (openraft, store)
//!                │                                                      │ committed, replayed
//!                └◀──────────── image, metadata tail ◀──────────────────┘
//! ```
//!
//! This crate does not know what brokers do with the decisions.

pub mod active;
mod adoption;
pub mod api;
mod controller;
mod controller_metrics;
pub mod decide;
mod error;
mod exposure;
mod initial_voters;
mod liveness;
mod long_work;
mod quorum;
mod restore;
mod service;
pub mod session;
#[cfg(test)]
mod tests;
mod voters;

/// The APIs whose requests brokers forward: those that change metadata, and those that change the quorum itself.
pub const FORWARDED: [&[protocol::ApiKey]; 2] = [api::APIS, voters::APIS];

pub use adoption::AdoptedMetadata;
pub use controller::{BoundListener, Controller, ControllerOptions};
pub use decide::FirstUser;
pub use error::Error;
pub use initial_voters::{
    InitialVoter, controller_address, find_initial_voters, security_protocol_of,
};
pub use liveness::ControllerLiveness;
pub use quorum::{ForeignController, MissingStore};
