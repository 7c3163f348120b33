//! An asynchronous Kafka client: producer (also with transactions), consumer, share consumer and admin.
//!
//! ```text
//! Producer ─┐
//! Consumer ─┼─▶ Client ─▶ connections by broker (versions negotiated, requests pipelined)
//! Admin ────┘      └────▶ cluster metadata (leaders, epochs, topic ids), refreshed on errors
//! ```
//!
//! It works with Apache Kafka as well as with Raudal, and uses the highest version of each request that both sides
//! know. It does not depend on a broker's internals. Retries end after configured times, and final errors keep
//! Kafka's name and number.

mod address;
pub mod admin;
mod backoff;
mod broker_choice;
mod by_topic;
mod client;
mod config;
mod connection;
mod connection_pool;
pub mod consumer;
mod controllers;
mod coordinator;
mod error;
pub mod group;
mod local_route;
mod login;
mod lookup;
pub mod metadata;
pub mod mirror_append;
mod oauth_login;
mod outages;
pub mod partitioner;
pub mod producer;
mod request;
mod security;
mod settings;
pub mod share;
pub mod transaction;
mod versions;

pub use address::{Address, DEFAULT_PORT, ParseAddressError};
pub use admin::{Admin, OffsetSpec};
pub use client::{Client, Secured};
pub use config::{Acks, Config, ConsumerConfig, IsolationLevel, ProducerConfig, Reset};
pub use consumer::Consumer;
pub use error::{Attempt, Error, Refusal, Result, SettingError};
pub use group::{GroupConfig, GroupConsumer, GroupProtocol};
pub use local_route::LocalRoute;
pub use producer::Producer;
pub use security::Security;
pub use settings::Settings;
pub use share::{ShareConfig, ShareConsumer};
pub use transaction::{TransactionConfig, TransactionError, TransactionalProducer};
pub use versions::BrokerVersions;
