//! The broker's [`RecoveryState`], kept equal to its files.

use metadata::MetadataImage;
use metadata::recovery::RecoveryState;
use parking_lot::Mutex;
use storage::{LogDirs, RestartKind};
use types::NodeId;

/// What this broker contributes to log recovery, and what it has learned about it.
#[derive(Debug, Default)]
pub(crate) struct BrokerRecovery {
    /// The state, and whether all directories have it. Held while the files are written.
    state: Mutex<(RecoveryState, bool)>,
    /// Why partitions stay offline, from the controller's last response.
    pub(crate) blockers: Mutex<Vec<String>>,
}

impl BrokerRecovery {
    /// Reads the files and adds what this start has lost. Must precede [`LogDirs::load`], after which a further start
    /// would not see a power cut any more. Waits for the disk.
    pub(crate) fn on_start(&self, log_dirs: &LogDirs, image: &MetadataImage, local: NodeId) {
        let copies = log_dirs.read_recovery_state();
        let copies: Vec<_> = (copies.iter())
            .filter_map(|text| RecoveryState::parse(text))
            .collect();
        let directories = log_dirs.status().into_iter().map(|dir| dir.directory_id);
        let is_lossy = log_dirs.restart() == RestartKind::MachineCrash;
        let mut state = RecoveryState::at_start(&copies, directories.collect(), is_lossy);
        state.add_brokers(image);
        state.remove_outdated(image, local);
        let is_stored =
            copies.len() == log_dirs.directory_count() && copies.iter().all(|copy| *copy == state);
        *self.state.lock() = (state, is_stored);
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
        let (state, is_stored) = &mut *self.state.lock();
        if change(state) || !*is_stored {
            *is_stored = log_dirs.write_recovery_state(&state.to_string());
        }
    }
}
