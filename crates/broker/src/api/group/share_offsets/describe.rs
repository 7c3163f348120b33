//! `DescribeShareGroupOffsets` (90): the start offsets and the lag of share groups.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use coordinator::{GroupId, GroupRequest, GroupResponse};
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestTopic as RequestTopic,
    DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponseGroup as ResponseGroup,
    DescribeShareGroupOffsetsResponsePartition as ResponsePartition,
    DescribeShareGroupOffsetsResponseTopic as ResponseTopic,
};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, PartitionIndex, TopicId, Uuid};

use super::{TOPIC_DENIED, admit};
use crate::access::ClientIdentity;
use crate::api::RequestContext;
use crate::api::group::{GROUPS_MAX, handle_one, text};
use crate::coordinators::group::share_lag::{self, SharePartitionLag};
use crate::state::BrokerState;

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: DescribeShareGroupOffsetsRequest,
) -> ServiceReply {
    if request.groups.len() > GROUPS_MAX {
        return ServiceReply::Close("too many groups in one request");
    }
    let (image, mut named) = (ctx.image(), HashSet::new());
    let pending = request.groups.into_iter().map(|group| {
        let id = group.group_id;
        let reply = admit(ctx, Operation::Describe, &id).and_then(|()| {
            // The response for a repeated group may be a million times as large as its name.
            if !named.insert(id.clone()) {
                return Err((ErrorCode::InvalidRequest, None));
            }
            Ok(handle_one(ctx, &GroupRequest::SharePartitions(id.clone())))
        });
        let requested = group.topics.filter(|_| reply.is_ok()).map(|topics| {
            let topics = topics
                .into_iter()
                .map(|topic| requested_topic(ctx, &image, topic));
            topics.collect::<Vec<_>>()
        });
        (id, requested, reply)
    });
    let pending: Vec<_> = pending.collect();
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    ctx.respond_later(async move {
        let mut groups = Vec::with_capacity(pending.len());
        for (group_id, requested, reply) in pending {
            let initialized = match reply {
                Ok(reply) => match reply.response().await {
                    GroupResponse::SharePartitions(result) => result.map_err(|code| (code, None)),
                    _ => Err((ErrorCode::UnknownServerError, None)),
                },
                Err(error) => Err(error),
            };
            let mut group = ResponseGroup {
                group_id,
                ..ResponseGroup::default()
            };
            match initialized {
                Ok(initialized) => {
                    group.topics = requested
                        .unwrap_or_else(|| visible_topics(&state, &identity, &initialized));
                    add_offsets(&state, &mut group, &initialized).await;
                }
                Err((code, message)) => {
                    (group.error_code, group.error_message) = (code.to_wire(), message);
                }
            }
            groups.push(group);
        }
        DescribeShareGroupOffsetsResponse {
            groups,
            ..DescribeShareGroupOffsetsResponse::default()
        }
    })
}

/// A topic that the request names, without offsets. It has an id only if it exists and the client may describe it.
fn requested_topic(
    ctx: &RequestContext<'_>,
    image: &MetadataImage,
    topic: RequestTopic,
) -> ResponseTopic {
    let is_allowed = ctx.authorize_topic(Operation::Describe, &topic.topic_name);
    let known = image.topic(&topic.topic_name).filter(|_| is_allowed);
    let partitions = topic.partitions.iter().map(|index| {
        let mut partition = described(*index, SharePartitionLag::UNKNOWN);
        if !is_allowed {
            partition.error_code = ErrorCode::TopicAuthorizationFailed.to_wire();
            partition.error_message = Some(Str::from_static(TOPIC_DENIED));
        }
        partition
    });
    ResponseTopic {
        topic_id: known.map_or_else(Uuid::default, |topic| topic.id().0),
        partitions: partitions.collect(),
        topic_name: topic.topic_name,
    }
}

/// The group's topics that the client may describe, without offsets.
fn visible_topics(
    state: &BrokerState,
    identity: &ClientIdentity,
    initialized: &[(TopicId, PartitionIndex)],
) -> Vec<ResponseTopic> {
    let image = state.core.image();
    let authorizer = identity.guard(&state.core, &image);
    let topics = initialized
        .chunk_by(|a, b| a.0 == b.0)
        .filter_map(|partitions| {
            let topic = image.topic_by_id(partitions.first()?.0)?;
            let partitions =
                (partitions.iter()).map(|(_, index)| described(*index, SharePartitionLag::UNKNOWN));
            (authorizer.authorize(Operation::Describe, ResourceKind::Topic, topic.name())).then(
                || ResponseTopic {
                    topic_name: text(topic.name()),
                    topic_id: topic.id().0,
                    partitions: partitions.collect(),
                },
            )
        });
    topics.collect()
}

/// Fills in the offsets of the partitions that are initialized. Others have no state, so the share coordinator is not asked.
async fn add_offsets(
    state: &Arc<BrokerState>,
    group: &mut ResponseGroup,
    initialized: &[(TopicId, PartitionIndex)],
) {
    let mut wanted = BTreeSet::new();
    for topic in &group.topics {
        let keys = (topic.partitions.iter())
            .map(|partition| (TopicId(topic.topic_id), partition.partition_index));
        wanted.extend(keys.filter(|key| initialized.binary_search(key).is_ok()));
    }
    let (id, wanted) = (GroupId::from(&*group.group_id), Vec::from_iter(wanted));
    let results = share_lag::read(&state.coordinators, &id, &wanted).await;
    // Clients retry this only as the error of the whole group.
    if results.contains(&Err(ErrorCode::CoordinatorNotAvailable)) {
        group.error_code = ErrorCode::CoordinatorNotAvailable.to_wire();
        return group.topics.clear();
    }
    let results: HashMap<_, _> = wanted.into_iter().zip(results).collect();
    for topic in &mut group.topics {
        for partition in &mut topic.partitions {
            match results.get(&(TopicId(topic.topic_id), partition.partition_index)) {
                Some(Ok(lag)) => *partition = described(partition.partition_index, *lag),
                Some(Err(code)) => partition.error_code = code.to_wire(),
                None => {}
            }
        }
    }
}

fn described(partition_index: PartitionIndex, lag: SharePartitionLag) -> ResponsePartition {
    ResponsePartition {
        partition_index,
        start_offset: lag.start_offset,
        leader_epoch: lag.leader_epoch,
        lag: lag.lag,
        ..ResponsePartition::default()
    }
}
