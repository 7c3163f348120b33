//! Detects segments whose files were removed.
//!
//! Offsets alone prove nothing: compaction and Kafka leave gaps between segments, a truncated log may begin anywhere,
//! and all of this stays when `cleanup.policy` changes. So a log with several segments lists them in `known-segments`:
//! a small file in the partition's folder, updated at each roll or compaction. Kafka and older versions
//! of Raudal ignore it.
//!
//! The list may be lost, or older than the log: an older version has worked on the log, or a power failure or a backup
//! has brought the list back. So a segment counts as missing only if there is no other explanation:
//!
//! | listed, but not found | explanation |
//! |---|---|
//! | behind the last segment | the log was truncated; if not, recovery reports lost durable records |
//! | the segment before it reaches beyond its first offset | they were compacted into one, or the log was truncated and written again |
//! | below the log start offset | it was deleted: that offset or the list is durable before the files are removed |
//! | otherwise | its files were removed: the records are missing |
//!
//! Records that are missing at the beginning do not move the log start offset, because followers delete what their
//! leader has deleted.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use types::Offset;

use super::Log;
use super::known_segments::{KnownSegments, MissingRanges, NAME};
use super::listing::LogFolderListing;
use crate::Error;
use crate::disk::Disk;
use crate::epochs::LeaderEpochCache;
use crate::files::names::{self, LogFileKind};
use crate::segment::scan::ScanStopReason;
use crate::segment::{LogSegment, SegmentIndexes};

impl Log {
    /// Offset ranges whose records are missing because files were removed or are damaged: ascending, and not
    /// overlapping. Nearly always empty.
    #[must_use]
    pub fn missing(&self) -> Vec<Range<Offset>> {
        self.lost_and(self.damaged())
    }

    /// The part of [`missing`](Self::missing) that reads skip, which is all but the damaged segments.
    #[must_use]
    pub fn lost(&self) -> Vec<Range<Offset>> {
        self.lost_and(std::iter::empty())
    }

    fn lost_and(&self, more: impl Iterator<Item = Range<Offset>>) -> Vec<Range<Offset>> {
        let MissingRanges {
            files, at_leader, ..
        } = &self.missing;
        let passed = at_leader.iter().filter(|it| it.end <= self.log_end_offset);
        let mut all: Vec<_> = files.iter().chain(passed).cloned().chain(more).collect();
        all.sort_unstable_by_key(|it| it.start);
        let mut merged: Vec<Range<Offset>> = Vec::new();
        for range in all {
            let start = range.start.max(self.log_start_offset);
            match merged.last_mut() {
                _ if start >= range.end => {}
                Some(last) if last.end >= start => last.end = last.end.max(range.end),
                _ => merged.push(start..range.end),
            }
        }
        merged
    }

    /// A power failure can destroy a log's first list, which its first roll writes. The recovery point is not beyond that
    /// roll then. The checkpoint of start offsets still shows whether first segments are missing, because it is written
    /// before they are deleted. Kafka's has no line for most logs, so leader epochs that fit the log overrule it.
    pub(super) fn complete_unsynced_list(
        &self,
        known: &mut Option<KnownSegments>,
        listing: &LogFolderListing,
    ) -> Result<(), Error> {
        let first = listing.segments.keys().next().copied().unwrap_or(0);
        let is_listed = known.as_ref().is_some_and(|it| !it.bases.is_empty());
        if is_listed || first <= self.log_start_offset || first < self.recovery_point {
            return Ok(());
        }
        let has_records = listing.segments.values().any(|it| it.size_bytes > 0);
        let may_begin_earlier = |epochs: LeaderEpochCache| {
            (epochs.entries().first()).map_or(has_records, |(_, start)| *start < first)
        };
        if self.read_epochs(listing)?.is_none_or(may_begin_earlier) {
            known.get_or_insert_default().bases = vec![self.log_start_offset];
        }
        Ok(())
    }

    /// Compares the segments with those in the list.
    pub(super) fn find_missing(&mut self, known: Option<KnownSegments>) -> Result<(), Error> {
        let known = known.unwrap_or_default();
        self.missing.unreplayed_from = known.unreplayed_from;
        // The segment that was read last, and the end of its records.
        let mut before: Option<(Offset, Option<Offset>)> = None;
        for (i, base) in known.bases.iter().copied().enumerate() {
            let index = self.segments.partition_point(|s| s.base_offset() <= base);
            let Some(next) = self.segments.get(index) else {
                break;
            };
            let next = next.base_offset();
            if let Some(segment) = index.checked_sub(1).and_then(|i| self.segments.get(i)) {
                let first = segment.base_offset();
                let end = match before {
                    _ if first == base => continue,
                    Some((looked_into, end)) if looked_into == first => end,
                    _ => end_of_records(segment)?,
                };
                before = Some((first, end));
                if end.is_none_or(|end| end > base) {
                    continue;
                }
            }
            let end = known.bases.get(i + 1).map_or(next, |it| next.min(*it));
            self.missing.files.push(base..end);
        }
        for range in &known.at_leader {
            if range.end <= self.log_end_offset && !self.has_records_in(range)? {
                self.missing.at_leader.push(range.clone());
            }
        }
        self.restore_known_ends(&known);
        if self.list().unwrap_or_default() != known {
            self.note_segments();
        }
        Ok(())
    }

    /// Gives each closed segment the end offset that the list has for it. The next segment may be a missing one.
    pub(super) fn restore_known_ends(&self, known: &KnownSegments) {
        let files = &self.missing.files;
        for (segment, next) in self.segments.iter().zip(self.segments.iter().skip(1)) {
            let gap = files.get(files.partition_point(|gap| gap.end <= segment.base_offset()));
            let end = gap
                .map_or(Offset::MAX, |gap| gap.start)
                .min(next.base_offset());
            if known.ends.binary_search(&end).is_ok() {
                segment.set_known_end(end);
            }
        }
    }

    fn has_records_in(&self, range: &Range<Offset>) -> Result<bool, Error> {
        for segment in self.segments.iter().skip(self.segment_of(range.start)) {
            let mut scan = segment.scan_near(range.start)?;
            while let Some(scanned) = scan.next().map_err(|stop| segment.corrupt(stop))? {
                if scanned.header.next_offset() > range.start {
                    return Ok(scanned.header.base_offset < range.end);
                }
            }
        }
        Ok(false)
    }

    /// The contents for the list. Segments that never had records are left out, because nothing is lost with them. A
    /// log with a single segment needs no list.
    fn list(&self) -> Option<KnownSegments> {
        let last = self.segments.len().saturating_sub(1);
        let segments = self.segments.iter().enumerate();
        let there = segments.filter(|(i, segment)| {
            *i == last || !segment.is_empty() || segment.known_end().is_some()
        });
        let missing = self.missing.files.iter().chain(&self.missing.restoring);
        let missing = missing.filter(|it| it.end > self.log_start_offset);
        let mut bases: Vec<_> = there.map(|(_, segment)| segment.base_offset()).collect();
        bases.extend(missing.map(|it| it.start));
        bases.sort_unstable();
        bases.dedup();
        let ends = self
            .segments
            .iter()
            .filter_map(|segment| segment.known_end());
        let mut ends: Vec<_> = ends
            .chain(self.missing.restoring.iter().map(|it| it.end))
            .filter(|end| bases.binary_search(end).is_ok())
            .collect();
        ends.sort_unstable();
        ends.dedup();
        let at_leader = self.missing.at_leader.clone();
        let unreplayed_from = self.missing.unreplayed_from;
        let is_needed = bases.len() > 1 || !at_leader.is_empty() || unreplayed_from.is_some();
        is_needed.then_some(KnownSegments {
            bases,
            ends,
            at_leader,
            unreplayed_from,
            is_torn: false,
        })
    }

    /// Adds the offsets of segments whose files were removed while the log was in use.
    pub(super) fn add_missing_files(&mut self, lost: Vec<Range<Offset>>) {
        self.missing.files.extend(lost);
        self.missing.files.sort_unstable_by_key(|it| it.start);
        self.note_segments();
    }

    /// Writes and syncs the list after a truncation, or before segments are deleted without a checkpoint of the log start
    /// offset. An older list would make those segments look missing, so it stays only if the log does lack records.
    pub(crate) fn note_fewer_segments(&mut self) {
        if self.offline.is_some() {
            return;
        }
        self.note_segments();
        let flushed = self.flush();
        if let Err(error) = &flushed {
            let path = self.dir.join(NAME);
            tracing::warn!(path = %path.display(), %error, "cannot write the list of segments");
        }
        // A start can list the segments again, but not what the log lacks.
        let is_complete = self.lost().is_empty() && self.missing.unreplayed_from.is_none();
        if !self.missing.is_list_due && (is_complete || flushed.is_ok()) {
            self.remove_previous_list();
        } else if is_complete {
            // The failure has been logged, and the next flush replaces the list.
            drop(self.remove_segment_list());
        }
        self.mark_names();
    }

    /// Writes the list of segments. Call it after a change, so that no crash hides a missing segment. After an error
    /// the former list stays, and housekeeping tries again.
    pub(super) fn note_segments(&mut self) {
        let result = match self.list() {
            Some(list) => self.write_segment_list(&list),
            None => self.remove_segment_list(),
        };
        let was_due = std::mem::replace(&mut self.missing.is_list_due, result.is_err());
        if !was_due && let Err(error) = result {
            self.note_chores();
            let path = self.dir.join(NAME);
            tracing::warn!(path = %path.display(), %error, "cannot write the list of segments");
        }
    }

    /// Called when the log removes all its segments and starts again at `offset`. Records from `offset` on that are
    /// missing at the leader stay known, because a follower may do this when it copies its first batch.
    pub(super) fn forget_segments(&mut self, offset: Offset) -> Result<(), Error> {
        self.missing.files.clear();
        (self.missing.restoring, self.missing.unreplayed_from) = (None, None);
        self.missing.at_leader.retain(|it| it.start >= offset);
        self.remove_segment_list()
            .map_err(|error| Error::io(&self.dir.join(NAME), error))
    }

    /// The records at these offsets are in the log again. Ranges below the log start offset are only hidden, and would
    /// reappear when it is lowered.
    pub(super) fn forget_missing(&mut self, restored: Range<Offset>) {
        for ranges in [&mut self.missing.files, &mut self.missing.at_leader] {
            let parts = ranges.iter().flat_map(|range| {
                [
                    range.start..range.end.min(restored.start),
                    range.start.max(restored.end)..range.end,
                ]
            });
            *ranges = parts.filter(|part| !part.is_empty()).collect();
        }
    }

    /// Records beyond the new end offset no longer count as missing.
    pub(super) fn cut_missing(&mut self, end_offset: Offset) {
        let MissingRanges {
            files, at_leader, ..
        } = &mut self.missing;
        files.retain(|it| it.start < end_offset);
        at_leader.retain(|it| it.start < end_offset);
        if self.missing.has_list {
            self.note_fewer_segments();
        }
    }

    /// Notes the records that the leader lacks. This log will lack them too when it has copied what follows.
    pub fn note_missing_at_leader(&mut self, missing: &[Range<Offset>]) {
        let log_end_offset = self.log_end_offset;
        let copied = missing.iter().filter(|it| it.end > log_end_offset);
        let copied: Vec<_> = copied
            .map(|it| it.start.max(log_end_offset)..it.end)
            .collect();
        let at_leader = &mut self.missing.at_leader;
        let former = at_leader.clone();
        at_leader.retain(|it| it.end <= log_end_offset);
        at_leader.extend(copied);
        if *at_leader != former && !self.is_in_memory {
            self.note_segments();
        }
    }

    /// Called when the log gets its first segment file: writes the list if the leader lacks records.
    pub(super) fn note_if_missing(&mut self) {
        if !self.missing.at_leader.is_empty() {
            self.note_segments();
        }
    }

    /// Base offsets of segments that must not be merged with the segment before, because the records between them may
    /// come back.
    pub(super) fn ends_of_missing(&self) -> Vec<Offset> {
        self.missing.files.iter().map(|it| it.end).collect()
    }

    /// The missing segments, to be searched for without the log's lock; `None` if there are none.
    pub(crate) fn missing_files(&self) -> Option<MissingFiles> {
        let files = &self.missing.files;
        (!files.is_empty() && !self.is_offline()).then(|| MissingFiles {
            disk: Arc::clone(self.disk()),
            dir: Arc::clone(&self.dir),
            ranges: files.clone(),
        })
    }

    /// Called when missing segments were found again: has the log opened again, unless it was truncated meanwhile.
    pub(crate) fn on_returned_files(&mut self, returned: &MissingFiles) {
        let are_missing = self.missing.files == returned.ranges;
        if are_missing && !self.is_offline() && !self.is_retired.load(Ordering::Acquire) {
            tracing::info!(
                partition = %self.topic_partition,
                "missing segments are back; reopening the log"
            );
            let _refusal = self.stay_offline("missing segments are back".to_owned());
        }
    }
}

/// Segments whose files are missing.
#[derive(Debug)]
pub(crate) struct MissingFiles {
    disk: Arc<dyn Disk>,
    dir: Arc<Path>,
    ranges: Vec<Range<Offset>>,
}

impl MissingFiles {
    /// Whether one of them is back and complete. An incomplete file may still be being copied. Blocks for the disk.
    pub(crate) fn are_back(&self) -> bool {
        let is_back = |missing: &Range<Offset>| {
            let path = names::path(&self.dir, missing.start, LogFileKind::Log);
            let size = self.disk.open(&path).and_then(|file| file.len());
            size.is_ok_and(|size| {
                let indexes = SegmentIndexes::of_files(&self.disk, &self.dir, missing.start, 0, 0);
                let segment =
                    LogSegment::new(&self.disk, &self.dir, missing.start, size, 0, indexes);
                end_of_records(&segment).is_ok_and(|end| end >= Some(missing.end))
            })
        };
        self.ranges.iter().any(is_back)
    }
}

/// The end of a segment's records, exclusive; `None` if it is damaged.
fn end_of_records(segment: &LogSegment) -> Result<Option<Offset>, Error> {
    let mut scan = segment.scan_near(Offset::MAX)?;
    loop {
        match scan.next() {
            Ok(Some(_batch)) => {}
            Ok(None) => return Ok(Some(scan.next_offset())),
            Err(ScanStopReason::Bad { .. }) => return Ok(None),
            Err(stop) => return Err(segment.corrupt(stop)),
        }
    }
}
