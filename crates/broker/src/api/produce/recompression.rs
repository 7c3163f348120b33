//! The stage of `Produce` that validates and recompresses batches for topics with a custom compression level, on the
//! compressor threads. A high level takes up to a second for each megabyte, too long for a request thread.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::messages::produce::ProduceRequest;
use protocol::records::{AcceptedBatch, validate_for_append};

use super::{FIRST_VERSION_WITH_ZSTD, ResolvedBatch, ResolvedBatches, StageOutcome};
use crate::api::RequestContext;
use crate::state::BrokerState;

/// How much larger than they arrived a request's batches may become while they wait for each other. A hundred bytes
/// can grow to a megabyte, so the batches beyond this limit are left to be compressed one by one when they are appended.
const GROWTH_BYTES_MAX: usize = 16 << 20;

/// Whether a topic on this broker has ever had a custom compression level.
pub(super) fn is_needed(state: &BrokerState) -> bool {
    state
        .core
        .has_custom_compression_level
        .load(Ordering::Acquire)
}

/// A batch that gets no result here is validated when it is appended, and compressed at the default level.
pub(super) fn recompress(
    ctx: &RequestContext<'_>,
    _request: &ProduceRequest,
    mut batches: ResolvedBatches,
) -> StageOutcome {
    if !is_needed(ctx.state) || !batches.iter().flatten().any(needs_recompression) {
        return StageOutcome::Ready(batches);
    }
    let state = Arc::clone(ctx.state);
    let is_zstd_allowed = ctx.version() >= FIRST_VERSION_WITH_ZSTD;
    StageOutcome::Deferred(Box::pin(async move {
        let mut growth_bytes = 0;
        // One job for each batch, so that other connections take turns with a large request.
        for batch in &mut batches {
            let Ok(batch) = batch else { continue };
            if growth_bytes > GROWTH_BYTES_MAX || !needs_recompression(batch) {
                continue;
            }
            let (records, now_ms) = (batch.records.clone(), state.core.cluster_clock.append_ms());
            let rules = batch.partition.settings().rules(is_zstd_allowed, now_ms);
            let job = state
                .compressors
                .run_if_wanted(move |_| validate_for_append(&records, &rules));
            if let Ok(job) = job
                && let Ok(result) = job.await
            {
                if let Ok(AcceptedBatch { batch: stored, .. }) = &result {
                    growth_bytes += stored.bytes.len().saturating_sub(batch.records.len());
                }
                batch.recompressed = Some(result);
            }
        }
        batches
    }))
}

fn needs_recompression(batch: &ResolvedBatch) -> bool {
    batch.partition.settings().compresses_at_custom_level()
        && batch.partition.elected_epoch().is_some()
}
