//! Deletes the objects of replication through the bucket, when [`ObjectSweepSchedule`] says so.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use replication::{
    OBJECT_SWEEP_INTERVAL, ObjectSweepInputs, ObjectSweepSchedule, ObjectSweepScope,
};
use tiering::names::replication_prefix;
use tokio::time::{Instant, sleep};
use tracing::debug;

use super::{RemoteDeps, RemoteLogManager};
use crate::replica::ReplicationObjects;

/// Runs until it is dropped. The writer sets `has_written` before each write.
pub(super) async fn run(
    state: &RemoteDeps,
    remote: &RemoteLogManager,
    objects: &ReplicationObjects,
    has_written: &AtomicBool,
) {
    let (began, mut schedule) = (Instant::now(), ObjectSweepSchedule::default());
    let (mut listed, mut has_failed) = (Vec::new(), false);
    loop {
        sleep(OBJECT_SWEEP_INTERVAL).await;
        let inputs = ObjectSweepInputs {
            has_written: has_written.swap(false, Relaxed),
            has_listed_objects: !listed.is_empty(),
            is_steward: state.is_remote_steward(&state.core.image()),
            live_broker_count: state
                .core
                .image()
                .brokers()
                .filter(|broker| broker.is_live())
                .count(),
        };
        let now = began.elapsed();
        let Some(scope) = schedule.next(inputs, now) else {
            continue;
        };
        let error = sweep(state, remote, &mut listed, scope).await.err();
        match &error {
            None => schedule.on_listed(scope, now),
            Some(error) => debug!(error, "cannot delete the objects of replication; retrying"),
        }
        let had_failed = std::mem::replace(&mut has_failed, error.is_some());
        let has_objects = !listed.is_empty() || schedule.has_unlisted_writes();
        objects.set_deletion_error(error.filter(|_| had_failed && has_objects));
    }
}

/// Deletes what the last listing has shown, and lists again.
async fn sweep(
    state: &RemoteDeps,
    remote: &RemoteLogManager,
    listed: &mut Vec<String>,
    scope: ObjectSweepScope,
) -> Result<(), String> {
    let (bucket, generation) = (&remote.bucket, remote.owned_generation(state).await?);
    bucket
        .delete(listed)
        .await
        .map_err(|error| error.to_string())?;
    listed.clear();
    for prefix in prefixes(state, generation, scope) {
        let objects = bucket
            .list(&prefix)
            .await
            .map_err(|error| error.to_string())?;
        listed.extend(objects.into_iter().map(|object| object.name));
    }
    Ok(())
}

fn prefixes(state: &RemoteDeps, generation: i64, scope: ObjectSweepScope) -> Vec<String> {
    let prefix = |generation| replication_prefix(state.core.cluster_id(), generation);
    if scope == ObjectSweepScope::OwnFolder {
        return vec![format!("{}{}", prefix(generation), state.core.node_id())];
    }
    let image = state.core.image();
    let owner = image.remote_generation().filter(|own| own.owns_ancestors);
    let ancestors = owner
        .into_iter()
        .flat_map(|own| own.ancestors.iter().copied());
    ancestors.chain([generation]).map(prefix).collect()
}
