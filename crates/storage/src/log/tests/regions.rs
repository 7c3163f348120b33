//! Batches that are sent from the page cache, on a real disk.
//!
//! Where the kernel or the file system does not support regions, the tests assert that none is found.

use std::io::{self, IoSlice, Read as _};
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;

use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_oneof, proptest};
use proptest::sample::Index;
use proptest::test_runner::RngSeed;
use rustix::fs::{Advice, Mode, OFlags};
use tempfile::TempDir;

use super::*;
use crate::RegionRead;
use crate::disk::{RealDisk, write_all_at};
use crate::segment::index::OffsetEntry;

const ALL_BYTES: usize = 16 << 20;
/// The record count and value size of each batch in most tests.
const LARGE: [(i32, usize); 8] = [(1, 150_000); 8];
const TMPFS: i64 = 0x0102_1994;

struct RealLogDir {
    dir: TempDir,
    bench: Bench,
    has_regions: bool,
}

impl RealLogDir {
    fn new() -> Self {
        let (dir, mut bench) = (TempDir::new().unwrap(), Bench::new());
        bench.config = LogConfig {
            segment_bytes: 2 << 20,
            ..LogConfig::default()
        };
        let probe = RealDisk.create(&dir.path().join("probe")).unwrap();
        write_all_at(&*probe, &mut [IoSlice::new(b"x")], 0).unwrap();
        let has_regions = probe.is_cached(&(0..1)) && probe.read_cached_at(&mut [0], 0).is_ok();
        Self {
            dir,
            bench,
            has_regions,
        }
    }

    fn open(&self, recovery_point: Offset) -> Log {
        let options = LogOpenOptions {
            dir: self.dir.path().join("t-0"),
            ..self.bench.options(recovery_point, LastShutdown::Clean)
        };
        let deps = LogDeps {
            disk: Arc::new(RealDisk),
            clock: Arc::clone(&self.bench.clock) as _,
        };
        Log::open(options, deps).unwrap().0
    }

    fn reopen(&self, mut log: Log) -> Log {
        log.close().unwrap();
        self.open(log.recovery_point())
    }

    fn filled(&self, batches: &[(i32, usize)]) -> Log {
        let mut log = self.open(0);
        let pattern: Vec<u8> = (0..=250).collect();
        for &(record_count, value_bytes) in batches {
            let values = pattern.repeat(value_bytes / pattern.len() + 1);
            let mut builder = BatchBuilder::new(Compression::None);
            for _ in 0..record_count {
                builder
                    .append(NOW_MS, None, Some(&values[..value_bytes]), &[])
                    .unwrap();
            }
            let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
            log.append_as_leader(&[batch], EPOCH).unwrap();
        }
        log
    }

    /// The region from `offset` on, which must exist exactly if regions are supported.
    #[track_caller]
    fn expect_region(&self, log: &Log, offset: Offset) -> Option<RegionRead> {
        let found = find(log, offset);
        assert_eq!(found.is_some(), self.has_regions);
        found
    }

    fn first_file(&self) -> PathBuf {
        self.dir.path().join("t-0/00000000000000000000.log")
    }

    /// Writes a byte that no value and no valid magic has.
    fn damage(&self, position: u64) {
        let file = RealDisk.create(&self.first_file()).unwrap();
        write_all_at(&*file, &mut [IoSlice::new(&[0xff])], position).unwrap();
    }

    /// Drops the first segment from the page cache. Returns `false` on tmpfs, which cannot do that.
    fn evict(&self) -> bool {
        let file = rustix::fs::open(self.first_file(), OFlags::RDONLY, Mode::empty()).unwrap();
        rustix::fs::fsync(&file).unwrap();
        rustix::fs::fadvise(&file, 0, None, Advice::DontNeed).unwrap();
        rustix::fs::fstatfs(&file).unwrap().f_type != TMPFS
    }
}

fn find(log: &Log, offset: Offset) -> Option<RegionRead> {
    log.reader().try_find_region(offset, ALL_BYTES, Offset::MAX)
}

/// The position of a batch in a log of [`LARGE`] batches.
fn position_of(log: &Log, offset: u64) -> u64 {
    log.size_bytes() / LARGE.len() as u64 * offset
}

fn read_bytes(found: &RegionRead) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; found.region.size_bytes()];
    for (index, chunk) in bytes.chunks_mut(50_001).enumerate() {
        found.region.read_at(chunk, index * 50_001)?;
    }
    Ok(bytes)
}

fn sent_bytes(found: &RegionRead) -> io::Result<Vec<u8>> {
    let (sender, mut receiver) = UnixStream::pair().unwrap();
    sender.set_nonblocking(true).unwrap();
    let (mut bytes, mut offset) = (vec![0; found.region.size_bytes()], 0);
    while offset < bytes.len() {
        let count = found.region.send_to(sender.as_fd(), offset, 70_001)?;
        assert!((1..=70_001).contains(&count), "{count}");
        receiver
            .read_exact(&mut bytes[offset..offset + count])
            .unwrap();
        offset += count;
    }
    Ok(bytes)
}

/// The bytes from `offset` on.
fn loaded_bytes(found: &RegionRead, offset: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while offset + bytes.len() < found.region.size_bytes() {
        bytes.extend(found.region.load(offset + bytes.len())?);
    }
    Ok(bytes)
}

#[track_caller]
fn assert_same(found: &RegionRead, read: &ReadResult) {
    assert_eq!(
        (found.first_offset, found.next_offset),
        (read.first_offset, read.next_offset)
    );
    assert!(read_bytes(found).unwrap() == read.bytes, "read_at");
    assert!(sent_bytes(found).unwrap() == read.bytes, "send_to");
}

#[track_caller]
fn assert_needs_loading(found: &RegionRead) {
    assert_eq!(sent_bytes(found).unwrap_err().kind(), io::ErrorKind::Other);
    assert_eq!(read_bytes(found).unwrap_err().kind(), io::ErrorKind::Other);
}

#[track_caller]
fn assert_fails(found: &RegionRead) {
    assert_needs_loading(found);
    assert!(loaded_bytes(found, 0).is_err(), "load");
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(8),
        ..ProptestConfig::with_cases(24)
    })]

    #[test]
    fn a_region_has_the_batches_that_a_read_returns(
        batches in vec((1..4_i32, prop_oneof![0..3000_usize, 3000..120_000_usize]), 0..40),
        requests in vec((any::<Index>(), 100_000..1_500_000_usize, 0..40_i64), 12),
    ) {
        let dir = RealLogDir::new();
        let log = dir.filled(&[&LARGE[..1], &batches[..]].concat());
        dir.expect_region(&log, 0);
        let reader = log.reader();
        let offsets: Vec<_> = (0..=log.log_end_offset()).collect();
        for (index, max_bytes, record_count) in requests {
            for offset in [*index.get(&offsets), 0] {
                let up_to = offset + record_count;
                let Some(found) = reader.try_find_region(offset, max_bytes, up_to) else {
                    continue;
                };
                assert!(found.region.size_bytes() <= max_bytes && found.next_offset <= up_to);
                // The bytes come first, because a blocking read marks the segment as unverified, which ends the region.
                let (copied, sent) = (read_bytes(&found).unwrap(), sent_bytes(&found).unwrap());
                // Where a read from any other offset ends depends on the cursors, which each read changes.
                let read = if offset == 0 {
                    reader.try_read_cached(offset, max_bytes, up_to, false)
                } else {
                    // The region has moved the cursor, and the index of a full segment is not in memory.
                    reader
                        .try_read_cached(offset, ALL_BYTES, found.next_offset, false)
                        .or_else(|_| reader.read(offset, ALL_BYTES, found.next_offset, false))
                };
                let read = read.unwrap();
                assert_eq!((found.first_offset, found.next_offset), (read.first_offset, read.next_offset));
                assert!(copied == read.bytes && sent == read.bytes);
            }
        }
    }
}

#[test]
fn large_batches_are_a_region_from_every_offset_of_the_log() {
    let dir = RealLogDir::new();
    let log = dir.filled(&LARGE);
    for offset in 0..8 {
        if let Some(found) = dir.expect_region(&log, offset) {
            let read = log
                .reader()
                .try_read_cached(offset, ALL_BYTES, Offset::MAX, false);
            assert_same(&found, &read.unwrap());
        }
    }
    assert!(
        [-1, 8, 9]
            .iter()
            .all(|offset| find(&log, *offset).is_none())
    );
}

#[test]
fn small_batches_and_small_reads_are_not_regions() {
    let dir = RealLogDir::new();
    assert!(find(&dir.filled(&[(1, 1000); 300]), 0).is_none());
    let dir = RealLogDir::new();
    let log = dir.filled(&[(1, 50_000); 8]);
    dir.expect_region(&log, 0);
    for (max_bytes, up_to) in [(120_000, 8), (140_000, 8), (ALL_BYTES, 2)] {
        assert!(log.reader().try_find_region(0, max_bytes, up_to).is_none());
    }
}

#[test]
fn an_empty_batch_is_reported_and_is_in_no_region() {
    let dir = RealLogDir::new();
    let mut log = dir.filled(&LARGE);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(10);
    (builder.append(NOW_MS, None, Some(&vec![0; 150_000]), &[])).unwrap();
    log.append_mirrored(vec![builder.build().unwrap()], EPOCH)
        .unwrap();
    let cases = [(0, 11, true), (0, 8, false), (10, 11, false)];
    for (offset, up_to, has_empty) in cases {
        let region = log.reader().try_find_region(offset, ALL_BYTES, up_to);
        assert_eq!(region.is_some(), dir.has_regions && !has_empty);
    }
    // These come last, because there is no region after a blocking read.
    for (offset, up_to, has_empty) in cases {
        let read = log.reader().read(offset, ALL_BYTES, up_to, true).unwrap();
        assert_eq!(read.may_have_empty_batch, has_empty);
    }
}

#[test]
fn after_a_reopen_batches_are_a_region_only_when_a_read_has_verified_them() {
    let dir = RealLogDir::new();
    let log = dir.reopen(dir.filled(&LARGE));
    assert!(find(&log, 0).is_none());
    log.reader().read(0, ALL_BYTES, 4, true).unwrap();
    assert!(find(&log, 0).is_none(), "only half is verified");
    let read = log.reader().read(0, ALL_BYTES, 8, true).unwrap();
    if let Some(found) = dir.expect_region(&log, 0) {
        assert_same(&found, &read);
    }
}

#[test]
fn a_batch_with_a_wrong_checksum_never_becomes_a_region() {
    let dir = RealLogDir::new();
    let log = dir.reopen(dir.filled(&LARGE));
    dir.damage(position_of(&log, 2) + 1000);
    let read = |offset| log.reader().read(offset, ALL_BYTES, Offset::MAX, true);
    assert_eq!(read(0).unwrap().next_offset, 2);
    assert!(find(&log, 0).is_none() && find(&log, 2).is_none());
    assert!(read(2).is_err());
    assert!(find(&log, 0).is_none());
}

#[test]
fn batches_with_a_damaged_header_are_not_a_region() {
    const MAGIC_POSITION: u64 = 16;
    let dir = RealLogDir::new();
    let log = dir.filled(&LARGE);
    dir.expect_region(&log, 0);
    dir.damage(position_of(&log, 2) + MAGIC_POSITION);
    assert!(find(&log, 0).is_none());
}

#[test]
fn a_wrong_index_entry_yields_no_region() {
    let mut dir = RealLogDir::new();
    // The index has only the entries of this test.
    dir.bench.config.index_interval_bytes = 1 << 30;
    let log = dir.filled(&LARGE);
    let add_entry = |relative_offset: i32, position: u64| {
        let position = i32::try_from(position).unwrap();
        let mut indexes = log.active_segment().indexes.write();
        indexes.offsets.push(OffsetEntry {
            relative_offset,
            position,
        });
    };
    add_entry(1, position_of(&log, 1));
    dir.expect_region(&log, 1);
    // A later batch, the middle of a batch, and a position beyond the end.
    for (offset, batch, extra_bytes) in [(2, 3, 0), (4, 4, 7), (5, 9, 0)] {
        add_entry(offset, position_of(&log, batch) + extra_bytes);
        assert!(find(&log, offset.into()).is_none(), "offset {offset}");
    }
}

#[test]
fn a_region_fails_after_a_truncation_even_if_the_file_has_grown_again() {
    let dir = RealLogDir::new();
    let mut log = dir.filled(&LARGE);
    let (found, size_bytes) = (dir.expect_region(&log, 0), log.size_bytes());
    log.truncate_to(7).unwrap();
    while log.size_bytes() < size_bytes {
        append(&mut log, 1000);
    }
    found.iter().for_each(assert_fails);
}

#[test]
fn a_region_outlives_the_deletion_of_its_segment() {
    let dir = RealLogDir::new();
    let mut log = dir.filled(&LARGE);
    let found = dir.expect_region(&log, 0);
    let reader = log.reader();
    let read = reader.try_read_cached(0, ALL_BYTES, Offset::MAX, false);
    log.roll(8).unwrap();
    append(&mut log, 1);
    log.increment_log_start(8).unwrap();
    let retired = log.delete_old_segments(9, NOW_MS).unwrap();
    assert_eq!(retired.len(), 1);
    log.remove_retired(retired, NOW_MS).unwrap();
    for path in log.take_due_removals(i64::MAX) {
        std::fs::remove_file(path).unwrap();
    }
    assert!(reader.try_find_region(0, ALL_BYTES, Offset::MAX).is_none());
    if let Some(found) = found {
        assert_same(&found, &read.unwrap());
    }
}

#[test]
fn a_region_whose_pages_were_evicted_is_loaded_from_where_the_client_has_stopped() {
    let dir = RealLogDir::new();
    let log = dir.filled(&LARGE);
    let found = dir.expect_region(&log, 0);
    let all = log
        .reader()
        .try_read_cached(0, ALL_BYTES, Offset::MAX, true);
    if dir.evict() {
        assert!(find(&log, 0).is_none());
        if let Some(found) = found {
            assert_needs_loading(&found);
            assert!(loaded_bytes(&found, 400_001).unwrap() == all.unwrap().bytes[400_001..]);
        }
    } else {
        dir.expect_region(&log, 0);
    }
}

/// Promise R10.
#[test]
fn a_region_does_not_serve_damage_that_another_read_has_loaded_from_the_disk() {
    let dir = RealLogDir::new();
    let log = dir.filled(&LARGE);
    let found = dir.expect_region(&log, 0);
    dir.damage(position_of(&log, 2) + 1000);
    dir.evict();
    let read = log.reader().read(0, ALL_BYTES, Offset::MAX, true);
    assert_eq!(read.unwrap().next_offset, 2, "the damage is detected");
    found.iter().for_each(assert_fails);
}
