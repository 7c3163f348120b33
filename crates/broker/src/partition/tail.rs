//! The last batches of a partition as they are on disk, kept until the followers that follow closely
//! have taken them: what was just written needs no read.
//!
//! ```text
//!                 horizon            first kept          log end
//!                    ▼                   ▼                  ▼
//!  ───── far ────────┼────── near ───────┼──── in memory ───┤
//!        catch-up lane     page cache        this cache
//! ```
//!
//! Bounded per partition and, by [`TailBudget`], per broker. What does not fit is not kept: it is read
//! from the page cache instead.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use smallvec::SmallVec;
use types::Offset;

/// Bytes kept of one partition.
const PARTITION_BYTES_MAX: usize = 4 << 20;

/// A batch is a slice of the buffer that its request was read into, and keeps all of that: at least so many bytes.
const READ_BUFFER_BYTES: usize = 64 << 10;
/// Smaller batches are copied instead, into the allocation that their first bytes need anyway.
const COPIED_BYTES_MAX: usize = 4 << 10;

/// Replicas within so many bytes of the log's end are near: they may catch up beside the others.
const NEAR_BYTES: usize = 8 << 20;
/// How finely the horizon moves.
const MARK_BYTES: usize = NEAR_BYTES / 16;

/// Bytes kept by all partitions of a broker. Shared; a counter, no lock.
#[derive(Debug)]
pub(crate) struct TailBudget {
    used_bytes: AtomicUsize,
    bytes_max: usize,
}

impl TailBudget {
    pub(crate) fn new(bytes_max: usize) -> Arc<Self> {
        Arc::new(Self {
            used_bytes: AtomicUsize::new(0),
            bytes_max,
        })
    }

    /// Bytes kept now.
    pub(crate) fn used_bytes(&self) -> usize {
        self.used_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn used_and_limit_bytes(&self) -> (usize, usize) {
        (self.used_bytes(), self.bytes_max)
    }

    fn take(&self, bytes: usize) -> bool {
        let used = self.used_bytes.fetch_add(bytes, Ordering::Relaxed);
        let fits = used.saturating_add(bytes) <= self.bytes_max;
        if !fits {
            self.give_back(bytes);
        }
        fits
    }

    fn give_back(&self, bytes: usize) {
        self.used_bytes.fetch_sub(bytes, Ordering::Relaxed);
    }
}

/// One append as it is on disk: its bytes in pieces.
#[derive(Clone, Debug)]
pub(super) struct CachedAppend {
    /// Where the log ended before. A follower whose log ends here may be given these bytes.
    start_offset: Offset,
    /// Where it ended afterwards (exclusive).
    end_offset: Offset,
    /// The second one is empty if the batch was copied.
    pieces: [Bytes; 2],
}

impl CachedAppend {
    /// The batch with these offsets, whose first bytes are `prefix` on disk.
    pub(super) fn new(offsets: Range<Offset>, prefix: &[u8], batch: &Bytes) -> Self {
        let rest = batch.slice(prefix.len().min(batch.len())..);
        Self {
            start_offset: offsets.start,
            end_offset: offsets.end,
            pieces: match batch.len() <= COPIED_BYTES_MAX {
                true => [[prefix, &rest].concat().into(), Bytes::new()],
                false => [Bytes::copy_from_slice(prefix), rest],
            },
        }
    }

    /// The memory that it keeps from being freed.
    fn held_bytes(&self) -> usize {
        match &self.pieces {
            [whole, rest] if rest.is_empty() => whole.len() + size_of::<Self>(),
            _ => self.len().max(READ_BUFFER_BYTES),
        }
    }

    fn len(&self) -> usize {
        self.pieces.iter().map(Bytes::len).sum()
    }
}

/// A run of appends, the next of which would begin at `end_offset`.
#[derive(Debug, Default)]
pub(super) struct CachedAppendRun {
    pub(super) pieces: Vec<Bytes>,
    pub(super) len: usize,
    pub(super) end_offset: Offset,
}

/// The cached appends of a partition: contiguous up to the log end offset, or empty. The
/// partition's lock protects it.
#[derive(Debug)]
pub(super) struct LogTailCache {
    budget: Arc<TailBudget>,
    cached_append: VecDeque<CachedAppend>,
    kept_bytes: usize,
    /// Log ends, each [`MARK_BYTES`] after the one before: the oldest is the horizon.
    marks: SmallVec<[Offset; 2]>,
    since_mark_bytes: usize,
}

impl LogTailCache {
    pub(super) fn new(budget: Arc<TailBudget>) -> Self {
        Self {
            budget,
            cached_append: VecDeque::new(),
            kept_bytes: 0,
            marks: SmallVec::new(),
            since_mark_bytes: 0,
        }
    }

    /// A leader begins: everything written from here on is near, at first.
    pub(super) fn begin(&mut self, log_end_offset: Offset) {
        self.clear();
        self.marks.clear();
        self.marks.push(log_end_offset);
        self.since_mark_bytes = 0;
    }

    /// This broker leads no more: the memory is given back.
    pub(super) fn end(&mut self) {
        self.clear();
        self.cached_append = VecDeque::new();
    }

    /// Replicas whose log ends below are far behind.
    pub(super) fn horizon(&self) -> Offset {
        self.marks.first().copied().unwrap_or(0)
    }

    /// So many bytes were appended.
    pub(super) fn on_append(&mut self, bytes: usize, log_end_offset: Offset) {
        self.since_mark_bytes += bytes;
        if self.since_mark_bytes < MARK_BYTES {
            return;
        }
        self.since_mark_bytes = 0;
        self.marks.push(log_end_offset);
        if self.marks.len() > NEAR_BYTES / MARK_BYTES {
            self.marks.remove(0);
        }
    }

    /// Keeps what was appended, if there is room for it.
    pub(super) fn keep(&mut self, cached_append: CachedAppend) {
        let len = cached_append.held_bytes();
        if self
            .cached_append
            .back()
            .is_some_and(|last| last.end_offset != cached_append.start_offset)
        {
            self.clear();
        }
        while self.kept_bytes + len > PARTITION_BYTES_MAX && !self.cached_append.is_empty() {
            self.drop_first();
        }
        if len > PARTITION_BYTES_MAX || !self.budget.take(len) {
            self.clear();
            return;
        }
        self.kept_bytes += len;
        self.cached_append.push_back(cached_append);
    }

    /// Appends from that log end on, at most `bytes_max` unless the first alone is larger; `None` if
    /// they are not here.
    pub(super) fn run(&self, from: Offset, bytes_max: usize) -> Option<CachedAppendRun> {
        let first = self
            .cached_append
            .partition_point(|cached_append| cached_append.start_offset < from);
        if self.cached_append.get(first)?.start_offset != from {
            return None;
        }
        let mut run = CachedAppendRun {
            end_offset: from,
            ..CachedAppendRun::default()
        };
        for cached_append in self.cached_append.range(first..) {
            if !run.pieces.is_empty() && run.len + cached_append.len() > bytes_max {
                break;
            }
            run.len += cached_append.len();
            run.end_offset = cached_append.end_offset;
            // Followers refuse empty pieces.
            let pieces = cached_append
                .pieces
                .iter()
                .filter(|piece| !piece.is_empty());
            run.pieces.extend(pieces.cloned());
        }
        Some(run)
    }

    /// No follower needs what ends at or below `offset` any more.
    pub(super) fn release(&mut self, offset: Offset) {
        while self
            .cached_append
            .front()
            .is_some_and(|cached_append| cached_append.end_offset <= offset)
        {
            self.drop_first();
        }
    }

    pub(super) fn clear(&mut self) {
        self.cached_append.clear();
        self.budget.give_back(self.kept_bytes);
        self.kept_bytes = 0;
    }

    fn drop_first(&mut self) {
        if let Some(cached_append) = self.cached_append.pop_front() {
            self.kept_bytes -= cached_append.held_bytes();
            self.budget.give_back(cached_append.held_bytes());
        }
    }
}

impl Drop for LogTailCache {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a batch of 100 bytes counts for.
    const HELD: usize = 100 + size_of::<CachedAppend>();

    fn kept(start_offset: Offset, len: usize) -> CachedAppend {
        let batch = Bytes::from(vec![2; len]);
        CachedAppend::new(start_offset..start_offset + 1, &[1; 16], &batch)
    }

    #[test]
    fn a_small_batch_frees_its_read_buffer_and_a_larger_one_counts_for_it() {
        let budget = TailBudget::new(1 << 20);
        let mut tail = LogTailCache::new(Arc::clone(&budget));
        let buffer = Bytes::from(vec![2; READ_BUFFER_BYTES]);
        tail.keep(CachedAppend::new(0..1, &[1; 16], &buffer.slice(..100)));
        assert!(buffer.is_unique());
        tail.keep(CachedAppend::new(1..2, &[1; 16], &buffer.slice(..5000)));
        assert_eq!(budget.used_bytes(), HELD + READ_BUFFER_BYTES);
        let expected = [&[1; 16][..], &[2; 84], &[1; 16], &[2; 4984]].concat();
        assert_eq!(tail.run(0, 9999).expect("kept").pieces.concat(), expected);
    }

    #[test]
    fn a_run_ends_where_the_frame_does_but_is_never_empty() {
        let budget = TailBudget::new(1 << 20);
        let mut tail = LogTailCache::new(Arc::clone(&budget));
        for offset in 10..14 {
            tail.keep(kept(offset, 100));
        }
        let run = tail.run(11, 200).expect("kept");
        assert_eq!((run.len, run.end_offset, run.pieces.len()), (200, 13, 2));
        assert_eq!(tail.run(13, 10).expect("kept").end_offset, 14);
        assert!(tail.run(9, 200).is_none() && tail.run(14, 200).is_none());
        tail.release(12);
        assert!(tail.run(11, 200).is_none());
        assert_eq!(budget.used_bytes(), 2 * HELD);
        drop(tail);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn what_does_not_fit_the_broker_is_not_kept() {
        let budget = TailBudget::new(2 * HELD + 50);
        let mut tails = [
            LogTailCache::new(Arc::clone(&budget)),
            LogTailCache::new(Arc::clone(&budget)),
        ];
        tails[0].keep(kept(0, 100));
        tails[1].keep(kept(0, 100));
        tails[1].keep(kept(1, 100));
        assert!(tails[0].run(0, 100).is_some());
        assert!(tails[1].run(0, 100).is_none(), "a gap would follow");
        assert_eq!(budget.used_bytes(), HELD);
    }

    #[test]
    fn the_horizon_follows_the_end_at_a_distance() {
        let mut tail = LogTailCache::new(TailBudget::new(0));
        tail.begin(5);
        assert_eq!(tail.horizon(), 5);
        for offset in 6..100 {
            tail.on_append(MARK_BYTES, offset);
        }
        assert_eq!(tail.horizon(), 100 - 16);
    }
}
