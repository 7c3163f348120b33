//! The last of the disk, which records leave to other files.

use super::*;
use crate::disk::FileSystemSpace;
use crate::disk::fault::{DiskFault, DiskOperation};

const MIB: u64 = 1 << 20;
/// `EOPNOTSUPP` on Linux.
const UNSUPPORTED: i32 = 95;

fn bench(capacity_bytes: u64) -> Bench {
    let mut bench = Bench::new();
    bench.config.segment_bytes = 12 * MIB;
    bench.config.index_interval_bytes = 4096;
    bench.disk.set_capacity(Some(capacity_bytes));
    bench
}

fn batch_of(bytes: usize) -> ValidatedBatch {
    let mut builder = BatchBuilder::new(Compression::None);
    let value = Bytes::from(vec![7; bytes]);
    builder.append(NOW_MS, None, Some(&value), &[]).unwrap();
    ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap()
}

fn space(bench: &Bench) -> FileSystemSpace {
    bench.disk.space(Path::new("/data")).unwrap()
}

/// Appends until that is refused, and returns the error.
fn fill(log: &mut Log, batch: &ValidatedBatch) -> Error {
    loop {
        match log.append_as_leader(std::slice::from_ref(batch), EPOCH) {
            Ok(_) => {}
            Err(AppendError::Storage(error)) => return error,
            Err(error) => panic!("{error}"),
        }
    }
}

#[test]
fn records_find_a_full_disk_while_a_hundredth_of_it_is_free() {
    for (batch_bytes, reserves) in [(1000, true), (256 << 10, true), (256 << 10, false)] {
        let bench = bench(40 * MIB);
        if !reserves {
            let unsupported = DiskFault::Errno(UNSUPPORTED);
            let disk = &bench.disk;
            disk.plan(Some(DiskOperation::Reserve), 0, u64::MAX, unsupported);
        }
        let mut log = bench.create();
        let error = fill(&mut log, &batch_of(batch_bytes));
        assert!(error.is_disk_full() && !error.is_offline(), "{error}");
        let space = space(&bench);
        let (free, kept) = (space.usable_bytes, space.kept_bytes());
        assert_eq!(kept, 40 * MIB / 100);
        // Besides the records, their indexes grow.
        assert!(free + 64 * 1024 > kept, "{batch_bytes}: {free} of {kept}");
        assert!(log.size_bytes() > 30 * MIB);
    }
}

#[test]
fn a_log_without_room_for_records_can_still_be_cut_rolled_and_led() {
    let bench = bench(4 * MIB);
    let mut log = bench.create();
    fill(&mut log, &batch_of(1000));
    let end = log.log_end_offset();
    log.assign_epoch_start(LeaderEpoch(4), end).unwrap();
    log.flush().unwrap();
    assert!(log.maybe_roll(i64::MAX / 2).unwrap());
    log.truncate_to(end - 10).unwrap();
    let log = bench.reopen(log);
    assert_eq!(log.log_end_offset(), end - 10);
}

#[test]
fn free_space_is_not_looked_at_for_every_append() {
    let bench = bench(400 * MIB);
    let mut log = bench.create();
    append(&mut log, 1);
    // Less than is kept: 4 MiB.
    bench.disk.leave_free(3 * MIB);
    let before = log.size_bytes();
    let error = fill(&mut log, &batch_of(1000));
    assert!(error.is_disk_full(), "{error}");
    let appended = log.size_bytes() - before;
    assert!((MIB - 2000..=MIB).contains(&appended), "{appended}");
}

#[test]
fn an_append_without_room_writes_nothing_and_succeeds_once_there_is_some() {
    let mut bench = bench(4 * MIB);
    bench.config.segment_bytes = 20_000;
    let mut log = bench.create();
    fill(&mut log, &batch_of(10_000));
    let free_bytes = space(&bench).usable_bytes;
    // It would begin a segment and an epoch.
    let refused = log.append_as_leader(&[batch_of(15_000)], LeaderEpoch(1));
    assert!(matches!(refused, Err(AppendError::Storage(_))));
    assert_eq!(space(&bench).usable_bytes, free_bytes);
    assert_eq!(log.latest_epoch(), EPOCH);
    bench.disk.leave_free(MIB);
    log.append_as_leader(&[batch_of(15_000)], LeaderEpoch(1))
        .unwrap();
}
