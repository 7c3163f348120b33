//! The HTTP listener of real nodes.

mod data;
mod events;
mod groups;
mod listener;
mod logins;
mod metrics;
mod records;
mod rest;
mod schemas;
pub(crate) mod support;
mod topics;
