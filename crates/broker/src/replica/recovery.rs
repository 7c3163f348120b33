//! The broker's [`RecoveryState`], kept equal to its files.

use metadata::ManifestCounts;
use metadata::MetadataImage;
use metadata::derive::ReplicaLoss;
use metadata::recovery::RecoveryState;
use parking_lot::Mutex;
use storage::{LogDirs, RestartKind};
use types::NodeId;

/// What this broker contributes to log recovery, and what it has learned about it.
#[derive(Debug, Default)]
pub(crate) struct BrokerRecovery {
    /// Held while the files are written.
    state: Mutex<(RecoveryState, StoredCopies)>,
    /// Why partitions stay offline, from the controller's last response.
    pub(crate) blockers: Mutex<Vec<String>>,
    /// The log directories that are older than they were, from the response to the registration.
    pub(crate) outdated_dirs: Mutex<ManifestCounts>,
}

/// How the files compare with the state in memory.
#[derive(Debug, Default)]
struct StoredCopies {
    are_current: bool,
    /// Otherwise they would not reveal the loss of a directory that was added.
    name_all_directories: bool,
}

impl BrokerRecovery {
    /// Reads the files and adds what this start has lost. Must precede [`LogDirs::load`], after which a further start
    /// would not see a power cut any more. Waits for the disk.
    pub(crate) fn on_start(&self, log_dirs: &LogDirs, image: &MetadataImage, local: NodeId) {
        let copies = read_copies(log_dirs);
        let directories = log_dirs.status().into_iter().map(|dir| dir.directory_id);
        let is_lossy = log_dirs.restart() == RestartKind::MachineCrash;
        let mut state = RecoveryState::at_start(&copies, directories.collect(), is_lossy);
        state.on_image(image);
        state.remove_outdated(image, local);
        let is_everywhere = copies.len() == log_dirs.directory_count();
        let stored = StoredCopies {
            are_current: is_everywhere && copies.iter().all(|copy| *copy == state),
            name_all_directories: (copies.iter()).all(|copy| copy.directories == state.directories),
        };
        *self.state.lock() = (state, stored);
        self.update(log_dirs, |_| false);
    }

    pub(crate) fn state(&self) -> RecoveryState {
        self.state.lock().0.clone()
    }

    /// Writes the files if `change` returns `true`, or if the last attempt has failed. Waits for the disk.
    pub(crate) fn update(
        &self,
        log_dirs: &LogDirs,
        change: impl FnOnce(&mut RecoveryState) -> bool,
    ) {
        let (state, stored) = &mut *self.state.lock();
        if change(state) || !stored.are_current {
            let keeps_outdated =
                stored.name_all_directories && state.loss != Some(ReplicaLoss::Everything);
            stored.are_current = log_dirs.write_recovery_state(&state.to_string(), keeps_outdated);
            stored.name_all_directories |= stored.are_current;
        }
    }
}

/// The current copies, or else the outdated ones. Those show only that the broker had lost no more than unflushed writes.
fn read_copies(log_dirs: &LogDirs) -> Vec<RecoveryState> {
    let parse = |text: String| RecoveryState::parse(&text);
    let current = log_dirs.read_recovery_state();
    if !current.is_empty() {
        return current.into_iter().filter_map(parse).collect();
    }
    let outdated = log_dirs.read_outdated_recovery_state().into_iter();
    outdated
        .filter_map(parse)
        .map(|copy| RecoveryState {
            brokers: None,
            loss: Some(ReplicaLoss::Unflushed),
            ..copy
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustix::io::Errno;
    use storage::disk::FaultDisk;
    use storage::disk::fault::{DiskFault, DiskOperation};
    use storage::{LogDeps, LogDirsOptions};
    use types::{DirectoryId, ManualClock, Uuid};

    use super::*;

    fn open(disk: &FaultDisk, count: u8) -> LogDirs {
        disk.kill();
        let options = LogDirsOptions {
            paths: (1..=count)
                .map(|number| format!("/{number}").into())
                .collect(),
            new_directory_ids: vec![DirectoryId(Uuid::from_bytes([count; 16]))],
            cluster_id: "cluster".to_owned(),
            node_id: NodeId(1),
            recovery_threads_per_dir: 1,
            foreign_names: Vec::new(),
        };
        let (disk, clock) = (Arc::new(disk.clone()), Arc::new(ManualClock::at(0)));
        LogDirs::open(options, LogDeps { disk, clock }).unwrap()
    }

    fn start(log_dirs: &LogDirs) -> BrokerRecovery {
        let recovery = BrokerRecovery::default();
        recovery.on_start(log_dirs, &MetadataImage::default(), NodeId(1));
        recovery
    }

    /// A broker with one directory restarts with `count`, and fails to store each of the `losses`. Returns the loss that
    /// the first directory shows afterwards.
    fn loss_after(
        (operation, errno): (DiskOperation, Errno),
        count: u8,
        losses: &[ReplicaLoss],
    ) -> Option<ReplicaLoss> {
        let disk = FaultDisk::new(Arc::new(ManualClock::at(0)));
        start(&open(&disk, 1));
        let log_dirs = open(&disk, count);
        let fault = DiskFault::Errno(errno.raw_os_error());
        disk.plan(Some(operation), 0, u64::MAX, fault);
        let recovery = start(&log_dirs);
        for &loss in losses {
            recovery.update(&log_dirs, |state| state.loss.replace(loss) != Some(loss));
        }
        drop(log_dirs);
        let log_dirs = open(&disk, 1);
        let directories = [log_dirs.status()[0].directory_id].into();
        RecoveryState::at_start(&read_copies(&log_dirs), directories, false).loss
    }

    const FULL: (DiskOperation, Errno) = (DiskOperation::Write, Errno::NOSPC);

    #[test]
    fn a_loss_that_cannot_be_stored_is_neither_hidden_nor_enlarged() {
        let operations = [
            DiskOperation::Write,
            DiskOperation::Sync,
            DiskOperation::SyncDir,
        ];
        let faults = operations.map(|operation| (operation, Errno::IO));
        let losses = [ReplicaLoss::Unflushed, ReplicaLoss::Everything];
        for fault in faults.into_iter().chain([FULL]) {
            for loss in losses {
                assert_eq!(loss_after(fault, 1, &[loss]), Some(loss), "{fault:?}");
            }
        }
        assert_eq!(loss_after(FULL, 1, &losses), Some(ReplicaLoss::Everything));
    }

    #[test]
    fn a_directory_that_could_not_be_stored_is_not_lost_unnoticed() {
        assert_eq!(loss_after(FULL, 2, &[]), Some(ReplicaLoss::Everything));
    }
}
