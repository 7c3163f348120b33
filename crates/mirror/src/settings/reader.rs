//! Looks up keys under several prefixes, and records which keys were read.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use config::Properties;

use super::patterns::NamePatterns;

/// The longest interval, a year: it is added to the time of a clock.
const SECONDS_MAX: u64 = 365 * 24 * 3600;
/// Up to this many letters of a key count as mistyped.
const TYPOS_MAX: usize = 2;

/// A key whose value cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {reason}")]
pub struct MirrorKeyError {
    /// The key, as it stands in the file.
    pub key: String,
    /// What is wrong, and what would be right.
    pub reason: String,
}

impl MirrorKeyError {
    pub(super) fn new(key: &str, reason: impl Into<String>) -> Self {
        let (key, reason) = (key.to_owned(), reason.into());
        Self { key, reason }
    }
}

/// A configuration file, and the keys that have been read from it.
pub(super) struct MirrorConfigReader<'a> {
    pub(super) properties: &'a Properties,
    asked: RefCell<BTreeSet<String>>,
}

impl<'a> MirrorConfigReader<'a> {
    pub(super) fn new(properties: &'a Properties) -> Self {
        let asked = RefCell::default();
        Self { properties, asked }
    }

    /// The keys with these prefixes, of which the first counts most.
    pub(super) const fn under(&self, prefixes: Vec<String>) -> MirrorConfigScope<'_> {
        MirrorConfigScope {
            reader: self,
            prefixes,
        }
    }

    /// The keys of the file that were never asked for, each with one that was, if that is nearly the same.
    pub(super) fn unread(&self) -> Vec<(&'a str, Option<String>)> {
        let asked = self.asked.borrow();
        let meant = |key: &str| {
            let similar = asked
                .iter()
                .filter(|it| it.len().abs_diff(key.len()) <= TYPOS_MAX);
            let distances = similar.map(|it| (strsim::damerau_levenshtein(key, it), it));
            let nearest = distances.min().filter(|(typos, _)| *typos <= TYPOS_MAX);
            nearest.map(|(_, it)| it.clone())
        };
        let keys = self.properties.iter().map(|(key, _)| key);
        let unread = keys.filter(|key| !asked.contains(*key));
        unread.map(|key| (key, meant(key))).collect()
    }
}

/// The keys of a cluster or of a flow.
pub(super) struct MirrorConfigScope<'a> {
    reader: &'a MirrorConfigReader<'a>,
    prefixes: Vec<String>,
}

impl MirrorConfigScope<'_> {
    /// The value, made by `parse`, which says what would be right if it fails.
    pub(super) fn get<T>(
        &self,
        name: &str,
        parse: impl FnOnce(&str) -> Result<T, String>,
    ) -> Result<Option<T>, MirrorKeyError> {
        let keys = self.prefixes.iter().map(|prefix| format!("{prefix}{name}"));
        let keys: Vec<String> = keys.collect();
        self.reader.asked.borrow_mut().extend(keys.iter().cloned());
        let properties = self.reader.properties;
        let found = keys
            .iter()
            .find_map(|key| Some((key, properties.get(key)?)));
        let parsed = found
            .map(|(key, text)| parse(text.trim()).map_err(|why| MirrorKeyError::new(key, why)));
        parsed.transpose()
    }

    pub(super) fn text(&self, name: &str) -> Result<Option<String>, MirrorKeyError> {
        self.get(name, |text| match text.is_empty() {
            true => Err("it is empty".to_owned()),
            false => Ok(text.to_owned()),
        })
    }

    /// Whether the value is the second of two words; `default` if there is none.
    pub(super) fn either(
        &self,
        name: &str,
        words: [&str; 2],
        default: bool,
    ) -> Result<bool, MirrorKeyError> {
        Ok(self.maybe_either(name, words)?.unwrap_or(default))
    }

    /// Whether the value is the second of the words; `None` if the key is not set.
    pub(super) fn maybe_either(
        &self,
        name: &str,
        words: [&str; 2],
    ) -> Result<Option<bool>, MirrorKeyError> {
        let [first, second] = words;
        self.get(name, |text| match text.to_ascii_lowercase() {
            word if word == first => Ok(false),
            word if word == second => Ok(true),
            word if word.contains('#') => Err(format!(
                "`{text}` is neither {first} nor {second}; a comment needs a line of its own"
            )),
            _ => Err(format!("`{text}` is neither {first} nor {second}")),
        })
    }

    pub(super) fn switch(&self, name: &str, default: bool) -> Result<bool, MirrorKeyError> {
        self.either(name, ["false", "true"], default)
    }

    pub(super) fn patterns(
        &self,
        name: &str,
        default: &str,
    ) -> Result<NamePatterns, MirrorKeyError> {
        let given = self.get(name, NamePatterns::parse)?;
        Ok(given.unwrap_or_else(|| NamePatterns::parse(default).unwrap_or_default()))
    }

    /// A replication factor; -1 is the default of the brokers.
    pub(super) fn factor(&self, name: &str) -> Result<Option<i16>, MirrorKeyError> {
        self.get(name, |text| {
            let factor = text.parse().ok().filter(|it| *it == -1 || *it > 0);
            factor.ok_or_else(|| format!("`{text}` is not a valid replication factor"))
        })
    }

    /// `NAME.interval.seconds`, unless `NAME.enabled` is false or the number is negative.
    pub(super) fn interval(
        &self,
        name: &str,
        (is_on, seconds): (bool, i64),
    ) -> Result<Option<Duration>, MirrorKeyError> {
        let is_on = self.switch(&format!("{name}.enabled"), is_on)?;
        let given = self.get(&format!("{name}.interval.seconds"), |text| {
            let number = text.parse::<i64>();
            number.map_err(|_no_number| format!("`{text}` is not a valid number of seconds"))
        })?;
        let seconds = u64::try_from(given.unwrap_or(seconds)).ok();
        let seconds = seconds.filter(|_| is_on).map(|it| it.clamp(1, SECONDS_MAX));
        Ok(seconds.map(Duration::from_secs))
    }
}
