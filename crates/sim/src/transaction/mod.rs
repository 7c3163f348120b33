//! Transactions: the real coordinators and the real rules of logs on simulated brokers, and their clients.
//!
//! ```text
//! plan.rs      which producers there are, and what differs from a run with groups
//! state.rs     what brokers and clients keep
//! call.rs      what clients and brokers ask of brokers
//! calling.rs   how that travels
//! shard.rs     requests to the shards, and the markers and producer ids that they ask for
//! joining.rs   a leader asks the coordinator before it opens a transaction
//! writing.rs   records, offsets and markers are appended, and answered once they are committed
//! cleaning.rs  compaction, and producers that expire
//! producer.rs  a producer: commits, aborts, gives up, hangs, dies, is replaced
//! reading.rs   read_committed, at both ends
//! ```

pub mod call;
mod calling;
mod cleaning;
mod joining;
pub mod plan;
mod producer;
mod reading;
mod shard;
mod state;
mod writing;

use metadata::MetadataImage;
use types::PartitionIndex;

pub use self::state::{BrokerTransactions, SimTransactions};
use crate::group::OFFSETS;
use crate::message::SimPartitionKey;
use crate::plan::topic_name;
pub use crate::plan::{OUTPUT, TRANSACTIONS};

/// Consumers are clients of these numbers.
pub const FIRST_READER: u32 = 800;
/// Producers are clients of these numbers, a new one for each process.
const FIRST_PRODUCER: u32 = 810;

/// Whether the topic of that number is a log of coordinators.
#[must_use]
pub const fn is_internal(topic: u8) -> bool {
    matches!(topic, OFFSETS | TRANSACTIONS)
}

/// The transactional id of that number. A chain's group has the same name.
fn id_name(id: u8) -> String {
    format!("x{id}")
}

/// The partition of one of the two internal logs that keeps an id or its group.
fn key_in(image: &MetadataImage, topic: u8, id: u8) -> Option<SimPartitionKey> {
    let topic = image.topic(&topic_name(topic))?;
    Some((topic.id(), PartitionIndex::from(id % 2)))
}
