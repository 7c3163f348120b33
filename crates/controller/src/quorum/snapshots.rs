//! Makes snapshots, and purges the log behind them. openraft's own policies count only entries, which can be large.

use metadata::MetadataOffset;
use tokio::sync::watch;

use super::config::SnapshotPolicy;
use super::log_store::{SharedRaftLog, SnapshotCoverage};
use super::raft_types::Raft;
use super::state_machine::SnapshotBacklog;

/// Triggers a snapshot whenever enough has been applied since the last one.
pub(super) async fn make_snapshots(
    raft: &Raft,
    backlog: &SnapshotBacklog,
    mut offset: watch::Receiver<MetadataOffset>,
    policy: SnapshotPolicy,
) {
    while offset.changed().await.is_ok() {
        if backlog.exceeds(policy.entry_count, policy.bytes)
            && raft.trigger().snapshot().await.is_err()
        {
            return;
        }
    }
}

/// After each snapshot, purges the entries that it covers, except the newest ones.
pub(super) async fn purge_log(
    raft: &Raft,
    log: &SharedRaftLog,
    mut coverage: watch::Receiver<SnapshotCoverage>,
    policy: SnapshotPolicy,
) -> Option<()> {
    // The node may have stopped between a snapshot and its purge.
    coverage.mark_changed();
    loop {
        coverage.changed().await.ok()?;
        let SnapshotCoverage::UpTo(Some(covered)) = *coverage.borrow_and_update() else {
            continue;
        };
        // openraft learns of a snapshot after it is stored, and until then purges only up to the previous one.
        raft.metrics()
            .wait_for(|metrics| metrics.snapshot.is_some_and(|last| last.index >= covered))
            .await
            .ok()?;
        let upto = log
            .read()
            .last_to_purge(covered, policy.entries_kept, policy.bytes_kept);
        if let Some(upto) = upto {
            raft.trigger().purge_log(upto).await.ok()?;
        }
    }
}
