//! Repairs that close the offsets whose loss was accepted.

use super::*;

#[test]
fn an_accepted_loss_costs_only_the_damaged_batches() {
    for compact in [false, true] {
        // The base offset, the length, the leader epoch, the checksum and a record.
        for byte in [7, 11, 15, 18, 65] {
            for (damaged, expected) in [
                (&[0][..], "b1@1 c1@2 d1@3 e1@4 f1@5 g1@6"),
                (&[5], "a1@0 b1@1 c1@2 d1@3 e1@4 g1@6"),
                (&[1, 4], "a1@0 c1@2 d1@3 f1@5 g1@6"),
            ] {
                let mut bench = replica(compact, "a1 b1 c1 d1 e1 f1 | g1");
                bench.damage(0, |bytes| {
                    let size = bytes.len() / 6;
                    damaged
                        .iter()
                        .for_each(|index| bytes[index * size + byte] ^= 0x10);
                });
                bench.repair_alone();
                assert_eq!(bench.gaps(), "[0..6]");
                bench.log.lock().accept_loss(LeaderEpoch(1));
                bench.repair_alone();
                bench.reopen(LastShutdown::Killed);
                assert_eq!(bench.committed(), expected, "byte {byte}, {compact}");
                assert_eq!(bench.log.lock().log_end_offset(), 7);
            }
        }
    }
}

#[test]
fn an_accepted_loss_keeps_the_batch_between_two_corrupt_ones() {
    let bench = replica(false, "a1 b1 c1 d1 e1 | f1");
    bench.damage(0, |bytes| {
        let size = bytes.len() / 5;
        for index in [1, 3] {
            bytes[index * size + 65] ^= 1;
        }
    });
    bench.log.lock().accept_loss(LeaderEpoch(1));
    bench.repair_alone();
    assert_eq!(
        [bench.gaps(), bench.committed()],
        ["[]", "a1@0 c1@2 e1@4 f1@5"]
    );
}

#[test]
fn an_accepted_loss_ends_a_segment_that_cannot_be_read() {
    use crate::disk::fault::DiskOperation;
    for (failed_count, expected) in [(2, "a1@0 b1@1 c1@2"), (3, "c1@2")] {
        let bench = replica(false, "a1 b1 | c1");
        // The scrubber fails, then the read of the whole file, and then that of its only block.
        bench.disk.plan(
            Some(DiskOperation::Read),
            0,
            failed_count,
            DiskFault::Errno(5),
        );
        crate::scrub_step(&bench.log, 0);
        assert_eq!(bench.gaps(), "[0..2]");
        bench.log.lock().accept_loss(LeaderEpoch(1));
        bench.repair_alone();
        assert_eq!([bench.gaps(), bench.committed()], ["[]", expected]);
    }
}

#[test]
fn an_accepted_loss_of_the_last_segment_reuses_no_offset() {
    for is_removed in [false, true] {
        let mut bench = replica(false, "a1 | b1 c1");
        bench.log.lock().close().unwrap();
        let path = &bench.paths(".log")[1];
        bench.disk.overwrite(path, b"short");
        if is_removed {
            bench.disk.remove(path).unwrap();
        }
        let log = open_with_gaps(
            &bench.disk,
            &bench.clock,
            &bench.config,
            0,
            LastShutdown::Killed,
        );
        *bench.log.lock() = log.unwrap();
        bench.log.lock().accept_loss(LeaderEpoch(1));
        bench.repair_alone();
        bench.produce("d1");
        bench.reopen(LastShutdown::Killed);
        assert_eq!(bench.committed(), "a1@0 d1@3");
    }
}

#[test]
fn an_accepted_loss_takes_what_a_replica_has_and_covers_no_later_damage() {
    let [bench, source] = [(); 2].map(|()| replica(false, "a1 | b1 | c1 | d1"));
    bench.lose_segment(0);
    bench.log.lock().accept_loss(LeaderEpoch(1));
    bench.lose_segment(1);
    bench.log.lock().accept_loss(LeaderEpoch(1));
    source.lose_segment(2);
    bench.repair_from(&source).unwrap();
    assert_eq!(
        [bench.gaps(), short(&bench.rows())],
        ["[2..3]", "a1@0 b1@1 d1@3"]
    );
}
