//! The files and folders of the disk in memory: each as the process sees it, and as it was synced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;

#[derive(Debug, Clone, Default)]
pub(super) struct FaultFileContents {
    pub(super) current: Vec<u8>,
    pub(super) durable: Vec<u8>,
    /// Writes since the last sync.
    pub(super) unsynced: Vec<(usize, Vec<u8>)>,
    /// Positions of bytes that are in memory but not on the disk, although they count as written.
    pub(super) lost: BTreeSet<usize>,
    /// End of the reserved blocks. Neither a kill nor a power cut frees them.
    pub(super) reserved_end: usize,
    pub(super) modified_ms: i64,
    /// Whether the size was set since the last sync.
    pub(super) is_resized: bool,
}

#[derive(Debug, Clone)]
pub(super) enum FaultInode {
    File(Arc<Mutex<FaultFileContents>>),
    Dir(Arc<Mutex<FaultDirEntries>>),
}

#[derive(Debug, Default)]
pub(super) struct FaultDirEntries {
    pub(super) current: BTreeMap<String, FaultInode>,
    pub(super) durable: BTreeMap<String, FaultInode>,
}

impl FaultFileContents {
    pub(super) fn sync(&mut self) {
        // A journal is synced after each small write, and copying all of it would be slow.
        if !std::mem::take(&mut self.is_resized)
            && self.lost.is_empty()
            && self.current.len() == self.durable.len()
        {
            for (position, bytes) in self.unsynced.drain(..) {
                write_into(&mut self.durable, position, &bytes);
            }
            return;
        }
        let mut durable = self.current.clone();
        self.put_back_lost(&mut durable);
        self.durable = durable;
        self.unsynced.clear();
    }

    /// Loses all writes since the last sync. They count as written, so no later sync repeats them.
    pub(super) fn fail_to_sync(&mut self, keeps_lost: bool) {
        let size = self.current.len();
        for (position, bytes) in std::mem::take(&mut self.unsynced) {
            self.lost
                .extend(position..(position + bytes.len()).min(size));
        }
        if !keeps_lost {
            let mut current = std::mem::take(&mut self.current);
            self.put_back_lost(&mut current);
            self.current = current;
            self.lost.clear();
        }
    }

    /// Replaces the lost bytes by those on the disk.
    fn put_back_lost(&self, contents: &mut [u8]) {
        for &position in &self.lost {
            contents[position] = self.durable.get(position).copied().unwrap_or(0);
        }
    }

    /// The file's size on the disk.
    pub(super) fn blocks_end(&self) -> usize {
        self.current.len().max(self.reserved_end)
    }
}

pub(super) fn write_into(contents: &mut Vec<u8>, position: usize, bytes: &[u8]) {
    let end = position + bytes.len();
    if contents.len() < end {
        contents.resize(end, 0);
    }
    contents[position..end].copy_from_slice(bytes);
}
