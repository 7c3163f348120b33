//! A directory's manifest: imports, rollbacks, reverted disks, and notes about discarded records.

use super::*;
use crate::IntegrityState;
use crate::dirs::manifest::ROLLBACK_MARKER;

const MANIFEST: &str = "/d/a/manifest";
const SECOND_SEGMENT: &str = "/d/a/t-0/00000000000000000005.log";

fn start(bench: &Bench, is_rollback_possible: bool) -> (LogDirs, SharedLog) {
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    dirs.set_rollback_possible(is_rollback_possible);
    dirs.load(&|_, _| LoadDecision::Open(config()));
    let log = create(&dirs, 0);
    (dirs, log)
}

/// A closed log with segments at the offsets 0, 5 and 10.
fn written(is_rollback_possible: bool) -> Bench {
    let bench = Bench::new();
    let (dirs, log) = start(&bench, is_rollback_possible);
    append(&log, 12);
    close(&dirs, 1);
    bench
}

fn missing(log: &SharedLog) -> String {
    format!("{:?}", log.lock().missing_ranges())
}

#[test]
fn the_side_files_of_an_earlier_version_are_imported_once() {
    for (name, text, expected) in [
        ("known-segments", "0\n3\n0\n5\n10\n", "[5..10]"),
        ("known-segments", "0\n4\n0\n5\n10\n1", "[5..10]"),
        ("known-segments.previous", "0\n3\n0\n5\n10\n", "[5..10]"),
        ("known-segments", "0\n3\n0\n10\n5 10\n", "[5..10]"),
        // Compaction may have left the gap.
        ("known-segments", "0\n2\n0\n10\n", "[]"),
        ("known-segments", "\0\0\0", "[]"),
        ("known-aborts", "garbage", "[]"),
        ("recovery-point-lowered", "+3", "[]"),
        ("gap-limit-12.deleted", "", "[]"),
    ] {
        let bench = written(false);
        for path in [MANIFEST, SECOND_SEGMENT] {
            bench.disk.remove(Path::new(path)).unwrap();
        }
        let side_file = Path::new("/d/a/t-0").join(name);
        bench.disk.overwrite(&side_file, text.as_bytes());
        for _ in 0..2 {
            let (dirs, log) = start(&bench, false);
            assert_eq!(
                (&*missing(&log), log.lock().log_end_offset()),
                (expected, 12),
                "{name} {text:?}"
            );
            assert_eq!(bench.disk.contents(&side_file), None);
            drop(dirs);
            bench.disk.sync_dir(Path::new("/d/a/t-0")).unwrap();
            bench.disk.crash(None);
        }
    }
}

#[test]
fn a_crash_at_any_call_of_an_import_forgets_no_loss() {
    let original = written(false);
    for path in [MANIFEST, SECOND_SEGMENT] {
        original.disk.remove(Path::new(path)).unwrap();
    }
    original.disk.sync_dir(Path::new("/d/a")).unwrap();
    original
        .disk
        .replace(
            Path::new("/d/a/t-0/known-segments"),
            b"0\n3\n0\n5\n10\n",
            true,
        )
        .unwrap();
    for call in 0.. {
        let mut is_done = false;
        for seed in 0..4 {
            let bench = original.fork();
            let calls = bench.disk.calls();
            bench.disk.plan(None, call, u64::MAX, DiskFault::Killed);
            if let Ok(dirs) = bench.try_open(options(&["/d/a"])) {
                dirs.load(&|_, _| LoadDecision::Open(config()));
            }
            is_done = bench.disk.calls() - calls <= call;
            bench.disk.heal();
            bench.disk.crash(Some(seed));
            let (_dirs, log) = start(&bench, false);
            assert_eq!(
                (&*missing(&log), log.lock().log_end_offset()),
                ("[5..10]", 12),
                "call {call}"
            );
        }
        if is_done {
            break;
        }
    }
}

#[test]
fn the_notes_of_an_earlier_version_are_imported() {
    let bench = written(false);
    bench.disk.remove(Path::new(MANIFEST)).unwrap();
    bench.disk.create_dir(Path::new("/d/a/discarded")).unwrap();
    let name = format!("/d/a/discarded/{}.0.3.9.2", topic_id(9).0);
    bench.disk.overwrite(Path::new(&name), b"");
    for _ in 0..2 {
        let notes = start(&bench, false).0.discarded().unwrap();
        assert_eq!(
            (notes.len(), &notes[0].offsets, notes[0].last_epoch),
            (1, &(3..9), LeaderEpoch(2))
        );
        assert!(!bench.names("/d/a").contains(&"discarded".to_owned()));
    }
}

#[test]
fn what_an_earlier_version_has_deleted_after_a_rollback_is_no_damage() {
    for (has_run, expected) in [(false, "[0..5]"), (true, "[]")] {
        let bench = written(true);
        bench
            .disk
            .remove(Path::new("/d/a/t-0/00000000000000000000.log"))
            .unwrap();
        bench.disk.overwrite(
            Path::new("/d/a/log-start-offset-checkpoint"),
            b"0\n1\nt 0 5\n",
        );
        if has_run {
            bench
                .disk
                .remove_dir(&Path::new("/d/a").join(ROLLBACK_MARKER))
                .unwrap();
        }
        assert_eq!(missing(&start(&bench, true).1), expected);
        assert!(bench.names("/d/a").contains(&ROLLBACK_MARKER.to_owned()));
    }
}

#[test]
fn a_loss_is_known_to_an_earlier_version_until_a_rollback_is_impossible() {
    let bench = written(true);
    bench.disk.remove(Path::new(SECOND_SEGMENT)).unwrap();
    drop(start(&bench, true));
    assert_eq!(
        bench.text("/d/a/t-0/known-segments"),
        "0\n4\n0\n5\n10\n5 10\n"
    );
    assert_eq!(missing(&start(&bench, false).1), "[5..10]");
    assert!(!bench.names("/d/a").contains(&ROLLBACK_MARKER.to_owned()));
    assert!(
        !bench
            .names("/d/a/t-0")
            .contains(&"known-segments".to_owned())
    );
}

#[test]
fn an_outdated_directory_takes_each_gap_for_a_loss_and_regains_its_count() {
    let bench = written(false);
    for path in [MANIFEST, SECOND_SEGMENT] {
        bench.disk.remove(Path::new(path)).unwrap();
    }
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    let (directory, count) = dirs.manifest_counts_at_start()[0];
    assert_eq!(count, 0);
    dirs.on_outdated(directory, 500);
    dirs.load(&|_, _| LoadDecision::Open(config()));
    assert_eq!(missing(&create(&dirs, 0)), "[5..10]");
    assert!(dirs.manifest_counts()[0].1 > 500);
}

#[test]
fn an_unknown_end_survives_a_restart_until_it_is_confirmed() {
    let bench = written(false);
    let (dirs, log) = start(&bench, false);
    log.lock().mark_end_unknown();
    dirs.housekeep(NOW_MS, &no_high_watermark);
    drop((dirs, log));
    bench.disk.crash(None);
    let (_dirs, log) = start(&bench, false);
    let mut log = log.lock();
    assert_eq!(log.integrity().state, IntegrityState::EndUnknown);
    log.append_as_leader(&[one_record(None)], LeaderEpoch(0))
        .unwrap_err();
    log.confirm_end();
    assert_eq!(log.integrity().state, IntegrityState::Complete);
}

#[test]
fn discarded_records_are_kept_with_a_note_that_ends_with_their_stray() {
    for removes_stray in [false, true] {
        let bench = written(false);
        let (dirs, log) = start(&bench, false);
        let expected = log.lock().reader().read(7, 1000, 10, true).unwrap().bytes;
        log.lock().keep_discarded(7..11, false).unwrap();
        drop((dirs, log));
        bench.disk.crash(None);
        let (dirs, _) = start(&bench, false);
        let [note] = &dirs.discarded().unwrap()[..] else {
            panic!("one note");
        };
        assert_eq!((note.topic_id, &note.offsets), (topic_id(9), &(7..11)));
        let stray = Path::new("/d/a").join(&note.stray);
        let copy = bench.disk.contents(&stray.join("00000000000000000007.log"));
        assert_eq!(copy.unwrap(), expected);
        assert!(
            bench
                .disk
                .exists(&stray.join("00000000000000000010.log"))
                .unwrap()
        );
        if removes_stray {
            bench.disk.remove_dir(&stray).unwrap();
        } else {
            dirs.remove_discarded(topic_id(9), 0);
        }
        assert_eq!(dirs.discarded().unwrap(), []);
    }
}

#[test]
fn retention_is_durable_before_it_removes_a_file() {
    let bench = written(false);
    let (dirs, log) = start(&bench, false);
    assert_eq!(
        dirs.housekeep(NOW_MS + 600_000, &|_| Some(12))
            .deleted_segments,
        1
    );
    drop((dirs, log));
    bench.disk.sync_dir(Path::new("/d/a/t-0")).unwrap();
    bench.disk.crash(None);
    let (_dirs, log) = start(&bench, false);
    assert_eq!((&*missing(&log), log.lock().log_start_offset()), ("[]", 5));
}
