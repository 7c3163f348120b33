//! The values of `share.auto.offset.reset`.

use std::time::Duration;

/// Where a share group starts in a partition for which it has no state: `share.auto.offset.reset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareOffsetReset {
    /// At the end of the log.
    Latest,
    /// At the start of the log.
    Earliest,
    /// At the first record that is at most this old.
    ByDuration(Duration),
}

impl ShareOffsetReset {
    /// Parses a value of `share.auto.offset.reset`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "latest" => Some(Self::Latest),
            "earliest" => Some(Self::Earliest),
            _ => iso_duration(text.strip_prefix("by_duration:")?).map(Self::ByDuration),
        }
    }
}

/// Parses an ISO 8601 duration of the form `PnDTnHnMn.nS`.
fn iso_duration(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase();
    let body = text.strip_prefix('P').filter(|body| !body.is_empty())?;
    let (date, time) = match body.split_once('T') {
        Some((_, "")) => return None,
        Some(parts) => parts,
        None => (body, ""),
    };
    let time_units = [('H', 3600.0), ('M', 60.0), ('S', 1.0)];
    let mut seconds = 0.0;
    for (mut rest, units) in [(date, &[('D', 86_400.0)][..]), (time, &time_units[..])] {
        for &(letter, unit_seconds) in units {
            if let Some((number, after)) = rest.split_once(letter) {
                let is_valid = |c: char| c.is_ascii_digit() || (c == '.' && letter == 'S');
                let number = Some(number).filter(|number| number.chars().all(is_valid))?;
                seconds += number.parse::<f64>().ok()? * unit_seconds;
                rest = after;
            }
        }
        if !rest.is_empty() {
            return None;
        }
    }
    Duration::try_from_secs_f64(seconds).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_follow_iso_8601() {
        assert_eq!(
            iso_duration("P1DT2H3M4.5S"),
            Some(Duration::from_millis(93_784_500))
        );
        assert_eq!(iso_duration("PT1H"), Some(Duration::from_hours(1)));
        for invalid in ["P", "PT", "P1H", "PT-1H", "PT1S2M", "PT1.5H", "1H", "PTS"] {
            assert_eq!(iso_duration(invalid), None, "{invalid}");
        }
    }
}
