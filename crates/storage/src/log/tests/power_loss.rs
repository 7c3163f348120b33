//! What has to be found again after a power cut.

use super::*;

#[test]
fn records_are_found_by_time_after_a_power_cut() {
    for seed in 0..64 {
        let bench = Bench::new();
        let mut log = bench.create();
        let mut count = 0;
        while log.segment_count() == 1 {
            let batch = batch_at(6, NOW_MS + count * 1000);
            log.append_as_leader(&[batch], EPOCH).unwrap();
            log.flush().unwrap();
            count += 1;
        }
        let end = log.log_end_offset();
        drop(log);
        bench.disk.crash(Some(seed));
        let log = bench.open(end, LastShutdown::PowerLoss);
        assert_eq!(log.missing_ranges(), [], "seed {seed}");
        for i in 0..count {
            let found = log.offset_for_timestamp(NOW_MS + i * 1000, end).unwrap();
            assert_eq!(found.unwrap().offset, i * 6, "seed {seed}");
        }
    }
}

#[test]
fn indexes_that_were_built_anew_survive_a_power_cut() {
    let name = "00000000000000000000.timeindex";
    for is_read in [false, true] {
        let bench = Bench::new();
        let mut log = bench.create();
        for _ in 0..20 {
            append(&mut log, 2);
        }
        log.close().unwrap();
        let expected = bench.disk.contents(&bench.path(name)).unwrap();
        let mut log = if is_read {
            let log = bench.open(40, LastShutdown::Clean);
            log.segments[0].rebuild_indexes(150).unwrap();
            log
        } else {
            bench.disk.remove(&bench.path(name)).unwrap();
            bench.open(40, LastShutdown::Clean)
        };
        log.flush().unwrap();
        drop(log);
        // The file's name may reach the disk without its contents.
        bench.disk.sync_dir(Path::new(DIR)).unwrap();
        bench.disk.crash(None);
        assert_eq!(bench.disk.contents(&bench.path(name)).unwrap(), expected);
    }
}

/// The bytes of one record, as a leader has them at that offset.
pub(super) fn copied(offset: Offset) -> Bytes {
    let batch = batch(1);
    let mut bytes = batch.bytes().to_vec();
    bytes[..8].copy_from_slice(&offset.to_be_bytes());
    bytes[12..16].copy_from_slice(&0i32.to_be_bytes());
    bytes.into()
}

#[test]
fn a_copied_log_with_gaps_from_compaction_survives_a_crash() {
    let far = 2_000_000_000;
    for bases in [
        [0, far, far + 200_000_000],
        [0, far, 3 * far],
        [0, 5, 3 * far],
    ] {
        for (is_compacted, shutdown) in [
            (true, LastShutdown::PowerLoss),
            (true, LastShutdown::Killed),
            (false, LastShutdown::Killed),
        ] {
            let mut bench = Bench::new();
            bench.config.compact = true;
            let mut log = bench.create();
            for base in bases {
                log.append_as_follower(copied(base)).unwrap();
            }
            log.flush().unwrap();
            let expected = offsets(&log);
            assert_eq!(expected.len(), 3);
            drop(log);
            bench.disk.crash(None);
            bench.config.compact = is_compacted;
            let log = bench.open(0, shutdown);
            assert_eq!(offsets(&log), expected, "{bases:?} {shutdown:?}");
            assert_eq!(log.missing_ranges(), [], "{bases:?} {shutdown:?}");
        }
    }
}

#[test]
fn the_first_records_have_their_epoch_if_they_survive_a_power_cut() {
    for seed in 0..128 {
        let bench = Bench::new();
        append(&mut bench.create(), 1);
        bench.disk.crash(Some(seed));
        let log = bench.open(0, LastShutdown::PowerLoss);
        assert!(
            log.log_end_offset() == 0 || log.epoch_at(0) == EPOCH,
            "seed {seed}"
        );
    }
}
