//! Tests of decisions that no client requests, and random histories of all decisions.

mod activation;
mod balancer;
mod brokers;
mod excluded_brokers;
mod histories;
mod late_proposals;
mod partitions;
mod placement;
mod remote_storage;
