//! TLS and logins between nodes: from the `ssl.*` and `sasl.*` keys of a listener to what calls other nodes, and to what
//! they call.

mod inbound;
mod keys;
mod login_errors;
mod outbound;

use config::server::ServerConfig;

use crate::failure::FatalError;

pub(crate) use inbound::{AdminSender, ControllerAuthenticator};
pub(crate) use keys::tls;
pub(crate) use outbound::NodeDialers;

/// Reads all certificates between nodes, to find mistakes before anything is started. Blocks.
pub(crate) fn check(config: &ServerConfig) -> Result<(), FatalError> {
    outbound::check(config)?;
    let mut listeners = config.listeners.controller.iter();
    listeners.try_for_each(|listener| ControllerAuthenticator::read(config, listener).map(drop))
}
