//! Merges the records of many partitions in order, and buffers at most one page of them.
//!
//! A record is ranked by the furthest timestamp that its cursor has reached, so each partition
//! stays in offset order. A record is emitted once no cursor can yield an earlier one. A record
//! that does not fit on the page is dropped and its cursor is rewound to it, so the cursors always
//! point at the start of the next page.

use std::collections::BTreeMap;

use types::{Offset, TimestampMs};

use super::partition_cursor::{PartitionCursor, SearchDirection};

/// The rank and the partition of a cursor, in the order of the search.
type Progress = (i64, i64);

/// The cursors of a search, and the records that cannot be emitted yet.
#[derive(Debug)]
pub(super) struct RecordMerger<T> {
    pub direction: SearchDirection,
    pub cursors: Vec<PartitionCursor>,
    /// How many more records the page takes, those that wait included.
    capacity: usize,
    /// The cursor index, offset and record, keyed by progress and offset in search order.
    waiting: BTreeMap<(Progress, i64), (usize, Offset, T)>,
}

impl<T> RecordMerger<T> {
    pub(super) fn new(
        direction: SearchDirection,
        cursors: Vec<PartitionCursor>,
        capacity: usize,
    ) -> Self {
        Self {
            direction,
            cursors,
            capacity,
            waiting: BTreeMap::new(),
        }
    }

    pub(super) fn capacity(&self) -> usize {
        self.capacity
    }

    /// The cursors that may bring a record for this page, the one that is furthest behind first.
    pub(super) fn wanted(&self) -> Vec<usize> {
        let all = 0..self.cursors.len();
        let mut wanted: Vec<_> = all.filter(|index| self.is_wanted(*index)).collect();
        wanted.sort_unstable_by_key(|index| self.progress(*index));
        wanted
    }

    /// Whether the cursor may bring a record for this page.
    pub(super) fn is_wanted(&self, index: usize) -> bool {
        let cursor = &self.cursors[index];
        let is_open = !cursor.is_held && !cursor.is_missing && cursor.remaining(self.direction) > 0;
        is_open && self.has_capacity_at(self.progress(index))
    }

    fn has_capacity_at(&self, progress: Progress) -> bool {
        let last = self.waiting.last_key_value();
        self.waiting.len() < self.capacity || last.is_some_and(|((last, _), _)| progress < *last)
    }

    fn progress(&self, index: usize) -> Progress {
        let cursor = &self.cursors[index];
        (cursor.rank, self.direction.order(cursor.partition.into()))
    }

    /// Takes the next record of a cursor. `false` if it is one for a later page, as are all after
    /// it in its cursor.
    pub(super) fn offer(
        &mut self,
        index: usize,
        (offset, timestamp_ms): (Offset, TimestampMs),
        make: impl FnOnce() -> T,
    ) -> bool {
        let position = self.direction.exit(&(offset..offset + 1));
        self.pass(index, position, Some(timestamp_ms));
        let progress = self.progress(index);
        if !self.has_capacity_at(progress) {
            self.hold(index, offset);
            return false;
        }
        let key = (progress, self.direction.order(offset));
        self.waiting.insert(key, (index, offset, make()));
        if self.waiting.len() > self.capacity
            && let Some((_, (other, offset, _))) = self.waiting.pop_last()
        {
            self.hold(other, offset);
        }
        true
    }

    /// Moves a cursor past records that are not looked for, the last of which has this timestamp.
    pub(super) fn pass(&mut self, index: usize, to: Offset, timestamp_ms: Option<TimestampMs>) {
        let cursor = &mut self.cursors[index];
        cursor.position = to;
        let rank = timestamp_ms.map(|ms| self.direction.order(ms));
        cursor.rank = cursor.rank.max(rank.unwrap_or(i64::MIN));
    }

    fn hold(&mut self, index: usize, offset: Offset) {
        let cursor = &mut self.cursors[index];
        cursor.position = self.direction.entry(&(offset..offset + 1));
        cursor.is_held = true;
    }

    /// The records whose turn it is.
    pub(super) fn take_ready(&mut self) -> Vec<T> {
        let wanted = (0..self.cursors.len()).filter(|index| self.is_wanted(*index));
        let slowest = wanted.map(|index| self.progress(index)).min();
        self.take_until(slowest.unwrap_or((i64::MAX, i64::MAX)))
    }

    /// All records that wait, because the search ends early.
    pub(super) fn take_all(&mut self) -> Vec<T> {
        self.take_until((i64::MAX, i64::MAX))
    }

    fn take_until(&mut self, progress: Progress) -> Vec<T> {
        let mut taken = Vec::new();
        while let Some(first) = self.waiting.first_entry()
            && first.key().0 <= progress
        {
            taken.push(first.remove().2);
        }
        self.capacity -= taken.len();
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Found = Vec<(usize, Offset)>;

    /// One page of logs that are given as timestamps and are read two records at a time, and the positions after it.
    fn page(
        logs: &[&[i64]],
        at: &[Offset],
        direction: SearchDirection,
        room: usize,
    ) -> (Found, Vec<Offset>) {
        let cursors = (0..).zip(logs).zip(at).map(|((partition, log), at)| {
            PartitionCursor::new(partition, 0..i64::try_from(log.len()).expect("short"), *at)
        });
        let mut merge = RecordMerger::new(direction, cursors.collect(), room);
        let mut found = Vec::new();
        while let Some(index) = merge.wanted().first().copied() {
            for _ in 0..merge.cursors[index].remaining(direction).min(2) {
                let offset = merge.cursors[index].position
                    - i64::from(direction == SearchDirection::Backward);
                let ms = logs[index][usize::try_from(offset).expect("in the log")];
                if !merge.offer(index, (offset, ms), || (index, offset)) {
                    break;
                }
                assert!(merge.waiting.len() <= room);
            }
            found.extend(merge.take_ready());
        }
        (found, merge.cursors.iter().map(|it| it.position).collect())
    }

    fn pages(
        logs: &[&[i64]],
        mut at: Vec<Offset>,
        direction: SearchDirection,
        room: usize,
    ) -> Found {
        let mut all = Vec::new();
        loop {
            let (found, next) = page(logs, &at, direction, room);
            at = next;
            let is_last = found.len() < room;
            all.extend(found);
            if is_last {
                return all;
            }
        }
    }

    #[test]
    fn pages_of_any_size_have_all_records_once_in_the_order_of_time() {
        let logs: [&[i64]; 4] = [&[1, 4, 4, 9], &[], &[2, 3, 4, 5, 6], &[7]];
        let wanted = [
            (0, 0),
            (2, 0),
            (2, 1),
            (0, 1),
            (0, 2),
            (2, 2),
            (2, 3),
            (2, 4),
            (3, 0),
            (0, 3),
        ];
        for room in 1..12 {
            assert_eq!(
                pages(&logs, vec![0; 4], SearchDirection::Forward, room),
                wanted
            );
            let mut back = pages(&logs, vec![4, 0, 5, 1], SearchDirection::Backward, room);
            back.reverse();
            assert_eq!(back, wanted);
        }
    }

    #[test]
    fn a_partition_keeps_its_order_where_timestamps_go_back() {
        let logs: [&[i64]; 2] = [&[5, 1, 8, -1, 3], &[i64::MAX, 2, 2]];
        for room in 1..9 {
            let found = pages(&logs, vec![0; 2], SearchDirection::Forward, room);
            let of = |cursor| found.iter().filter(move |it| it.0 == cursor).map(|it| it.1);
            assert!(of(0).eq(0..5) && of(1).eq(0..3), "{found:?}");
        }
    }
}
