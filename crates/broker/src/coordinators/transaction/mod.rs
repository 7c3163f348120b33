//! Transactions between brokers: the coordinator of the ids whose partitions of `__transaction_state` this broker leads,
//! and what leaders and coordinators ask each other.
//!
//! ```text
//!  producer ── first records ──► leader ── admit: AddPartitionsToTxn ──► coordinator ─► __transaction_state
//!  producer ── EndTxn ─────────────────────────────────────────────────► coordinator ─► __transaction_state
//!                                leader ◄── markers: WriteTxnMarkers ─── coordinator
//! ```
//!
//! What a coordinator does is decided by [`coordinator::transaction`]; its logs, locks and threads are those of
//! [`crate::coordinators::runtime`]. The two requests travel on the streams of [`rpc::requests`], or are calls within this broker.

mod add;
mod deliver;
mod host;
mod markers;
mod shards;
mod verification;

pub(crate) use add::{Addition, add_batched, find_by_id, find_by_name};
pub(crate) use coordinator::transaction::TRANSACTIONS_TOPIC;
pub(crate) use deliver::run;
pub(crate) use markers::{response as markers_response, write_requested};
pub(crate) use shards::Transactions;
pub(crate) use verification::{PendingVerification, VerificationError};
