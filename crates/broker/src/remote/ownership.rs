//! Checks that the bucket is this cluster's before a broker writes, deletes or trims its logs (ADR 33).

use std::sync::OnceLock;
use std::time::Duration;

use metadata::{MetadataImage, OwnerMarker};
use parking_lot::Mutex;
use tiering::names::backup_prefix;
use tiering::ownership::{GenerationListing, OwnershipVerdict};
use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout;

use super::upkeep::steward;
use super::{RemoteDeps, RemoteLogManager};

/// An idle owner checks and renews its marker at this interval.
pub(super) const RENEWAL_INTERVAL: Duration = Duration::from_mins(30);
/// Within this time a running owner has renewed its marker.
const OWNER_SILENCE: Duration = Duration::from_mins(35);
/// With the default delays, a broker keeps all objects for [`OWNER_SILENCE`] after its start.
const DELETION_HOLD_DELAYS: u32 = 7;
/// How long a broker waits for the metadata that would explain a marker.
const METADATA_WAIT: Duration = Duration::from_secs(1);

/// Why a broker neither writes nor deletes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BucketLockout {
    #[error("the cluster has not confirmed that the bucket is its own")]
    Unconfirmed,
    #[error(
        "this bucket lacks the cluster's current marker; check raudal.remote.url and the mount, \
         or adopt the bucket with `kcli remote take-over --force`"
    )]
    Unmarked,
    #[error("the cluster's bucket is {0}; correct raudal.remote.url on this broker")]
    OtherUrl(String),
    #[error(
        "this cluster may be a copy of the one at {0}, which owns the bucket; if it has moved, \
         wait 35 minutes or run `kcli remote take-over`"
    )]
    Moved(String),
    #[error(
        "another copy of this cluster has used the bucket; stop one of the two, and if this one \
         is to continue, run `kcli remote take-over --force`"
    )]
    Foreign,
    #[error(
        "generation {0} has taken over the bucket; stop this cluster, or take the bucket back \
         with `kcli remote take-over --force`"
    )]
    Replaced(i64),
}

impl BucketLockout {
    /// Whether this also occurs for a moment in a sound cluster, until its first marker is written.
    pub(crate) const fn may_be_transient(&self) -> bool {
        matches!(self, Self::Unconfirmed | Self::Unmarked)
    }
}

/// The result of one listing.
#[derive(Clone, Debug)]
pub(super) struct OwnershipCheck {
    pub(super) generation: i64,
    /// The monotonic time at which the request began.
    pub(super) began_at: Duration,
    pub(super) listing: GenerationListing,
    pub(super) lockout: Option<BucketLockout>,
}

/// What this process knows of the ownership. Any thread may use it.
#[derive(Debug)]
pub(super) struct OwnershipGuard {
    started_at: Duration,
    last: Mutex<Option<OwnershipCheck>>,
    /// Lets concurrent callers share one listing.
    listing_permit: Semaphore,
    /// The generation on which this process has found the claim of an earlier one.
    inherited: OnceLock<Option<i64>>,
    /// Wakes the task of [`claims`](super::claims).
    pub(super) news: Notify,
}

impl OwnershipGuard {
    pub(super) fn new(now: Duration) -> Self {
        Self {
            started_at: now,
            last: Mutex::default(),
            listing_permit: Semaphore::new(1),
            inherited: OnceLock::new(),
            news: Notify::new(),
        }
    }

    pub(super) fn note_first_image(&self, image: &MetadataImage) {
        let claimed = image.bucket_ownership().filter(|own| own.claim.is_some());
        self.inherited
            .get_or_init(|| claimed.map(|own| own.generation));
    }

    fn is_inherited(&self, image: &MetadataImage) -> bool {
        self.note_first_image(image);
        let current = image.remote_generation().map(|own| own.current);
        current.is_some() && self.inherited.get() == Some(&current)
    }

    /// Reads the last check of the current generation.
    pub(super) fn last<T>(
        &self,
        image: &MetadataImage,
        read: impl FnOnce(&OwnershipCheck) -> T,
    ) -> Option<T> {
        let current = image.remote_generation()?.current;
        let last = self.last.lock();
        last.as_ref()
            .filter(|check| check.generation == current)
            .map(read)
    }
}

pub(super) fn committed_marker(image: &MetadataImage) -> Option<OwnerMarker> {
    image.bucket_claim().map(|claim| claim.marker)
}

impl RemoteLogManager {
    /// The result of the last check, which may be old. It sends no request.
    pub(crate) fn lockout(&self, image: &MetadataImage) -> Option<BucketLockout> {
        let last = self.ownership.last(image, |check| check.lockout.clone());
        last.unwrap_or(Some(BucketLockout::Unconfirmed))
    }

    /// For how long a check stays valid, which is also the shortest time between two markers.
    pub(super) fn check_lifetime(&self) -> Duration {
        (self.config.delete_delay / 10).min(Duration::from_secs(30))
    }

    /// Whether the broker may write. It lists the bucket unless a recent check has passed.
    pub(super) async fn owns_bucket(&self, state: &RemoteDeps) -> Result<bool, bucket::Error> {
        let since = state
            .core
            .clock
            .monotonic()
            .saturating_sub(self.check_lifetime());
        let last = self.ownership.last(&state.core.image(), |check| {
            (check.lockout.is_none(), check.began_at)
        });
        match last {
            // The task of `claims` repeats a check that has failed.
            Some((false, _)) => Ok(false),
            Some((true, began_at)) if began_at >= since => Ok(true),
            _ => Ok(self.check_ownership(state, since).await?.lockout.is_none()),
        }
    }

    /// The generation in which the broker may write and delete, or the reason why it may not.
    pub(super) async fn owned_generation(&self, state: &RemoteDeps) -> Result<i64, String> {
        let is_owner = self
            .owns_bucket(state)
            .await
            .map_err(|error| error.to_string())?;
        let image = state.core.image();
        match (image.remote_generation(), self.lockout(&image)) {
            (Some(generation), None) if is_owner => Ok(generation.current),
            (_, lockout) => Err(lockout.unwrap_or(BucketLockout::Unconfirmed).to_string()),
        }
    }

    /// How long deletions still wait after the start. A copy at the original's address looks like a restart, and the original
    /// needs this time to dispute the generation.
    pub(super) fn deletion_hold(&self, state: &RemoteDeps) -> Option<Duration> {
        let delay = self.config.delete_delay.min(self.config.purge_delay);
        let until = self.ownership.started_at
            + delay
                .saturating_mul(DELETION_HOLD_DELAYS)
                .min(OWNER_SILENCE);
        let left = until.checked_sub(state.core.clock.monotonic());
        left.filter(|_| self.ownership.is_inherited(&state.core.image()))
    }

    pub(super) async fn list_generation(
        &self,
        state: &RemoteDeps,
        generation: i64,
    ) -> Result<GenerationListing, bucket::Error> {
        let prefix = backup_prefix(state.core.cluster_id(), generation);
        let objects = self.bucket.list(&prefix).await?.into_iter();
        Ok(GenerationListing::parse(
            &prefix,
            objects.map(|object| object.name),
        ))
    }

    /// A check that began at `since` or later.
    pub(super) async fn check_ownership(
        &self,
        state: &RemoteDeps,
        since: Duration,
    ) -> Result<OwnershipCheck, bucket::Error> {
        let _permit = self.ownership.listing_permit.acquire().await;
        let recent = self
            .ownership
            .last(&state.core.image(), OwnershipCheck::clone);
        let was_owner = recent.as_ref().is_some_and(|check| check.lockout.is_none());
        if let Some(check) = recent.filter(|check| check.began_at >= since) {
            return Ok(check);
        }
        let mut offsets = state.core.metadata_cache.offsets();
        let (began_at, before) = (
            state.core.clock.monotonic(),
            committed_marker(&state.core.image()),
        );
        let generation = state
            .core
            .image()
            .remote_generation()
            .map_or(0, |own| own.current);
        let listing = self.list_generation(state, generation).await?;
        let judge = || listing.judge(before, committed_marker(&state.core.image()));
        if was_owner {
            let explained = offsets.wait_for(|_| judge() != OwnershipVerdict::Foreign);
            let _is_explained = timeout(METADATA_WAIT, explained).await.is_ok();
        }
        let verdict = judge();
        let check = OwnershipCheck {
            lockout: self.lockout_after(state, generation, verdict),
            generation,
            began_at,
            listing,
        };
        self.on_backups_listed(&check.listing.backups);
        let former = self.ownership.last.lock().replace(check.clone());
        if let Some(reason) = &check.lockout
            && former.is_none_or(|former| former.lockout != check.lockout)
            && (!reason.may_be_transient() || self.ownership.is_inherited(&state.core.image()))
        {
            tracing::warn!(%reason, "this broker is locked out of the bucket");
        }
        if was_owner != check.lockout.is_none() {
            self.ownership.news.notify_one();
            self.scheduler.add_all();
        }
        Ok(check)
    }

    fn lockout_after(
        &self,
        state: &RemoteDeps,
        generation: i64,
        verdict: OwnershipVerdict,
    ) -> Option<BucketLockout> {
        let image = state.core.image();
        match verdict {
            OwnershipVerdict::Sealed(successor) if successor != generation => {
                return Some(BucketLockout::Replaced(successor));
            }
            OwnershipVerdict::Sealed(_) | OwnershipVerdict::Foreign => {
                return Some(BucketLockout::Foreign);
            }
            _ => {}
        }
        if image.broker_bucket(state.core.node_id()).is_none() {
            return Some(BucketLockout::Unconfirmed);
        }
        if let Some((url, _)) = image.cluster_bucket()
            && url != self.config.bucket.url.to_string()
        {
            return Some(BucketLockout::OtherUrl(url.to_owned()));
        }
        if let Some(claim) = image.bucket_claim()
            && !image.is_at_claimed_address(state.core.node_id())
            && self.ownership.is_inherited(&image)
            && state.core.clock.monotonic() < self.ownership.started_at + OWNER_SILENCE
        {
            // A running steward at a claimed address adds this broker's to the next marker.
            return Some(
                if steward(&image).is_some_and(|id| image.is_at_claimed_address(id)) {
                    BucketLockout::Unconfirmed
                } else {
                    BucketLockout::Moved(claim.addresses.join(", "))
                },
            );
        }
        (verdict == OwnershipVerdict::Unmarked).then_some(BucketLockout::Unmarked)
    }
}
