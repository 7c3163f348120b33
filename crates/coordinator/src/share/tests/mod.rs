//! Share groups in a shard, with a model of the broker and of the share coordinator.

mod adoption;
mod assignments;
mod fixture;
mod heartbeats;
mod histories;
mod operations;
