//! Tests of the calls between nodes, with both ends in one process.

mod audit;
mod client;
mod groups;
mod replication;
