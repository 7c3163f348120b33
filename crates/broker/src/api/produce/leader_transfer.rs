//! Holds a request while the leader of one of its partitions changes as planned. Until then neither broker could name a leader that
//! accepts records, and the producer would back off for far longer than the change takes.

use std::sync::Arc;

use protocol::messages::produce::ProduceRequest;

use super::{ResolvedBatches, StageOutcome};
use crate::api::RequestContext;

pub(super) fn await_leader_transfer(
    ctx: &RequestContext<'_>,
    _request: &ProduceRequest,
    batches: ResolvedBatches,
) -> StageOutcome {
    let core = &ctx.state.core;
    let keys = batches.iter().flatten().map(|batch| batch.partition.key());
    let Some(offset) = core.leader_transfers.pending_for(keys) else {
        return StageOutcome::Ready(batches);
    };
    let cache = Arc::clone(&core.metadata_cache);
    StageOutcome::Deferred(Box::pin(async move {
        let mut changes = cache.offsets();
        while cache.routing().offset() < offset && changes.changed().await.is_ok() {}
        batches
    }))
}
