//! Order by key: a record may be delivered only when all earlier records of its key are finished.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use types::Offset;

/// Bounds the locks that ended with a former leader or a dropped share partition, without their holders' knowledge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostLocks {
    /// All locked records are below this offset.
    pub end_offset: Offset,
    /// When the last lock would have expired, on the monotonic clock.
    pub until: Duration,
}

impl LostLocks {
    /// The bounds that cover both.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self {
            end_offset: self.end_offset.max(other.end_offset),
            until: self.until.max(other.until),
        }
    }
}

/// The key hashes of the records whose finish is not committed. Keys with equal hashes share one order.
#[derive(Debug, Default)]
pub(crate) struct KeyOrder {
    /// The keys of all unfinished records below this offset are known.
    pub(crate) scanned: Offset,
    /// The size of the delivery for which keys were last learned, or 0 if it had none of those records.
    pub(crate) scan_yield: Option<i64>,
    /// Blocks every record with a key that a member may still be working on.
    pub(crate) lost_locks: Option<LostLocks>,
    by_offset: BTreeMap<Offset, u64>,
    by_key: BTreeSet<(u64, Offset)>,
}

impl KeyOrder {
    pub(crate) fn insert(&mut self, offset: Offset, key: u64) {
        self.by_offset.insert(offset, key);
        self.by_key.insert((key, offset));
    }

    /// How many unknown records a fetch may search that has `available_count` others to deliver. They may all be blocked,
    /// so the search grows only while it succeeds. It has no limit if the member would otherwise be idle.
    pub(crate) fn scan_limit(&self, available_count: i64) -> i64 {
        match available_count.max(2 * self.scan_yield.unwrap_or(1)) {
            0 => i64::MAX,
            limit => limit,
        }
    }

    fn offsets_of(&self, key: u64) -> impl Iterator<Item = Offset> {
        self.by_key
            .range((key, Offset::MIN)..=(key, Offset::MAX))
            .map(|(_, offset)| *offset)
    }

    pub(crate) fn is_blocked(&self, offset: Offset) -> bool {
        let may_be_held = self.lost_locks.is_some_and(|lost| offset < lost.end_offset);
        self.by_offset
            .get(&offset)
            .is_some_and(|key| may_be_held || self.offsets_of(*key).next() != Some(offset))
    }

    /// Ends the wait for lost locks if they have expired, and returns the records that it has blocked.
    pub(crate) fn expire_lost_locks(&mut self, now: Duration) -> Vec<Offset> {
        let expired = self.lost_locks.take_if(|lost| lost.until <= now);
        let blocked = expired
            .into_iter()
            .flat_map(|lost| self.by_offset.range(..lost.end_offset));
        blocked.map(|(offset, _)| *offset).collect()
    }

    /// Forgets the records in `offsets`, and returns the records that are now the first of their keys.
    pub(crate) fn finish(&mut self, offsets: Range<Offset>) -> Vec<Offset> {
        let mut keys = Vec::new();
        while let Some((&offset, &key)) = self.by_offset.range(offsets.clone()).next() {
            self.by_offset.remove(&offset);
            self.by_key.remove(&(key, offset));
            keys.push(key);
        }
        keys.into_iter()
            .filter_map(|key| self.offsets_of(key).next())
            .collect()
    }

    /// The record below `end` that the most others below `end` wait for, and their number.
    pub(crate) fn hot_key(&self, end: Offset) -> Option<(Offset, usize)> {
        let mut keys = BTreeMap::new();
        for (offset, key) in self.by_offset.range(..end) {
            keys.entry(key)
                .and_modify(|(_, waiting)| *waiting += 1)
                .or_insert((*offset, 0));
        }
        keys.into_values()
            .filter(|(_, waiting)| *waiting > 0)
            .max_by_key(|(_, waiting)| *waiting)
    }
}
