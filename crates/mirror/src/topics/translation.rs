//! Translates the configs that other products and older versions report into Kafka's current values.

use client::admin::{ConfigEntry, ConfigSource};
use config::ConfigKeyScope;

use super::configs::{
    self, DELETE_RETENTION_MS, POLICY, RETENTION_BYTES, RETENTION_MS, SIZE_LIMIT, TIME_LIMITS,
    UNLIMITED,
};
use super::retention;

/// 292 years, the longest time that Redpanda accepts. Kafka adds `delete.retention.ms` to its clock, so `i64::MAX` would
/// overflow there.
const FOR_EVER_MS: i64 = i64::MAX / 1_000_000;
/// Kafka before 4.0 accepts smaller segments.
const SEGMENT_BYTES_MIN: i64 = 1 << 20;
/// Before Kafka 3.6, this one key stood for both [`TIME_LIMITS`].
const TIME_DIFFERENCE: &str = "message.timestamp.difference.max.ms";

/// All configs of a topic, with values that mean the same in Raudal and Kafka 4.
///
/// # Errors
/// Why it is unknown which records the topic keeps.
pub(super) fn translate(mut entries: Vec<ConfigEntry>) -> Result<Vec<ConfigEntry>, String> {
    for entry in &mut entries {
        let translated = (entry.value.as_deref()).and_then(|it| translate_value(&entry.name, it));
        entry.value = translated.or(entry.value.take());
    }
    split_time_difference(&mut entries);
    // A product without one of these limits deletes nothing by it.
    add_if_absent(&mut entries, RETENTION_BYTES, UNLIMITED);
    if configs::is_compacted(&entries) {
        add_if_absent(&mut entries, DELETE_RETENTION_MS, &FOR_EVER_MS.to_string());
    }
    for key in retention::KEYS {
        match configs::value(&entries, key) {
            None if [POLICY, RETENTION_MS].contains(&key) => {
                return Err(format!("{key} is not reported"));
            }
            Some(value) if config::validate(ConfigKeyScope::Topic, key, value).is_err() => {
                return Err(format!("{key}={value} is not understood"));
            }
            _ => {}
        }
    }
    Ok(entries)
}

/// `None` if the value stays as it is.
fn translate_value(key: &str, value: &str) -> Option<String> {
    let (word, int_max) = (value.trim(), i128::from(i32::MAX));
    let translated = match (key, word.parse::<i128>().ok()) {
        // Redpanda writes -1 for "never", and has unsigned sizes.
        (DELETE_RETENTION_MS | "segment.ms", Some(..0)) => FOR_EVER_MS.into(),
        (RETENTION_MS | RETENTION_BYTES, Some(number)) if number < 0 => -1,
        (RETENTION_BYTES, Some(number)) => number.min(i64::MAX.into()),
        (SIZE_LIMIT, Some(number)) => number.min(int_max),
        ("segment.bytes", Some(number)) => number.clamp(SEGMENT_BYTES_MIN.into(), int_max),
        ("compression.type", _) if word == "none" => return Some("uncompressed".to_owned()),
        // Redpanda has `none`. Event Hubs calls its policies `Delete`, `Compact` and `DeleteOrCompact`.
        (POLICY, _) => {
            return Some(match &*word.to_ascii_lowercase() {
                "none" => String::new(),
                "deleteorcompact" => "compact,delete".to_owned(),
                other => other.to_owned(),
            });
        }
        _ => return None,
    };
    Some(translated.to_string())
}

/// Kafka 3.6 to 3.9 have all three keys, and use the former one for a limit that is not set.
fn split_time_difference(entries: &mut Vec<ConfigEntry>) {
    let Some(index) = entries.iter().position(|it| it.name == TIME_DIFFERENCE) else {
        return;
    };
    let difference = entries.remove(index);
    for key in TIME_LIMITS {
        if configs::value(entries, key).is_none_or(|limit| limit == configs::NO_LIMIT) {
            entries.retain(|entry| entry.name != key);
            entries.push(ConfigEntry {
                name: key.to_owned(),
                ..difference.clone()
            });
        }
    }
}

fn add_if_absent(entries: &mut Vec<ConfigEntry>, key: &str, value: &str) {
    if entries.iter().all(|entry| entry.name != key) {
        entries.push(configs::entry(key, value, ConfigSource::Default));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first value of a key counts.
    fn translated(all: &[(&str, &str)]) -> Result<Vec<ConfigEntry>, String> {
        let entry = |(key, value): &(&str, &str)| configs::entry(key, value, ConfigSource::Topic);
        translate(all.iter().map(entry).collect())
    }

    #[test]
    fn values_of_other_products_become_valid_ones_with_the_same_meaning() {
        for (key, reported, expected) in [
            (DELETE_RETENTION_MS, "-1", "9223372036854"),
            (DELETE_RETENTION_MS, "0", "0"),
            ("segment.ms", "-1", "9223372036854"),
            ("segment.bytes", "14", "1048576"),
            ("segment.bytes", "4294967296", "2147483647"),
            (SIZE_LIMIT, "4294967295", "2147483647"),
            (RETENTION_MS, "-5", "-1"),
            (
                RETENTION_BYTES,
                "18446744073709551615",
                "9223372036854775807",
            ),
            ("compression.type", "none", "uncompressed"),
            (POLICY, "none", ""),
            (POLICY, "Compact", "compact"),
            (POLICY, "DeleteOrCompact", "compact,delete"),
        ] {
            let all = [(key, reported), (POLICY, "delete"), (RETENTION_MS, "1")];
            let entries = translated(&all).unwrap();
            assert_eq!(configs::value(&entries, key), Some(expected), "{reported}");
            config::validate(ConfigKeyScope::Topic, key, expected).unwrap();
        }
    }

    #[test]
    fn an_unknown_retention_or_cleanup_policy_is_an_error() {
        for (all, key) in [
            (&[][..], POLICY),
            (&[(POLICY, "delete")], RETENTION_MS),
            (&[(POLICY, "archive"), (RETENTION_MS, "1")], POLICY),
            (&[(POLICY, "delete"), (RETENTION_MS, "7d")], RETENTION_MS),
        ] {
            assert!(translated(all).unwrap_err().starts_with(key), "{all:?}");
        }
    }

    #[test]
    fn the_targets_defaults_do_not_replace_limits_that_the_source_lacks() {
        let entries = translated(&[
            (POLICY, "compact"),
            (RETENTION_MS, "1"),
            (TIME_DIFFERENCE, "5"),
            (TIME_LIMITS[0], "9"),
        ]);
        let entries = entries.unwrap();
        for (key, expected) in [
            (RETENTION_BYTES, Some("-1")),
            (DELETE_RETENTION_MS, Some("9223372036854")),
            (TIME_LIMITS[0], Some("9")),
            (TIME_LIMITS[1], Some("5")),
            (TIME_DIFFERENCE, None),
        ] {
            assert_eq!(configs::value(&entries, key), expected, "{key}");
        }
    }
}
