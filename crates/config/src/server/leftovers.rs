//! Removes settings and list entries that Kafka tolerates and that have no effect. This precedes all checks, so that
//! every reader of the properties, including `DescribeConfigs`, sees the same values.

use std::collections::BTreeSet;

use super::listen::{ADVERTISED, CONTROLLER_NAMES, LISTENERS, PROTOCOLS};
use super::listeners::ListenerProtocol;
use super::missing_quorum::sign_of_several_brokers;
use super::quorum::{BOOTSTRAP, VOTERS};
use super::roles::ROLES;
use crate::listener_prefix::protocol_entry;
use crate::problem::StartupWarning;
use crate::properties::Properties;
use crate::value::items;

/// Lists whose readers would reject an empty or a repeated entry.
const LISTS: [&str; 10] = [
    ADVERTISED,
    BOOTSTRAP,
    LISTENERS,
    PROTOCOLS,
    ROLES,
    VOTERS,
    "group.coordinator.rebalance.protocols",
    "log.cleanup.policy",
    "log.dir",
    "log.dirs",
];

/// Whether the node ignores the `zookeeper.*` keys of this file instead of rejecting them. It does if the file has
/// roles and a quorum, and no migration from ZooKeeper is in progress.
#[must_use]
pub fn ignores_zookeeper(properties: &Properties) -> bool {
    let migration = properties.get("zookeeper.metadata.migration.enable");
    properties.is_set(ROLES)
        && (properties.is_set(VOTERS) || properties.is_set(BOOTSTRAP))
        && !migration.is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
}

/// Returns a warning for each key that it has changed or removed.
pub(super) fn remove(properties: &mut Properties) -> Vec<StartupWarning> {
    let mut warnings = Vec::new();
    for key in LISTS {
        warnings.extend(remove_superfluous_entries(properties, key));
    }
    warnings.extend(remove_overridden_protocols(properties));
    if ignores_zookeeper(properties) {
        let keys = properties.iter().map(|(key, _)| key.to_owned());
        let keys: Vec<String> = keys.filter(|key| key.starts_with("zookeeper.")).collect();
        for key in keys {
            properties.remove(&key);
            let message = "is ignored: the controllers store the metadata; remove it";
            warnings.push(StartupWarning::invalid(&key, message));
        }
    }
    if is_single_zookeeper_broker(properties) {
        for key in [VOTERS, BOOTSTRAP] {
            if properties.is_set(key) {
                properties.remove(key);
                let message =
                    format!("is ignored without {ROLES}: this node is a single-node cluster");
                warnings.push(StartupWarning::new(key, message));
            }
        }
    }
    warnings
}

fn remove_superfluous_entries(properties: &mut Properties, key: &str) -> Option<StartupWarning> {
    let mut entries: Vec<&str> = items(properties.get(key)?).collect();
    let count = entries.len();
    // A list of only commas stays invalid: without voters, the node would create its own cluster.
    let last = entries.iter().rposition(|entry| !entry.is_empty())?;
    entries.truncate(last + 1);
    // So would a controller that became its own only bootstrap server.
    if key != BOOTSTRAP {
        let mut seen = BTreeSet::new();
        entries.retain(|entry| seen.insert(*entry));
    } else if entries.len() == 1 {
        return None;
    }
    if entries.len() == count {
        return None;
    }
    let list = entries.join(",");
    let message = format!("a trailing comma or a repeated entry is ignored; using {list}");
    properties.rewrite(key, list);
    Some(StartupWarning::new(key, message))
}

/// As in Kafka, a listener's later entry in the protocol map overrides an earlier one, but it never removes TLS or SASL.
fn remove_overridden_protocols(properties: &mut Properties) -> Option<StartupWarning> {
    let text = properties.get(PROTOCOLS)?;
    let mut kept: Vec<(&str, ListenerProtocol)> = Vec::new();
    for item in items(text) {
        let (name, protocol) = protocol_entry(item)?;
        let later = ListenerProtocol::parse(protocol)?;
        match kept
            .iter_mut()
            .find(|(other, _)| other.eq_ignore_ascii_case(name))
        {
            Some((_, earlier)) => {
                if later.has_tls() >= earlier.has_tls() && later.has_sasl() >= earlier.has_sasl() {
                    *earlier = later;
                }
            }
            None => kept.push((name, later)),
        }
    }
    if kept.len() == items(text).count() {
        return None;
    }
    let entries = kept
        .iter()
        .map(|(name, protocol)| format!("{name}:{protocol}"));
    let map = entries.collect::<Vec<_>>().join(",");
    let message = format!("a listener has several entries; using {map}");
    properties.rewrite(PROTOCOLS, map);
    Some(StartupWarning::new(PROTOCOLS, message))
}

/// Without `process.roles`, Kafka 3 runs in ZooKeeper mode and ignores the quorum keys.
fn is_single_zookeeper_broker(properties: &Properties) -> bool {
    let quorum_keys = [VOTERS, BOOTSTRAP];
    let without_quorum = |key: &str| properties.get(key).filter(|_| !quorum_keys.contains(&key));
    let mut lists = quorum_keys.iter().filter_map(|key| properties.get(key));
    properties.has_zookeeper_variable
        && !properties.is_set(ROLES)
        && !properties.is_set(CONTROLLER_NAMES)
        && lists.all(|list| items(list).count() <= 1)
        && sign_of_several_brokers(without_quorum).is_none()
}
