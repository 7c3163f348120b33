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
//! `rules` says what a request changes, [`HostedShard`] when that is written, answered and carried out.
//!
//! # Invariants
//!
//! - A leader is told that a partition belongs to a transaction only once that is committed. So no record is in a log
//!   without a coordinator that will end its transaction.
//! - Markers leave only once `Prepare` is committed, and are sent until every partition has committed its own. So all
//!   partitions see the same outcome, whichever coordinators come and go.
//! - The next transaction begins only after the last marker of the one before.
//! - Ending a transaction in its producer's place raises the epoch, which its markers carry to the partitions.

mod host;
mod markers;
mod record;
mod request;
mod rules;
mod serving;
mod shard;
mod state;
mod table;
#[cfg(test)]
mod tests;
mod waiting;

pub use host::{Context, Host, Settings};
pub use markers::Markers;
pub use record::Record;
pub use request::{Answer, Request};
pub use shard::HostedShard;
pub use state::{Phase, Protocol, Transaction, TransactionalId};
pub use table::{Filter, Table};

use metadata::{MetadataImage, PartitionRegistration};
use types::PartitionIndex;

pub use types::TRANSACTIONS_TOPIC;

/// The partition that keeps the id, as Kafka chooses it; `None` while the topic does not exist.
#[must_use]
pub fn partition_of(image: &MetadataImage, id: &str) -> Option<PartitionIndex> {
    let count = image.topic(TRANSACTIONS_TOPIC)?.partition_count();
    let count = PartitionIndex::try_from(count).ok().filter(|it| *it > 0)?;
    Some(crate::place::as_kafka(crate::place::java_hash(id), count))
}

/// The registration of that partition. Its leader is the id's coordinator.
#[must_use]
pub fn registration_of<'a>(
    image: &'a MetadataImage,
    id: &str,
) -> Option<&'a PartitionRegistration> {
    Some(
        image
            .topic(TRANSACTIONS_TOPIC)?
            .partition(partition_of(image, id)?)?,
    )
}
