//! Tracks the position of a search in one partition. Sends no requests.
//!
//! ```text
//! forward    bounds.start ··· start ══▶ position ············ bounds.end
//! backward   bounds.start ····· [ window ) position ◀══ start ··· bounds.end
//! ```
//!
//! A fetch only reads forward. To go backward, a cursor fetches a window that ends at its position,
//! and uses the response only if it reaches that far. Windows halve and double, because offsets say
//! little about bytes: compaction leaves gaps of millions, and one record may have 10 MB.

use std::ops::Range;

use types::{Offset, PartitionIndex};

/// The most that is fetched of one partition at once, unless a single batch is larger.
const SLICE_BYTES_MAX: i32 = 1 << 20;

/// The direction in which a search reads the logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SearchDirection {
    /// To newer records.
    Forward,
    /// To older records.
    Backward,
}

impl SearchDirection {
    pub(super) fn other(self) -> Self {
        match self {
            Self::Forward => Self::Backward,
            Self::Backward => Self::Forward,
        }
    }

    /// A number that is the smaller, the earlier a search meets the given one.
    pub(super) fn order(self, number: i64) -> i64 {
        match self {
            Self::Forward => number,
            Self::Backward => !number,
        }
    }

    /// The position at which a search enters these offsets.
    pub(super) fn entry(self, offsets: &Range<Offset>) -> Offset {
        match self {
            Self::Forward => offsets.start,
            Self::Backward => offsets.end,
        }
    }

    /// The position at which a search leaves these offsets.
    pub(super) fn exit(self, offsets: &Range<Offset>) -> Offset {
        self.other().entry(offsets)
    }
}

/// The position of a search in one partition.
#[derive(Clone, Debug)]
pub(super) struct PartitionCursor {
    pub partition: PartitionIndex,
    /// The offsets that may be read.
    pub bounds: Range<Offset>,
    /// The position at the beginning of the page.
    pub start: Offset,
    /// The boundary between scanned and unscanned records, as the first offset above it.
    pub position: Offset,
    /// The timestamp that the cursor has reached, in [`SearchDirection::order`]. It never goes
    /// back, though timestamps may.
    pub rank: i64,
    /// Whether the next record belongs to a later page.
    pub is_held: bool,
    /// Whether the partition cannot be read.
    pub is_missing: bool,
    /// Fetches that have failed in a row.
    pub failure_count: u32,
    /// How many offsets to go back with one fetch.
    pub window: i64,
    /// How many bytes to ask for.
    pub slice_bytes: i32,
}

impl PartitionCursor {
    /// A cursor at `start`, or at the nearest end of its bounds.
    pub(super) fn new(partition: PartitionIndex, bounds: Range<Offset>, start: Offset) -> Self {
        let bounds = bounds.start..bounds.end.max(bounds.start);
        let start = start.clamp(bounds.start, bounds.end);
        Self {
            partition,
            bounds,
            start,
            position: start,
            rank: i64::MIN,
            is_held: false,
            is_missing: false,
            failure_count: 0,
            window: 1,
            slice_bytes: SLICE_BYTES_MAX,
        }
    }

    /// How many offsets have not been looked at.
    pub(super) fn remaining(&self, direction: SearchDirection) -> u64 {
        direction.exit(&self.bounds).abs_diff(self.position)
    }

    /// Where the next fetch begins.
    pub(super) fn fetch_offset(&self, direction: SearchDirection) -> Offset {
        match direction {
            SearchDirection::Forward => self.position,
            SearchDirection::Backward => self.bounds.start.max(self.position - self.window),
        }
    }

    /// The offsets that a fetched slice tells all about, next to the position. `span` is `None` if the log has no
    /// batch from the fetch offset on. Returns `None` if the slice is of no use.
    pub(super) fn on_slice(
        &mut self,
        direction: SearchDirection,
        span: Option<Range<Offset>>,
    ) -> Option<Range<Offset>> {
        self.failure_count = 0;
        let from = self.fetch_offset(direction);
        let span = span.unwrap_or(from..Offset::MAX);
        if direction == SearchDirection::Forward {
            self.widen_slices();
            return Some(from..span.end.clamp(from, self.bounds.end));
        }
        if span.end >= self.position {
            // The first batch may begin below the window: it is there already.
            return Some(from.min(span.start).max(self.bounds.start)..self.position);
        }
        self.widen_slices();
        let rest = self.position - span.end.max(from);
        self.window = match rest <= span.end.saturating_sub(span.start) {
            true => rest,
            false => (rest / 2).max(1),
        };
        None
    }

    /// After a slice was read whose records had this size.
    pub(super) fn on_read(&mut self, record_bytes: u64) {
        if record_bytes < u64::from(SLICE_BYTES_MAX.unsigned_abs()) / 2 {
            self.window = self.window.saturating_mul(2);
        }
    }

    /// Asks for more bytes from now on.
    pub(super) fn widen_slices(&mut self) {
        self.slice_bytes = (self.slice_bytes * 4).min(SLICE_BYTES_MAX);
    }

    /// The log begins at this offset now. Returns whether that is news.
    pub(super) fn on_log_start(&mut self, log_start: Offset) -> bool {
        let is_news = log_start > self.bounds.start;
        self.bounds.start = log_start.clamp(self.bounds.start, self.bounds.end);
        self.position = self.position.max(self.bounds.start);
        is_news
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The offsets that a cursor finds in a log of single records, of which `fit` come with one
    /// fetch, and how many fetches that takes.
    fn walk(
        log: &[Offset],
        end: Offset,
        fit: usize,
        direction: SearchDirection,
    ) -> (Vec<Offset>, u32) {
        let mut cursor = PartitionCursor::new(0, 0..end, direction.entry(&(0..end)));
        let (mut found, mut fetch_count) = (Vec::new(), 0);
        while cursor.remaining(direction) > 0 {
            fetch_count += 1;
            let from = cursor.fetch_offset(direction);
            let slice = log.iter().copied().filter(|offset| *offset >= from);
            let slice: Vec<_> = slice.take(fit).collect();
            let span = slice.first().zip(slice.last()).map(|(a, z)| *a..z + 1);
            if let Some(covered) = cursor.on_slice(direction, span) {
                let read = slice.into_iter().filter(|offset| covered.contains(offset));
                let mut read: Vec<_> = read.collect();
                read.sort_by_key(|offset| direction.order(*offset));
                cursor.position = direction.exit(&covered);
                cursor.on_read(((read.len() as u64) << 20) / fit as u64);
                found.extend(read);
            }
        }
        (found, fetch_count)
    }

    #[test]
    fn every_record_is_met_once_whatever_the_gaps_and_sizes() {
        let billion = 1_000_000_000;
        let sparse = (0..200).chain([5000, 70_000]).chain(billion..billion + 30);
        let logs = [
            vec![],
            vec![7],
            (0..500).collect(),
            sparse.collect::<Vec<_>>(),
        ];
        for (log, fit) in logs
            .iter()
            .flat_map(|log| [1, 7, 1000].map(|fit| (log, fit)))
        {
            for trailing_gap in [0, 12_345] {
                let end = log.last().map_or(0, |last| last + 1) + trailing_gap;
                assert_eq!(walk(log, end, fit, SearchDirection::Forward).0, *log);
                let (mut back, fetch_count) = walk(log, end, fit, SearchDirection::Backward);
                back.reverse();
                assert_eq!(back, *log);
                let most = 2 * log.len() / fit + 200;
                assert!(fetch_count as usize <= most, "{fetch_count} for {fit}");
            }
        }
    }

    #[test]
    fn a_lane_follows_the_start_of_its_log() {
        let mut cursor = PartitionCursor::new(0, 0..100, 10);
        assert!(cursor.on_log_start(40));
        assert_eq!(
            (cursor.position, cursor.remaining(SearchDirection::Backward)),
            (40, 0)
        );
        assert!(!cursor.on_log_start(40));
        assert!(cursor.on_log_start(500));
        assert_eq!(cursor.remaining(SearchDirection::Forward), 0);
    }
}
