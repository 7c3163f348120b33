//! Group commit: collects the new records of many logs into frames of their directory's journal.

use std::time::Duration;

use types::TopicPartition;

use super::SharedLog;
use super::dir::LogDirectory;
use crate::dir_state::journal::{ENTRIES_BYTES_MAX, JournalEntry};
use crate::log::{CommitPlan, JournalCommit};

/// An append holds a log's lock for less. A truncation or a move must not hold up the other logs.
const LOCK_WAIT_MAX: Duration = Duration::from_millis(2);
/// The periodic sync asks for a journal only if that saves this many syncs a second.
const PERIODIC_LOGS_MIN: usize = 16;

/// What has become of a log's new records.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CommitOutcome {
    Durable,
    InPlace,
    NoRoom,
}

/// Makes the new records of these logs durable through the journal, and blocks for the disk. Calls `on_result` once for each item, as
/// early as possible. With `false`, its log has to be [flushed](crate::Log::begin_flush) instead, which also reports any error.
pub fn commit_to_journal<T>(
    items: impl IntoIterator<Item = T>,
    log_of: impl Fn(&T) -> &SharedLog,
    mut on_result: impl FnMut(T, bool),
) {
    commit(items, &log_of, |item, outcome| {
        if outcome == CommitOutcome::NoRoom {
            log_of(&item).lock().dir_state().journal().request();
        }
        on_result(item, outcome == CommitOutcome::Durable);
    });
}

/// The periodic sync. Returns the logs that have to be flushed instead.
pub(super) fn commit_in_background(
    dir: &LogDirectory,
    logs: &[(TopicPartition, SharedLog)],
    is_checkpoint: bool,
) -> Vec<(TopicPartition, SharedLog)> {
    let (mut candidates, mut in_place) = (Vec::new(), Vec::new());
    for item @ (_, log) in logs {
        dir.watch.note_progress();
        let mut log = log.lock();
        log.begin_chores();
        if log.has_only_new_records()
            && !(is_checkpoint && log.durable_offset() > log.recovery_point())
        {
            candidates.push(item);
        } else {
            in_place.push(item.clone());
        }
    }
    let mut no_room_count = 0;
    commit(candidates, &|(_, log)| log, |item, outcome| {
        dir.watch.note_progress();
        no_room_count += usize::from(outcome == CommitOutcome::NoRoom);
        in_place.extend((outcome != CommitOutcome::Durable).then(|| item.clone()));
    });
    if no_room_count >= PERIODIC_LOGS_MIN {
        dir.state().journal().request();
    }
    in_place
}

fn commit<T>(
    items: impl IntoIterator<Item = T>,
    log_of: &impl Fn(&T) -> &SharedLog,
    mut on_result: impl FnMut(T, CommitOutcome),
) {
    let mut frame = PendingFrame::default();
    for item in items {
        let plan = log_of(&item)
            .try_lock_for(LOCK_WAIT_MAX)
            .map(|mut log| log.begin_commit());
        match plan.unwrap_or(CommitPlan::InPlace) {
            CommitPlan::Nothing => on_result(item, CommitOutcome::Durable),
            CommitPlan::InPlace => on_result(item, CommitOutcome::InPlace),
            CommitPlan::NoRoom => on_result(item, CommitOutcome::NoRoom),
            CommitPlan::Journal(commit) => {
                let Some(entry) = commit.read() else {
                    on_result(item, CommitOutcome::InPlace);
                    continue;
                };
                if !frame.accepts(&commit, &entry) {
                    std::mem::take(&mut frame).write(log_of, &mut on_result);
                }
                frame.size_bytes += entry.size_bytes();
                frame.entries.push(entry);
                frame.commits.push((item, commit));
            }
        }
    }
    frame.write(log_of, &mut on_result);
}

/// The entries for one write.
struct PendingFrame<T> {
    commits: Vec<(T, JournalCommit)>,
    entries: Vec<JournalEntry>,
    size_bytes: usize,
}

impl<T> Default for PendingFrame<T> {
    fn default() -> Self {
        Self {
            commits: Vec::new(),
            entries: Vec::new(),
            size_bytes: 0,
        }
    }
}

impl<T> PendingFrame<T> {
    /// A log may have moved to another directory since it was queued.
    fn accepts(&self, commit: &JournalCommit, entry: &JournalEntry) -> bool {
        self.size_bytes + entry.size_bytes() <= ENTRIES_BYTES_MAX
            && self
                .commits
                .first()
                .is_none_or(|(_, first)| first.dir_state.is_same(&commit.dir_state))
    }

    fn write(
        self,
        log_of: &impl Fn(&T) -> &SharedLog,
        on_result: &mut impl FnMut(T, CommitOutcome),
    ) {
        let commits = || self.commits.iter().map(|(_, commit)| commit);
        let Some(last) = commits().max_by_key(|commit| commit.manifest_count) else {
            return;
        };
        let dir = &last.dir_state;
        let written = dir.sync_pacer().prioritize(|| {
            dir.with_manifest(|manifest| manifest.sync_up_to(last.manifest_count))?;
            dir.journal()
                .write(dir, commits().map(|commit| &commit.name), self.entries)
        });
        if let Err(error) = &written
            && !error.is_offline()
        {
            tracing::warn!(%error, "cannot write the journal; syncing the logs in place");
        }
        for (item, commit) in self.commits {
            if matches!(written, Ok(true)) {
                log_of(&item).lock().finish_commit(&commit);
                on_result(item, CommitOutcome::Durable);
            } else {
                on_result(item, CommitOutcome::InPlace);
            }
        }
    }
}
