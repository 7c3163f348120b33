//! Compares the records of replicas that compact independently. Pure.
//!
//! Replicas that have a record at the same offset must have the same one. A replica may lack a record only in these cases:
//!
//! | The record | Condition |
//! |---|---|
//! | has no key, or was aborted | None |
//! | has a key | A later committed record has the same key. |
//! | is a tombstone | The replica has no earlier record with its key. |
//! | is a transaction marker | The replica has no record of the transaction that is still transactional. |
//!
//! Compaction also makes the records of a committed transaction plain ones.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};

use bytes::Bytes;
use protocol::records::{Outcome, RecordHeader};
use types::{LeaderEpoch, Offset, ProducerId, TimestampMs};

/// One bit for each replica, in their order.
type ReplicaSet = u64;

/// The most replicas that can be compared.
pub(super) const REPLICAS_MAX: usize = ReplicaSet::BITS as usize;

/// The parts of a record that compaction does not change, and its kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ComparedRecord {
    pub(super) offset: Offset,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) producer_id: ProducerId,
    pub(super) kind: ComparedRecordKind,
    pub(super) timestamp_ms: TimestampMs,
    pub(super) key: Option<Bytes>,
    pub(super) value: Option<Bytes>,
    pub(super) headers: Vec<RecordHeader>,
}

impl ComparedRecord {
    fn is_transactional(&self) -> bool {
        self.kind == ComparedRecordKind::Transactional
    }

    /// Whether `other` is this record, or what compaction makes of it.
    fn matches(&self, other: &Self) -> bool {
        if !self.is_transactional() || other.kind != ComparedRecordKind::Plain {
            return self == other;
        }
        let kind = other.kind;
        *other
            == Self {
                kind,
                ..self.clone()
            }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ComparedRecordKind {
    Plain,
    Transactional,
    Marker(Outcome),
}

/// A difference that compaction does not explain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RecordDifference {
    /// Replicas have different records at this offset.
    Conflict(Offset),
    /// A replica lacks the record at this offset.
    Missing(Offset),
}

impl RecordDifference {
    pub(super) const fn offset(self) -> Offset {
        let (Self::Conflict(offset) | Self::Missing(offset)) = self;
        offset
    }
}

/// Receives the records of all replicas in the order of their offsets.
#[derive(Debug)]
pub(super) struct CompactedComparison {
    all: ReplicaSet,
    /// The exclusive end of the compared offsets. Later records only explain why earlier ones are missing.
    end_offset: Offset,
    /// Keys are stored as hashes. Each comparison has its own seed, so a collision does not recur.
    hasher: RandomState,
    keys: HashMap<u64, KeyState>,
    open_transactions: HashMap<ProducerId, Vec<KeyedEntry>>,
    open_count: usize,
    first: Option<RecordDifference>,
}

/// A record with a key, and the replicas that have it.
#[derive(Clone, Copy, Debug)]
struct KeyedEntry {
    key_hash: u64,
    offset: Offset,
    holders: ReplicaSet,
    /// The holders for which it is not transactional.
    plain_holders: ReplicaSet,
    is_tombstone: bool,
}

/// The latest committed record of a key.
#[derive(Clone, Copy, Debug)]
struct KeyState {
    offset: Offset,
    holders: ReplicaSet,
    /// The replicas that have any committed record of the key.
    key_holders: ReplicaSet,
    is_tombstone: bool,
}

impl CompactedComparison {
    /// Requires 1 to [`REPLICAS_MAX`] replicas.
    pub(super) fn new(replica_count: usize, end_offset: Offset) -> Self {
        Self {
            all: ReplicaSet::MAX >> (REPLICAS_MAX - replica_count),
            end_offset,
            hasher: RandomState::new(),
            keys: HashMap::new(),
            open_transactions: HashMap::new(),
            open_count: 0,
            first: None,
        }
    }

    /// Takes what each replica has at the next offset at which any has a record.
    pub(super) fn on_offset(&mut self, records: &[Option<ComparedRecord>]) {
        let held = records.iter().flatten();
        let Some(record) = held.max_by_key(|record| record.is_transactional()) else {
            return;
        };
        let (mut holders, mut plain_holders) = (self.all, 0);
        if record.offset < self.end_offset {
            let replicas_with = |is_wanted: fn(&ComparedRecord) -> bool| -> ReplicaSet {
                let bits = records
                    .iter()
                    .map(|held| held.as_ref().is_some_and(is_wanted));
                (bits.enumerate())
                    .map(|(index, bit)| ReplicaSet::from(bit) << index)
                    .sum()
            };
            holders = replicas_with(|_| true);
            plain_holders = replicas_with(|held| !held.is_transactional());
            if !records.iter().flatten().all(|other| record.matches(other)) {
                self.note(RecordDifference::Conflict(record.offset));
            }
        }
        let entry = record.key.as_ref().map(|key| KeyedEntry {
            key_hash: self.hasher.hash_one(key),
            offset: record.offset,
            holders,
            plain_holders,
            is_tombstone: record.value.is_none(),
        });
        match (record.kind, entry) {
            (ComparedRecordKind::Marker(outcome), _) => self.on_marker(record, outcome, holders),
            (_, None) => {}
            (ComparedRecordKind::Plain, Some(entry)) => self.on_committed(entry),
            (ComparedRecordKind::Transactional, Some(entry)) => {
                self.open_transactions
                    .entry(record.producer_id)
                    .or_default()
                    .push(entry);
                self.open_count += 1;
            }
        }
    }

    /// How many keys and records are in memory.
    pub(super) fn entry_count(&self) -> usize {
        self.keys.len() + self.open_count
    }

    /// The difference with the lowest offset. Requires all records up to the high watermark of each replica.
    pub(super) fn finish(self) -> Option<RecordDifference> {
        let is_missing = |key: &&KeyState| {
            let expected = if key.is_tombstone {
                key.key_holders
            } else {
                self.all
            };
            key.holders != expected
        };
        let latest = self.keys.values().filter(is_missing).map(|key| key.offset);
        let open = self.open_transactions.values().flatten();
        let open = open
            .filter(|entry| entry.holders != self.all)
            .map(|entry| entry.offset);
        let missing = latest.chain(open).map(RecordDifference::Missing);
        (self.first.into_iter().chain(missing)).min_by_key(|difference| difference.offset())
    }

    fn on_marker(&mut self, marker: &ComparedRecord, outcome: Outcome, holders: ReplicaSet) {
        let entries = self.open_transactions.remove(&marker.producer_id);
        for entry in entries.unwrap_or_default() {
            self.open_count -= 1;
            if entry.holders & !entry.plain_holders & !holders != 0 {
                self.note(RecordDifference::Missing(marker.offset));
            }
            if outcome == Outcome::Commit {
                self.on_committed(entry);
            } else if entry.plain_holders != 0 {
                self.note(RecordDifference::Conflict(entry.offset));
            }
        }
    }

    /// A transaction's records arrive with its marker, so they may be older than the key's latest record.
    fn on_committed(&mut self, entry: KeyedEntry) {
        let earlier = self.keys.get(&entry.key_hash).copied();
        if earlier.is_none() && entry.offset >= self.end_offset {
            return;
        }
        let latest = earlier
            .filter(|key| key.offset > entry.offset)
            .unwrap_or(KeyState {
                offset: entry.offset,
                holders: entry.holders,
                key_holders: 0,
                is_tombstone: entry.is_tombstone,
            });
        let key_holders = entry.holders | earlier.map_or(0, |key| key.key_holders);
        self.keys.insert(
            entry.key_hash,
            KeyState {
                key_holders,
                ..latest
            },
        );
    }

    fn note(&mut self, difference: RecordDifference) {
        self.first.get_or_insert(difference);
    }
}

#[cfg(test)]
mod tests {
    use super::RecordDifference::{Conflict, Missing};
    use super::*;

    /// Reads `k=v` as a record, `k=` as a tombstone, `=v` as a record without a key, and `.` as a gap. The prefix `t`
    /// makes a record transactional, the suffix `'` gives it a later epoch, and `COMMIT` and `ABORT` are markers.
    fn record(offset: Offset, word: &str) -> Option<ComparedRecord> {
        let bytes = |text: &str| (!text.is_empty()).then(|| Bytes::from(text.to_owned()));
        let (kind, text) = match (word, word.strip_prefix('t')) {
            (".", _) => return None,
            ("COMMIT", _) => (ComparedRecordKind::Marker(Outcome::Commit), "="),
            ("ABORT", _) => (ComparedRecordKind::Marker(Outcome::Abort), "="),
            (_, Some(text)) => (ComparedRecordKind::Transactional, text),
            (_, None) => (ComparedRecordKind::Plain, word),
        };
        let (key, value) = text
            .trim_end_matches('\'')
            .split_once('=')
            .expect("a record");
        Some(ComparedRecord {
            offset,
            leader_epoch: LeaderEpoch(i32::from(word.ends_with('\''))),
            producer_id: ProducerId(1),
            kind,
            timestamp_ms: 0,
            key: bytes(key),
            value: bytes(value),
            headers: Vec::new(),
        })
    }

    /// Compares as far as the shorter log goes.
    fn compare(one: &str, other: &str) -> Option<RecordDifference> {
        let logs = [one, other].map(|log| Vec::from_iter(log.split_whitespace()));
        let lengths = logs.each_ref().map(Vec::len);
        let end = Offset::try_from(lengths[0].min(lengths[1])).expect("small");
        let mut comparison = CompactedComparison::new(2, end);
        for (offset, index) in (0..).zip(0..lengths[0].max(lengths[1])) {
            comparison.on_offset(&logs.each_ref().map(|log| record(offset, log.get(index)?)));
        }
        comparison.finish()
    }

    #[test]
    fn compaction_explains_what_it_removes() {
        for (one, other) in [
            ("a=1 b=1 a=2", ". b=1 a=2"),
            ("a=1 . a=3", ". a=2 a=3"),
            ("=1 a=1", ". a=1"),
            ("a=1 a= b=1", ". . b=1"),
            ("ta=1 ABORT b=1", ". . b=1"),
            ("ta=1 COMMIT a=2", ". . a=2"),
            ("ta=1 a=2 COMMIT", ". a=2 COMMIT"),
            ("a=1 ta=2 COMMIT", ". ta=2 COMMIT"),
            ("ta=1 COMMIT b=1", "a=1 COMMIT b=1"),
            ("ta=1 COMMIT b=1", "a=1 . b=1"),
            // The explanation is beyond the compared offsets.
            ("a=1 b=1", ". b=1 a=2"),
            ("ta=1 b=1", ". b=1 ABORT"),
        ] {
            assert_eq!(compare(one, other), None, "{one} | {other}");
            assert_eq!(compare(other, one), None, "{other} | {one}");
        }
    }

    #[test]
    fn other_differences_are_found_at_their_first_offset() {
        for (one, other, expected) in [
            ("a=1 b=1", "a=1 b=2", Conflict(1)),
            ("a=1 a=2", "a=1' a=2", Conflict(0)),
            // A former leader has kept uncommitted records where the others have compacted.
            ("a=1 u=1 v=1 b=3'", "a=1 . . b=3'", Missing(1)),
            ("u=1 b=1", ". b=2", Missing(0)),
            ("a=1 a= b=1", "a=1 . b=1", Missing(1)),
            ("a=1 ta=2 ABORT", ". ta=2 ABORT", Missing(0)),
            ("ta=1 COMMIT", ". COMMIT", Missing(0)),
            ("ta=1 ABORT b=1", "ta=1 . b=1", Missing(1)),
            ("ta=1 b=1", ". b=1", Missing(0)),
            ("ta=1 ABORT", "a=1 ABORT", Conflict(0)),
        ] {
            assert_eq!(compare(one, other), Some(expected), "{one} | {other}");
            assert_eq!(compare(other, one), Some(expected), "{other} | {one}");
        }
    }
}
