//! The new position of a group.

use std::path::PathBuf;

use types::TimestampMs;

use crate::{numbers, when};

/// The new position of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// The log start offset.
    Start,
    /// The log end offset.
    End,
    /// The committed offset, or the log end offset if there is none.
    Current,
    /// The first event at or after a time, or the log end offset if there is none.
    Time(TimestampMs),
    /// The committed offset plus this number.
    Shift(i64),
    /// At this offset.
    Offset(i64),
    /// The committed offset of another group.
    Group(String),
    /// The offsets in a file.
    File(PathBuf),
}

impl Target {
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
            Some(("file", path)) if !path.is_empty() => return Ok(Self::File(path.into())),
            _ => {}
        }
        if let Some(time) = text.strip_prefix('@') {
            return when::parse(time, now_ms).map(Self::Time);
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
            ("start", Target::Start),
            ("end", Target::End),
            ("current", Target::Current),
            ("@1700000000", Target::Time(NOW)),
            ("@-90m", Target::Time(NOW - 90 * 60_000)),
            ("+10", Target::Shift(10)),
            ("-10", Target::Shift(-10)),
            ("-5000000000", Target::Shift(-5_000_000_000)),
            ("42", Target::Offset(42)),
            ("group:b", Target::Group("b".to_owned())),
            ("file:a.csv", Target::File("a.csv".into())),
        ] {
            assert_eq!(Target::parse(text, NOW), Ok(target), "{text}");
        }
        for text in ["", "group:", "file:", "x", "--1", "1.5", "@later"] {
            assert!(Target::parse(text, NOW).is_err(), "{text}");
        }
    }
}
