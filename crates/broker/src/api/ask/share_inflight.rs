//! The subject `share inflight`: the unfinished records of a share group in the partitions that this broker leads.

use std::sync::Arc;
use std::time::Duration;

use delivery::{InFlightRange, InFlightState, ShareSessionKey};
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use types::{Offset, PartitionIndex};

use super::{Asking, Refused};
use crate::state::BrokerState;

/// With [`CLIENT_ID_CHARS_MAX`], this keeps a response below the size limit of a broker query.
const RANGES_MAX: usize = 20_000;
const CLIENT_ID_CHARS_MAX: usize = 128;

#[derive(Debug, Deserialize)]
pub(super) struct InFlightQuery {
    group: String,
}

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InFlightResponse {
    partitions: Vec<PartitionListing>,
    is_truncated: bool,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct PartitionListing {
    topic: String,
    partition: PartitionIndex,
    start_offset: Offset,
    ranges: Vec<RangeListing>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct RangeListing {
    first_offset: Offset,
    last_offset: Offset,
    state: &'static str,
    delivery_count: i16,
    member_id: Option<String>,
    client_id: Option<String>,
    client_host: Option<String>,
    held_ms: Option<u128>,
    /// Until the lock expires or the back-off ends.
    remaining_ms: Option<u128>,
}

/// Lists the ranges that were delivered at least once. Topics that the client may not describe are left out.
pub(super) fn answer(asking: &Asking, query: &InFlightQuery) -> Result<InFlightResponse, Refused> {
    asking.require(Operation::Describe, ResourceKind::Group, &query.group)?;
    let (state, now) = (&*asking.state, asking.state.core.clock.monotonic());
    let (mut response, mut room) = (InFlightResponse::default(), RANGES_MAX);
    for share in state
        .shares
        .all()
        .iter()
        .filter(|share| *share.key.group == *query.group)
    {
        let topic = &*share.partition.topic_partition().topic;
        if share.partition.elected_epoch().is_none()
            || asking
                .require(Operation::Describe, ResourceKind::Topic, topic)
                .is_err()
        {
            continue;
        }
        let Some((start_offset, ranges)) = share.inspect(|delivery| {
            let delivered = delivery
                .in_flight()
                .filter(|range| range.delivery_count > 0);
            (
                delivery.start_offset(),
                delivered.take(room + 1).collect::<Vec<_>>(),
            )
        }) else {
            continue;
        };
        response.is_truncated |= ranges.len() > room;
        let listed = ranges.into_iter().take(room);
        let ranges: Vec<_> = listed
            .map(|range| list(state, &share.key.group, range, now))
            .collect();
        room -= ranges.len();
        response.partitions.push(PartitionListing {
            topic: topic.to_owned(),
            partition: share.key.partition,
            start_offset,
            ranges,
        });
    }
    Ok(response)
}

fn list(
    state: &BrokerState,
    group: &Arc<str>,
    range: InFlightRange,
    now: Duration,
) -> RangeListing {
    let (name, member, since, until) = match range.state {
        InFlightState::Available | InFlightState::Blocked => ("available", None, None, None),
        InFlightState::BackingOff { until } => ("available", None, None, Some(until)),
        InFlightState::Acquired {
            member,
            since,
            until,
        } => ("acquired", Some(member), Some(since), Some(until)),
        InFlightState::Archiving => ("archiving", None, None, None),
    };
    let session = member.clone().and_then(|member| {
        let group = Arc::clone(group);
        state
            .shares
            .sessions
            .get(&ShareSessionKey { group, member })
    });
    RangeListing {
        first_offset: range.first_offset,
        last_offset: range.last_offset,
        state: name,
        delivery_count: range.delivery_count,
        member_id: member.as_deref().map(str::to_owned),
        client_id: (session.as_ref()).map(|session| {
            session
                .client_id
                .chars()
                .take(CLIENT_ID_CHARS_MAX)
                .collect()
        }),
        client_host: session.map(|session| session.client_host.to_string()),
        held_ms: since.map(|since| now.saturating_sub(since).as_millis()),
        remaining_ms: until.map(|until| until.saturating_sub(now).as_millis()),
    }
}
