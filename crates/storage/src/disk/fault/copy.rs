//! A deep copy of the files and folders of a disk in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::contents::{FaultDirEntries, FaultFileContents, FaultInode};

/// Copies a directory with all below it.
pub(super) fn copy_dir(dir: &Arc<Mutex<FaultDirEntries>>) -> Arc<Mutex<FaultDirEntries>> {
    Copied::default().dir(dir)
}

/// What was copied already, by its original. A file that was renamed and not synced has two names, one in memory and
/// one on the disk, and stays one file.
#[derive(Default)]
struct Copied {
    files: BTreeMap<*const Mutex<FaultFileContents>, Arc<Mutex<FaultFileContents>>>,
    dirs: BTreeMap<*const Mutex<FaultDirEntries>, Arc<Mutex<FaultDirEntries>>>,
}

impl Copied {
    fn dir(&mut self, dir: &Arc<Mutex<FaultDirEntries>>) -> Arc<Mutex<FaultDirEntries>> {
        if let Some(copy) = self.dirs.get(&Arc::as_ptr(dir)) {
            return Arc::clone(copy);
        }
        let original = dir.lock();
        let copy = Arc::new(Mutex::new(FaultDirEntries {
            current: self.names(&original.current),
            durable: self.names(&original.durable),
        }));
        self.dirs.insert(Arc::as_ptr(dir), Arc::clone(&copy));
        copy
    }

    fn names(&mut self, names: &BTreeMap<String, FaultInode>) -> BTreeMap<String, FaultInode> {
        let copies = names.iter().map(|(name, node)| {
            let copy = match node {
                FaultInode::File(file) => FaultInode::File(self.file(file)),
                FaultInode::Dir(dir) => FaultInode::Dir(self.dir(dir)),
            };
            (name.clone(), copy)
        });
        copies.collect()
    }

    fn file(&mut self, file: &Arc<Mutex<FaultFileContents>>) -> Arc<Mutex<FaultFileContents>> {
        let copy = || Arc::new(Mutex::new(file.lock().clone()));
        Arc::clone(self.files.entry(Arc::as_ptr(file)).or_insert_with(copy))
    }
}
