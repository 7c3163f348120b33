//! Finds the end of a log, and checks that all durable records are there.
//!
//! ```text
//!  sealed, below the recovery point     trusted, not read at all
//!  from the recovery point on           every length and offset is verified, and every checksum; if only the process
//!                                       died, only the checksum of a segment's last batch
//!  the active segment after a clean     headers are read from the last index entry on
//!  shutdown
//!
//!  damage …                             … is
//!  below the recovery point             corruption: the log is refused
//!  in a sealed segment                  corruption, unless the machine lost power
//!  at the end of the active segment     an incomplete write: truncated, and reported
//! ```
//!
//! In the active segment, a gap beyond the [gap limit](super::gap_limit) is damage too.

use std::path::Path;
use std::sync::Arc;

use types::{LeaderEpoch, Offset};

use super::listing::ListedSegment;
use super::{LastShutdown, RecoveryReport, reserve};
use crate::Error;
use crate::disk::Disk;
use crate::files::names::LogFileKind;
use crate::segment::index::{OffsetEntry, TimeEntry, sound_prefix};
use crate::segment::scan::{ChecksumPolicy, ScanStopReason, SegmentScan};
use crate::segment::{IndexBuilder, LogSegment, SegmentIndexes};

/// Larger index files are ignored: `segment.index.bytes` is a 32-bit integer.
const INDEX_BYTES_MAX: u64 = i32::MAX as u64;

/// The result of scanning a segment to its end.
#[derive(Debug)]
pub(super) struct ScanResult {
    pub(super) segment: LogSegment,
    /// For the next append, if the segment is the active one.
    pub(super) builder: IndexBuilder,
    /// The offset after the last batch. Exclusive.
    pub(super) next_offset: Offset,
    /// Epochs of the scanned batches, each with its first offset.
    pub(super) epochs: Vec<(LeaderEpoch, Offset)>,
    /// The offset from which on checksums were verified; `None` if none were.
    pub(super) verified_from: Option<Offset>,
    /// Whether the segment was truncated. The segments after it do not belong to the log any more.
    pub(super) is_cut: bool,
}

/// What recovery needs to know besides the segment.
#[derive(Debug, Clone)]
pub(super) struct RecoveryRules {
    pub(super) shutdown: LastShutdown,
    pub(super) recovery_point: Offset,
    pub(super) interval_bytes: u64,
    /// The next segment's base offset; `None` for the active segment.
    pub(super) next_base: Option<Offset>,
    /// Whether the segment may end before the next one begins, as after Kafka's compaction.
    pub(super) may_have_gaps: bool,
    /// No batch after a real gap ends beyond this offset.
    pub(super) gap_limit: Offset,
    /// The position at which a sealed segment is truncated, because a first scan has found damage after a gap.
    pub(super) cut_position: Option<u64>,
}

impl RecoveryRules {
    fn is_active(&self) -> bool {
        self.next_base.is_none()
    }

    /// Which checksums are verified from the recovery point on.
    fn verify(&self) -> Option<ChecksumPolicy> {
        match self.shutdown {
            LastShutdown::Clean => None,
            LastShutdown::Killed => Some(ChecksumPolicy::Last),
            LastShutdown::Unclean | LastShutdown::PowerLoss | LastShutdown::FailedSync => {
                Some(ChecksumPolicy::Everything)
            }
        }
    }
}

/// Scans a segment to its end, beginning at the last index entry that can be trusted.
pub(super) fn walk(
    disk: &Arc<dyn Disk>,
    dir: &Arc<Path>,
    base_offset: Offset,
    listed: &ListedSegment,
    rules: &RecoveryRules,
    report: &mut RecoveryReport,
) -> Result<ScanResult, Error> {
    let indexes = SegmentIndexes::of_files(disk, dir, base_offset, 0, 0);
    let (size, modified) = (listed.size_bytes, listed.modified_ms);
    let segment = LogSegment::new(disk, dir, base_offset, size, modified, indexes);
    let trusted = ValidEntries::read(disk, &segment, listed, rules)?;
    let start = trusted.position();
    if rules.shutdown == LastShutdown::FailedSync {
        // Written again before it is verified: what is found to be sound is then covered by the next sync.
        let written = segment.write_again(start);
        written.map_err(|e| Error::io(&segment.path(LogFileKind::Log), e))?;
    }
    {
        let mut indexes = segment.indexes.write();
        indexes.offsets.trust(&trusted.offsets);
        indexes.times.trust(&trusted.times);
    }
    let builder = IndexBuilder::new(base_offset, rules.interval_bytes);
    let mut walk = Walk {
        builder: builder.resume(trusted.times.last().copied()),
        segment,
        epochs: Vec::new(),
        verified_from: None,
        unconfirmed_position: None,
        had_indexes: trusted.is_whole,
        has_index_file: listed
            .offset_index_bytes
            .or(listed.time_index_bytes)
            .is_some(),
    };
    let scan = walk
        .segment
        .scan(start, trusted.start_offset.unwrap_or(base_offset));
    let mut scan = scan.map_err(|e| walk.segment.corrupt(e.into()))?;
    let stop = walk.run(&mut scan, rules, report);
    // A raised offset would make this replica seem to be the most complete one.
    if let (Some(ScanStopReason::Bad { .. }), Some(_)) = (&stop, walk.unconfirmed_position)
        && !rules.is_active()
        && rules.shutdown.is_lossy()
    {
        let mut rules = rules.clone();
        rules.cut_position = walk.unconfirmed_position;
        return self::walk(disk, dir, base_offset, listed, &rules, report);
    }
    walk.finish(&scan, stop, rules, report)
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
        rules: &RecoveryRules,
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
        if rules.shutdown != LastShutdown::Clean {
            let limit = segment.relative(rules.recovery_point);
            offsets.truncate(offsets.partition_point(|entry| entry.relative_offset < limit));
        }
        let mut start_offset = None;
        if let Some(last) = offsets.last() {
            // The scan begins at this batch, so only the entry can show that its offset was raised.
            start_offset = (segment.indexed_batch(last)?)
                .filter(|header| segment.relative(header.last_offset()) <= last.relative_offset)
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

struct Walk {
    segment: LogSegment,
    builder: IndexBuilder,
    epochs: Vec<(LeaderEpoch, Offset)>,
    verified_from: Option<Offset>,
    /// The position from which on each batch has followed a gap beyond the recovery point.
    unconfirmed_position: Option<u64>,
    had_indexes: bool,
    has_index_file: bool,
}

/// Checks that the segment reaches to the next one. A gap that is wider than a segment can be is accepted: compaction
/// left it in the log from which this one was copied.
fn missing_end(scan: &SegmentScan, rules: &RecoveryRules) -> Option<ScanStopReason> {
    let next_base = rules.next_base.filter(|_| !rules.may_have_gaps)?;
    if next_base.saturating_sub(scan.next_offset()) > i64::from(i32::MAX) {
        return None;
    }
    (scan.next_offset() != next_base).then(|| ScanStopReason::Bad {
        position: scan.position(),
        offset: scan.next_offset(),
        reason: format!("the segment ends here, the next one begins at offset {next_base}"),
    })
}

impl Walk {
    /// Scans to the end or to the first damaged batch.
    fn run(
        &mut self,
        scan: &mut SegmentScan,
        rules: &RecoveryRules,
        report: &mut RecoveryReport,
    ) -> Option<ScanStopReason> {
        loop {
            if let Some(verify) = rules.verify()
                && self.verified_from.is_none()
                && scan.next_offset() >= rules.recovery_point
            {
                scan.verify(verify);
                self.verified_from = Some(scan.next_offset());
            }
            let (position, offset) = (scan.position(), scan.next_offset());
            if rules.cut_position == Some(position) {
                return Some(ScanStopReason::Bad {
                    position,
                    offset,
                    reason: "the offsets between a gap and damage may be corrupt".to_owned(),
                });
            }
            let scanned = match scan.next_in_place(rules.next_base, rules.gap_limit) {
                Ok(Some(scanned)) => scanned,
                Ok(None) => return missing_end(scan, rules),
                Err(stop) => return Some(stop),
            };
            let header = &scanned.header;
            let follows_gap = header.base_offset > offset && offset >= rules.recovery_point;
            self.unconfirmed_position =
                follows_gap.then(|| self.unconfirmed_position.unwrap_or(position));
            if self.verified_from.is_some() {
                report.scanned_bytes += header.size_in_bytes() as u64;
            }
            let epoch = header.partition_leader_epoch;
            if epoch.is_known() && self.epochs.last().is_none_or(|(last, _)| *last < epoch) {
                self.epochs.push((epoch, header.base_offset));
            }
            if let Some((offset, time)) = self.builder.on_batch(scanned.position, header) {
                let indexes = self.segment.indexes.get_mut();
                indexes.offsets.push(offset);
                if let Some(time) = time {
                    indexes.times.push(time);
                }
            }
        }
    }

    fn finish(
        mut self,
        scan: &SegmentScan,
        stop: Option<ScanStopReason>,
        rules: &RecoveryRules,
        report: &mut RecoveryReport,
    ) -> Result<ScanResult, Error> {
        let is_cut = match stop {
            None => false,
            Some(ScanStopReason::Bad { ref reason, .. }) if self.may_cut(scan, rules) => {
                self.cut(scan, reason, report)?;
                true
            }
            Some(stop) => return Err(self.segment.corrupt(stop)),
        };
        if rules.is_active() && scan.next_offset() < rules.recovery_point {
            return Err(self.segment.corrupt(ScanStopReason::Bad {
                position: scan.position(),
                offset: scan.next_offset(),
                reason: format!("the log was durable up to offset {}", rules.recovery_point),
            }));
        }
        if rules.is_active() && rules.shutdown != LastShutdown::Clean {
            reserve::give_back_after_crash(&self.segment);
        }
        // As while it is written, an active segment gets its index files with their first entries.
        let needs_files = !rules.is_active()
            || self.has_index_file
            || self.segment.indexes.read().has_unwritten();
        if needs_files && (rules.shutdown != LastShutdown::Clean || is_cut || !self.had_indexes) {
            self.write_indexes(rules, report)?;
        }
        Ok(ScanResult {
            segment: self.segment,
            builder: self.builder,
            next_offset: scan.next_offset(),
            epochs: self.epochs,
            verified_from: self.verified_from,
            is_cut,
        })
    }

    /// Only records that were not durable may be truncated. In a sealed segment that is allowed only if the machine
    /// went down or the disk lost writes.
    fn may_cut(&self, scan: &SegmentScan, rules: &RecoveryRules) -> bool {
        scan.next_offset() >= rules.recovery_point
            && match rules.shutdown {
                LastShutdown::Clean => false,
                LastShutdown::Killed | LastShutdown::Unclean => rules.is_active(),
                LastShutdown::PowerLoss | LastShutdown::FailedSync => true,
            }
    }

    fn cut(
        &mut self,
        scan: &SegmentScan,
        reason: &str,
        report: &mut RecoveryReport,
    ) -> Result<(), Error> {
        let path = self.segment.path(LogFileKind::Log);
        let cut_bytes = self.segment.size_bytes() - scan.position();
        tracing::warn!(
            path = %path.display(),
            position = scan.position(),
            offset = scan.next_offset(),
            cut_bytes,
            reason,
            "truncated an incomplete write at the end of the log"
        );
        let result = self.segment.shrink(scan.position());
        result.map_err(|e| Error::io(&path, e))?;
        report.cut_bytes += cut_bytes;
        report.cut_at_offset = Some(scan.next_offset());
        report.cut_reason = Some(reason.to_owned());
        Ok(())
    }

    /// Writes index files that pass Kafka's own check.
    fn write_indexes(
        &mut self,
        rules: &RecoveryRules,
        report: &mut RecoveryReport,
    ) -> Result<(), Error> {
        let path = self.segment.path(LogFileKind::OffsetIndex);
        let indexes = self.segment.indexes.get_mut();
        if let Some(max) = self.builder.max().filter(|_| !rules.is_active()) {
            indexes.times.push(max);
        }
        if rules.shutdown == LastShutdown::FailedSync {
            indexes.write_again().map_err(|e| Error::io(&path, e))?;
        }
        let sealed = match rules.is_active() {
            true => indexes.seal().map(drop),
            false => indexes.seal_unless_disk_full(),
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
