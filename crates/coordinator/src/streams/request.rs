//! The checks of a heartbeat that need no group, and the member metadata that it carries.

use protocol::Str;
use protocol::data::streams_group_member_metadata::{
    Endpoint, KeyValue, StreamsGroupMemberMetadataValue,
};
use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;

use super::configure::TASKS_MAX;
use super::topology::copy;
use crate::consumer::error::ConsumerGroupError;
use crate::consumer::member::LEFT_FOR_NOW;
use crate::env::GroupCaller;
use crate::records::NAME_BYTES_MAX;

/// The rebalance timeout of a heartbeat that does not change it.
const UNCHANGED: i32 = -1;

/// Whether a string of the request is too long for a record.
pub(crate) fn has_long_name(request: &StreamsGroupHeartbeatRequest) -> bool {
    let is_long = |text: &Str| text.len() > NAME_BYTES_MAX;
    let subtopologies = || request.topology.iter().flat_map(|it| &it.subtopologies);
    let internal = || {
        subtopologies().flat_map(|it| {
            it.state_changelog_topics
                .iter()
                .chain(&it.repartition_source_topics)
        })
    };
    let mut pairs = internal()
        .flat_map(|topic| &topic.topic_configs)
        .chain(request.client_tags.iter().flatten());
    let mut topics = subtopologies()
        .flat_map(|it| it.source_topics.iter().chain(&it.repartition_sink_topics))
        .chain(internal().map(|topic| &topic.name));
    let optional = [&request.instance_id, &request.rack_id, &request.process_id];
    is_long(&request.member_id)
        || optional.into_iter().flatten().any(is_long)
        || request.user_endpoint.iter().any(|it| is_long(&it.host))
        || topics.any(is_long)
        || pairs.any(|pair| is_long(&pair.key) || is_long(&pair.value))
}

/// Checks the request's fields. The messages are Kafka's, because its tests compare them.
pub(super) fn check(request: &StreamsGroupHeartbeatRequest) -> Result<(), ConsumerGroupError> {
    let refuse_if = |is_invalid: bool, message: &str| match is_invalid {
        true => Err(ConsumerGroupError::invalid(message)),
        false => Ok(()),
    };
    for (field, text) in [
        ("MemberId", Some(&request.member_id)),
        ("GroupId", Some(&request.group_id)),
        ("InstanceId", request.instance_id.as_ref()),
        ("RackId", request.rack_id.as_ref()),
    ] {
        if text.is_some_and(|text| text.trim().is_empty()) {
            return Err(ConsumerGroupError::invalid(&format!(
                "{field} can't be empty."
            )));
        }
    }
    let lists = [
        ("ActiveTasks", &request.active_tasks),
        ("StandbyTasks", &request.standby_tasks),
        ("WarmupTasks", &request.warmup_tasks),
    ];
    match request.member_epoch {
        0 => {
            refuse_if(
                request.rebalance_timeout_ms == UNCHANGED,
                "RebalanceTimeoutMs must be provided in first request.",
            )?;
            for (field, list) in lists {
                let is_empty = list.as_ref().is_some_and(Vec::is_empty);
                refuse_if(
                    !is_empty,
                    &format!("{field} must be empty when (re-)joining."),
                )?;
            }
            refuse_if(
                request.topology.is_none(),
                "Topology must be non-null when (re-)joining.",
            )?;
        }
        LEFT_FOR_NOW => refuse_if(request.instance_id.is_none(), "InstanceId can't be null.")?,
        epoch if epoch < LEFT_FOR_NOW => {
            let message =
                format!("MemberEpoch is {epoch}, but must be greater than or equal to -2.");
            return Err(ConsumerGroupError::invalid(&message));
        }
        _ => {}
    }
    let list_count = lists.iter().filter(|(_, list)| list.is_some()).count();
    refuse_if(
        list_count != 0 && list_count != lists.len(),
        "If one task-type is non-null, all must be non-null.",
    )?;
    refuse_if(
        request.member_epoch != 0 && request.topology.is_some(),
        "Topology can only be provided when (re-)joining.",
    )?;
    let mut subtopologies = request.topology.iter().flat_map(|it| &it.subtopologies);
    refuse_if(
        subtopologies.any(|it| !it.source_topic_regex.is_empty()),
        "Regular expressions for source topics are not supported yet.",
    )?;
    let mut offsets = request.task_offsets.iter().chain(&request.task_end_offsets);
    refuse_if(
        offsets.any(|list| list.len() > TASKS_MAX),
        "There are more task offsets than a group can have tasks.",
    )
}

/// The member's metadata after this heartbeat. Fields that the request omits keep their values, but a joining member
/// without an endpoint has none.
pub(super) fn merge(
    mut metadata: StreamsGroupMemberMetadataValue,
    request: &StreamsGroupHeartbeatRequest,
    caller: &GroupCaller,
) -> StreamsGroupMemberMetadataValue {
    metadata.client_id = copy(&caller.client_id);
    metadata.client_host = copy(&caller.client_host);
    metadata.instance_id = request
        .instance_id
        .as_ref()
        .map(copy)
        .or(metadata.instance_id);
    metadata.rack_id = request.rack_id.as_ref().map(copy).or(metadata.rack_id);
    if request.rebalance_timeout_ms != UNCHANGED {
        metadata.rebalance_timeout_ms = request.rebalance_timeout_ms;
    }
    if let Some(topology) = &request.topology {
        metadata.topology_epoch = topology.epoch;
    }
    if let Some(process_id) = &request.process_id {
        metadata.process_id = copy(process_id);
    }
    if request.member_epoch == 0 || request.user_endpoint.is_some() {
        metadata.user_endpoint = request.user_endpoint.as_ref().map(|endpoint| Endpoint {
            host: copy(&endpoint.host),
            port: endpoint.port,
        });
    }
    if let Some(tags) = &request.client_tags {
        let tags = tags.iter().map(|tag| KeyValue {
            key: copy(&tag.key),
            value: copy(&tag.value),
        });
        metadata.client_tags = tags.collect();
        metadata.client_tags.sort_by(|a, b| a.key.cmp(&b.key));
    }
    metadata
}
