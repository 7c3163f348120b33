//! Moves between directories, with concurrent changes and with a fault at every call.

use std::ops::ControlFlow;

use types::{ProducerEpoch, ProducerId};

use super::*;
use crate::compact::{CleanOptions, CleanerThrottler, CleaningAborted, clean};
use crate::{AbortedTransaction, AppendOrigin, ProducerDescription, ReadError, TxnVerification};

const SOURCE: DirectoryId = DirectoryId(Uuid::from_bytes([1; 16]));
const TARGET: DirectoryId = DirectoryId(Uuid::from_bytes([2; 16]));
const FIRST_SEGMENT: &str = "00000000000000000000.log";

/// What clients and other replicas can see of a log.
#[derive(Debug, PartialEq)]
struct Contents {
    offsets: (Offset, Offset),
    batches: Vec<u8>,
    epochs: Vec<(LeaderEpoch, Offset)>,
    producers: Vec<ProducerDescription>,
    aborted: Vec<AbortedTransaction>,
}

fn contents(dirs: &LogDirs) -> Contents {
    let shared = dirs.log(&tp(0)).expect("open");
    let reader = shared.lock().reader();
    let (start, end) = (reader.log_start_offset(), reader.log_end_offset());
    let (mut batches, mut aborted, mut offset) = (Vec::new(), Vec::new(), start);
    while offset < end {
        let read = reader.read(offset, 1 << 20, end, true).unwrap();
        assert!(read.next_offset > offset);
        match reader.aborted_in(&read, &shared) {
            // The index was rebuilt.
            Err(ReadError::Changed) => return contents(dirs),
            found => aborted.extend(found.unwrap()),
        }
        batches.extend(&read.bytes);
        offset = read.next_offset;
    }
    let log = shared.lock();
    assert_eq!(log.missing_ranges(), []);
    Contents {
        offsets: (start, end),
        batches,
        epochs: log.epochs().to_vec(),
        producers: log.producers(),
        aborted,
    }
}

/// A durable log with three segments, two epochs, an aborted transaction, and a start offset inside a segment.
fn filled() -> (Bench, LogDirs, SharedLog) {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let shared = create(&dirs, 0);
    append(&shared, 3);
    let mut builder = BatchBuilder::new(Compression::None);
    builder
        .set_producer(ProducerId(7), ProducerEpoch(0), 0)
        .set_transactional(true);
    builder.append(NOW_MS, None, Some(b"aborted"), &[]).unwrap();
    let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
    let batch = batch.with_origin(AppendOrigin::Producer(TxnVerification::Unchecked));
    {
        let mut log = shared.lock();
        log.append_as_leader(&[batch], LeaderEpoch(0)).unwrap();
        log.end_transactions_below(4, LeaderEpoch(0), &|_| true)
            .unwrap();
        log.increment_log_start(2).unwrap();
    }
    append_keyed(&shared, 7);
    dirs.housekeep(NOW_MS + 60_000, &|_| Some(11));
    (bench, dirs, shared)
}

fn append_keyed(log: &SharedLog, count: usize) {
    for _ in 0..count {
        log.lock()
            .append_as_leader(&[one_record(Some(b"key"))], LeaderEpoch(1))
            .unwrap();
    }
}

fn finish(dirs: &LogDirs, mut future: FutureLog) -> Result<(), Error> {
    for _ in 0..20 {
        let step = future
            .advance(300)
            .and_then(|has_caught_up| Ok(has_caught_up && dirs.finish_move(&mut future)?));
        if step.inspect_err(|_| dirs.abort_move(&future))? {
            return Ok(());
        }
    }
    panic!("the move does not end");
}

fn move_to(dirs: &LogDirs, target: DirectoryId) -> Result<(), Error> {
    finish(dirs, dirs.begin_move(&tp(0), target, true)?)
}

fn housekeep(dirs: &LogDirs) {
    dirs.housekeep(NOW_MS + 60_000, &no_high_watermark);
}

fn confirm(dirs: &LogDirs) {
    dirs.confirm_directory(&tp(0), dirs.directory_of(&tp(0)).unwrap());
    housekeep(dirs);
}

/// Starts with metadata that still name the source.
fn restart(bench: &Bench, paths: &[&str]) -> LogDirs {
    let dirs = bench.try_open(options(paths)).unwrap();
    let report = dirs.load(&|_, _| LoadDecision::OpenIn(SOURCE, config()));
    assert!(
        report.failed.is_empty() && report.strays.is_empty(),
        "{report:?}"
    );
    dirs
}

fn folders(bench: &Bench) -> Vec<String> {
    let names = ["/d/a", "/d/b"]
        .into_iter()
        .flat_map(|dir| bench.names(dir));
    names.filter(|name| name.starts_with("t-")).collect()
}

fn assert_recovers(bench: &Bench, expected: &Contents) {
    let dirs = restart(bench, &["/d/a", "/d/b"]);
    assert_eq!(&contents(&dirs), expected);
    confirm(&dirs);
    assert_eq!(folders(bench), ["t-0"]);
}

/// Calls `check` after a move during which `times` calls have failed, for every position of the first one.
fn at_every_call(
    fault: DiskFault,
    times: u64,
    confirms: bool,
    check: impl Fn(&Bench, LogDirs, Contents),
) {
    for at in 0.. {
        let (bench, dirs, _log) = filled();
        let expected = contents(&dirs);
        let calls = bench.disk.calls();
        bench.disk.plan(None, at, times, fault);
        if move_to(&dirs, TARGET).is_ok() && confirms {
            confirm(&dirs);
        }
        let is_over = bench.disk.calls() - calls <= at;
        assert!(!is_over || dirs.directory_of(&tp(0)) == Some(TARGET));
        bench.disk.heal();
        check(&bench, dirs, expected);
        if is_over {
            return;
        }
    }
}

fn snapshot(bench: &Bench) -> Bench {
    Bench {
        disk: bench.disk.copy(),
        clock: Arc::clone(&bench.clock),
    }
}

#[test]
fn a_moved_log_keeps_its_contents_and_frees_its_source_once_confirmed() {
    let (bench, dirs, log) = filled();
    let (expected, reader) = (contents(&dirs), log.lock().reader());
    assert_eq!((expected.aborted.len(), log.lock().segment_count()), (1, 3));
    let segments = log.lock().segment_summaries().unwrap();
    bench.clock.advance(std::time::Duration::from_secs(5));
    move_to(&dirs, TARGET).unwrap();
    assert_eq!(contents(&dirs), expected);
    assert_eq!(log.lock().segment_summaries().unwrap(), segments);
    assert_eq!(log.lock().dir(), Path::new("/d/b/t-0"));
    assert_eq!(dirs.recorded_high_watermark(&tp(0)), 11);
    assert!(matches!(
        reader.read(2, 100, 12, true),
        Err(ReadError::Changed)
    ));

    dirs.confirm_directory(&tp(0), SOURCE);
    housekeep(&dirs);
    assert_eq!(
        dirs.bytes_awaiting_deletion(SOURCE),
        log.lock().size_bytes()
    );
    let mut back = dirs.begin_move(&tp(0), SOURCE, true).unwrap();
    assert!(!dirs.finish_move(&mut back).unwrap());
    confirm(&dirs);
    assert_eq!(dirs.bytes_awaiting_deletion(SOURCE), 0);
    append_keyed(&log, 3);
    finish(&dirs, back).unwrap();
    let expected = contents(&dirs);
    drop(dirs);
    bench.disk.crash(None);
    assert_recovers(&bench, &expected);
}

#[test]
fn a_kill_or_power_loss_at_any_call_of_a_move_loses_nothing() {
    at_every_call(
        DiskFault::Killed,
        u64::MAX,
        true,
        |bench, dirs, expected| {
            drop(dirs);
            for seed in [None, Some(bench.disk.calls()), Some(!bench.disk.calls())] {
                let copy = snapshot(bench);
                copy.disk.crash(seed);
                assert_recovers(&copy, &expected);
            }
            bench.disk.kill();
            // What is synced after the restart must not depend on a rename that the killed process left unsynced.
            let dirs = restart(bench, &["/d/a", "/d/b"]);
            assert_eq!(contents(&dirs), expected);
            let log = create(&dirs, 0);
            append_keyed(&log, 1);
            log.lock().flush().unwrap();
            let expected = contents(&dirs);
            drop(dirs);
            bench.disk.crash(None);
            assert_recovers(bench, &expected);
        },
    );
}

#[test]
fn a_start_without_one_disk_of_a_move_opens_no_outdated_or_empty_log() {
    at_every_call(
        DiskFault::Killed,
        u64::MAX,
        false,
        |bench, dirs, expected| {
            drop(dirs);
            for (present, absent) in [("/d/a", "/d/b"), ("/d/b", "/d/a")] {
                let bench = snapshot(bench);
                let dirs = restart(&bench, &[present]);
                let Some(log) = dirs.log(&tp(0)) else {
                    assert_eq!(dirs.moved_to(&tp(0), SOURCE).is_some(), present == "/d/a");
                    housekeep(&dirs);
                    drop(dirs);
                    assert_recovers(&bench, &expected);
                    continue;
                };
                assert_eq!(contents(&dirs), expected);
                append_keyed(&log, 1);
                let expected = contents(&dirs);
                drop(dirs);
                assert!(restart(&bench, &[absent]).log(&tp(0)).is_none());
                assert_recovers(&bench, &expected);
            }
        },
    );
}

#[test]
fn an_error_at_any_call_of_a_move_loses_nothing() {
    // EIO, EMFILE and ENOSPC.
    for errno in [5, 24, 28] {
        at_every_call(
            DiskFault::Errno(errno),
            1,
            true,
            |bench, dirs, mut expected| {
                assert!(dirs.status().iter().any(|dir| dir.offline.is_none()));
                housekeep(&dirs);
                if !dirs.is_on_failed_disk(&tp(0)) {
                    assert_eq!(contents(&dirs), expected);
                    append_keyed(&create(&dirs, 0), 1);
                    housekeep(&dirs);
                    expected = contents(&dirs);
                }
                drop(dirs);
                bench.disk.crash(None);
                assert_recovers(bench, &expected);
            },
        );
    }
}

#[test]
fn a_move_follows_truncation_and_retention_at_any_point_of_its_copy() {
    let changes: [fn(&LogDirs, &SharedLog); 4] = [
        |_, log| log.lock().truncate_to(3).unwrap(),
        |_, log| log.lock().truncate_to(11).unwrap(),
        |_, log| log.lock().truncate_fully_and_start_at(40).unwrap(),
        |dirs, _| {
            assert!(
                dirs.housekeep(NOW_MS + 300_000, &|_| Some(12))
                    .deleted_segments
                    > 0
            );
        },
    ];
    for change in changes {
        for copied in (0..=1000).step_by(100) {
            let (bench, dirs, log) = filled();
            let mut future = dirs.begin_move(&tp(0), TARGET, true).unwrap();
            future.advance(copied).unwrap();
            change(&dirs, &log);
            (0..9).for_each(|_| append_in(&log, LeaderEpoch(2)));
            let expected = contents(&dirs);
            finish(&dirs, future).unwrap();
            drop(dirs);
            bench.disk.crash(None);
            assert_recovers(&bench, &expected);
        }
    }
}

#[test]
fn a_move_rewrites_checkpoints_that_became_outdated_before_the_exchange() {
    let changes: [fn(&mut crate::Log); 2] = [
        |log| log.truncate_to(8).unwrap(),
        |log| assert!(log.increment_log_start(3).unwrap()),
    ];
    for change in changes {
        let (bench, dirs, log) = filled();
        let mut future = dirs.begin_move(&tp(0), TARGET, true).unwrap();
        assert!(future.advance(u64::MAX).unwrap());
        bench
            .disk
            .meanwhile(DiskOperation::Write, move || change(&mut log.lock()));
        assert!(!dirs.finish_move(&mut future).unwrap());
        let expected = contents(&dirs);
        finish(&dirs, future).unwrap();
        drop(dirs);
        bench.disk.crash(None);
        assert_recovers(&bench, &expected);
    }
}

#[test]
fn a_running_compaction_is_copied_or_abandoned_and_no_new_one_begins_during_a_move() {
    for finishes_first in [false, true] {
        let (bench, dirs, log) = filled();
        log.lock().set_config(LogConfig {
            compact: true,
            min_cleanable_dirty_ratio: 0.0,
            ..config()
        });
        let mut future = dirs.begin_move(&tp(0), TARGET, true).ok();
        let mut spend = |_| {
            if let Some(future) = future.take_if(|_| finishes_first) {
                finish(&dirs, future).unwrap();
            }
            future
                .iter_mut()
                .for_each(|future| assert!(future.advance(u64::MAX).unwrap()));
            ControlFlow::Continue(())
        };
        match clean(
            &log,
            12,
            NOW_MS,
            &CleanOptions::default(),
            &mut CleanerThrottler::new(&mut spend),
        ) {
            Ok(Some(report)) if !finishes_first => assert!(report.dropped_count > 0),
            Err(CleaningAborted::Changed) if finishes_first => {}
            other => panic!("{other:?}"),
        }
        append_keyed(&log, 6);
        housekeep(&dirs);
        let (expected, clean_offset) = (contents(&dirs), log.lock().clean_offset());
        if let Some(future) = future {
            assert!(dirs.dirty_logs(NOW_MS, &|_| Some(18)).is_empty());
            finish(&dirs, future).unwrap();
        }
        assert_eq!(dirs.dirty_logs(NOW_MS, &|_| Some(18)).len(), 1);
        drop(dirs);
        bench.disk.crash(None);
        let dirs = bench.open_and_load();
        assert_eq!(contents(&dirs), expected);
        assert_eq!(create(&dirs, 0).lock().clean_offset(), clean_offset);
    }
}

#[test]
fn a_flush_that_began_before_a_move_ends_without_an_error() {
    let (_bench, dirs, log) = filled();
    append_keyed(&log, 6);
    let job = log.lock().begin_flush().unwrap().unwrap();
    move_to(&dirs, TARGET).unwrap();
    let result = job.run();
    log.lock().finish_flush(job, result).unwrap();
    assert_eq!(log.lock().recovery_point(), 18);
}

#[test]
fn a_move_that_does_not_fit_fails_while_the_target_still_accepts_records() {
    let (bench, dirs, _log) = filled();
    bench.disk.set_capacity(Some(1_000_000));
    bench.disk.leave_free(20_500);
    assert!(move_to(&dirs, TARGET).unwrap_err().is_disk_full());
    housekeep(&dirs);
    assert_eq!(folders(&bench), ["t-0"]);
    append(&create(&dirs, 1), 1);
}

#[test]
fn a_log_that_is_deleted_during_its_move_leaves_nothing_to_its_successor() {
    let (bench, dirs, log) = filled();
    let mut future = dirs.begin_move(&tp(0), TARGET, true).unwrap();
    future.advance(u64::MAX).unwrap();
    dirs.delete_log(&tp(0)).unwrap();
    assert_eq!(
        dirs.bytes_awaiting_deletion(SOURCE),
        log.lock().size_bytes()
    );
    let successor = dirs.create_log(&tp(0), topic_id(8), config(), Some(TARGET));
    append(&successor.unwrap(), 1);
    dirs.finish_move(&mut future).unwrap_err();
    let expected = contents(&dirs);
    drop((dirs, future));
    bench.disk.kill();
    assert_recovers(&bench, &expected);
}

#[test]
fn a_start_reports_the_interrupted_moves_that_are_to_be_resumed() {
    for is_resumed in [false, true] {
        let (bench, dirs, _log) = filled();
        dirs.begin_move(&tp(0), TARGET, is_resumed).unwrap();
        drop(dirs);
        let report = bench.open().load(&|_, _| LoadDecision::Open(config()));
        assert_eq!(
            report.interrupted_moves,
            is_resumed.then(|| (tp(0), TARGET)).as_slice()
        );
    }
}

/// The disks after a crash between the two renames, and the first segment.
fn committed() -> (Bench, Vec<u8>) {
    let (bench, dirs, _log) = filled();
    move_to(&dirs, TARGET).unwrap();
    let folder = Path::new("/d/b/t-0");
    let segment = bench.disk.contents(&folder.join(FIRST_SEGMENT)).unwrap();
    let future = format!("/d/b/t-0.{}-future", "01".repeat(16));
    bench.disk.rename(folder, Path::new(&future)).unwrap();
    (bench, segment)
}

fn has_stray_with(bench: &Bench, segment: &[u8]) -> bool {
    ["/d/a", "/d/b"].into_iter().any(|dir| {
        let mut strays = bench
            .names(dir)
            .into_iter()
            .filter(|name| name.ends_with("-stray"));
        strays.any(|name| {
            bench
                .disk
                .contents(&Path::new(dir).join(name).join(FIRST_SEGMENT))
                .as_deref()
                == Some(segment)
        })
    })
}

#[test]
fn a_committed_move_leaves_a_stray_if_its_replica_was_recreated_without_one_disk() {
    for present in ["/d/a", "/d/b"] {
        let (bench, segment) = committed();
        let dirs = restart(&bench, &[present]);
        // The target knows that it lacks the records, until a leader has it start again.
        let log = create(&dirs, 0);
        log.lock().truncate_to(0).unwrap();
        log.lock().confirm_end();
        append(&log, 1);
        confirm(&dirs);
        let expected = contents(&dirs);
        drop(dirs);
        let dirs = bench.open_and_load();
        confirm(&dirs);
        assert_eq!(contents(&dirs), expected);
        assert!(has_stray_with(&bench, &segment), "{present}");
    }
}

#[test]
fn a_committed_move_leaves_a_stray_if_the_metadata_do_not_know_its_partition() {
    let (bench, segment) = committed();
    let dirs = bench.open();
    dirs.load(&|_, _| LoadDecision::Stray);
    housekeep(&dirs);
    assert!(has_stray_with(&bench, &segment));
}

#[test]
fn a_move_waits_for_the_space_of_its_discarded_copy() {
    let (bench, dirs, _log) = filled();
    dirs.abort_move(&dirs.begin_move(&tp(0), TARGET, true).unwrap());
    bench.disk.set_capacity(Some(1_000_000));
    bench.disk.leave_free(20_500);
    let mut future = dirs.begin_move(&tp(0), TARGET, true).unwrap();
    assert!(!future.advance(u64::MAX).unwrap());
    housekeep(&dirs);
    bench.disk.leave_free(100_000);
    finish(&dirs, future).unwrap();
}

#[test]
fn a_lack_of_descriptors_during_a_move_takes_no_directory_offline() {
    for at in 0.. {
        let (bench, dirs, _log) = filled();
        bench
            .disk
            .plan(Some(DiskOperation::Open), at, 1, DiskFault::Errno(24));
        let result = move_to(&dirs, TARGET);
        assert!(
            dirs.status().iter().all(|dir| dir.offline.is_none()),
            "{at}"
        );
        if bench.disk.planned_count() > 0 {
            return result.unwrap();
        }
    }
}

/// Runs `action` in the first sync of a directory for which the mover has locked the log, after `skipped` such syncs.
fn in_locked_sync(
    disk: &FaultDisk,
    log: SharedLog,
    skipped: usize,
    action: impl FnOnce(&SharedLog) + Send + 'static,
) {
    let same_disk = disk.clone();
    disk.meanwhile(DiskOperation::SyncDir, move || {
        let is_of_target = std::thread::current().name() == Some("mover-sync");
        match (is_of_target, skipped) {
            (true, 0) => action(&log),
            _ => in_locked_sync(&same_disk, log, skipped - usize::from(is_of_target), action),
        }
    });
}

#[test]
fn a_target_that_hangs_at_the_end_of_a_move_does_not_keep_the_log_locked() {
    for is_committed in [false, true] {
        let (bench, dirs, log) = filled();
        let (sender, was_offline) = std::sync::mpsc::channel();
        in_locked_sync(&bench.disk, log, usize::from(is_committed), move |log| {
            let locked = log.try_lock_for(std::time::Duration::from_secs(30));
            let is_offline = locked.map(|log| log.is_offline());
            if is_offline == Some(false) {
                append_keyed(log, 1);
            }
            sender.send(is_offline).unwrap();
        });
        move_to(&dirs, TARGET).unwrap();
        assert_eq!(was_offline.try_recv(), Ok(Some(is_committed)));
        let expected = contents(&dirs);
        assert_eq!(expected.offsets.1, if is_committed { 12 } else { 13 });
        drop(dirs);
        bench.disk.crash(None);
        assert_recovers(&bench, &expected);
    }
}
