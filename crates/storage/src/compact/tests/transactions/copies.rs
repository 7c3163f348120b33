//! A new replica copies the start of a log from one leader and the rest from another, and misses no marker (R15).

use super::*;

/// Nearly fills a segment, so that no segments are merged.
fn padding(key: char) -> String {
    format!("{key}{}", "1".repeat(400))
}

/// A transaction with one record at offset 0, and four more segments. The last one has the record `last`.
fn replica(transaction: &str, last: &str) -> Bench {
    let bench = Bench::new();
    bench.commit(1, transaction);
    bench.produce("b1");
    for items in [&padding('c'), &padding('d'), &padding('e'), last] {
        bench.seal();
        bench.produce(items);
    }
    bench.seal();
    bench
}

impl Bench {
    fn copy_from(&self, leader: &Self, end: Offset) {
        let mut log = self.log.lock();
        let wanted = log.log_end_offset()..end;
        for batch in batches(&leader.log.lock()) {
            if wanted.contains(&batch.header.base_offset) {
                log.append_as_follower(batch.bytes).unwrap();
            }
        }
    }

    /// Compacts up to `end`, after the delete horizon of the round before.
    fn round(&self, end: Offset, common_clean_offset: Offset) {
        self.expire_producers();
        self.advance_ms(5000);
        let options = CleanOptions {
            common_clean_offset,
            ..CleanOptions::default()
        };
        let report = self.clean_up_to(end, &options).unwrap().unwrap();
        assert_eq!(report.clean_offset, end);
    }
}

fn check_copy(first: &Bench, second: &Bench) {
    assert_eq!(first.rows()[0].0, 0, "the first leader has the record");
    assert_eq!(second.markers(), [], "the second leader lacks the marker");
    let copy = Bench::new();
    copy.copy_from(first, 1);
    copy.copy_from(second, Offset::MAX);
    let log = copy.log.lock();
    let end = log.log_end_offset();
    assert_eq!(log.last_stable_offset(end), end, "a transaction is open");
}

#[test]
fn the_second_leader_is_a_copy_of_a_more_compacted_replica() {
    let [first, retired] = [(); 2].map(|()| replica("a1", "a2"));
    first.round(5, 0);
    retired.round(7, 0);
    let second = Bench::new();
    second.copy_from(&retired, Offset::MAX);
    second.seal();
    for (end, common_clean_offset) in [(3, 0), (4, 3), (5, 4)] {
        second.round(end, common_clean_offset);
    }
    check_copy(&first, &second);
}

#[test]
fn the_first_leader_still_has_the_tombstone_of_a_transaction() {
    let [first, second] = [(); 2].map(|()| replica("a-", "f1"));
    first.round(7, 0);
    for (end, common_clean_offset) in [(3, 0), (4, 3), (5, 4), (6, 5)] {
        second.round(end, common_clean_offset);
    }
    check_copy(&first, &second);
}
