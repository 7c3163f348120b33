//! The file `known-segments`, with which [`missing_files`](super::missing_files) detects removed
//! segments.
//!
//! ```text
//! 0            version
//! 6            lines
//! 0            base offset of a segment
//! 100
//! 200
//! 200          repeated: the segment before ends exactly here
//! 300 400      the leader lacked these records when they were copied from it
//! 150 150      empty range: the producer snapshots after this offset lack batches that a repair has restored
//! ```
//!
//! A repeated offset reveals a truncated segment. Unlike a file size, it stays true in an outdated list, because compaction
//! keeps the last batch of each segment that it writes. Older versions accept the repetition, and drop it.
//!
//! A roll must not wait for the disk, so the next flush syncs the file. A roll appends its lines and overwrites their number.
//! If a crash interrupts that, the complete lines still count; older versions then ignore the file. Other changes replace
//! the file. A power failure may leave it empty then, so the last synced list is kept as `known-segments.previous`.
//! Its removal after a flush is not synced, so it can come back much later. Therefore it must never list a segment that was
//! truncated away, or deleted without a checkpoint of the log start offset: both remove it at once.

use std::io::{self, ErrorKind, IoSlice};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use types::{LeaderEpoch, Offset};

use super::listing::LogFolderListing;
use super::{LastShutdown, Log};
use crate::Error;
use crate::disk::{Disk, write_all_at};
use crate::files::{SMALL_FILE_BYTES_MAX, checkpoint};

pub(super) const NAME: &str = "known-segments";
pub(super) const PREVIOUS_NAME: &str = "known-segments.previous";

/// Offset ranges whose records are missing.
#[derive(Debug, Default)]
pub(super) struct MissingRanges {
    /// Segments whose files were removed, from the base offset of each.
    pub(super) files: Vec<Range<Offset>>,
    /// Records that the leader lacked when this log was copied from it. The ranges may lie beyond the log's end, as
    /// long as they are not copied yet.
    pub(super) at_leader: Vec<Range<Offset>>,
    /// The segment that a repair is about to put into a gap. It is listed first, so that no crash leaves its end unknown.
    pub(super) restoring: Option<Range<Offset>>,
    /// The producer snapshots after this offset lack batches that a repair has restored.
    pub(super) unreplayed_from: Option<Offset>,
    /// The offsets that a truncation could not remove because of damage, and the log's latest epoch at that time.
    pub(super) blocked_truncation: Option<Box<(Range<Offset>, LeaderEpoch)>>,
    /// Whether the file `known-segments` exists.
    pub(super) has_list: bool,
    /// Whether the file `known-segments.previous` exists.
    has_previous_list: bool,
    /// Whether the next flush has to write the list again.
    pub(super) is_list_due: bool,
    /// The number of entries and of bytes in the list, if this process has written it.
    list_size: Option<(usize, u64)>,
}

/// The contents of `known-segments`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct KnownSegments {
    /// Base offsets, ascending.
    pub(super) bases: Vec<Offset>,
    /// Those of `bases` at which the segment before ends without a gap, ascending.
    pub(super) ends: Vec<Offset>,
    pub(super) at_leader: Vec<Range<Offset>>,
    pub(super) unreplayed_from: Option<Offset>,
    /// Whether a crash has left the file with a wrong number of entries or an incomplete line.
    pub(super) is_torn: bool,
}

impl KnownSegments {
    /// `None` if the file does not exist. A file that is too large counts as an empty list, and the log opens without it.
    pub(super) fn read(disk: &Arc<dyn Disk>, path: &Path) -> Result<Option<Self>, Error> {
        let text = match disk.read(path, SMALL_FILE_BYTES_MAX) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) if error.kind() == ErrorKind::FileTooLarge => {
                tracing::warn!(
                    path = %path.display(),
                    %error,
                    "cannot read the list of segments; missing segments will not be detected"
                );
                return Ok(Some(Self::default()));
            }
            Err(error) => return Err(Error::io(path, error)),
        };
        let mut known = Self::default();
        let lines = checkpoint::parse_segments(&text).unwrap_or_else(|error| {
            tracing::debug!(
                path = %path.display(),
                %error,
                "cannot parse the list of segments; using its complete lines"
            );
            known.is_torn = true;
            checkpoint::parse_leading_segments(&text)
        });
        for (from, to) in lines {
            match to {
                Some(to) if to == from => known.unreplayed_from = Some(from),
                Some(to) => known.at_leader.push(from..to),
                None if known.bases.last() == Some(&from) => known.ends.push(from),
                None => known.bases.push(from),
            }
        }
        known.bases.sort_unstable();
        known.ends.sort_unstable();
        Ok(Some(known))
    }

    fn lines(&self) -> Vec<(Offset, Option<Offset>)> {
        let mut bases: Vec<_> = self.bases.iter().chain(&self.ends).collect();
        bases.sort_unstable();
        let bases = bases.into_iter().map(|base| (*base, None));
        let at_leader = self.at_leader.iter().map(|it| (it.start, Some(it.end)));
        let unreplayed = self.unreplayed_from.map(|from| (from, Some(from)));
        bases.chain(at_leader).chain(unreplayed).collect()
    }

    /// Whether a segment is listed with a base offset between these two.
    pub(super) fn has_between(&self, base: Offset, next_base: Offset) -> bool {
        let behind = self.bases.partition_point(|it| *it <= base);
        self.bases.get(behind).is_some_and(|it| *it < next_base)
    }

    /// The first base offset in the list, if the log's first segments are missing.
    pub(super) fn first_before(&self, base: Offset) -> Option<Offset> {
        self.bases.first().copied().filter(|first| *first < base)
    }
}

impl Log {
    /// Reads the list when the log is opened, or the previous list if a crash has destroyed it.
    pub(super) fn read_segment_list(
        &mut self,
        listing: &LogFolderListing,
        shutdown: LastShutdown,
    ) -> Result<Option<KnownSegments>, Error> {
        let has_previous = listing.has_previous_known_segments;
        if !listing.has_known_segments && !has_previous {
            return Ok(None);
        }
        let path = self.dir.join(NAME);
        let mut known = KnownSegments::read(self.disk(), &path)?;
        self.missing.has_previous_list = has_previous;
        self.missing.is_list_due = shutdown == LastShutdown::FailedSync;
        let is_destroyed = |known: &KnownSegments| known.is_torn || known.bases.is_empty();
        if has_previous && known.as_ref().is_none_or(is_destroyed) {
            known = KnownSegments::read(self.disk(), &self.dir.join(PREVIOUS_NAME))?;
            self.missing.is_list_due = true;
        }
        if has_previous || shutdown != LastShutdown::Clean {
            self.unsynced.files.insert(path);
        }
        self.missing.has_list = known.is_some();
        Ok(known)
    }

    /// Replaces the list. It becomes durable with the next flush. After an error the former one stays.
    pub(super) fn write_segment_list(&mut self, list: &KnownSegments) -> io::Result<()> {
        let (path, previous) = (self.dir.join(NAME), self.dir.join(PREVIOUS_NAME));
        let is_renamed = self.missing.has_list
            && !self.missing.has_previous_list
            && self.disk().rename(&path, &previous).is_ok();
        self.missing.has_previous_list |= is_renamed;
        let lines = list.lines();
        let text = checkpoint::format_segments(&lines);
        if let Err(error) = self.disk().replace(&path, &text, false) {
            if is_renamed {
                self.missing.has_previous_list = self.disk().rename(&previous, &path).is_err();
            }
            return Err(error);
        }
        self.missing.has_list = true;
        self.missing.list_size = Some((lines.len(), text.len() as u64));
        self.unsynced.files.insert(path);
        self.mark_names();
        Ok(())
    }

    /// Adds the new active segment to the list, at a cost that does not depend on the number of segments.
    pub(super) fn note_rolled_segment(&mut self) {
        if self.try_to_append_segment().is_none() {
            self.note_segments();
        }
    }

    /// `None` if the list has to be replaced instead.
    fn try_to_append_segment(&mut self) -> Option<()> {
        let (count, size_bytes) = self.missing.list_size.take()?;
        let [.., sealed, active] = &self.segments[..] else {
            return None;
        };
        let base = active.base_offset();
        let is_usual = !sealed.is_empty() && sealed.known_end() == Some(base);
        let header = checkpoint::header(count + 2);
        if !is_usual || self.missing.is_list_due || header.len() != checkpoint::header(count).len()
        {
            return None;
        }
        let path = self.dir.join(NAME);
        let file = self.disk().open(&path).ok()?;
        file.len().ok().filter(|found| *found == size_bytes)?;
        let lines = format!("{base}\n{base}\n");
        write_all_at(&*file, &mut [IoSlice::new(lines.as_bytes())], size_bytes).ok()?;
        write_all_at(&*file, &mut [IoSlice::new(header.as_bytes())], 0).ok()?;
        self.missing.list_size = Some((count + 2, size_bytes + lines.len() as u64));
        self.unsynced.files.insert(path);
        Some(())
    }

    pub(super) fn remove_segment_list(&mut self) -> io::Result<()> {
        self.missing.list_size = None;
        if self.missing.has_list {
            self.disk().remove(&self.dir.join(PREVIOUS_NAME))?;
            self.missing.has_previous_list = false;
            self.disk().remove(&self.dir.join(NAME))?;
            self.missing.has_list = false;
        }
        Ok(())
    }

    /// Removes the previous list once the current one is durable. After an error, the next flush tries again.
    pub(super) fn maybe_remove_previous_list(&mut self) {
        if !self.missing.has_previous_list || self.missing.is_list_due || self.is_offline() {
            return;
        }
        let path = self.dir.join(NAME);
        if !self.unsynced.files.contains(&path) && !self.syncing.unsynced.files.contains(&path) {
            self.remove_previous_list();
        }
    }

    pub(super) fn remove_previous_list(&mut self) {
        if self.missing.has_previous_list {
            let removed = self.disk().remove(&self.dir.join(PREVIOUS_NAME));
            self.missing.has_previous_list = removed.is_err();
        }
    }
}
