//! Directories after a crash, and starts that are interrupted.

use super::*;

#[test]
fn a_damaged_high_watermark_checkpoint_is_ignored() {
    for damaged in [&b"0\n3\nt 0 5\n"[..], &[0; 300], b"0\n1\nt 0"] {
        let bench = Bench::new();
        let dirs = one(&bench);
        append(&create(&dirs, 0), 3);
        close(&dirs, 1);
        drop(dirs);
        let path = Path::new("/d/a/replication-offset-checkpoint");
        bench.disk.overwrite(path, damaged);
        let dirs = one(&bench);
        assert_eq!(dirs.status()[0].offline, None);
        assert_eq!(dirs.recorded_high_watermark(&tp(0)), 3);
        assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 3);
    }
}

/// Four records, of which only the first is synced, and a power cut that damages the second. At the first start after
/// it, no log can be opened.
fn start_that_opens_no_log(bench: &Bench) -> LogDirs {
    let dirs = one(bench);
    let log = create(&dirs, 0);
    append(&log, 1);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    dirs.housekeep(NOW_MS + 60_000, &no_high_watermark);
    append(&log, 3);
    let path = log.lock().dir().join("00000000000000000000.log");
    let mut bytes = bench.disk.contents(&path).unwrap();
    drop((dirs, log));
    bench.disk.crash(None);
    let in_the_second = bytes.len() / 2 - 1;
    bytes[in_the_second] ^= 1;
    bench.disk.overwrite(&path, &bytes);
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    let no_descriptors = DiskFault::Errno(24);
    bench
        .disk
        .plan(Some(DiskOperation::Open), 0, 1, no_descriptors);
    let report = dirs.load(&|_, _| LoadDecision::Open(config()));
    assert_eq!(report.failed.len(), 1, "{report:?}");
    dirs
}

#[test]
fn a_power_cut_still_counts_at_the_next_start_if_a_log_could_not_be_opened() {
    let bench = Bench::new();
    drop(start_that_opens_no_log(&bench));
    bench.disk.kill();
    let dirs = one(&bench);
    assert_eq!(dirs.restart(), RestartKind::MachineCrash);
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 1);
}

#[test]
fn a_power_cut_no_longer_counts_once_every_log_was_opened() {
    let bench = Bench::new();
    let dirs = start_that_opens_no_log(&bench);
    assert_eq!(create(&dirs, 0).lock().log_end_offset(), 1);
    dirs.housekeep(NOW_MS + 120_000, &no_high_watermark);
    drop(dirs);
    bench.disk.kill();
    assert_eq!(one(&bench).restart(), RestartKind::ProcessCrash);
}

fn produce(dirs: &LogDirs, sequence: i32) -> crate::AppendInfo {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(types::ProducerId(7), types::ProducerEpoch(0), sequence);
    builder.append(NOW_MS, None, Some(b"v"), &[]).unwrap();
    let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
    let log = dirs.log(&tp(0)).unwrap();
    let appended = log.lock().append_as_leader(&[batch], LeaderEpoch(0));
    appended.unwrap()
}

/// A power cut loses a producer's second batch, but not the snapshot that includes it. The next start is killed at each
/// of its calls, and another power cut brings back what it has removed without a sync.
#[test]
fn a_killed_start_does_not_restore_producers_of_lost_records() {
    let log_file = Path::new("/d/a/t-0/00000000000000000000.log");
    let snapshot_file = Path::new("/d/a/t-0/00000000000000000002.snapshot");
    for at in 0.. {
        let bench = Bench::new();
        let dirs = one(&bench);
        create(&dirs, 0);
        produce(&dirs, 0);
        dirs.housekeep(NOW_MS, &no_high_watermark);
        produce(&dirs, 1);
        let log = dirs.log(&tp(0)).unwrap();
        assert!(log.lock().maybe_roll(i64::MAX / 2).unwrap());
        let snapshot = bench.disk.contents(snapshot_file).unwrap();
        drop((dirs, log));
        bench.disk.crash(None);
        bench.disk.overwrite(snapshot_file, &snapshot);
        let calls = bench.disk.calls();
        bench.disk.plan(None, at, u64::MAX, DiskFault::Killed);
        if let Ok(dirs) = bench.try_open(options(&["/d/a"])) {
            dirs.load(&|_, _| LoadDecision::Open(config()));
        }
        let is_over = bench.disk.calls() - calls <= at;
        bench.disk.kill();
        let dirs = one(&bench);
        // Another record gets the lost offset, and reaches the disk before any change of file names does.
        append(&dirs.log(&tp(0)).unwrap(), 1);
        bench.disk.open(log_file).unwrap().sync().unwrap();
        drop(dirs);
        bench.disk.crash(None);
        let dirs = one(&bench);
        assert!(!produce(&dirs, 1).duplicate, "killed at call {at}");
        if is_over {
            return;
        }
    }
}
