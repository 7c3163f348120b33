//! Opening a log again, after every kind of end.

use super::*;

const SEGMENT: &str = "00000000000000000000.log";

fn filled(bench: &Bench, batches: i32) -> Log {
    let mut log = bench.create();
    for _ in 0..batches {
        append(&mut log, 2);
    }
    log
}

#[test]
fn a_log_closed_cleanly_opens_without_a_scan() {
    let bench = Bench::new();
    let mut log = filled(&bench, 40);
    let expected = offsets(&log);
    log.close().unwrap();
    assert!(log.append_as_leader(&[batch(1)], EPOCH).is_err());
    let (log, report) = bench
        .try_open(log.recovery_point(), LastShutdown::Clean)
        .unwrap();
    assert_eq!(report, RecoveryReport::default());
    assert_eq!(offsets(&log), expected);
    assert_eq!(log.log_end_offset(), 80);
}

#[test]
fn a_killed_log_is_scanned_from_its_recovery_point_only() {
    let bench = Bench::new();
    let mut log = filled(&bench, 20);
    log.flush().unwrap();
    let size = batch(2).bytes().len() as u64;
    for _ in 0..20 {
        append(&mut log, 2);
    }
    let expected = offsets(&log);
    let (log, report) = bench
        .try_open(log.recovery_point(), LastShutdown::Unclean)
        .unwrap();
    assert_eq!(report.scanned_bytes, 20 * size);
    assert_eq!((report.cut_bytes, report.cut_at_offset), (0, None));
    assert_eq!(offsets(&log), expected);
    assert_eq!(log.recovery_point(), 40);
}

#[test]
fn recovery_truncates_an_incomplete_batch_at_the_end() {
    let bench = Bench::new();
    let log = filled(&bench, 5);
    let recovery_point = log.recovery_point();
    let whole = bench.disk.contents(&bench.path(SEGMENT)).unwrap();
    let size = batch(2).bytes().len();
    for length in 0..=whole.len() {
        let bench = bench.fork();
        bench.disk.overwrite(&bench.path(SEGMENT), &whole[..length]);
        let (log, report) = bench
            .try_open(recovery_point, LastShutdown::Unclean)
            .unwrap();
        let batches = length / size;
        assert_eq!(
            log.log_end_offset(),
            2 * i64::try_from(batches).unwrap(),
            "length {length}"
        );
        assert_eq!(report.cut_bytes, (length % size) as u64);
        assert_eq!(report.cut_at_offset.is_some(), !length.is_multiple_of(size));
    }
}

#[test]
fn a_kill_may_damage_only_the_last_batch_and_a_power_cut_any_batch() {
    let bench = Bench::new();
    let recovery_point = filled(&bench, 5).recovery_point();
    let whole = bench.disk.contents(&bench.path(SEGMENT)).unwrap();
    let size = batch(2).bytes().len();
    for (damaged, shutdown, end) in [
        (4, LastShutdown::Killed, 8),
        (2, LastShutdown::Killed, 10),
        (2, LastShutdown::Unclean, 4),
        (2, LastShutdown::PowerLoss, 4),
    ] {
        let mut bytes = whole.clone();
        bytes[size * (damaged + 1) - 1] ^= 1;
        let bench = bench.fork();
        bench.disk.overwrite(&bench.path(SEGMENT), &bytes);
        let (log, _) = bench.try_open(recovery_point, shutdown).unwrap();
        assert_eq!(log.log_end_offset(), end, "{shutdown:?}, batch {damaged}");
    }
}

#[test]
fn recovery_truncates_zeros_or_garbage_at_the_end() {
    for tail in [
        vec![0; 4096],
        vec![0xa5; 77],
        b"\0\0\0\0\0\0\0\x0a\0\0\x7f\xff".to_vec(),
    ] {
        let bench = Bench::new();
        let log = filled(&bench, 5);
        let mut bytes = bench.disk.contents(&bench.path(SEGMENT)).unwrap();
        bytes.extend(&tail);
        bench.disk.overwrite(&bench.path(SEGMENT), &bytes);
        let (mut log, report) = bench
            .try_open(log.recovery_point(), LastShutdown::Unclean)
            .unwrap();
        assert_eq!(report.cut_bytes, tail.len() as u64);
        assert_eq!(append(&mut log, 1).base_offset, 10);
        assert_eq!(offsets(&bench.kill(log)).len(), 6);
    }
}

#[test]
fn damage_below_the_synced_end_is_reported_and_the_file_is_kept() {
    let original = Bench::new();
    filled(&original, 5).flush().unwrap();
    let path = original.path(SEGMENT);
    let whole = original.disk.contents(&path).unwrap();
    // At a batch boundary, every batch is sound, but durable ones are missing.
    for length in [whole.len() - 1, whole.len() / 5 * 4] {
        for shutdown in [
            LastShutdown::Clean,
            LastShutdown::Unclean,
            LastShutdown::PowerLoss,
        ] {
            for is_import in [false, true] {
                let bench = original.fork();
                bench.disk.overwrite(&path, &whole[..length]);
                if is_import {
                    bench.remove_manifest();
                }
                let log = bench.open(10, shutdown);
                assert_eq!(
                    (log.missing_ranges().pop(), log.log_end_offset()),
                    (Some(0..10), 10)
                );
                assert_eq!(bench.disk.contents(&path).unwrap(), whole[..length]);
            }
        }
    }
}

#[test]
fn damage_in_a_sealed_segment_is_reported_unless_the_machine_lost_power() {
    let bench = Bench::new();
    let log = filled(&bench, 20);
    let path = bench.path(SEGMENT);
    let mut bytes = bench.disk.contents(&path).unwrap();
    let last = bytes.len() - 1;
    bytes[last] ^= 0x10;
    bench.disk.overwrite(&path, &bytes);
    assert!(bench.fork().open(0, LastShutdown::Unclean).is_damaged());
    let before = log.log_end_offset();
    let (log, report) = bench.try_open(0, LastShutdown::PowerLoss).unwrap();
    assert_eq!(report.cut_at_offset, Some(log.log_end_offset()));
    assert!(log.log_end_offset() < before);
    assert_eq!(log.segment_count(), 1);
    assert_eq!(
        bench
            .names()
            .iter()
            .filter(|name| name.ends_with(".log"))
            .count(),
        1
    );
}

#[test]
fn recovery_keeps_no_raised_offset_before_a_cut() {
    let size = batch(2).bytes().len();
    // By how much the offsets of the third and fourth batch are raised, and how many batches the file keeps.
    for (raises, kept_count) in [
        ([1, 4], 6),
        ([1 << 20, 1 << 30], 6),
        ([1, 0], 3),
        ([1, 1 << 20], 4),
    ] {
        let bench = Bench::new();
        drop(filled(&bench, 20));
        let path = bench.path(SEGMENT);
        let mut bytes = bench.disk.contents(&path).unwrap();
        for (index, raise) in (2..).zip(raises) {
            let offset = 2 * i64::try_from(index).unwrap() + raise;
            bytes[index * size..][..8].copy_from_slice(&offset.to_be_bytes());
        }
        bench.disk.overwrite(&path, &bytes[..kept_count * size]);
        if raises[0] > 1 {
            let imported = bench.fork();
            imported.remove_manifest();
            assert!(imported.open(6, LastShutdown::PowerLoss).is_damaged());
        }
        let (log, report) = bench.try_open(0, LastShutdown::PowerLoss).unwrap();
        let ends = (log.log_end_offset(), report.cut_at_offset);
        assert_eq!(ends, (4, Some(4)), "{raises:?}");
    }
}

#[test]
fn a_shortened_sealed_segment_is_noticed() {
    let bench = Bench::new();
    let log = filled(&bench, 20);
    let path = bench.path(SEGMENT);
    let bytes = bench.disk.contents(&path).unwrap();
    bench
        .disk
        .overwrite(&path, &bytes[..bytes.len() - batch(2).bytes().len()]);
    assert_ne!(
        bench.fork().open(0, LastShutdown::Unclean).missing_ranges(),
        []
    );
    drop(log);
    let (_, report) = bench.try_open(0, LastShutdown::PowerLoss).unwrap();
    assert!(report.cut_bytes > 0);
}

#[test]
fn indexes_are_built_anew_when_they_are_missing_or_absurd() {
    let names = [
        "00000000000000000000.index",
        "00000000000000000000.timeindex",
    ];
    for name in names {
        for damage in [
            None,
            Some(vec![]),
            Some(vec![7]),
            Some(vec![0; 96]),
            Some(vec![0xff; 96]),
        ] {
            let bench = Bench::new();
            let log = filled(&bench, 40);
            let expected = offsets(&log);
            let mut log = log;
            log.close().unwrap();
            let before = bench.disk.contents(&bench.path(name)).unwrap();
            match &damage {
                Some(bytes) => bench.disk.overwrite(&bench.path(name), bytes),
                None => bench.disk.remove(&bench.path(name)).unwrap(),
            }
            let log = bench.open(log.recovery_point(), LastShutdown::Clean);
            assert_eq!(offsets(&log), expected);
            for offset in (0..80).rev() {
                let read = log.reader().read(offset, 1, Offset::MAX, true).unwrap();
                assert_eq!(read.first_offset, offset / 2 * 2, "{name} {damage:?}");
            }
            if damage.as_ref().is_none_or(|bytes| bytes.len() == 1) {
                assert_eq!(bench.disk.contents(&bench.path(name)).unwrap(), before);
            }
        }
    }
}

#[test]
fn closed_files_are_sane_and_a_second_close_changes_nothing() {
    let bench = Bench::new();
    let mut log = filled(&bench, 40);
    log.close().unwrap();
    let files = |bench: &Bench| {
        let names = bench.names().into_iter();
        names
            .map(|n| (bench.disk.contents(&bench.path(&n)), n))
            .collect::<Vec<_>>()
    };
    let before = files(&bench);
    let calls = bench.disk.calls();
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    log.close().unwrap();
    assert_eq!(files(&bench), before);
    let reads_only = bench.disk.calls() - calls;
    assert!(
        reads_only < 60,
        "{reads_only} calls to open and close an idle log"
    );
}

#[test]
fn the_window_of_five_survives_restart_kill_and_roll() {
    let bench = Bench::new();
    let mut log = bench.create();
    for sequence in 0..30 {
        log.append_as_leader(&[producer_batch(1, 0, sequence, 1)], EPOCH)
            .unwrap();
    }
    assert!(log.segment_count() > 1);
    let check = |log: &mut Log| {
        let mut send = |sequence| log.append_as_leader(&[producer_batch(1, 0, sequence, 1)], EPOCH);
        for sequence in 25..30 {
            let info = send(sequence).unwrap();
            assert_eq!(
                (info.base_offset, info.duplicate),
                (i64::from(sequence), true)
            );
        }
        assert!(matches!(
            send(24),
            Err(AppendError::OutOfOrderSequence { .. })
        ));
        assert!(matches!(
            send(31),
            Err(AppendError::OutOfOrderSequence { .. })
        ));
    };
    check(&mut log);
    let mut log = bench.reopen(log);
    check(&mut log);
    let mut log = bench.kill(log);
    check(&mut log);
    // Without any snapshot, the producers are restored from the log.
    for name in bench
        .names()
        .iter()
        .filter(|name| name.ends_with(".snapshot"))
    {
        bench.disk.remove(&bench.path(name)).unwrap();
    }
    let mut log = bench.kill(log);
    check(&mut log);
}

#[test]
fn epochs_are_read_from_the_log_if_their_file_is_lost_or_wrong() {
    for text in [None, Some(&b"garbage"[..]), Some(b"0\n1\n7 0\n"), Some(b"")] {
        let bench = Bench::new();
        let mut log = bench.create();
        for epoch in [0, 0, 2, 5] {
            log.append_as_leader(&[batch(1)], LeaderEpoch(epoch))
                .unwrap();
        }
        log.close().unwrap();
        let path = bench.path("leader-epoch-checkpoint");
        match text {
            Some(text) => bench.disk.overwrite(&path, text),
            None => bench.disk.remove(&path).unwrap(),
        }
        let log = bench.open(log.recovery_point(), LastShutdown::Clean);
        let expected = &b"0\n3\n0 0\n2 2\n5 3\n"[..];
        assert_eq!(bench.disk.contents(&path).unwrap(), expected, "{text:?}");
        assert_eq!(
            log.end_offset_for_epoch(LeaderEpoch(4)),
            (LeaderEpoch(2), 3)
        );
    }
}

#[test]
fn a_crash_after_a_flush_loses_nothing_that_was_flushed() {
    let bench = Bench::new();
    let mut log = filled(&bench, 20);
    log.flush().unwrap();
    let expected = offsets(&log);
    for _ in 0..20 {
        append(&mut log, 2);
    }
    let recovery_point = log.recovery_point();
    drop(log);
    bench.disk.crash(None);
    let log = bench.open(recovery_point, LastShutdown::PowerLoss);
    assert_eq!(offsets(&log), expected);
}

#[test]
fn a_crash_that_keeps_some_unsynced_writes_leaves_a_prefix_of_the_log() {
    for seed in 0..200 {
        let bench = Bench::new();
        let mut log = filled(&bench, 9);
        log.flush().unwrap();
        for _ in 0..20 {
            append(&mut log, 2);
        }
        let (all, recovery_point) = (offsets(&log), log.recovery_point());
        drop(log);
        bench.disk.crash(Some(seed));
        let (mut log, _) = bench
            .try_open(recovery_point, LastShutdown::PowerLoss)
            .unwrap();
        let found = offsets(&log);
        assert!(
            found.len() >= 9 && all.starts_with(&found),
            "seed {seed}: {found:?}"
        );
        append(&mut log, 2);
        let again = bench.reopen(log);
        assert_eq!(offsets(&again).len(), found.len() + 1);
    }
}

#[test]
fn the_folder_of_another_topic_id_is_refused() {
    let bench = Bench::new();
    let id = |text: &str| Some(TopicId(text.parse().unwrap()));
    let open = |topic_id| {
        let options = LogOpenOptions {
            topic_id,
            ..bench.options(0, LastShutdown::Clean)
        };
        let clock = Arc::clone(&bench.clock) as _;
        Log::open(
            options,
            LogDeps {
                disk: Arc::new(bench.disk.clone()),
                clock,
            },
        )
    };
    let ours = id("btKKG7DmTHuLskg82MLVlQ");
    open(ours).unwrap();
    let (log, _) = open(None).unwrap();
    assert_eq!(log.topic_id(), ours);
    let error = open(id("J7s9e8PPTKOO47PxzI39VA")).unwrap_err();
    assert!(
        error.to_string().contains("btKKG7DmTHuLskg82MLVlQ"),
        "{error}"
    );
}

#[test]
fn leftover_files_are_removed_but_not_those_of_a_damaged_compaction() {
    let bench = Bench::new();
    let mut log = filled(&bench, 2);
    log.close().unwrap();
    let names = bench.names();
    for name in [
        "00000000000000000009.log.deleted",
        "x.tmp",
        "00000000000000000009.timeindex",
    ] {
        bench.disk.overwrite(&bench.path(name), b"x");
    }
    bench.open(log.recovery_point(), LastShutdown::Clean);
    assert_eq!(bench.names(), names);
    bench
        .disk
        .overwrite(&bench.path("00000000000000000000.log.swap"), b"x");
    let error = bench
        .try_open(log.recovery_point(), LastShutdown::Clean)
        .unwrap_err();
    assert!(matches!(error, Error::Corrupt { .. }), "{error}");
    assert_eq!(bench.names().len(), names.len() + 1, "{:?}", bench.names());
}

#[test]
fn a_log_start_beyond_the_log_end_deletes_nothing() {
    let bench = Bench::new();
    let mut log = filled(&bench, 20);
    log.close().unwrap();
    bench.remove_manifest();
    let before = bench.names();
    for shutdown in [LastShutdown::Clean, LastShutdown::Unclean] {
        let options = LogOpenOptions {
            log_start_offset: 999,
            ..bench.options(log.recovery_point(), shutdown)
        };
        let clock = Arc::clone(&bench.clock) as _;
        let disk = Arc::new(bench.disk.clone());
        let error = Log::open(options, LogDeps { disk, clock }).unwrap_err();
        assert!(
            error
                .to_string()
                .contains("checkpointed start offset is 999"),
            "{error}"
        );
        assert_eq!(bench.names(), before);
    }
}

#[test]
fn the_loss_of_all_segments_is_noticed() {
    for shutdown in [
        LastShutdown::Clean,
        LastShutdown::Unclean,
        LastShutdown::PowerLoss,
    ] {
        let bench = Bench::new();
        let mut log = filled(&bench, 5);
        log.close().unwrap();
        bench.disk.remove(&bench.path(SEGMENT)).unwrap();
        let imported = bench.fork();
        imported.remove_manifest();
        for bench in [bench, imported] {
            let log = bench.open(10, shutdown);
            assert_eq!(
                (log.missing_ranges().pop(), log.log_end_offset()),
                (Some(0..10), 10)
            );
        }
    }
}

#[test]
fn nothing_panics_at_the_last_offset() {
    let bench = Bench::new();
    let mut log = filled(&bench, 5);
    log.close().unwrap();
    bench
        .disk
        .overwrite(&bench.path("09223372036854775807.log"), b"");
    let log = bench.open(log.recovery_point(), LastShutdown::Clean);
    assert_eq!(log.log_end_offset(), 10);
    let bench = Bench::new();
    let options = LogOpenOptions {
        log_start_offset: Offset::MAX,
        ..bench.options(0, LastShutdown::Clean)
    };
    let clock = Arc::clone(&bench.clock) as _;
    let disk = Arc::new(bench.disk.clone());
    let (log, _) = Log::open(options, LogDeps { disk, clock }).unwrap();
    assert_eq!(log.log_end_offset(), Offset::MAX);
}

#[test]
fn valid_batches_before_a_damaged_one_are_served() {
    let bench = Bench::new();
    let log = filled(&bench, 5);
    let path = bench.path(SEGMENT);
    let mut bytes = bench.disk.contents(&path).unwrap();
    let in_the_third = bytes.len() / 2;
    bytes[in_the_third] ^= 0x10;
    bench.disk.overwrite(&path, &bytes);
    let read = |offset| log.reader().read(offset, 10_000, Offset::MAX, true);
    let sound = read(0).unwrap();
    assert_eq!(sound.next_offset, 4);
    assert_eq!(split_batches(sound.bytes).count(), 2);
    let error = read(4).unwrap_err();
    let is_corrupt = matches!(error, ReadError::Storage(Error::Corrupt { .. }));
    assert!(is_corrupt, "{error}");
    assert_eq!(split_batches(read(6).unwrap().bytes).count(), 2);
}
