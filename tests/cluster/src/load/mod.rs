//! Clients that are more than [`testlab::load`] has.
//!
//! ```text
//! group:  members in their own processes, with Raudal's client, Java's or librdkafka, which share partitions and commit
//! java:   Apache Kafka's own producer
//! light:  idle members by the thousand
//! places: groups without members, whose offsets are committed all the time
//! transactions: writers and a consume-transform-produce chain in their own processes, with both protocols
//! ```

pub mod group;
pub mod java;
pub mod light;
pub mod places;
mod process;
pub mod transactions;
