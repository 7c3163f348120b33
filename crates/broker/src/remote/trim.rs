//! Lets a follower on a full disk apply local retention by itself. It refuses its leader's stream, and so does not learn the
//! leader's local start offset.

use std::sync::Arc;

use tracing::warn;

use super::{RemoteDeps, RemoteLogManager, policy};

/// Queues the work on the disks' threads. It visits all replicas, but only while a log directory is full.
pub(super) fn trim_full_followers(state: &RemoteDeps, remote: &RemoteLogManager) {
    if !state.core.log_dirs.is_any_full() || remote.lockout(&state.core.image()).is_some() {
        return;
    }
    let (now_ms, retention_check) = (
        state.core.cluster_clock.now_ms(),
        state.core.config.logs.log_retention_check_interval,
    );
    let generation = state
        .core
        .image()
        .remote_generation()
        .map(|own| own.current);
    for partition in state.core.partitions.all() {
        // An earlier generation's objects may be lost, which only the leader finds out.
        let manifest = partition
            .tiered_pointer()
            .and_then(|pointer| pointer.manifest);
        if manifest.is_none_or(|id| Some(id.generation) != generation)
            || !partition.is_in_full_directory()
        {
            continue;
        }
        let limits =
            policy::of_partition(&partition, &remote.config, retention_check).local_limits();
        let partition = Arc::clone(&partition);
        let _is_queued = state.core.workers.run(move || {
            if let Err(error) = partition.apply_local_retention(limits, now_ms) {
                warn!(partition = %partition.topic_partition(), %error, "cannot apply local retention");
            }
        });
    }
}
