//! Operations that must cost little more for a log with many segments.

use super::*;

/// A closed log with `segment_count` segments.
fn closed(segment_count: usize, timestamp: impl Fn(i64) -> i64) -> (Bench, Offset) {
    let bench = Bench::new();
    let mut log = bench.create();
    while log.segment_count() < segment_count {
        let end = log.log_end_offset();
        let epoch = LeaderEpoch(i32::from(end > 30));
        log.append_as_leader(&[batch_at(2, timestamp(end))], epoch)
            .unwrap();
    }
    log.close().unwrap();
    (bench, log.log_end_offset())
}

/// A batch so large that no read includes the next one's header.
fn large_batch() -> ValidatedBatch {
    let mut builder = BatchBuilder::new(Compression::None);
    let value = vec![7; 40_000];
    builder.append(NOW_MS, None, Some(&value), &[]).unwrap();
    ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap()
}

#[test]
fn lost_epochs_are_found_by_the_first_batch_of_each_segment() {
    let extra_calls = |segment_count: usize| {
        let mut bench = Bench::new();
        bench.config.segment_bytes = 500_000;
        let mut log = bench.create();
        while log.segment_count() < segment_count {
            let epoch = LeaderEpoch(i32::from(log.log_end_offset() >= 30));
            log.append_as_leader(&[large_batch()], epoch).unwrap();
        }
        log.close().unwrap();
        let end = log.log_end_offset();
        let open = || {
            let calls = bench.disk.calls();
            let log = bench.open(end, LastShutdown::Clean);
            let known = (log.epoch_at(29), log.epoch_at(30), log.latest_epoch());
            assert_eq!(known, (LeaderEpoch(0), LeaderEpoch(1), LeaderEpoch(1)));
            bench.disk.calls() - calls
        };
        let usual = open();
        bench.disk.remove(&bench.path(EPOCHS_FILE)).unwrap();
        open() - usual
    };
    let (few, many) = (extra_calls(5), extra_calls(15));
    // For each segment: opened, and one header read.
    assert!(many - few <= 2 * 10, "{few}, {many}");
}

#[test]
fn the_largest_timestamp_is_found_in_one_segment() {
    /// Timestamps by offset, and the offset of the largest one in a log that ends there.
    type Kind = (fn(Offset) -> i64, fn(Offset) -> Offset);
    let kinds: [Kind; 4] = [
        (|offset| NOW_MS + offset * 10, |end| end - 1),
        (|offset| NOW_MS - offset * 10, |_| 1),
        (|_| NOW_MS, |_| 1),
        (|offset| NOW_MS + 500 * i64::from(offset == 40), |_| 41),
    ];
    for (timestamp, expected) in kinds {
        let calls = |segment_count| {
            let (bench, end) = closed(segment_count, timestamp);
            let log = bench.open(end, LastShutdown::Clean);
            let calls = bench.disk.calls();
            let found = log.max_timestamp_offset(end).unwrap().unwrap();
            assert_eq!(found.offset, expected(end));
            bench.disk.calls() - calls
        };
        let (few, many) = (calls(10), calls(100));
        // For each segment: opened, and the last entry of the time index read.
        assert!(many - few <= 2 * 90 + 10, "{few}, {many}");
    }
}
