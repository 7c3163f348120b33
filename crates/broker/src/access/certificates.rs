//! The certificates of TLS listeners, which are read at startup and reloaded when their files change.

use std::sync::Arc;

use config::Properties;
use config::server::{ListenerConfig, ServerConfig};
use net::tls::{ReloadingTlsAcceptor, TlsConfigError, TlsSettings};
use tokio_util::sync::CancellationToken;

use super::logins;
use crate::error::BrokerError;

/// Reads the certificates of all listeners with TLS, to find mistakes before the broker starts. Blocks.
///
/// # Errors
/// [`BrokerError::Certificate`].
pub fn check(config: &ServerConfig) -> Result<(), BrokerError> {
    let mut listeners = config.listeners.broker.iter();
    listeners.try_for_each(|listener| read(config, listener).map(drop))
}

/// Reads the listener's certificates, if it has TLS, and checks those for its identity provider. Blocks.
pub(crate) fn read(
    config: &ServerConfig,
    listener: &ListenerConfig,
) -> Result<Option<Arc<ReloadingTlsAcceptor>>, BrokerError> {
    logins::check(config, listener)?;
    if !listener.protocol.has_tls() {
        return Ok(None);
    }
    let acceptor = settings(&config.properties, listener).and_then(ReloadingTlsAcceptor::new);
    let acceptor = acceptor.map_err(|source| BrokerError::Certificate {
        listener: listener.name.clone(),
        source,
    })?;
    Ok(Some(Arc::new(acceptor)))
}

pub(crate) fn settings(
    properties: &Properties,
    listener: &ListenerConfig,
) -> Result<TlsSettings, TlsConfigError> {
    let settings = TlsSettings::read(|key| config::tls::text(properties, &listener.name, key))?;
    Ok(settings.with_sasl(listener.protocol.has_sasl()))
}

/// Reloads changed files until `stop`.
///
/// # Cancel safety
/// Dropping the future ends it.
pub(crate) async fn follow(
    tls: Arc<ReloadingTlsAcceptor>,
    listener: String,
    stop: CancellationToken,
) {
    stop.run_until_cancelled(tls.follow(&listener)).await;
}
