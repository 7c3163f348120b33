//! `cordoned.log.dirs` (KIP-1066): the log directories that get no new replicas.

use std::path::{Path, PathBuf};

use config::ConfigValue;
use config::server::ServerConfig;
use metadata::MetadataImage;
use types::DirectoryId;

use crate::broker_core::BrokerCore;

pub(crate) const CORDONED_KEY: &str = "cordoned.log.dirs";
const ALL: &str = "*";

/// A log directory's path as clients see it.
pub(crate) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

fn is_match(entry: &str, log_dir: &Path) -> bool {
    entry == ALL || absolute(Path::new(entry)) == absolute(log_dir)
}

/// The online directories that are cordoned.
pub(crate) fn cordoned_ids(state: &BrokerCore, image: &MetadataImage) -> Vec<DirectoryId> {
    let value = state.with_broker_layers(image, |layers| layers.broker_value(CORDONED_KEY));
    let Some(ConfigValue::List(mut entries)) = value else {
        return Vec::new();
    };
    if entries.len() > 1 {
        entries.retain(|entry| entry != ALL);
    }
    let dirs = state.log_dirs.status().into_iter();
    dirs.filter(|dir| {
        dir.offline.is_none() && entries.iter().any(|entry| is_match(entry, &dir.path))
    })
    .map(|dir| dir.directory_id)
    .collect()
}

fn entries_of(value: &str) -> impl Iterator<Item = &str> {
    value
        .split(',')
        .map(str::trim)
        .filter(|entry| !entry.is_empty())
}

/// Whether `value` only has entries of `current`, so that it is valid without a look at the broker's `log.dirs`.
pub(crate) fn is_subset(value: &str, current: &str) -> bool {
    entries_of(value).all(|entry| entries_of(current).any(|known| known == entry))
}

/// Checks `cordoned.log.dirs` in a node's configuration.
///
/// # Errors
/// The value is neither `*` nor a list of entries of `log.dirs`.
pub fn check_cordoned_log_dirs(config: &ServerConfig) -> Result<(), String> {
    let value = config.properties.get(CORDONED_KEY).unwrap_or_default();
    validate(value, &config.log_dirs)
}

/// Checks that a value is `*`, or names only entries of `log.dirs`.
pub(crate) fn validate(value: &str, log_dirs: &[PathBuf]) -> Result<(), String> {
    let mut entries: Vec<_> = entries_of(value).collect();
    if entries.len() > 1 && entries.contains(&ALL) {
        return Err(format!(
            "When {CORDONED_KEY} is set to {ALL}, it must not contain other values"
        ));
    }
    entries.retain(|entry| !log_dirs.iter().any(|dir| is_match(entry, dir)));
    if entries.is_empty() {
        return Ok(());
    }
    Err(format!(
        "All entries in {CORDONED_KEY} must be present in log.dirs. Missing entries: {}",
        entries.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subset_of_cordoned_log_dirs_adds_no_entry() {
        assert!(is_subset("", "") && is_subset("/b", "/a, /b"));
        assert!(!is_subset("/a,/b", "/a") && !is_subset("*", ""));
    }

    #[test]
    fn cordoned_log_dirs_is_a_wildcard_or_a_subset_of_log_dirs() {
        let log_dirs = ["/a", "b"].map(PathBuf::from);
        let resolved = absolute(Path::new("b")).display().to_string();
        for value in ["", "*", "/a/", "/a, b", &resolved] {
            assert_eq!(validate(value, &log_dirs), Ok(()), "{value}");
        }
        for value in ["*,/a", "/c", "/a,/a/b"] {
            assert!(validate(value, &log_dirs).is_err(), "{value}");
        }
    }
}
