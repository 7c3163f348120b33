//! The coordinator of transactions as a pure state machine, for one partition of `__transaction_state`.
//!
//! ```text
//!            InitProducerId          first partition           EndTxn, timeout,          every partition
//!                                                              a new producer            has its marker
//!  (unknown) ─────────────► Empty ─────────────────► Ongoing ─────────────────► Prepare ───────────────► Complete
//!                             ▲                         ▲                                                  │ │
//!                             │                         └──────────────── first partition ─────────────────┘ │
//!                             └────────────────────────────────────────── InitProducerId ────────────────────┘
//! ```
//!
//! `rules` decides what a request changes. [`TransactionShard`] writes the change, responds and sends the markers.
//!
//! # Invariants
//!
//! - A leader is told that a partition belongs to a transaction only once that is committed. So no record is in a log
//!   without a coordinator that will end its transaction.
//! - Markers leave only once `Prepare` is committed, and are sent until every partition has committed its own. So all
//!   partitions see the same outcome, whichever coordinators come and go.
//! - The next transaction begins only after the last marker of the one before.
//! - Ending a transaction in its producer's place raises the epoch, which its markers carry to the partitions.

mod markers;
mod parked;
mod record;
mod request;
mod rules;
mod shard;
mod state;
mod table;
#[cfg(test)]
mod tests;

pub use markers::TxnMarkerBatch;
pub use record::TransactionRecord;
pub use request::{TransactionRequest, TransactionResponse};
pub use shard::{TransactionAction, TransactionSettings, TransactionShard};
pub use state::{TransactionMetadata, TransactionPhase, TransactionVersion, TransactionalId};
pub use table::{ListTransactionsFilter, TransactionTable};

pub use types::TRANSACTIONS_TOPIC;

use metadata::{MetadataImage, PartitionRegistration};

use crate::runtime::CoordinatorShard;

/// The registration of the id's partition, whose leader is the id's coordinator.
#[must_use]
pub fn registration_of<'a>(
    image: &'a MetadataImage,
    id: &str,
) -> Option<&'a PartitionRegistration> {
    let index = TransactionShard::partition_for(image, id)?;
    Some(image.topic(TRANSACTIONS_TOPIC)?.partition(index)?)
}
