//! `OffsetCommit` (8): how far a group has come.
//!
//! Topics and partitions that do not exist are answered here, and the others go to the group with name and
//! id: it keeps names, and ids tell a topic from another one that had its name before.

use std::collections::HashMap;
use std::sync::Arc;

use coordinator::{GroupRequest, GroupResponse};
use metadata::{MetadataImage, TopicImage};
use net::server::ServiceReply;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse,
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, TopicId};

use super::{audit_offsets, respond, text};
use crate::access::ClientIdentity;
use crate::api::RequestContext;
use crate::api::lookup::TopicRef;

/// Since which version topics go by id.
const FIRST_VERSION_BY_ID: i16 = 10;

pub(crate) fn handle(ctx: &RequestContext<'_>, mut request: OffsetCommitRequest) -> ServiceReply {
    let unknown = take_refused(ctx, &mut request, ctx.version() >= FIRST_VERSION_BY_ID);
    if request.topics.is_empty() {
        return ctx.respond(&OffsetCommitResponse {
            topics: unknown,
            ..OffsetCommitResponse::default()
        });
    }
    let is_of_member = request.generation_id_or_member_epoch >= 0;
    let audit = (!is_of_member).then(|| non_member_auditor(ctx, &request));
    respond(
        ctx,
        &GroupRequest::OffsetCommit(request),
        move |answer| match answer {
            GroupResponse::OffsetCommit(response) => {
                if let Some(audit) = audit {
                    audit(&response);
                }
                Some(merged(response, unknown))
            }
            _ => None,
        },
    )
}

/// Logs a successful commit from outside the group, which is how tools reset offsets.
fn non_member_auditor(
    ctx: &RequestContext<'_>,
    request: &OffsetCommitRequest,
) -> impl FnOnce(&OffsetCommitResponse) + Send + use<> {
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    let (audit, group) = (
        ctx.auditor("committed offsets as a non-member"),
        request.group_id.clone(),
    );
    let client_id = ctx.client_id().to_owned();
    // Responses of newer versions have no names.
    let topics: Vec<_> = request
        .topics
        .iter()
        .map(|topic| topic.name.clone())
        .collect();
    move |response| {
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        if partitions.any(|partition| partition.error_code == ErrorCode::None.to_wire())
            && state.audit.is_new_committer(
                state.core.clock.monotonic(),
                (identity.named(), &client_id, &group, &topics),
            )
        {
            audit_offsets(audit, &group, topics.iter().map(|topic| &**topic));
        }
    }
}

/// Takes out of the request what the group need not be asked about, and returns the answers to it.
pub(super) fn take_refused(
    ctx: &RequestContext<'_>,
    request: &mut OffsetCommitRequest,
    by_id: bool,
) -> Vec<OffsetCommitResponseTopic> {
    // Without the right to the group, that is the answer for all topics.
    if !ctx.authorize(Operation::Read, ResourceKind::Group, &request.group_id) {
        return Vec::new();
    }
    let mut refused = take_denied(ctx, request, by_id);
    refused.extend(split(&ctx.image(), request, by_id));
    refused
}

/// Takes out of the request the topics that the client may not read, and returns the answers to them.
fn take_denied(
    ctx: &RequestContext<'_>,
    request: &mut OffsetCommitRequest,
    by_id: bool,
) -> Vec<OffsetCommitResponseTopic> {
    let is_denied = |topic: &mut OffsetCommitRequestTopic| {
        let named = match by_id {
            true => TopicRef::Id(TopicId(topic.topic_id)),
            false => TopicRef::Name(&topic.name),
        };
        // What does not exist is answered below.
        ctx.check_topic(Operation::Read, named) == Err(ErrorCode::TopicAuthorizationFailed)
    };
    let denied = request.topics.extract_if(.., is_denied);
    let answers = denied.map(|topic| OffsetCommitResponseTopic {
        partitions: topic
            .partitions
            .iter()
            .map(|partition| OffsetCommitResponsePartition {
                partition_index: partition.partition_index,
                error_code: ErrorCode::TopicAuthorizationFailed.to_wire(),
            })
            .collect(),
        name: topic.name,
        topic_id: topic.topic_id,
    });
    answers.collect()
}

/// Takes out of the request what does not exist, and returns the answers to it.
fn split(
    image: &MetadataImage,
    request: &mut OffsetCommitRequest,
    by_id: bool,
) -> Vec<OffsetCommitResponseTopic> {
    let mut unknown = Vec::new();
    for topic in &mut request.topics {
        let known = if by_id {
            image.topic_by_id(TopicId(topic.topic_id))
        } else {
            image.topic(&topic.name)
        };
        let code = match known {
            None if by_id => ErrorCode::UnknownTopicId,
            _ => ErrorCode::UnknownTopicOrPartition,
        };
        if let Some(known) = known {
            topic.name = text(known.name());
            topic.topic_id = known.id().0;
        }
        unknown.extend(refused(topic, known, code));
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    unknown
}

/// Takes the partitions out that do not exist.
fn refused(
    topic: &mut OffsetCommitRequestTopic,
    known: Option<&TopicImage>,
    code: ErrorCode,
) -> Option<OffsetCommitResponseTopic> {
    let exists = |index| known.is_some_and(|known| known.partition(index).is_some());
    let missing = topic
        .partitions
        .extract_if(.., |partition| !exists(partition.partition_index));
    let partitions: Vec<_> = missing
        .map(|partition| OffsetCommitResponsePartition {
            partition_index: partition.partition_index,
            error_code: code.to_wire(),
        })
        .collect();
    (!partitions.is_empty()).then(|| OffsetCommitResponseTopic {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions,
    })
}

/// The group's answer, and what it was not asked about. A request may name any number of topics that
/// do not exist: each is looked up once.
pub(super) fn merged(
    mut response: OffsetCommitResponse,
    unknown: Vec<OffsetCommitResponseTopic>,
) -> OffsetCommitResponse {
    let answered = response.topics.iter().enumerate();
    let places: HashMap<_, _> = answered
        .map(|(index, topic)| ((topic.name.clone(), topic.topic_id), index))
        .collect();
    for topic in unknown {
        let place = places.get(&(topic.name.clone(), topic.topic_id));
        match place.and_then(|index| response.topics.get_mut(*index)) {
            Some(answered) => answered.partitions.extend(topic.partitions),
            None => response.topics.push(topic),
        }
    }
    response
}
