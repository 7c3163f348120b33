//! Warns about values that make no sense, but with which Kafka starts. They take effect, as they do there.

use crate::key::ConfigKeyScope;
use crate::problem::StartupWarning;
use crate::properties::Properties;
use crate::table;
use crate::validator::ConfigValidator;
use crate::value::ConfigValue;

const FROM_0: ConfigValidator = ConfigValidator::Between(0, i64::MAX);
const FROM_1: ConfigValidator = ConfigValidator::Between(1, i64::MAX);
const BUFFER: ConfigValidator = ConfigValidator::BetweenOrMinusOne(1, i64::MAX);

/// Ranges of sensible values, for keys that accept others too.
const SENSIBLE: &[(&str, ConfigValidator)] = &[
    (
        "connections.max.idle.ms",
        ConfigValidator::AtLeastOrNegative(1),
    ),
    ("default.replication.factor", FROM_1),
    ("group.initial.rebalance.delay.ms", FROM_0),
    ("group.max.session.timeout.ms", FROM_1),
    ("group.min.session.timeout.ms", FROM_0),
    ("initial.broker.registration.timeout.ms", FROM_1),
    ("log.cleaner.dedupe.buffer.size", FROM_1),
    (
        "log.cleaner.io.buffer.load.factor",
        ConfigValidator::Within(0.0, 1.0),
    ),
    (
        "log.cleaner.io.max.bytes.per.second",
        ConfigValidator::Within(0.0, f64::MAX),
    ),
    ("log.flush.interval.ms", FROM_0),
    ("log.flush.scheduler.interval.ms", FROM_0),
    ("offset.metadata.max.bytes", FROM_0),
    ("replica.high.watermark.checkpoint.interval.ms", FROM_0),
    ("replica.lag.time.max.ms", FROM_1),
    ("request.timeout.ms", FROM_1),
    ("sasl.oauthbearer.clock.skew.seconds", FROM_0),
    ("sasl.oauthbearer.jwks.endpoint.refresh.ms", FROM_1),
    (
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        FROM_1,
    ),
    ("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", FROM_1),
    ("socket.send.buffer.bytes", BUFFER),
];

/// Returns a warning for every value that makes no sense.
pub(super) fn check(properties: &Properties) -> impl Iterator<Item = StartupWarning> {
    properties.iter().filter_map(|(name, text)| {
        let key = table::key(ConfigKeyScope::Broker, name)?;
        let value = ConfigValue::parse(key.kind(), text).ok()?;
        let reason = why_implausible(name, &value)?;
        let message = format!("{}: {reason}; correct it, or remove it", text.trim());
        Some(StartupWarning::new(name, message))
    })
}

/// Why the value makes no sense; `None` if it does.
pub(crate) fn why_implausible(name: &str, value: &ConfigValue) -> Option<String> {
    let (_, validator) = SENSIBLE.iter().find(|(key, _)| *key == name)?;
    validator.check(value).err()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::{ServerConfig, StartupContext};

    #[test]
    fn implausible_values_are_warned_about_and_keep_their_effect() {
        let text = "log.dirs=/d\nlisteners=PLAINTEXT://localhost:1\nconnections.max.idle.ms=0\n\
             default.replication.factor=0\ngroup.initial.rebalance.delay.ms=-1\ngroup.min.session.timeout.ms=-1\n\
             initial.broker.registration.timeout.ms=0\nlog.cleaner.dedupe.buffer.size=0\n\
             log.cleaner.io.buffer.load.factor=1.5\nlog.cleaner.io.max.bytes.per.second=-1\n\
             log.flush.interval.ms=-1\nlog.flush.scheduler.interval.ms=-1\n\
             offset.metadata.max.bytes=-1\nreplica.high.watermark.checkpoint.interval.ms=-1\n\
             replica.lag.time.max.ms=-1\nrequest.timeout.ms=-1\nsocket.receive.buffer.bytes=0\n\
             socket.send.buffer.bytes=0\n";
        let context = StartupContext {
            host_name: "box.example".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(text).expect("a properties file");
        let config = ServerConfig::new(properties, &context).expect("starts");
        assert!(config.groups.group_initial_rebalance_delay.is_zero());
        assert!(config.sockets.connections_max_idle.is_zero());
        assert!(config.sockets.request_timeout.is_zero());
        assert_eq!(config.topics.default_replication_factor, 0);
        let properties = &config.properties;
        let layers = crate::ConfigLayers {
            file: Some(&|name| properties.get(name)),
            ..crate::ConfigLayers::default()
        };
        let flush = crate::key(ConfigKeyScope::Topic, "flush.ms").expect("known");
        let flush = layers.set_value(ConfigKeyScope::Topic, flush);
        assert_eq!(flush.map(|(value, _)| value), Some(ConfigValue::Whole(-1)));
        let mut silent: Vec<&str> = properties.iter().map(|(name, _)| name).collect();
        silent.retain(|name| config.warnings.iter().all(|it| it.key != *name));
        let expected = [
            "broker.id",
            "listeners",
            "log.dirs",
            "node.id",
            "process.roles",
            "socket.receive.buffer.bytes",
        ];
        assert_eq!(silent, expected);
    }
}
