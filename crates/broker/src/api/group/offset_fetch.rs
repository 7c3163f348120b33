//! `OffsetFetch` (9): how far groups have come.
//!
//! Until version 7 one group is asked, since version 8 many, each with a code of its own. Since version 10
//! topics go by id: they are translated on the way in and on the way out.

use std::sync::Arc;

use coordinator::{GroupRequest, GroupResponse};
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use security::acl::{Authorizer, Operation, ResourceKind};
use types::{ErrorCode, TopicId};

use super::librdkafka_retries::LibrdkafkaRetries;
use super::{respond, respond_all, text};
use crate::access::ClientIdentity;
use crate::api::RequestContext;

/// Since which version an answer has a code of its own, beside those of its partitions.
const FIRST_VERSION_WITH_CODE: i16 = 2;
/// Since which version many groups are asked at once.
const FIRST_VERSION_WITH_GROUPS: i16 = 8;
/// Since which version topics go by id.
const FIRST_VERSION_BY_ID: i16 = 10;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: OffsetFetchRequest) -> ServiceReply {
    let core = Arc::clone(&ctx.state.core);
    let confirm = async move {
        let (clock, cache) = (&*core.clock, &core.metadata_cache);
        // Without a lease, the controllers are probably unreachable.
        core.lease.is_valid(clock, cache)
            && (core.read_barrier.pass(clock, &core.controllers, cache)).await
    };
    ctx.defer(confirm, move |ctx, is_metadata_current| {
        if ctx.version() < FIRST_VERSION_WITH_GROUPS {
            single(ctx, request, is_metadata_current)
        } else {
            batched(ctx, request, is_metadata_current)
        }
    })
}

fn batched(
    ctx: &RequestContext<'_>,
    request: OffsetFetchRequest,
    is_metadata_current: bool,
) -> ServiceReply {
    let version = ctx.version();
    let require_stable = request.require_stable;
    let mut asked = Vec::with_capacity(request.groups.len());
    let mut unknown = Vec::with_capacity(request.groups.len());
    for mut group in request.groups {
        let mut missing = match version >= FIRST_VERSION_BY_ID {
            true => take_unknown(&ctx.image(), &mut group),
            false => Vec::new(),
        };
        missing.extend(take_denied(ctx, &mut group));
        unknown.push((missing, LibrdkafkaRetries::of(ctx, &group)));
        asked.push(GroupRequest::OffsetFetch {
            group,
            require_stable,
            is_metadata_current,
        });
    }
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    respond_all(ctx, asked.into_iter(), move |answers| {
        let image = state.core.image();
        let authorizer = identity.guard(&state.core, &image);
        let answers = answers.into_iter().filter_map(|answer| match answer {
            GroupResponse::OffsetFetch(group) => Some(visible(group, authorizer)),
            _ => None,
        });
        let mut groups: Vec<_> = answers
            .zip(unknown)
            .map(|(group, (unknown, retries))| merged(group, unknown, retries))
            .collect();
        if version >= FIRST_VERSION_BY_ID {
            groups.iter_mut().for_each(|group| name_ids(&image, group));
        }
        OffsetFetchResponse {
            groups,
            ..OffsetFetchResponse::default()
        }
    })
}

/// Names the topics, and takes those out that do not exist. Returns the answers to them.
fn take_unknown(
    image: &MetadataImage,
    group: &mut OffsetFetchRequestGroup,
) -> Vec<OffsetFetchResponseTopics> {
    let mut unknown = Vec::new();
    let Some(topics) = &mut group.topics else {
        return unknown;
    };
    topics.retain_mut(|topic| {
        if let Some(known) = image.topic_by_id(TopicId(topic.topic_id)) {
            topic.name = text(known.name());
            return true;
        }
        unknown.push(refused(topic, ErrorCode::UnknownTopicId));
        false
    });
    unknown
}

/// Takes the topics out that the client may not see, and returns the answers to them.
fn take_denied(
    ctx: &RequestContext<'_>,
    group: &mut OffsetFetchRequestGroup,
) -> Vec<OffsetFetchResponseTopics> {
    let Some(topics) = &mut group.topics else {
        return Vec::new();
    };
    let is_denied = |topic: &mut OffsetFetchRequestTopics| {
        !ctx.authorize_topic(Operation::Describe, &topic.name)
    };
    let denied = topics.extract_if(.., is_denied);
    denied
        .map(|topic| refused(&topic, ErrorCode::TopicAuthorizationFailed))
        .collect()
}

/// Leaves out what was not asked for by name and the client may not see.
fn visible(
    mut group: OffsetFetchResponseGroup,
    authorizer: Authorizer<'_>,
) -> OffsetFetchResponseGroup {
    let may_see = |name: &str| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name);
    group.topics.retain(|topic| may_see(&topic.name));
    group
}

pub(super) fn refused(
    topic: &OffsetFetchRequestTopics,
    code: ErrorCode,
) -> OffsetFetchResponseTopics {
    let partitions = topic.partition_indexes.iter();
    OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: partitions
            .map(|index| OffsetFetchResponsePartitions {
                partition_index: *index,
                committed_offset: -1,
                committed_leader_epoch: -1,
                metadata: Some(Str::new()),
                error_code: code.to_wire(),
            })
            .collect(),
    }
}

fn merged(
    mut group: OffsetFetchResponseGroup,
    unknown: Vec<OffsetFetchResponseTopics>,
    retries: Option<LibrdkafkaRetries>,
) -> OffsetFetchResponseGroup {
    if let Some(retries) = retries {
        retries.apply(&mut group);
    }
    if group.error_code == ErrorCode::None.to_wire() {
        group.topics.extend(unknown);
    }
    group
}

/// Gives every topic its id. A topic that is gone has none, and no client could ask for it.
fn name_ids(image: &MetadataImage, group: &mut OffsetFetchResponseGroup) {
    group.topics.retain_mut(|topic| {
        if topic.topic_id.is_zero() {
            topic.topic_id = match image.topic(&topic.name) {
                Some(known) => known.id().0,
                None => return false,
            };
        }
        true
    });
}

/// One group, in the words of older versions.
fn single(
    ctx: &RequestContext<'_>,
    request: OffsetFetchRequest,
    is_metadata_current: bool,
) -> ServiceReply {
    let version = ctx.version();
    let topics = request.topics.map(|topics| {
        let topics = topics.into_iter();
        let asked = topics.map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        asked.collect::<Vec<_>>()
    });
    let mut group = OffsetFetchRequestGroup {
        group_id: request.group_id,
        topics,
        ..OffsetFetchRequestGroup::default()
    };
    let named = group.topics.clone().unwrap_or_default();
    let denied = take_denied(ctx, &mut group);
    let retries = LibrdkafkaRetries::of(ctx, &group);
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    let request = GroupRequest::OffsetFetch {
        group,
        require_stable: request.require_stable,
        is_metadata_current,
    };
    respond(ctx, &request, move |answer| {
        let GroupResponse::OffsetFetch(group) = answer else {
            return None;
        };
        if group.error_code != ErrorCode::None.to_wire() && version < FIRST_VERSION_WITH_CODE {
            return Some(refused_everywhere(named, group.error_code));
        }
        let image = state.core.image();
        let group = merged(
            visible(group, identity.guard(&state.core, &image)),
            denied,
            retries,
        );
        Some(OffsetFetchResponse {
            error_code: group.error_code,
            topics: group.topics.into_iter().map(older).collect(),
            ..OffsetFetchResponse::default()
        })
    })
}

/// The oldest versions can say only of a partition what is wrong.
fn refused_everywhere(
    topics: Vec<OffsetFetchRequestTopics>,
    error_code: i16,
) -> OffsetFetchResponse {
    let partition = |partition_index| OffsetFetchResponsePartition {
        partition_index,
        committed_offset: -1,
        committed_leader_epoch: -1,
        metadata: Some(Str::new()),
        error_code,
    };
    let topics = topics.into_iter().map(|topic| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partition_indexes.into_iter().map(partition).collect(),
    });
    OffsetFetchResponse {
        topics: topics.collect(),
        ..OffsetFetchResponse::default()
    }
}

fn older(topic: OffsetFetchResponseTopics) -> OffsetFetchResponseTopic {
    let partitions = topic.partitions.into_iter();
    OffsetFetchResponseTopic {
        name: topic.name,
        partitions: partitions
            .map(|partition| OffsetFetchResponsePartition {
                partition_index: partition.partition_index,
                committed_offset: partition.committed_offset,
                committed_leader_epoch: partition.committed_leader_epoch,
                metadata: partition.metadata,
                error_code: partition.error_code,
            })
            .collect(),
    }
}
