//! The names of the levels of `metadata.version`, and the feature levels of each Kafka release.

use crate::failure::{CommandFailure, Result};

/// The feature whose levels have names.
pub(super) const METADATA_VERSION: &str = "metadata.version";

/// The level of the first of [`NAMES`].
const FIRST_LEVEL: i16 = 7;
const NAMES: [&str; 27] = [
    "3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2",
    "3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0",
    "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0",
    "4.4-IV0", "4.4-IV1", "4.4-IV2",
];
/// The newest release.
pub(super) const LATEST: &str = NAMES[NAMES.len() - 1];

/// For each of Kafka's other features, the `metadata.version` from which its levels 1, 2, ... are the default.
const DEFAULTS: [(&str, &[i16]); 6] = [
    ("kraft.version", &[21]),
    ("transaction.version", &[24, 24]),
    ("group.version", &[22]),
    ("eligible.leader.replicas.version", &[26]),
    ("share.version", &[28, 31]),
    ("streams.version", &[29]),
];

/// A level as Kafka's tools print it.
pub(super) fn text(feature: &str, level: i16) -> String {
    if feature != METADATA_VERSION {
        return level.to_string();
    }
    let found = (FIRST_LEVEL..)
        .zip(NAMES)
        .find(|(known, _)| *known == level);
    found.map_or_else(|| format!("UNKNOWN {level}"), |(_, name)| name.to_owned())
}

/// The level of `metadata.version` for `4.0-IV1`, or the last one of a release for `4.0` and `4.0.1`.
///
/// # Errors
/// The version is unknown.
pub(super) fn metadata_level(version: &str) -> Result<i16> {
    let release = version.split('.').take(2).collect::<Vec<_>>().join(".");
    let is_meant = |name: &str| name == release || name.split('-').next() == Some(&release);
    let levels = (FIRST_LEVEL..)
        .zip(NAMES)
        .filter(|(_, name)| is_meant(name));
    levels.map(|(level, _)| level).max().ok_or_else(|| {
        CommandFailure::failed(format!(
            "Unknown metadata.version '{version}'. Supported metadata.version are: {}",
            NAMES.join(", ")
        ))
    })
}

/// The default level of each of Kafka's other features at a level of `metadata.version`.
pub(super) fn defaults(metadata_level: i16) -> [(&'static str, i16); 6] {
    DEFAULTS.map(|(feature, since)| {
        let reached = since
            .iter()
            .map(|level| i16::from(*level <= metadata_level));
        (feature, reached.sum())
    })
}
