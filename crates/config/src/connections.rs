//! How many connections a listener accepts, and how fast. The limits may change while the node runs.

use crate::layers::ConfigLayers;
use crate::listener_prefix;
use crate::value::{ConfigValue, overrides_in};

/// The limits on a listener's connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionConfig {
    /// `max.connections`, or the listener's own value if that is lower.
    pub max: usize,
    /// `max.connection.creation.rate`, or the listener's own value if that is lower.
    pub max_per_second: usize,
    /// `max.connections.per.ip`.
    pub max_per_ip: usize,
    /// `max.connections.per.ip.overrides`: host names or addresses, with their limits.
    pub overrides: Vec<(String, usize)>,
}

const MAX: &str = "max.connections";
const RATE: &str = "max.connection.creation.rate";
const MAX_PER_IP: &str = "max.connections.per.ip";
const OVERRIDES: &str = "max.connections.per.ip.overrides";

/// The keys that this module reads.
#[cfg(test)]
pub(crate) const KEYS: &[&str] = &[MAX, RATE, MAX_PER_IP, OVERRIDES];

/// The effective limits of the listener called `listener`. On one that is for brokers alone, the node's own rate does not
/// count: as in Kafka, clients cannot keep them out.
#[must_use]
pub fn effective(
    layers: &ConfigLayers<'_>,
    listener: &str,
    is_for_brokers: bool,
) -> ConnectionConfig {
    let overrides = layers.broker_texts(OVERRIDES).next();
    let overrides = overrides.map(|(text, _)| overrides_in(text).flatten().collect());
    ConnectionConfig {
        max: own(layers, listener, MAX).min(count(layers, MAX)),
        max_per_second: match is_for_brokers {
            true => own(layers, listener, RATE),
            false => own(layers, listener, RATE).min(count(layers, RATE)),
        },
        max_per_ip: count(layers, MAX_PER_IP),
        overrides: overrides.unwrap_or_default(),
    }
}

/// What is set for the listener alone.
fn own(layers: &ConfigLayers<'_>, listener: &str, name: &str) -> usize {
    let key = listener_prefix::join(listener, name);
    let mut texts = layers.broker_texts(&key);
    let own = texts.find_map(|(text, _)| text.trim().parse().ok());
    own.unwrap_or(usize::MAX)
}

fn count(layers: &ConfigLayers<'_>, name: &str) -> usize {
    match layers.broker_value(name) {
        Some(ConfigValue::Whole(n)) => usize::try_from(n).unwrap_or(usize::MAX),
        _ => usize::MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;

    #[test]
    fn the_nearest_layer_applies_and_a_listener_may_accept_fewer_connections() {
        let read = |text| Properties::parse(text).expect("a properties text");
        let file = read(
            "max.connections=100\nlistener.name.external.max.connections=7\n\
             max.connections.per.ip.overrides=10.0.0.1:5, [::1]:6,home:0,\n\
             max.connection.creation.rate=20\nlistener.name.internal.max.connection.creation.rate=3",
        );
        let cluster = read("max.connections.per.ip=3");
        let layers = ConfigLayers {
            cluster: Some(&|name| cluster.get(name)),
            file: Some(&|name| file.get(name)),
            ..ConfigLayers::default()
        };
        let config = effective(&layers, "EXTERNAL", false);
        assert_eq!((config.max, config.max_per_ip), (7, 3));
        assert_eq!(config.max_per_second, 20);
        let overrides = [("10.0.0.1", 5), ("::1", 6), ("home", 0)];
        let overrides = overrides.map(|(host, count)| (host.to_owned(), count));
        assert_eq!(config.overrides, overrides);
        let internal = effective(&layers, "INTERNAL", false);
        assert_eq!((internal.max, internal.max_per_second), (100, 3));
        assert_eq!(
            effective(&layers, "EXTERNAL", true).max_per_second,
            usize::MAX
        );
        assert_eq!(effective(&layers, "INTERNAL", true).max_per_second, 3);
        let at_run_time = read("listener.name.external.max.connections=5");
        let layers = ConfigLayers {
            broker: Some(&|name| at_run_time.get(name)),
            ..layers
        };
        assert_eq!(effective(&layers, "EXTERNAL", false).max, 5);
        assert!(effective(&ConfigLayers::default(), "A", false).max >= i32::MAX as usize);
    }
}
