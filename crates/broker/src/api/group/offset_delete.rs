//! `OffsetDelete` (47): forgets offsets of topics that the group does not read any more.

use std::collections::HashMap;

use coordinator::{GroupRequest, GroupResponse};
use net::server::ServiceReply;
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
};
use security::acl::Operation;
use types::ErrorCode;

use super::{audit_offsets, respond};
use crate::api::RequestContext;

pub(crate) fn handle(ctx: &RequestContext<'_>, mut request: OffsetDeleteRequest) -> ServiceReply {
    let image = ctx.image();
    let mut unknown = Vec::new();
    for topic in &mut request.topics {
        let known = image.topic(&topic.name);
        let may_read = ctx.authorize_topic(Operation::Read, &topic.name);
        let code = match may_read {
            true => ErrorCode::UnknownTopicOrPartition,
            false => ErrorCode::TopicAuthorizationFailed,
        };
        let exists =
            |index| may_read && known.is_some_and(|known| known.partition(index).is_some());
        let missing = topic
            .partitions
            .extract_if(.., |partition| !exists(partition.partition_index));
        let partitions: Vec<_> = missing
            .map(|partition| OffsetDeleteResponsePartition {
                partition_index: partition.partition_index,
                error_code: code.to_wire(),
            })
            .collect();
        if !partitions.is_empty() {
            unknown.push(OffsetDeleteResponseTopic {
                name: topic.name.clone(),
                partitions,
            });
        }
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    let (audit, group) = (ctx.auditor("deleted offsets"), request.group_id.clone());
    respond(
        ctx,
        &GroupRequest::OffsetDelete(request),
        move |answer| match answer {
            GroupResponse::OffsetDelete(response) => {
                let topics = response.topics.iter();
                let changed = topics.filter(|topic| {
                    topic
                        .partitions
                        .iter()
                        .any(|partition| partition.error_code == ErrorCode::None.to_wire())
                });
                audit_offsets(audit, &group, changed.map(|topic| &*topic.name));
                Some(merged(response, unknown))
            }
            _ => None,
        },
    )
}

/// The group's answer, and what it was not asked about.
fn merged(
    mut response: OffsetDeleteResponse,
    unknown: Vec<OffsetDeleteResponseTopic>,
) -> OffsetDeleteResponse {
    if response.error_code != ErrorCode::None.to_wire() {
        return response;
    }
    // A request may name any number of topics that do not exist: each is looked up once.
    let answered = response.topics.iter().enumerate();
    let places: HashMap<_, _> = answered
        .map(|(index, topic)| (topic.name.clone(), index))
        .collect();
    for topic in unknown {
        let place = places.get(&topic.name);
        match place.and_then(|index| response.topics.get_mut(*index)) {
            Some(answered) => answered.partitions.extend(topic.partitions),
            None => response.topics.push(topic),
        }
    }
    response
}
