//! Replaces a voter's lost disk without an operator (`raudal.quorum.auto.replace.enable`).
//!
//! ```text
//!   new disk   writes its marker ─▶ repeats its request ─────────────────────▶ is a committed voter ─▶ deletes the marker
//!   leader     checks the node ─▶ decides ─▶ removes the former voter ─▶ adds an observer ─▶ promotes it
//! ```
//!
//! The leader stores nothing but ordinary membership changes. The new disk drives the procedure: its marker is durable
//! before its first request, so it resumes after a restart and with any later leader.

mod decision;
mod leader;
mod marker;
mod requester;

use std::time::Duration;

pub(super) use leader::{ReplacementRequests, on_request};
pub(crate) use marker::ReplacementMarker;
pub(super) use requester::{initial_status, request_until_voter};

/// The settings of a node that takes part in automatic replacements, as the leader or with a new disk.
#[derive(Debug, Clone)]
pub(crate) struct ReplacementConfig {
    /// `raudal.quorum.auto.replace.delay.ms`. The leader's value applies.
    pub(crate) delay: Duration,
    pub(crate) marker: ReplacementMarker,
}
