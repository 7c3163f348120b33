//! Compares config values with those that brokers describe.

use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource, ResourceKind};
use config::{ConfigKey, ConfigKeyScope};

/// The definition of a config, also if it is set for one listener as `listener.name.LISTENER.KEY`.
pub fn definition(scope: ConfigKeyScope, key: &str) -> Option<&'static ConfigKey> {
    config::key(scope, key).or_else(|| {
        let rest = key.strip_prefix("listener.name.")?;
        let mut dots = rest.match_indices('.');
        dots.find_map(|(at, _)| config::key(scope, &rest[at + 1..]))
    })
}

/// Whether two texts are the same value of a config. Brokers return values in their own spelling: `0.50` as `0.5`, and
/// `compact, delete` without the space.
pub fn is_same_value(scope: ConfigKeyScope, key: &str, one: &str, other: &str) -> bool {
    let name = definition(scope, key).map_or(key, |definition| definition.name());
    config::is_same_value(scope, name, one, other)
}

/// Whether the key is set on this resource, and not only inherited.
pub fn is_set(configs: &[ConfigEntry], key: &str, resource: &Resource) -> bool {
    let own = match resource.kind {
        ResourceKind::Topic => ConfigSource::Topic,
        ResourceKind::Group => ConfigSource::Group,
        ResourceKind::Broker if resource.name.is_empty() => ConfigSource::DynamicDefaultBroker,
        ResourceKind::Broker => ConfigSource::DynamicBroker,
    };
    let mut set = configs.iter().filter(|config| config.source == own);
    set.any(|config| config.name == key)
}

/// Whether the described configs show the effect of an operation. An operation without effect, such as appending an item
/// that the list has, is applied from the start.
pub fn is_applied(configs: &[ConfigEntry], key: &str, op: &AlterOp, resource: &Resource) -> bool {
    let scope = match resource.kind {
        ResourceKind::Topic => ConfigKeyScope::Topic,
        ResourceKind::Group => ConfigKeyScope::Group,
        ResourceKind::Broker => ConfigKeyScope::Broker,
    };
    let config = configs.iter().find(|config| config.name == key);
    let shown = config.and_then(|config| config.value.as_deref());
    let shown = shown.unwrap_or_default();
    let is_listed = |item: &str| items(shown).any(|listed| listed == item);
    match op {
        AlterOp::Delete => !is_set(configs, key, resource),
        AlterOp::Set(_) if !is_set(configs, key, resource) => false,
        // A sensitive value is never shown, so there is nothing more to wait for.
        _ if config.is_some_and(|config| config.is_sensitive) => true,
        AlterOp::Set(value) => is_same_value(scope, key, value, shown),
        AlterOp::Append(value) => items(value).all(is_listed),
        AlterOp::Subtract(value) => !items(value).any(is_listed),
    }
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    let items = list.split(',').map(str::trim);
    items.filter(|item| !item.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_applied_once_the_described_value_has_its_effect() {
        let topic = Resource::topic("t");
        let (own, inherited) = (ConfigSource::Topic, ConfigSource::Default);
        let (number, ratio) = ("retention.ms", "min.cleanable.dirty.ratio");
        let (flag, list) = ("preallocate", "cleanup.policy");
        let set = |value: &str| AlterOp::Set(value.to_owned());
        let append = |value: &str| AlterOp::Append(value.to_owned());
        let subtract = |value: &str| AlterOp::Subtract(value.to_owned());
        for (key, op, value, source, expected) in [
            (number, set("5"), Some("7"), own, false),
            (number, set("5"), Some("5"), own, true),
            (number, set("5"), Some("5"), inherited, false),
            (ratio, set("0.50"), Some("0.5"), own, true),
            (flag, set("TRUE"), Some("true"), own, true),
            (list, set("x, y"), Some("x,y"), own, true),
            ("secret", set("secret"), None, own, true),
            (list, append("y"), Some("x"), own, false),
            (list, append("x"), Some("x,y"), own, true),
            (list, subtract("y"), Some("x,y"), own, false),
            (list, subtract("y"), Some("x"), own, true),
            (number, AlterOp::Delete, Some("5"), own, false),
            (number, AlterOp::Delete, Some("5"), inherited, true),
        ] {
            let configs = [ConfigEntry {
                name: key.to_owned(),
                value: value.map(str::to_owned),
                source,
                is_read_only: false,
                is_sensitive: value.is_none(),
                synonyms: Vec::new(),
                documentation: None,
            }];
            let found = is_applied(&configs, key, &op, &topic);
            assert_eq!(found, expected, "{op:?} {value:?}");
        }
        assert!(!is_applied(&[], number, &set("5"), &topic));
    }
}
