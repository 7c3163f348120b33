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
pub mod decide;
mod error;
mod exposure;
mod founders;
mod long_work;
mod measured;
mod quorum;
mod restore;
mod service;
pub mod session;
mod signs;
#[cfg(test)]
mod tests;
mod voters;

/// The APIs whose requests brokers forward: those that change metadata, and those that change the quorum itself.
pub const FORWARDED: [&[protocol::ApiKey]; 2] = [api::APIS, voters::APIS];

pub use adoption::Adopted;
pub use controller::{BoundListener, Controller, ControllerOptions};
pub use decide::FirstUser;
pub use error::Error;
pub use founders::{InitialVoter, called, founders, spoken};
#[cfg(feature = "simulation")]
pub use quorum::simulation;
pub use quorum::{ForeignController, MissingStore};
pub use signs::Signs;
