//! What the rest of the broker needs to know of a planned leader change that the observer is still preparing.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use metadata::MetadataOffset;
use replication::PartitionKey;
use rpc::proto::requests::v1::{LeaderTransferRequest, LeaderTransferResponse};
use tokio::sync::watch;
use tokio::time::timeout;

/// A new leader hears at this interval that its wait is not in vain.
const RESPONSE_DELAY_MAX: Duration = Duration::from_millis(500);

/// Written only by the observer.
#[derive(Debug, Default)]
pub(crate) struct LeaderTransferState {
    /// The metadata entry that is not applied yet, and the partitions that it gives to this broker or takes from it.
    pending: ArcSwapOption<(MetadataOffset, HashSet<PartitionKey>)>,
    release: watch::Sender<Release>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Release {
    /// The last entry whose new leaders need nothing more from this broker.
    offset: Option<MetadataOffset>,
    /// Whether those of the next entry are catching up.
    is_waiting: bool,
}

impl LeaderTransferState {
    pub(crate) fn begin(&self, offset: MetadataOffset, partitions: HashSet<PartitionKey>) {
        self.pending.store(Some(Arc::new((offset, partitions))));
        self.release
            .send_modify(|release| release.is_waiting = true);
    }

    pub(crate) fn release(&self, offset: MetadataOffset) {
        self.release.send_replace(Release {
            offset: Some(offset),
            is_waiting: false,
        });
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

    /// Completes once no new leader is catching up with this broker, and returns whether one was.
    pub(crate) async fn wait_for_successors(&self) -> bool {
        let mut changes = self.release.subscribe();
        let was_waiting = changes.borrow().is_waiting;
        drop(changes.wait_for(|release| !release.is_waiting).await);
        was_waiting
    }

    /// Responds to a new leader.
    pub(crate) fn serve(
        &self,
        request: LeaderTransferRequest,
    ) -> impl Future<Output = Option<LeaderTransferResponse>> + use<> {
        let mut changes = self.release.subscribe();
        let is_released = move |release: &Release| release.offset >= Some(request.metadata_offset);
        async move {
            drop(timeout(RESPONSE_DELAY_MAX, changes.wait_for(is_released)).await);
            let release = *changes.borrow();
            Some(LeaderTransferResponse {
                is_released: is_released(&release),
                is_waiting: release.is_waiting,
            })
        }
    }
}
