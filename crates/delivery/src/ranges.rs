//! The in-flight window of a share partition: one ordered map of ranges, which split and join.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use types::Offset;

use crate::members::MemberQueue;
use crate::{DeadLetterCause, RecordState, ShareMemberId, WriteId};

/// Offsets, with an exclusive end.
pub(crate) type Span = Range<Offset>;

/// The state of a range in memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RangeStatus {
    Available,
    BackingOff {
        until: Duration,
    },
    /// Waits for an earlier record with the same key, or for a lost lock.
    Blocked,
    Acquired {
        member: ShareMemberId,
        since: Duration,
        until: Duration,
    },
    Archiving {
        cause: DeadLetterCause,
        /// The write that stores this state. The dead letters follow its commit.
        write: WriteId,
    },
    /// Acknowledged or Archived.
    Finished(RecordState),
}

/// What all offsets of a range have in common.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RangeEntry {
    pub(crate) status: RangeStatus,
    pub(crate) deliveries: i16,
    /// The offsets that were first delivered together. Deliveries near the limit are fractions of it.
    pub(crate) cohort: Span,
}

impl RangeEntry {
    /// The entry of records that were never delivered.
    pub(crate) const fn undelivered(status: RangeStatus) -> Self {
        Self {
            status,
            deliveries: 0,
            cohort: 0..0,
        }
    }

    pub(crate) fn with(&self, status: RangeStatus) -> Self {
        Self {
            status,
            deliveries: self.deliveries,
            cohort: self.cohort.clone(),
        }
    }

    pub(crate) fn is_finished(&self) -> bool {
        matches!(self.status, RangeStatus::Finished(_))
    }

    /// The entry that stands for both neighbours, if there is one. Finished ranges always join, so that the number of
    /// ranges is bounded by the number of unfinished records, however far the window extends.
    fn joined(&self, other: &Self) -> Option<Self> {
        match (&self.status, &other.status) {
            (RangeStatus::Finished(a), RangeStatus::Finished(b)) => Some(Self {
                deliveries: self.deliveries.max(other.deliveries),
                ..Self::undelivered(RangeStatus::Finished(*a.max(b)))
            }),
            _ => (self == other).then(|| self.clone()),
        }
    }
}

/// The ranges cover `start..end` without gaps, and the first is not finished. Offsets from `end` on were never
/// delivered. The indexes and counts are maintained by `insert` and `remove` alone.
#[derive(Debug, Default)]
pub(crate) struct RangeMap {
    start: Offset,
    end: Offset,
    /// The exclusive end and the entry of each range, by its first offset.
    ranges: BTreeMap<Offset, (Offset, RangeEntry)>,
    available: BTreeSet<Offset>,
    archiving: BTreeSet<Offset>,
    deadlines: BTreeSet<(Duration, Offset)>,
    pub(crate) counts: RecordCounts,
    pub(crate) members: MemberQueue,
}

/// The number of offsets in the window, by state.
#[derive(Debug, Default)]
pub(crate) struct RecordCounts {
    pub(crate) acquired: i64,
    pub(crate) archiving: i64,
    pub(crate) finished: i64,
}

fn toggle<T: Ord>(index: &mut BTreeSet<T>, value: T, present: bool) {
    if present {
        index.insert(value);
    } else {
        index.remove(&value);
    }
}

impl RangeMap {
    pub(crate) fn new(start: Offset) -> Self {
        Self {
            start,
            end: start,
            ..Self::default()
        }
    }

    pub(crate) fn start(&self) -> Offset {
        self.start
    }

    pub(crate) fn end(&self) -> Offset {
        self.end
    }

    pub(crate) fn unfinished(&self) -> i64 {
        self.end - self.start - self.counts.finished
    }

    /// The range that contains `offset`.
    pub(crate) fn get(&self, offset: Offset) -> Option<(Span, &RangeEntry)> {
        let (first, (end, entry)) = self.ranges.range(..=offset).next_back()?;
        (offset < *end).then_some((*first..*end, entry))
    }

    /// The ranges that overlap `span`, whole.
    pub(crate) fn overlapping(&self, span: Span) -> impl Iterator<Item = (Span, &RangeEntry)> {
        let from = self
            .get(span.start)
            .map_or(span.start, |(range, _)| range.start);
        self.ranges
            .range(from..)
            .take_while(move |(first, _)| **first < span.end && !span.is_empty())
            .map(|(first, (end, entry))| (*first..*end, entry))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Span, &RangeEntry)> {
        self.overlapping(self.start..self.end)
    }

    /// The first available offsets in the window from `offset` on.
    pub(crate) fn available_from(&self, offset: Offset) -> Option<(Span, &RangeEntry)> {
        match self.get(offset) {
            Some((range, entry)) if entry.status == RangeStatus::Available => {
                Some((offset..range.end, entry))
            }
            _ => self.get(*self.available.range(offset..).next()?),
        }
    }

    pub(crate) fn archiving(&self) -> impl Iterator<Item = (Span, &RangeEntry)> {
        self.archiving.iter().filter_map(|first| self.get(*first))
    }

    /// The earliest end of a lock or a back-off, and the first offset of its range.
    pub(crate) fn next_deadline(&self) -> Option<(Duration, Offset)> {
        self.deadlines.first().copied()
    }

    /// Gives all of `span` the entry. The span must start in the window or at its end.
    pub(crate) fn set(&mut self, span: Span, mut entry: RangeEntry) {
        debug_assert!(self.start <= span.start && span.start <= self.end && !span.is_empty());
        let Span { mut start, mut end } = span;
        let mut next = self.get(start).map(|(range, _)| range.start);
        while let Some((range, old)) = next.and_then(|first| self.remove(first)) {
            next = (range.end < end).then_some(range.end);
            if range.start < start {
                self.insert(range.start..start, old.clone());
            }
            if end < range.end {
                self.insert(end..range.end, old);
            }
        }
        for neighbour in [start - 1, end] {
            if let Some((range, other)) = self.get(neighbour)
                && let Some(joined) = entry.joined(other)
            {
                self.remove(range.start);
                (start, end, entry) = (start.min(range.start), end.max(range.end), joined);
            }
        }
        self.end = self.end.max(end);
        if start == self.start && entry.is_finished() {
            self.start = end;
        } else {
            self.insert(start..end, entry);
        }
    }

    fn insert(&mut self, span: Span, entry: RangeEntry) {
        self.index(&span, &entry.status, true);
        self.ranges.insert(span.start, (span.end, entry));
    }

    fn remove(&mut self, first: Offset) -> Option<(Span, RangeEntry)> {
        let (end, entry) = self.ranges.remove(&first)?;
        self.index(&(first..end), &entry.status, false);
        Some((first..end, entry))
    }

    fn index(&mut self, span: &Span, status: &RangeStatus, present: bool) {
        let count = if present {
            span.end - span.start
        } else {
            span.start - span.end
        };
        match status {
            RangeStatus::Available => toggle(&mut self.available, span.start, present),
            RangeStatus::BackingOff { until } => {
                toggle(&mut self.deadlines, (*until, span.start), present);
            }
            RangeStatus::Blocked => {}
            RangeStatus::Acquired { member, until, .. } => {
                toggle(&mut self.deadlines, (*until, span.start), present);
                self.members.add_locks(member, count);
                self.counts.acquired += count;
            }
            RangeStatus::Archiving { .. } => {
                toggle(&mut self.archiving, span.start, present);
                self.counts.archiving += count;
            }
            RangeStatus::Finished(_) => self.counts.finished += count,
        }
    }
}
