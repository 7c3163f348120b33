//! All groups, with their lag.

use std::collections::BTreeSet;

use axum::Json;
use client::admin::ListedGroup;
use inspect::groups::Standing;
use inspect::survey::Survey;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::Unreached;
use crate::{Result, Viewer};

/// Groups, sorted by ID.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Groups {
    groups: Vec<GroupSummary>,
    /// Brokers that did not respond. Their groups are missing, as is the lag of the partitions that they lead.
    unreachable: Vec<Unreached>,
}

/// A group in the list.
#[derive(Debug, Serialize, ToSchema)]
struct GroupSummary {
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
    /// `classic` or `consumer`.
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
#[utoipa::path(get, path = "/groups", responses((status = OK, body = Groups)))]
pub(super) async fn groups(viewer: Viewer) -> Result<Json<Groups>> {
    let survey = Survey::of_cluster(viewer.admin()).await?;
    let listed = survey.groups().await;
    let mut standings = Box::pin(survey.standings(&listed)).await;
    let groups = listed.into_iter().map(|group| {
        let standing = standings.remove(&group.group_id).and_then(|it| it.ok());
        GroupSummary {
            members: standing.as_ref().map(|it| it.group.members.len()),
            facts: GroupFacts::new(group, standing.as_ref()),
        }
    });
    Ok(Json(Groups {
        groups: groups.collect(),
        unreachable: Unreached::all(survey.unreached()),
    }))
}

impl GroupFacts {
    pub(super) fn new(listed: ListedGroup, standing: Option<&Standing>) -> Self {
        let lag = standing.map(Standing::total_lag).unwrap_or_default();
        let partitions = standing.into_iter().flat_map(|it| &it.partitions);
        let topics: BTreeSet<_> = partitions.map(|it| &*it.partition.topic).collect();
        Self {
            group: listed.group_id,
            group_type: listed.group_type.to_string(),
            state: standing.map_or(listed.state, |it| it.group.state.clone()),
            protocol_type: listed.protocol_type,
            coordinator: listed.coordinator,
            total_lag: lag.known,
            unknown_partitions: lag.unknown_count,
            topics: topics.into_iter().map(str::to_owned).collect(),
        }
    }
}
