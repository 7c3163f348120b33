//! The types through which a flow talks to its clusters: those of crate `client`, or the simulation's stand-ins.
//!
//! The choice is made at compile time, so the simulation runs all code above this module as it is.

#[cfg(not(test))]
pub(crate) use client::{
    Admin, Client, Producer,
    consumer::{FetchOutcome, Slice},
    producer::Appender,
};

#[cfg(test)]
pub(crate) use crate::simulation::{
    SimulatedAdmin as Admin, SimulatedAppender as Appender, SimulatedClient as Client,
    SimulatedFetch as FetchOutcome, SimulatedProducer as Producer, SimulatedSlice as Slice,
};

/// A producer that shares the connections of a client.
pub(crate) fn producer(
    client: &Client,
    config: client::ProducerConfig,
) -> client::Result<Producer> {
    #[cfg(not(test))]
    let client = client.clone();
    Producer::new(client, config)
}
