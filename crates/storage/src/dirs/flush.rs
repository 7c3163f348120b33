//! Makes appended records durable, for the logs of a directory.
//!
//! ```text
//!   few logs:   begin each (its lock) ─▶ sync and finish (its lock), one after the other
//!   many logs:  begin each ─▶ one sync of the file system ─▶ finish each
//!   slow disk:  begin each ─▶ write 32 logs or 2 MiB back ─▶ sync and finish those ─▶ yield to clients' syncs ─▶ next step
//! ```
//!
//! A sync of a log takes a millisecond, and its first one covers three files and a folder. Thousands of them keep a disk
//! busy for seconds, while one sync of the whole file system is done at once. But that one also waits for the writes of
//! other programs, its errors name no file, and it fills the disk's queue. So it is used only where it saves many syncs.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::time::Duration;

use types::{Clock, TopicPartition};

use super::dir::LogDirectory;
use super::model::SharedLog;
use super::writeback::{self, DirtyData, STEP_WRITE_COUNT};
use crate::Error;
use crate::disk::{is_device_failure, is_short_of_resources};
use crate::log::FlushJob;
use crate::sync_pacer::QUICK_ROUND;

/// The file system is synced as a whole if this many logs have new records. That takes about a quarter of the CPU time.
const SYNC_ALL_MIN: usize = 64;

/// A disk that completes this many writes within [`QUICK_ROUND`] empties even a full queue in about that time.
const PROBE_WRITE_COUNT: u64 = 1024;
/// Steps follow a growing log, so that its sync has little left to write, but only up to this multiple of its writes.
const CATCH_UP_FACTOR: u64 = 2;
/// After this long, the rest is synced at once. Other housekeeping and a shutdown wait for the round, and Linux begins
/// its own writeback after 30 s.
const STEPS_TIME_MAX: Duration = Duration::from_secs(20);
/// With more bytes than this left in a round on a slow disk, replicas that are being copied pause.
const BACKLOG_BYTES_MAX: u64 = 64 << 20;

/// A log whose sync has started.
struct StartedFlush<'a> {
    tp: &'a TopicPartition,
    log: &'a SharedLog,
    job: FlushJob,
    /// When the job began.
    dirty: DirtyData,
}

/// Syncs the logs with new records as fast as possible, without holding their locks.
pub(super) fn flush(dir: &LogDirectory, logs: &[(TopicPartition, SharedLog)]) {
    sync_at_once(dir, begin_all(dir, logs));
}

/// Syncs the logs with new records, and leaves room on a slow disk for other syncs. Returns how many there were.
pub(super) fn flush_in_background(
    dir: &LogDirectory,
    logs: &[(TopicPartition, SharedLog)],
    clock: &dyn Clock,
) -> usize {
    let (pacer, began) = (dir.state().sync_pacer(), clock.monotonic());
    let mut flushes = begin_all(dir, logs);
    let write_count = flushes.iter().map(|it| it.dirty.write_count).sum();
    let mut count = 0;
    if !pacer.begin_round(write_count, began) && write_count > STEP_WRITE_COUNT {
        count += sync_in_steps(dir, &mut flushes, clock);
    }
    count += sync_at_once(dir, flushes);
    pacer.set_backlog(false);
    pacer.end_round(write_count, clock.monotonic());
    count
}

fn begin_all<'a>(
    dir: &LogDirectory,
    logs: &'a [(TopicPartition, SharedLog)],
) -> VecDeque<StartedFlush<'a>> {
    let start = |(tp, log): &'a (TopicPartition, SharedLog)| {
        dir.watch.note_progress();
        // An error means that the log is offline, which was logged when it happened.
        let job = log.lock().begin_flush().ok()??;
        let dirty = DirtyData::of(&job);
        Some(StartedFlush {
            tp,
            log,
            job,
            dirty,
        })
    };
    logs.iter().filter_map(start).collect()
}

/// Writes the logs back in steps, until the disk has proved to be fast. If it is slow, the logs of each step are synced
/// and taken from `flushes`, because a later sync would have to write them again. Returns how many succeeded.
fn sync_in_steps(
    dir: &LogDirectory,
    flushes: &mut VecDeque<StartedFlush<'_>>,
    clock: &dyn Clock,
) -> usize {
    let pacer = dir.state().sync_pacer();
    // The first syncs of many logs would take a slow disk minutes, so they share one as on a fast disk.
    let shares_sync = flushes.iter().filter(|it| it.job.is_first()).count() >= SYNC_ALL_MIN;
    let mut backlog_bytes: u64 = flushes.iter().map(|it| it.dirty.bytes).sum();
    let (mut next, mut synced_count) = (0, 0);
    // The writes of all steps, and of those since the last log was completed.
    let (mut write_count, mut current_write_count) = (0, 0);
    let mut catch_up_limit = 0;
    let (mut writing_time, deadline) = (Duration::ZERO, clock.monotonic() + STEPS_TIME_MAX);
    while let Some(current) = flushes.get(next) {
        dir.watch.note_progress();
        if current_write_count == 0 {
            catch_up_limit = CATCH_UP_FACTOR * DirtyData::of(&current.job).write_count;
        }
        let began = clock.monotonic();
        let step = writeback::step(dir.state(), flushes.range(next..).map(|it| &it.job));
        writing_time += clock.monotonic().saturating_sub(began);
        write_count += step.write_count;
        current_write_count += step.write_count;
        let outruns_disk = current_write_count > catch_up_limit;
        let completed = next..next + step.completed_count.max(outruns_disk.into());
        if !completed.is_empty() {
            (next, current_write_count) = (completed.end, 0);
            backlog_bytes -= flushes
                .range(completed)
                .map(|it| it.dirty.bytes)
                .sum::<u64>();
        }
        let is_slow = writing_time > QUICK_ROUND;
        if dir.is_offline() || began > deadline || (!is_slow && write_count >= PROBE_WRITE_COUNT) {
            break;
        }
        let has_backlog = is_slow && backlog_bytes > BACKLOG_BYTES_MAX;
        // A log that takes several steps must stop growing, or its sync would write all that the steps have missed.
        let is_large =
            |it: &StartedFlush<'_>| DirtyData::of(&it.job).write_count > STEP_WRITE_COUNT;
        pacer.set_backlog(has_backlog || (is_slow && flushes.get(next).is_some_and(is_large)));
        if is_slow && !shares_sync {
            synced_count += sync_each(dir, flushes.drain(..std::mem::take(&mut next)), false);
        }
        // With a backlog, idle time would make the next round even longer.
        if !has_backlog {
            pacer.yield_to_awaited(clock.monotonic().saturating_sub(began).min(QUICK_ROUND));
        }
    }
    synced_count
}

fn sync_at_once(dir: &LogDirectory, flushes: VecDeque<StartedFlush<'_>>) -> usize {
    let segments = flushes.iter().flat_map(|started| started.job.segments());
    segments.for_each(|segment| segment.clear_dirty_range());
    let are_synced = flushes.len() >= SYNC_ALL_MIN && dir.sync_all(flushes.len());
    sync_each(dir, flushes.into_iter(), are_synced)
}

/// Finishes the flushes, and syncs their logs first unless they `are_synced`. Returns how many succeeded.
fn sync_each<'a>(
    dir: &LogDirectory,
    flushes: impl Iterator<Item = StartedFlush<'a>>,
    are_synced: bool,
) -> usize {
    let mut count = 0;
    for started in flushes {
        dir.watch.note_progress();
        let is_done = match dir.state().check() {
            Ok(()) if are_synced && !started.job.has_lost_file() => started.finish(Ok(())),
            Ok(()) => {
                let result = started.job.run_in_background();
                started.finish(result)
            }
            // The error was logged already.
            error => started.log.lock().finish_flush(started.job, error).is_ok(),
        };
        count += usize::from(is_done);
    }
    count
}

impl StartedFlush<'_> {
    /// Returns whether the sync succeeded.
    fn finish(self, result: Result<(), Error>) -> bool {
        let partition = self.tp;
        let mut log = self.log.lock();
        match log.finish_flush(self.job, result) {
            Ok(()) => true,
            Err(error) if error.is_not_found() => {
                log.on_lost_files();
                false
            }
            Err(error) if error.is_offline() => {
                tracing::error!(%partition, %error, "flush failed");
                false
            }
            Err(error) => {
                tracing::warn!(%partition, %error, "flush failed; will retry");
                false
            }
        }
    }
}

impl LogDirectory {
    /// Syncs the whole file system. Returns whether everything in the directory is durable now. After a failure the
    /// directory goes offline, unless syncing each file by itself can still find out what was lost.
    fn sync_all(&self, log_count: usize) -> bool {
        let Some((disk, lock)) = self.disk.as_ref().zip(self.lock.as_ref()) else {
            return false;
        };
        if !self.trusts_sync_all.load(Ordering::Relaxed) {
            return false;
        }
        let path = self.path().display();
        self.watch.note_file_system_sync(log_count);
        match lock.sync_file_system() {
            Ok(()) => {}
            // Names and sizes of files may be lost too, and no later sync would report that.
            Err(error) if is_device_failure(&error) => {
                self.state().fail(format!("syncfs failed: {error}"));
                return false;
            }
            // The file system was not asked, so it has kept what it has to report.
            Err(error) if is_short_of_resources(&error) => return false,
            Err(error) => {
                tracing::debug!(%path, %error, "syncing logs individually from now on");
                self.trusts_sync_all.store(false, Ordering::Relaxed);
                return false;
            }
        }
        // The call above may leave the last names in the disk's cache. This sync makes the disk write them.
        match disk.sync_dir(self.path()) {
            Ok(()) => true,
            Err(error) if is_short_of_resources(&error) => false,
            Err(error) => {
                self.state()
                    .fail(format!("fsync of {path} failed: {error}"));
                false
            }
        }
    }
}
