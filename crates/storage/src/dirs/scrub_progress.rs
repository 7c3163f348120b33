//! The file `scrubber-checkpoint`, with which the scrubber resumes after a restart. Kafka and older versions ignore it.
//!
//! Its one line has the version, the time of the last complete pass, and during a pass a topic ID, a partition and an offset.

use std::path::PathBuf;

use types::{Offset, PartitionIndex, TimestampMs, TopicId};

use super::LogDirs;
use crate::Error;

const NAME: &str = "scrubber-checkpoint";
const VERSION: &str = "0";
const FILE_BYTES_MAX: u64 = 1024;

/// How far a broker has scrubbed its logs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubProgress {
    /// When the last complete pass ended; 0 if there was none.
    pub completed_ms: TimestampMs,
    /// The partition and the offset at which the current pass continues; `None` between two passes.
    pub position: Option<((TopicId, PartitionIndex), Offset)>,
}

impl ScrubProgress {
    fn format(&self) -> String {
        let position = self
            .position
            .map(|((topic_id, index), offset)| format!(" {} {index} {offset}", topic_id.0));
        format!(
            "{VERSION} {}{}\n",
            self.completed_ms,
            position.unwrap_or_default()
        )
    }

    fn parse(bytes: &[u8]) -> Option<Self> {
        let line = str::from_utf8(bytes).ok()?.strip_suffix('\n')?;
        let (completed_ms, position) = match line.split(' ').collect::<Vec<_>>()[..] {
            [VERSION, completed_ms] => (completed_ms, None),
            [VERSION, completed_ms, topic_id, index, offset] => {
                let key = (TopicId(topic_id.parse().ok()?), index.parse().ok()?);
                (completed_ms, Some((key, offset.parse().ok()?)))
            }
            _ => return None,
        };
        Some(Self {
            completed_ms: completed_ms.parse().ok()?,
            position,
        })
    }
}

impl LogDirs {
    /// The stored progress, or the default if the file is missing or unreadable. Waits for the disk.
    #[must_use]
    pub fn scrub_progress(&self) -> ScrubProgress {
        self.scrub_progress_path()
            .and_then(|path| self.deps.disk.read(&path, FILE_BYTES_MAX).ok())
            .and_then(|bytes| ScrubProgress::parse(&bytes))
            .unwrap_or_default()
    }

    /// Stores the progress durably, in the first directory that is online.
    ///
    /// # Errors
    /// The disk is full or has failed.
    pub fn write_scrub_progress(&self, progress: &ScrubProgress) -> Result<(), Error> {
        let Some(path) = self.scrub_progress_path() else {
            return Ok(());
        };
        let written = self
            .deps
            .disk
            .replace(&path, progress.format().as_bytes(), true);
        written.map_err(|error| Error::io(&path, error))
    }

    fn scrub_progress_path(&self) -> Option<PathBuf> {
        let dir = self.dirs.iter().find(|dir| !dir.is_offline())?;
        Some(dir.path().join(NAME))
    }
}
