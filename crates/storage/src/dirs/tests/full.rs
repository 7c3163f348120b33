//! Starts, shutdowns and retention on a full disk.

use super::*;

/// Logs with several segments and epochs, killed before their last index entries were written.
fn killed_on_a_full_disk(bench: &Bench) {
    let dirs = bench.open_and_load();
    for partition in 0..4 {
        let log = create(&dirs, partition);
        append(&log, 30);
        append_in(&log, LeaderEpoch(3));
    }
    dirs.housekeep(NOW_MS, &no_high_watermark);
    for partition in 0..4 {
        append(&create(&dirs, partition), 0);
        (0..9).for_each(|_| append_in(&create(&dirs, partition), LeaderEpoch(3)));
    }
    drop(dirs);
    bench.disk.kill();
    bench.disk.set_capacity(Some(0));
}

fn are_online(dirs: &LogDirs) -> bool {
    dirs.status().iter().all(|dir| dir.offline.is_none())
}

#[test]
fn a_start_on_a_full_disk_leaves_directories_and_logs_online_and_retention_makes_room() {
    for is_power_cut in [false, true] {
        let bench = Bench::new();
        killed_on_a_full_disk(&bench);
        if is_power_cut {
            bench.disk.crash(Some(5));
        }
        let dirs = bench.open_and_load();
        assert!(are_online(&dirs));
        let report = dirs.housekeep(NOW_MS + 300_000, &|_| Some(30));
        assert!(report.deleted_segments > 4 && are_online(&dirs));
        bench.disk.set_capacity(None);
        let expected = if is_power_cut {
            RestartKind::MachineCrash
        } else {
            RestartKind::ProcessCrash
        };
        assert_eq!(dirs.restart(), expected);
        // Once there is space, the missing files are written.
        dirs.housekeep(NOW_MS + 600_000, &|_| Some(30));
        let log = dirs.log(&tp(0)).unwrap();
        append_in(&log, LeaderEpoch(3));
        let (start, end) = {
            let log = log.lock();
            (log.log_start_offset(), log.log_end_offset())
        };
        drop((dirs, log));
        bench.disk.kill();
        let dirs = bench.open_and_load();
        assert_eq!(dirs.restart(), RestartKind::ProcessCrash);
        let log = dirs.log(&tp(0)).unwrap();
        let log = log.lock();
        assert_eq!((log.log_start_offset(), log.log_end_offset()), (start, end));
        assert_eq!(log.latest_epoch(), LeaderEpoch(3));
    }
}

/// A log whose old segments were deleted by retention on a full disk. Returns its start offset.
fn shortened_on_a_full_disk(bench: &Bench) -> Offset {
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 30);
    dirs.housekeep(NOW_MS + 1, &|_| Some(30));
    bench.disk.set_capacity(Some(0));
    let report = dirs.housekeep(NOW_MS + 300_000, &|_| Some(30));
    assert!(report.deleted_segments > 2);
    assert!(report.newly_offline.is_empty());
    let start = log.lock().log_start_offset();
    assert!(start > 0);
    start
}

#[test]
fn a_full_disk_does_not_keep_old_segments_from_being_deleted() {
    let bench = Bench::new();
    let start = shortened_on_a_full_disk(&bench);
    bench.disk.set_capacity(None);
    let dirs = bench.open_and_load();
    let log = dirs.log(&tp(0)).unwrap();
    assert_eq!(log.lock().log_start_offset(), start);
    append(&log, 1);
}

#[test]
fn a_log_opens_although_retention_could_not_write_the_epochs() {
    let bench = Bench::new();
    let start = shortened_on_a_full_disk(&bench);
    bench.disk.kill();
    let dirs = bench.open_and_load();
    let log = dirs.log(&tp(0)).unwrap();
    assert_eq!(log.lock().log_start_offset(), start);
    bench.disk.set_capacity(None);
    dirs.housekeep(NOW_MS + 300_001, &|_| Some(30));
    let text = bench.text("/d/a/t-0/leader-epoch-checkpoint");
    assert_eq!(text, format!("0\n1\n0 {start}\n"));
}

#[test]
fn logs_are_flushed_at_shutdown_although_checkpoints_do_not_fit_on_the_disk() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 30);
    bench.disk.set_capacity(Some(0));
    // The checkpoints cannot be written either.
    dirs.close(1, &no_high_watermark).unwrap_err();
    assert_eq!(log.lock().recovery_point(), 30);
    drop((dirs, log));
    bench.disk.set_capacity(None);
    bench.disk.crash(None);
    let dirs = bench.open_and_load();
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 30);
}

#[test]
fn a_directory_without_room_for_records_still_makes_room() {
    let bench = Bench::new();
    bench.disk.set_capacity(Some(10 << 20));
    let dirs = one(&bench);
    let logs = [0, 1, 2].map(|partition| create(&dirs, partition));
    logs.iter().for_each(|log| append(log, 30));
    dirs.housekeep(NOW_MS, &no_high_watermark);
    bench.disk.leave_free(100 << 10);
    let is_refused = |log: &SharedLog| {
        // Free space is looked at again after 25 KiB.
        let mut appends = (0..1000).map(|_| {
            let batch = one_record(None);
            log.lock().append_as_leader(&[batch], LeaderEpoch(0))
        });
        appends.any(|appended| appended.is_err())
    };
    assert!(is_refused(&logs[0]));

    dirs.delete_log(&tp(0)).unwrap();
    logs[1].lock().increment_log_start(17).unwrap();
    dirs.checkpoint_log_starts(&[tp(1)]).unwrap();
    let report = dirs.housekeep(NOW_MS + 300_000, &|_| Some(30));
    assert!(report.deleted_segments > 2 && are_online(&dirs));
    drop((dirs, logs));
    bench.disk.kill();

    let dirs = one(&bench);
    assert!(are_online(&dirs) && dirs.log(&tp(0)).is_none());
    let log = dirs.log(&tp(1)).unwrap();
    assert!(log.lock().log_start_offset() >= 17);
    assert!(is_refused(&log));
    bench.disk.leave_free(1 << 20);
    append(&log, 1);
}
