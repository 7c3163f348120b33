//! The requests of streams groups (KIP-1071): `StreamsGroupHeartbeat` (88), `StreamsGroupDescribe` (89) and
//! `StreamsGroupTopologyDescriptionUpdate` (93).

use std::sync::Arc;

use coordinator::{GroupRequest, GroupResponse, StreamsHeartbeatResult};
use metadata::feature::serves_streams_groups;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::streams_group_describe::{
    DescribedGroup, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use protocol::messages::streams_group_heartbeat::{StreamsGroupHeartbeatRequest, Topology};
use protocol::messages::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};
use security::acl::{Authorizer, CLUSTER, Operation, ResourceKind};
use types::{ErrorCode, is_internal_topic};

use super::{handle_one, respond_all};
use crate::access::ClientIdentity;
use crate::api::view::{name_problem, operations};
use crate::api::{RequestContext, auto_create};
use crate::coordinators::group::GroupReply;

/// The status of a topology description that was asked for, but is not stored.
const DESCRIPTION_NOT_STORED: i8 = 1;

/// The controller rejects a `CreateTopics` request with more partitions as a whole.
const CREATED_PARTITIONS_MAX: i32 = 10_000;

/// The most topics that a message names.
const NAMED_TOPICS_MAX: usize = 3;

/// Whether the cluster's feature levels and this broker's configuration allow streams groups.
fn is_enabled(ctx: &RequestContext<'_>) -> bool {
    let protocols = &ctx
        .state
        .core
        .config
        .groups
        .group_coordinator_rebalance_protocols;
    serves_streams_groups(&ctx.image()) && protocols.iter().any(|name| name == "streams")
}

pub(crate) fn heartbeat(
    ctx: &RequestContext<'_>,
    request: StreamsGroupHeartbeatRequest,
) -> ServiceReply {
    if let Err((code, message)) = check_heartbeat(ctx, &request) {
        let mut response = StreamsHeartbeatResult::refused(code).response;
        response.error_message = message.map(Str::from);
        return ctx.respond(&*response);
    }
    match handle_one(ctx, &GroupRequest::StreamsHeartbeat(request)) {
        GroupReply::Now(response) => finish_heartbeat(ctx, response),
        reply @ GroupReply::Later { .. } => ctx.defer(reply.response(), finish_heartbeat),
    }
}

fn check_heartbeat(
    ctx: &RequestContext<'_>,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<(), (ErrorCode, Option<String>)> {
    if !is_enabled(ctx) {
        return Err((ErrorCode::UnsupportedVersion, None));
    }
    let Some(topology) = &request.topology else {
        return Ok(());
    };
    if !ctx.authorize(Operation::Read, ResourceKind::Group, &request.group_id) {
        return Err((ErrorCode::GroupAuthorizationFailed, None));
    }
    let invalid = |message| Err((ErrorCode::StreamsInvalidTopology, Some(message)));
    if let Some(names) = join(topics(topology).filter(|name| is_internal_topic(name)), ",") {
        return invalid(format!(
            "Use of Kafka internal topics {names} in a Kafka Streams topology is prohibited."
        ));
    }
    if let Some(names) = join(
        topics(topology).filter(|name| name_problem(name).is_some()),
        ",",
    ) {
        return invalid(format!("Topic names {names} are not valid topic names."));
    }
    if !topics(topology).all(|name| ctx.authorize_topic(Operation::Describe, name)) {
        return Err((ErrorCode::TopicAuthorizationFailed, None));
    }
    Ok(())
}

fn topics(topology: &Topology) -> impl Iterator<Item = &Str> {
    topology.subtopologies.iter().flat_map(|it| {
        let internal = it
            .repartition_source_topics
            .iter()
            .chain(&it.state_changelog_topics);
        let named = it.source_topics.iter().chain(&it.repartition_sink_topics);
        named.chain(internal.map(|topic| &topic.name))
    })
}

/// Lists the first few items, each cut to a length that fits into a message. Returns `None` if there are none.
fn join(mut items: impl Iterator<Item = impl AsRef<str>>, separator: &str) -> Option<String> {
    let first = items.by_ref().take(NAMED_TOPICS_MAX);
    let named: Vec<String> = first
        .map(|item| format!("{:.1000}", item.as_ref()))
        .collect();
    match items.count() {
        _ if named.is_empty() => None,
        0 => Some(named.join(separator)),
        others => Some(format!("{} and {others} more", named.join(separator))),
    }
}

fn finish_heartbeat(ctx: &RequestContext<'_>, response: GroupResponse) -> ServiceReply {
    let GroupResponse::StreamsHeartbeat(mut result) = response else {
        return ServiceReply::Close("the group coordinator returned a response of the wrong type");
    };
    if !result.missing_topics.is_empty()
        && let Some(reason) = create_internal_topics(ctx, &result)
    {
        result.explain_missing_topics(&reason);
    }
    ctx.respond(&*result.response)
}

/// Starts to create the missing topics as the member's principal, except those that the controller has refused
/// recently. Returns what stands in the way, if anything does.
fn create_internal_topics(
    ctx: &RequestContext<'_>,
    result: &StreamsHeartbeatResult,
) -> Option<String> {
    let names = result.missing_topics.iter().map(|topic| &topic.name);
    let image = ctx.image();
    let authorizer = ctx.guard(&image);
    if !authorizer.authorize(Operation::Create, ResourceKind::Cluster, CLUSTER) {
        let denied = names.filter(|name| !ctx.authorize_topic(Operation::Create, name));
        if let Some(denied) = join(denied, ", ") {
            return Some(format!("Unauthorized to CREATE on topics {denied}."));
        }
    }
    let now = ctx.state.core.clock.monotonic();
    let (mut topics, mut refusals) = (Vec::new(), Vec::new());
    for topic in result.missing_topics.iter() {
        match ctx.state.auto_create.refusal(&topic.name, now) {
            Some(reason) => refusals.push(format!("{} ({reason})", topic.name)),
            None => topics.push(topic),
        }
    }
    // Later heartbeats create the rest.
    let mut partition_count = 0_i32;
    let fitting = topics.iter().take_while(|topic| {
        partition_count = partition_count.saturating_add(topic.num_partitions);
        partition_count <= CREATED_PARTITIONS_MAX
    });
    topics.truncate(fitting.count().max(1));
    auto_create::start_configured(ctx, &topics);
    join(refusals.iter(), ", ").map(|refusals| format!("Creation failed: {refusals}."))
}

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: StreamsGroupDescribeRequest,
) -> ServiceReply {
    let ids = request.group_ids.into_iter();
    if !is_enabled(ctx) {
        return ctx.respond(&describe_response(
            ids.map(|id| refused(id, ErrorCode::UnsupportedVersion, None)),
        ));
    }
    let (with_operations, with_description) = (
        request.include_authorized_operations,
        request.include_topology_description,
    );
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    respond_all(
        ctx,
        ids.map(GroupRequest::StreamsDescribe),
        move |responses| {
            let image = state.core.image();
            let authorizer = identity.guard(&state.core, &image);
            describe_response(responses.into_iter().filter_map(|response| {
            let GroupResponse::StreamsDescribe(mut group) = response else {
                return None;
            };
            if has_hidden_topics(&group, authorizer) {
                let message = "The described group uses topics that the client is not authorized to describe.";
                return Some(refused(group.group_id, ErrorCode::TopicAuthorizationFailed, Some(message.into())));
            }
            if group.error_code == ErrorCode::None.to_wire() {
                group.authorized_operations = operations::with_group(with_operations, authorizer, &group.group_id);
                if with_description {
                    group.topology_description_status = DESCRIPTION_NOT_STORED;
                }
            }
            Some(group)
        }))
        },
    )
}

/// Whether the topology names topics that the client may not describe.
fn has_hidden_topics(group: &DescribedGroup, authorizer: Authorizer<'_>) -> bool {
    let subtopologies = group
        .topology
        .iter()
        .flat_map(|it| it.subtopologies.iter().flatten());
    let mut names = subtopologies.flat_map(|it| {
        let internal = it
            .repartition_source_topics
            .iter()
            .chain(&it.state_changelog_topics);
        let named = it.source_topics.iter().chain(&it.repartition_sink_topics);
        named.chain(internal.map(|topic| &topic.name))
    });
    !names.all(|name| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name))
}

fn refused(group_id: Str, code: ErrorCode, error_message: Option<Str>) -> DescribedGroup {
    DescribedGroup {
        error_code: code.to_wire(),
        error_message,
        group_id,
        ..DescribedGroup::default()
    }
}

fn describe_response(groups: impl Iterator<Item = DescribedGroup>) -> StreamsGroupDescribeResponse {
    StreamsGroupDescribeResponse {
        groups: groups.collect(),
        ..StreamsGroupDescribeResponse::default()
    }
}

/// Kafka stores topology descriptions in a plugin, and refuses them in the same way if it has none.
pub(crate) fn update_topology_description(
    ctx: &RequestContext<'_>,
    request: StreamsGroupTopologyDescriptionUpdateRequest,
) -> ServiceReply {
    let (code, message) =
        match ctx.authorize(Operation::Read, ResourceKind::Group, &request.group_id) {
            true => (
                ErrorCode::UnsupportedVersion,
                Some("This broker does not store topology descriptions."),
            ),
            false => (ErrorCode::GroupAuthorizationFailed, None),
        };
    ctx.respond(&StreamsGroupTopologyDescriptionUpdateResponse {
        error_code: code.to_wire(),
        error_message: message.map(Str::from_static),
        ..StreamsGroupTopologyDescriptionUpdateResponse::default()
    })
}
