//! The configuration of a group. Each value must be within the limits in the brokers' files.

use std::collections::BTreeSet;

use crate::config_error::ConfigError;
use crate::key::{ConfigKey, ConfigKeyScope};
use crate::layers::ValueLookup;
use crate::table;
use crate::value::ConfigValue;

/// Checks changes to a group's overrides. `group` has all overrides after the change, `file` has the limits.
///
/// # Errors
/// A key is unknown, or a value is invalid or outside the limits; or the session timeout is not longer than the
/// heartbeat interval, so that members would count as dead between two heartbeats.
pub fn check<'a>(
    changes: impl IntoIterator<Item = (&'a str, &'a str)>,
    group: ValueLookup<'_>,
    file: ValueLookup<'_>,
) -> Result<(), ConfigError> {
    let mut kinds = BTreeSet::new();
    for (name, text) in changes {
        let value = crate::validate(ConfigKeyScope::Group, name, text)?;
        check_value(name, &value)?;
        let synonym = table::key(ConfigKeyScope::Group, name)
            .and_then(|key| key.synonym_names().first())
            .copied();
        if let (Some(synonym), ConfigValue::Whole(n)) = (synonym, value)
            && let Some(breach) = breach(name, synonym, n, file)
        {
            return Err(ConfigError::Conflict(breach));
        }
        if let Some((kind, "session.timeout.ms" | "heartbeat.interval.ms")) = name.split_once('.') {
            kinds.insert(kind);
        }
    }
    let mut kinds = kinds.into_iter();
    kinds.try_for_each(|kind| check_session(kind, group, file))
}

/// Checks the conditions that the table of keys does not express.
fn check_value(name: &str, value: &ConfigValue) -> Result<(), ConfigError> {
    let reason = match (name, value) {
        ("errors.deadletterqueue.topic.name", ConfigValue::Text(topic))
            if topic.starts_with("__") =>
        {
            format!("{name}: DLQ topic name must not start with '__'")
        }
        ("streams.assignor.name", ConfigValue::Text(assignor)) if assignor != "sticky" => {
            format!("{name} '{assignor}' is not a registered task assignor; the only one is sticky")
        }
        ("streams.rack.aware.assignment.tags", ConfigValue::List(tags))
            if tags.iter().any(String::is_empty)
                || tags.iter().collect::<BTreeSet<_>>().len() < tags.len() =>
        {
            format!("{name} must not contain duplicate or empty tag keys")
        }
        _ => return Ok(()),
    };
    Err(ConfigError::Conflict(reason))
}

/// Checks that the session timeout is longer than the heartbeat interval, for this type of group.
fn check_session(
    kind: &str,
    group: ValueLookup<'_>,
    file: ValueLookup<'_>,
) -> Result<(), ConfigError> {
    let value = |name: &str| {
        let of_group = group(name).map(|text| crate::validate(ConfigKeyScope::Group, name, text));
        let of_broker = || {
            let key = table::key(ConfigKeyScope::Broker, &format!("group.{name}"))?;
            Some(key.validate(file(key.name()).or_else(|| key.default_text())?))
        };
        match of_group.or_else(of_broker) {
            Some(Ok(ConfigValue::Whole(n))) => Some(n),
            _ => None,
        }
    };
    let (session, heartbeat) = (
        format!("{kind}.session.timeout.ms"),
        format!("{kind}.heartbeat.interval.ms"),
    );
    match (value(&session), value(&heartbeat)) {
        (Some(timeout), Some(interval)) if timeout <= interval => Err(ConfigError::Conflict(
            format!("{session} must be greater than {heartbeat}, which is {interval}"),
        )),
        _ => Ok(()),
    }
}

/// Why a value of `name` is outside the limits, which are those of the broker key `of`; `None` if it is within them.
pub(crate) fn breach(name: &str, of: &str, n: i64, file: ValueLookup<'_>) -> Option<String> {
    let limit = |which: &str| {
        let key = limit_key(of, which)?;
        let text = file(key.name()).or_else(|| key.default_text())?;
        match key.validate(text) {
            Ok(ConfigValue::Whole(limit)) => Some((limit, key.name())),
            _ => None,
        }
    };
    match (limit("min"), limit("max")) {
        (Some((min, key)), _) if n < min => Some(format!(
            "{name} must be greater than or equal to {key}, which is {min}"
        )),
        (_, Some((max, key))) if n > max => Some(format!(
            "{name} must be less than or equal to {key}, which is {max}"
        )),
        _ => None,
    }
}

/// The key of a limit, if it exists: `group.consumer.min.session.timeout.ms` for `group.consumer.session.timeout.ms`.
fn limit_key(of: &str, which: &str) -> Option<&'static ConfigKey> {
    let mut words = of.splitn(3, '.');
    let (group, kind, rest) = (words.next()?, words.next()?, words.next()?);
    // The limit of `num.standby.replicas` is `max.standby.replicas`.
    let rest = rest.strip_prefix("num.").unwrap_or(rest);
    table::key(
        ConfigKeyScope::Broker,
        &format!("{group}.{kind}.{which}.{rest}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(name: &str, text: &str) -> Option<String> {
        let file = |key: &str| (key == "group.consumer.max.session.timeout.ms").then_some("90000");
        let checked = check([(name, text)], &|_| None, &file);
        checked.err().map(|invalid| invalid.to_string())
    }

    #[test]
    fn values_outside_the_brokers_limits_are_refused() {
        for (name, text, message) in [
            (
                "consumer.session.timeout.ms",
                "10000",
                "consumer.session.timeout.ms must be greater than or equal to \
                 group.consumer.min.session.timeout.ms, which is 45000",
            ),
            (
                "consumer.session.timeout.ms",
                "90001",
                "consumer.session.timeout.ms must be less than or equal to \
                 group.consumer.max.session.timeout.ms, which is 90000",
            ),
            (
                "share.delivery.count.limit",
                "11",
                "share.delivery.count.limit must be less than or equal to \
                 group.share.max.delivery.count.limit, which is 10",
            ),
            (
                "streams.num.standby.replicas",
                "3",
                "streams.num.standby.replicas must be less than or equal to \
                 group.streams.max.standby.replicas, which is 2",
            ),
            ("no.such", "1", "Unknown group config name: no.such"),
        ] {
            assert_eq!(error(name, text).as_deref(), Some(message));
        }
        assert_eq!(error("consumer.session.timeout.ms", "90000"), None);
        assert_eq!(error("share.isolation.level", "read_committed"), None);
    }

    #[test]
    fn names_of_dead_letter_topics_assignors_and_tags_are_checked() {
        for (name, valid, invalid) in [
            ("errors.deadletterqueue.topic.name", "", "__dlq"),
            (
                "errors.deadletterqueue.topic.name",
                "_dlq",
                " __consumer_offsets",
            ),
            ("streams.assignor.name", "sticky", "range"),
            (
                "streams.rack.aware.assignment.tags",
                "zone,rack",
                "zone, zone",
            ),
            ("streams.rack.aware.assignment.tags", "", "zone,,rack"),
            ("raudal.share.ordering", "key", "partition"),
        ] {
            assert_eq!(error(name, valid), None, "{name}={valid}");
            assert!(error(name, invalid).is_some(), "{name}={invalid}");
        }
    }

    #[test]
    fn a_session_timeout_is_longer_than_the_heartbeat_interval() {
        let file = |key: &str| match key {
            "group.consumer.min.session.timeout.ms" => Some("1000"),
            "group.consumer.heartbeat.interval.ms" => Some("7000"),
            _ => None,
        };
        let error = |changes: &[(&str, &str)]| {
            let group = |name: &str| changes.iter().find(|it| it.0 == name).map(|it| it.1);
            let checked = check(changes.iter().copied(), &group, &file);
            checked.err().map(|invalid| invalid.to_string())
        };
        let session = "consumer.session.timeout.ms";
        assert_eq!(error(&[(session, "7001")]), None);
        assert_eq!(
            error(&[(session, "7000")]).as_deref(),
            Some(
                "consumer.session.timeout.ms must be greater than consumer.heartbeat.interval.ms, which is 7000"
            )
        );
        let heartbeat = ("consumer.heartbeat.interval.ms", "6000");
        assert_eq!(error(&[heartbeat, (session, "6500")]), None);
        assert!(error(&[heartbeat, (session, "6000")]).is_some());
    }
}
