//! Announces this broker's bucket. On the steward, it also renews the cluster's marker (ADR 33).

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use metadata::{BucketClaim, BucketOwnership, MetadataImage, OwnerMarker, v1};
use rpc::RemoteStorageChange;
use tiering::RemoteObject;
use tiering::names::backup_prefix;
use tiering::ownership::{OwnershipVerdict, marker_name};
use tokio::time::{sleep, timeout};
use tracing::{error, warn};

use super::ownership::{BucketLockout, OwnershipCheck, RENEWAL_INTERVAL, committed_marker};
use super::upkeep::{UpkeepError, steward};
use super::{RemoteDeps, RemoteLogManager};
use crate::random::random;

/// Older markers are deleted. A listing that overlaps a renewal still finds one of these.
const KEPT_MARKER_COUNT: usize = 2;
/// For a broker without a bucket, which has no configured backoff.
const ANNOUNCEMENT_BACKOFF: Duration = Duration::from_secs(1);
/// A bucket without markers is searched for this many of the committed manifests.
const SAMPLED_MANIFEST_COUNT: usize = 16;

/// The state of the task.
#[derive(Default)]
struct ClaimProgress {
    /// The generation for which this process has last written a marker, and when.
    marked: Option<(i64, Duration)>,
    /// The metadata from which the last check was made.
    checked: Option<BucketOwnership>,
    /// The pause before a lockout is checked again.
    backoff: Duration,
}

/// Follows the image until it is dropped. It also runs on a broker without a bucket.
pub(super) async fn run(state: &RemoteDeps) {
    let mut offsets = state.core.metadata_cache.offsets();
    let Some(remote) = &state.manager else {
        loop {
            offsets.mark_unchanged();
            match announce(state, false).await {
                Err(_) => sleep(ANNOUNCEMENT_BACKOFF).await,
                Ok(()) if offsets.changed().await.is_err() => return,
                Ok(()) => {}
            }
        }
    };
    let (mut progress, mut backoff) = (ClaimProgress::default(), remote.config.retry_backoff);
    loop {
        offsets.mark_unchanged();
        match progress.do_due_work(state, remote).await {
            Ok(wait) => {
                (backoff, *remote.claim_error.lock()) = (remote.config.retry_backoff, None);
                let news = async {
                    tokio::select! {
                        _ = offsets.changed() => {}
                        () = remote.ownership.news.notified() => {}
                    }
                };
                let _has_news = timeout(wait, news).await.is_ok();
            }
            Err(error) => {
                warn!(%error, "cannot confirm the ownership of the bucket; retrying");
                if matches!(error, UpkeepError::Bucket(_)) {
                    *remote.claim_error.lock() = Some(error.to_string());
                }
                sleep(backoff).await;
                backoff = remote.config.backoff().after(backoff);
            }
        }
    }
}

/// With `always`, it also waits until the local image has everything that was committed before the call.
async fn announce(state: &RemoteDeps, always: bool) -> Result<(), rpc::Error> {
    let image = Arc::clone(&state.core.image());
    let own = image.broker(state.core.node_id());
    let is_possible = image.remote_generation().is_some()
        && own.is_some_and(|own| own.epoch == state.core.broker_epoch());
    if is_possible && (always || image.broker_bucket(state.core.node_id()).is_none()) {
        let url = state
            .manager
            .as_ref()
            .map(|remote| remote.config.bucket.url.to_string());
        let listener = state.core.config.listeners.advertised.first();
        let address = listener
            .map(|first| first.endpoint.to_string())
            .unwrap_or_default();
        let change = RemoteStorageChange::Announce { url, address };
        state
            .alter_remote_storage(change, v1::Cause::default())
            .await?;
    }
    Ok(())
}

impl ClaimProgress {
    /// Returns the time until more is due, unless the metadata change.
    async fn do_due_work(
        &mut self,
        state: &RemoteDeps,
        remote: &RemoteLogManager,
    ) -> Result<Duration, UpkeepError> {
        remote.ownership.note_first_image(&state.core.image());
        announce(state, false).await?;
        let (image, now) = (
            Arc::clone(&state.core.image()),
            state.core.clock.monotonic(),
        );
        let Some(generation) = image.remote_generation().map(|own| own.current) else {
            return Ok(RENEWAL_INTERVAL);
        };
        let marks = steward(&image) == Some(state.core.node_id());
        let marked_at = self
            .marked
            .filter(|(own, _)| *own == generation)
            .map(|(_, at)| at);
        let last = remote
            .ownership
            .last(&image, |check| (check.lockout.is_some(), check.began_at));
        let (before, current) = (self.checked.as_ref(), image.bucket_ownership());
        let has_other_brokers = before.map(|own| &own.brokers) != current.map(|own| &own.brokers);
        let due_at = match (last, marked_at) {
            _ if has_other_brokers => now,
            (Some((true, at)), _) if before == current => at + self.backoff,
            (Some((false, at)), _) if !marks => at + RENEWAL_INTERVAL,
            (Some((false, _)), Some(at)) if remote.has_new_commits.load(Relaxed) => {
                at + remote.check_lifetime()
            }
            (Some((false, _)), Some(at)) => at + RENEWAL_INTERVAL,
            _ => now,
        };
        if now < due_at {
            return Ok(due_at.saturating_sub(now));
        }
        let check = remote.check_ownership(state, now).await?;
        let config = &remote.config;
        self.backoff = match check.lockout {
            None => Duration::ZERO,
            Some(_) => config.backoff().after(self.backoff),
        };
        match &check.lockout {
            Some(BucketLockout::Foreign) if marked_at.is_some() => {
                dispute(state, remote, &check).await?;
            }
            Some(BucketLockout::Unmarked)
                if marks && is_own_bucket(state, remote, &image, &check).await? =>
            {
                mark(state, remote, &check).await?;
                self.marked = Some((generation, now));
                remote
                    .check_ownership(state, state.core.clock.monotonic())
                    .await?;
            }
            None if marks => {
                mark(state, remote, &check).await?;
                self.marked = Some((generation, now));
            }
            _ => {}
        }
        self.checked = current.cloned();
        Ok(Duration::ZERO)
    }
}

/// Commits a new marker, unless the committed one is not in the bucket yet, and writes it.
pub(super) async fn mark(
    state: &RemoteDeps,
    remote: &RemoteLogManager,
    check: &OwnershipCheck,
) -> Result<(), UpkeepError> {
    let image = Arc::clone(&state.core.image());
    let prefix = backup_prefix(state.core.cluster_id(), check.generation);
    let marker = match committed_marker(&image) {
        Some(marker) if !check.listing.markers.contains(&marker) => marker,
        former => {
            let brokers = image
                .bucket_ownership()
                .into_iter()
                .flat_map(|own| own.brokers.values());
            let marker = OwnerMarker {
                sequence: former.map_or(0, |former| former.sequence) + 1,
                at_ms: state.core.cluster_clock.now_ms(),
                nonce: random(),
            };
            let claim = BucketClaim {
                marker,
                url: remote.config.bucket.url.to_string(),
                addresses: brokers.map(|broker| broker.address.clone()).collect(),
            };
            remote.has_new_commits.store(false, Relaxed);
            let change = RemoteStorageChange::Claim(check.generation, claim);
            let committed = state
                .alter_remote_storage(change, v1::Cause::default())
                .await;
            remote.has_new_commits.fetch_or(committed.is_err(), Relaxed);
            committed?;
            marker
        }
    };
    let written = remote
        .bucket
        .put(&marker_name(&prefix, marker), bytes::Bytes::new())
        .await;
    remote.has_new_commits.fetch_or(written.is_err(), Relaxed);
    written?;
    let outdated = check
        .listing
        .markers
        .iter()
        .rev()
        .skip(KEPT_MARKER_COUNT - 1);
    let names: Vec<_> = outdated
        .map(|marker| marker_name(&prefix, *marker))
        .collect();
    if let Err(error) = remote.bucket.delete(&names).await {
        warn!(%error, "cannot delete old markers from the bucket");
    }
    Ok(())
}

/// Whether a bucket without a current marker may get one: it has the committed objects, or there are none.
async fn is_own_bucket(
    state: &RemoteDeps,
    remote: &RemoteLogManager,
    image: &MetadataImage,
    check: &OwnershipCheck,
) -> Result<bool, bucket::Error> {
    // The original may have deleted every manifest that a rehearsal has restored.
    let ancestors = image.remote_generation().map(|own| &own.ancestors);
    if let (None, Some(parent)) = (image.bucket_claim(), ancestors.and_then(|all| all.last()))
        && !remote
            .list_generation(state, *parent)
            .await?
            .backups
            .is_empty()
    {
        return Ok(true);
    }
    let deleted = image
        .deleted_remote_topics()
        .filter(|topic| topic.is_restorable());
    let deleted = deleted.flat_map(|topic| {
        topic
            .pointers
            .iter()
            .map(|(index, pointer)| (*index, pointer))
    });
    let pointers = image
        .tiered_states()
        .map(|(_, index, pointer)| (index, pointer));
    let used = pointers
        .chain(deleted)
        .filter(|(_, pointer)| !pointer.is_empty());
    let names = used.filter_map(|(index, pointer)| {
        let manifest = RemoteObject::Manifest(pointer.manifest?);
        Some(state.remote_folder(pointer, index).name(manifest))
    });
    let names: Vec<_> = names.take(SAMPLED_MANIFEST_COUNT).collect();
    if names.is_empty() {
        // A broker that has not announced its URL yet might outvote this one.
        return Ok(image
            .live_broker_buckets()
            .all(|(_, announced)| announced.is_some()));
    }
    // Old markers show that this is an outdated copy of the bucket.
    if !check.listing.markers.is_empty() {
        return Ok(false);
    }
    for name in &names {
        match remote.bucket.get(name).await {
            Err(bucket::Error::NotFound(_)) => return Ok(false),
            found => drop(found?),
        }
    }
    Ok(true)
}

/// Seals a generation that another cluster has marked while this one owned it. Both then keep all objects until an operator decides.
async fn dispute(
    state: &RemoteDeps,
    remote: &RemoteLogManager,
    check: &OwnershipCheck,
) -> Result<(), UpkeepError> {
    announce(state, true).await?;
    let image = Arc::clone(&state.core.image());
    let is_current = image
        .remote_generation()
        .is_some_and(|own| own.current == check.generation);
    if is_current
        && check.listing.judge(None, committed_marker(&image)) == OwnershipVerdict::Foreign
    {
        error!("another copy of this cluster has marked the bucket; sealing the generation");
        let own = check.generation;
        remote.seal(state, &[own].into(), own).await?;
    }
    Ok(())
}
