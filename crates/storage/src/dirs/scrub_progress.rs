//! The position at which the scrubber resumes after a restart. The manifest of the first online directory has it.

use types::{Offset, PartitionIndex, TimestampMs, TopicId};

use super::LogDirs;
use crate::manifest::{decode_topic_id, encode_topic_id};

/// How far a broker has scrubbed its logs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubProgress {
    /// When the last complete pass ended; 0 if there was none.
    pub completed_ms: TimestampMs,
    /// The partition and the offset at which the current pass continues; `None` between two passes.
    pub position: Option<((TopicId, PartitionIndex), Offset)>,
}

impl LogDirs {
    /// The stored progress.
    #[must_use]
    pub fn scrub_progress(&self) -> ScrubProgress {
        let stored = self.online().next().map(|dir| {
            dir.state()
                .manifest()
                .read(|contents| contents.directory.clone())
        });
        let stored = stored.unwrap_or_default();
        ScrubProgress {
            completed_ms: stored.scrub_completed_ms,
            position: decode_topic_id(&stored.scrub_topic_id)
                .map(|id| ((id, stored.scrub_partition), stored.scrub_offset)),
        }
    }

    /// Stores the progress. It is durable after the next round of housekeeping.
    pub fn set_scrub_progress(&self, progress: &ScrubProgress) {
        let Some(dir) = self.online().next() else {
            return;
        };
        dir.state().manifest().record_directory(|stored| {
            stored.scrub_completed_ms = progress.completed_ms;
            stored.scrub_topic_id = progress
                .position
                .map(|((id, _), _)| encode_topic_id(id))
                .unwrap_or_default();
            (stored.scrub_partition, stored.scrub_offset) = progress
                .position
                .map_or((0, 0), |((_, partition), offset)| (partition, offset));
        });
    }
}
