//! Deserializes numbers and booleans that may be quoted, which Confluent's registry accepts.

use std::any::type_name;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a number or a boolean")]
enum MaybeQuoted<T> {
    Plain(T),
    Quoted(String),
}

/// An empty string counts as `null`.
pub(crate) fn optional<'de, D, T>(from: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + FromStr,
{
    match Option::deserialize(from)? {
        None => Ok(None),
        Some(MaybeQuoted::Plain(value)) => Ok(Some(value)),
        Some(MaybeQuoted::Quoted(text)) if text.trim().is_empty() => Ok(None),
        Some(MaybeQuoted::Quoted(text)) => {
            let value = text.trim().to_ascii_lowercase().parse().map(Some);
            let expected = type_name::<T>();
            value.map_err(|_other| {
                D::Error::custom(format_args!(
                    "invalid value \"{text:.40}\", expected {expected}"
                ))
            })
        }
    }
}

pub(crate) fn required<'de, D: Deserializer<'de>>(from: D) -> Result<i32, D::Error> {
    optional(from)?.ok_or_else(|| D::Error::custom("expected a number"))
}

pub(crate) fn or_false<'de, D: Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
    optional(from).map(Option::unwrap_or_default)
}
