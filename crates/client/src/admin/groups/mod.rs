//! Groups: list, describe, delete, and read or change their committed offsets.
//!
//! Requests about a group go to its coordinator. Groups with the same coordinator share a request if the broker's
//! version allows it.

mod delete;
mod describe;
mod list;
mod offsets;
mod share;
mod streams;

use std::fmt;

pub use describe::{GroupDescription, GroupMember};
pub use list::{GroupFilter, GroupListing, ListedGroup};
pub use offsets::{CommittedOffset, NewOffset};
pub use share::ShareOffset;
pub use streams::{MemberTasks, StreamsGroupDescription, StreamsTaskId};

/// The protocol of a group.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum GroupType {
    /// `classic`: one member, the leader, assigns partitions.
    Classic,
    /// `consumer`: the coordinator assigns partitions (KIP-848).
    Consumer,
    /// `share`: members share records instead of partitions (KIP-932).
    Share,
    /// `streams`: members share the tasks of a topology (KIP-1071).
    Streams,
    /// A type that this client does not know; empty if the broker does not tell.
    Other(String),
}

impl GroupType {
    fn from_name(name: &str) -> Self {
        match name.to_ascii_lowercase().as_str() {
            "classic" => Self::Classic,
            "consumer" => Self::Consumer,
            "share" => Self::Share,
            "streams" => Self::Streams,
            _ => Self::Other(name.to_owned()),
        }
    }

    /// Kafka's name of the type.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
            Self::Streams => "streams",
            Self::Other(name) => name,
        }
    }
}

impl fmt::Display for GroupType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
