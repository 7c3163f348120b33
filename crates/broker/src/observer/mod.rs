//! Follows the metadata log and applies it. Kafka: `BrokerMetadataPublisher`.
//!
//! ```text
//!  rpc tail ─► replay ─► image' + delta ─► partitions ─► image' shown to requests
//! ```
//!
//! Nothing is applied until the image has this broker's registration, because only then is it known
//! which logs on disk still belong to it. Nor is an image applied that is of another cluster, or
//! has another process registered under this broker's id.

mod active_partitions;
mod apply;
mod guard;
mod leader_transfer;
pub(crate) mod load;
mod read_ahead;
mod retry_failed;
mod unclaimed;

use std::sync::Arc;

use metadata::{MetadataDelta, MetadataImage, MetadataOffset, MetadataRecord, replay};
use rpc::client::{MetadataTail, TailEvent};
use tokio_util::sync::CancellationToken;
use types::BrokerEpoch;

use crate::directory_moves::cordon::cordoned_ids;
use crate::error::BrokerError;
use crate::executor::workers::run_blocking;
use crate::lifecycle::heartbeat::BrokerLifecycleState;
use crate::state::BrokerState;
use leader_transfer::PlannedTransfers;

/// Up to so many records and partitions, a replay takes a millisecond or two, and is done on a thread that serves clients.
const SMALL_REPLAY_MAX: usize = 2000;

/// Reads the metadata log. Owned by the broker's start, then by its observer task.
#[derive(Debug)]
pub(crate) struct BrokerMetadataObserver {
    state: Arc<BrokerState>,
    lifecycle_state: Arc<BrokerLifecycleState>,
    tail: MetadataTail,
    /// The newest image, shown to requests or not.
    image: MetadataImage,
    /// See [`PlannedTransfers::prepare`].
    transfer_failed_at: Option<tokio::time::Instant>,
}

impl BrokerMetadataObserver {
    /// Begins at the first entry.
    pub(crate) fn new(state: Arc<BrokerState>, lifecycle_state: Arc<BrokerLifecycleState>) -> Self {
        let tail = state.core.controllers.tail(0, state.core.node_id());
        Self {
            state,
            lifecycle_state,
            tail,
            image: MetadataImage::empty(),
            transfer_failed_at: None,
        }
    }

    /// Reads until the image has this broker's registration, without acting on anything.
    ///
    /// # Errors
    /// [`BrokerError::Metadata`].
    pub(crate) async fn catch_up(&mut self, registration: BrokerEpoch) -> Result<(), BrokerError> {
        while self.image.offset() < registration.0 {
            self.next().await?;
        }
        self.state.check_registration(&self.image)
    }

    /// Opens the logs that the image assigns to this broker, and shows the image to requests.
    ///
    /// # Errors
    /// [`BrokerError::NoLogDir`] if no directory is usable.
    pub(crate) async fn load(&self) -> Result<(), BrokerError> {
        let (state, image) = (Arc::clone(&self.state), self.image.clone());
        run_blocking(move || load::load(&state, image)).await?
    }

    /// Acts on every further entry, until `stop`.
    ///
    /// # Errors
    /// [`BrokerError::Metadata`]: going on would mean acting on a wrong image.
    pub(crate) async fn run(mut self, stop: CancellationToken) -> Result<(), BrokerError> {
        loop {
            // Nothing but the stop may interrupt this: an event that was read would be lost.
            let delta = tokio::select! {
                () = stop.cancelled() => return Ok(()),
                delta = self.next_while_asked() => delta?,
            };
            let mut unapplied = delta;
            while let Some(delta) = unapplied {
                unapplied = self.apply(delta).await?;
            }
            self.state.core.metadata_cache.set_read_ahead(None);
            self.state.core.leader_transfers.end();
        }
    }

    /// Applies and publishes the newest image. Returns the changes that were read meanwhile.
    async fn apply(&mut self, delta: MetadataDelta) -> Result<Option<MetadataDelta>, BrokerError> {
        self.state.check_registration(&self.image)?;
        let (state, image) = (Arc::clone(&self.state), self.image.clone());
        let changes_tiering = delta.remote || !delta.tiered.is_empty();
        if delta.topics.is_empty()
            && delta.configs.is_empty()
            && !delta.features
            && !changes_tiering
        {
            state.publish(Arc::new(image));
            state.on_brokers(&delta);
            return Ok(None);
        }
        let somebody_leaves = image.brokers().any(|it| it.in_controlled_shutdown);
        let changes_cordon =
            cordoned_ids(&state.core, &image) != cordoned_ids(&state.core, &state.core.image());
        let (delta, done) = (Arc::new(delta), CancellationToken::new());
        let applying = async {
            let (delta, _done) = (Arc::clone(&delta), done.clone().drop_guard());
            run_blocking(move || state.apply(image, &delta)).await
        };
        let (applied, unapplied) = tokio::join!(applying, self.read_ahead(&delta, &done));
        applied?;
        if somebody_leaves || changes_cordon {
            // A stopping broker waits until everybody has seen who leads in its place.
            self.lifecycle_state.beat_now();
        }
        unapplied
    }

    /// As [`BrokerMetadataObserver::next`], and gives signs of life meanwhile.
    async fn next_while_asked(&mut self) -> Result<Option<MetadataDelta>, BrokerError> {
        let lifecycle_state = Arc::clone(&self.lifecycle_state);
        let next = self.next();
        tokio::pin!(next);
        loop {
            tokio::select! {
                delta = &mut next => return delta,
                () = lifecycle_state.observer_probe.give() => {}
            }
        }
    }

    /// Replays the next event, if it brings records.
    async fn next(&mut self) -> Result<Option<MetadataDelta>, BrokerError> {
        let event = self.tail.next().await;
        self.replay_event(event).await
    }

    async fn replay_event(
        &mut self,
        event: Result<TailEvent, rpc::Error>,
    ) -> Result<Option<MetadataDelta>, BrokerError> {
        let unreadable = |error: rpc::Error| BrokerError::Metadata(error.to_string());
        let (offset, records, is_snapshot) = match event.map_err(unreadable)? {
            TailEvent::Entry { offset, records } => (offset, records, false),
            TailEvent::Snapshot { offset, records } => (offset, records, true),
            TailEvent::HighWatermark(_) => return Ok(None),
        };
        // One record about a broker may change all its partitions.
        let work = records.len() + self.image.partition_count();
        let (state, before) = (Arc::clone(&self.state), self.image.clone());
        let replaying = move || {
            let (image, delta) = if is_snapshot {
                replay_snapshot(&state, &before, offset, &records)?
            } else {
                replay_entry(&state, &before, offset, &records)?
            };
            let transfers = PlannedTransfers::between(&state.core, (&before, &image), &delta);
            Ok::<_, BrokerError>((image, delta, transfers))
        };
        let (image, delta, transfers) = match work <= SMALL_REPLAY_MAX {
            true => replaying()?,
            false => run_blocking(replaying).await??,
        };
        transfers
            .prepare(&self.state.core, offset, &mut self.transfer_failed_at)
            .await;
        self.image = image;
        Ok(Some(delta))
    }
}

fn replay_entry(
    state: &BrokerState,
    before: &MetadataImage,
    offset: MetadataOffset,
    records: &[MetadataRecord],
) -> Result<(MetadataImage, MetadataDelta), BrokerError> {
    let (image, delta) = replay_checked(state, before, offset, records)?;
    state.core.events.on_entry(before, &image, records);
    Ok((image, delta))
}

fn replay_snapshot(
    state: &BrokerState,
    before: &MetadataImage,
    offset: MetadataOffset,
    records: &[MetadataRecord],
) -> Result<(MetadataImage, MetadataDelta), BrokerError> {
    let (image, _) = replay_checked(state, &MetadataImage::empty(), offset, records)?;
    let delta = MetadataDelta::between(before, &image);
    state.core.events.on_entry(&image, &image, &[]);
    Ok((image, delta))
}

fn replay_checked(
    state: &BrokerState,
    base: &MetadataImage,
    offset: MetadataOffset,
    records: &[MetadataRecord],
) -> Result<(MetadataImage, MetadataDelta), BrokerError> {
    let misfit = |error: metadata::ReplayError| BrokerError::Metadata(error.to_string());
    let (image, delta) = replay(base, offset, records).map_err(misfit)?;
    state.check_cluster(&image)?;
    Ok((image, delta))
}
