//! `OffsetForLeaderEpoch`: where an epoch ends, so that a client or a replica finds out which of its
//! records this leader does not have (KIP-101, KIP-320).
//!
//! An epoch that is older than the local log ends at the local start offset at the latest, and the manifest has its exact
//! end. If the bucket is slow, the response has the upper bound, which never makes a consumer see a false truncation.

use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopicResult,
};
use security::acl::{CLUSTER, Operation, ResourceKind};
use tokio::time::timeout;
use types::{ErrorCode, LeaderEpoch, Offset};

use super::RequestContext;
use super::lookup::{self, TopicRef};
use crate::partition::{EpochEnd, Partition};
use crate::remote::read as remote_read;

/// "No such offset", on the wire.
const NO_OFFSET: Offset = -1;
/// How many manifests a request waits for at a time.
const MANIFEST_LOOKUPS_MAX: usize = 16;

pub(crate) fn handle(
    ctx: &RequestContext<'_>,
    request: OffsetForLeaderEpochRequest,
) -> ServiceReply {
    let image = ctx.image();
    let authorizer = ctx.guard(&image);
    let is_replica = authorizer.authorize(Operation::ClusterAction, ResourceKind::Cluster, CLUSTER);
    let may_see = |topic: &str| match is_replica {
        true => Ok(()),
        false => ctx.check_topic(Operation::Describe, TopicRef::Name(topic)),
    };
    let mut response = OffsetForLeaderEpochResponse::default();
    let mut in_bucket = Vec::new();
    for topic in request.topics {
        let checked = may_see(&topic.topic);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for asked in topic.partitions {
            let found = checked.and_then(|()| epoch_end(ctx, &image, &topic.topic, &asked));
            let position = (response.topics.len(), partitions.len());
            let end = found.map(|(partition, end)| {
                if may_end_in_bucket(&partition, LeaderEpoch(asked.leader_epoch), end) {
                    in_bucket.push((position, partition, asked.clone()));
                }
                end
            });
            partitions.push(answer(&asked, end));
        }
        response.topics.push(OffsetForLeaderTopicResult {
            topic: topic.topic,
            partitions,
        });
    }
    if in_bucket.is_empty() {
        return ctx.respond(&response);
    }
    let state = Arc::clone(ctx.state);
    ctx.respond_later(async move {
        let state = &*state;
        let mut ends = stream::iter(in_bucket)
            .map(|(position, partition, asked)| async move {
                let end = remote_read::epoch_end(
                    &state.remote,
                    &partition,
                    LeaderEpoch(asked.leader_epoch),
                )
                .await?;
                Some((position, answer(&asked, Ok(end))))
            })
            .buffer_unordered(MANIFEST_LOOKUPS_MAX);
        let refining = async {
            while let Some(found) = ends.next().await {
                if let Some(((topic, partition), exact)) = found {
                    response.topics[topic].partitions[partition] = exact;
                }
            }
        };
        let _elapsed = timeout(remote_read::fetch_max_wait(&state.remote), refining).await;
        response
    })
}

/// Whether the manifest may have an earlier end for the epoch than the local log has.
fn may_end_in_bucket(partition: &Partition, epoch: LeaderEpoch, local: EpochEnd) -> bool {
    partition.tiered_pointer().is_some_and(|pointer| {
        (epoch < pointer.last_epoch || !pointer.last_epoch.is_known())
            && (pointer.start_offset + 1..=partition.log_start_offset()).contains(&local.end_offset)
    })
}

fn epoch_end(
    ctx: &RequestContext<'_>,
    image: &MetadataImage,
    topic: &str,
    asked: &OffsetForLeaderPartition,
) -> Result<(Arc<Partition>, EpochEnd), ErrorCode> {
    let topic = TopicRef::Name(topic);
    let partition = lookup::find(ctx.state, image, topic, asked.partition)?;
    let current = LeaderEpoch(asked.current_leader_epoch);
    let end = partition.epoch_end(current, LeaderEpoch(asked.leader_epoch));
    let (end, state) = (end.map_err(lookup::code_of)?, ctx.state);
    // The epoch may be that of a successor, and consumers reset their position if it is unknown.
    if end.end_offset == NO_OFFSET
        && !state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache)
    {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    Ok((partition, end))
}

fn answer(asked: &OffsetForLeaderPartition, end: Result<EpochEnd, ErrorCode>) -> EpochEndOffset {
    let nothing = EpochEnd {
        leader_epoch: LeaderEpoch::NONE,
        end_offset: NO_OFFSET,
    };
    let (error, end) = match end {
        Ok(end) => (ErrorCode::None, end),
        Err(error) => (error, nothing),
    };
    EpochEndOffset {
        error_code: error.to_wire(),
        partition: asked.partition,
        leader_epoch: end.leader_epoch.0,
        end_offset: end.end_offset,
    }
}
