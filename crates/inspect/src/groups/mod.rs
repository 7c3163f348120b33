//! Groups: how far they have read, and where a reset puts them.

mod blocked;
mod describe;
mod history;
mod inflight;
mod lag;
mod offset_deletion;
mod positions;
pub mod redrive;
mod reset;
mod survey;
mod target;
mod topic;

pub use blocked::BlockedShareGroup;
pub use describe::{AnyGroupDescription, describe, describe_one};
pub use history::CommitHistory;
pub use inflight::{InFlightRange, InFlightRecords};
pub use lag::{
    GroupLag, OffsetsByPartition, PartitionProgress, TotalLag, committed, group_lags,
    group_lags_in, lags_of_described,
};
pub use positions::{GroupOffsetKind, is_due_to_members};
pub use reset::{OffsetChange, OffsetLookup, PartitionResetError, ResetPlan, plan_reset};
pub use target::ResetTarget;
pub use topic::{TopicScope, list_of_topic};

/// The host of a member: Kafka writes it with a slash in front.
pub fn host(client_host: &str) -> &str {
    client_host.trim_start_matches('/')
}
