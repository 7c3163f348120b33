//! How a broker presents itself: registration, heartbeats, listeners.

pub(crate) mod certificates;
pub(crate) mod connections;
pub(crate) mod dynamic_security;
pub(crate) mod heartbeat;
pub(crate) mod listeners;
mod logins;
pub(crate) mod registration;
pub(crate) mod signs;
pub(crate) mod stage;
