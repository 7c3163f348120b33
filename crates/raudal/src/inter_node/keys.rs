//! The `ssl.*` keys of a listener.

use config::server::ServerConfig;
use net::tls::{TlsConfigError, TlsSettings};

use crate::failure::FatalError;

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
