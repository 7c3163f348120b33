//! Tests of decisions that no client requests, and random histories of all decisions.

mod activation;
mod balancer;
mod brokers;
mod damage;
mod excluded_brokers;
mod histories;
mod late_proposals;
mod log_integrity;
mod partitions;
mod placement;
mod remote_storage;
