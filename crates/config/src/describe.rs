//! The contents of `DescribeConfigs`: every key of a resource with its value, where that comes from, and which values
//! would apply without it.
//!
//! As in Kafka, effective values are canonical: `0.10` is described as `0.1`. The defaults of all brokers, and synonyms
//! that are broker keys, keep the text that was set.

use crate::docs::{describe_unlisted, documentation};
use crate::key::{ConfigKey, ConfigKeyScope};
use crate::layers::{ConfigLayers, ValueSource};
use crate::listener_keys;
use crate::table;
use crate::topic::{
    BROKER_FLUSH_MESSAGES, FLUSH_MESSAGES, FORMER_FLUSH_MESSAGES, default_min_insync_replicas,
};
use crate::value::ConfigType;
use crate::value::ConfigValue;

/// The description of one key.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedConfig {
    /// The key.
    pub name: String,
    /// The effective value; `None` if there is none, or if it is sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ValueSource,
    /// The value's type; `None` for an unknown key.
    pub kind: Option<ConfigType>,
    /// Whether only a restart can change it.
    pub is_read_only: bool,
    /// Whether the value is not shown.
    pub is_sensitive: bool,
    /// The values from all sources that set the key, in order of precedence.
    pub synonyms: Vec<DescribedSynonym>,
    /// What the key does in Raudal, or why it has no effect.
    pub documentation: Option<&'static str>,
}

impl DescribedConfig {
    /// Shows [`FORMER_FLUSH_MESSAGES`] as the default, if this is one of its keys.
    pub fn use_former_flush_default(&mut self) {
        self.replace_default(
            &[FLUSH_MESSAGES, BROKER_FLUSH_MESSAGES],
            &FORMER_FLUSH_MESSAGES,
        );
    }

    /// Shows another default than the table's, if this is one of these keys.
    pub fn replace_default(&mut self, keys: &[&str], default: &dyn std::fmt::Display) {
        if keys.contains(&self.name.as_str()) {
            let synonyms = self
                .synonyms
                .iter_mut()
                .map(|synonym| (synonym.source, &mut synonym.value));
            for (_, value) in synonyms
                .chain([(self.source, &mut self.value)])
                .filter(|(source, _)| *source == ValueSource::Default)
            {
                *value = Some(default.to_string());
            }
        }
    }
}

/// The value that one config source has for a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedSynonym {
    /// The key's name in that source, such as `log.retention.ms` for `retention.ms`.
    pub name: &'static str,
    /// The value in that source; `None` if it is sensitive.
    pub value: Option<String>,
    /// The config source.
    pub source: ValueSource,
}

/// Describes a topic. The default of `min.insync.replicas` depends on `replication_factor`. A hidden key is described
/// only if the topic sets it.
#[must_use]
pub fn topic(layers: &ConfigLayers<'_>, replication_factor: i32) -> Vec<DescribedConfig> {
    some_of_topic(layers, replication_factor, |_| true)
}

/// As [`topic`], and works out only the keys whose name is wanted.
#[must_use]
pub fn some_of_topic(
    layers: &ConfigLayers<'_>,
    replication_factor: i32,
    is_wanted: impl Fn(&str) -> bool,
) -> Vec<DescribedConfig> {
    let entry = |key| resource_entry(ConfigKeyScope::Topic, key, layers, replication_factor);
    let wanted = shown(ConfigKeyScope::Topic, layers).filter(|key| is_wanted(key.name()));
    wanted.map(entry).collect()
}

/// Describes a group or a client metrics subscription.
#[must_use]
pub fn resource(scope: ConfigKeyScope, layers: &ConfigLayers<'_>) -> Vec<DescribedConfig> {
    let entry = |key| resource_entry(scope, key, layers, 1);
    shown(scope, layers).map(entry).collect()
}

/// Describes a broker. `names_set` are the keys in its dynamic configs, which are described even if they are unknown.
#[must_use]
pub fn broker<'n>(
    layers: &ConfigLayers<'_>,
    names_set: impl IntoIterator<Item = &'n str>,
) -> Vec<DescribedConfig> {
    let entry = |key: &'static ConfigKey| {
        let mut entry = broker_entry(key, layers);
        entry.value = entry.value.map(|text| canonical(key, &text));
        entry
    };
    let mut entries: Vec<DescribedConfig> = listed(ConfigKeyScope::Broker).map(entry).collect();
    let mut others: Vec<&str> = names_set.into_iter().collect();
    others.sort_unstable();
    others.dedup();
    for name in others {
        match table::key(ConfigKeyScope::Broker, name) {
            Some(key) if key.is_hidden() => entries.push(entry(key)),
            Some(_) => {}
            None => entries.push(unlisted_entry(name, layers)),
        }
    }
    entries
}

/// Describes the dynamic configs of all brokers. Only keys that are set are included.
#[must_use]
pub fn cluster<'n>(
    layers: &ConfigLayers<'_>,
    names_set: impl IntoIterator<Item = &'n str>,
) -> Vec<DescribedConfig> {
    let only_cluster = ConfigLayers {
        cluster: layers.cluster,
        ..ConfigLayers::default()
    };
    let entry = |name| match table::key(ConfigKeyScope::Broker, name) {
        Some(key) => {
            let mut entry = broker_entry(key, &only_cluster);
            entry
                .synonyms
                .retain(|synonym| synonym.source == ValueSource::Cluster);
            entry
        }
        None => unlisted_entry(name, &only_cluster),
    };
    names_set.into_iter().map(entry).collect()
}

fn listed(scope: ConfigKeyScope) -> impl Iterator<Item = &'static ConfigKey> {
    table::keys(scope).iter().filter(|key| !key.is_hidden())
}

/// The keys that are not hidden, and those that the resource sets.
fn shown(
    scope: ConfigKeyScope,
    layers: &ConfigLayers<'_>,
) -> impl Iterator<Item = &'static ConfigKey> {
    let is_set = |key: &ConfigKey| layers.resource.is_some_and(|get| get(key.name()).is_some());
    let keys = table::keys(scope).iter();
    keys.filter(move |key| !key.is_hidden() || is_set(key))
}

fn resource_entry(
    scope: ConfigKeyScope,
    key: &'static ConfigKey,
    layers: &ConfigLayers<'_>,
    replication_factor: i32,
) -> DescribedConfig {
    let mut synonyms = Vec::new();
    let own = layers.resource.and_then(|get| get(key.name()));
    if let Some(text) = own {
        synonyms.push(synonym(key, &canonical(key, text), ValueSource::of(scope)));
    }
    push_broker_synonyms(
        &mut synonyms,
        key.synonym_names(),
        layers,
        replication_factor,
    );
    let set = layers.set_value(scope, key);
    let default = || default_text(key, replication_factor);
    if scope == ConfigKeyScope::Group && key.synonym_names().is_empty() {
        // Like Kafka, lists the default of a group's key if there is no broker key for it.
        let default = default().map(|text| synonym(key, &text, ValueSource::Default));
        synonyms.extend(default);
    }
    let (value, source) = match set {
        Some((value, source)) => (Some(value.into_text()), source),
        None => (default(), ValueSource::Default),
    };
    DescribedConfig {
        name: key.name().to_owned(),
        value: value.filter(|_| !key.is_sensitive()),
        source,
        kind: Some(key.kind()),
        is_read_only: false,
        is_sensitive: key.is_sensitive(),
        synonyms,
        documentation: documentation(scope, key.name()),
    }
}

/// A text that is not of the key's type stays as it is.
fn canonical(key: &ConfigKey, text: &str) -> String {
    ConfigValue::parse(key.kind(), text).map_or_else(|_| text.to_owned(), ConfigValue::into_text)
}

fn broker_entry(key: &'static ConfigKey, layers: &ConfigLayers<'_>) -> DescribedConfig {
    let replication_factor = default_replication_factor(layers);
    let mut synonyms = Vec::new();
    push_broker_synonyms(&mut synonyms, family(key), layers, replication_factor);
    let own = layers.broker_texts(key.name()).next();
    let value = match own {
        Some((text, _)) => Some(text.to_owned()),
        None => default_text(key, replication_factor),
    };
    let source = synonyms
        .first()
        .map_or(ValueSource::Default, |first| first.source);
    DescribedConfig {
        name: key.name().to_owned(),
        value: value.filter(|_| !key.is_sensitive()),
        source,
        kind: Some(key.kind()),
        is_read_only: key.mode() == crate::key::UpdateMode::ReadOnly,
        is_sensitive: key.is_sensitive(),
        synonyms,
        documentation: documentation(ConfigKeyScope::Broker, key.name()),
    }
}

/// Describes a listener's own value, or an unknown key. The value of an unknown key is not shown, because it may be a
/// secret.
fn unlisted_entry(name: &str, layers: &ConfigLayers<'_>) -> DescribedConfig {
    let store_key =
        crate::security_keys::dynamic_listener_of(name).and(listener_keys::known_in_file(name));
    let of_listener = listener_keys::known(name).or(store_key.filter(|key| !key.is_sensitive()));
    let set = layers.broker_texts(name).next();
    DescribedConfig {
        name: name.to_owned(),
        value: set
            .filter(|_| of_listener.is_some())
            .map(|(text, _)| text.to_owned()),
        source: set.map_or(ValueSource::Default, |(_, source)| source),
        kind: of_listener.map(ConfigKey::kind),
        is_read_only: false,
        is_sensitive: of_listener.is_none(),
        synonyms: Vec::new(),
        documentation: Some(describe_unlisted(name)),
    }
}

/// Adds every value of these broker keys: place by place, and within a place in the order of the keys. If none is set,
/// only the default of the first key is added, because the value is in its unit.
fn push_broker_synonyms(
    synonyms: &mut Vec<DescribedSynonym>,
    names: &[&str],
    layers: &ConfigLayers<'_>,
    replication_factor: i32,
) {
    let keys = || {
        names
            .iter()
            .filter_map(|name| table::key(ConfigKeyScope::Broker, name))
    };
    let first_set = synonyms.len();
    for place in [ValueSource::Broker, ValueSource::Cluster, ValueSource::File] {
        for key in keys() {
            let mut texts = layers.broker_texts(key.name());
            if let Some((text, source)) = texts.find(|(_, source)| *source == place) {
                synonyms.push(synonym(key, text, source));
            }
        }
    }
    let default_count = match synonyms.len() > first_set {
        true => names.len(),
        false => 1,
    };
    for key in keys().take(default_count) {
        if let Some(text) = default_text(key, replication_factor) {
            synonyms.push(synonym(key, &text, ValueSource::Default));
        }
    }
}

fn synonym(key: &'static ConfigKey, text: &str, source: ValueSource) -> DescribedSynonym {
    DescribedSynonym {
        name: key.name(),
        value: (!key.is_sensitive()).then(|| text.to_owned()),
        source,
    }
}

fn default_text(key: &ConfigKey, replication_factor: i32) -> Option<String> {
    if key.name() == "min.insync.replicas" {
        return Some(default_min_insync_replicas(replication_factor).to_string());
    }
    key.default_text().map(str::to_owned)
}

fn default_replication_factor(layers: &ConfigLayers<'_>) -> i32 {
    let mut texts = layers.broker_texts("default.replication.factor");
    let factor = texts.next().and_then(|(text, _)| text.trim().parse().ok());
    factor.unwrap_or(1)
}

/// The key itself, and the other keys that can set the same value.
fn family(key: &'static ConfigKey) -> &'static [&'static str] {
    const FAMILIES: &[&[&str]] = &[
        &[
            "log.retention.ms",
            "log.retention.minutes",
            "log.retention.hours",
        ],
        &["log.retention.minutes", "log.retention.hours"],
        &["log.roll.ms", "log.roll.hours"],
        &["log.roll.jitter.ms", "log.roll.jitter.hours"],
        &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
    ];
    let family = FAMILIES.iter().find(|names| names[0] == key.name());
    family.map_or(key.own_name(), |names| *names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::properties::Properties;

    fn described(dynamic: &str, cluster_wide: &str, file: &str) -> Vec<DescribedConfig> {
        let read = |text| Properties::parse(text).expect("a properties text");
        let (dynamic, cluster_wide, file) = (read(dynamic), read(cluster_wide), read(file));
        let layers = ConfigLayers {
            resource: None,
            broker: Some(&|name| dynamic.get(name)),
            cluster: Some(&|name| cluster_wide.get(name)),
            file: Some(&|name| file.get(name)),
        };
        let names: Vec<&str> = dynamic.iter().map(|(name, _)| name).collect();
        broker(&layers, names)
    }

    fn find<'e>(entries: &'e [DescribedConfig], name: &str) -> &'e DescribedConfig {
        let found = entries.iter().find(|entry| entry.name == name);
        found.expect("the key is described")
    }

    fn chain(entry: &DescribedConfig) -> Vec<String> {
        let text =
            |it: &DescribedSynonym| format!("{}={:?}", it.name, it.value.as_deref().unwrap_or("-"));
        entry.synonyms.iter().map(text).collect()
    }

    #[test]
    fn a_broker_lists_the_same_keys_as_kafka_and_its_own() {
        let entries = described("", "", "");
        let is_ours = |name: &str| {
            ["raudal.", "http.", "schema.registry.", "rest.proxy."]
                .iter()
                .any(|it| name.starts_with(it))
                || name == "ssl.key.location"
        };
        let kafkas = entries.iter().filter(|entry| !is_ours(&entry.name));
        assert_eq!(kafkas.count(), 350);
        assert!(entries.iter().any(|it| it.name == "raudal.broker.drain"));
        assert!(
            entries
                .iter()
                .all(|entry| entry.name != "unstable.api.versions.enable")
        );
    }

    #[test]
    fn the_chain_of_a_broker_key_names_every_place() {
        let entries = described(
            "log.retention.ms=1",
            "log.retention.ms=2",
            "log.retention.minutes=60",
        );
        let entry = find(&entries, "log.retention.ms");
        assert_eq!(entry.value.as_deref(), Some("1"));
        assert_eq!(entry.source, ValueSource::Broker);
        assert_eq!(
            chain(entry),
            [
                "log.retention.ms=\"1\"",
                "log.retention.ms=\"2\"",
                "log.retention.minutes=\"60\"",
                "log.retention.hours=\"168\"",
            ]
        );
    }

    #[test]
    fn values_of_secrets_and_unknown_keys_are_not_described() {
        let entries = described("no.such=1", "", "ssl.key.password=hunter2");
        let secret = find(&entries, "ssl.key.password");
        assert!(secret.is_sensitive && secret.value.is_none());
        assert_eq!(secret.source, ValueSource::File);
        assert_eq!(secret.synonyms[0].value, None);
        let unknown = find(&entries, "no.such");
        assert!(unknown.is_sensitive && unknown.value.is_none() && unknown.kind.is_none());
    }

    #[test]
    fn the_cluster_resource_has_only_keys_that_are_set() {
        let set = Properties::parse("compression.type=lz4").expect("a properties text");
        let layers = ConfigLayers {
            cluster: Some(&|name| set.get(name)),
            ..ConfigLayers::default()
        };
        let entries = cluster(&layers, set.iter().map(|(name, _)| name));
        assert_eq!(entries.len(), 1);
        assert_eq!(entries[0].source, ValueSource::Cluster);
        assert_eq!(chain(&entries[0]), ["compression.type=\"lz4\""]);
    }

    #[test]
    fn a_default_in_another_unit_is_no_synonym() {
        let layers = ConfigLayers::default();
        let entries = topic(&layers, 1);
        for name in [
            "retention.ms",
            "segment.ms",
            "segment.jitter.ms",
            "flush.ms",
        ] {
            assert_eq!(chain(find(&entries, name)), [""; 0], "{name}");
        }
        let size = find(&entries, "segment.bytes");
        assert_eq!(chain(size), ["log.segment.bytes=\"1073741824\""]);
        let entries = broker(&layers, []);
        assert_eq!(chain(find(&entries, "log.retention.ms")), [""; 0]);
    }

    #[test]
    fn a_hidden_key_is_described_if_it_is_set() {
        let set = Properties::parse("internal.segment.bytes=1000").expect("a properties text");
        let layers = ConfigLayers {
            resource: Some(&|name| set.get(name)),
            ..ConfigLayers::default()
        };
        let entries = topic(&layers, 1);
        let entry = find(&entries, "internal.segment.bytes");
        assert_eq!(entry.value.as_deref(), Some("1000"));
        assert_eq!(entry.source, ValueSource::Topic);
        assert_eq!(chain(entry), ["internal.segment.bytes=\"1000\""]);
        assert_eq!(topic(&ConfigLayers::default(), 1).len(), entries.len() - 1);
    }

    #[test]
    fn a_group_has_its_own_default_if_there_is_no_broker_key() {
        let entries = resource(ConfigKeyScope::Group, &ConfigLayers::default());
        let isolation = find(&entries, "share.isolation.level");
        assert_eq!(
            chain(isolation),
            ["share.isolation.level=\"read_uncommitted\""]
        );
        let session = find(&entries, "consumer.session.timeout.ms");
        assert_eq!(
            chain(session),
            ["group.consumer.session.timeout.ms=\"45000\""]
        );
        assert_eq!(
            chain(find(&entries, "streams.assignor.name")),
            ["group.streams.assignors=\"sticky\""]
        );
    }

    #[test]
    fn a_topic_describes_values_in_its_own_units() {
        let file = Properties::parse("log.retention.hours=2").expect("a properties text");
        let layers = ConfigLayers {
            file: Some(&|name| file.get(name)),
            ..ConfigLayers::default()
        };
        let entries = topic(&layers, 3);
        assert_eq!(entries.len(), 37);
        let retention = find(&entries, "retention.ms");
        assert_eq!(retention.value.as_deref(), Some("7200000"));
        assert_eq!(retention.source, ValueSource::File);
        let min_insync = find(&entries, "min.insync.replicas");
        assert_eq!(min_insync.value.as_deref(), Some("2"));
        assert_eq!(min_insync.source, ValueSource::Default);
    }

    #[test]
    fn a_topic_describes_canonical_values() {
        for (name, typed, expected) in [
            ("cleanup.policy", "compact, delete", "compact,delete"),
            ("compression.type", " lz4 ", "lz4"),
            ("preallocate", "False", "false"),
            ("retention.ms", "+05000", "5000"),
            ("min.cleanable.dirty.ratio", "0.10", "0.1"),
            ("min.cleanable.dirty.ratio", "0", "0.0"),
            ("min.cleanable.dirty.ratio", "1", "1.0"),
            ("min.cleanable.dirty.ratio", "1e-3", "0.001"),
            ("min.cleanable.dirty.ratio", "0.0001", "1.0E-4"),
            ("min.cleanable.dirty.ratio", "0.00025", "2.5E-4"),
        ] {
            let layers = ConfigLayers {
                resource: Some(&|key| (key == name).then_some(typed)),
                ..ConfigLayers::default()
            };
            let entries = topic(&layers, 1);
            let entry = find(&entries, name);
            assert_eq!(entry.value.as_deref(), Some(expected));
            assert_eq!(entry.synonyms[0].value, entry.value);
            assert!(crate::is_same_value(
                ConfigKeyScope::Topic,
                name,
                typed,
                expected
            ));
        }
    }

    #[test]
    fn a_broker_describes_a_canonical_value_but_its_synonyms_and_the_cluster_do_not() {
        let name = "log.cleaner.io.max.bytes.per.second";
        let layers = ConfigLayers {
            cluster: Some(&|key| (key == name).then_some("10000000")),
            ..ConfigLayers::default()
        };
        let entries = broker(&layers, []);
        let entry = find(&entries, name);
        assert_eq!(entry.value.as_deref(), Some("1.0E7"));
        assert_eq!(entry.synonyms[0].value.as_deref(), Some("10000000"));
        assert_eq!(
            cluster(&layers, [name])[0].value.as_deref(),
            Some("10000000")
        );
    }
}
