//! Bounds the locks that members may still believe to hold when a share partition is loaded. Order by key waits for them.

use std::collections::HashMap;
use std::time::Duration;

use delivery::{LostLocks, SharePartition};
use parking_lot::Mutex;
use tracing::info;
use types::SharePartitionKey;

use super::led_partition::{LedSharePartition, LoadedShare};

/// The former leader grants and renews locks until it learns of the election, which can be a little later.
const METADATA_LAG: Duration = Duration::from_secs(1);

/// The open locks of the share partitions that this broker has unloaded, each with its state epoch.
#[derive(Default)]
pub(super) struct LostLockTable(Mutex<HashMap<SharePartitionKey, (i32, LostLocks)>>);

impl LostLockTable {
    /// Remembers the locks of a share partition that is being unloaded, and forgets those that have expired.
    pub(super) fn record(&self, key: &SharePartitionKey, loaded: &LoadedShare, now: Duration) {
        if let Some(open) = loaded.delivery.open_locks() {
            let mut table = self.0.lock();
            table.retain(|_, (_, lost)| lost.until > now);
            table.insert(key.clone(), (loaded.state_epoch, open));
        }
    }

    /// Makes a restored share partition wait for the locks of former leaders, and of its predecessor on this broker.
    pub(super) fn apply(
        &self,
        share: &LedSharePartition,
        delivery: &mut SharePartition,
        state_epoch: i32,
        now: Duration,
    ) {
        // Locks are not stored, so any record that was in the log at the election may have been locked or renewed then.
        let validity = delivery.config().lock_duration + METADATA_LAG;
        let former = share
            .partition
            .election()
            .map(|(elected_at, end_offset)| LostLocks {
                end_offset,
                until: now + validity.saturating_sub(elected_at.elapsed()),
            });
        // The state epoch changes only while the group is empty.
        let own = self.0.lock().get(&share.key).copied();
        let own = own.and_then(|(epoch, lost)| (epoch == state_epoch).then_some(lost));
        for lost in former.into_iter().chain(own) {
            if delivery.await_lost_locks(lost, now) {
                info!(
                    share_partition = %share.key,
                    end_offset = lost.end_offset,
                    wait = ?lost.until.saturating_sub(now),
                    "order by key holds records back until earlier locks have expired"
                );
            }
        }
    }
}
