//! Damages closed segments. Only those of the workload `records` qualify, because it reads all replicas and so starts their repair.

use std::ops::Range;
use std::path::Path;

use protocol::records::split_batches;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use storage::disk::{Disk as _, FaultDisk};
use tracing::info;

use super::choose;
use super::faults::FaultKind;
use crate::disk::SimulatedDisk;
use crate::workloads::records::{PARTITION_COUNT, TOPIC};

/// The leader epoch of a batch is outside its checksum. Only the scrubber verifies it, an hour after startup.
const LEADER_EPOCH_BYTES: Range<usize> = 12..16;

/// Damages one closed segment of each replica.
pub(super) fn damage_closed_segments(disk: &SimulatedDisk, kind: FaultKind) {
    for index in 0..PARTITION_COUNT {
        let mut segments = disk.segment_paths(TOPIC, index);
        segments.pop();
        if let Some(path) = segments.choose(&mut rand::rng()) {
            try_damage(&disk.files, path, kind);
        }
    }
}

fn try_damage(files: &FaultDisk, path: &Path, kind: FaultKind) -> Option<()> {
    let mut contents = files.contents(path)?;
    let batches = split_batches(contents.clone().into())
        .map_while(Result::ok)
        .scan(0, |end, batch| {
            let start = std::mem::replace(end, *end + batch.bytes.len());
            Some((start, batch.bytes.len()))
        });
    let (start, size_bytes) = batches.choose(&mut rand::rng())?;
    // The offset and the length come first. They are outside the checksum too, and so deserve more than their share.
    let candidates = 0..choose(&[LEADER_EPOCH_BYTES.start, size_bytes]);
    let position = start
        + candidates
            .filter(|index| !LEADER_EPOCH_BYTES.contains(index))
            .choose(&mut rand::rng())?;
    info!(start, position, "{kind} in {}", path.display());
    match kind {
        FaultKind::FlippedBit => *contents.get_mut(position)? ^= 1 << rand::random_range(0..8),
        FaultKind::TruncatedSegment => contents.truncate(choose(&[0, start, position])),
        _ => return files.remove(path).ok(),
    }
    files.overwrite(path, &contents);
    // Damage on the disk shows only after the page cache has dropped the intact bytes.
    files.set_cold(true);
    Some(())
}
