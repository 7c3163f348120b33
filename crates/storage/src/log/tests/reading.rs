//! Reads that continue in the next segment, and reads that must not wait.

use super::*;

#[test]
fn a_batch_too_large_for_a_read_is_not_skipped_for_a_smaller_one_in_the_next_segment() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 5);
    log.roll(5).unwrap();
    append(&mut log, 1);
    let small = usize::try_from(log.active_segment().size_bytes()).unwrap();
    let read = |offset| {
        let read = log.reader().read(offset, small, Offset::MAX, false);
        let read = read.unwrap();
        (read.bytes.len(), read.first_offset, read.next_offset)
    };
    assert_eq!(read(0), (0, 0, 0));
    assert_eq!(read(5), (small, 5, 6));
}

#[test]
fn a_reader_continues_after_a_segment_whose_files_are_gone() {
    let bench = Bench::new();
    let mut log = bench.create();
    for end in [3, 6, 9] {
        append(&mut log, 3);
        log.roll(end).unwrap();
    }
    log.close().unwrap();
    bench
        .disk
        .remove(&bench.path("00000000000000000003.log"))
        .unwrap();
    let log = bench.open(9, LastShutdown::Clean);
    let read = log.reader().read(3, 1, Offset::MAX, true).unwrap();
    assert_eq!((read.first_offset, read.next_offset), (6, 9));
}

#[test]
fn large_reads_behind_a_miss_of_the_page_cache_are_left_to_threads_that_may_wait() {
    let mut bench = Bench::new();
    bench.config.segment_bytes = 1 << 30;
    let mut log = bench.create();
    while log.size_bytes() < 400_000 {
        append(&mut log, 1000);
    }
    let is_read = |log: &Log, max_bytes| {
        let read = (log.reader()).try_read_cached(0, max_bytes, Offset::MAX, true);
        read.is_ok()
    };
    assert!(is_read(&log, 200_000));
    bench.disk.set_cold(true);
    assert!(!is_read(&log, 200_000));
    bench.disk.set_cold(false);
    let read = [1000, 200_000, 1 << 20].map(|max_bytes| is_read(&log, max_bytes));
    assert_eq!(read, [true, false, true], "small, behind, up to the end");
    let refused = (0..100).take_while(|_| !is_read(&log, 200_000));
    assert_eq!(refused.count(), 15, "one miss does not last");
}
