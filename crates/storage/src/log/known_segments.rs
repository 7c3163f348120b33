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
//! A roll must not wait for the disk, so the next flush syncs the file. Until then a power failure may leave it empty, and
//! the last synced list is kept as `known-segments.previous`.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use types::{LeaderEpoch, Offset};

use super::listing::LogFolderListing;
use super::{LastShutdown, Log};
use crate::disk::Disk;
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
}

impl KnownSegments {
    /// `None` if the file does not exist. An unreadable file counts as an empty list, and the log opens without it.
    pub(super) fn read(disk: &Arc<dyn Disk>, path: &Path) -> Option<Self> {
        let text = match disk.read(path, SMALL_FILE_BYTES_MAX) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return None,
            Err(error) => {
                tracing::warn!(
                    path = %path.display(),
                    %error,
                    "cannot read the list of segments; missing segments will not be detected"
                );
                return Some(Self::default());
            }
        };
        let lines = checkpoint::parse_segments(&text).unwrap_or_else(|error| {
            tracing::debug!(
                path = %path.display(),
                %error,
                "cannot parse the list of segments; ignoring it"
            );
            Vec::new()
        });
        let mut known = Self::default();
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
        Some(known)
    }

    pub(super) fn format(&self) -> Vec<u8> {
        let mut bases: Vec<_> = self.bases.iter().chain(&self.ends).collect();
        bases.sort_unstable();
        let bases = bases.into_iter().map(|base| (*base, None));
        let at_leader = self.at_leader.iter().map(|it| (it.start, Some(it.end)));
        let unreplayed = self.unreplayed_from.map(|from| (from, Some(from)));
        let lines: Vec<_> = bases.chain(at_leader).chain(unreplayed).collect();
        checkpoint::format_segments(&lines)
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
    ) -> Option<KnownSegments> {
        let has_previous = listing.has_previous_known_segments;
        if !listing.has_known_segments && !has_previous {
            return None;
        }
        let path = self.dir.join(NAME);
        let mut known = KnownSegments::read(self.disk(), &path);
        self.missing.has_previous_list = has_previous;
        self.missing.is_list_due = shutdown == LastShutdown::FailedSync;
        if has_previous && known.as_ref().is_none_or(|known| known.bases.is_empty()) {
            known = KnownSegments::read(self.disk(), &self.dir.join(PREVIOUS_NAME));
            self.missing.is_list_due = true;
        }
        if has_previous || shutdown != LastShutdown::Clean {
            self.unsynced.files.insert(path);
        }
        self.missing.has_list = known.is_some();
        known
    }

    /// Replaces the list. It becomes durable with the next flush.
    pub(super) fn write_segment_list(&mut self, list: &KnownSegments) -> io::Result<()> {
        let path = self.dir.join(NAME);
        if self.missing.has_list && !self.missing.has_previous_list {
            let renamed = self.disk().rename(&path, &self.dir.join(PREVIOUS_NAME));
            self.missing.has_previous_list = renamed.is_ok();
        }
        self.disk().replace(&path, &list.format(), false)?;
        self.missing.has_list = true;
        self.unsynced.files.insert(path);
        self.mark_names();
        Ok(())
    }

    pub(super) fn remove_segment_list(&mut self) -> io::Result<()> {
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
            let removed = self.disk().remove(&self.dir.join(PREVIOUS_NAME));
            self.missing.has_previous_list = removed.is_err();
        }
    }
}
