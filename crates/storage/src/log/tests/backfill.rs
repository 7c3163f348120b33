//! Logs that are extended at their start.

use parking_lot::Mutex;
use protocol::records::{EndTxnMarker, Outcome};

use super::*;
use crate::disk::fault::DiskFault;
use crate::{AppendOrigin, TxnVerification};

const END: Offset = 21;

/// Each offset is a batch. Producer 7 aborts offset 2 at 3, and 8 at 12. The epoch rises at every fifth offset.
pub(super) fn original() -> Log {
    let mut log = Bench::new().create();
    for offset in 0..END {
        let batch = match offset {
            2 | 8 => {
                let mut builder = builder(1, NOW_MS);
                builder.set_producer(ProducerId(7), ProducerEpoch(0), i32::from(offset == 8));
                builder.set_transactional(true);
                let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
                batch.with_origin(AppendOrigin::Producer(TxnVerification::Unchecked))
            }
            3 | 12 => {
                let marker = EndTxnMarker {
                    outcome: Outcome::Abort,
                    coordinator_epoch: 0,
                };
                let batch = marker.to_batch(ProducerId(7), ProducerEpoch(0), NOW_MS);
                ValidatedBatch {
                    batch: batch.unwrap(),
                    origin: AppendOrigin::Marker { bumps_epoch: false },
                }
            }
            _ => batch(1),
        };
        let epoch = LeaderEpoch(i32::try_from(offset / 5).unwrap());
        log.append_as_leader(&[batch], epoch).unwrap();
    }
    log
}

pub(super) fn batches(log: &Log, offsets: std::ops::Range<Offset>) -> Bytes {
    let read = |offset| log.reader().read(offset, 0, END, true).unwrap().bytes;
    offsets.map(read).collect::<Vec<_>>().concat().into()
}

/// A replica of `original` that starts at offset 10.
fn replica(original: &Log) -> (Bench, Log) {
    let mut bench = Bench::new();
    bench.config.is_tiered = true;
    let mut log = bench.create();
    let producers = original.producer_snapshot_job(10).run().unwrap();
    log.start_at_with_producers(10, &producers).unwrap();
    log.append_as_follower(batches(original, 10..END)).unwrap();
    log.roll_active().unwrap();
    log.flush().unwrap();
    (bench, log)
}

fn backfill(log: &mut Log, original: &Log, from: Offset, to: Offset) -> Result<(), Error> {
    let mut segment = log.begin_backfill(from..END, NOW_MS, 0)?;
    segment.write(&batches(original, from..to))?;
    segment.finish()?;
    assert!(log.prepend(&segment)?);
    log.lower_log_start(0, original.epochs())?;
    log.flush()
}

pub(super) fn aborted(log: Log) -> Vec<Offset> {
    let log = Mutex::new(log);
    let search = || {
        let reader = log.lock().reader();
        let read = reader.read(reader.log_start_offset(), 1 << 20, 10, true)?;
        reader.aborted_in(&read, &log)
    };
    let found = search().or_else(|_scanned| search()).unwrap();
    found.iter().map(|aborted| aborted.first_offset).collect()
}

#[test]
fn a_backfilled_log_has_the_records_epochs_and_aborts_of_the_original() {
    let original = original();
    for is_reopened in [false, true] {
        let (bench, mut log) = replica(&original);
        backfill(&mut log, &original, 9, 15).unwrap();
        backfill(&mut log, &original, 0, 9).unwrap();
        if is_reopened {
            log = bench.reopen(log);
        }
        assert_eq!(batches(&log, 0..END), batches(&original, 0..END));
        assert_eq!(
            (log.epochs(), log.missing_ranges()),
            (original.epochs(), vec![])
        );
        assert_eq!(aborted(log), [2, 8]);
    }
}

#[test]
fn no_crash_during_a_backfill_loses_a_record_or_an_abort() {
    let original = original();
    for step in 0.. {
        let mut is_done = false;
        for crash in [None, Some(None), Some(Some(1)), Some(Some(step))] {
            let (bench, mut log) = replica(&original);
            let mut options = bench.options(log.recovery_point(), LastShutdown::Killed);
            bench.disk.plan(None, step, u64::MAX, DiskFault::Killed);
            is_done = backfill(&mut log, &original, 0, 10).is_ok();
            bench.disk.heal();
            if let Some(seed) = crash {
                bench.disk.crash(seed);
                options.shutdown = LastShutdown::PowerLoss;
            }
            let (log, _) = Log::open(options, log.deps.clone()).unwrap();
            let (start, case) = (log.log_start_offset(), format!("{step}, {crash:?}"));
            assert!(!is_done || start == 0, "{case}");
            assert_eq!(batches(&log, start..END), batches(&original, start..END));
            assert_eq!(log.epoch_at(start), original.epoch_at(start), "{case}");
            assert_eq!(log.missing_ranges(), [], "{case}");
            if start == 0 {
                assert_eq!(aborted(log), [2, 8], "{case}");
            }
        }
        if is_done {
            break;
        }
    }
}

#[test]
fn offsets_without_records_do_not_make_recovery_truncate_the_log() {
    let original = original();
    let (bench, mut log) = replica(&original);
    backfill(&mut log, &original, 4, 6).unwrap();
    backfill(&mut log, &original, 0, 0).unwrap();
    let log = bench.open(0, LastShutdown::PowerLoss);
    assert_eq!(offsets(&log)[..5], [3, 4, 5, 9, 10].map(|at| (at, at)));
    assert_eq!(log.log_end_offset(), END);
}

#[test]
fn batches_and_epochs_that_do_not_fit_the_log_are_refused() {
    let original = original();
    let (_bench, mut log) = replica(&original);
    let mut segment = log.begin_backfill(5..10, NOW_MS, 0).unwrap();
    let mut corrupt = batches(&original, 5..6).to_vec();
    *corrupt.last_mut().unwrap() ^= 1;
    let mut overlapping = builder(3, NOW_MS);
    overlapping.set_base_offset(9);
    let overlapping = overlapping.build().unwrap().bytes;
    for bytes in [corrupt.into(), batches(&original, 4..5), overlapping] {
        assert!(matches!(segment.write(&bytes), Err(Error::Invalid(_))));
    }
    segment.finish().unwrap();
    assert!(log.prepend(&segment).unwrap());
    let diverged = log.lower_log_start(0, &[(LeaderEpoch(3), 0)]);
    assert!(matches!(diverged, Err(Error::Invalid(_))));
    assert_eq!(log.log_start_offset(), 10);
    let too_large = log.begin_backfill(0..5, NOW_MS, u64::MAX / 2 * 2 - (8 << 30));
    assert!(too_large.unwrap_err().is_disk_full());
}

#[test]
fn a_remote_segment_that_ends_before_the_first_local_one_is_refused() {
    let original = original();
    let (_bench, mut log) = replica(&original);
    let refused = log.begin_backfill(0..9, NOW_MS, 0);
    assert!(matches!(refused, Err(Error::Invalid(_))), "{refused:?}");
    // The log starts again at a later offset during the download.
    let mut segment = log.begin_backfill(0..10, NOW_MS, 0).unwrap();
    let producers = original.producer_snapshot_job(15).run().unwrap();
    log.start_at_with_producers(15, &producers).unwrap();
    segment.write(&batches(&original, 0..10)).unwrap();
    segment.finish().unwrap();
    assert!(!log.prepend(&segment).unwrap());
}

#[test]
fn a_lost_first_segment_that_the_bucket_lacks_stays_missing_after_a_backfill() {
    let original = original();
    let (bench, mut log) = replica(&original);
    log.close().unwrap();
    let lost = bench.path(&format!("{:020}.log", 10));
    bench.disk.remove(&lost).unwrap();
    let mut log = bench.open(END, LastShutdown::Clean);
    let missing = log.missing_ranges();
    assert_eq!(missing.first(), Some(&(10..END)));
    let mut segment = log.begin_backfill(0..10, NOW_MS, 0).unwrap();
    segment.write(&batches(&original, 0..10)).unwrap();
    segment.finish().unwrap();
    assert!(log.prepend(&segment).unwrap());
    log.lower_log_start(0, original.epochs()).unwrap();
    assert_eq!(batches(&log, 0..10), batches(&original, 0..10));
    assert_eq!(log.missing_ranges(), missing);
    assert_eq!(bench.reopen(log).missing_ranges(), missing);
}

#[test]
fn a_segment_waits_until_retention_has_removed_the_files_of_its_predecessor() {
    let original = original();
    let (_bench, mut log) = replica(&original);
    log.increment_log_start(END).unwrap();
    let retired = log.delete_old_segments(END, NOW_MS).unwrap();
    let mut segment = log.begin_backfill(10..END, NOW_MS, 0).unwrap();
    segment.write(&batches(&original, 10..END)).unwrap();
    segment.finish().unwrap();
    assert!(!log.prepend(&segment).unwrap());
    log.remove_retired(retired, NOW_MS).unwrap();
    assert!(log.prepend(&segment).unwrap());
    assert_eq!(log.lower_log_start(12, original.epochs()).unwrap(), 10);
    assert_eq!(offsets(&log).first(), Some(&(12, 12)));
}
