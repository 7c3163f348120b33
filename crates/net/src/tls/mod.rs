//! TLS for both ends: Kafka's `ssl.*` keys, the certificates that they name, and the encrypted stream.
//!
//! ```text
//!               ┌─► ReloadingTlsAcceptor, of a listener ─┐
//! TlsSettings ──┤                                        ├─► FlushingTlsStream
//!               └─► ReloadingTlsConnector, of a client ──┘
//! ```
//!
//! Both ends can reload files that have changed.

mod acceptor;
mod chain;
#[cfg(test)]
mod comparison;
mod connector;
mod encrypted_key;
mod failure;
mod follow;
mod host_name;
mod jks;
mod keys;
mod name_constraints;
mod nodes;
mod path;
mod pem;
mod pkcs12_chains;
mod provider;
mod reloadable_config;
mod revocation;
mod settings;
mod shutdown;
mod signatures;
mod store;
mod stream;
mod subject;
#[cfg(test)]
pub(crate) mod testing;
mod verifier;

pub use acceptor::ReloadingTlsAcceptor;
pub use connector::ReloadingTlsConnector;
pub use failure::{why_closed, why_no_node, why_node_left};
pub use follow::{file_warnings, follow};
pub use revocation::{CrlCheckpoint, CrlFileStatus, crl_files};
pub use settings::{TlsConfigError, TlsSettings};
pub use stream::FlushingTlsStream;

pub(crate) use failure::{is_of_tls, is_untrusted, why_client_failed, why_refused};
pub(crate) use nodes::{NO_MEMBER, goaway};
pub(crate) use shutdown::{FAREWELL_MAX, part};

/// With TLS, each connection begins with a record of this type.
pub(crate) const HANDSHAKE: u8 = 0x16;
