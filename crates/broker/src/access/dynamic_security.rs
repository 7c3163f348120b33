//! Validates and applies the keystores, truststores and PLAIN users that `kafka-configs` sets for this broker's listeners.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use config::server::{ListenerConfig, QuorumVoters, ServerConfig};
use config::{Properties, dynamic_security, security_keys};
use metadata::{ConfigResourceType, MetadataImage};
use net::tls::{ReloadingTlsAcceptor, ReloadingTlsConnector};
use parking_lot::Mutex;
use security::sasl::SaslMechanism;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::certificates;
use super::logins::PlainUsers;
use crate::broker_core::BrokerCore;
use crate::executor::workers::run_blocking;

/// Configs that could not be applied are retried at this interval, because a file may be mounted late.
const RETRY_EVERY: Duration = Duration::from_secs(30);

/// Dynamic configs by their full names. The values include passwords.
pub(crate) type SecurityConfigs = BTreeMap<String, String>;

/// The security configs that are set for this broker at run time.
pub(crate) fn configs(config: &ServerConfig, image: &MetadataImage) -> SecurityConfigs {
    let all = image.configs_of(ConfigResourceType::Broker, &config.node_id.to_string());
    let all = all.into_iter().flat_map(metadata::ResourceConfigs::iter);
    let own = all.filter(|(name, _)| security_keys::dynamic_listener_of(name).is_some());
    own.map(|(name, value)| (name.to_string(), value.to_string()))
        .collect()
}

/// The node's file with these configs applied.
pub(crate) fn properties(config: &ServerConfig, configs: &SecurityConfigs) -> Properties {
    dynamic_security::overlay(
        &config.properties,
        configs.iter().map(|(name, value)| (&**name, &**value)),
    )
}

fn is_of(listener: &ListenerConfig, name: &str) -> bool {
    security_keys::dynamic_listener_of(name)
        .is_some_and(|named| listener.name.eq_ignore_ascii_case(named))
}

/// Checks a request that turns `current` into `next`, and names these keys. Reads the stores, so it blocks.
///
/// # Errors
/// A message for the client, without a password.
pub(crate) fn validate(
    config: &ServerConfig,
    current: &SecurityConfigs,
    next: &SecurityConfigs,
    named: &[String],
) -> Result<(), String> {
    let (before, after) = (properties(config, current), properties(config, next));
    for name in named.iter().filter(|name| next.contains_key(*name)) {
        dynamic_security::check_change(config, &after, name)
            .map_err(|why| format!("{name}: {why}"))?;
    }
    let is_affected = |listener: &&ListenerConfig| {
        listener.protocol.has_tls() && named.iter().any(|name| is_of(listener, name))
    };
    for listener in config.listeners.broker.iter().filter(is_affected) {
        let checked = certificates::settings(&after, listener).and_then(|settings| {
            ReloadingTlsAcceptor::new(settings.clone())?;
            if listener.name == config.listeners.inter_broker_name
                && !matches!(config.quorum, QuorumVoters::Embedded)
            {
                // Other brokers have the former truststore, or will get the new one.
                settings.check_trusted_by(&certificates::settings(&before, listener)?)?;
                settings.check_trusted_by(&settings)?;
            }
            Ok(())
        });
        checked.map_err(|error| format!("listener {}: {error}", listener.name))?;
    }
    Ok(())
}

/// The parts of one listener that dynamic configs replace.
#[derive(Clone)]
pub(crate) struct ListenerSecurity {
    listener: ListenerConfig,
    pub(crate) acceptor: Option<Arc<ReloadingTlsAcceptor>>,
    pub(crate) plain_users: PlainUsers,
    applied: SecurityConfigs,
}

impl ListenerSecurity {
    pub(crate) fn new(
        config: &ServerConfig,
        listener: &ListenerConfig,
        acceptor: Option<Arc<ReloadingTlsAcceptor>>,
    ) -> Self {
        let users = config
            .logins
            .get(&listener.name)
            .map(|logins| logins.users.clone());
        Self {
            listener: listener.clone(),
            acceptor,
            plain_users: Arc::new(Mutex::new(users.unwrap_or_default())),
            applied: SecurityConfigs::new(),
        }
    }

    fn wanted(&self, state: &BrokerCore) -> SecurityConfigs {
        let mut wanted = configs(&state.config, &state.metadata_cache.routing());
        wanted.retain(|name, _| is_of(&self.listener, name));
        wanted
    }

    /// Applies the configs of the current image, if they have changed.
    pub(crate) async fn catch_up(&mut self, state: &BrokerCore) {
        let wanted = self.wanted(state);
        if wanted == self.applied {
            return;
        }
        let is_inter_broker = self.listener.name == state.config.listeners.inter_broker_name;
        let connector = state.inter_broker_tls.clone().filter(|_| is_inter_broker);
        let (parts, config, configs) = (self.clone(), Arc::clone(&state.config), wanted.clone());
        let applied =
            run_blocking(move || parts.apply(&config, &configs, connector.as_ref())).await;
        // The users may have been replaced even if the stores were not.
        state.metadata_cache.raise_credential_version();
        let listener = &self.listener.name;
        match applied.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(()) => {
                info!(listener, keys = ?wanted.keys(), "new connections use the listener's dynamic security configs");
                self.applied = wanted;
            }
            Err(error) => warn!(
                listener,
                error, "the listener's dynamic security configs cannot be applied"
            ),
        }
    }

    /// Users and stores are independent: a missing file does not keep a removed user valid.
    fn apply(
        &self,
        config: &ServerConfig,
        configs: &SecurityConfigs,
        connector: Option<&ReloadingTlsConnector>,
    ) -> Result<(), String> {
        let properties = properties(config, configs);
        let users = self.replace_users(config, &properties);
        if let Some(acceptor) = &self.acceptor {
            let replaced =
                certificates::settings(&properties, &self.listener).and_then(|settings| {
                    acceptor.reconfigure(settings.clone())?;
                    connector.map_or(Ok(()), |connector| connector.reconfigure(settings))
                });
            replaced.map_err(|error| error.to_string())?;
        }
        users
    }

    fn replace_users(&self, config: &ServerConfig, properties: &Properties) -> Result<(), String> {
        let name = &self.listener.name;
        if config
            .logins
            .get(name)
            .is_some_and(|logins| logins.mechanisms.contains(&SaslMechanism::Plain))
        {
            // Earlier versions stored this key unchecked.
            dynamic_security::check(config, properties, &dynamic_security::plain_users_key(name))?;
            let users =
                config::sasl::plain_users(properties, name).map_err(|problem| problem.reason)?;
            *self.plain_users.lock() = users;
        }
        Ok(())
    }

    /// Applies each change until `stop`.
    ///
    /// # Cancel safety
    /// Dropping the future ends it.
    pub(crate) async fn follow(mut self, state: Arc<BrokerCore>, stop: CancellationToken) {
        let mut metadata_cache = state.metadata_cache.offsets();
        let following = async {
            loop {
                let tried = self.wanted(&state);
                self.catch_up(&state).await;
                let changed = async {
                    while self.wanted(&state) == tried {
                        metadata_cache.changed().await.ok()?;
                    }
                    Some(())
                };
                let limit = if self.applied == tried {
                    Duration::MAX
                } else {
                    RETRY_EVERY
                };
                if timeout(limit, changed).await == Ok(None) {
                    return;
                }
            }
        };
        stop.run_until_cancelled(following).await;
    }
}

/// Prints no passwords.
impl std::fmt::Debug for ListenerSecurity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ListenerSecurity")
            .field("listener", &self.listener)
            .finish_non_exhaustive()
    }
}
