//! The `ssl.*` keys of a listener.

use config::server::ServerConfig;
use net::tls::{Invalid, Settings};

use crate::failure::Failure;

/// Makes one end of TLS from the keys of this listener.
pub(crate) fn tls<T>(
    config: &ServerConfig,
    listener: &str,
    make: impl FnOnce(Settings) -> Result<T, Invalid>,
) -> Result<T, Failure> {
    let text = |key: &str| config::tls::text(&config.properties, listener, key);
    let has_sasl = config.logins.contains_key(listener);
    let made = Settings::read(text).and_then(|settings| make(settings.with_sasl(has_sasl)));
    made.map_err(|error| Failure::Config(format!("listener {listener}: {error}")))
}
