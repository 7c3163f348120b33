//! Extends a tiered log at its start, with records that were only in the bucket.
//!
//! ```text
//!  begin_backfill ─► write … ─► finish ─► prepend ─► lower_log_start ─► [store the log start offset]
//!  ….cleaned files, without the log's lock   renamed
//! ```
//!
//! Until the manifest has the lower offset, a start may remove the new segment again, as it would a deleted one.

use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::split_batches;
use types::{LeaderEpoch, Offset, TimestampMs};

use super::append::RELATIVE_OFFSET_MAX;
use super::swap::beside;
use super::tiered::{gap_batch, invalid};
use super::{CleanedFiles, Log};
use crate::disk::write_all_at;
use crate::epochs::LeaderEpochCache;
use crate::files::names::{self, LogFileKind};
use crate::manifest::SegmentEntry;
use crate::segment::{BuiltIndexes, IndexBuilder, LogSegment, SegmentIndexes};
use crate::{Error, free_space};

/// A segment that is being written beside a log, and ends where the log's first segment begins, even if that is missing.
#[derive(Debug)]
pub struct BackfillSegment {
    files: CleanedFiles,
    offsets: Range<Offset>,
    /// The batches so far.
    entry: SegmentEntry,
    last_epoch: LeaderEpoch,
    modified_ms: TimestampMs,
    builder: IndexBuilder,
    indexes: BuiltIndexes,
}

impl BackfillSegment {
    /// Appends whole batches after checking them. Those that the log already has are skipped. Blocks for the disk.
    ///
    /// # Errors
    /// If a batch is corrupt or does not continue the segment, or the disk returns an error.
    pub fn write(&mut self, batches: &Bytes) -> Result<(), Error> {
        let (start, mut entry) = (self.entry.size_bytes, self.entry);
        let mut length = 0;
        for batch in split_batches(batches.clone()) {
            let batch = batch.map_err(invalid)?;
            let (header, position) = (&batch.header, entry.size_bytes);
            if header.base_offset >= self.offsets.end {
                break;
            }
            batch.check_crc().map_err(invalid)?;
            if header.base_offset < entry.end_offset || header.next_offset() > self.offsets.end {
                return Err(invalid(format!(
                    "the batch at offset {} does not lie between the offsets {} and {}",
                    header.base_offset, entry.end_offset, self.offsets.end
                )));
            }
            if header.last_offset() - self.offsets.start > RELATIVE_OFFSET_MAX {
                return Err(invalid("a downloaded segment has more than 2^31 offsets"));
            }
            if i32::try_from(position + batch.bytes.len() as u64).is_err() {
                return Err(invalid("a downloaded segment is larger than 2 GiB"));
            }
            if let Some(entries) = self.builder.on_batch(position, header) {
                self.indexes.push(entries);
            }
            entry.push(header);
            self.last_epoch = header.partition_leader_epoch;
            length += batch.bytes.len();
        }
        if length > 0 {
            let parts = &mut [IoSlice::new(&batches[..length])];
            write_all_at(&*self.files.log, parts, start)
                .map_err(|error| Error::io(&self.files.dir, error))?;
            self.entry = entry;
        }
        Ok(())
    }

    /// Writes the indexes, and syncs all files. Blocks for the disk.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub fn finish(&mut self) -> Result<(), Error> {
        // Recovery accepts a gap that is wider than a segment can be.
        if (1..=RELATIVE_OFFSET_MAX).contains(&(self.offsets.end - self.entry.end_offset)) {
            self.write(&gap_batch(
                self.offsets.end,
                self.last_epoch,
                self.modified_ms,
            )?)?;
        }
        self.indexes.push_time(self.builder.max());
        let files = &self.files;
        let all = [&files.log, &files.offsets, &files.times];
        files
            .write_indexes(&self.indexes)
            .and_then(|()| files.log.set_modified_ms(self.modified_ms))
            .and_then(|()| all.into_iter().try_for_each(|file| file.sync()))
            .map_err(|error| Error::io(&files.dir, error))
    }
}

impl Log {
    /// Begins to copy a remote segment with the offsets `source`, up to the log's first segment. `modified_ms` is its age if
    /// its records have no timestamps, and `needed_bytes` is the size of all that remains to be downloaded.
    ///
    /// # Errors
    /// If `source` does not reach the first segment, or the disk lacks that space or returns an error.
    pub fn begin_backfill(
        &mut self,
        source: Range<Offset>,
        modified_ms: TimestampMs,
        needed_bytes: u64,
    ) -> Result<BackfillSegment, Error> {
        let base_offset = source.start;
        let offsets = base_offset..source.end.min(self.first_base_offset());
        if offsets.is_empty() {
            return Err(invalid(format!(
                "no segment can have the offsets {offsets:?}"
            )));
        }
        if !self.continues_at(offsets.end) {
            return Err(invalid(format!(
                "the remote segment ends at offset {}, but the local segments begin at offset {}",
                source.end,
                self.first_base_offset()
            )));
        }
        if self.cleaning.is_running {
            return Err(invalid("the log is being compacted or repaired"));
        }
        free_space::check_for_backfill(&**self.disk(), &self.dir, needed_bytes)?;
        Ok(BackfillSegment {
            files: self.create_cleaned(base_offset)?,
            offsets,
            entry: SegmentEntry::empty(base_offset),
            last_epoch: LeaderEpoch::NONE,
            modified_ms,
            builder: IndexBuilder::new(base_offset, self.config.index_interval_bytes),
            indexes: BuiltIndexes::default(),
        })
    }

    /// Removes the files of a segment that was begun at this offset and not prepended.
    pub fn discard_backfill(&mut self, base_offset: Offset) {
        self.discard_cleaned(base_offset);
    }

    /// Makes a finished segment the first one. Call [`Log::lower_log_start`] before the lock is released, or the segment
    /// counts as deleted. Returns `false` if it does not fit the log now.
    ///
    /// # Errors
    /// If the disk returns an error. The log is then as it was.
    pub fn prepend(&mut self, backfill: &BackfillSegment) -> Result<bool, Error> {
        self.check_online()?;
        let Range { start: base, end } = backfill.offsets;
        if backfill.files.dir != self.dir || !self.continues_at(end) || self.has_retired_files()? {
            return Ok(false);
        }
        // The segment has no index of aborted transactions, so the first read that needs one scans the log.
        self.doubt_aborts_below(end);
        self.dir_state.sync_manifest()?;
        self.truncation_count += 1;
        if let Err(error) = self.rename_backfill(base) {
            self.remove_segment_files(base)?;
            return Err(error);
        }
        let mut indexes = SegmentIndexes::of_files(self.disk(), &self.dir, base, 0, 0);
        indexes.offsets.trust(&backfill.indexes.offsets);
        indexes.times.trust(&backfill.indexes.times);
        let (size, modified_ms) = (backfill.entry.size_bytes, backfill.modified_ms);
        let segment = LogSegment::new(
            self.disk(),
            &self.dir,
            backfill.entry,
            size,
            modified_ms,
            indexes,
        );
        segment.damage.trust_headers();
        self.change_segments(|segments| segments.insert(0, Arc::new(segment)));
        self.damage.lost.remove(base..end);
        self.note_chores();
        self.vouch_for_aborts(self.log_end_offset);
        Ok(true)
    }

    /// Lowers the log start offset towards `offset`, as far as the segments reach. `earlier` has the leader epochs of the
    /// records from there on. Returns where the first segment begins.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the log's own epochs do not continue `earlier`, because the log has diverged.
    pub fn lower_log_start(
        &mut self,
        offset: Offset,
        earlier: &[(LeaderEpoch, Offset)],
    ) -> Result<Offset, Error> {
        self.check_online()?;
        let (former, offset) = (self.log_start_offset, offset.max(self.first_base_offset()));
        if offset < former {
            let mut epochs = LeaderEpochCache::default();
            let earlier = earlier.iter().filter(|(_, start)| *start < former);
            for (epoch, start) in earlier.chain(self.epochs.entries()) {
                if *epoch < epochs.latest() {
                    let reason = format!("the log has diverged from the bucket at offset {start}");
                    return Err(invalid(reason));
                }
                epochs.assign(*epoch, *start);
            }
            epochs.truncate_start(offset);
            self.set_epochs(epochs)?;
            self.log_start_offset = offset;
            self.note_chores();
        }
        Ok(self.first_base_offset())
    }

    /// Whether a segment that ends here can be prepended without leaving a gap that nothing reports. The log may have
    /// started again at a later offset since the segment was chosen.
    fn continues_at(&self, end: Offset) -> bool {
        let first = self.first_base_offset();
        end == first || (end < first && self.lost().covers(&(end..first)))
    }

    /// Whether retention has taken out a segment whose files it has not removed yet. They may have the names of the new one.
    fn has_retired_files(&self) -> Result<bool, Error> {
        let entries = self.disk().list(&self.dir);
        let entries = entries.map_err(|error| Error::io(&self.dir, error))?;
        let mut files = entries.iter().filter_map(|entry| names::parse(&entry.name));
        Ok(files.any(|(base, kind)| kind == LogFileKind::Log && base < self.first_base_offset()))
    }

    fn rename_backfill(&mut self, base: Offset) -> Result<(), Error> {
        for kind in [
            LogFileKind::OffsetIndex,
            LogFileKind::TimeIndex,
            LogFileKind::Log,
        ] {
            let from = beside(&self.dir, base, kind, names::CLEANED);
            let renamed = (self.disk()).rename(&from, &names::path(&self.dir, base, kind));
            renamed.map_err(|error| Error::io(&from, error))?;
        }
        self.sync_names()
    }
}
