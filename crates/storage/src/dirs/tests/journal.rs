//! The journal: its costs, damage to it, and the record of a log's durability.

mod crashes;

use super::*;
use crate::IntegrityState;

const DIR: &str = "/d/a";
const JOURNAL: &str = "/d/a/journal-0";
const BLOCK: usize = 4096;

fn long_segments() -> LogConfig {
    LogConfig {
        is_durable: true,
        ..LogConfig::default()
    }
}

/// Opens the directories as at level 15.
fn start_without_housekeeping(bench: &Bench, paths: &[&str]) -> Result<LogDirs, Error> {
    let dirs = bench.try_open(options(paths))?;
    dirs.set_rollback_possible(false);
    dirs.load(&|_, _| LoadDecision::Open(long_segments()));
    Ok(dirs)
}

/// Also gives them a journal.
fn start_in(bench: &Bench, paths: &[&str]) -> Result<LogDirs, Error> {
    let dirs = start_without_housekeeping(bench, paths)?;
    dirs.dirs
        .iter()
        .for_each(|dir| dir.state().journal().request());
    dirs.housekeep(NOW_MS, &no_high_watermark);
    Ok(dirs)
}

fn start(bench: &Bench) -> LogDirs {
    start_in(bench, &[DIR]).unwrap()
}

fn durable_log(dirs: &LogDirs, partition: i32) -> SharedLog {
    dirs.create_log(&tp(partition), topic_id(9), long_segments(), None)
        .unwrap()
}

/// Returns whether the journal has taken the records of all logs.
fn commit(logs: &[SharedLog]) -> bool {
    let mut is_durable = true;
    commit_to_journal(logs, |log| *log, |_, result| is_durable &= result);
    is_durable
}

/// Two logs, and three frames: for the first log, the second, and the first again.
fn three_frames() -> (Bench, LogDirs) {
    let bench = Bench::new();
    let dirs = start(&bench);
    for partition in [0, 1, 0] {
        let log = durable_log(&dirs, partition);
        append(&log, 1);
        assert!(commit(&[log]));
    }
    (bench, dirs)
}

/// The end of each log, and whether it is known.
fn ends(dirs: &LogDirs) -> [(Offset, bool); 2] {
    [0, 1].map(|partition| {
        let log = durable_log(dirs, partition);
        let log = log.lock();
        (
            log.log_end_offset(),
            log.state_without_segments() != IntegrityState::EndUnknown,
        )
    })
}

fn change(bench: &Bench, path: &str, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = bench.disk.contents(Path::new(path)).unwrap();
    change(&mut bytes);
    bench.disk.overwrite(Path::new(path), &bytes);
}

#[test]
fn records_that_were_durable_before_a_kill_are_durable_after_the_start() {
    let (bench, dirs) = three_frames();
    drop(dirs);
    let dirs = start_without_housekeeping(&bench, &[DIR]).unwrap();
    let durable = [0, 1].map(|partition| durable_log(&dirs, partition).lock().durable_offset());
    assert_eq!(durable, [2, 1]);
}

#[test]
fn one_sync_makes_a_hundred_logs_durable() {
    let bench = Bench::new();
    let dirs = start(&bench);
    let logs: Vec<_> = (0..100)
        .map(|partition| durable_log(&dirs, partition))
        .collect();
    // The first records also need the manifest.
    for allowed_syncs in [2, 1, 1] {
        logs.iter().for_each(|log| append(log, 1));
        bench.disk.plan(
            Some(DiskOperation::Sync),
            allowed_syncs,
            1,
            DiskFault::Killed,
        );
        assert!(commit(&logs));
        bench.disk.heal();
    }
    assert!(
        logs.iter()
            .map(|log| log.lock())
            .all(|log| (log.recovery_point(), log.durable_offset()) == (0, 3))
    );
    drop((dirs, logs));
    bench.disk.crash(None);
    let logs = start(&bench).logs();
    assert_eq!(
        logs.iter()
            .filter(|(_, log)| log.lock().log_end_offset() == 3)
            .count(),
        100
    );
}

#[test]
fn segments_are_synced_only_at_a_checkpoint_and_the_files_are_used_again() {
    let bench = Bench::new();
    let dirs = start(&bench);
    let logs = [durable_log(&dirs, 0)];
    let mut flushed_at = Vec::new();
    for second in 1..=200 {
        for _ in 0..5 {
            append(&logs[0], 1);
            assert!(commit(&logs), "second {second}");
        }
        let report = dirs.housekeep(NOW_MS + 1000 * second, &no_high_watermark);
        flushed_at.extend((report.flushed_logs > 0).then_some(second));
        if second % 10 == 9 {
            let copy = bench.fork();
            copy.disk.crash(None);
            assert_eq!(ends(&start(&copy))[0], (5 * second, true));
        }
    }
    assert_eq!(flushed_at, [1, 30, 60, 90, 120, 150, 180]);
    // The frames have taken 4 MB.
    assert!(!bench.names(DIR).contains(&"journal-3".to_owned()));
}

#[test]
fn large_appends_and_directories_that_may_roll_back_bypass_the_journal() {
    let (_bench, dirs) = three_frames();
    let log = durable_log(&dirs, 0);
    append(&log, 1000);
    assert!(!commit(&[log]));

    let bench = Bench::new();
    let dirs = one(&bench);
    dirs.set_rollback_possible(true);
    for second in 0..3 {
        let log = durable_log(&dirs, 0);
        append(&log, 1);
        assert!(!commit(&[log]));
        dirs.housekeep(NOW_MS + 1000 * second, &no_high_watermark);
    }
    assert!(!bench.disk.exists(Path::new(JOURNAL)).unwrap());
}

#[test]
fn a_clean_shutdown_needs_no_journal() {
    let (bench, dirs) = three_frames();
    close(&dirs, 1);
    drop(dirs);
    bench.disk.crash(None);
    bench.disk.remove(Path::new(JOURNAL)).unwrap();
    assert_eq!(ends(&start(&bench)), [(2, true), (1, true)]);
}

#[test]
fn only_an_incomplete_last_frame_passes_for_an_interrupted_write() {
    let flip = |frame: usize| move |bytes: &mut Vec<u8>| bytes[frame * BLOCK + 50] ^= 1;
    let after = |damage: &dyn Fn(&Bench)| {
        let (bench, dirs) = three_frames();
        drop(dirs);
        bench.disk.crash(None);
        damage(&bench);
        ends(&start(&bench))
    };
    assert_eq!(
        after(&|bench| change(bench, JOURNAL, flip(2))),
        [(1, true), (1, true)]
    );
    assert_eq!(
        after(&|bench| change(bench, JOURNAL, flip(1))),
        [(2, false), (0, false)]
    );
    assert_eq!(
        after(&|bench| change(bench, JOURNAL, flip(0))),
        [(0, false), (1, false)]
    );
    assert_eq!(
        after(&|bench| change(bench, JOURNAL, |bytes| bytes.truncate(BLOCK))),
        [(1, false), (0, false)]
    );
    assert_eq!(
        after(&|bench| bench.disk.remove(Path::new(JOURNAL)).unwrap()),
        [(0, false), (0, false)]
    );
}

#[test]
fn a_second_later_the_manifest_reveals_a_lost_last_frame() {
    let (bench, dirs) = three_frames();
    dirs.housekeep(NOW_MS + 1000, &no_high_watermark);
    let log = durable_log(&dirs, 0);
    append(&log, 1);
    assert!(commit(&[log]));
    dirs.housekeep(NOW_MS + 2000, &no_high_watermark);
    drop(dirs);
    bench.disk.crash(None);
    change(&bench, JOURNAL, |bytes| bytes[3 * BLOCK..].fill(0));
    assert_eq!(ends(&start(&bench)), [(2, false), (1, true)]);
}

#[test]
fn damage_to_the_journal_is_harmless_after_a_kill() {
    let (bench, dirs) = three_frames();
    drop(dirs);
    bench.disk.kill();
    change(&bench, JOURNAL, |bytes| bytes[BLOCK + 50] ^= 1);
    assert_eq!(ends(&start(&bench)), [(2, true), (1, true)]);
}

#[test]
fn the_journal_reveals_a_manifest_that_has_lost_its_end() {
    let (bench, dirs) = three_frames();
    drop(dirs);
    bench.disk.crash(None);
    change(&bench, "/d/a/manifest", |bytes| {
        bytes.truncate(bytes.len() - 1);
    });
    assert_eq!(ends(&start(&bench))[0], (0, false));
}

#[test]
fn a_file_that_is_removed_while_it_is_used_is_replaced_at_the_next_checkpoint() {
    let (bench, dirs) = three_frames();
    bench.disk.remove(Path::new(JOURNAL)).unwrap();
    dirs.housekeep(NOW_MS + 30_000, &no_high_watermark);
    let log = durable_log(&dirs, 1);
    append(&log, 1);
    assert!(commit(&[log]));
    drop(dirs);
    bench.disk.crash(None);
    assert_eq!(ends(&start(&bench)), [(2, true), (2, true)]);
}

#[test]
fn a_failed_sync_acknowledges_nothing_and_the_replay_restores_the_lost_pages() {
    for fails_in_place in [false, true] {
        let (bench, dirs) = three_frames();
        let log = durable_log(&dirs, 0);
        append(&log, 1);
        bench
            .disk
            .plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
        assert!(!if fails_in_place {
            log.lock().flush().is_ok()
        } else {
            commit(std::slice::from_ref(&log))
        });
        assert!(log.lock().is_directory_offline());
        assert_eq!(log.lock().durable_offset(), 2);
        drop((dirs, log));
        bench.disk.kill();
        assert!(matches!(ends(&start(&bench)), [(2 | 3, true), (1, true)]));
    }
}

#[test]
fn a_directory_without_room_for_the_replay_waits() {
    let (bench, dirs) = three_frames();
    drop(dirs);
    bench.disk.crash(None);
    bench.disk.set_capacity(Some(0));
    assert!(
        start(&bench).status()[0]
            .offline
            .as_ref()
            .is_some_and(|reason| reason.contains("replay"))
    );
    bench.disk.kill();
    bench.disk.set_capacity(None);
    assert_eq!(ends(&start(&bench)), [(2, true), (1, true)]);
}

#[test]
fn a_log_counts_as_durable_only_while_all_that_it_has_acknowledged_is() {
    let bench = Bench::new();
    let dirs = start(&bench);
    let log = durable_log(&dirs, 0);
    log.lock().set_durable(false);
    append(&log, 1);
    log.lock().set_durable(true);
    log.lock().update_durability();
    assert!(!log.lock().is_durable());
    dirs.housekeep(NOW_MS, &no_high_watermark);
    assert_eq!(dirs.is_recorded_as_durable(&tp(0)), Some(true));

    log.lock().set_durable(false);
    assert!(!log.lock().is_manifest_synced());
    append(&log, 1);
    assert!(commit(std::slice::from_ref(&log)) && log.lock().is_manifest_synced());
    drop((dirs, log));
    bench.disk.crash(None);
    assert_eq!(start(&bench).is_recorded_as_durable(&tp(0)), Some(false));
}
