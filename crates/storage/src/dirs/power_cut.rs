//! Imitates a power failure for `kcli drill power`, which cannot drop the page cache without root.

use super::LogDirs;
use crate::Error;

/// A Unix socket in the working directory of a server of `kcli dev`. A connection to it cuts the server's power.
pub const POWER_CUT_SOCKET: &str = "power.sock";

impl LogDirs {
    /// Removes all records that are not synced in their segments, and has the next start find another boot ID. The logs stay locked for ever,
    /// so that nothing more is acknowledged: end the process next.
    ///
    /// # Errors
    /// If the disk returns an error.
    #[expect(
        clippy::mem_forget,
        reason = "the locks are held until the process ends"
    )]
    pub fn imitate_power_cut(&self) -> Result<(), Error> {
        std::mem::forget(self.changing.lock());
        // First, because a kill in between would leave logs that are shorter than a kill can explain.
        for dir in self.online() {
            dir.state()
                .store_boot_id(&self.deps.disk, "before the drill")?;
        }
        let logs = self.logs();
        let locked: Vec<_> = logs.iter().map(|(_, log)| log.lock()).collect();
        let discarded = locked.iter().try_for_each(|log| log.discard_unsynced());
        std::mem::forget(locked);
        discarded
    }
}
