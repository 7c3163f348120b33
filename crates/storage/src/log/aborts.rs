//! A log's index of aborted transactions: keeps the `.txnindex` files complete, searches them and
//! rebuilds them. If one lacked an abort, consumers would read aborted records as committed.
//!
//! ```text
//!  log start        doubted below                     newest snapshot             log end
//!      ▼                  ▼                                  ▼                       ▼
//!      [ scanned on demand | vouched for by the manifest     | replayed at each start ]
//! ```
//!
//! Kafka's format cannot show that a file was lost, shortened or never written. So a log with transactions records
//! the number and the checksum of each segment's entries in the manifest, with each producer snapshot. Where the files do not match,
//! or nothing is recorded as in a log that Kafka wrote, the
//! index is doubted. That costs nothing until a `read_committed` fetch or compaction meets a transactional batch there.
//! Then the headers of the whole log are scanned once ([`scan_for_aborts`]).
//!
//! No step depends on the order in which files reach the disk, and a full disk only keeps entries in memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use protocol::records::BatchHeader;
use types::Offset;

use super::listing::LogFolderListing;
use super::replay::replay;
use super::{Log, LogReader, ReadResult};
use crate::files::names::LogFileKind;
use crate::integrity::ReplicaDuty;
use crate::manifest::{KnownAborts, SegmentAborts};
use crate::producers::{AbortedSearch, ProducerExpiryFilter, ProducerStateManager};
use crate::segment::abort_index::AbortIndexDigest;
use crate::segment::aborts::AbortSearchError;
use crate::segment::{LogSegment, SegmentReadMode};
use crate::{AbortedTransaction, Error, ReadError, RegionRead};

/// Passes without the log's lock. The second one reads what was appended during the first, so that little is left for
/// the last one, under the lock.
const UNLOCKED_PASS_COUNT: usize = 2;

/// A scan that has met damage is not repeated sooner. Consumers ask again at once, and each try reads up to the damage.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_mins(1);

/// The state of a log's index of aborted transactions.
#[derive(Debug, Default)]
pub(super) struct AbortIndexState {
    /// Whether the log is known to have had a transaction. Other logs have no `.txnindex` files.
    pub(super) is_kept: bool,
    /// What the manifest has, or is about to get.
    pub(super) known: Option<KnownAborts>,
    /// The index may lack aborts whose marker is below this offset.
    pub(super) doubted_below: Offset,
    /// The segments that have an index, by base offset, so that a search skips the others. Shared
    /// with readers.
    pub(super) segments: Option<Arc<[Arc<LogSegment>]>>,
    /// Whether a file may differ from its index.
    pub(super) has_unwritten: bool,
    /// The error of the last failed rebuild, and the monotonic time until which it is returned
    /// without a retry.
    pub(super) failed_scan: Option<Box<(Error, Duration)>>,
}

impl Log {
    /// Reads the entries below `replay_from`, where the replay of the producers begins and makes the others anew.
    pub(super) fn open_aborts(
        &mut self,
        listing: &LogFolderListing,
        replay_from: Offset,
    ) -> Result<(), Error> {
        let known = self.aborts.known.clone().unwrap_or_default();
        let complete = known.start_offset..known.end_offset;
        let digest = |it: &SegmentAborts| {
            (
                it.base_offset,
                AbortIndexDigest {
                    count: it.count,
                    checksum: it.checksum,
                },
            )
        };
        let digests: BTreeMap<_, _> = known.segments.iter().map(digest).collect();
        let mut doubted_below = match complete.end >= replay_from {
            true => complete.start,
            false => replay_from,
        };
        for (i, segment) in self.segments.iter().enumerate() {
            let base = segment.base_offset();
            let mut found = AbortIndexDigest::default();
            if listing.segments.get(&base).is_some_and(|it| it.has_aborts) {
                let opened = segment.open_aborts(replay_from, complete.end);
                found = opened
                    .map_err(|e| Error::io(&segment.path(LogFileKind::TransactionIndex), e))?;
                self.aborts.is_kept = true;
            }
            let listed = digests.get(&base);
            // Compaction has merged segments, and their entries may not have come along.
            let inside = base.saturating_add(1)..self.end_of(i);
            let has_swallowed = !inside.is_empty() && digests.range(inside).next().is_some();
            if base < replay_from && (has_swallowed || found != listed.copied().unwrap_or_default())
            {
                doubted_below = doubted_below.max(self.end_of(i));
            }
        }
        self.aborts.is_kept |= self.aborts.known.is_some() || self.producers.has_transactions();
        self.aborts.has_unwritten = self.aborts.is_kept;
        self.aborts.doubted_below = doubted_below.min(replay_from);
        Ok(())
    }

    /// Call it before the log gets batches whose aborts are not indexed, and sync the manifest. It would vouch for them after a crash.
    pub(super) fn doubt_aborts_below(&mut self, end: Offset) {
        self.aborts.doubted_below = self.aborts.doubted_below.max(end);
        self.aborts.known = self.aborts.known.take().map(|_| KnownAborts::default());
        self.record();
    }

    /// Called after the segments have changed, or one has got its index.
    pub(super) fn list_aborting_segments(&mut self) {
        if self.aborts.is_kept {
            let aborting = self.segments.iter().filter(|it| it.has_abort_index());
            let aborting: Arc<[_]> = aborting.cloned().collect();
            self.aborts.segments = Some(aborting).filter(|it| !it.is_empty());
        }
    }

    /// Called after indexes were changed in another way than by an append.
    pub(super) fn on_aborts_changed(&mut self) {
        self.aborts.is_kept = true;
        self.aborts.has_unwritten = true;
        self.list_aborting_segments();
    }

    /// Adds the entry of a marker that was just appended.
    pub(super) fn push_abort(&mut self, entry: AbortedTransaction) {
        let segment = self.active_segment();
        let is_first = !segment.has_abort_index();
        let is_due = segment.push_abort(entry);
        self.aborts.has_unwritten = true;
        if is_first {
            self.on_aborts_changed();
        }
        if is_due {
            self.try_to_write_aborts();
        }
    }

    /// Writes the entries that are in memory only. After an error they stay there, and the next flush tries again.
    /// Returns whether all files are up to date.
    pub(super) fn try_to_write_aborts(&mut self) -> bool {
        if !self.aborts.has_unwritten {
            return true;
        }
        let active = self.active_segment();
        for segment in self.aborts.segments.iter().flat_map(|it| it.iter()) {
            if let Err(error) = segment.write_aborts(Arc::ptr_eq(segment, active)) {
                tracing::warn!(
                    partition = %self.topic_partition,
                    %error,
                    "cannot write the aborted transaction index yet"
                );
                return false;
            }
        }
        self.aborts.has_unwritten = false;
        true
    }

    /// Writes all entries, and has the manifest vouch for them as of `end`, which is the log's end. The next flush syncs them.
    pub(super) fn vouch_for_aborts(&mut self, end: Offset) {
        if !self.aborts.is_kept {
            return;
        }
        self.mark_names();
        self.is_manifest_behind = true;
        if !self.try_to_write_aborts() {
            // A start believes the former digests as far as they match, but they must not cover offsets that get other records.
            self.aborts.known = Some(
                self.aborts
                    .known
                    .take()
                    .filter(|known| known.end_offset <= end)
                    .unwrap_or_default(),
            );
            return;
        }
        let mut segments = Vec::new();
        for segment in self.aborts.segments.iter().flat_map(|it| it.iter()) {
            if segment.take_unsynced_aborts() {
                (self.unsynced.files).insert(segment.path(LogFileKind::TransactionIndex));
            }
            let AbortIndexDigest { count, checksum } = segment.tally_of_aborts();
            segments.extend((count > 0).then_some(SegmentAborts {
                base_offset: segment.base_offset(),
                count,
                checksum,
            }));
        }
        self.aborts.known = Some(KnownAborts {
            start_offset: self.aborts.doubted_below,
            end_offset: end,
            segments,
        });
    }

    fn replace_aborts(&mut self, entries: &[AbortedTransaction]) {
        let below = |offset| entries.partition_point(|entry| entry.last_offset < offset);
        for (i, segment) in self.segments.iter().enumerate() {
            let own = entries.get(below(segment.base_offset())..below(self.end_of(i)));
            segment.replace_aborts(own.unwrap_or_default());
        }
        self.aborts.doubted_below = 0;
        self.on_aborts_changed();
        self.vouch_for_aborts(self.log_end_offset);
    }
}

impl LogReader {
    /// The aborted transactions that overlap what this reader has read, in the order of their markers. The read must
    /// have ended at or below the last stable offset at the time of the snapshot. May block for the disk.
    ///
    /// If the index may be incomplete there, `log`, which is this reader's, is scanned first.
    ///
    /// # Errors
    /// [`ReadError::Changed`], also after such a scan and while another thread makes one; or an error of the disk.
    pub fn aborted_in(
        &self,
        read: &ReadResult,
        log: &Mutex<Log>,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        match self.search_read(read, SegmentReadMode::Blocking) {
            Ok(found) => Ok(found),
            Err(AbortSearchError::Read(error)) => Err(self.on_error(error)),
            Err(AbortSearchError::Unindexed) => {
                scan_for_aborts(log).map_err(|error| self.on_error(error))?;
                Err(ReadError::Changed)
            }
        }
    }

    /// Like [`aborted_in`](Self::aborted_in), but from memory alone.
    ///
    /// # Errors
    /// [`ReadError::WouldBlock`] if files have to be read.
    pub fn try_aborted_cached(
        &self,
        read: &ReadResult,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        let found = self.search_read(read, SegmentReadMode::Cached);
        found.map_err(|_needs_files| ReadError::WouldBlock)
    }

    /// The aborted transactions among the batches of a region. `None` if finding them needs a file.
    #[must_use]
    pub fn try_aborted_in_region(&self, read: &RegionRead) -> Option<Vec<AbortedTransaction>> {
        let mode = SegmentReadMode::Cached;
        let found = self.search_aborted(read.first_offset, read.next_offset, mode);
        found.ok()
    }

    fn search_read(
        &self,
        read: &ReadResult,
        mode: SegmentReadMode,
    ) -> Result<Vec<AbortedTransaction>, AbortSearchError> {
        // After a start, every log without transactions is doubted up to its last snapshot. None of them is scanned.
        let from = match read.first_offset < self.aborts_doubted_below || !self.lost.is_empty() {
            true => first_transactional(&read.bytes),
            false => Some(read.first_offset),
        };
        from.map_or(Ok(Vec::new()), |from| {
            self.search_aborted(from, read.next_offset, mode)
        })
    }

    fn search_aborted(
        &self,
        from: Offset,
        end: Offset,
        mode: SegmentReadMode,
    ) -> Result<Vec<AbortedTransaction>, AbortSearchError> {
        if from < self.aborts_doubted_below {
            return Err(AbortSearchError::Unindexed);
        }
        let segments = self.aborting_segments.as_deref().unwrap_or_default();
        let first = segments.partition_point(|it| it.base_offset() <= from);
        let lost = self.lost.first_from(from);
        let mut search = AbortedSearch::new(from, end);
        for segment in segments.iter().skip(first.saturating_sub(1)) {
            if search.is_complete()
                || lost
                    .as_ref()
                    .is_some_and(|lost| lost.start <= segment.base_offset())
            {
                break;
            }
            segment.search_aborts(&mut search, mode)?;
        }
        if let Some(lost) = lost.filter(|_| !search.is_complete()) {
            let reason =
                format!("the lost records at offsets {lost:?} may have aborted a transaction");
            return Err(AbortSearchError::Read(Error::Invalid(reason).into()));
        }
        Ok(search.finish())
    }
}

/// The aborted transactions from `from` to `end` (exclusive), for the compaction that is under way.
///
/// # Errors
/// [`ReadError::Changed`] if the log was truncated since the compaction began, because outcomes may be open again;
/// or if it has lost records, which may be markers.
pub(crate) fn aborted_for_cleaning(
    log: &Mutex<Log>,
    from: Offset,
    end: Offset,
) -> Result<Vec<AbortedTransaction>, ReadError> {
    let search = || {
        let reader = match log.lock() {
            log if log.is_cleaning_outdated() || !log.integrity().allows(ReplicaDuty::Compact) => {
                return Err(AbortSearchError::Read(ReadError::Changed));
            }
            log => log.reader(),
        };
        reader.search_aborted(from, end, SegmentReadMode::Blocking)
    };
    let mut found = search();
    if matches!(found, Err(AbortSearchError::Unindexed)) {
        scan_for_aborts(log)?;
        found = search();
    }
    found.map_err(|why| match why {
        AbortSearchError::Read(error) => error,
        AbortSearchError::Unindexed => ReadError::Changed,
    })
}

/// The base offset of the first of these complete batches that belongs to a transaction.
fn first_transactional(mut batches: &[u8]) -> Option<Offset> {
    while let Ok(header) = BatchHeader::parse(batches) {
        if header.is_transactional() {
            return Some(header.base_offset);
        }
        batches = batches.get(header.size_in_bytes()..).unwrap_or_default();
    }
    None
}

/// Scans the headers of all batches, unless the index is complete by now. Blocks for the disk. One log of a directory is
/// scanned at a time, so that the other threads that read for clients stay free.
///
/// # Errors
/// [`ReadError::Changed`] if another thread is scanning, or the log was truncated or compacted meanwhile.
fn scan_for_aborts(log: &Mutex<Log>) -> Result<(), ReadError> {
    let (dir_state, clock) = {
        let log = log.lock();
        let is_damaged = log.segments.iter().any(|it| it.has_damaged_aborts());
        if log.aborts.doubted_below == 0 && !is_damaged {
            return Ok(());
        }
        if let Some((error, until)) = log.aborts.failed_scan.as_deref()
            && log.deps.clock.monotonic() < *until
        {
            return Err(error.clone().into());
        }
        (log.dir_state.clone(), Arc::clone(&log.deps.clock))
    };
    let _turn = dir_state.try_scan().ok_or(ReadError::Changed)?;
    let scanned = scan(log);
    if let Err(ReadError::Storage(error @ Error::Corrupt { .. })) = &scanned {
        let until = clock.monotonic() + PAUSE_AFTER_FAILURE;
        log.lock().aborts.failed_scan = Some(Box::new((error.clone(), until)));
    }
    scanned
}

fn scan(log: &Mutex<Log>) -> Result<(), ReadError> {
    let mut scanned = Scanned::default();
    let truncation_count = {
        let log = log.lock();
        tracing::info!(
            partition = %log.topic_partition,
            "scanning the log for aborted transactions"
        );
        // A transaction may have begun in records that are only in the bucket.
        let first = log.first_base_offset();
        scanned.end_offset = first;
        if log.config.is_tiered && log.snapshots.contains(&first) {
            let filter = ProducerExpiryFilter::open_transactions();
            scanned.producers = log.read_snapshot(first, &filter).unwrap_or_default();
        }
        log.truncation_count
    };
    for _ in 0..UNLOCKED_PASS_COUNT {
        let reader = log.lock().reader();
        if reader
            .segments()
            .first()
            .is_some_and(|first| first.base_offset() > scanned.end_offset)
        {
            // Segments were deleted before they were scanned, perhaps with markers.
            return Err(ReadError::Changed);
        }
        scanned.go_on(reader.segments(), reader.log_end_offset())?;
    }
    let mut log = log.lock();
    // Retention may have taken the oldest segments. That changes no entry of the others.
    let first = log.first_base_offset();
    let is_replaced = |it: &Arc<LogSegment>| it.base_offset() >= first && it.is_changed();
    if log.truncation_count != truncation_count
        || log.is_offline()
        || scanned.segments.iter().any(is_replaced)
    {
        return Err(ReadError::Changed);
    }
    scanned.go_on(&log.segments, log.log_end_offset)?;
    log.replace_aborts(&scanned.entries);
    Ok(())
}

/// The result of a scan so far.
#[derive(Default)]
struct Scanned {
    /// Exclusive.
    end_offset: Offset,
    segments: Vec<Arc<LogSegment>>,
    producers: ProducerStateManager,
    entries: Vec<AbortedTransaction>,
}

impl Scanned {
    fn go_on(&mut self, segments: &[Arc<LogSegment>], end_offset: Offset) -> Result<(), Error> {
        let first = segments.partition_point(|it| it.base_offset() <= self.end_offset);
        for segment in segments.iter().skip(first.saturating_sub(1)) {
            let replayed = replay(
                std::slice::from_ref(segment),
                self.end_offset..end_offset,
                &mut self.producers,
                // A log may have seen millions of producers.
                &ProducerExpiryFilter::open_transactions(),
                |_, entry| self.entries.push(entry),
            );
            if !segment.is_changed() {
                replayed.inspect_err(|error| segment.damage.mark_if_corrupt(error))?;
            }
            // There may be thousands of segments, and each open file takes a descriptor.
            if segments
                .last()
                .is_some_and(|last| !Arc::ptr_eq(last, segment))
            {
                segment.close();
            }
            self.segments.push(Arc::clone(segment));
            self.producers.on_high_watermark(Offset::MAX);
        }
        self.end_offset = end_offset;
        Ok(())
    }
}
