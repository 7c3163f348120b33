//! `kcli remote take-over`: seals the generations of other clusters, so that they neither write nor delete (ADR 33).

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use metadata::{backup, v1};
use rpc::RemoteStorageChange;
use tiering::names::backup_prefix;
use tiering::ownership::{GenerationListing, seal_name};
use tiering::restore_queries::BucketTakeOverQuery;
use types::TimestampMs;

use super::ownership::BucketLockout;
use super::upkeep::{UpkeepError, steward};
use super::{RemoteDeps, RemoteLogManager, claims};

/// Why a take-over has failed. It can always be repeated.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TakeOverError {
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Failed(#[from] UpkeepError),
}

impl From<bucket::Error> for TakeOverError {
    fn from(error: bucket::Error) -> Self {
        Self::Failed(error.into())
    }
}

impl RemoteLogManager {
    /// A cluster that is locked out of its own generation begins a new one.
    pub(crate) async fn take_over(
        &self,
        state: &RemoteDeps,
        query: BucketTakeOverQuery,
        cause: v1::Cause,
    ) -> Result<(), TakeOverError> {
        let refuse = |reason: String| Err(TakeOverError::Refused(reason));
        let image = Arc::clone(&state.core.image());
        let Some(generation) = image
            .remote_generation()
            .filter(|own| own.current == query.generation)
        else {
            return refuse(format!(
                "The generation of this cluster is not {}.",
                query.generation
            ));
        };
        let check = self
            .check_ownership(state, state.core.clock.monotonic())
            .await?;
        // A restored cluster may not have marked its generation yet.
        let is_starting = |lockout: &BucketLockout| {
            lockout.may_be_transient() && image.bucket_claim().is_none() && !query.force
        };
        let renews = match check.lockout.filter(|lockout| !is_starting(lockout)) {
            None => false,
            Some(BucketLockout::Moved(_)) => true,
            Some(lockout @ (BucketLockout::OtherUrl(_) | BucketLockout::Unconfirmed)) => {
                return refuse(lockout.to_string());
            }
            Some(lockout) if !query.force || steward(&image) != Some(state.core.node_id()) => {
                return refuse(lockout.to_string());
            }
            Some(_) => true,
        };
        let mut sealed = BTreeSet::from_iter(generation.ancestors.iter().copied());
        let mut rivals = check.listing.sealed_by;
        for &ancestor in &generation.ancestors {
            let listing = self.list_generation(state, ancestor).await?;
            let is_checked = !query.force && !generation.owns_ancestors;
            if is_checked && self.last_write_ms(&listing).await? > Some(generation.current) {
                return refuse(format!(
                    "the cluster of generation {ancestor} has written to the bucket since the restore, and may still be in \
                     use; stop it and restore again, or add --force to abandon its newer records"
                ));
            }
            rivals.extend(listing.sealed_by);
        }
        rivals.retain(|rival| *rival != generation.current && !sealed.contains(rival));
        if let Some(rival) = rivals.first().filter(|_| !query.force) {
            return refuse(format!(
                "generation {rival} has already taken over; add --force to lock that cluster out"
            ));
        }
        sealed.extend(rivals);
        let commit = async |change| {
            let committed = state.alter_remote_storage(change, cause.clone()).await;
            committed.map(drop).map_err(UpkeepError::from)
        };
        // The seals come first, because the commit lets this cluster delete.
        sealed.extend(renews.then_some(generation.current));
        self.seal(state, &sealed, generation.current).await?;
        if !renews {
            return Ok(commit(RemoteStorageChange::TakeOver(generation.current)).await?);
        }
        commit(RemoteStorageChange::RenewGeneration(generation.current)).await?;
        let check = self
            .check_ownership(state, state.core.clock.monotonic())
            .await?;
        self.seal(state, &sealed, check.generation).await?;
        match claims::mark(state, self, &check).await {
            // The steward's own task may have been first.
            Err(UpkeepError::Controller(_)) if state.core.image().bucket_claim().is_some() => {
                Ok(())
            }
            marked => Ok(marked?),
        }
    }

    pub(super) async fn seal(
        &self,
        state: &RemoteDeps,
        generations: &BTreeSet<i64>,
        successor: i64,
    ) -> Result<(), bucket::Error> {
        for &generation in generations {
            let prefix = backup_prefix(state.core.cluster_id(), generation);
            self.bucket
                .put(&seal_name(&prefix, successor), Bytes::new())
                .await?;
        }
        Ok(())
    }

    /// The time of the newest marker, or of the newest backup if the generation has no markers.
    async fn last_write_ms(
        &self,
        listing: &GenerationListing,
    ) -> Result<Option<TimestampMs>, bucket::Error> {
        Ok(match (listing.markers.last(), listing.backups.last()) {
            (Some(marker), _) => Some(marker.at_ms),
            (None, Some(name)) => backup::decode(&self.bucket.get(name).await?)
                .ok()
                .map(|backup| backup.taken_ms),
            (None, None) => None,
        })
    }
}
