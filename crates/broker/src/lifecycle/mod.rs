//! How a broker presents itself: registration, heartbeats, listeners.

pub(crate) mod connections;
pub(crate) mod from_brokers;
pub(crate) mod heartbeat;
pub(crate) mod inter_broker;
pub(crate) mod listeners;
pub(crate) mod registration;
pub(crate) mod signs;
