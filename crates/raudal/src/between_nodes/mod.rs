//! TLS and logins between nodes: from the `ssl.*` and `sasl.*` keys of a listener to what calls other nodes, and to what
//! they call.

mod called;
mod calling;
mod keys;
mod words;

use config::server::ServerConfig;

use crate::failure::Failure;

pub(crate) use called::{AdminSender, Guard};
pub(crate) use calling::Diallers;
pub(crate) use keys::tls;

/// Reads all certificates between nodes, to find mistakes before anything is started. Blocks.
pub(crate) fn check(config: &ServerConfig) -> Result<(), Failure> {
    calling::check(config)?;
    let mut listeners = config.listeners.controller.iter();
    listeners.try_for_each(|listener| Guard::read(config, listener).map(drop))
}
