//! The cluster-wide work of tiered storage: requests the generation, and purges deleted topics.
//!
//! Safety does not depend on there being only one steward. A broker deletes objects only after the controller has
//! committed [`PurgeStage::Purging`], which rules out a restore.

use std::sync::Arc;
use std::time::Duration;

use bucket::BucketClient;
use metadata::{DeletedRemoteTopic, MetadataImage, PurgeStage, RemoteGeneration, v1};
use rpc::RemoteStorageChange;
use tiering::names::topic_prefix;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use types::{NodeId, TimestampMs};

use super::{RemoteDeps, RemoteLogManager};

/// The longest sleep before a purge, so that a change of the wall clock is noticed.
const SLEEP_MAX: Duration = Duration::from_hours(1);

#[derive(Debug, thiserror::Error)]
pub(crate) enum UpkeepError {
    #[error(transparent)]
    Controller(#[from] rpc::Error),
    #[error(transparent)]
    Bucket(#[from] bucket::Error),
}

impl RemoteDeps {
    /// Whether this broker does the cluster-wide work in the bucket. Its lease can return without a new image.
    pub(crate) fn is_remote_steward(&self, image: &MetadataImage) -> bool {
        steward(image) == Some(self.core.node_id())
            && self
                .core
                .lease
                .is_valid(&*self.core.clock, &self.core.metadata_cache)
    }
}

/// The live broker with the lowest ID, among those that have the cluster's bucket.
pub(crate) fn steward(image: &MetadataImage) -> Option<NodeId> {
    if let Some((_, id)) = image.cluster_bucket() {
        return Some(id);
    }
    image
        .brokers()
        .find(|broker| broker.is_live())
        .map(|broker| broker.id)
}

/// Follows the image until it is dropped. It has a timer only while a purge is pending.
pub(super) async fn run(state: &RemoteDeps, remote: &RemoteLogManager) {
    let mut offsets = state.core.metadata_cache.offsets();
    let mut backoff = remote.config.retry_backoff;
    loop {
        offsets.mark_unchanged();
        match do_due_work(state, remote).await {
            Ok(wait) => {
                backoff = remote.config.retry_backoff;
                let _has_new_image = match wait {
                    Some(wait) => timeout(wait.min(SLEEP_MAX), offsets.changed())
                        .await
                        .is_ok(),
                    None => offsets.changed().await.is_ok(),
                };
            }
            Err(error) => {
                warn!(%error, "cannot activate tiered storage or purge a deleted topic; retrying");
                sleep(backoff).await;
                backoff = remote.config.backoff().after(backoff);
            }
        }
    }
}

/// Returns the time until the next purge, if one is pending.
async fn do_due_work(
    state: &RemoteDeps,
    remote: &RemoteLogManager,
) -> Result<Option<Duration>, UpkeepError> {
    let image = Arc::clone(&state.core.image());
    let Some(generation) = image.remote_generation() else {
        let change = RemoteStorageChange::CreateGeneration;
        state
            .alter_remote_storage(change, v1::Cause::default())
            .await?;
        return Ok(None);
    };
    if steward(&image) != Some(state.core.node_id()) {
        return Ok(None);
    }
    let (mut next, mut failure) = (None::<Duration>, None);
    for topic in image.deleted_remote_topics() {
        let Some(now_ms) = state.core.cluster_clock.expiry_ms() else {
            return Ok(Some(remote.config.retry_backoff));
        };
        let Some(wait) = time_until_purge(topic, generation, remote.config.purge_delay, now_ms)
        else {
            continue;
        };
        if !wait.is_zero() {
            next = Some(next.map_or(wait, |next| next.min(wait)));
            continue;
        }
        if !state.is_remote_steward(&state.core.image()) {
            return Ok(Some(remote.config.retry_backoff_max));
        }
        if let Some(hold) = remote.deletion_hold(state) {
            return Ok(Some(hold));
        }
        if !remote.owns_bucket(state).await? {
            return Ok(Some(remote.config.retry_backoff));
        }
        // An object that cannot be deleted must not hold up the other topics.
        let purged = purge(state, &remote.bucket, topic, generation).await;
        failure = failure.or(purged.err());
    }
    failure.map_or(Ok(next), Err)
}

/// `None` while the purge waits for a take-over.
fn time_until_purge(
    topic: &DeletedRemoteTopic,
    generation: &RemoteGeneration,
    delay: Duration,
    now_ms: TimestampMs,
) -> Option<Duration> {
    match topic.stage {
        PurgeStage::Retained => {
            let age_ms = now_ms.saturating_sub(topic.deleted_ms).max(0);
            Some(delay.saturating_sub(Duration::from_millis(age_ms.unsigned_abs())))
        }
        PurgeStage::Purging => Some(Duration::ZERO),
        PurgeStage::AwaitingTakeOver => generation.owns_ancestors.then_some(Duration::ZERO),
    }
}

async fn purge(
    state: &RemoteDeps,
    bucket: &BucketClient,
    topic: &DeletedRemoteTopic,
    generation: &RemoteGeneration,
) -> Result<(), UpkeepError> {
    let advance = |stage| {
        state.alter_remote_storage(
            RemoteStorageChange::Purge(topic.id, stage),
            v1::Cause::default(),
        )
    };
    if topic.stage == PurgeStage::Retained {
        advance(Some(PurgeStage::Purging)).await?;
    }
    let mut awaits_take_over = false;
    for folder in topic.folders() {
        let prefix = |generation| topic_prefix(state.core.cluster_id(), generation, folder);
        delete_folder(bucket, &prefix(generation.current)).await?;
        for ancestor in &generation.ancestors {
            if generation.owns_ancestors {
                delete_folder(bucket, &prefix(*ancestor)).await?;
            } else if !awaits_take_over {
                awaits_take_over = !bucket.list_folders(&prefix(*ancestor)).await?.is_empty();
            }
        }
    }
    advance(awaits_take_over.then_some(PurgeStage::AwaitingTakeOver)).await?;
    info!(topic = %topic.name, topic_id = %topic.id, awaits_take_over, "purged a deleted topic from the bucket");
    Ok(())
}

/// Deletes a topic's objects one partition at a time, which bounds the listings.
async fn delete_folder(bucket: &BucketClient, prefix: &str) -> Result<(), bucket::Error> {
    for partition in bucket.list_folders(prefix).await? {
        let objects = bucket.list(&format!("{prefix}{partition}/")).await?;
        let names = objects.into_iter().map(|object| object.name);
        // A restore from an older metadata backup must not find a manifest whose segments are gone.
        let (manifests, others): (Vec<_>, Vec<_>) =
            names.partition(|name| name.contains("/manifest/"));
        bucket.delete(&manifests).await?;
        bucket.delete(&others).await?;
    }
    Ok(())
}
