//! Compares a log's files with its manifest, and finds its end (ADR 40).
//!
//! | The manifest lists | The folder has | Result |
//! |---|---|---|
//! | A closed segment | A file of that size | It is not read. |
//! | A segment | A file of another size | The segment is damaged. |
//! | A segment | No file | Its offsets are lost. |
//! | Lost offsets | A file that fits there | It is put back. |
//! | Nothing, below the synced end | A file | It was deleted or replaced, and is removed. |
//! | Nothing, beyond the synced end | A file | It is [scanned](scan), and the [verdict] decides about invalid bytes. |

mod scan;
mod verdict;

use std::sync::Arc;

use types::Offset;

pub(super) use self::scan::ScannedSegment;
use self::scan::{RecoveryRules, SegmentEnd};
use self::verdict::{RecoveryFinding, RecoveryVerdict, verdict};
use super::append::RELATIVE_OFFSET_MAX;
use super::import::EpochsSeen;
use super::listing::{ListedSegment, LogFolderListing};
use super::stray_copy::SegmentSuffix;
use super::{LastShutdown, Log, RecoveryReport};
use crate::epochs::LeaderEpochCache;
use crate::error::Error;
use crate::files::names::LogFileKind;
use crate::manifest::{KnownAborts, LogManifest, SegmentEntry, SegmentReplacement};
use crate::segment::LogSegment;

/// What a log is being opened from.
pub(super) struct RecoveryInputs<'a> {
    pub(super) manifest: &'a LogManifest,
    pub(super) listing: &'a LogFolderListing,
    pub(super) shutdown: LastShutdown,
    /// Whether the manifest was made from the files. Its last segment then has only an end offset, and its epochs are unknown.
    pub(super) is_import: bool,
}

impl Log {
    /// Finds the segments and the log's end. Returns the epochs of the batches that were read.
    pub(super) fn recover_segments(
        &mut self,
        inputs: &RecoveryInputs<'_>,
        report: &mut RecoveryReport,
    ) -> Result<EpochsSeen, Error> {
        let mut entries = inputs.manifest.segments.clone();
        let synced = entries
            .pop()
            .unwrap_or_else(|| SegmentEntry::empty(self.log_start_offset));
        if let Some(replacement) = inputs.manifest.state.replacement {
            apply_if_swapped(&mut entries, replacement, inputs.listing);
        }
        let mut segments =
            self.open_closed(&entries, synced.base_offset, inputs.listing, report)?;
        let seen = self.open_unsynced(synced, inputs, &mut segments, report)?;
        self.segments = segments.into();
        self.recovery_point = self.synced.end_offset;
        self.gaps_end = self.gaps_end.min(self.log_end_offset);
        self.damage.truncate(self.log_end_offset);
        if self.log_start_offset > self.log_end_offset {
            self.restart_beyond_end(inputs, report)?;
        }
        Ok(seen)
    }

    /// Opens the segments that lie below `end`, and removes those below the log start offset, which were about to be deleted.
    fn open_closed(
        &mut self,
        entries: &[SegmentEntry],
        end: Offset,
        listing: &LogFolderListing,
        report: &mut RecoveryReport,
    ) -> Result<Vec<Arc<LogSegment>>, Error> {
        let (mut segments, mut unlisted) = (Vec::new(), listing.segments.clone());
        unlisted.split_off(&end);
        for (index, entry) in entries.iter().enumerate() {
            let next_base = entries.get(index + 1).map_or(end, |next| next.base_offset);

            if next_base <= self.log_start_offset {
                continue;
            }
            match unlisted.remove(&entry.base_offset) {
                Some(file) => segments.push(self.open_listed(*entry, &file, report)?),
                None if entry.size_bytes > 0 => self
                    .damage
                    .lost
                    .insert(entry.base_offset..entry.known_end().unwrap_or(next_base)),
                None => {}
            }
        }
        for (base, file) in unlisted {
            match self.examine_returned(base, &file)? {
                Some(entry) => {
                    self.damage.lost.remove(base..entry.end_offset);
                    self.aborts.known = self.aborts.known.take().map(|_| KnownAborts::default());
                    segments.push(self.open_listed(entry, &file, report)?);
                }
                None if self.lost().containing(base).is_some() => {
                    self.set_file_aside(base, &file)?;
                }
                None => self.remove_segment_files(base)?,
            }
        }
        segments.sort_by_key(|segment| segment.base_offset());
        Ok(segments)
    }

    fn open_listed(
        &mut self,
        entry: SegmentEntry,
        file: &ListedSegment,
        report: &mut RecoveryReport,
    ) -> Result<Arc<LogSegment>, Error> {
        let segment = Arc::new(file.to_segment(self.disk(), &self.dir, entry));
        if !file.has_plausible_indexes() {
            match segment.rebuild_indexes(self.config.index_interval_bytes) {
                Ok(()) => report.rebuilt_indexes += 1,
                Err(Error::Corrupt { .. }) => segment.damage.mark_found(),
                Err(error) => return Err(error),
            }
        }
        if segment.indexes.read().has_unwritten() {
            self.unsynced.sealed.push(Arc::clone(&segment));
        }
        Ok(segment)
    }

    /// Describes a file that the manifest does not list, if all of it is valid and lies within the lost offsets.
    fn examine_returned(
        &self,
        base: Offset,
        file: &ListedSegment,
    ) -> Result<Option<SegmentEntry>, Error> {
        let Some(lost) = self.damage.lost.containing(base) else {
            return Ok(None);
        };
        let segment = file.to_segment(
            self.disk(),
            &self.dir,
            SegmentEntry::imported(base, file.size_bytes),
        );
        let found =
            match segment.scan_entry(file.size_bytes, |header| !self.epochs.contradicts(header)) {
                Err(Error::Corrupt { .. }) => return Ok(None),
                found => found?,
            };
        let is_whole = found.size_bytes == file.size_bytes
            && (base.max(self.log_start_offset) + 1..=lost.end).contains(&found.end_offset);
        Ok((is_whole && (found.is_contiguous() || self.may_be_compacted())).then_some(found))
    }

    fn set_file_aside(&mut self, base: Offset, file: &ListedSegment) -> Result<(), Error> {
        if file.size_bytes > 0 {
            let segment = &file.to_segment(
                self.disk(),
                &self.dir,
                SegmentEntry::imported(base, file.size_bytes),
            );
            self.copy_to_stray(&[SegmentSuffix {
                segment,
                position: 0,
                offset: base,
            }])?;
        }
        self.remove_segment_files(base)
    }

    /// Scans the segment with the synced end, and all later ones. The last of `segments` is the active one afterwards.
    fn open_unsynced(
        &mut self,
        synced: SegmentEntry,
        inputs: &RecoveryInputs<'_>,
        segments: &mut Vec<Arc<LogSegment>>,
        report: &mut RecoveryReport,
    ) -> Result<EpochsSeen, Error> {
        let (shutdown, epochs) = (inputs.shutdown, self.epochs.clone());
        let mut files: Vec<_> = inputs
            .listing
            .segments
            .range(synced.base_offset..)
            .map(|(base, file)| (*base, *file))
            .collect();
        for (base, file) in files.extract_if(.., |(base, _)| {
            (synced.base_offset + 1..synced.end_offset).contains(base)
        }) {
            self.set_file_aside(base, &file)?;
        }
        let has_synced_file = files
            .first()
            .is_some_and(|(base, _)| *base == synced.base_offset);
        let (mut seen, mut end) = (EpochsSeen::default(), SegmentEnd::Damaged);
        (self.synced, self.log_end_offset) = (synced, synced.end_offset);
        if !has_synced_file {
            self.damage
                .lost
                .insert(synced.base_offset..synced.end_offset);
        }
        for (index, (base, file)) in files.iter().enumerate() {
            let is_first = *base == synced.base_offset;
            if !is_first && (end == SegmentEnd::Truncated || !self.continues_with(*base, inputs)) {
                self.remove_unsynced(&files[index..], report)?;

                break;
            }
            let rules = RecoveryRules {
                shutdown,
                synced: if is_first {
                    synced
                } else {
                    SegmentEntry::empty(*base)
                },
                epochs: (!inputs.is_import).then_some(&epochs),
                next_base: files.get(index + 1).map(|(next, _)| *next),
            };
            let scanned = self.scan_segment(file, &rules, report)?;
            seen.note(&scanned);
            if is_first {
                self.synced = scanned.synced;
            }
            (self.log_end_offset, end) = (scanned.segment.entry().end_offset, scanned.end);
            self.active.builder = scanned.builder;
            let segment = Arc::new(scanned.segment);
            if shutdown != LastShutdown::Clean || segment.indexes.read().is_unsynced() {
                self.unsynced.sealed.push(Arc::clone(&segment));
            }
            segments.push(segment);
        }
        if end == SegmentEnd::Damaged {
            let has_lost_records = self.log_end_offset > synced.base_offset;
            let is_end_known = shutdown == LastShutdown::Clean
                || (!has_lost_records && (shutdown.is_lossy() || inputs.is_import));
            if !is_end_known {
                self.fence_unknown_end()?;
            }
            let (base, now_ms) = (self.log_end_offset, self.now_ms());
            segments.push(Arc::new(LogSegment::create(
                self.disk(),
                &self.dir,
                base,
                now_ms,
            )?));
            self.start_active(base, now_ms);
            self.mark_names();
        }
        Ok(seen)
    }

    /// Whether the unsynced segment with this base offset belongs to the log. If so, the offsets before it may be lost.
    fn continues_with(&mut self, base: Offset, inputs: &RecoveryInputs<'_>) -> bool {
        let gap = self.log_end_offset..base;
        // A follower leaves a gap that is wider than a segment can be, and only Kafka's compaction leaves narrower ones.
        let is_expected = base <= self.gaps_end
            && !inputs.shutdown.is_lossy()
            && (self.config.compact || !inputs.is_import);
        if gap.is_empty() || base - gap.start > RELATIVE_OFFSET_MAX || is_expected {
            return true;
        }
        if verdict(RecoveryFinding::ClosedSegment, inputs.shutdown) == RecoveryVerdict::Truncate {
            return false;
        }
        self.damage.note_unreplayed(gap.start);
        self.damage.lost.insert(gap);
        true
    }

    /// Removes the segments behind a truncation, because they no longer continue the log.
    fn remove_unsynced(
        &mut self,
        files: &[(Offset, ListedSegment)],
        report: &mut RecoveryReport,
    ) -> Result<(), Error> {
        for (base, file) in files.iter().rev() {
            tracing::warn!(partition = %self.topic_partition, base, "removing a segment beyond the truncation point");
            self.remove_segment_files(*base)?;
            report.cut_bytes += file.size_bytes;
        }
        report.cut_at_offset = Some(self.log_end_offset);
        report
            .cut_reason
            .get_or_insert_with(|| "the segment ends before the next one begins".to_owned());
        self.sync_names()
    }

    /// Call it before the evidence is removed from the files.
    fn fence_unknown_end(&mut self) -> Result<(), Error> {
        self.damage.is_end_unknown = true;
        let manifest = self.dir_state.manifest();
        let outdated = || {
            let mut entry = LogManifest {
                topic_id: self.topic_id,
                ..LogManifest::default()
            };
            entry.state.is_outdated = true;
            entry
        };
        let mut entry = manifest.log(&self.topic_partition).unwrap_or_else(outdated);
        entry.state.is_end_unknown = true;
        manifest.record(&self.topic_partition, &entry);
        self.dir_state.sync_manifest()
    }

    /// All records up to the log start offset existed once, so the log has lost its end. The lost records had been deleted already.
    fn restart_beyond_end(
        &mut self,
        inputs: &RecoveryInputs<'_>,
        report: &RecoveryReport,
    ) -> Result<(), Error> {
        let (start, end) = (self.log_start_offset, self.log_end_offset);
        if !inputs.shutdown.is_lossy() && report.cut_bytes == 0 {
            if inputs.is_import {
                return Err(Error::Corrupt {
                    path: self.active_segment().path(LogFileKind::Log),
                    position: self.active_segment().size_bytes(),
                    offset: end,
                    reason: format!(
                        "the log ends at offset {end}, but its checkpointed start offset is {start}"
                    ),
                });
            }
            self.damage.is_end_unknown = true;
        }
        let fence = self.describe_restart(start);
        self.write_fence(&fence)?;
        self.restore_state(&fence);
        self.epochs = LeaderEpochCache::default();
        self.remove_segment_files_from(0)?;
        self.start_empty(start)?;
        self.sync_names()
    }
}

/// Replaces the entries of the old segments if the files show that the swap has happened.
fn apply_if_swapped(
    entries: &mut Vec<SegmentEntry>,
    replacement: SegmentReplacement,
    listing: &LogFolderListing,
) {
    let mut segment = replacement.segment;
    let first = entries.partition_point(|entry| entry.base_offset < segment.base_offset);
    let end = entries.partition_point(|entry| entry.base_offset < replacement.end_offset);
    let size_of = |base| {
        listing
            .segments
            .get(&base)
            .map(|file: &ListedSegment| file.size_bytes)
    };
    let are_others_gone = (entries[first..end].iter())
        .all(|old| old.base_offset == segment.base_offset || size_of(old.base_offset).is_none());
    if size_of(segment.base_offset) == Some(segment.size_bytes) && are_others_gone {
        // A repaired segment may have the size of the damaged one.
        segment.is_damaged = (entries[first..end].iter())
            .any(|old| old.is_damaged && old.size_bytes == segment.size_bytes);
        entries.splice(first..end, [segment]);
    }
}
