//! Groups: how far they have read, and where a reset puts them.

mod lag;
mod reset;
mod survey;
mod target;

pub use lag::{GroupLag, OffsetsByPartition, PartitionProgress, TotalLag, committed, group_lags};
pub use reset::{OffsetChange, ResetFacts};
pub use target::ResetTarget;

/// The host of a member: Kafka writes it with a slash in front.
pub fn host(client_host: &str) -> &str {
    client_host.trim_start_matches('/')
}
