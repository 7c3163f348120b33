//! Conditions for values, in addition to their type.

use std::sync::Arc;

use security::acl::Host;

use crate::offset_reset::ShareOffsetReset;
use crate::value::{ConfigValue, are_overrides};

/// A condition for a value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ConfigValidator {
    /// No condition.
    Any,
    /// An integer in this range, including both ends.
    Between(i64, i64),
    /// An integer in this range, or -1.
    BetweenOrMinusOne(i64, i64),
    /// An integer of at least this size, or any negative one, which means "no limit".
    AtLeastOrNegative(i64),
    /// A fraction in this range, including both ends.
    Within(f64, f64),
    /// One of these words. In a list, every item must be one of them.
    OneOf(&'static [&'static str]),
    /// One of these words, in upper or lower case.
    OneOfAnyCase(&'static [&'static str]),
    /// A list of these words, or of the full names of Java classes.
    WordsOrClasses(&'static [&'static str]),
    /// A list of host names.
    HostNames,
    /// Not empty.
    NonEmpty,
    /// `partition:broker` pairs, or `*`.
    ThrottledReplicas,
    /// `host:count` pairs.
    CountsByHost,
    /// `rack:range` pairs.
    RackRanges,
    /// Where a share group starts reading.
    OffsetReset,
}

impl ConfigValidator {
    /// Whether a negative integer may be valid.
    #[cfg(test)]
    pub(crate) fn allows_negative(self) -> bool {
        self.check(&ConfigValue::Whole(-1)).is_ok()
    }

    /// Checks a value. The error has the reason, without the key's name.
    pub(crate) fn check(self, value: &ConfigValue) -> Result<(), String> {
        match (self, value) {
            (Self::Between(min, max), ConfigValue::Whole(n)) => check_range(*n, min, max),
            (Self::BetweenOrMinusOne(min, max), ConfigValue::Whole(n)) => match n {
                -1 => Ok(()),
                n if (min..=max).contains(n) => Ok(()),
                _ => Err(format!(
                    "Value must be between {min} and {max} or equal to -1"
                )),
            },
            (Self::AtLeastOrNegative(min), ConfigValue::Whole(n)) => match n {
                n if *n < 0 || *n >= min => Ok(()),
                _ => Err(format!(
                    "Value must be at least {min}, or negative for no limit"
                )),
            },
            (Self::Within(min, max), ConfigValue::Fraction(x)) => check_fraction(*x, min, max),
            (Self::OneOf(words), ConfigValue::Text(text)) => check_word(text, words),
            (Self::OneOf(words), ConfigValue::List(items)) => check_items(items, words),
            (Self::OneOfAnyCase(words), ConfigValue::Text(text)) => {
                check_word_any_case(text, words)
            }
            (Self::WordsOrClasses(words), ConfigValue::List(items)) => items
                .iter()
                .filter(|item| !item.contains('.'))
                .try_for_each(|item| check_word(item, words)),
            (Self::HostNames, ConfigValue::List(items)) => {
                items.iter().try_for_each(|item| check_host_name(item))
            }
            (Self::NonEmpty, ConfigValue::Text(text)) if text.is_empty() => {
                Err("String must be non-empty".to_owned())
            }
            (Self::ThrottledReplicas, ConfigValue::List(items)) => check_throttled(items),
            (Self::CountsByHost, ConfigValue::Text(text)) if !are_overrides(text) => {
                Err("must be a list of hosts with their counts: host:count,host:count".to_owned())
            }
            (Self::RackRanges, ConfigValue::List(items)) => items
                .iter()
                .try_for_each(|item| parse_rack_range(item).map(drop)),
            (Self::OffsetReset, ConfigValue::Text(text)) => check_offset_reset(text),
            _ => Ok(()),
        }
    }
}

/// Parses `RACK:RANGE`.
pub(crate) fn parse_rack_range(item: &str) -> Result<(Arc<str>, Host), String> {
    // `a:fd00::/8` and `fd00:1::/32` are both IPv6 ranges, but only the second lacks its rack.
    let is_address = |rack: &str| rack.len() == 4 && !Host::new(item).is_nowhere();
    let pair = item.split_once(':').filter(|(rack, _)| !is_address(rack));
    pair.map(|(rack, range)| (rack.trim(), Host::new(range.trim())))
        .filter(|(rack, range)| !rack.is_empty() && !range.is_nowhere())
        .map(|(rack, range)| (rack.into(), range))
        .ok_or_else(|| {
            format!("{item} is not a rack with an address range, such as zone-a:10.0.0.0/20")
        })
}

fn check_host_name(item: &str) -> Result<(), String> {
    if item
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
    {
        return Ok(());
    }
    Err(format!(
        "{item} is not a host name; give it without a scheme, a port or a wildcard"
    ))
}

fn check_range(n: i64, min: i64, max: i64) -> Result<(), String> {
    if n < min {
        return Err(format!("Value must be at least {min}"));
    }
    if n > max {
        return Err(format!("Value must be no more than {max}"));
    }
    Ok(())
}

fn check_fraction(x: f64, min: f64, max: f64) -> Result<(), String> {
    if x < min {
        return Err(format!("Value must be at least {min}"));
    }
    if x > max {
        return Err(format!("Value must be no more than {max}"));
    }
    Ok(())
}

fn check_word(text: &str, words: &[&str]) -> Result<(), String> {
    if words.contains(&text) {
        return Ok(());
    }
    Err(format!("String must be one of: {}", words.join(", ")))
}

fn check_word_any_case(text: &str, words: &[&str]) -> Result<(), String> {
    if words.iter().any(|word| word.eq_ignore_ascii_case(text)) {
        return Ok(());
    }
    Err(format!(
        "String must be one of (case insensitive): {}",
        words.join(", ")
    ))
}

fn check_items(items: &[String], words: &[&str]) -> Result<(), String> {
    items.iter().try_for_each(|item| check_word(item, words))
}

fn check_throttled(items: &[String]) -> Result<(), String> {
    let is_pair = |item: &String| {
        item.split_once(':').is_some_and(|(partition, broker)| {
            partition.parse::<u32>().is_ok() && broker.parse::<u32>().is_ok()
        })
    };
    let all = matches!(items, [one] if one == "*");
    if all || items.iter().all(is_pair) {
        return Ok(());
    }
    Err(
        "must be the literal '*' or a list of replicas in the following format: \
         [partitionId]:[brokerId],[partitionId]:[brokerId],..."
            .to_owned(),
    )
}

fn check_offset_reset(text: &str) -> Result<(), String> {
    if ShareOffsetReset::parse(text).is_some() {
        return Ok(());
    }
    Err("must be latest, earliest or by_duration:PnDTnHnMn.nS".to_owned())
}
