//! Compares records with another log by number, because several jobs can have the same content and timestamp.

use std::collections::HashMap;

use types::TimestampMs;

use crate::Result;
use crate::logs::digest;
use crate::records::{BatchSource, PositionedRecord, RecordCursor};

/// The digest and the timestamp of a record. Content alone does not identify a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct RecordFingerprint(u64, TimestampMs);

impl RecordFingerprint {
    pub(crate) fn of(record: &PositionedRecord) -> Self {
        Self(digest(record), record.timestamp_ms)
    }
}

/// The number of records with each fingerprint.
#[derive(Debug, Default)]
pub(crate) struct RecordMultiset(HashMap<RecordFingerprint, usize>);

impl RecordMultiset {
    pub(crate) fn add(&mut self, record: &PositionedRecord) {
        *self.0.entry(RecordFingerprint::of(record)).or_default() += 1;
    }

    /// Removes one record like this one, and returns whether there was any.
    pub(crate) fn take(&mut self, record: &PositionedRecord) -> bool {
        let key = RecordFingerprint::of(record);
        let count = self.0.remove(&key).unwrap_or(0);
        if count > 1 {
            self.0.insert(key, count - 1);
        }
        count > 0
    }

    /// Removes all records like this one.
    pub(crate) fn remove_all(&mut self, record: &PositionedRecord) {
        self.0.remove(&RecordFingerprint::of(record));
    }

    /// Leaves the records that `log` lacks. Each of its records stands for only one.
    pub(crate) async fn subtract(&mut self, mut log: RecordCursor<impl BatchSource>) -> Result<()> {
        while !self.is_empty()
            && let Some(record) = log.next().await?
        {
            self.take(&record);
        }
        Ok(())
    }

    /// Keeps the fingerprints that `other` has too, with their full counts.
    pub(crate) fn retain_shared(&mut self, other: &Self) {
        self.0.retain(|key, _| other.0.contains_key(key));
    }

    pub(crate) fn contains(&self, fingerprint: RecordFingerprint) -> bool {
        self.0.contains_key(&fingerprint)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn distinct_count(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn total(&self) -> usize {
        self.0.values().sum()
    }
}
