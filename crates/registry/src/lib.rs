//! The schema registry as a state machine. It speaks the HTTP API of Confluent's registry, and keeps its state in the
//! records that such registries write into `_schemas`.
//!
//! ```text
//! RegistryRequest ─► decide ─► RegistryDecision ─► records committed ─► RegistryState::replay
//! ```
//!
//! The leader of the topic's only partition hosts it. It decides a change only when all records of the log are committed
//! and replayed, and replies once the new ones are committed. This crate knows no logs, sockets or clocks.

mod api;
mod call;
mod change;
mod content;
mod merge;
mod quoted_values;
mod record;
mod settings;
mod state;
mod subject;
mod usage;

pub use api::{RegistryDecision, decide};
pub use call::{BODY_BYTES_MAX, RegistryRequest, RegistryResponse, SchemaBundle};
pub use change::{SubjectChange, SubjectChangeKind};
pub use merge::RegistryMerge;
pub use record::RegistryRecord;
pub use state::RegistryState;
pub use subject::{is_subject_name, topic_of};

/// The topic that keeps the state.
pub const TOPIC: &str = types::SCHEMAS_TOPIC;

#[cfg(test)]
mod tests;
