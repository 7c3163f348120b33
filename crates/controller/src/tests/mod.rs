//! Whole controllers, most of them without disk and sockets, called with the client that brokers use.

mod balancer;
mod disk;
mod harness;
mod migration;
mod one;
mod other_cluster;
mod partitions;
mod sessions;
mod stale_address;
mod tail;
mod three;
