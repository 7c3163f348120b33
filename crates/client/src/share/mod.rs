//! A consumer that shares the records of topics with the other members of a share group (KIP-932).
//!
//! ```text
//! application ─ poll, acknowledge, commit, close ─▶ ShareConsumer ─▶ a ShareSession for each leader ─▶ fetches
//!                                                        ▲
//!                                                        │ assignment, fresh metadata
//!                                                   Membership (a task) ─▶ heartbeats
//! ```
//!
//! A leader locks the records that it returns to this member. The application acknowledges each of them. A record
//! that is not acknowledged is delivered again when its lock expires or its share session ends.

mod acknowledgements;
mod acquired;
mod config;
mod consumer;
mod membership;
mod session;

pub use acknowledgements::{AcknowledgeType, AcknowledgementResult};
pub use acquired::ShareRecord;
pub use config::{ShareAcquireMode, ShareConfig};
pub use consumer::{ShareConsumer, SharePoll};

/// A partition as the requests of share groups name it: the topic's id and the index.
type PartitionId = (types::Uuid, types::PartitionIndex);
