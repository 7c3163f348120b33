//! The effect of a power cut on a disk in memory.

use std::sync::Arc;

use parking_lot::Mutex;

use super::contents::{FaultDirEntries, FaultFileContents, FaultInode, write_into};

pub(super) fn crash_dir(dir: &Arc<Mutex<FaultDirEntries>>, random: &mut Option<SplitMix64>) {
    let mut dir = dir.lock();
    if random.as_mut().is_none_or(SplitMix64::flip) {
        dir.current = dir.durable.clone();
    } else {
        dir.durable = dir.current.clone();
    }
    for node in dir.current.values() {
        match node {
            FaultInode::Dir(dir) => crash_dir(dir, random),
            FaultInode::File(file) => crash_file(&mut file.lock(), random),
        }
    }
}

/// Makes everything below the directory durable.
pub(super) fn sync_below(dir: &Arc<Mutex<FaultDirEntries>>) {
    for_each_file(dir, &FaultFileContents::sync);
    sync_names_below(dir);
}

fn sync_names_below(dir: &Arc<Mutex<FaultDirEntries>>) {
    let mut dir = dir.lock();
    dir.durable = dir.current.clone();
    for node in dir.current.values() {
        if let FaultInode::Dir(dir) = node {
            sync_names_below(dir);
        }
    }
}

pub(super) fn for_each_file(
    dir: &Arc<Mutex<FaultDirEntries>>,
    action: &dyn Fn(&mut FaultFileContents),
) {
    for node in dir.lock().current.values() {
        match node {
            FaultInode::Dir(dir) => for_each_file(dir, action),
            FaultInode::File(file) => action(&mut file.lock()),
        }
    }
}

fn crash_file(file: &mut FaultFileContents, random: &mut Option<SplitMix64>) {
    let mut survived = file.durable.clone();
    if let Some(random) = random {
        // A truncation that was not synced may be lost too. Each write is kept or lost by itself.
        let is_shorter = file.current.len() < survived.len();
        if is_shorter && random.flip() {
            survived.truncate(file.current.len());
        }
        for (position, bytes) in std::mem::take(&mut file.unsynced) {
            if random.flip() {
                write_into(&mut survived, position, &bytes);
            }
        }
    }
    file.unsynced.clear();
    file.lost.clear();
    file.current = survived.clone();
    file.durable = survived;
}

/// `SplitMix64`, a small random number generator.
#[derive(Debug)]
pub(super) struct SplitMix64(pub(super) u64);

impl SplitMix64 {
    fn flip(&mut self) -> bool {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)) & 1 == 1
    }
}
