//! Times after `@`: milliseconds, seconds, dates, or a time ago.

use jiff::civil;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp, ToSpan as _};
use types::{Clock as _, SystemClock, TimestampMs};

/// Values of TZ that mean UTC, so that no time zone database is needed.
const UTC: [&str; 6] = ["", "UTC", "UCT", "GMT", "Zulu", "Universal"];

/// The forms of a time, for error messages.
pub const FORMS: &str = "@1700000000 (s, or in ms, µs or ns), @2026-01-31, \
    @2026-01-31T12:00:00Z, @-90m, @now, @today or @yesterday";

/// Parses the text after `@`. `now_ms` is the current time.
///
/// # Errors
/// A sentence with the valid forms.
pub fn parse(text: &str, now_ms: TimestampMs) -> Result<TimestampMs, String> {
    let zone = TimeZone::system();
    let named = std::env::var("TZ").unwrap_or_default();
    let is_utc = UTC.contains(&named.trim_start_matches(':').trim_start_matches("Etc/"));
    if zone.is_unknown() && !is_utc && is_local(text) {
        return Err(format!(
            "TZ={named} is not a time zone known on this machine: give the time in UTC, for \
             example 2026-01-31T12:00:00Z"
        ));
    }
    moment(text, now_ms, &zone).ok_or_else(|| format!("{text:?} is not a valid time: use {FORMS}"))
}

/// Parses the timestamp of an event: the forms after `@`, or any other number of milliseconds.
///
/// # Errors
/// As [`parse`].
pub fn timestamp(text: &str) -> Result<TimestampMs, String> {
    match number(text).or_else(|| text.parse().ok()) {
        Some(ms) => Ok(ms),
        None => parse(text.trim_start_matches('@'), SystemClock::new().wall_ms()),
    }
}

/// Whether the text has no time zone, so that its meaning depends on the local one.
fn is_local(text: &str) -> bool {
    let is_number = text.bytes().all(|b| b.is_ascii_digit());
    !is_number && !text.starts_with('-') && text != "now" && text.parse::<Timestamp>().is_err()
}

fn moment(text: &str, now_ms: TimestampMs, zone: &TimeZone) -> Option<TimestampMs> {
    let now = Timestamp::from_millisecond(now_ms).ok()?;
    if text.bytes().all(|b| b.is_ascii_digit()) && !text.is_empty() {
        return number(text);
    }
    match text {
        "now" => return Some(now_ms),
        "today" => return start_of_day(now, zone, 0.days()),
        "yesterday" => return start_of_day(now, zone, 1.day()),
        _ => {}
    }
    if let Some(ago) = text.strip_prefix('-') {
        return Some(now_ms.saturating_sub(duration_ms(ago)?));
    }
    if let Ok(exact) = text.parse::<Timestamp>() {
        return Some(exact.as_millisecond());
    }
    let local = match text.parse::<civil::DateTime>() {
        Ok(local) => local,
        Err(_) => text
            .parse::<civil::Date>()
            .ok()?
            .to_datetime(civil::Time::midnight()),
    };
    Some(
        local
            .to_zoned_datetime(zone.clone())
            .ok()?
            .timestamp()
            .as_millisecond(),
    )
}

/// Parses a number as a time between 1973 and 2286. Its digits tell whether it counts seconds, milliseconds,
/// microseconds or nanoseconds. Other numbers are refused: `20261222` would be a day in 1970.
fn number(text: &str) -> Option<TimestampMs> {
    let value: TimestampMs = text.parse().ok()?;
    match text.len() {
        _ if value == 0 => Some(0),
        9 | 10 => value.checked_mul(1000),
        12 | 13 => Some(value),
        15 | 16 => Some(value / 1000),
        18 | 19 => Some(value / 1_000_000),
        _ => None,
    }
}

fn start_of_day(now: Timestamp, zone: &TimeZone, back: Span) -> Option<TimestampMs> {
    let day = now
        .to_zoned_datetime(zone.clone())
        .date()
        .checked_sub(back)
        .ok()?;
    Some(
        day.to_zoned_datetime(zone.clone())
            .ok()?
            .timestamp()
            .as_millisecond(),
    )
}

fn duration_ms(text: &str) -> Option<TimestampMs> {
    duration(text)
        .ok()
        .and_then(|d| TimestampMs::try_from(d.as_millis()).ok())
}

/// Reads `500ms`, `5s`, `1h30m`, `2d` or a bare number of seconds.
///
/// # Errors
/// A sentence with examples.
pub fn duration(text: &str) -> Result<std::time::Duration, String> {
    let error = || format!("{text:?} is not a valid duration: use 500ms, 5s, 2m or 1h30m");
    if let Ok(seconds) = text.parse::<u32>() {
        return Ok(std::time::Duration::from_secs(seconds.into()));
    }
    let span: Span = text.parse().map_err(|_e| error())?;
    let exact = span
        .to_duration(jiff::SpanRelativeTo::days_are_24_hours())
        .map_err(|_e| error())?;
    std::time::Duration::try_from(exact).map_err(|_e| error())
}

/// A timestamp in UTC with milliseconds; `-` if there is none.
pub fn display(timestamp_ms: TimestampMs) -> String {
    match Timestamp::from_millisecond(timestamp_ms) {
        Ok(moment) if timestamp_ms >= 0 => format!("{moment:.3}"),
        _ => "-".to_owned(),
    }
}

/// Formats a timestamp in UTC with a strftime format. An invalid format is returned as it is.
pub fn strftime(timestamp_ms: TimestampMs, format: &str) -> String {
    let Ok(moment) = Timestamp::from_millisecond(timestamp_ms) else {
        return timestamp_ms.to_string();
    };
    let utc = moment.to_zoned_datetime(TimeZone::UTC);
    jiff::fmt::strtime::format(format, &utc).unwrap_or_else(|_| format.to_owned())
}

/// Checks a format for [`strftime`], before any record is printed.
///
/// # Errors
/// jiff's explanation.
pub fn check_strftime(format: &str) -> Result<(), String> {
    let epoch = Timestamp::UNIX_EPOCH.to_zoned_datetime(TimeZone::UTC);
    jiff::fmt::strtime::format(format, &epoch)
        .map(drop)
        .map_err(|error| error.to_string())
}

/// The age of a timestamp, rounded: `3s`, `5m`, `2h`, `4d`.
pub fn age(from_ms: TimestampMs, now_ms: TimestampMs) -> String {
    let age = SignedDuration::from_millis(now_ms.saturating_sub(from_ms).max(0));
    match age.as_secs() {
        s if s < 90 => format!("{s}s"),
        s if s < 90 * 60 => format!("{}m", s / 60),
        s if s < 48 * 3600 => format!("{}h", s / 3600),
        s => format!("{}d", s / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: TimestampMs = 1_700_000_000_000; // 2023-11-14T22:13:20Z

    fn utc(text: &str) -> Option<TimestampMs> {
        moment(text, NOW, &TimeZone::UTC)
    }

    #[test]
    fn numbers_are_told_by_their_length() {
        assert_eq!(utc("1700000000"), Some(NOW));
        assert_eq!(utc("1700000000000"), Some(NOW));
        assert_eq!(utc("1700000000000000"), Some(NOW));
        assert_eq!(utc("1700000000000000000"), Some(NOW));
        assert_eq!(utc("0"), Some(0));
    }

    #[test]
    fn an_event_may_be_of_any_millisecond() {
        assert_eq!(timestamp("5"), Ok(5));
        assert_eq!(timestamp("1700000000"), Ok(NOW));
        assert_eq!(timestamp("2023-11-14T22:13:20Z"), Ok(NOW));
        assert!(timestamp("then").is_err());
    }

    #[test]
    fn dates_times_and_words_are_moments() {
        let day = 1_699_920_000_000;
        assert_eq!(utc("2023-11-14"), Some(day));
        assert_eq!(utc("today"), Some(day));
        assert_eq!(utc("yesterday"), Some(day - 86_400_000));
        assert_eq!(utc("2023-11-14T22:13:20Z"), Some(NOW));
        assert_eq!(utc("2023-11-14T22:13:20"), Some(NOW));
        assert_eq!(utc("2023-11-14T23:13:20+01:00"), Some(NOW));
        assert_eq!(utc("now"), Some(NOW));
    }

    #[test]
    fn days_and_times_without_an_offset_depend_on_the_place() {
        for text in ["today", "yesterday", "2023-11-14", "2023-11-14T22:13:20"] {
            assert!(is_local(text), "{text}");
        }
        for text in ["now", "-1h", "1700000000", "2023-11-14T22:13:20Z"] {
            assert!(!is_local(text), "{text}");
        }
    }

    #[test]
    fn a_moment_ago_is_written_with_a_minus() {
        assert_eq!(utc("-90m"), Some(NOW - 90 * 60_000));
        assert_eq!(utc("-1h30m"), Some(NOW - 90 * 60_000));
        assert_eq!(utc("-2d"), Some(NOW - 2 * 86_400_000));
    }

    #[test]
    fn nonsense_is_refused_with_the_forms() {
        for text in ["", "later", "-", "2023-13-01", "12:00", "2026", "20261222"] {
            assert_eq!(utc(text), None, "{text}");
        }
        assert!(parse("later", NOW).is_err_and(|m| m.contains("@yesterday")));
    }

    #[test]
    fn durations_take_units_or_seconds() {
        for (text, ms) in [
            ("5", 5000),
            ("500ms", 500),
            ("5s", 5000),
            ("1h30m", 5_400_000),
        ] {
            assert_eq!(duration(text).map(|d| d.as_millis()), Ok(ms), "{text}");
        }
        assert!(duration("soon").is_err());
        assert!(duration("-5s").is_err());
    }

    #[test]
    fn timestamps_print_in_utc() {
        assert_eq!(display(NOW), "2023-11-14T22:13:20.000Z");
        assert_eq!(display(-1), "-");
        assert_eq!(strftime(NOW, "%F %T"), "2023-11-14 22:13:20");
        assert!(check_strftime("%Ω").is_err());
    }
}
