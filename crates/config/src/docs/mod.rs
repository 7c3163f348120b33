//! A sentence for every key: what it does in Raudal, or why it has no effect.

mod broker;
mod client_metrics;
mod group;
mod ignored_keys;
mod topic;

pub(crate) use ignored_keys::REMOTE_METADATA;

use crate::key::ConfigKeyScope;
use crate::listener_keys;
use crate::listener_prefix;
use crate::security_keys;
use crate::table;

/// Keys of a node that have an effect only if they are set at run time, and not in its file.
const ONLY_AT_RUN_TIME: &[&str] = &[
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "raudal.broker.drain",
    "raudal.broker.leaving",
    "raudal.broker.leaving.bytes.per.second",
    "raudal.broker.maintenance.until.ms",
];

const ONLY_IN_FILE: &str = "No effect at run time: this key can only be set in server.properties.";

/// The description of an unknown key that was set at run time.
pub(crate) fn describe_unlisted(name: &str) -> &'static str {
    let is_applied = security_keys::dynamic_listener_of(name).is_some();
    let applied =
        listener_keys::known(name).or(listener_keys::known_in_file(name).filter(|_| is_applied));
    let of_listener = || documentation(ConfigKeyScope::Broker, applied?.name());
    let only_in_file = || listener_keys::known_in_file(name).map(|_| ONLY_IN_FILE);
    why_ignored_in_file(name)
        .or_else(of_listener)
        .or_else(only_in_file)
        .unwrap_or("No effect: the key is unknown in this version.")
}

/// What the key does, or why it has no effect. `None` if the scope has no such key.
#[must_use]
pub fn documentation(scope: ConfigKeyScope, name: &str) -> Option<&'static str> {
    table::key(scope, name)?;
    find(effective(scope), name).or_else(|| why_ignored(scope, name))
}

/// Whether the key has an effect in this version. Unknown keys have none.
#[must_use]
pub fn has_effect(scope: ConfigKeyScope, name: &str) -> bool {
    find(effective(scope), name).is_some()
}

/// Why a key in a node's file has no effect, if it is known and has none.
#[must_use]
pub fn why_ignored_in_file(name: &str) -> Option<&'static str> {
    if ONLY_AT_RUN_TIME.contains(&name) {
        return Some("No effect in a file: this key can only be set as a dynamic broker config.");
    }
    if let Some((_, key)) = listener_prefix::split(name) {
        let why = listener_keys::why_ignored(name)?;
        return why_ignored(ConfigKeyScope::Broker, key).or(Some(why));
    }
    table::key(ConfigKeyScope::Broker, name)?;
    let is_idle = !has_effect(ConfigKeyScope::Broker, name);
    why_ignored(ConfigKeyScope::Broker, name).filter(|_| is_idle)
}

/// Keys with their sentences, sorted.
fn effective(scope: ConfigKeyScope) -> &'static [(&'static str, &'static str)] {
    match scope {
        ConfigKeyScope::Broker => broker::KEYS,
        ConfigKeyScope::Topic => topic::KEYS,
        ConfigKeyScope::Group => group::KEYS,
        ConfigKeyScope::ClientMetrics => client_metrics::KEYS,
    }
}

/// The reason for this key, or for a prefix of it.
pub(crate) fn why_ignored(scope: ConfigKeyScope, name: &str) -> Option<&'static str> {
    let reasons = match scope {
        ConfigKeyScope::Broker => ignored_keys::BROKER,
        ConfigKeyScope::Topic => ignored_keys::TOPIC,
        ConfigKeyScope::Group => ignored_keys::GROUP,
        ConfigKeyScope::ClientMetrics => &[],
    };
    let stands_for =
        |known: &str| known == name || (known.ends_with('.') && name.starts_with(known));
    let mut fitting = reasons.iter().filter(|(known, _)| stands_for(known));
    fitting.next().map(|(_, reason)| *reason)
}

fn find(sentences: &[(&str, &'static str)], name: &str) -> Option<&'static str> {
    let found = sentences
        .binary_search_by(|(key, _)| (*key).cmp(name))
        .ok()?;
    sentences.get(found).map(|(_, sentence)| *sentence)
}

#[cfg(test)]
mod tests;
