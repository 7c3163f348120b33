//! Makes the first manifest of a log from its files, which Kafka or an earlier version has written.
//!
//! Offsets alone prove nothing here, because compaction leaves gaps. So a segment counts as lost only if `known-segments` lists it,
//! or if both the checkpoint and the leader epochs begin before the first file. Only the import that replaces a lost manifest takes
//! every gap between files for a loss, because Raudal leaves none.

mod epochs;
mod side_files;

use types::Offset;

pub(super) use self::epochs::EpochsSeen;
use self::side_files::SideFiles;
pub(super) use self::side_files::is_side_file;
pub(crate) use self::side_files::write_known_segments;
use super::append::RELATIVE_OFFSET_MAX;
use super::listing::{ListedSegment, LogFolderListing};
use super::{LastShutdown, Log, LogOpenOptions};
use crate::epochs::LeaderEpochCache;
use crate::error::Error;
use crate::manifest::{LogManifest, LogStateEntry, SegmentEntry};
use crate::segment::scan::ScanStopReason;

/// The manifest of a log that has no files, although its checkpoints have records at these offsets.
pub(crate) fn import_lost_folder(start: Offset, end: Offset) -> LogManifest {
    LogManifest {
        state: LogStateEntry {
            log_start_offset: start,
            is_end_unknown: end > start,
            ..LogStateEntry::default()
        },
        segments: vec![SegmentEntry::empty(end.max(start))],
        lost: std::iter::once(start..end).collect(),
        ..LogManifest::default()
    }
}

impl Log {
    /// The manifest for [`recover_segments`](Self::recover_segments). What a `former` one knows of damage still holds.
    pub(super) fn import(
        &self,
        options: &LogOpenOptions,
        listing: &LogFolderListing,
        former: Option<LogManifest>,
    ) -> Result<LogManifest, Error> {
        let mut side = SideFiles::read(&**self.disk(), &self.dir, &listing.side_files)?;
        let limited =
            |offset: Offset, max: Option<Offset>| offset.min(max.unwrap_or(offset)).max(0);
        let recovery_point = limited(options.recovery_point, side.recovery_point_max);
        let start = limited(options.log_start_offset, side.log_start_max);
        let Some(&first) = listing.segments.keys().next() else {
            return Ok(import_lost_folder(start, recovery_point));
        };
        let is_replacement = self
            .dir_state
            .manifest()
            .read(|contents| contents.directory.is_replacement);
        let may_lack_first = side.bases.is_empty() && side.log_start_max.is_none() && first > start;
        if may_lack_first && (is_replacement || self.began_before(first, listing, options)?) {
            side.bases = vec![start];
        }
        let mut manifest = former.unwrap_or_default();

        manifest.state = LogStateEntry {
            log_start_offset: start.max(side.bases.first().map_or(first, |base| first.min(*base))),
            high_watermark: limited(options.high_watermark, side.recovery_point_max),
            gaps_end: side.gap_limit.unwrap_or(Offset::MAX),
            clean_offset: options
                .clean_offset
                .map(|offset| offset.min(recovery_point)),
            unreplayed_from: side.unreplayed_from.or(manifest.state.unreplayed_from),
            is_end_unknown: manifest.state.is_end_unknown,
            journal_end: manifest.state.journal_end,
            accepted_loss_epoch: manifest.state.accepted_loss_epoch,
            ..LogStateEntry::default()
        };
        let was_damaged = |base| {
            manifest
                .segments
                .iter()
                .any(|old| old.base_offset == base && old.is_damaged)
        };
        let files = listing.segments.iter();
        let mut segments: Vec<_> = files
            .map(|(base, file)| SegmentEntry {
                is_damaged: was_damaged(*base),
                ..SegmentEntry::imported(*base, file.size_bytes)
            })
            .collect();
        self.find_lost(&side, listing, &mut segments, &mut manifest)?;
        if options.shutdown != LastShutdown::Clean {
            segments.truncate(
                segments
                    .partition_point(|segment| segment.base_offset <= recovery_point)
                    .max(1),
            );
        }
        if is_replacement {
            self.find_gaps(listing, &mut segments, &mut manifest)?;
        }
        if let Some(last) = segments.last_mut() {
            last.end_offset = recovery_point.max(last.base_offset);
            if let Some(lost) = manifest
                .lost
                .first_from(last.base_offset)
                .filter(|lost| lost.start >= last.base_offset)
            {
                last.end_offset = last.end_offset.min(lost.start);
            }
        }
        let last_base = listing.segments.keys().next_back().copied().unwrap_or(0);
        if manifest.state.log_start_offset > last_base
            && recovery_point < manifest.state.log_start_offset
        {
            // No file may be removed for a start offset that the log may not reach.
            segments.truncate(1);
            segments
                .iter_mut()
                .for_each(|only| only.end_offset = only.base_offset);
        }
        (manifest.segments, manifest.aborts) = (segments, side.aborts);
        Ok(manifest)
    }

    /// Whether the log had records before its first file, although no deletion is checkpointed. Kafka's checkpoint has no line for
    /// most logs, so the leader epochs have to agree.
    fn began_before(
        &self,
        first: Offset,
        listing: &LogFolderListing,
        options: &LogOpenOptions,
    ) -> Result<bool, Error> {
        let first_epoch_start = self
            .read_epochs(listing)?
            .as_ref()
            .and_then(|epochs: &LeaderEpochCache| Some(epochs.entries().first()?.1));
        Ok(match options.shutdown {
            LastShutdown::Unclean => false,
            LastShutdown::Clean | LastShutdown::Killed => {
                first_epoch_start.is_some_and(|start| start < first)
            }
            // A power failure can destroy the first list and the epochs, but not once the first roll was synced.
            LastShutdown::PowerLoss | LastShutdown::FailedSync => {
                let has_records = listing.segments.values().any(|file| file.size_bytes > 0);
                first >= options.recovery_point
                    && first_epoch_start.map_or(has_records, |start| start < first)
            }
        })
    }

    /// Adds the listed segments that no file has, unless compaction has merged them into the one before. Gives `segments` the
    /// end offsets that are known.
    fn find_lost(
        &self,
        side: &SideFiles,
        listing: &LogFolderListing,
        segments: &mut [SegmentEntry],
        manifest: &mut LogManifest,
    ) -> Result<(), Error> {
        let former_lost = std::mem::take(&mut manifest.lost);
        let former_starts = former_lost
            .as_slice()
            .iter()
            .map(|range| (range.start, Some(range.end)));
        let listed = side
            .bases
            .iter()
            .enumerate()
            .map(|(index, base)| (*base, side.bases.get(index + 1).copied()));
        for (base, end) in listed.chain(former_starts) {
            let index = segments.partition_point(|segment| segment.base_offset <= base);
            let Some(next_base) = segments.get(index).map(|next| next.base_offset) else {
                continue;
            };
            if let Some(before) = index.checked_sub(1).map(|index| &mut segments[index]) {
                let is_present = before.base_offset == base && before.size_bytes > 0;
                if is_present
                    || (before.size_bytes > 0
                        && self.find_end(before, listing)?.is_none_or(|end| end > base))
                {
                    continue;
                }
            }
            manifest
                .lost
                .insert(base..end.map_or(next_base, |end| end.min(next_base)));
        }
        for index in 1..segments.len() {
            let (base, next_base) = (segments[index - 1].base_offset, segments[index].base_offset);
            let end = manifest
                .lost
                .first_from(base)
                .map_or(next_base, |lost| lost.start.min(next_base));
            if end > base && side.ends.binary_search(&end).is_ok() {
                segments[index - 1].end_offset = end;
            }
        }
        side.lost_at_leader
            .iter()
            .for_each(|range| manifest.lost.insert(range.clone()));
        Ok(())
    }

    /// Adds the offsets between the segments.
    fn find_gaps(
        &self,
        listing: &LogFolderListing,
        segments: &mut [SegmentEntry],
        manifest: &mut LogManifest,
    ) -> Result<(), Error> {
        for index in 1..segments.len() {
            let next_base = segments[index].base_offset;
            match self.find_end(&mut segments[index - 1], listing)? {
                Some(end) if next_base - end > RELATIVE_OFFSET_MAX => {}
                Some(end) => manifest.lost.insert(end..next_base),
                None => segments[index - 1].is_damaged = true,
            }
        }
        Ok(())
    }

    /// Reads the end of a segment's records, once; `None` if it is damaged.
    fn find_end(
        &self,
        entry: &mut SegmentEntry,
        listing: &LogFolderListing,
    ) -> Result<Option<Offset>, Error> {
        if entry.known_end().is_some() {
            return Ok(entry.known_end());
        }
        let file: ListedSegment = listing
            .segments
            .get(&entry.base_offset)
            .copied()
            .unwrap_or_default();
        let segment = file.to_segment(self.disk(), &self.dir, *entry);
        let mut scan = segment.scan_near(Offset::MAX)?;
        loop {
            match scan.next() {
                Ok(Some(_batch)) => {}
                Ok(None) => break,
                Err(ScanStopReason::Bad { .. }) => return Ok(None),
                Err(stop) => return Err(segment.corrupt(stop)),
            }
        }
        let next = listing.segments.range(entry.base_offset + 1..).next();
        if next.is_some_and(|(next_base, _)| scan.next_offset() > *next_base) {
            return Ok(None);
        }
        entry.end_offset = scan.next_offset();
        Ok(Some(entry.end_offset))
    }

    /// Completes the import once the segments are open.
    pub(super) fn finish_import(
        &mut self,
        listing: &LogFolderListing,
        seen: &EpochsSeen,
        shutdown: LastShutdown,
    ) -> Result<(), Error> {
        self.gaps_end = if self.recovery_point < self.log_end_offset {
            self.log_end_offset
        } else {
            0
        };
        if matches!(shutdown, LastShutdown::Clean | LastShutdown::Killed)
            && self.high_watermark > self.log_end_offset
        {
            self.damage.is_end_unknown = true;
        }
        self.import_epochs(listing, seen)
    }

    /// Call it once the manifest has this log durably. A file that stays is removed at the next start.
    pub(crate) fn remove_side_files(&mut self) {
        for name in std::mem::take(&mut self.side_files) {
            let path = self.dir.join(name);
            if let Err(error) = self.disk().remove(&path) {
                tracing::warn!(path = %path.display(), %error, "cannot remove an imported file");
            }
        }
    }
}
