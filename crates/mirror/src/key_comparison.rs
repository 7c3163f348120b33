//! Compares the newest record of each key in two logs, because each cluster compacts at its own times.
//!
//! Memory is bounded: a pass over both logs holds only the keys with the lowest hashes that no earlier pass has compared.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::RangeInclusive;

use types::Offset;

use crate::records::PositionedRecord;

/// The keys of one pass, in about 400 MB.
pub(crate) const PASS_KEYS_MAX: usize = 4_000_000;

/// Digests that no value has, because those are odd.
const NO_RECORD: u64 = 0;
const TOMBSTONE: u64 = 2;

/// The differences between two logs that are no fault.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyTolerance {
    /// A key with a record from this offset of the source on is not compared.
    pub(crate) copied_end: Offset,
    /// The target may have deleted the copies of the records before this offset.
    pub(crate) kept_from: Offset,
    /// The source's retention may have deleted the records before this offset.
    pub(crate) expired_end: Offset,
    pub(crate) preserves_offsets: bool,
}

/// The result of all passes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyCounts {
    pub(crate) same: u64,
    /// Keys that only the copy has.
    pub(crate) extra: u64,
    /// Keys that differ, unless another producer has written their newest record in the copy.
    pub(crate) wrong: u64,
    /// The first record of the source that is the newest of its key only there.
    pub(crate) missing: Option<Offset>,
}

/// The digests and the offsets of a key's newest record in each log.
#[derive(Clone, Copy, Default)]
struct KeyVersions {
    original: u64,
    copy: u64,
    offset: Offset,
    copy_offset: Offset,
    is_foreign: bool,
}

/// Takes all records of the copy and of the source, until [`Self::end_pass`] returns the result.
pub(crate) struct KeyComparison {
    tolerance: KeyTolerance,
    keys_max: usize,
    hasher: RandomState,
    /// The hashes of this pass. The range shrinks whenever it has too many keys.
    hashes: RangeInclusive<u64>,
    keys: BTreeMap<u64, KeyVersions>,
    counts: KeyCounts,
    /// The first offset of the copy whose record is known to be in the source.
    first_shared: Offset,
    /// The last key that only the copy has, and that the passes so far have put down to retention.
    last_expired: Option<KeyVersions>,
}

impl KeyComparison {
    pub(crate) fn new(tolerance: KeyTolerance, keys_max: usize) -> Self {
        Self {
            tolerance,
            keys_max,
            hasher: RandomState::new(),
            hashes: 0..=u64::MAX,
            keys: BTreeMap::new(),
            counts: KeyCounts::default(),
            first_shared: Offset::MAX,
            last_expired: None,
        }
    }

    pub(crate) fn add_copy(&mut self, copy: &PositionedRecord, is_foreign: bool) {
        self.update(copy, |key, digest| {
            (key.copy, key.copy_offset, key.is_foreign) = (digest, copy.offset, is_foreign);
        });
    }

    pub(crate) fn add_original(&mut self, original: &PositionedRecord) {
        self.update(original, |key, digest| {
            (key.original, key.offset) = (digest, original.offset);
        });
    }

    /// The source still has the record at this offset of the copy.
    pub(crate) fn note_shared(&mut self, copy_offset: Offset) {
        self.first_shared = self.first_shared.min(copy_offset);
    }

    fn update(&mut self, item: &PositionedRecord, change: impl FnOnce(&mut KeyVersions, u64)) {
        let (record, hash) = (&item.record, self.hasher.hash_one(&item.record.key));
        if !self.hashes.contains(&hash) {
            return;
        }
        let headers = Vec::from_iter(record.headers.iter().map(|it| (&*it.key, &it.value)));
        let value = record.value.as_ref();
        let digest = value.map_or(TOMBSTONE, |it| self.hasher.hash_one((it, headers)) | 1);
        change(self.keys.entry(hash).or_default(), digest);
        if self.keys.len() > self.keys_max
            && let Some((highest, _key)) = self.keys.pop_last()
        {
            self.hashes = *self.hashes.start()..=highest - 1;
        }
    }

    /// `None` if further keys need another pass.
    pub(crate) fn end_pass(&mut self) -> Option<KeyCounts> {
        let (mut keys, copied_end) = (std::mem::take(&mut self.keys), self.tolerance.copied_end);
        keys.retain(|_, key| key.original == NO_RECORD || key.offset < copied_end);
        for key in keys.values().filter(|key| key.original == key.copy) {
            self.note_shared(key.copy_offset);
        }
        // This pass may have found an earlier shared record.
        let expired = self.last_expired.take();
        for key in keys.into_values().chain(expired) {
            self.judge(key);
        }
        let Some(next) = self.hashes.end().checked_add(1) else {
            return Some(self.counts);
        };
        self.hashes = next..=u64::MAX;
        None
    }

    fn judge(&mut self, key: KeyVersions) {
        let (tolerance, counts) = (&self.tolerance, &mut self.counts);
        let is_in_place = !tolerance.preserves_offsets || key.offset == key.copy_offset;
        // Retention deletes from the start, so it cannot explain a key that follows a record which the source still has.
        let may_have_expired = if tolerance.preserves_offsets {
            key.copy_offset < tolerance.expired_end
        } else {
            tolerance.expired_end > 0 && key.copy_offset < self.first_shared
        };
        match (key.original, key.copy) {
            (NO_RECORD | TOMBSTONE, NO_RECORD | TOMBSTONE) => {}
            (_, NO_RECORD) if key.offset < tolerance.kept_from => {}
            (original, copy) if original == copy && is_in_place => counts.same += 1,
            (NO_RECORD, _) if may_have_expired => {
                let both = self.last_expired.into_iter().chain([key]);
                self.last_expired = both.max_by_key(|key| key.copy_offset);
            }
            (NO_RECORD, _) => {
                counts.extra += 1;
                counts.wrong += u64::from(!key.is_foreign);
            }
            _ => {
                counts.missing = counts.missing.into_iter().chain([key.offset]).min();
                counts.wrong += u64::from(!key.is_foreign);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::{BatchBuilder, Compression};

    use super::*;
    use crate::records::PositionedRecords;

    const KEY_COUNT: u32 = 1000;
    const STRICT: KeyTolerance = KeyTolerance {
        copied_end: Offset::MAX,
        kept_from: 0,
        expired_end: 0,
        preserves_offsets: false,
    };

    fn log(records: impl Iterator<Item = (u32, Option<&'static str>)>) -> Vec<PositionedRecord> {
        let mut builder = BatchBuilder::new(Compression::None);
        for (key, value) in records {
            let (key, value) = (key.to_be_bytes(), value.map(str::as_bytes));
            builder.append(1, Some(&key), value, &[]).unwrap();
        }
        let records = PositionedRecords::of(&builder.build().unwrap()).unwrap();
        records.map(Result::unwrap).collect()
    }

    /// The result, and the number of passes.
    fn compare(
        (source, copy): (&[PositionedRecord], &[PositionedRecord]),
        tolerance: KeyTolerance,
        keys_max: usize,
    ) -> (KeyCounts, usize) {
        let (mut comparison, mut pass_count) = (KeyComparison::new(tolerance, keys_max), 0);
        loop {
            for record in copy {
                comparison.add_copy(record, false);
                assert!(comparison.keys.len() <= keys_max);
            }
            for record in source {
                comparison.add_original(record);
                assert!(comparison.keys.len() <= keys_max);
            }
            pass_count += 1;
            if let Some(counts) = comparison.end_pass() {
                return (counts, pass_count);
            }
        }
    }

    #[test]
    fn any_number_of_keys_is_compared_within_the_limit() {
        let all = |value| (0..KEY_COUNT).map(move |key| (key, Some(value)));
        // The source has compacted its old values and the tombstone of key 7 away. The copy misses two later records.
        let source = all("new").filter(|(key, _)| *key != 7);
        let source = log(source.chain([(8, None), (9, Some("newer"))]));
        let copy = log(all("old").chain(all("new")));
        let expected = KeyCounts {
            same: 997,
            extra: 1,
            wrong: 3,
            missing: Some(999),
        };
        for (keys_max, pass_count) in [(1000, 1), (999, 2), (64, 16)] {
            let found = compare((&source, &copy), STRICT, keys_max);
            assert_eq!(found, (expected, pass_count));
        }
    }

    #[test]
    fn retention_explains_only_keys_before_the_first_shared_record_of_any_pass() {
        let tolerance = KeyTolerance {
            expired_end: 10,
            ..STRICT
        };
        let copy = log((0..100).map(|key| (key, Some("v"))));
        let kept = (10..100).filter(|key| *key != 11);
        let source = log(kept.map(|key| (key, Some("v"))));
        for keys_max in [1, 10, 100] {
            let (counts, _) = compare((&source, &copy), tolerance, keys_max);
            assert_eq!((counts.same, counts.wrong), (89, 1));
        }
    }
}
