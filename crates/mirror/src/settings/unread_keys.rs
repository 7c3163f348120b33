//! Keys that the mirror does not read, and that must not be ignored either: in MirrorMaker 2 they decide which records are
//! copied, where to, or what the copies contain.

use client::Security;
use config::Properties;

use super::FlowConfig;

/// The words between a cluster or a flow and the key of a client or connector, as in `A->B.source.consumer.KEY`.
const SCOPES: [&str; 7] = [
    "source.",
    "target.",
    "cluster.",
    "consumer.",
    "producer.",
    "admin.",
    "override.",
];
const CONNECTORS: [&str; 3] = [
    "MirrorSourceConnector",
    "MirrorCheckpointConnector",
    "MirrorHeartbeatConnector",
];
const UNCHANGED: &str = "records are copied byte for byte, and Java classes cannot be loaded";

/// Each key, the value that describes what the mirror does, and why it takes no other. A class has no package here.
const FIXED: [(&str, &str, &str); 11] = [
    ("transforms", "", UNCHANGED),
    ("interceptor.classes", "", UNCHANGED),
    ("key.converter", "ByteArrayConverter", UNCHANGED),
    ("value.converter", "ByteArrayConverter", UNCHANGED),
    ("header.converter", "ByteArrayConverter", UNCHANGED),
    ("key.serializer", "ByteArraySerializer", UNCHANGED),
    ("value.serializer", "ByteArraySerializer", UNCHANGED),
    (
        "forwarding.admin.class",
        "ForwardingAdmin",
        "Java classes cannot be loaded",
    ),
    (
        "auto.offset.reset",
        "earliest",
        "a partition without a stored position is copied from its first record",
    ),
    (
        "errors.tolerance",
        "none",
        "no record is skipped; a record that the target rejects stops its partition",
    ),
    (
        "offsets.storage.topic",
        "",
        "positions are stored in the topic of offset.storage.topic",
    ),
];

/// The key of a client or connector, without the words that say which one is meant.
pub(super) fn without_scopes(mut key: &str) -> &str {
    while let Some(rest) = SCOPES.iter().find_map(|scope| key.strip_prefix(scope)) {
        key = rest;
    }
    key
}

/// Why the mirror must not start with this unread key; `None` if it changes nothing that is copied.
pub(super) fn error(key: &str, properties: &Properties, flows: &[FlowConfig]) -> Option<String> {
    let value = properties.get(key)?.trim();
    let after = |prefix: &str| key.strip_prefix(prefix)?.strip_prefix('.');
    let of_flow = flows
        .iter()
        .find_map(|flow| Some((flow, after(&flow.name())?)));
    let of_cluster = flows
        .iter()
        .find_map(|flow| Some((&flow.source.alias, after(&flow.source.alias)?)));
    let scoped = match (of_flow, of_cluster) {
        (Some((flow, _)), _) if !flow.is_enabled => return None,
        (None, Some((cluster, scoped))) if scoped.starts_with("consumer.") => {
            // Only the consumers of a source read records.
            let mut enabled = flows.iter().filter(|flow| flow.is_enabled);
            enabled.find(|flow| flow.source.alias == *cluster)?;
            scoped
        }
        (Some((_, scoped)), _) | (None, Some((_, scoped))) => scoped,
        (None, None) => key,
    };
    let name = without_scopes(scoped);
    let short = match value.strip_prefix("org.apache.kafka.") {
        Some(class) => class.rsplit('.').next().unwrap_or(class),
        None => value,
    };
    if let Some((_, neutral, why)) = FIXED.iter().find(|(fixed, ..)| *fixed == name) {
        return (!short.eq_ignore_ascii_case(neutral))
            .then(|| format!("`{value}` is not supported: {why}. Remove the key to accept that"));
    }
    if name == "connector.class" && !CONNECTORS.contains(&short) {
        return Some("Java classes cannot be loaded; remove the key".to_owned());
    }
    let (flow, _) = of_flow?;
    let is_of_connection = name == "bootstrap.servers" || Security::KEYS.contains(&name);
    let is_of_source = scoped.starts_with("source.") || scoped.starts_with("consumer.");
    let cluster = if is_of_source {
        &flow.source.alias
    } else {
        &flow.target.alias
    };
    let in_effect = properties.get(&format!("{cluster}.{name}"));
    let in_effect = in_effect.or_else(|| properties.get(name)).map(str::trim);
    // Many templates repeat this default for each client.
    let in_effect = in_effect.or((name == "client.dns.lookup").then_some("use_all_dns_ips"));
    (is_of_connection && in_effect != Some(value)).then(|| {
        format!(
            "connection settings apply to a cluster, not to one flow; write {cluster}.{name} \
             instead"
        )
    })
}
