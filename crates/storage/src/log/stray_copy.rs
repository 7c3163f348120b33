//! Keeps the end of a log in a stray folder, before it is truncated although it may have acknowledged records.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::Path;

use types::{LeaderEpoch, Offset};

use super::Log;
use super::truncate::find_cut;
use crate::disk::write_all_at;
use crate::error::Error;
use crate::files::folder_names::{KEEP_FILE, unique_stray_name};
use crate::files::names::{self, LogFileKind};
use crate::files::partition_metadata;
use crate::manifest::DiscardedRecords;
use crate::segment::LogSegment;

const COPY_BYTES: usize = 1 << 20;

/// The bytes of a segment from `position` on, which begin with the batch at `offset`.
pub(super) struct SegmentSuffix<'a> {
    pub(super) segment: &'a LogSegment,
    pub(super) position: u64,
    pub(super) offset: Offset,
}

impl Log {
    /// Copies the records from `committed.start` on to a stray folder, and notes that the leader lacks the `committed` ones. Call it
    /// before they are truncated. Durable on return. If the loss `is_accepted`, a full disk costs only the copy.
    ///
    /// # Errors
    /// If the disk returns an error. The records must not be truncated then.
    pub fn keep_discarded(
        &mut self,
        committed: Range<Offset>,
        is_accepted: bool,
    ) -> Result<(), Error> {
        self.check_online()?;
        let segments = self.segments[self.segment_of(committed.start)..].iter();
        let suffixes = segments.map(|segment| {
            // Damage before the offset makes it the whole file.
            let kept =
                find_cut(segment, committed.start).map(|cut| (cut.size_bytes, cut.end_offset));
            let (position, offset) = kept.unwrap_or((0, segment.base_offset()));
            SegmentSuffix {
                segment,
                position,
                offset,
            }
        });
        let suffixes: Vec<_> = suffixes
            .filter(|suffix| suffix.position < suffix.segment.size_bytes())
            .collect();
        let stray = match self.copy_to_stray(&suffixes) {
            Err(error) if is_accepted && error.is_disk_full() => String::new(),
            copied => copied?,
        };
        if let Some(note) = self.note_of(committed, LeaderEpoch::NONE) {
            self.dir_state
                .manifest()
                .record_note(&DiscardedRecords { stray, ..note });
        }
        self.dir_state.sync_manifest()
    }

    /// The note for a log that is about to be set aside, without the name of its stray. `may_be_copied` says whether the
    /// partition has other replicas, which may have its records.
    pub(crate) fn set_aside_note(&self, may_be_copied: bool) -> Option<DiscardedRecords> {
        let last_epoch = match self.epoch_at(self.log_end_offset - 1) {
            _ if !may_be_copied => LeaderEpoch::NONE,
            epoch => Some(epoch).filter(|epoch| epoch.is_known())?,
        };
        self.note_of(self.log_start_offset..self.log_end_offset, last_epoch)
    }

    fn note_of(&self, offsets: Range<Offset>, last_epoch: LeaderEpoch) -> Option<DiscardedRecords> {
        Some(DiscardedRecords {
            topic_id: self.topic_id.filter(|_| !offsets.is_empty())?,
            partition: self.topic_partition.partition,
            offsets,
            last_epoch,
            stray: String::new(),
        })
    }

    /// Returns the name of the new folder, which is empty if there is nothing to copy. Durable on return.
    pub(super) fn copy_to_stray(&self, suffixes: &[SegmentSuffix<'_>]) -> Result<String, Error> {
        if suffixes.is_empty() {
            return Ok(String::new());
        }
        let (disk, name) = (
            self.disk(),
            unique_stray_name(&self.topic_partition, self.now_ms()),
        );
        let folder = self.dir_state.path().join(&name);
        let copy = || {
            disk.create_dir(&folder)?;
            disk.create(&folder.join(KEEP_FILE))?;
            suffixes
                .iter()
                .try_for_each(|suffix| self.copy_suffix(suffix, &folder))?;
            if let Some(topic_id) = self.topic_id {
                disk.replace(
                    &folder.join(partition_metadata::NAME),
                    &partition_metadata::format(topic_id),
                    true,
                )?;
            }
            disk.sync_dir(&folder)?;
            disk.sync_dir(self.dir_state.path())
        };
        copy().map_err(|error| {
            drop(disk.remove_dir(&folder));
            self.dir_state.on_error(Error::io(&folder, error))
        })?;
        tracing::warn!(partition = %self.topic_partition, path = %folder.display(), "kept the end of a log as a stray");
        Ok(name)
    }

    fn copy_suffix(&self, suffix: &SegmentSuffix<'_>, folder: &Path) -> io::Result<()> {
        let source = suffix.segment.file()?;
        let target = self
            .disk()
            .create(&names::path(folder, suffix.offset, LogFileKind::Log))?;
        let (mut buffer, mut copied_bytes) = (vec![0; COPY_BYTES], 0);
        loop {
            let length = source.read_at(&mut buffer, suffix.position + copied_bytes)?;
            if length == 0 {
                return target.sync();
            }
            write_all_at(
                &*target,
                &mut [IoSlice::new(&buffer[..length])],
                copied_bytes,
            )?;
            copied_bytes += length as u64;
        }
    }
}
