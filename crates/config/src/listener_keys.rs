//! Which keys can be set for one listener.

use crate::key::{ConfigKey, ConfigKeyScope};
use crate::listener_prefix::split;
use crate::{sasl, table, tls};

/// The keys that can be set for a single listener, in the node's file and at run time.
const OWN: &[&str] = &["max.connection.creation.rate", "max.connections"];

/// The broker key that `name` sets for one listener, if that is possible at run time.
pub(crate) fn known(name: &str) -> Option<&'static ConfigKey> {
    known_in_file(name).filter(|key| OWN.contains(&key.name()))
}

/// The broker key that `name` sets for one listener, if that is possible in the node's file.
pub(crate) fn known_in_file(name: &str) -> Option<&'static ConfigKey> {
    let (_, key) = split(name)?;
    let key = table::key(ConfigKeyScope::Broker, sasl::without_mechanism(key))?;
    let own = [OWN, tls::KEYS];
    let is_own = own.iter().any(|own| own.contains(&key.name())) || sasl::is_own(key.name());
    is_own.then_some(key)
}

/// Why the key of a single listener has no effect, whichever listeners there are.
pub(crate) fn why_ignored(name: &str) -> Option<&'static str> {
    let (listener, _) = split(name)?;
    match known_in_file(name) {
        None => Some("No effect: this key cannot be set per listener."),
        Some(key) if OWN.contains(&key.name()) && listener.contains(char::is_uppercase) => {
            Some("No effect: the listener name in a key must be in lower case.")
        }
        Some(_) => None,
    }
}
