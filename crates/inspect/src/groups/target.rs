//! The target of an offset reset.

use std::collections::BTreeMap;
use std::path::PathBuf;

use types::{Offset, TimestampMs, TopicPartition};

use crate::{numbers, time_spec};

/// The position to which a group's offsets are reset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ResetTarget {
    /// The log start offset.
    Start,
    /// The log end offset.
    End,
    /// The committed offset, or the log end offset if there is none.
    Current,
    /// The first record at or after a time, or the log end offset if there is none.
    Time(TimestampMs),
    /// The committed offset plus this number.
    Shift(i64),
    /// At this offset.
    Offset(i64),
    /// The committed offset of another group.
    Group(String),
    /// A file, and the offsets that the caller has read from it. [`Self::parse`] does not read it.
    File(PathBuf, BTreeMap<TopicPartition, Offset>),
}

impl ResetTarget {
    /// Reads the word of `kcli group reset --to`.
    ///
    /// # Errors
    /// A sentence with the forms understood.
    pub fn parse(text: &str, now_ms: TimestampMs) -> Result<Self, String> {
        let error = || {
            format!(
                "invalid --to {text}: use start, end, @TIME, +10 (ten forward), -10 (ten back), \
                 42, group:OTHER, file:FILE or current"
            )
        };
        match text {
            "start" | "earliest" | "beginning" => return Ok(Self::Start),
            "end" | "latest" => return Ok(Self::End),
            "current" => return Ok(Self::Current),
            _ => {}
        }
        match text.split_once(':') {
            Some(("group", name)) if !name.is_empty() => return Ok(Self::Group(name.to_owned())),
            Some(("file", path)) if !path.is_empty() => {
                return Ok(Self::File(path.into(), BTreeMap::new()));
            }
            _ => {}
        }
        if let Some(time) = text.strip_prefix('@') {
            return time_spec::parse(time, now_ms).map(Self::Time);
        }
        let number = |digits: &str| numbers::natural::<i64>(digits).ok_or_else(error);
        match text.split_at_checked(1) {
            Some(("+", digits)) => number(digits).map(Self::Shift),
            Some(("-", digits)) => number(digits).map(|count| Self::Shift(-count)),
            _ => number(text).map(Self::Offset),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: TimestampMs = 1_700_000_000_000;

    #[test]
    fn one_word_says_where_to() {
        for (text, target) in [
            ("start", ResetTarget::Start),
            ("end", ResetTarget::End),
            ("current", ResetTarget::Current),
            ("@1700000000", ResetTarget::Time(NOW)),
            ("@-90m", ResetTarget::Time(NOW - 90 * 60_000)),
            ("+10", ResetTarget::Shift(10)),
            ("-10", ResetTarget::Shift(-10)),
            ("-5000000000", ResetTarget::Shift(-5_000_000_000)),
            ("42", ResetTarget::Offset(42)),
            ("group:b", ResetTarget::Group("b".to_owned())),
            (
                "file:a.csv",
                ResetTarget::File("a.csv".into(), BTreeMap::new()),
            ),
        ] {
            assert_eq!(ResetTarget::parse(text, NOW), Ok(target), "{text}");
        }
        for text in ["", "group:", "file:", "x", "--1", "1.5", "@later"] {
            assert!(ResetTarget::parse(text, NOW).is_err(), "{text}");
        }
    }
}
