//! Tests of streams groups, most of them through a shard with a log.

mod assignor;
mod fixture;
mod heartbeats;
mod histories;
mod offsets;
mod topologies;
