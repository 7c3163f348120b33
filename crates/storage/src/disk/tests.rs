//! Tests for both disks, and for what only the faulty one does.

use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use types::ManualClock;

use super::fault::{DiskFault, DiskOperation};
use super::{Disk, FaultDisk, RealDisk, write_all_at};

mod page_cache;

fn fault_disk() -> (FaultDisk, PathBuf) {
    let disk = FaultDisk::new(Arc::new(ManualClock::at(5)));
    let dir = PathBuf::from("/data");
    disk.create_dir(&dir).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    (disk, dir)
}

fn on_both(test: impl Fn(&dyn Disk, &Path)) {
    let dir = tempfile::tempdir().unwrap();
    test(&RealDisk, dir.path());
    let (disk, dir) = fault_disk();
    test(&disk, &dir);
}

fn put(disk: &dyn Disk, path: &Path, bytes: &[u8]) {
    let file = disk.create(path).unwrap();
    write_all_at(&*file, &mut [IoSlice::new(bytes)], 0).unwrap();
}

#[test]
fn writes_are_read_back_at_their_position() {
    on_both(|disk, dir| {
        let file = disk.create(&dir.join("a")).unwrap();
        let parts = &mut [IoSlice::new(b"hel"), IoSlice::new(b""), IoSlice::new(b"lo")];
        write_all_at(&*file, parts, 2).unwrap();
        let mut buffer = [9; 10];
        assert_eq!(file.read_at(&mut buffer, 0).unwrap(), 7);
        assert_eq!(&buffer, b"\0\0hello\x09\x09\x09");
        assert_eq!(file.read_cached_at(&mut buffer[..3], 4).unwrap(), 3);
        assert_eq!(&buffer[..3], b"llo");
        assert_eq!(file.read_at(&mut buffer, 99).unwrap(), 0);
        file.set_len(3).unwrap();
        assert_eq!(file.len().unwrap(), 3);
        file.sync().unwrap();
        assert_eq!(disk.read(&dir.join("a"), 3).unwrap(), b"\0\0h");
        let error = disk.read(&dir.join("a"), 2).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::FileTooLarge);
    });
}

#[test]
fn reserving_blocks_does_not_change_size_or_contents() {
    on_both(|disk, dir| {
        let file = disk.create(&dir.join("a")).unwrap();
        write_all_at(&*file, &mut [IoSlice::new(b"hello")], 0).unwrap();
        match file.reserve(5, 1 << 20) {
            Err(error) if error.kind() == ErrorKind::Unsupported => {}
            result => result.unwrap(),
        }
        assert_eq!(file.len().unwrap(), 5);
        write_all_at(&*file, &mut [IoSlice::new(b"!")], 5).unwrap();
        file.set_len(6).unwrap();
        assert_eq!(disk.read(&dir.join("a"), 10).unwrap(), b"hello!");
    });
}

#[test]
fn reserved_blocks_take_space_and_writes_into_them_take_none() {
    let (disk, dir) = fault_disk();
    let path = dir.join("f");
    let file = disk.create(&path).unwrap();
    disk.set_capacity(Some(10));
    file.reserve(0, 6).unwrap();
    assert_eq!(disk.reserved_bytes(&path), 6);
    let error = file.reserve(6, 5).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::StorageFull);
    assert_eq!(disk.reserved_bytes(&path), 10);
    assert_eq!(
        file.write_at(&[IoSlice::new(b"hello worlds")], 0).unwrap(),
        10
    );
    assert_eq!(disk.reserved_bytes(&path), 0);
}

#[test]
fn names_are_created_replaced_renamed_listed_and_removed() {
    on_both(|disk, dir| {
        let sub = dir.join("x/y");
        disk.create_dir(&sub).unwrap();
        disk.create_dir(&sub).unwrap();
        disk.replace(&sub.join("b"), b"one", true).unwrap();
        disk.replace(&sub.join("b"), b"two", false).unwrap();
        disk.rename(&sub.join("b"), &sub.join("a")).unwrap();
        put(disk, &sub.join("c"), b"");
        let names: Vec<_> = disk
            .list(&sub)
            .unwrap()
            .into_iter()
            .map(|e| (e.name, e.size_bytes))
            .collect();
        assert_eq!(names, [("a".to_owned(), 3), ("c".to_owned(), 0)]);
        assert_eq!(disk.read(&sub.join("a"), 10).unwrap(), b"two");
        disk.remove(&sub.join("a")).unwrap();
        disk.remove(&sub.join("a")).unwrap();
        assert_eq!(
            disk.open(&sub.join("a")).unwrap_err().kind(),
            ErrorKind::NotFound
        );
        disk.remove_dir(&dir.join("x")).unwrap();
        disk.remove_dir(&dir.join("x")).unwrap();
        assert!(!disk.exists(&sub).unwrap());
        assert!(disk.space(dir).unwrap().total_bytes > 0);
    });
}

#[test]
fn a_name_may_be_too_long() {
    on_both(|disk, dir| {
        let (longest, too_long) = (dir.join("x".repeat(255)), dir.join("x".repeat(256)));
        disk.create_dir(&longest).unwrap();
        assert!(disk.exists(&longest).unwrap());
        for error in [
            disk.rename(&longest, &too_long).unwrap_err(),
            disk.create_dir(&too_long).unwrap_err(),
            disk.exists(&too_long).unwrap_err(),
        ] {
            assert_eq!(error.kind(), ErrorKind::InvalidFilename);
        }
        assert!(disk.exists(&longest).unwrap());
    });
}

#[test]
fn a_lock_is_held_once_and_free_after_drop() {
    on_both(|disk, dir| {
        let lock = disk.lock(&dir.join(".lock")).unwrap();
        let error = disk.lock(&dir.join(".lock")).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::WouldBlock);
        drop(lock);
        disk.lock(&dir.join(".lock")).unwrap();
    });
}

#[test]
fn a_crash_loses_unsynced_writes() {
    let (disk, dir) = fault_disk();
    put(&disk, &dir.join("synced"), b"kept");
    disk.open(&dir.join("synced")).unwrap().sync().unwrap();
    disk.sync_dir(&dir).unwrap();
    put(&disk, &dir.join("synced"), b"lost!");
    put(&disk, &dir.join("new"), b"gone");
    disk.crash(None);
    assert_eq!(disk.contents(&dir.join("synced")).unwrap(), b"kept");
    assert_eq!(disk.contents(&dir.join("new")), None);
}

#[test]
fn a_seeded_crash_keeps_some_writes_and_not_others() {
    let outcomes: std::collections::BTreeSet<Vec<u8>> = (0..64)
        .map(|seed| {
            let (disk, dir) = fault_disk();
            put(&disk, &dir.join("f"), b"aa");
            disk.open(&dir.join("f")).unwrap().sync().unwrap();
            disk.sync_dir(&dir).unwrap();
            let file = disk.open(&dir.join("f")).unwrap();
            write_all_at(&*file, &mut [IoSlice::new(b"bb")], 2).unwrap();
            write_all_at(&*file, &mut [IoSlice::new(b"cc")], 4).unwrap();
            disk.crash(Some(seed));
            disk.contents(&dir.join("f")).unwrap()
        })
        .collect();
    let legal: std::collections::BTreeSet<Vec<u8>> = [&b"aa"[..], b"aabb", b"aa\0\0cc", b"aabbcc"]
        .map(<[u8]>::to_vec)
        .into();
    assert_eq!(outcomes, legal);
}

#[test]
fn faults_come_when_planned_and_the_disk_fills_up() {
    let (disk, dir) = fault_disk();
    disk.plan(
        Some(DiskOperation::Sync),
        1,
        1,
        DiskFault::Error(ErrorKind::Other),
    );
    let file = disk.create(&dir.join("f")).unwrap();
    file.sync().unwrap();
    file.sync().unwrap_err();
    file.sync().unwrap();
    disk.plan(Some(DiskOperation::Write), 0, 1, DiskFault::Short(2));
    assert_eq!(file.write_at(&[IoSlice::new(b"hello")], 0).unwrap(), 2);
    disk.set_capacity(Some(4));
    assert_eq!(file.write_at(&[IoSlice::new(b"hello!")], 0).unwrap(), 6);
    let error = file.write_at(&[IoSlice::new(b"x")], 6).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::StorageFull);
}

#[test]
fn writes_lost_by_a_failed_sync_stay_lost_after_later_syncs() {
    for keeps_lost in [false, true] {
        let (disk, dir) = fault_disk();
        disk.set_keeps_lost(keeps_lost);
        let path = dir.join("f");
        put(&disk, &path, b"kept");
        let file = disk.open(&path).unwrap();
        file.sync().unwrap();
        disk.sync_dir(&dir).unwrap();
        write_all_at(&*file, &mut [IoSlice::new(b"lost")], 4).unwrap();
        disk.plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
        file.sync().unwrap_err();
        let in_memory = if keeps_lost {
            b"keptlost"
        } else {
            b"kept\0\0\0\0"
        };
        assert_eq!(disk.contents(&path).unwrap(), in_memory);
        write_all_at(&*file, &mut [IoSlice::new(b"new")], 8).unwrap();
        file.sync().unwrap();
        disk.crash(None);
        assert_eq!(disk.contents(&path).unwrap(), b"kept\0\0\0\0new");
    }
}

#[test]
fn a_copy_holds_what_is_synced_and_what_is_not_and_goes_its_own_way() {
    let (disk, dir) = fault_disk();
    let (before, after) = (dir.join("a"), dir.join("b"));
    put(&disk, &before, b"synced");
    disk.open(&before).unwrap().sync().unwrap();
    disk.sync_dir(&dir).unwrap();
    disk.rename(&before, &after).unwrap();
    put(&disk, &after, b"SYNC");
    let copy = disk.copy();
    disk.remove(&after).unwrap();
    disk.sync_dir(&dir).unwrap();
    put(&copy, &after, b"S");
    copy.open(&after).unwrap().sync().unwrap();
    assert_eq!(copy.read(&after, 9).unwrap(), b"SYNCed");
    copy.crash(None);
    // The file was synced, its new name was not.
    assert_eq!(copy.read(&before, 9).unwrap(), b"SYNCed");
    assert!(!copy.exists(&after).unwrap());
    assert!(disk.list(&dir).unwrap().is_empty());
}

#[test]
fn read_direct_at_reads_unaligned_ranges() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    let bytes: Vec<u8> = (0..251).cycle().take(10_000).collect();
    std::fs::write(&path, &bytes).unwrap();
    let file = RealDisk.open_to_read(&path).unwrap();
    for start in [0, 1, 4095, 4096, 5000, 9999] {
        let mut buffer = vec![0; 5000];
        let read = file.read_direct_at(&mut buffer, start as u64).unwrap();
        assert_eq!(buffer[..read], bytes[start..bytes.len().min(start + 5000)]);
    }
}
