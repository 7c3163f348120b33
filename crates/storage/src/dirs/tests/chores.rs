//! Deleted logs, and the housekeeping of the others.

use super::*;

#[test]
fn deleted_logs_are_renamed_at_once_removed_later_and_leave_no_offsets_behind() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 9);
    let log = dirs.log(&tp(0)).unwrap();
    dirs.housekeep(NOW_MS + 60_000, &|_| Some(9));
    let reader = log.lock().reader();
    reader.read(8, 1, Offset::MAX, true).unwrap();
    bench.clock.set_wall_ms(NOW_MS + 60_000);
    dirs.delete_log(&tp(0)).unwrap();
    dirs.delete_log(&tp(0)).unwrap();
    assert!(log.lock().flush().unwrap_err().is_offline());
    let error = reader.read(8, 1, Offset::MAX, true).unwrap_err();
    assert!(matches!(error, crate::ReadError::Changed), "{error}");
    let deleted = |bench: &Bench| {
        let names = bench.names("/d/a").into_iter();
        names
            .filter(|name| name.ends_with("-delete"))
            .collect::<Vec<_>>()
    };
    let name = &deleted(&bench)[0];
    assert!(
        name.starts_with("t-0.") && name.len() == "t-0.-delete".len() + 32,
        "{name}"
    );
    // A topic of the same name may be created at once. It begins at offset 0.
    let again = dirs
        .create_log(&tp(0), topic_id(8), config(), None)
        .unwrap();
    assert_eq!(again.lock().log_end_offset(), 0);
    append(&again, 1);
    drop((dirs, log, reader, again));
    let dirs = bench.open_and_load();
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 1);
    dirs.housekeep(NOW_MS + 60_001, &no_high_watermark);
    assert!(deleted(&bench).is_empty());
}

#[test]
fn a_flush_of_a_log_that_was_deleted_meanwhile_takes_nothing_offline() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 9);
    let job = log.lock().begin_flush().unwrap().unwrap();
    dirs.delete_log(&tp(0)).unwrap();
    job.run().unwrap();
    assert!(dirs.status().iter().all(|dir| dir.offline.is_none()));
}

#[test]
fn retention_of_a_deleted_log_does_not_change_its_successor() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let old = create(&dirs, 0);
    append(&old, 9);
    let retired = {
        let mut old = old.lock();
        old.increment_log_start(9).unwrap();
        let later = NOW_MS + 365 * 24 * 3_600_000;
        old.delete_old_segments(9, later).unwrap()
    };
    assert!(!retired.is_empty());
    dirs.delete_log(&tp(0)).unwrap();
    let successor = dirs
        .create_log(&tp(0), topic_id(8), config(), None)
        .unwrap();
    append(&successor, 1);
    old.lock().remove_retired(retired, NOW_MS).unwrap();
    drop((dirs, old, successor));
    let dirs = bench.open_and_load();
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 1);
}

#[test]
fn a_folder_is_removed_only_after_the_delay() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 1);
    dirs.delete_log(&tp(0)).unwrap();
    let count = |bench: &Bench| {
        bench
            .names("/d/a")
            .iter()
            .filter(|n| n.contains("t-0"))
            .count()
    };
    dirs.housekeep(NOW_MS + 59_999, &no_high_watermark);
    assert_eq!(count(&bench), 1);
    dirs.housekeep(NOW_MS + 60_000, &no_high_watermark);
    assert_eq!(count(&bench), 0);
}

#[test]
fn stray_logs_are_set_aside_by_topic_id() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 1);
    append(&create(&dirs, 1), 1);
    close(&dirs, 1);
    drop(dirs);
    let dirs = bench.open();
    let report = dirs.load(&|tp, id| {
        assert_eq!(id, Some(topic_id(9)));
        if tp.partition == 0 {
            LoadDecision::Stray
        } else {
            LoadDecision::Open(config())
        }
    });
    assert_eq!(report.strays, [PathBuf::from("/d/a/t-0-stray")]);
    dirs.set_aside_stray(&tp(1)).unwrap();
    assert!(bench.names("/d/b").contains(&"t-1-stray".to_owned()));
    assert!(dirs.logs().is_empty());
    close(&dirs, 2);
    drop(dirs);
    assert!(bench.open_and_load().logs().is_empty());
}

#[test]
fn a_log_that_was_set_aside_for_its_corrupt_topic_id_does_not_fail_a_restore() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 3);
    close(&dirs, 1);
    drop(dirs);
    let path = PathBuf::from("/d/a/t-0/partition.metadata");
    bench.disk.overwrite(&path, b"garbage");
    let dirs = bench.open();
    dirs.set_aside_corrupt(&tp(0), &path).unwrap();
    assert!(bench.names("/d/a").contains(&"t-0-stray".to_owned()));
    dirs.bring_back_strays(&|_, index| Some(tp(index))).unwrap();
}

#[test]
fn logs_that_were_set_aside_come_back_if_they_are_wanted_and_their_name_is_free() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    for partition in 0..3 {
        append(&create(&dirs, partition), 3);
        dirs.set_aside_stray(&tp(partition)).unwrap();
    }
    append(&create(&dirs, 2), 1);
    close(&dirs, 1);
    drop(dirs);
    let dirs = bench.open();
    let bring_back = |wanted: &dyn Fn(_, _) -> bool| {
        dirs.bring_back_strays(&|id, index| wanted(id, index).then(|| tp(index)))
    };
    bring_back(&|id, _| id != topic_id(9)).unwrap();
    bring_back(&|_, index| index != 0).unwrap();
    dirs.load(&|_, _| LoadDecision::Open(config()));
    let end = |partition| {
        let log = dirs.log(&tp(partition));
        log.map(|log| log.lock().log_end_offset())
    };
    assert_eq!([end(0), end(1), end(2)], [None, Some(3), Some(1)]);
}

#[test]
fn a_stray_comes_back_in_place_of_another_topic_with_its_name_and_without_its_offsets() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let name = TopicPartition::new("x".repeat(249), 0);
    for (id, count) in [(1, 2), (1, 3), (2, 7)] {
        append(
            &dirs
                .create_log(&name, topic_id(id), config(), None)
                .unwrap(),
            count,
        );
        if id == 1 {
            dirs.set_aside_stray(&name).unwrap();
        }
    }
    dirs.log(&name)
        .unwrap()
        .lock()
        .increment_log_start(5)
        .unwrap();
    close(&dirs, 1);
    drop(dirs);
    let dirs = bench.open();
    let wanted = |id, _| (id == topic_id(1)).then(|| name.clone());
    dirs.bring_back_strays(&wanted).unwrap();
    dirs.load(&|_, _| LoadDecision::Open(config()));
    let log = dirs.log(&name).unwrap();
    let log = log.lock();
    let found = (log.topic_id(), log.log_start_offset(), log.log_end_offset());
    assert_eq!(found, (Some(topic_id(1)), 0, 3));
}

#[test]
fn deleted_records_stay_deleted_when_a_stray_comes_back() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 3);
    log.lock().increment_log_start(2).unwrap();
    close(&dirs, 1);
    drop((log, dirs));
    bench.open().load(&|_, _| LoadDecision::Stray);
    let dirs = bench.open();
    dirs.bring_back_strays(&|_, index| Some(tp(index))).unwrap();
    dirs.load(&|_, _| LoadDecision::Open(config()));
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_start_offset(), 2);
}

#[test]
fn a_stray_that_a_power_cut_has_torn_is_recovered_when_it_comes_back() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 2);
    dirs.set_aside_stray(&tp(0)).unwrap();
    close(&dirs, 1);
    drop(dirs);
    let path = Path::new("/d/a/t-0-stray/00000000000000000000.log");
    let mut bytes = bench.disk.contents(path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    bench.disk.overwrite(path, &bytes);
    let dirs = bench.open();
    dirs.bring_back_strays(&|_, index| Some(tp(index))).unwrap();
    dirs.load(&|_, _| LoadDecision::Open(config()));
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 1);
}

#[test]
fn a_power_cut_does_not_hand_a_former_high_watermark_to_a_new_log() {
    let bench = Bench::new();
    let dirs = one(&bench);
    append(&create(&dirs, 0), 7);
    close(&dirs, 1);
    drop(dirs);
    bench
        .disk
        .open(Path::new("/d/a/replication-offset-checkpoint"))
        .unwrap()
        .sync()
        .unwrap();
    let dirs = one(&bench);
    dirs.delete_log(&tp(0)).unwrap();
    let log = create(&dirs, 0);
    append(&log, 7);
    log.lock().flush().unwrap();
    drop((log, dirs));
    bench.disk.crash(None);
    let checkpoint = bench.text("/d/a/replication-offset-checkpoint");
    assert_eq!(checkpoint, "0\n0\n");
}

#[test]
fn a_log_that_was_set_aside_just_before_a_crash_has_not_lost_its_folder() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 3);
    close(&dirs, 1);
    drop(dirs);
    bench.open().load(&|_, _| LoadDecision::Stray);
    bench.disk.crash(None);
    assert!(!create(&bench.open_and_load(), 0).lock().wants_repair());
}

#[test]
fn an_emptied_log_that_has_lost_its_topic_id_gets_it_again() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    log.lock().increment_log_start(3).unwrap();
    close(&dirs, 1);
    drop((log, dirs));
    bench
        .disk
        .remove(Path::new("/d/a/t-0/partition.metadata"))
        .unwrap();
    assert_eq!(create(&one(&bench), 0).lock().topic_id(), Some(topic_id(9)));
}

#[test]
fn a_log_that_was_deleted_just_before_a_crash_has_not_lost_its_folder() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 3);
    close(&dirs, 1);
    drop(dirs);
    bench.open_and_load().delete_log(&tp(0)).unwrap();
    bench.disk.kill();
    assert!(!create(&bench.open_and_load(), 0).lock().wants_repair());
}

#[test]
fn the_records_of_a_displaced_log_are_noted_for_later_starts() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 3);
    append(&create(&dirs, 1), 4);
    let epoch = dirs.log(&tp(0)).unwrap().lock().latest_epoch();
    close(&dirs, 1);
    drop(dirs);
    let dirs = bench.open();
    let report = dirs.load(&|name, _| LoadDecision::Displaced {
        config: config(),
        may_be_copied: name.partition == 0,
    });
    assert_eq!((report.strays.len(), report.displaced.len()), (2, 2));
    close(&dirs, 2);
    drop(dirs);
    let notes = bench.open().discarded().unwrap().into_iter();
    let mut notes: Vec<_> = notes
        .map(|n| (n.partition, n.offsets, n.last_epoch.0))
        .collect();
    notes.sort_by_key(|note| note.0);
    assert_eq!(notes, [(0, 0..3, epoch.0), (1, 0..4, -1)]);
}

#[test]
fn a_topic_with_the_longest_name_can_be_deleted_and_recreated() {
    let bench = Bench::new();
    let name = TopicPartition::new("x".repeat(249), 0);
    let create = |dirs: &LogDirs, id| {
        let log = dirs.create_log(&name, topic_id(id), config(), None);
        let log = log.unwrap();
        assert_eq!(log.lock().log_end_offset(), 0, "it begins anew");
        append(&log, 1);
    };
    create(&one(&bench), 1);
    // It was deleted while the node was down.
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    let report = dirs.load(&|_, _| LoadDecision::Stray);
    assert!(report.failed.is_empty(), "{report:?}");
    create(&dirs, 2);
    dirs.set_aside_stray(&name).unwrap();
    create(&dirs, 3);
    dirs.delete_log(&name).unwrap();
    create(&dirs, 4);
    let names = bench.names("/d/a");
    let ending_in = |suffix: &str| names.iter().filter(|name| name.ends_with(suffix)).count();
    assert_eq!((ending_in("-stray"), ending_in("-delete")), (2, 1));
}

#[test]
fn a_log_of_another_topic_with_the_same_name_is_not_taken_over() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 1);
    dirs.create_log(&tp(0), topic_id(9), config(), None)
        .unwrap();
    dirs.create_log(&tp(0), topic_id(8), config(), None)
        .unwrap_err();
    drop(dirs);
    let dirs = bench.open();
    let error = dirs
        .create_log(&tp(0), topic_id(8), config(), None)
        .unwrap_err();
    assert!(matches!(error, Error::Refused { .. }), "{error}");
}

#[test]
fn housekeeping_flushes_applies_retention_and_persists_the_start_before_files_go() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 30);
    let report = dirs.housekeep(NOW_MS + 1, &|_| Some(30));
    assert_eq!((report.flushed_logs, report.deleted_segments), (1, 0));
    assert_eq!(log.lock().recovery_point(), 30);
    assert_eq!(dirs.housekeep(NOW_MS + 2, &|_| Some(30)).flushed_logs, 0);
    let now_ms = NOW_MS + 300_000;
    let report = dirs.housekeep(now_ms, &no_high_watermark);
    assert_eq!(report.deleted_segments, 0);
    let report = dirs.housekeep(now_ms + 300_000, &|_| Some(30));
    assert!(report.deleted_segments > 2);
    let start = log.lock().log_start_offset();
    assert!(start > 0);
    assert_eq!(
        bench.text("/d/a/log-start-offset-checkpoint"),
        format!("0\n1\nt 0 {start}\n")
    );
    assert_eq!(
        bench.text("/d/a/recovery-point-offset-checkpoint"),
        "0\n1\nt 0 30\n"
    );
    assert_eq!(
        bench.text("/d/a/replication-offset-checkpoint"),
        "0\n1\nt 0 30\n"
    );
    let has_deleted = |bench: &Bench| {
        bench
            .names("/d/a/t-0")
            .iter()
            .any(|n| n.starts_with('0') && n.ends_with(".deleted"))
    };
    assert!(has_deleted(&bench));
    dirs.housekeep(now_ms + 360_000, &|_| Some(30));
    assert!(!has_deleted(&bench));
}

#[test]
fn idle_logs_are_not_written_to() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 3);
    for minutes in 1..3 {
        dirs.housekeep(NOW_MS + minutes * 60_000, &|_| Some(3));
    }
    let calls = bench.disk.calls();
    for minutes in 3..8 {
        dirs.housekeep(NOW_MS + minutes * 60_000, &|_| Some(3));
    }
    // Each directory opens its manifest once a minute, to see that it is still there.
    assert_eq!(bench.disk.calls(), calls + 2 * 5);
}

#[test]
fn deleted_records_stay_deleted_once_the_log_starts_are_written() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 9);
    log.lock().increment_log_start(7).unwrap();
    dirs.checkpoint_log_starts(&[tp(0)]).unwrap();
    drop((dirs, log));
    bench.disk.kill();
    let dirs = bench.open_and_load();
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_start_offset(), 7);
}

/// The log start offset after a log was truncated, filled and had its first records deleted, and the node was
/// restarted.
fn log_start_after(cut: impl Fn(&SharedLog)) -> Offset {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let log = create(&dirs, 0);
    append(&log, 9);
    log.lock().increment_log_start(4).unwrap();
    dirs.checkpoint_log_starts(&[tp(0)]).unwrap();
    cut(&log);
    append(&log, 4);
    let end = log.lock().log_end_offset();
    log.lock().increment_log_start(end - 1).unwrap();
    dirs.checkpoint_log_starts(&[tp(0)]).unwrap();
    drop((dirs, log));
    bench.disk.kill();
    let dirs = bench.open_and_load();
    let log = dirs.log(&tp(0)).unwrap();
    let log = log.lock();
    assert_eq!(log.log_end_offset(), end);
    end - log.log_start_offset()
}

#[test]
fn deleted_records_stay_deleted_after_a_truncation() {
    let cuts: [fn(&SharedLog); 3] = [
        |log| log.lock().truncate_to(6).unwrap(),
        |log| log.lock().truncate_to(2).unwrap(),
        |log| log.lock().truncate_fully_and_start_at(1).unwrap(),
    ];
    for cut in cuts {
        assert_eq!(log_start_after(cut), 1);
    }
}

#[test]
fn a_log_restarted_at_a_lower_offset_keeps_that_offset_after_a_kill() {
    for is_checkpointed in [false, true] {
        let bench = Bench::new();
        let dirs = bench.open_and_load();
        let log = create(&dirs, 0);
        append(&log, 9);
        log.lock().increment_log_start(8).unwrap();
        dirs.checkpoint_log_starts(&[tp(0)]).unwrap();
        log.lock().truncate_fully_and_start_at(3).unwrap();
        if is_checkpointed {
            dirs.checkpoint_log_starts(&[tp(0)]).unwrap();
        }
        append(&log, 9);
        log.lock().flush().unwrap();
        log.lock().truncate_to(10).unwrap();
        drop((dirs, log));
        bench.disk.kill();
        let dirs = bench.open_and_load();
        assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_start_offset(), 3);
    }
}

#[test]
fn log_starts_do_not_count_as_durable_on_a_failed_disk() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    for partition in 0..2 {
        append(&create(&dirs, partition), 3);
    }
    dirs.log(&tp(0))
        .unwrap()
        .lock()
        .increment_log_start(2)
        .unwrap();
    bench
        .disk
        .plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
    dirs.housekeep(NOW_MS, &no_high_watermark);
    assert!(dirs.status()[0].offline.is_some());
    let error = dirs.checkpoint_log_starts(&[tp(1), tp(0)]).unwrap_err();
    assert!(error.is_offline(), "{error}");
    dirs.checkpoint_log_starts(&[tp(1)]).unwrap();
}

/// During housekeeping, at request number `at` for a high watermark, deletes the log of the request before it, and creates it again in
/// the same directory, with one record. Returns the partition of that log.
fn housekeep_while_a_topic_is_recreated(dirs: &LogDirs, now_ms: i64, at: usize) -> TopicPartition {
    let asked = std::cell::RefCell::new(Vec::new());
    dirs.housekeep(now_ms, &|tp| {
        asked.borrow_mut().push(tp.clone());
        if let [.., first, _] = &asked.borrow()[..]
            && asked.borrow().len() == at
        {
            let directory = dirs.directory_of(first);
            dirs.delete_log(first).unwrap();
            let again = dirs.create_log(first, topic_id(8), config(), directory);
            append(&again.unwrap(), 1);
        }
        let is_new = asked.borrow().len() > at && asked.borrow()[at - 2] == *tp;
        Some(if is_new { 0 } else { 30 })
    });
    asked.into_inner().swap_remove(at - 2)
}

/// Two logs of 30 records each, flushed, in one directory.
fn two_in_one_directory(bench: &Bench) -> LogDirs {
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    append(&create(&dirs, 0), 30);
    append(&create(&dirs, 1), 30);
    dirs.housekeep(NOW_MS + 1, &no_high_watermark);
    dirs
}

#[test]
fn a_topic_recreated_during_retention_keeps_its_records() {
    let bench = Bench::new();
    let dirs = two_in_one_directory(&bench);
    let recreated = housekeep_while_a_topic_is_recreated(&dirs, NOW_MS + 300_000, 4);
    drop(dirs);
    bench.disk.kill();
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    dirs.load(&|_, _| LoadDecision::Open(config()));
    let log = dirs.log(&recreated).unwrap();
    let log = log.lock();
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (0, 1));
}

#[test]
fn a_topic_recreated_before_a_checkpoint_inherits_no_offsets() {
    // Both logs are asked twice for the manifest, and then for the checkpoint.
    for at in [2, 4, 6] {
        let bench = Bench::new();
        let dirs = two_in_one_directory(&bench);
        let recreated = housekeep_while_a_topic_is_recreated(&dirs, NOW_MS + 60_001, at);
        for name in ["recovery-point", "log-start", "replication"] {
            let text = bench.text(&format!("/d/a/{name}-offset-checkpoint"));
            let line = format!("t {} 30", recreated.partition);
            assert!(!text.contains(&line), "{name}: {text}");
        }
        assert_eq!(dirs.recorded_high_watermark(&recreated), 0);
    }
}

#[test]
fn checkpoints_contain_no_deleted_logs() {
    let bench = Bench::new();
    let dirs = two_in_one_directory(&bench);
    dirs.housekeep(NOW_MS + 300_000, &|_| Some(30));
    dirs.delete_log(&tp(0)).unwrap();
    dirs.set_aside_stray(&tp(1)).unwrap();
    dirs.housekeep(NOW_MS + 600_000, &|_| Some(30));
    for name in ["recovery-point", "log-start", "replication"] {
        let text = bench.text(&format!("/d/a/{name}-offset-checkpoint"));
        assert_eq!(text, "0\n0\n", "{name}");
    }
}

#[test]
fn the_high_watermark_is_that_of_the_directory_the_log_is_in() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    create(&dirs, 0);
    append(&create(&dirs, 1), 9);
    close(&dirs, 1);
    drop(dirs);
    let path = Path::new("/d/a/replication-offset-checkpoint");
    bench.disk.overwrite(path, b"0\n2\nt 0 5\nt 1 7\n");
    let dirs = bench.open_and_load();
    assert_eq!(create(&dirs, 1).lock().recorded_high_watermark(), 5);
}

#[test]
fn a_file_that_cannot_be_removed_is_retried_and_does_not_block_others() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    append(&create(&dirs, 0), 30);
    dirs.housekeep(NOW_MS + 300_000, &|_| Some(30));
    let deleted = || {
        let names = bench.names("/d/a/t-0").into_iter();
        names
            .filter(|name| name.starts_with('0') && name.ends_with(".deleted"))
            .count()
    };
    // This flush removes the previous list of segments, which would otherwise meet the fault.
    dirs.housekeep(NOW_MS + 330_000, &|_| Some(30));
    assert!(deleted() > 2);
    let refused = DiskFault::Error(ErrorKind::PermissionDenied);
    bench.disk.plan(Some(DiskOperation::Names), 0, 1, refused);
    dirs.housekeep(NOW_MS + 360_000, &|_| Some(30));
    assert_eq!(deleted(), 1);
    dirs.housekeep(NOW_MS + 360_001, &|_| Some(30));
    assert_eq!(deleted(), 0);
}

#[test]
fn a_log_whose_folder_is_gone_keeps_its_end_and_reports_its_records_as_missing() {
    for end in [9, 10] {
        let bench = Bench::new();
        let dirs = one(&bench);
        let log = create(&dirs, 0);
        append(&log, 9);
        create(&dirs, 1);
        dirs.housekeep(NOW_MS + 60_000, &no_high_watermark);
        append(&log, end - 9);
        bench.disk.remove_dir(Path::new("/d/a/t-0")).unwrap();
        for _ in 0..2 {
            dirs.housekeep(NOW_MS + 120_000, &no_high_watermark);
        }
        let check = |dirs: &LogDirs| {
            assert!(
                !create(dirs, 1).lock().wants_repair(),
                "it never had a folder"
            );
            let log = create(dirs, 0);
            let log = log.lock();
            assert_eq!(
                (log.missing_ranges().pop(), log.log_end_offset()),
                (Some(0..end), end)
            );
            assert!(!log.is_offline());
        };
        check(&dirs);
        drop((log, dirs));
        bench.disk.kill();
        check(&one(&bench));
    }
}
