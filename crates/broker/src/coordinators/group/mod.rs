//! The groups whose partitions of `__consumer_offsets` this broker leads.
//!
//! What they do is decided by [`coordinator::host`]; their logs, locks and threads are those of [`crate::coordinators::runtime`].

mod ask;
mod host;
mod list;
mod moving;
mod place;
mod settings;
mod shards;

pub(crate) use ask::Asked;
pub(crate) use coordinator::OFFSETS_TOPIC;
pub(crate) use moving::MovedGroups;
pub(crate) use place::partition_of;
pub(crate) use shards::Groups;
