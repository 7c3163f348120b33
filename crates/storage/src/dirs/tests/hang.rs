//! Disks that do not answer.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use super::*;
use crate::dirs::hang::{BETWEEN_CHECKS_MAX, HANGS_AFTER};

/// Runs the second directory's housekeeping until it has noticed that another directory hangs. Returns that one's path.
fn keep_the_second(bench: &Bench, dirs: &LogDirs) -> PathBuf {
    for _ in 0..100_000 {
        bench.clock.advance(BETWEEN_CHECKS_MAX);
        let report = dirs.housekeep_directory(1, HousekeepingRound::at(NOW_MS), &no_high_watermark);
        if let [hanging] = &report.newly_offline[..] {
            return hanging.path.clone();
        }
        thread::yield_now();
    }
    panic!("no thread has noticed");
}

#[test]
fn a_hanging_disk_does_not_delay_others_and_goes_offline() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let (a, b) = (create(&dirs, 0), create(&dirs, 1));
    append(&a, 1);
    append(&b, 1);
    let (release, held) = mpsc::channel::<()>();
    let (hangs, has_begun) = mpsc::channel::<()>();
    bench.disk.meanwhile(DiskOperation::Sync, move || {
        hangs.send(()).unwrap();
        held.recv().unwrap_err();
    });
    thread::scope(|scope| {
        let hanging = scope.spawn(|| {
            dirs.housekeep_directory(0, HousekeepingRound::at(NOW_MS), &no_high_watermark)
        });
        has_begun.recv().unwrap();
        let housekeep =
            || dirs.housekeep_directory(1, HousekeepingRound::at(NOW_MS), &no_high_watermark);
        assert_eq!(housekeep().flushed_logs, 1);
        assert_eq!(b.lock().recovery_point(), 1);
        // The whole process may have been stopped, which says nothing about a disk.
        bench.clock.advance(10 * HANGS_AFTER);
        assert!(housekeep().newly_offline.is_empty());
        assert_eq!(keep_the_second(&bench, &dirs), Path::new("/d/a"));
        drop(release);
        let report = hanging.join().unwrap();
        assert_eq!((report.flushed_logs, report.newly_offline.len()), (0, 0));
    });
    assert!(dirs.status()[1].offline.is_none());
    drop((dirs, a, b));
    bench.disk.kill();
    assert_eq!(
        bench.open().restart(),
        RestartKind::ProcessCrash,
        "nothing is lost"
    );
}

#[test]
fn a_hanging_flush_is_detected_after_two_minutes_unless_it_covers_hundreds_of_logs() {
    for (log_count, operation, minutes) in [
        (63, DiskOperation::Sync, 2),
        (64, DiskOperation::SyncFileSystem, 2),
        (255, DiskOperation::SyncFileSystem, 2),
        (256, DiskOperation::SyncFileSystem, 10),
    ] {
        let bench = Bench::new();
        let dirs = Arc::new(bench.open_and_load());
        let first = Some(dirs.status()[0].directory_id);
        for partition in 0..log_count {
            let log = dirs.create_log(&tp(partition), topic_id(9), config(), first);
            append(&log.unwrap(), 1);
        }
        let (watched, clock) = (Arc::clone(&dirs), Arc::clone(&bench.clock));
        bench.disk.meanwhile(operation, move || {
            let limit = Duration::from_mins(minutes);
            let mut waited = Duration::ZERO;
            while waited <= limit {
                watched.housekeep_directory(1, HousekeepingRound::at(NOW_MS), &no_high_watermark);
                let is_offline = watched.dirs[0].is_offline();
                assert_eq!(is_offline, waited == limit, "{log_count} logs, {waited:?}");
                clock.advance(BETWEEN_CHECKS_MAX);
                waited += BETWEEN_CHECKS_MAX;
            }
        });
        dirs.housekeep_directory(0, HousekeepingRound::at(NOW_MS), &no_high_watermark);
        assert!(dirs.dirs[0].is_offline(), "{log_count} logs");
    }
}

#[test]
fn a_thread_that_waits_for_a_lock_notices_that_the_disk_behind_it_hangs() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let (a, _b) = (create(&dirs, 0), create(&dirs, 1));
    append(&a, 1);
    thread::scope(|scope| {
        let held = a.lock();
        scope.spawn(|| {
            dirs.housekeep_directory(0, HousekeepingRound::at(NOW_MS), &no_high_watermark)
        });
        assert_eq!(keep_the_second(&bench, &dirs), Path::new("/d/a"));
        drop(held);
    });
}

#[test]
fn the_last_online_directory_does_not_go_offline_because_it_hangs() {
    let bench = Bench::new();
    let dirs = one(&bench);
    append(&create(&dirs, 0), 1);
    let clock = Arc::clone(&bench.clock);
    bench
        .disk
        .meanwhile(DiskOperation::Sync, move || clock.advance(10 * HANGS_AFTER));
    let report = dirs.housekeep(NOW_MS, &no_high_watermark);
    assert_eq!((report.flushed_logs, report.newly_offline.len()), (1, 0));
}

#[test]
fn a_disk_that_fails_and_then_hangs_does_not_delay_others() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let (a, b) = (create(&dirs, 0), create(&dirs, 1));
    append(&a, 1);
    append(&b, 1);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    append(&a, 1);
    let (release, held) = mpsc::channel::<()>();
    let (hangs, has_begun) = mpsc::channel::<()>();
    bench
        .disk
        .plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
    bench.disk.meanwhile(DiskOperation::Names, move || {
        hangs.send(()).unwrap();
        held.recv().unwrap_err();
    });
    thread::scope(|scope| {
        scope.spawn(|| {
            dirs.housekeep_directory(0, HousekeepingRound::at(NOW_MS), &no_high_watermark)
        });
        has_begun.recv().unwrap();
        let (done, is_done) = mpsc::channel();
        let dirs = &dirs;
        scope.spawn(move || {
            let report =
                dirs.housekeep_directory(1, HousekeepingRound::at(NOW_MS), &no_high_watermark);
            done.send(report.newly_offline.len()).unwrap();
        });
        let told = is_done.recv_timeout(Duration::from_mins(2));
        drop(release);
        assert_eq!(told, Ok(1));
    });
}
