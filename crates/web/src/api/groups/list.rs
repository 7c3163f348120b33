//! All groups, with their lag.

use std::collections::BTreeSet;

use axum::Json;
use client::admin::ListedGroup;
use inspect::groups::GroupLag;
use inspect::survey::ClusterSurvey;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::UnreachedBroker;
use crate::{RequestUser, Result};

/// Groups, sorted by ID.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Groups)]
pub(super) struct GroupListView {
    groups: Vec<GroupSummaryView>,
    /// Brokers that did not respond. Their groups are missing, as is the lag of the partitions that they lead.
    unreachable: Vec<UnreachedBroker>,
}

/// A group in the list.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = GroupSummary)]
struct GroupSummaryView {
    #[serde(flatten)]
    facts: GroupFacts,
    /// The number of members; null if the group could not be described.
    #[schema(required)]
    members: Option<usize>,
}

/// The fields that a group's summary and its details have in common.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct GroupFacts {
    group: String,
    /// `classic`, `consumer`, `share` or `streams`.
    #[serde(rename = "type")]
    group_type: String,
    /// Kafka's name for the group state, such as `Stable` or `Empty`.
    state: String,
    /// The protocol type, such as `consumer` or `connect`; empty for a group that only stores offsets.
    protocol_type: String,
    coordinator: i32,
    /// The total lag of the partitions whose lag is known; null if there are none.
    #[schema(required)]
    total_lag: Option<i64>,
    /// The number of non-empty partitions whose lag is unknown, because the leader did not report the end offset or no
    /// offset is committed.
    unknown_partitions: usize,
    /// The topics in which the group has committed offsets or assigned partitions.
    topics: Vec<String>,
}

/// Lists groups with their lag.
#[utoipa::path(get, path = "/groups", responses((status = OK, body = GroupListView)))]
pub(super) async fn groups(user: RequestUser) -> Result<Json<GroupListView>> {
    let survey = ClusterSurvey::of_cluster(user.admin()).await?;
    let listed = survey.groups().await;
    let mut group_lags = Box::pin(survey.group_lags(&listed)).await;
    let groups = listed.into_iter().map(|group| {
        let group_lag = group_lags.remove(&group.group_id).and_then(|it| it.ok());
        GroupSummaryView {
            members: group_lag.as_ref().map(|it| it.group.members.len()),
            facts: GroupFacts::new(group, group_lag.as_ref()),
        }
    });
    Ok(Json(GroupListView {
        groups: groups.collect(),
        unreachable: UnreachedBroker::all(survey.unreached()),
    }))
}

impl GroupFacts {
    pub(super) fn new(listed: ListedGroup, group_lag: Option<&GroupLag>) -> Self {
        let lag = group_lag.map(GroupLag::total_lag).unwrap_or_default();
        let partitions = group_lag.into_iter().flat_map(|it| &it.partitions);
        let topics: BTreeSet<_> = partitions.map(|it| &*it.partition.topic).collect();
        Self {
            group: listed.group_id,
            group_type: listed.group_type.to_string(),
            state: group_lag.map_or(listed.state, |it| it.group.state.clone()),
            protocol_type: listed.protocol_type,
            coordinator: listed.coordinator,
            total_lag: lag.known,
            unknown_partitions: lag.unknown_count,
            topics: topics.into_iter().map(str::to_owned).collect(),
        }
    }
}
