//! `AlterShareGroupOffsets` (91) and `DeleteShareGroupOffsets` (92): reset and delete the start offsets of an empty share group.

mod describe;

use coordinator::{GroupRequest, GroupResponse};
use metadata::feature::serves_share_groups;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestTopic,
    AlterShareGroupOffsetsResponse, AlterShareGroupOffsetsResponsePartition,
    AlterShareGroupOffsetsResponseTopic,
};
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
    DeleteShareGroupOffsetsResponseTopic,
};
use security::acl::{Operation, ResourceKind};
use types::ErrorCode;

pub(crate) use self::describe::describe;
use super::{audit_offsets, respond};
use crate::api::RequestContext;

const TOPIC_DENIED: &str = "Topic authorization failed.";
const NO_ERROR: i16 = 0;

/// Checks that share groups are served and that the client may do this to the group.
fn admit(
    ctx: &RequestContext<'_>,
    operation: Operation,
    group_id: &str,
) -> Result<(), (ErrorCode, Option<Str>)> {
    let image = ctx.image();
    if !serves_share_groups(&image) {
        return Err((ErrorCode::UnsupportedVersion, None));
    }
    if !ctx.authorize(operation, ResourceKind::Group, group_id) {
        let message = Str::from_static("Group authorization failed.");
        return Err((ErrorCode::GroupAuthorizationFailed, Some(message)));
    }
    Ok(())
}

pub(crate) fn alter(
    ctx: &RequestContext<'_>,
    mut request: AlterShareGroupOffsetsRequest,
) -> ServiceReply {
    if let Err((code, error_message)) = admit(ctx, Operation::Read, &request.group_id) {
        return ctx.respond(&AlterShareGroupOffsetsResponse {
            error_code: code.to_wire(),
            error_message,
            ..AlterShareGroupOffsetsResponse::default()
        });
    }
    let denied = (request.topics).extract_if(.., |topic| {
        !ctx.authorize_topic(Operation::Read, &topic.topic_name)
    });
    let denied: Vec<_> = denied.map(denied_alter).collect();
    let (audit, group) = (
        ctx.auditor("altered share group offsets"),
        request.group_id.clone(),
    );
    respond(
        ctx,
        &GroupRequest::AlterShareOffsets(request),
        move |response| {
            let GroupResponse::AlterShareOffsets(mut response) = response else {
                return None;
            };
            let altered = (response.responses.iter()).filter(|topic| {
                topic
                    .partitions
                    .iter()
                    .any(|partition| partition.error_code == NO_ERROR)
            });
            audit_offsets(audit, &group, altered.map(|topic| &*topic.topic_name));
            if response.error_code == NO_ERROR {
                response.responses.extend(denied);
            }
            Some(response)
        },
    )
}

fn denied_alter(topic: AlterShareGroupOffsetsRequestTopic) -> AlterShareGroupOffsetsResponseTopic {
    let partitions =
        topic
            .partitions
            .iter()
            .map(|partition| AlterShareGroupOffsetsResponsePartition {
                partition_index: partition.partition_index,
                error_code: ErrorCode::TopicAuthorizationFailed.to_wire(),
                error_message: Some(Str::from_static(TOPIC_DENIED)),
            });
    AlterShareGroupOffsetsResponseTopic {
        partitions: partitions.collect(),
        topic_name: topic.topic_name,
        ..AlterShareGroupOffsetsResponseTopic::default()
    }
}

pub(crate) fn delete(
    ctx: &RequestContext<'_>,
    mut request: DeleteShareGroupOffsetsRequest,
) -> ServiceReply {
    if let Err((code, error_message)) = admit(ctx, Operation::Delete, &request.group_id) {
        return ctx.respond(&DeleteShareGroupOffsetsResponse {
            error_code: code.to_wire(),
            error_message,
            ..DeleteShareGroupOffsetsResponse::default()
        });
    }
    let denied = (request.topics).extract_if(.., |topic| {
        !ctx.authorize_topic(Operation::Read, &topic.topic_name)
    });
    let denied = denied.map(|topic| DeleteShareGroupOffsetsResponseTopic {
        topic_name: topic.topic_name,
        error_code: ErrorCode::TopicAuthorizationFailed.to_wire(),
        error_message: Some(Str::from_static(TOPIC_DENIED)),
        ..DeleteShareGroupOffsetsResponseTopic::default()
    });
    let denied: Vec<_> = denied.collect();
    let (audit, group) = (
        ctx.auditor("deleted share group offsets"),
        request.group_id.clone(),
    );
    respond(
        ctx,
        &GroupRequest::DeleteShareOffsets(request),
        move |response| {
            let GroupResponse::DeleteShareOffsets(mut response) = response else {
                return None;
            };
            let deleted = response
                .responses
                .iter()
                .filter(|topic| topic.error_code == NO_ERROR);
            audit_offsets(audit, &group, deleted.map(|topic| &*topic.topic_name));
            if response.error_code == NO_ERROR {
                response.responses.extend(denied);
            }
            Some(response)
        },
    )
}
