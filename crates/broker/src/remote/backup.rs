//! Uploads the metadata for `raudal format --restore`, on the broker that is the steward of the bucket.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::backup::{self, MetadataBackup};
use metadata::{MetadataImage, MetadataOffset};
use tiering::names::backup_prefix;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};
use types::TimestampMs;

use super::upkeep::steward;
use super::{RemoteDeps, RemoteLogManager};
use crate::executor::workers::run_blocking;

/// A restore falls back to an older backup if the newest is damaged.
const KEPT_COUNT: usize = 5;

/// The metadata backups of this broker. All fields are `None` unless it is the steward.
#[derive(Clone, Debug, Default)]
pub(crate) struct BackupStatus {
    /// The offset of the newest backup, and when this broker wrote or found it.
    pub(crate) last: Option<(MetadataOffset, TimestampMs)>,
    /// The last time at which the backup was known to be current; `None` while it is.
    pub(crate) outdated_after: Option<TimestampMs>,
    /// Why the last attempt failed.
    pub(crate) error: Option<String>,
}

impl RemoteLogManager {
    pub(crate) fn backup_status(&self) -> BackupStatus {
        self.backup.lock().clone()
    }

    /// Has the steward write its last backup again if the bucket has lost it.
    pub(super) fn on_backups_listed(&self, names: &BTreeSet<String>) {
        if let Some((offset, _)) = self.backup.lock().last {
            let file = backup::object_name("/", offset);
            if !names.iter().any(|name| name.ends_with(&file)) {
                self.backup_wanted.notify_one();
            }
        }
    }
}

/// Runs until it is dropped.
pub(super) async fn run(state: &RemoteDeps, remote: &RemoteLogManager) {
    let config = &remote.config;
    let mut offsets = state.core.metadata_cache.offsets();
    // An image that needs no further backup. A new steward has none, because its predecessor may have missed a change.
    let mut covered: Option<Arc<MetadataImage>> = None;
    let mut backoff = config.retry_backoff;
    loop {
        offsets.mark_unchanged();
        let image = state.core.metadata_cache.applied();
        let generation = image.remote_generation().map(|own| own.current);
        // No lease is needed, because the backup of a deposed steward has a lower offset.
        match generation.filter(|_| steward(&image) == Some(state.core.node_id())) {
            None => (covered, *remote.backup.lock()) = (None, BackupStatus::default()),
            // After a failure nothing is covered, because the upload may have taken effect.
            Some(_)
                if (covered.take()).is_some_and(|older| !backup::is_outdated(&older, &image)) =>
            {
                (covered, remote.backup.lock().outdated_after) = (Some(image), None);
            }
            Some(generation) => {
                let taken_ms = state.core.cluster_clock.now_ms();
                remote
                    .backup
                    .lock()
                    .outdated_after
                    .get_or_insert(taken_ms - 1);
                let result = match remote.owns_bucket(state).await {
                    Ok(true) => upload(remote, &image, generation, taken_ms).await,
                    Ok(false) => {
                        sleep(config.retry_backoff.min(config.backup_interval)).await;
                        continue;
                    }
                    Err(error) => Err(error),
                };
                if let Err(error) = result {
                    warn!(%error, "cannot back up the metadata to the bucket; retrying");
                    remote.backup.lock().error = Some(error.to_string());
                    sleep(backoff).await;
                    backoff = config.backoff().after(backoff);
                    continue;
                }
                debug!(
                    offset = image.offset(),
                    "backed up the metadata to the bucket"
                );
                let last = Some((image.offset(), taken_ms));
                *remote.backup.lock() = BackupStatus {
                    last,
                    outdated_after: Some(taken_ms),
                    error: None,
                };
                (covered, backoff) = (Some(image), config.retry_backoff);
                if timeout(config.backup_interval, remote.backup_wanted.notified())
                    .await
                    .is_ok()
                {
                    covered = None;
                }
                continue;
            }
        }
        tokio::select! {
            changed = offsets.changed() => if changed.is_err() {
                return;
            },
            () = remote.backup_wanted.notified() => covered = None,
        }
    }
}

/// Writes the backup unless the bucket has it intact, and deletes the oldest ones.
async fn upload(
    remote: &RemoteLogManager,
    image: &MetadataImage,
    generation: i64,
    taken_ms: TimestampMs,
) -> Result<(), bucket::Error> {
    let cluster_id = image.cluster_id().unwrap_or_default();
    if image
        .tiered_states()
        .any(|(_, _, pointer)| !pointer.is_empty())
    {
        remote.require_mounted(cluster_id).await?;
    }
    let prefix = backup_prefix(cluster_id, generation);
    let name = backup::object_name(&prefix, image.offset());
    // A missing permission to list or delete must not prevent backups.
    let listed = remote.bucket.list(&prefix).await;
    let mut names: Vec<_> = (listed.iter().flatten())
        .map(|object| object.name.clone())
        .collect();
    names.retain(|name| backup::is_object_name(&prefix, name));
    let is_listed = names.contains(&name);
    if !is_listed || !is_intact(remote, &name).await? {
        let image = image.clone();
        let bytes = run_blocking(move || backup::encode(&MetadataBackup { image, taken_ms })).await;
        let bytes = bytes.map_err(|error| bucket::Error::Other(error.to_string()))?;
        let mut writer = remote.bucket.writer(&name);
        writer.write(bytes.into()).await?;
        writer.finish().await?;
        names.extend((!is_listed).then_some(name));
    }
    names.sort_unstable();
    names.truncate(names.len().saturating_sub(KEPT_COUNT));
    if let Err(error) = remote.bucket.delete(&names).await.and(listed) {
        warn!(%error, "cannot delete old metadata backups from the bucket");
    }
    Ok(())
}

async fn is_intact(remote: &RemoteLogManager, name: &str) -> Result<bool, bucket::Error> {
    let bytes = remote.bucket.get(name).await?;
    let decoded = run_blocking(move || backup::decode(&bytes).is_ok()).await;
    decoded.map_err(|error| bucket::Error::Other(error.to_string()))
}
