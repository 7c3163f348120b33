//! Metrics of log directories and of log recovery.

use std::sync::atomic::Ordering;

use metrics::MetricsPage;
use metrics::names::disks as names;
use storage::disk::FileSystemSpace;

use super::replicas::ReplicaMetricsScan;
use crate::state::BrokerState;

/// Queries the file systems of the online directories.
pub(super) fn write(
    state: &BrokerState,
    page: &mut MetricsPage<'_>,
    scan: &ReplicaMetricsScan<'_>,
) {
    let dirs = state.core.log_dirs.spaces();
    let offline = dirs.iter().filter(|(dir, _)| dir.offline.is_some());
    page.one(&names::OFFLINE_COUNT, offline.count());
    let mut samples = page.family(&names::OFFLINE);
    for (dir, _) in &dirs {
        samples.add(
            &[(&*dir.path.to_string_lossy()).into()],
            dir.offline.is_some(),
        );
    }
    let total: fn(FileSystemSpace) -> u64 = |it| it.total_bytes;
    let usable: fn(FileSystemSpace) -> u64 = |it| it.usable_bytes;
    for (family, bytes) in [(&names::SIZE, total), (&names::FREE, usable)] {
        let mut samples = page.family(family);
        for (dir, space) in &dirs {
            if let Some(space) = space {
                samples.add(&[(&*dir.path.to_string_lossy()).into()], bytes(*space));
            }
        }
    }
    let log_bytes: u64 = scan.logs().map(|log| log.size_bytes).sum();
    page.one(&names::USED, log_bytes);
    let strays = state.replication.strays.report();
    page.one(&names::STRAY_LOGS, strays.count);
    page.one(&names::STRAY_BYTES, strays.size_bytes);
    let deleted_logs = dirs.iter().map(|(dir, _)| dir.directory_id);
    let deleted_logs = deleted_logs.map(|id| state.core.log_dirs.bytes_awaiting_deletion(id));
    let deleted = deleted_logs.chain(scan.logs().map(|log| log.deleted_bytes));
    page.one(&names::DELETED_BYTES, deleted.sum::<u64>());
    page.one(&names::FULL, state.disk_space.is_full());
    page.one(
        &names::SYNC_LAG,
        state.core.log_dirs.sync_lag().duration.as_secs_f64(),
    );
    let scrub_completed_ms = state.scrub_completed_ms.load(Ordering::Relaxed);
    page.one(&names::SCRUB_COMPLETED, scrub_completed_ms / 1000);
    let (done, found) = state.core.log_dirs.opening();
    page.one(&names::LOGS_FOUND, found);
    page.one(&names::LOGS_OPENED, done);
    if let Some(took) = state.metrics.recovery.get() {
        page.one(&names::RECOVERY_TIME, took.as_secs_f64());
    }
}
