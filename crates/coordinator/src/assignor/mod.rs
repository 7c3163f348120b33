//! The server-side assignors of KIP-848, which compute a consumer group's target assignment.
//!
//! ```text
//! GroupSpec { members: subscription, rack, last target ; topics: partition count, racks }
//!     │ range     each topic's partitions in runs, static members first, then by member id
//!     │ uniform   keep what one has, give free partitions to the least loaded, then level out
//!     ▼
//! one PartitionAssignment per member, in the members' order
//! ```
//!
//! Both are pure functions of their input, so every coordinator that replays the same log computes
//! the same. What they promise, and what the tests check with random groups:
//! - each partition of a topic that a member subscribed is assigned exactly once;
//! - uniform: members with the same subscription differ by one partition at most, and a partition
//!   moves only from a member that has more to one that has less;
//! - range: members with the same subscription get the same partition numbers of topics that have
//!   equally many partitions.
//!
//! Kafka 4.3's assignors take no notice of racks (only the metadata hash does). Uniform does here,
//! where it costs no movement: a partition that is free anyway goes to a member near a replica.

mod assignment;
mod input;
mod range;
mod uniform;

#[cfg(test)]
mod tests;

pub(crate) use assignment::PartitionAssignment;
pub(crate) use input::{AssignorTopic, GroupSpec, MemberSpec};

/// An assignor in `group.consumer.assignors`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ServerAssignor {
    /// As even as possible over all topics, and sticky.
    #[default]
    Uniform,
    /// Contiguous ranges of each topic's partitions.
    Range,
}

impl ServerAssignor {
    /// The assignor of that name, `None` if there is none.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        match name {
            "uniform" => Some(Self::Uniform),
            "range" => Some(Self::Range),
            _ => None,
        }
    }

    /// The name clients ask for it by.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Assigns every partition. The answer has one entry per member, in the order of
    /// [`GroupSpec::members`].
    pub(crate) fn assign(self, input: &GroupSpec<'_>) -> Vec<PartitionAssignment> {
        match self {
            Self::Uniform => uniform::assign(input),
            Self::Range => range::assign(input),
        }
    }
}
