//! The new position of a group: `--to`, and the equivalent options of Kafka's tool.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use inspect::groups::ResetTarget;
use types::TimestampMs;

use crate::failure::{CommandFailure, Result};
use crate::time_spec;

/// The options for the new position, of which one is needed. All but the first are Kafka's.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct ResetTargetArgs {
    #[arg(
        long,
        value_name = "PLACE",
        allow_hyphen_values = true,
        help = "The new position: start, end, @TIME, +N, -N, N, group:OTHER, file:FILE or current"
    )]
    pub(crate) to: Option<String>,
    #[arg(long, hide = true)]
    pub(crate) to_earliest: bool,
    #[arg(long, hide = true)]
    pub(crate) to_latest: bool,
    #[arg(long, hide = true)]
    pub(crate) to_current: bool,
    #[arg(long, hide = true, value_name = "DATETIME")]
    pub(crate) to_datetime: Option<String>,
    #[arg(long, hide = true, value_name = "DURATION")]
    pub(crate) by_duration: Option<String>,
    #[arg(long, hide = true, value_name = "N", allow_negative_numbers = true)]
    pub(crate) shift_by: Option<i64>,
    #[arg(long, hide = true, value_name = "OFFSET")]
    pub(crate) to_offset: Option<i64>,
    #[arg(long, hide = true, value_name = "FILE")]
    pub(crate) from_file: Option<PathBuf>,
}

impl ResetTargetArgs {
    /// The position from whichever option was given, if any.
    pub(crate) fn target(&self, now_ms: TimestampMs) -> Result<Option<ResetTarget>> {
        let time = |text: String| time_spec::parse(&text, now_ms).map(ResetTarget::Time);
        let file = |path| Ok(ResetTarget::File(path, BTreeMap::new()));
        let given = [
            self.to
                .as_ref()
                .map(|text| ResetTarget::parse(text, now_ms)),
            self.to_earliest.then_some(Ok(ResetTarget::Start)),
            self.to_latest.then_some(Ok(ResetTarget::End)),
            self.to_current.then_some(Ok(ResetTarget::Current)),
            self.to_datetime.as_deref().map(in_utc).map(time),
            self.by_duration
                .as_ref()
                .map(|text| time(format!("-{text}"))),
            self.shift_by.map(ResetTarget::Shift).map(Ok),
            self.to_offset.map(ResetTarget::Offset).map(Ok),
            self.from_file.clone().map(file),
        ];
        let target = given.into_iter().flatten().next();
        target.transpose().map_err(CommandFailure::usage)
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
