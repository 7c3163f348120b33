//! Keeps the [summaries](crate::log::LogStateSummary) of logs that have come to rest, so that a start lists their folders and reads none of their
//! files. That is one read from the disk instead of four to seven, and no sync.
//!
//! ```text
//!  with the checkpoints   which logs have come to rest? ─▶ each second, list some ─▶ the manifest
//!  at a clean stop        the same for all that have changed, at once
//! ```
//!
//! An outdated summary fits no folder, so nothing has to remove it.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use types::{TimestampMs, TopicPartition};

use super::dir::LogDirectory;
use super::parallel::{LISTING_THREADS, for_each};
use super::{LogDirs, SharedLog};
use crate::LastShutdown;

/// Summaries are made when that saves the opening of this many logs, a tenth of a second, and of 1 % of all.
pub(super) const LOGS_MIN: usize = 300;
const SHARE: usize = 100;
/// While logs can be written, no file of one may be younger. Times of files are as coarse as 2 s, and the next write must change one.
pub(super) const QUIET_MS: TimestampMs = 5000;
/// All summaries are in memory, so each may have its share of this. Among 100,000 logs, one with more than
/// 5 to 25 producers gets none.
const ALL_BYTES_MAX: usize = 128 << 20;
/// Folders that one round of housekeeping lists: the next flush waits for that, up to half a second.
const FOLDERS_PER_ROUND: usize = 5000;

impl LogDirs {
    /// The summaries for a start. After lost writes there are none: a file's size and time may have outlived its contents.
    pub(super) fn summaries_at_start(&self, dir: &LogDirectory) -> HashMap<TopicPartition, Bytes> {
        match dir.shutdown() {
            LastShutdown::Clean | LastShutdown::Killed => dir
                .state()
                .manifest()
                .read(|contents| contents.summaries.clone()),
            LastShutdown::Unclean | LastShutdown::PowerLoss | LastShutdown::FailedSync => {
                HashMap::new()
            }
        }
    }

    /// A round of housekeeping. `all` has the directory's logs whenever it is time to look for those at rest.
    pub(super) fn summarize_some(
        &self,
        dir: &Arc<LogDirectory>,
        all: Option<&[(TopicPartition, SharedLog)]>,
        now_ms: TimestampMs,
    ) {
        let quiet_since_ms = now_ms.saturating_sub(QUIET_MS);
        let mut due = std::mem::take(&mut *dir.summarizing.lock());
        if let Some(all) = all.filter(|_| due.is_empty()) {
            due = at_rest(all, quiet_since_ms);
        }
        let later_count = due.len().saturating_sub(FOLDERS_PER_ROUND);
        for (tp, log) in due.drain(later_count..) {
            dir.watch.note_progress();
            self.summarize(dir, &tp, &log, quiet_since_ms);
        }
        *dir.summarizing.lock() = due;
    }

    /// For a clean stop: nothing more is written to the logs.
    pub(super) fn summarize_all(
        &self,
        dir: &Arc<LogDirectory>,
        all: &[(TopicPartition, SharedLog)],
    ) {
        for_each(
            at_rest(all, TimestampMs::MAX),
            LISTING_THREADS,
            |(tp, log)| self.summarize(dir, &tp, &log, TimestampMs::MAX),
        );
    }

    fn summarize(
        &self,
        dir: &LogDirectory,
        tp: &TopicPartition,
        log: &SharedLog,
        quiet_since_ms: TimestampMs,
    ) {
        let files = self.deps.disk.list(&dir.path().join(tp.to_string())).ok();
        let Some(files) =
            files.filter(|files| files.iter().all(|file| file.modified_ms <= quiet_since_ms))
        else {
            return;
        };
        let mut log = log.lock();
        let is_affordable = |summary: &Vec<u8>| {
            summary.len() * dir.log_count() <= ALL_BYTES_MAX
                && dir
                    .state()
                    .reserve_space(&*self.deps.disk, summary.len() as u64)
                    .is_ok()
        };
        if let Some(summary) = log.summarize(&files).filter(is_affordable) {
            log.record();
            log.dir_state()
                .manifest()
                .record_summary(tp, summary.into());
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
