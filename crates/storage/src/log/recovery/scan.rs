//! Scans a segment that reaches the synced end or lies beyond it.
//!
//! ```text
//!  last index entry        synced end                        end of the file
//!        ▼                     ▼                                   ▼
//!  ──────[ headers, compared  ][ lengths, offsets, epochs and checksums; after a kill, only the last checksum ]
//! ```

use std::sync::Arc;

use protocol::records::BatchHeader;
use types::{LeaderEpoch, Offset};

use super::verdict::{RecoveryFinding, RecoveryVerdict, verdict};
use crate::disk::Disk;
use crate::epochs::LeaderEpochCache;
use crate::error::Error;
use crate::files::names::LogFileKind;
use crate::log::listing::ListedSegment;
use crate::log::stray_copy::SegmentSuffix;
use crate::log::{LastShutdown, Log, RecoveryReport, reserve};
use crate::manifest::SegmentEntry;
use crate::segment::index::{OffsetEntry, TimeEntry, sound_prefix};
use crate::segment::scan::{ChecksumPolicy, ScanStopReason, ScannedBatch, SegmentScan};
use crate::segment::{IndexBuilder, LogSegment, SegmentIndexes};

/// Larger index files are ignored: `segment.index.bytes` is a 32-bit integer.
const INDEX_BYTES_MAX: u64 = i32::MAX as u64;

/// What a scan needs to know besides the file.
#[derive(Clone, Copy, Debug)]
pub(super) struct RecoveryRules<'a> {
    pub(super) shutdown: LastShutdown,
    /// The synced part of this segment. An import knows only its end offset.
    pub(super) synced: SegmentEntry,
    /// `None` in an import.
    pub(super) epochs: Option<&'a LeaderEpochCache>,
    /// The next segment's base offset; `None` for the last one.
    pub(super) next_base: Option<Offset>,
}

impl RecoveryRules<'_> {
    const fn is_active(&self) -> bool {
        self.next_base.is_none()
    }

    const fn is_import(&self) -> bool {
        self.epochs.is_none()
    }

    /// Whether all of the file was synced, whatever the checkpoint says.
    fn is_all_synced(&self) -> bool {
        self.is_import() && self.shutdown == LastShutdown::Clean
    }
}

/// How a segment ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SegmentEnd {
    /// With a valid batch.
    Intact,
    /// With damage, so that nothing can be appended.
    Damaged,
    /// It was truncated, and later segments do not belong to the log.
    Truncated,
}

/// A segment that is being scanned.
#[derive(Debug)]
pub(in crate::log) struct ScannedSegment {
    pub(in crate::log) segment: LogSegment,
    /// For the next append, if the segment is the active one.
    pub(super) builder: IndexBuilder,
    /// Its synced part.
    pub(super) synced: SegmentEntry,
    pub(super) end: SegmentEnd,
    /// The epochs of the scanned batches, each with its first offset.
    pub(in crate::log) epochs: Vec<(LeaderEpoch, Offset)>,
    /// The offset from which on checksums were verified; `None` if none were.
    pub(in crate::log) verified_from: Option<Offset>,
    had_indexes: bool,
}

impl Log {
    /// Scans a segment to its end, beginning at the last index entry that can be trusted.
    pub(super) fn scan_segment(
        &mut self,
        listed: &ListedSegment,
        rules: &RecoveryRules<'_>,
        report: &mut RecoveryReport,
    ) -> Result<ScannedSegment, Error> {
        let (disk, base) = (self.disk(), rules.synced.base_offset);
        let indexes = SegmentIndexes::of_files(disk, &self.dir, base, 0, 0);
        let unknown = SegmentEntry::imported(base, listed.size_bytes);
        let entry = SegmentEntry {
            is_damaged: rules.synced.is_damaged,
            gaps: rules.synced.gaps.filter(|gaps| *gaps != 0),
            ..unknown
        };
        let segment = LogSegment::new(
            disk,
            &self.dir,
            entry,
            listed.size_bytes,
            listed.modified_ms,
            indexes,
        );
        let trusted = ValidEntries::read(disk, &segment, listed, rules)?;
        if rules.shutdown == LastShutdown::FailedSync {
            // Written again before it is verified: what is found to be sound is then covered by the next sync.
            let written = segment.write_again(trusted.position());
            written.map_err(|e| Error::io(&segment.path(LogFileKind::Log), e))?;
        }
        {
            let mut indexes = segment.indexes.write();
            indexes.offsets.trust(&trusted.offsets);
            indexes.times.trust(&trusted.times);
        }
        let builder = IndexBuilder::new(base, self.config.index_interval_bytes);
        let mut scanned = ScannedSegment {
            segment,
            builder: builder.resume(trusted.times.last().copied()),
            synced: rules.synced,
            end: SegmentEnd::Intact,
            epochs: Vec::new(),
            verified_from: None,
            had_indexes: trusted.is_whole,
        };
        if scanned.scan_synced(&trusted, rules, self.gaps_end)? {
            self.scan_unsynced(&mut scanned, rules, report)?;
        } else {
            self.close_damaged(&mut scanned, rules)?;
        }
        let is_active = rules.is_active() && scanned.end != SegmentEnd::Damaged;
        if is_active && rules.shutdown != LastShutdown::Clean {
            reserve::give_back_after_crash(&scanned.segment);
        }
        // As while it is written, an active segment gets its index files with their first entries.
        let has_index_file = listed
            .offset_index_bytes
            .or(listed.time_index_bytes)
            .is_some();
        let needs_files =
            !is_active || has_index_file || scanned.segment.indexes.read().has_unwritten();
        let is_unchanged = rules.shutdown == LastShutdown::Clean
            && scanned.end == SegmentEnd::Intact
            && scanned.had_indexes;
        if needs_files && !is_unchanged {
            scanned.write_indexes(is_active, rules.shutdown, report)?;
        }
        Ok(scanned)
    }

    fn scan_unsynced(
        &mut self,
        scanned: &mut ScannedSegment,
        rules: &RecoveryRules<'_>,
        report: &mut RecoveryReport,
    ) -> Result<(), Error> {
        let mut entry = scanned.synced;
        let mut scan = scanned.scan_from(entry.size_bytes, entry.end_offset)?;
        scan.verify(if rules.shutdown == LastShutdown::Killed {
            ChecksumPolicy::Last
        } else {
            ChecksumPolicy::Everything
        });
        scanned.verified_from =
            Some(entry.end_offset).filter(|_| rules.shutdown != LastShutdown::Clean);
        let reason = loop {
            match scanned.next(&mut scan, rules, self.gaps_end)? {
                Ok(Some(header)) => entry.push(&header),
                Ok(None) => break None,
                Err(reason) => break Some(reason),
            }
        };
        report.scanned_bytes += entry.size_bytes - scanned.synced.size_bytes;
        scanned.segment.set_entry(entry);
        let Some(reason) = reason else { return Ok(()) };
        let (segment, position, offset) = (&scanned.segment, entry.size_bytes, entry.end_offset);
        let path = segment.path(LogFileKind::Log);
        let is_incomplete = || {
            scanned
                .scan_from(position, offset)?
                .is_at_incomplete_batch()
                .map_err(|e| Error::io(&path, e))
        };
        let finding = match rules.next_base {
            Some(_) => RecoveryFinding::ClosedSegment,
            None if is_incomplete()? => RecoveryFinding::IncompleteBatch,
            None => RecoveryFinding::InvalidBatch,
        };
        let verdict = verdict(finding, rules.shutdown);
        tracing::warn!(path = %path.display(), position, offset, reason, ?verdict, "found invalid bytes in the unsynced part of a log");
        match verdict {
            RecoveryVerdict::MarkDamaged => return self.close_damaged(scanned, rules),
            RecoveryVerdict::SetAside => {
                self.copy_to_stray(&[SegmentSuffix {
                    segment,
                    position,
                    offset,
                }])?;
                self.fence_unknown_end()?;
            }
            RecoveryVerdict::Truncate => {}
        }
        report.cut_bytes += segment.size_bytes() - position;
        (report.cut_at_offset, report.cut_reason) = (Some(offset), Some(reason));
        scanned.end = SegmentEnd::Truncated;
        scanned
            .segment
            .shrink(position)
            .map_err(|e| Error::io(&path, e))
    }

    /// Gives a segment whose end cannot be found the offsets up to the next one, or else its synced ones.
    fn close_damaged(
        &self,
        scanned: &mut ScannedSegment,
        rules: &RecoveryRules<'_>,
    ) -> Result<(), Error> {
        let (segment, synced) = (&scanned.segment, rules.synced);
        let end_offset = rules.next_base.unwrap_or(synced.end_offset);
        if rules.is_import() && rules.is_active() && rules.shutdown != LastShutdown::Clean {
            // Its records beyond the recovery point have no place in the log.
            self.copy_to_stray(&[SegmentSuffix {
                segment,
                position: 0,
                offset: synced.base_offset,
            }])?;
        }
        let unknown = SegmentEntry {
            end_offset,
            ..SegmentEntry::imported(synced.base_offset, segment.size_bytes())
        };
        let is_described = !rules.is_import() && end_offset == synced.end_offset;
        segment.set_entry(if is_described { synced } else { unknown });
        segment.damage.mark_found();
        scanned.synced = if rules.is_import() { unknown } else { synced };
        scanned.end = SegmentEnd::Damaged;
        Ok(())
    }
}

impl ScannedSegment {
    /// Compares the last headers of the synced part. Returns whether the position of its end is known.
    fn scan_synced(
        &mut self,
        trusted: &ValidEntries,
        rules: &RecoveryRules<'_>,
        mut gaps_end: Offset,
    ) -> Result<bool, Error> {
        let synced = rules.synced;
        let mut scan = self.scan_from(
            trusted.position(),
            trusted.start_offset.unwrap_or(synced.base_offset),
        )?;
        let mut found = SegmentEntry {
            size_bytes: scan.position(),
            end_offset: scan.next_offset(),
            ..SegmentEntry::imported(synced.base_offset, 0)
        };

        if !rules.is_import() {
            scan = scan.up_to(synced.size_bytes);
            gaps_end = if synced.is_contiguous() {
                0
            } else {
                synced.end_offset
            };
        }
        while found.end_offset < synced.end_offset || rules.is_all_synced() {
            let Ok(Some(header)) = self.next(&mut scan, rules, gaps_end)? else {
                break;
            };
            found.push(&header);
        }
        if rules.is_import() {
            self.synced = if found.size_bytes == 0 {
                SegmentEntry::empty(synced.base_offset)
            } else {
                found
            };
            return Ok(found.end_offset >= synced.end_offset);
        }
        if !(SegmentEntry {
            gaps: None,
            ..synced
        })
        .matches(&found)
        {
            self.segment.damage.mark_found();
        }
        Ok(self.segment.size_bytes() >= synced.size_bytes)
    }

    fn scan_from(&self, position: u64, offset: Offset) -> Result<SegmentScan, Error> {
        let file = self
            .segment
            .file()
            .map_err(|e| self.segment.corrupt(e.into()))?;
        Ok(self.segment.scan_of(file, position, offset))
    }

    /// Indexes the next batch. The inner error says why there is no valid one.
    fn next(
        &mut self,
        scan: &mut SegmentScan,
        rules: &RecoveryRules<'_>,
        gaps_end: Offset,
    ) -> Result<Result<Option<BatchHeader>, String>, Error> {
        let ScannedBatch { position, header } = match scan.next_in_place(rules.next_base, gaps_end)
        {
            Ok(Some(scanned)) => scanned,
            Ok(None) => return Ok(Ok(None)),
            Err(ScanStopReason::Bad { reason, .. }) => return Ok(Err(reason)),
            Err(stop) => return Err(self.segment.corrupt(stop)),
        };
        let epoch = header.partition_leader_epoch;
        if rules
            .epochs
            .is_some_and(|epochs| epochs.contradicts(&header))
        {
            return Ok(Err(format!(
                "offset {} has the wrong leader epoch {epoch}",
                header.base_offset
            )));
        }
        if rules
            .next_base
            .is_some_and(|next_base| header.next_offset() > next_base)
        {
            return Ok(Err(format!(
                "offset {} belongs to the next segment",
                header.last_offset()
            )));
        }
        if epoch.is_known() && self.epochs.last().is_none_or(|(last, _)| *last < epoch) {
            self.epochs.push((epoch, header.base_offset));
        }
        if let Some((offset, time)) = self.builder.on_batch(position, &header) {
            let indexes = self.segment.indexes.get_mut();
            indexes.offsets.push(offset);
            if let Some(time) = time {
                indexes.times.push(time);
            }
        }
        Ok(Ok(Some(header)))
    }

    /// Writes index files that pass Kafka's own check.
    fn write_indexes(
        &mut self,
        is_active: bool,
        shutdown: LastShutdown,
        report: &mut RecoveryReport,
    ) -> Result<(), Error> {
        let path = self.segment.path(LogFileKind::OffsetIndex);
        let indexes = self.segment.indexes.get_mut();
        if let Some(max) = self.builder.max().filter(|_| !is_active) {
            indexes.times.push(max);
        }
        if shutdown == LastShutdown::FailedSync {
            indexes.write_again().map_err(|e| Error::io(&path, e))?;
        }
        let sealed = if is_active {
            indexes.seal().map(drop)
        } else {
            indexes.seal_unless_disk_full()
        };
        match sealed {
            // The entries stay in memory, and the next flush writes them.
            Err(error) if error.kind() == std::io::ErrorKind::StorageFull => {
                tracing::warn!(path = %path.display(), %error, "cannot write an index");
            }
            result => result.map_err(|e| Error::io(&path, e))?,
        }
        if !self.had_indexes && !self.segment.is_empty() {
            report.rebuilt_indexes += 1;
        }
        Ok(())
    }
}

/// The entries of both index files that fit the log.
#[derive(Debug, Default)]
struct ValidEntries {
    offsets: Vec<OffsetEntry>,
    times: Vec<TimeEntry>,
    /// The base offset of the batch to which the last offset entry points.
    start_offset: Option<Offset>,
    /// Whether the files held nothing else.
    is_whole: bool,
}

impl ValidEntries {
    fn read(
        disk: &Arc<dyn Disk>,
        segment: &LogSegment,
        listed: &ListedSegment,
        rules: &RecoveryRules<'_>,
    ) -> Result<Self, Error> {
        let read = |kind, size_bytes: Option<u64>| {
            if size_bytes.is_none_or(|bytes| bytes == 0) {
                return Ok(size_bytes.map(|_| Vec::new()));
            }
            let path = segment.path(kind);
            match disk.read(&path, INDEX_BYTES_MAX) {
                Ok(bytes) => Ok(Some(bytes)),
                Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(None),
                Err(e) => Err(Error::io(&path, e)),
            }
        };
        let offsets = read(LogFileKind::OffsetIndex, listed.offset_index_bytes)?;
        let times = read(LogFileKind::TimeIndex, listed.time_index_bytes)?;
        let were_there = offsets.is_some() && times.is_some();
        let (offsets, times) = (offsets.unwrap_or_default(), times.unwrap_or_default());
        let size = i64::try_from(segment.size_bytes()).unwrap_or(i64::MAX);
        let (mut offsets, is_whole_offsets) = sound_prefix(&offsets, |entry: &OffsetEntry| {
            entry.relative_offset >= 0 && (0..size).contains(&i64::from(entry.position))
        });
        let (mut times, is_whole_times) = sound_prefix(&times, |entry: &TimeEntry| {
            entry.timestamp >= 0 && entry.relative_offset >= 0
        });
        // Entries at or beyond the recovery point prove nothing, because the log may be incomplete there.
        if !rules.is_all_synced() {
            let limit = segment.relative(rules.synced.end_offset);
            offsets.truncate(offsets.partition_point(|entry| entry.relative_offset < limit));
        }
        let mut start_offset = None;
        if let Some(last) = offsets.last() {
            // The scan begins at this batch, so only the entry can show that its offset was raised.
            start_offset = (segment.indexed_batch(last)?)
                .filter(|header| segment.relative(header.last_offset()) <= last.relative_offset)
                .filter(|_| {
                    rules.is_import()
                        || u64::try_from(last.position)
                            .is_ok_and(|position| position < rules.synced.size_bytes)
                })
                .map(|header| header.base_offset);
        }
        if start_offset.is_none() {
            offsets.clear();
        }
        let last = offsets.last().map_or(-1, |entry| entry.relative_offset);
        let count = times.len();
        times.truncate(times.partition_point(|entry| entry.relative_offset <= last));
        let kept_all = rules.shutdown == LastShutdown::Clean || count == times.len();
        Ok(Self {
            is_whole: were_there && is_whole_offsets && is_whole_times && kept_all,
            offsets,
            times,
            start_offset,
        })
    }

    fn position(&self) -> u64 {
        let position = self.offsets.last().map_or(0, |entry| entry.position);
        u64::try_from(position).unwrap_or(0)
    }
}
