//! The file `known-segments`, with which [`missing_files`](super::missing_files) detects removed
//! segments.
//!
//! ```text
//! 0            version
//! 5            lines
//! 0            base offset of a segment
//! 100
//! 200
//! 200          repeated: the segment before ends exactly here
//! 300 400      the leader lacked these records when they were copied from it
//! ```
//!
//! A repeated offset reveals a truncated segment. Unlike a file size, it stays true in an outdated list, because compaction
//! keeps the last batch of each segment that it writes. Older versions accept the repetition, and drop it.

use std::io::ErrorKind;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use types::Offset;

use crate::disk::Disk;
use crate::files::{SMALL_FILE_BYTES_MAX, checkpoint};

pub(super) const NAME: &str = "known-segments";

/// Offset ranges whose records are missing.
#[derive(Debug, Default)]
pub(super) struct MissingRanges {
    /// Segments whose files were removed, from the base offset of each.
    pub(super) files: Vec<Range<Offset>>,
    /// Records that the leader lacked when this log was copied from it. The ranges may lie beyond the log's end, as
    /// long as they are not copied yet.
    pub(super) at_leader: Vec<Range<Offset>>,
    /// Whether the file `known-segments` exists.
    pub(super) has_list: bool,
}

/// The contents of `known-segments`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct KnownSegments {
    /// Base offsets, ascending.
    pub(super) bases: Vec<Offset>,
    /// Those of `bases` at which the segment before ends without a gap, ascending.
    pub(super) ends: Vec<Offset>,
    pub(super) at_leader: Vec<Range<Offset>>,
}

impl KnownSegments {
    /// `None` if the file does not exist. An unreadable file counts as an empty list, and the log opens without it.
    pub(super) fn read(disk: &Arc<dyn Disk>, dir: &Path) -> Option<Self> {
        let path = dir.join(NAME);
        let text = match disk.read(&path, SMALL_FILE_BYTES_MAX) {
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
        let lines: Vec<_> = bases.chain(at_leader).collect();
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
