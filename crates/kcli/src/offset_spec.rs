//! `--offset`: the start of reading and, optionally, its end.

pub(crate) use inspect::offsets::LogPoint;
use types::TimestampMs;

use crate::{numbers, time_spec};

/// The start of reading and an optional end (exclusive).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OffsetRangeSpec {
    /// The first record wanted.
    pub(crate) from: LogPoint,
    /// The first record no longer wanted.
    pub(crate) to: Option<LogPoint>,
}

/// Reads `start`, `end`, `N`, `-N`, `+N`, `@TIME`, `A:B`, `:end` or `@A..@B`.
///
/// # Errors
/// A sentence with the forms understood.
pub(crate) fn parse(text: &str, now_ms: TimestampMs) -> Result<OffsetRangeSpec, String> {
    let (from, to) = match split(text) {
        Some((from, to)) => (from, Some(to)),
        None => (text, None),
    };
    Ok(OffsetRangeSpec {
        from: match (from, to) {
            ("", Some(_)) => LogPoint::Start,
            _ => point(from, now_ms)?,
        },
        to: match to {
            None => None,
            Some("") => Some(LogPoint::End),
            Some(to) => Some(point(to, now_ms)?),
        },
    })
}

/// Splits a range. Times contain colons, so ranges of times are written with two dots.
fn split(text: &str) -> Option<(&str, &str)> {
    text.split_once("..")
        .or_else(|| match text.starts_with('@') {
            true => None,
            false => text.split_once(':'),
        })
}

fn point(text: &str, now_ms: TimestampMs) -> Result<LogPoint, String> {
    let error = || {
        format!(
            "{text:?} is not an offset: expected start, end, 42, -10 (ten before the end), +10 \
             (ten after the start), @TIME, 10:20 or :end. See `kcli help offsets`"
        )
    };
    let count = |digits: &str| numbers::natural(digits).ok_or_else(error);
    match text {
        "start" | "earliest" | "beginning" => return Ok(LogPoint::Start),
        "end" | "latest" => return Ok(LogPoint::End),
        _ => {}
    }
    match text.split_at_checked(1) {
        Some(("@", time)) => time_spec::parse(time, now_ms).map(LogPoint::Time),
        Some(("-", digits)) => count(digits).map(LogPoint::BeforeEnd),
        Some(("+", digits)) => count(digits).map(LogPoint::AfterStart),
        _ => count(text).map(LogPoint::At),
    }
}

/// The page `kcli help offsets`.
pub(crate) const PAGE: &str = "\
OFFSETS                                      kcli consume TOPIC --offset WORD

  start            the earliest available record (same as --from-beginning)
  end              new records only (the default)
  42               offset 42 of every partition
  -10              the last ten records of every partition
  +10              ten records after the earliest one
  @TIME            the first record at or after a time
  10:20            offsets 10 to 19, then stop
  10:end  :end     up to the current end offset, then stop
  @A..@B           records from one time to another, then stop

TIME is 1700000000000 (ms), 1700000000 (s), 2026-01-31, 2026-01-31T12:00:00Z (without Z: local
time), -90m (ninety minutes ago), now, today or yesterday.

Transaction markers and compaction leave gaps in the offsets of a partition.
-10 counts offsets, so it may return fewer than ten records.
";

#[cfg(test)]
mod tests {
    use super::*;

    fn range(text: &str) -> Result<OffsetRangeSpec, String> {
        parse(text, 1_700_000_000_000)
    }

    fn from(point: LogPoint) -> Result<OffsetRangeSpec, String> {
        Ok(OffsetRangeSpec {
            from: point,
            to: None,
        })
    }

    #[test]
    fn one_word_is_where_to_begin() {
        assert_eq!(range("start"), from(LogPoint::Start));
        assert_eq!(range("end"), from(LogPoint::End));
        assert_eq!(range("42"), from(LogPoint::At(42)));
        assert_eq!(range("-10"), from(LogPoint::BeforeEnd(10)));
        assert_eq!(range("+10"), from(LogPoint::AfterStart(10)));
        assert_eq!(
            range("-5000000000"),
            from(LogPoint::BeforeEnd(5_000_000_000))
        );
        assert_eq!(
            range("@1700000000"),
            from(LogPoint::Time(1_700_000_000_000))
        );
        assert_eq!(
            range("@2023-11-14T22:13:20Z"),
            from(LogPoint::Time(1_700_000_000_000))
        );
    }

    #[test]
    fn a_colon_says_where_to_end() {
        let both = |from, to| Ok(OffsetRangeSpec { from, to: Some(to) });
        assert_eq!(range("10:20"), both(LogPoint::At(10), LogPoint::At(20)));
        assert_eq!(range(":end"), both(LogPoint::Start, LogPoint::End));
        assert_eq!(range("10:"), both(LogPoint::At(10), LogPoint::End));
        assert_eq!(range("-5:end"), both(LogPoint::BeforeEnd(5), LogPoint::End));
        assert_eq!(
            range("@0..@now"),
            both(LogPoint::Time(0), LogPoint::Time(1_700_000_000_000))
        );
    }

    #[test]
    fn nonsense_is_refused() {
        for text in ["", "x", "--5", "1.5", "-", "99999999999999999999"] {
            assert!(range(text).is_err(), "{text}");
        }
    }
}
