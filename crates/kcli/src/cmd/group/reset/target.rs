//! The new position of a group: `--to`, and the equivalent options of Kafka's tool.

use std::path::PathBuf;

use clap::Args;
use inspect::groups::ResetTarget;
use types::TimestampMs;

use crate::failure::{CommandFailure, Result};
use crate::time_spec;

/// The options for the new position, of which one is needed. All but the first are Kafka's.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(super) struct ResetTargetArgs {
    #[arg(
        long,
        value_name = "PLACE",
        allow_hyphen_values = true,
        help = "The new position: start, end, @TIME, +N, -N, N, group:OTHER, file:FILE or current"
    )]
    to: Option<String>,
    #[arg(long, hide = true)]
    to_earliest: bool,
    #[arg(long, hide = true)]
    to_latest: bool,
    #[arg(long, hide = true)]
    to_current: bool,
    #[arg(long, hide = true, value_name = "DATETIME")]
    to_datetime: Option<String>,
    #[arg(long, hide = true, value_name = "DURATION")]
    by_duration: Option<String>,
    #[arg(long, hide = true, value_name = "N", allow_negative_numbers = true)]
    shift_by: Option<i64>,
    #[arg(long, hide = true, value_name = "OFFSET")]
    to_offset: Option<i64>,
    #[arg(long, hide = true, value_name = "FILE")]
    from_file: Option<PathBuf>,
}

impl ResetTargetArgs {
    /// The position, from whichever option was given.
    pub(super) fn target(&self, now_ms: TimestampMs) -> Result<ResetTarget> {
        let read = match &self.to {
            Some(text) => ResetTarget::parse(text, now_ms),
            None => self.kafkas(now_ms),
        };
        read.map_err(CommandFailure::usage)
    }

    fn kafkas(&self, now_ms: TimestampMs) -> Result<ResetTarget, String> {
        let simple = [
            (self.to_earliest, ResetTarget::Start),
            (self.to_latest, ResetTarget::End),
            (self.to_current, ResetTarget::Current),
        ];
        if let Some((_, target)) = simple.into_iter().find(|(is_set, _)| *is_set) {
            return Ok(target);
        }
        if let Some(text) = &self.to_datetime {
            return time_spec::parse(&in_utc(text), now_ms).map(ResetTarget::Time);
        }
        if let Some(text) = &self.by_duration {
            return time_spec::parse(&format!("-{text}"), now_ms).map(ResetTarget::Time);
        }
        if let Some(path) = &self.from_file {
            return Ok(ResetTarget::File(path.clone()));
        }
        let shift = self.shift_by.map(ResetTarget::Shift);
        let offset = self.to_offset.map(ResetTarget::Offset);
        shift.or(offset).ok_or_else(|| {
            "no target offset specified: add --to start, end, @TIME, +N, -N, N, group:OTHER or \
             file:FILE"
                .to_owned()
        })
    }
}

/// Adds `Z` to a time without a zone, which Kafka's tool reads as UTC.
fn in_utc(text: &str) -> String {
    let time = text.split_once('T').map_or("", |(_, time)| time);
    match time.contains(['Z', '+', '-']) {
        true => text.to_owned(),
        false => format!("{text}Z"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: TimestampMs = 1_700_000_000_000;

    #[test]
    fn kafkas_times_without_a_zone_are_utc() {
        for (text, read) in [
            ("2023-11-14T22:13:20.000", "2023-11-14T22:13:20.000Z"),
            ("2023-11-14T22:13:20Z", "2023-11-14T22:13:20Z"),
            ("2023-11-14T23:13:20+01:00", "2023-11-14T23:13:20+01:00"),
        ] {
            assert_eq!(in_utc(text), read);
            assert_eq!(time_spec::parse(&in_utc(text), NOW), Ok(NOW));
        }
        assert_eq!(time_spec::parse("-PT1H30M", NOW), Ok(NOW - 90 * 60_000));
    }
}
