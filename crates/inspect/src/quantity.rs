//! Sizes and times with units, such as `7d` and `1GiB`, and as the plain numbers in Kafka's configs.

use std::time::Duration;

use crate::{numbers, time_spec};

/// The unit of a config's number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuantityUnit {
    /// Time, as the number of milliseconds in one unit.
    Time(u64),
    /// Bytes, or bytes per second.
    Bytes,
}

/// Endings of config keys that tell the unit.
const ENDINGS: [(&str, QuantityUnit); 14] = [
    (".ms", QuantityUnit::Time(1)),
    (".millis", QuantityUnit::Time(1)),
    (".per.second", QuantityUnit::Bytes),
    (".seconds", QuantityUnit::Time(1000)),
    (".secs", QuantityUnit::Time(1000)),
    (".minutes", QuantityUnit::Time(60_000)),
    (".hours", QuantityUnit::Time(3_600_000)),
    (".bytes", QuantityUnit::Bytes),
    (".bytes.between.snapshots", QuantityUnit::Bytes),
    (".throttled.rate", QuantityUnit::Bytes),
    ("buffer.size", QuantityUnit::Bytes),
    ("buffer.memory", QuantityUnit::Bytes),
    ("batch.size", QuantityUnit::Bytes),
    ("request.size", QuantityUnit::Bytes),
];

/// The letters of size units. Each step is 1024, with and without an `i`.
const SIZES: [(&str, u64); 4] = [
    ("k", 1 << 10),
    ("m", 1 << 20),
    ("g", 1 << 30),
    ("t", 1 << 40),
];
const TIMES: [(&str, u64); 4] = [
    ("d", 86_400_000),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1000),
];

impl QuantityUnit {
    /// The unit of a config, if its key tells it.
    pub fn of(key: &str) -> Option<Self> {
        let found = ENDINGS.iter().find(|(ending, _)| key.ends_with(ending));
        found.map(|(_, unit)| *unit)
    }

    /// The value with a unit, such as `7d`. `None` if that would not be easier to read.
    fn readable(self, value: &str) -> Option<String> {
        let number = numbers::natural::<u64>(value).filter(|n| *n < i64::MAX.unsigned_abs())?;
        match self {
            Self::Bytes => (number >= 1024).then(|| size(number)),
            Self::Time(ms) => time(number.checked_mul(ms)?),
        }
    }
}

/// The number that Kafka expects for a config value with a unit. A value that is neither a size nor a time is
/// unchanged, and the broker checks it.
///
/// # Errors
/// The key's unit is too coarse for the value.
pub fn config_value(key: &str, text: &str) -> Result<String, String> {
    let as_it_is = || Ok(text.to_owned());
    if text.parse::<f64>().is_ok() {
        return as_it_is();
    }
    match QuantityUnit::of(key) {
        None => as_it_is(),
        Some(QuantityUnit::Bytes) => {
            bytes(text).map_or_else(as_it_is, |bytes| Ok(bytes.to_string()))
        }
        Some(QuantityUnit::Time(unit_ms)) => {
            let Ok(time) = time_spec::duration(text) else {
                return as_it_is();
            };
            let ms = whole_ms(time).filter(|ms| ms.is_multiple_of(unit_ms));
            let ms = ms
                .ok_or_else(|| format!("{key}={text}: {key} must be a whole number of its unit"))?;
            Ok((ms / unit_ms).to_string())
        }
    }
}

fn whole_ms(time: Duration) -> Option<u64> {
    let is_whole = time.subsec_nanos().is_multiple_of(1_000_000);
    u64::try_from(time.as_millis()).ok().filter(|_| is_whole)
}

/// A config's value on terminals: `604800000 (7d)`.
pub fn shown(key: &str, value: &str) -> Option<String> {
    let readable = QuantityUnit::of(key)?.readable(value)?;
    Some(format!("{value} ({readable})"))
}

/// A config's value with a unit, such as `7d`, if [`config_value`] converts that back to the same value.
pub fn exact(key: &str, value: &str) -> Option<String> {
    let readable = QuantityUnit::of(key)?.readable(value)?;
    let is_exact = config_value(key, &readable).is_ok_and(|number| number == value);
    is_exact.then_some(readable)
}

/// Reads `1048576`, `512k`, `10MB`, `1.5GiB`.
pub fn bytes(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    let digits = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let letters = text[digits.len()..].trim_start();
    let letter = letters.trim_end_matches('b').trim_end_matches('i');
    let factor = match letter {
        "" if matches!(letters, "" | "b") => 1,
        _ => SIZES.iter().find(|(name, _)| *name == letter)?.1,
    };
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
    let places = u32::try_from(fraction.len()).ok()?;
    let part =
        numbers::natural::<u64>(fraction)?.checked_mul(factor)? / 10_u64.checked_pow(places)?;
    let whole = numbers::natural::<u64>(whole)?.checked_mul(factor)?;
    whole.checked_add(part)
}

/// Parses a size on the command line.
///
/// # Errors
/// A sentence with examples.
pub fn size_argument(text: &str) -> Result<usize, String> {
    let size = bytes(text).and_then(|size| usize::try_from(size).ok());
    size.ok_or_else(|| {
        format!("{text:?} is not a size: expected a value such as 1000, 100KiB or 1MiB")
    })
}

/// A number of bytes with a unit: `74.9GiB`, `1GiB`.
pub fn size(bytes: u64) -> String {
    let Some((letter, factor)) = SIZES.iter().rev().find(|(_, factor)| bytes >= *factor) else {
        return format!("{bytes}B");
    };
    let letter = letter.to_uppercase();
    match bytes % factor {
        0 => format!("{}{letter}iB", bytes / factor),
        rest => format!("{}.{}{letter}iB", bytes / factor, rest * 10 / factor),
    }
}

/// A duration for people: `5m`, `1500ms`.
pub fn duration(duration: Duration) -> String {
    let readable = whole_ms(duration).and_then(time);
    readable.unwrap_or_else(|| format!("{}ms", duration.as_millis()))
}

/// A time with up to two units, such as `1d12h`. With more units the number is as easy to read.
fn time(mut ms: u64) -> Option<String> {
    if ms < 1000 {
        return None;
    }
    let (mut text, mut parts) = (String::new(), 0);
    for (letter, factor) in TIMES {
        if ms >= factor {
            text.push_str(&format!("{}{letter}", ms / factor));
            ms %= factor;
            parts += 1;
        }
    }
    if ms > 0 {
        text.push_str(&format!("{ms}ms"));
        parts += 1;
    }
    (parts <= 2).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_times_become_the_number_that_the_key_counts() {
        for (key, text, value) in [
            ("retention.ms", "7d", "604800000"),
            ("retention.ms", "1h30m", "5400000"),
            ("retention.ms", "500ms", "500"),
            ("retention.ms", "2 weeks", "1209600000"),
            ("log.retention.hours", "7d", "168"),
            ("log.retention.minutes", "2h", "120"),
            ("segment.bytes", "1GiB", "1073741824"),
            ("max.message.bytes", "1.5mb", "1572864"),
            ("follower.replication.throttled.rate", "10MB", "10485760"),
            // Values that Kafka accepts, and values that only the broker can check.
            ("retention.ms", "-1", "-1"),
            ("retention.ms", "60000", "60000"),
            ("retention.ms", "x", "x"),
            ("segment.bytes", "7d", "7d"),
            ("cleanup.policy", "7d", "7d"),
            ("min.insync.replicas", "2k", "2k"),
        ] {
            let read = config_value(key, text);
            assert_eq!(read.as_deref(), Ok(value), "{key}={text}");
        }
        assert!(config_value("log.retention.hours", "90m").is_err());
    }

    #[test]
    fn what_tables_show_can_be_written_again() {
        for (key, value, readable) in [
            ("retention.ms", "604800000", "7d"),
            ("segment.ms", "5400000", "1h30m"),
            ("log.retention.hours", "168", "7d"),
            ("retention.bytes", "1073741824", "1GiB"),
        ] {
            let text = shown(key, value).expect("it is long");
            assert_eq!(text, format!("{value} ({readable})"));
            assert_eq!(exact(key, value).as_deref(), Some(readable));
        }
        assert_eq!(exact("max.message.bytes", "1048588"), None);
        for (key, value) in [
            ("retention.ms", "-1"),
            ("retention.ms", "500"),
            ("flush.ms", "9223372036854775807"),
            ("flush.messages", "100000"),
            ("min.cleanable.dirty.ratio", "0.5"),
        ] {
            assert_eq!(shown(key, value), None, "{key}");
        }
    }

    #[test]
    fn sizes_are_short() {
        for (count, text) in [
            (0, "0B"),
            (1023, "1023B"),
            (80_472_195_072, "74.9GiB"),
            (1_048_588, "1.0MiB"),
            (1 << 40, "1TiB"),
            (u64::MAX, "16777215.9TiB"),
        ] {
            assert_eq!(size(count), text);
        }
        for text in [
            "",
            "b",
            "k",
            "1.GB",
            "1,5GB",
            "1e3",
            "10 parsecs",
            "99999999999999999999",
            "-1k",
        ] {
            assert_eq!(bytes(text), None, "{text}");
        }
    }
}
