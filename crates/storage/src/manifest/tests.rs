//! Tests of the manifest file.

use types::{LeaderEpoch, ManualClock, Offset, TopicId, Uuid};

use super::*;
use crate::disk::FaultDisk;
use crate::disk::fault::{DiskFault, DiskOperation};

const PATH: &str = "/manifest";

fn new_disk() -> FaultDisk {
    FaultDisk::new(Arc::new(ManualClock::at(0)))
}

fn open(disk: &FaultDisk) -> (Manifest, ManifestCondition) {
    Manifest::open(&(Arc::new(disk.clone()) as _), PATH.into()).unwrap()
}

fn contents(manifest: &Manifest) -> ManifestContents {
    manifest.read(Clone::clone)
}

fn sync(manifest: &Manifest) -> io::Result<()> {
    manifest.sync_up_to(manifest.count())
}

fn name(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

fn file(disk: &FaultDisk) -> Vec<u8> {
    disk.contents(Path::new(PATH)).unwrap()
}

/// A log with a segment for each of these offsets.
fn log(bases: std::ops::Range<Offset>) -> LogManifest {
    LogManifest {
        topic_id: Some(TopicId(Uuid::from_bytes([7; 16]))),
        epochs: vec![(LeaderEpoch(3), bases.start)],
        lost: std::iter::once(bases.start..2).collect(),
        accepted: std::iter::once(bases.start..1).collect(),
        aborts: Some(KnownAborts {
            end_offset: bases.end,
            ..KnownAborts::default()
        }),
        state: LogStateEntry {
            log_start_offset: bases.start,
            ..LogStateEntry::default()
        },
        segments: bases.map(SegmentEntry::empty).collect(),
    }
}

/// Writes entries of each kind. Returns the size and the contents of the file after each.
fn write_history(disk: &FaultDisk) -> Vec<(usize, ManifestContents)> {
    let note = DiscardedRecords {
        topic_id: TopicId::ZERO,
        partition: 1,
        offsets: 3..9,
        last_epoch: LeaderEpoch::NONE,
        stray: "stray".to_owned(),
    };
    let steps: [&dyn Fn(&Manifest); 9] = [
        &|manifest| manifest.record(&name(0), &log(0..2)),
        &|manifest| manifest.record(&name(1), &log(0..1)),
        &|manifest| manifest.record(&name(0), &log(1..4)),
        &|manifest| manifest.record_summary(&name(0), Bytes::from_static(b"summary")),
        &|manifest| manifest.record_note(&note),
        &|manifest| manifest.record_directory(|directory| directory.scrub_offset = 5),
        &|manifest| manifest.remove_notes(|_| true),
        &|manifest| manifest.record_removal(&name(1)),
        &|manifest| manifest.raise_count(100),
    ];
    let (manifest, condition) = open(disk);
    assert_eq!(condition, ManifestCondition::Absent);
    let run = |step: &dyn Fn(&Manifest)| {
        step(&manifest);
        sync(&manifest).unwrap();
        (file(disk).len(), contents(&manifest))
    };
    steps.map(run).into()
}

#[test]
fn entries_survive_a_power_failure_and_a_rewrite() {
    let disk = new_disk();
    let (_, expected) = write_history(&disk).pop().unwrap();
    assert_eq!(expected.logs, [(name(0), log(1..4))].into());
    for _ in 0..2 {
        disk.crash(None);
        let (manifest, condition) = open(&disk);
        assert_eq!(
            (&contents(&manifest), condition),
            (&expected, ManifestCondition::Intact)
        );
        manifest.distrust_file();
        sync(&manifest).unwrap();
    }
}

#[test]
fn a_shortened_or_corrupt_file_gives_the_entries_before_the_damage() {
    let disk = new_disk();
    let history = write_history(&disk);
    let whole = file(&disk);
    for position in 0..whole.len() {
        let last = history.iter().rfind(|(size, _)| *size <= position);
        let check = |bytes: &[u8], expected| {
            disk.overwrite(Path::new(PATH), bytes);
            let (manifest, condition) = open(&disk);
            assert_eq!(condition, expected, "byte {position}");
            match last {
                Some((_, prefix)) => assert_eq!(&contents(&manifest), prefix),
                None => assert_eq!(manifest.count(), 0),
            }
            manifest.record(&name(9), &log(0..1));
            sync(&manifest).unwrap();
            let (again, condition) = open(&disk);
            assert_eq!(
                (contents(&again), condition),
                (contents(&manifest), ManifestCondition::Intact)
            );
        };
        let shortened = match last {
            None => ManifestCondition::Damaged,
            Some((size, _)) if *size == position => ManifestCondition::Intact,
            Some(_) => ManifestCondition::Torn,
        };
        check(&whole[..position], shortened);
        for bit in 0..8 {
            let mut bytes = whole.clone();
            bytes[position] ^= 1 << bit;
            check(&bytes, ManifestCondition::Damaged);
        }
    }
}

#[test]
fn a_frame_is_valid_only_at_its_own_place() {
    let disk = new_disk();
    let history = write_history(&disk);
    let mut bytes = file(&disk);
    bytes.extend_from_within(history[0].0..history[1].0);
    disk.overwrite(Path::new(PATH), &bytes);
    let (manifest, condition) = open(&disk);
    assert_eq!(
        (manifest.log(&name(1)), condition),
        (None, ManifestCondition::Damaged)
    );
}

#[test]
fn a_crash_at_any_call_of_a_rewrite_leaves_the_old_or_the_new_contents() {
    for call in 0.. {
        let mut is_done = false;
        for seed in 0..16 {
            let disk = new_disk();
            let (_, old) = write_history(&disk).pop().unwrap();
            let (manifest, _) = open(&disk);
            manifest.record(&name(0), &log(2..9));
            manifest.distrust_file();
            disk.plan(None, call, u64::MAX, DiskFault::Killed);
            is_done = sync(&manifest).is_ok();
            disk.heal();
            disk.crash(Some(seed));
            let found = contents(&open(&disk).0);
            assert!(
                found == contents(&manifest) || (found == old && !is_done),
                "call {call}"
            );
        }
        if is_done {
            break;
        }
    }
}

#[test]
fn an_entry_that_is_added_during_a_rewrite_is_kept() {
    let disk = new_disk();
    let manifest = Arc::new(open(&disk).0);
    manifest.record(&name(0), &log(0..1));
    let shared = Arc::clone(&manifest);
    disk.meanwhile(DiskOperation::Sync, move || {
        shared.record(&name(1), &log(0..1));
    });
    sync(&manifest).unwrap();
    assert_eq!(manifest.synced_count(), 1);
    sync(&manifest).unwrap();
    disk.crash(None);
    assert_eq!(open(&disk).0.log(&name(1)), Some(log(0..1)));
}

#[test]
fn entries_wait_in_memory_while_the_disk_is_full() {
    for is_rewrite in [false, true] {
        let disk = new_disk();
        let (_, old) = write_history(&disk).pop().unwrap();
        let (manifest, _) = open(&disk);
        if is_rewrite {
            manifest.distrust_file();
        }
        manifest.record(&name(0), &log(2..9));
        disk.plan(Some(DiskOperation::Write), 0, 1, DiskFault::Short(20));
        disk.plan(
            Some(DiskOperation::Write),
            0,
            u64::MAX,
            DiskFault::Error(ErrorKind::StorageFull),
        );
        sync(&manifest).unwrap_err();
        disk.heal();
        assert_eq!(contents(&open(&disk).0), old);
        sync(&manifest).unwrap();
        disk.crash(None);
        assert_eq!(contents(&open(&disk).0), contents(&manifest));
    }
}

#[test]
fn the_size_follows_the_segments_and_not_the_flushes() {
    let largest_size = |segment_count, flush_count| {
        let disk = new_disk();
        let (manifest, _) = open(&disk);
        let mut log = log(0..segment_count);
        let sizes = (0..flush_count).map(|flush| {
            log.segments.last_mut().unwrap().size_bytes = flush;
            manifest.record(&name(0), &log);
            manifest.write().unwrap();
            manifest.maybe_compact().unwrap();
            manifest.state.lock().chain.unwrap().size_bytes
        });
        sizes.max().unwrap()
    };
    for (segment_count, flush_count) in [(20, 1000), (20, 10_000), (200, 2000)] {
        let size_bytes = largest_size(segment_count, flush_count);
        assert!(
            size_bytes < SPARE_BYTES + 1000 + 40 * segment_count.unsigned_abs(),
            "{size_bytes}"
        );
    }
}

#[test]
fn a_file_that_was_removed_or_shortened_in_use_is_written_again() {
    for is_removed in [false, true] {
        let disk = new_disk();
        let (_, expected) = write_history(&disk).pop().unwrap();
        let (manifest, _) = open(&disk);
        disk.overwrite(Path::new(PATH), b"");
        if is_removed {
            disk.remove(Path::new(PATH)).unwrap();
        }
        manifest.check_file().unwrap();
        assert_eq!(contents(&open(&disk).0), expected);
    }
}
