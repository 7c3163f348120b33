//! What requests need to know of a planned leader change that the observer is still preparing.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use metadata::MetadataOffset;
use replication::PartitionKey;
use rpc::proto::requests::v1::{LeaderTransferRequest, LeaderTransferResponse};
use tokio::sync::watch;
use tokio::time::timeout;

/// The longest time for which a leader change is delayed.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(2);

/// Written only by the observer.
#[derive(Debug)]
pub(crate) struct LeaderTransferState {
    /// The metadata entry that is not applied yet, and the partitions that it gives to this broker or takes from it.
    pending: ArcSwapOption<(MetadataOffset, HashSet<PartitionKey>)>,
    /// The last entry whose new leaders need nothing more from this broker.
    released: watch::Sender<MetadataOffset>,
}

impl Default for LeaderTransferState {
    fn default() -> Self {
        Self {
            pending: ArcSwapOption::empty(),
            released: watch::Sender::new(-1),
        }
    }
}

impl LeaderTransferState {
    pub(crate) fn begin(&self, offset: MetadataOffset, partitions: HashSet<PartitionKey>) {
        self.pending.store(Some(Arc::new((offset, partitions))));
    }

    /// Call it once every entry that was read is applied.
    pub(crate) fn end(&self) {
        self.pending.store(None);
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.pending.load().is_some()
    }

    /// The pending entry, if it changes the leader of any of these partitions.
    pub(crate) fn pending_for(
        &self,
        mut keys: impl Iterator<Item = PartitionKey>,
    ) -> Option<MetadataOffset> {
        let pending = self.pending.load();
        let (offset, partitions) = pending.as_deref()?;
        keys.any(|key| partitions.contains(&key)).then_some(*offset)
    }

    pub(crate) fn release(&self, offset: MetadataOffset) {
        self.released.send_replace(offset);
    }

    /// Responds once the request's entry or a later one is released.
    pub(crate) fn serve(
        &self,
        request: LeaderTransferRequest,
    ) -> impl Future<Output = Option<LeaderTransferResponse>> + use<> {
        let mut released = self.released.subscribe();
        async move {
            let reached = released.wait_for(|last| *last >= request.metadata_offset);
            timeout(WAIT_MAX, reached).await.ok()?.ok()?;
            Some(LeaderTransferResponse {})
        }
    }
}
