//! A log that is opened from its summary is the log that its files hold, whatever has happened in between.

use types::{Clock as _, ProducerEpoch, ProducerId};

use super::*;
use crate::dirs::summaries::{LOGS_MIN, QUIET_MS};

/// Logs below this number have segments, index entries, epochs and producers; the others one record.
const VARIED_COUNT: i32 = 24;

fn indexed() -> LogConfig {
    LogConfig {
        index_interval_bytes: 100,
        retention_bytes: None,
        ..config()
    }
}

fn load(bench: &Bench) -> (LogDirs, LoadReport) {
    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    let report = dirs.load(&|_, _| LoadDecision::Open(indexed()));
    (dirs, report)
}

/// The batch that the only producer writes at this offset.
fn batch_at(offset: Offset) -> ValidatedBatch {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(ProducerId(5), ProducerEpoch(0), offset.try_into().unwrap());
    let timestamp = NOW_MS + offset * 7 % 11;
    builder
        .append(timestamp, None, Some(b"value"), &[])
        .unwrap();
    ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap()
}

fn write(log: &SharedLog, count: i32) {
    let mut log = log.lock();
    for _ in 0..count {
        let end = log.log_end_offset();
        let epoch = LeaderEpoch((end / 4).try_into().unwrap()).max(log.latest_epoch());
        log.append_as_leader(&[batch_at(end)], epoch).unwrap();
    }
}

fn round(bench: &Bench, dirs: &LogDirs, ms: i64) {
    bench
        .clock
        .advance(std::time::Duration::from_millis(ms.unsigned_abs()));
    // The second round writes the summaries that the first has made.
    for _ in 0..2 {
        dirs.housekeep(bench.clock.wall_ms(), &no_high_watermark);
    }
}

fn written(bench: &Bench) -> LogDirs {
    let (dirs, _) = load(bench);
    for i in 0..i32::try_from(LOGS_MIN).unwrap() + VARIED_COUNT {
        let log = dirs.create_log(&tp(i), topic_id(9), indexed(), None);
        write(&log.unwrap(), if i < VARIED_COUNT { i + 1 } else { 1 });
    }
    round(bench, &dirs, 1000);
    dirs
}

fn at_rest(bench: &Bench) -> LogDirs {
    let dirs = written(bench);
    round(bench, &dirs, 60_000);
    assert_eq!(summary_count(&dirs), dirs.logs().len());
    dirs
}

fn summary_count(dirs: &LogDirs) -> usize {
    dirs.dirs[0]
        .state()
        .manifest()
        .read(|contents| contents.summaries.len())
}

/// All that a caller can learn of a log.
fn describe(log: &SharedLog) -> String {
    let mut log = log.lock();
    let (start, end) = (log.log_start_offset(), log.log_end_offset());
    let reader = log.reader();
    let read = |offset| reader.read(offset, 1, end, true).map(|it| it.bytes).ok();
    let records: Vec<_> = (start..end)
        .map(|it| (read(it), log.epoch_at(it)))
        .collect();
    let times = (0..12).map(|ms| reader.offset_for_timestamp(NOW_MS + ms, end).ok());
    let times: Vec<_> = times.collect();
    let epoch = log.latest_epoch();
    let retry = log.append_as_leader(&[batch_at((end - 3).max(0))], epoch);
    let retry = retry.map(|it| it.duplicate).ok();
    let known = (log.topic_id(), log.producers(), log.missing_ranges());
    format!("{start} {end} {epoch:?} {records:?} {times:?} {retry:?} {known:?}")
}

/// Starts with the summaries and, on a copy of the disk, without. The logs must be alike, also after more records, a
/// truncation and another start.
fn compare_starts(bench: &Bench) {
    let plain = bench.fork();
    let dirs = plain.try_open(options(&["/d/a"])).unwrap();
    let state = dirs.dirs[0].state().clone();
    for name in state
        .manifest()
        .read(|contents| contents.summaries.clone())
        .keys()
    {
        state.manifest().record_summary(name, Bytes::new());
    }
    state.sync_manifest().unwrap();
    drop(dirs);
    for _start in 0..2 {
        let seen = [bench, &plain].map(|bench| {
            let (dirs, _) = load(bench);
            let logs = (0..VARIED_COUNT).map(|i| dirs.log(&tp(i)));
            let go_on = |log: SharedLog| {
                let before = describe(&log);
                if !log.lock().integrity().allows(crate::ReplicaDuty::Lead) {
                    return (before, String::new(), String::new());
                }
                write(&log, 3);
                let grown = describe(&log);
                let end = log.lock().log_end_offset();
                log.lock().truncate_to(end - 4).unwrap();
                write(&log, 2);
                (before, grown, describe(&log))
            };
            logs.map(|log| log.map(go_on)).collect::<Vec<_>>()
        });
        for (i, (with, without)) in seen[0].iter().zip(&seen[1]).enumerate() {
            assert_eq!(with, without, "log {i}");
        }
    }
}

/// How many logs a start opens while no file of a log can be read.
fn count_opened_unread(bench: &Bench) -> usize {
    count_opened_unread_on(&bench.fork())
}

fn count_opened_unread_on(copy: &Bench) -> usize {
    let dirs = copy.try_open(options(&["/d/a"])).unwrap();
    (copy.disk).plan(
        Some(DiskOperation::Read),
        0,
        u64::MAX,
        DiskFault::Error(ErrorKind::Other),
    );
    dirs.load(&|_, _| LoadDecision::Open(indexed()))
        .opened
        .len()
}

#[test]
fn logs_at_rest_are_opened_without_a_read_after_a_kill() {
    let bench = Bench::new();
    let count = at_rest(&bench).logs().len();
    assert_eq!(count_opened_unread(&bench), count);
    compare_starts(&bench);
}

#[test]
fn a_clean_stop_summarizes_all_logs_and_gives_small_ones_no_more_files() {
    let bench = Bench::new();
    let dirs = written(&bench);
    let (count, files) = (dirs.logs().len(), bench.names("/d/a/t-0"));
    close(&dirs, 7);
    drop(dirs);
    bench.clock.advance(std::time::Duration::from_secs(1));
    assert_eq!(bench.names("/d/a/t-0"), files);
    assert_eq!(count_opened_unread(&bench), count);
    compare_starts(&bench);
}

#[test]
fn a_log_that_has_changed_since_its_summary_is_read_from_its_files() {
    let bench = Bench::new();
    let dirs = at_rest(&bench);
    let log = |i| dirs.log(&tp(i)).unwrap();
    write(&log(1), 1);
    // As large as before, with a record of another epoch.
    log(2).lock().truncate_to(2).unwrap();
    (log(2)
        .lock()
        .append_as_leader(&[batch_at(2)], LeaderEpoch(1)))
    .unwrap();
    log(20).lock().increment_log_start(1).unwrap();
    dirs.checkpoint_log_starts(&[tp(20)]).unwrap();
    dirs.delete_log(&tp(3)).unwrap();
    write(
        &dirs
            .create_log(&tp(3), topic_id(8), indexed(), None)
            .unwrap(),
        4,
    );
    let count = dirs.logs().len();
    drop(dirs);
    // By an operator.
    bench
        .disk
        .remove(Path::new("/d/a/t-22/00000000000000000005.log"))
        .unwrap();
    bench
        .disk
        .overwrite(Path::new("/d/a/t-4/00000000000000000000.log"), b"damaged");
    assert_eq!(count_opened_unread(&bench), count - 6);
    compare_starts(&bench);
}

#[test]
fn a_segment_that_was_removed_before_the_summary_is_missed_at_the_start() {
    let bench = Bench::new();
    let dirs = written(&bench);
    for suffix in ["log", "index", "timeindex"] {
        let path = format!("/d/a/t-22/00000000000000000005.{suffix}");
        bench.disk.remove(Path::new(&path)).unwrap();
    }
    round(&bench, &dirs, 60_000);
    drop(dirs);
    let log = load(&bench).0.log(&tp(22)).unwrap();
    assert_eq!(log.lock().missing_ranges().first(), Some(&(5..10)));
}

#[test]
fn an_epoch_without_records_does_not_outlive_a_start_from_a_summary() {
    let bench = Bench::new();
    let dirs = written(&bench);
    let log = dirs.log(&tp(1)).unwrap();
    log.lock().assign_epoch_start(LeaderEpoch(9), 2).unwrap();
    round(&bench, &dirs, 60_000);
    drop((dirs, log));
    let log = load(&bench).0.log(&tp(1)).unwrap();
    write(&log, 1);
    assert_eq!(
        bench.text("/d/a/t-1/leader-epoch-checkpoint"),
        "0\n1\n0 0\n"
    );
}

#[test]
fn no_summary_counts_after_a_power_failure() {
    let bench = Bench::new();
    drop(at_rest(&bench));
    bench.disk.crash(None);
    assert_eq!(count_opened_unread_on(&bench), 0);
}

#[test]
fn a_log_with_a_young_file_waits_for_its_summary_and_few_logs_get_none() {
    let bench = Bench::new();
    let dirs = written(&bench);
    let count = dirs.logs().len();
    round(&bench, &dirs, 60_000 - QUIET_MS);
    let young = dirs.log(&tp(1)).unwrap();
    young.lock().assign_epoch_start(LeaderEpoch(9), 2).unwrap();
    round(&bench, &dirs, QUIET_MS - 1);
    assert_eq!(count_opened_unread(&bench), count - 1);
    round(&bench, &dirs, 60_000);
    assert_eq!(summary_count(&dirs), count - 1);
}

#[test]
fn logs_that_were_closed_as_by_kafka_get_summaries_too() {
    let bench = Bench::new();
    let logs = written(&bench).logs();
    logs.iter().for_each(|(_, log)| log.lock().close().unwrap());
    bench.disk.overwrite(
        Path::new("/d/a/.kafka_cleanshutdown"),
        br#"{"version":0,"brokerEpoch":7}"#,
    );
    let dirs = load(&bench).0;
    round(&bench, &dirs, 60_000);
    drop(dirs);
    assert_eq!(count_opened_unread(&bench), logs.len());
    compare_starts(&bench);
}

#[test]
fn a_log_with_a_transaction_gets_its_snapshot_and_no_summary() {
    let bench = Bench::new();
    let dirs = written(&bench);
    let mut builder = BatchBuilder::new(Compression::None);
    builder
        .set_producer(ProducerId(6), ProducerEpoch(0), 0)
        .set_transactional(true);
    builder.set_base_offset(1).set_leader_epoch(LeaderEpoch(0));
    builder.append(NOW_MS, None, None, &[]).unwrap();
    let log = dirs.log(&tp(0)).unwrap();
    log.lock()
        .append_as_follower(builder.build().unwrap().bytes)
        .unwrap();
    let count = dirs.logs().len();
    close(&dirs, 7);
    drop((dirs, log));
    assert!(
        bench
            .names("/d/a/t-0")
            .contains(&"00000000000000000002.snapshot".to_owned())
    );
    assert_eq!(count_opened_unread(&bench), count - 1);
    let producers = load(&bench).0.log(&tp(0)).unwrap().lock().producers();
    assert!(
        producers
            .iter()
            .any(|it| it.transaction_start_offset == Some(1))
    );
}

#[test]
fn summaries_that_found_no_room_are_written_when_there_is() {
    let bench = Bench::new();
    let dirs = written(&bench);
    let full = DiskFault::Error(ErrorKind::StorageFull);
    bench
        .disk
        .plan(Some(DiskOperation::Write), 0, u64::MAX, full);
    round(&bench, &dirs, 60_000);
    assert_eq!(count_opened_unread(&bench), 0);
    bench.disk.heal();
    round(&bench, &dirs, 60_000);
    assert_eq!(count_opened_unread(&bench), dirs.logs().len());
}
