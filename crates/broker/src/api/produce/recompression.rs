//! Batches for topics with a custom compression level are validated and recompressed on threads of their own. A high
//! level takes up to a second for each megabyte, for which a request thread would serve no other client.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use net::server::Reply;
use protocol::messages::produce::ProduceRequest;
use protocol::records::{Invalid, Validated, validate_for_append};
use security::acl::{Operation, ResourceKind};

use super::naming::topic_ref;
use crate::api::{Ctx, lookup};
use crate::partition::Partition;

/// How much larger than they arrived a request's batches may become while they wait for each other. A hundred bytes
/// can grow to a megabyte, so the batches beyond this limit are left to be compressed one by one when they are appended.
const GROWTH_BYTES_MAX: usize = 16 << 20;

/// The positions of a topic in the request and of a partition in that topic.
type Position = (usize, usize);

/// The batches as they have to be stored. Those that are missing are validated when they are appended, at the
/// default level.
pub(super) type RecompressedBatches = BTreeMap<Position, Result<Validated, Invalid>>;

/// Calls `resume` with the request's recompressed batches; at once if it has none to recompress.
pub(super) fn recompress(
    ctx: &Ctx<'_>,
    request: ProduceRequest,
    is_zstd_allowed: bool,
    resume: impl FnOnce(&Ctx<'_>, ProduceRequest, RecompressedBatches) -> Reply + Send + 'static,
) -> Reply {
    let batches = batches_to_recompress(ctx, &request);
    if batches.is_empty() {
        return resume(ctx, request, RecompressedBatches::new());
    }
    let state = Arc::clone(ctx.state);
    let recompressed = async move {
        let mut results = RecompressedBatches::new();
        let mut growth_bytes = 0;
        // One job for each batch, so that other connections take turns with a large request.
        for (position, partition, records) in batches {
            if growth_bytes > GROWTH_BYTES_MAX {
                break;
            }
            let sent_bytes = records.len();
            let rules = partition
                .settings()
                .rules(is_zstd_allowed, state.clock.wall_ms());
            let job = state
                .compressors
                .run_if_wanted(move |_| validate_for_append(&records, &rules));
            if let Ok(job) = job
                && let Ok(result) = job.await
            {
                if let Ok(Validated { batch, .. }) = &result {
                    growth_bytes += batch.bytes.len().saturating_sub(sent_bytes);
                }
                results.insert(position, result);
            }
        }
        results
    };
    ctx.defer(recompressed, move |ctx, results| {
        resume(ctx, request, results)
    })
}

/// The batches for partitions that are led here, have a custom level, and that the client may write to.
fn batches_to_recompress(
    ctx: &Ctx<'_>,
    request: &ProduceRequest,
) -> Vec<(Position, Arc<Partition>, Bytes)> {
    let mut batches = Vec::new();
    if !ctx
        .state
        .has_custom_compression_level
        .load(Ordering::Acquire)
    {
        return batches;
    }
    let image = ctx.image();
    for (topic_position, topic) in request.topic_data.iter().enumerate() {
        let topic_ref = topic_ref(ctx.version(), &topic.name, topic.topic_id);
        for (position, data) in topic.partition_data.iter().enumerate() {
            let Ok(partition) = lookup::find(ctx.state, &image, topic_ref, data.index) else {
                continue;
            };
            let name = &partition.topic_partition().topic;
            if partition.settings().compresses_at_custom_level()
                && partition.led_since().is_some()
                && ctx
                    .guard(&image)
                    .may(Operation::Write, ResourceKind::Topic, name)
            {
                let records = data.records.clone().unwrap_or_default().to_bytes();
                batches.push(((topic_position, position), partition, records));
            }
        }
    }
    batches
}
