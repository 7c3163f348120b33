//! Keeps the [summaries](crate::log::LogStateSummary) of logs that have come to rest, so that a start lists their folders and reads none of their
//! files. That is one read from the disk instead of four to seven, and no sync.
//!
//! ```text
//!  with the checkpoints   which logs have come to rest? ─▶ each second, list some ─▶ replace the file
//!  at a clean stop        the same for all that have changed, at once
//! ```
//!
//! An outdated summary fits no folder, so the file is never synced, and nothing waits for it.

use std::sync::Arc;

use parking_lot::Mutex;
use types::{TimestampMs, TopicPartition};

use super::dir::LogDirectory;
use super::parallel::{LISTING_THREADS, for_each};
use super::{LogDirs, SharedLog};
use crate::files::SMALL_FILE_BYTES_MAX;
use crate::files::summaries::{self, EncodedSummaries, NAME};
use crate::{Error, LastShutdown};

/// The file is written when it saves the opening of this many logs, a tenth of a second, and of 1 % of all.
pub(super) const LOGS_MIN: usize = 300;
const SHARE: usize = 100;
/// While logs can be written, no file of one may be younger. Times of files are as coarse as 2 s, and the next write must change one.
pub(super) const QUIET_MS: TimestampMs = 5000;
/// All summaries are in memory during a start, so each may have its share of this. Among 100,000 logs, one with more than
/// 5 to 25 producers gets none.
const ALL_BYTES_MAX: usize = 128 << 20;
/// Folders that one round of housekeeping lists: the next flush waits for that, up to half a second.
const FOLDERS_PER_ROUND: usize = 5000;

impl LogDirs {
    /// The summaries for a start. After lost writes there are none: a file's size and time may have outlived its contents.
    pub(super) fn summaries_at_start(&self, dir: &LogDirectory) -> EncodedSummaries {
        match dir.shutdown() {
            LastShutdown::Clean | LastShutdown::Killed => self.read_summaries(dir),
            LastShutdown::Unclean | LastShutdown::PowerLoss | LastShutdown::FailedSync => {
                EncodedSummaries::new()
            }
        }
    }

    fn read_summaries(&self, dir: &LogDirectory) -> EncodedSummaries {
        let read = (self.deps.disk).read(&dir.path().join(NAME), SMALL_FILE_BYTES_MAX);
        let parsed = read.ok().and_then(|it| summaries::parse(it.into()));
        parsed.unwrap_or_default()
    }

    /// A round of housekeeping. `all` has the directory's logs whenever it is time to look for those at rest.
    pub(super) fn summarize_some(
        &self,
        dir: &Arc<LogDirectory>,
        all: Option<&[(TopicPartition, SharedLog)]>,
        now_ms: TimestampMs,
    ) {
        let quiet_since_ms = now_ms.saturating_sub(QUIET_MS);
        let mut work = std::mem::take(&mut *dir.summarizing.lock());
        if let Some(all) = all.filter(|_| work.due.is_empty()) {
            work.due = at_rest(all, quiet_since_ms);
        }
        let is_time = all.is_some() || !work.due.is_empty();
        let later_count = work.due.len().saturating_sub(FOLDERS_PER_ROUND);
        for (tp, log) in work.due.drain(later_count..) {
            dir.watch.note_progress();
            work.made
                .extend(self.summarize(dir, tp, &log, quiet_since_ms));
        }
        match is_time && work.due.is_empty() {
            true => self.store_summaries(dir, work.made),
            false => *dir.summarizing.lock() = work,
        }
    }

    /// For a clean stop: nothing more is written to the logs.
    pub(super) fn summarize_all(
        &self,
        dir: &Arc<LogDirectory>,
        all: &[(TopicPartition, SharedLog)],
    ) {
        let made = Mutex::new(std::mem::take(&mut dir.summarizing.lock().made));
        let due = at_rest(all, TimestampMs::MAX);
        for_each(due, LISTING_THREADS, |(tp, log)| {
            let summary = self.summarize(dir, tp, &log, TimestampMs::MAX);
            made.lock().extend(summary);
        });
        self.store_summaries(dir, made.into_inner());
    }

    fn summarize(
        &self,
        dir: &LogDirectory,
        tp: TopicPartition,
        log: &SharedLog,
        quiet_since_ms: TimestampMs,
    ) -> Option<(TopicPartition, bytes::Bytes)> {
        let files = self.deps.disk.list(&dir.path().join(tp.to_string())).ok()?;
        if files.iter().any(|file| file.modified_ms > quiet_since_ms) {
            return None;
        }
        let summary = log.lock().summarize(&files)?;
        (summary.len() * dir.log_count() <= ALL_BYTES_MAX).then(|| (tp, summary.into()))
    }

    /// Adds them to those in the file, and drops those of deleted logs. After an error they wait for the next time.
    fn store_summaries(&self, dir: &LogDirectory, made: EncodedSummaries) {
        if made.is_empty() {
            return;
        }
        let mut all = self.read_summaries(dir);
        all.extend(made.clone());
        all.retain(|tp, _| self.directory_of(tp) == Some(dir.directory_id()));
        let (disk, path) = (&self.deps.disk, dir.path().join(NAME));
        let bytes = summaries::format(&all);
        let replace = |()| (disk.replace(&path, &bytes, false)).map_err(|e| Error::io(&path, e));
        let has_room = dir.state().reserve_space(&**disk, bytes.len() as u64);
        if let Err(error) = has_room.and_then(replace) {
            tracing::warn!(%error, "cannot write log summaries; the next start will take longer");
            dir.summarizing.lock().made = made;
        }
    }
}

/// The logs that want a summary; none if they are too few.
fn at_rest(
    all: &[(TopicPartition, SharedLog)],
    quiet_since_ms: TimestampMs,
) -> Vec<(TopicPartition, SharedLog)> {
    let wanting = all.iter();
    let wanting = wanting.filter(|(_, log)| log.lock().wants_summary(quiet_since_ms));
    let wanting: Vec<_> = wanting.cloned().collect();
    match wanting.len() >= LOGS_MIN.max(all.len() / SHARE) {
        true => wanting,
        false => Vec::new(),
    }
}
