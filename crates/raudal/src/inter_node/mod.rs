//! TLS and SASL between nodes, for outbound and inbound connections, from the `ssl.*` and `sasl.*`
//! keys of a listener.

mod inbound;
mod login_errors;
mod outbound;

use config::server::ServerConfig;
use net::tls::{TlsConfigError, TlsSettings};

use crate::failure::FatalError;

pub(crate) use inbound::{AdminSender, ControllerAuthenticator};
pub(crate) use outbound::NodeDialers;

/// Reads all certificates between nodes, to find mistakes before anything is started. Blocks.
pub(crate) fn check(config: &ServerConfig) -> Result<(), FatalError> {
    outbound::check(config)?;
    let mut listeners = config.listeners.controller.iter();
    listeners.try_for_each(|listener| ControllerAuthenticator::read(config, listener).map(drop))
}

/// Makes one end of TLS from the keys of this listener.
pub(crate) fn tls<T>(
    config: &ServerConfig,
    listener: &str,
    make: impl FnOnce(TlsSettings) -> Result<T, TlsConfigError>,
) -> Result<T, FatalError> {
    let text = |key: &str| config::tls::text(&config.properties, listener, key);
    let has_sasl = config.logins.contains_key(listener);
    let made = TlsSettings::read(text).and_then(|settings| make(settings.with_sasl(has_sasl)));
    made.map_err(|error| FatalError::Config(format!("listener {listener}: {error}")))
}
