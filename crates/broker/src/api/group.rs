//! Passes requests to the group coordinator on this broker, and encodes its responses.
//!
//! One file per API below; what they share is here. The decisions are made in the crate `coordinator`.

pub(super) mod consumer_group_describe;
pub(super) mod consumer_group_heartbeat;
pub(super) mod delete_groups;
pub(super) mod describe_groups;
mod librdkafka_retries;
pub(super) mod list_groups;
pub(super) mod membership;
pub(super) mod offset_commit;
pub(super) mod offset_delete;
pub(super) mod offset_fetch;
pub(super) mod share;
pub(super) mod share_offsets;
pub(super) mod streams;
pub(super) mod txn_offset_commit;

use std::collections::HashSet;

use coordinator::{GroupCaller, GroupRequest, GroupResponse};
use metadata::MetadataImage;
use metadata::feature::GROUP_VERSION;
use net::server::ServiceReply;
use protocol::{Message, Str};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, Uuid, java_host_address};

use super::RequestContext;
use crate::access;
use crate::coordinators::group::GroupReply;
use crate::partition::VerificationGuard;
use crate::random::random;

/// The message for a group that is not described because of its topics.
const HIDDEN_TOPICS: &str =
    "The group has described topic(s) that the client is not authorized to describe.";

/// Passes a request to its group.
fn handle_one(ctx: &RequestContext<'_>, request: &GroupRequest) -> GroupReply {
    handle_verified(ctx, request, VerificationGuard::UNASKED)
}

/// Authorizes the request and passes it to its group. The guard is needed for offsets in a transaction.
fn handle_verified(
    ctx: &RequestContext<'_>,
    request: &GroupRequest,
    guard: VerificationGuard,
) -> GroupReply {
    let operation = match request {
        GroupRequest::OffsetFetch { .. }
        | GroupRequest::Describe(_)
        | GroupRequest::ConsumerDescribe(_)
        | GroupRequest::ShareDescribe(_)
        | GroupRequest::SharePartitions(_)
        | GroupRequest::StreamsDescribe(_) => Operation::Describe,
        GroupRequest::Delete(_)
        | GroupRequest::OffsetDelete(_)
        | GroupRequest::DeleteShareOffsets(_) => Operation::Delete,
        _ => Operation::Read,
    };
    if !ctx.authorize(operation, ResourceKind::Group, request.group_id()) {
        return GroupReply::Now(request.refused(ErrorCode::GroupAuthorizationFailed));
    }
    let caller = GroupCaller {
        client_id: ctx.client_id().into(),
        client_host: format!("/{}", java_host_address(ctx.connection.peer.ip())).into(),
        version: ctx.version(),
        fresh_id: Uuid::from_bytes(random()),
        topic_filter: match request {
            GroupRequest::ConsumerHeartbeat(_) => {
                access::topic_filter(&ctx.state.core, ctx.connection)
            }
            _ => None,
        },
    };
    ctx.state
        .coordinators
        .groups
        .handle(&caller, request, guard)
}

/// Passes a request to its group. `finish` turns the group's response into the message. It returns `None` for a
/// response of another kind, which is a bug and closes the connection.
fn respond<M: Message>(
    ctx: &RequestContext<'_>,
    request: &GroupRequest,
    finish: impl FnOnce(GroupResponse) -> Option<M> + Send + 'static,
) -> ServiceReply {
    respond_to(ctx, handle_one(ctx, request), finish)
}

fn respond_to<M: Message>(
    ctx: &RequestContext<'_>,
    reply: GroupReply,
    finish: impl FnOnce(GroupResponse) -> Option<M> + Send + 'static,
) -> ServiceReply {
    match reply {
        GroupReply::Now(response) => match finish(response) {
            Some(response) => ctx.respond(&response),
            None => {
                ServiceReply::Close("the group coordinator returned a response of the wrong type")
            }
        },
        reply @ GroupReply::Later { .. } => {
            let responder = ctx.responder();
            ServiceReply::Later(Box::pin(async move {
                let response = finish(reply.response().await)?;
                responder.encode(&response)
            }))
        }
    }
}

/// As [`respond`], for a request that waits for the group's other members. The group copies what it keeps of it.
fn respond_after_others<M: Message>(
    ctx: &RequestContext<'_>,
    request: &GroupRequest,
    finish: impl FnOnce(GroupResponse) -> Option<M> + Send + 'static,
) -> ServiceReply {
    /// The refusal that is kept ready, and the channel for the response.
    const HELD_BYTES: usize = 1024;
    match respond(ctx, request, finish) {
        ServiceReply::Later(response_frame) => ServiceReply::Waiting {
            held_bytes: HELD_BYTES,
            response_frame,
        },
        reply => reply,
    }
}

/// Groups in one request. A name of a few bytes becomes a response of a few hundred.
const GROUPS_MAX: usize = 100_000;

/// Passes requests to many groups, and collects their responses in order. A repeated group is
/// rejected: its response may be a million times as large as its name.
fn respond_all<M: Message>(
    ctx: &RequestContext<'_>,
    requests: impl ExactSizeIterator<Item = GroupRequest>,
    finish: impl FnOnce(Vec<GroupResponse>) -> M + Send + 'static,
) -> ServiceReply {
    if requests.len() > GROUPS_MAX {
        return ServiceReply::Close("too many groups in one request");
    }
    let mut named: HashSet<Str> = HashSet::new();
    let replies: Vec<GroupReply> = requests
        .map(|request| match named.insert(request.group_id().clone()) {
            true => handle_one(ctx, &request),
            false => GroupReply::Now(request.refused(ErrorCode::InvalidRequest)),
        })
        .collect();
    if replies
        .iter()
        .all(|reply| matches!(reply, GroupReply::Now(_)))
    {
        let now = |reply| match reply {
            GroupReply::Now(response) => Some(response),
            GroupReply::Later { .. } => None,
        };
        return ctx.respond(&finish(replies.into_iter().filter_map(now).collect()));
    }
    ctx.respond_later(async move {
        let mut responses = Vec::with_capacity(replies.len());
        for reply in replies {
            responses.push(reply.response().await);
        }
        finish(responses)
    })
}

/// Writes the audit line about a group's offsets in these topics, unless there are none.
fn audit_offsets<'t>(
    audit: impl FnOnce(&dyn std::fmt::Debug),
    group: &str,
    topics: impl Iterator<Item = &'t str>,
) {
    let topics: Vec<&str> = topics.collect();
    if !topics.is_empty() {
        audit(&format_args!("{{group {group:?}, topics {topics:?}}}"));
    }
}

/// Whether groups whose members are assigned by the coordinator are served (KIP-848).
fn serves_consumer_groups(ctx: &RequestContext<'_>, image: &MetadataImage) -> bool {
    let protocols = &ctx
        .state
        .core
        .config
        .groups
        .group_coordinator_rebalance_protocols;
    image.feature_level(GROUP_VERSION) >= 1 && protocols.iter().any(|name| name == "consumer")
}

/// A topic's name as it stands in a message.
fn text(name: &str) -> Str {
    name.into()
}
