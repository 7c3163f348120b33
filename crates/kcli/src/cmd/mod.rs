//! The commands: a module for each noun, with a file for each verb.

pub(crate) mod acl;
pub(crate) mod audit;
pub(crate) mod broker;
pub(crate) mod cheat;
pub(crate) mod cluster;
pub(crate) mod config;
pub(crate) mod consume;
pub(crate) mod debug;
pub(crate) mod dev;
pub(crate) mod drill;
pub(crate) mod events;
pub(crate) mod generate;
pub(crate) mod group;
pub(crate) mod help;
pub(crate) mod partition;
pub(crate) mod perf;
pub(crate) mod produce;
pub(crate) mod quorum;
pub(crate) mod quota;
pub(crate) mod registry;
pub(crate) mod security;
pub(crate) mod token;
pub(crate) mod topic;
pub(crate) mod txn;
pub(crate) mod user;
pub(crate) mod version;
