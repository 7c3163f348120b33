//! The list of groups with their lag, whole or in pages.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Query;
use client::admin::ListedGroup;
use inspect::groups::GroupLag;
use inspect::survey::ClusterSurvey;
use serde::{Deserialize, Serialize};
use types::OFFSETS_TOPIC;
use utoipa::{IntoParams, ToSchema};

use super::find::group_errors;
use crate::api::UnreachedBroker;
use crate::{RequestUser, Result};

/// Selects a page of groups.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct GroupListParams {
    /// Selects the groups whose ID contains this text in any case, and those that consume the topic of exactly this name.
    /// If such a topic exists, brokers of version 0.4 and earlier add all their groups.
    search: Option<String>,
    /// The maximum number of groups. Pages are filled with the groups that have members first. By default there is no
    /// limit.
    limit: Option<usize>,
    /// The number of groups on earlier pages.
    offset: Option<usize>,
}

/// Groups, sorted by ID.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Groups)]
pub(super) struct GroupListView {
    groups: Vec<GroupSummaryView>,
    /// The number of all listed groups, regardless of the parameters.
    total: usize,
    /// The number of groups on all pages of the search.
    matching: usize,
    /// Brokers that did not respond. Their groups are missing, as is the lag of the partitions that they lead.
    unreachable: Vec<UnreachedBroker>,
    /// Why the members and the lag of some groups are unknown; at most 20.
    errors: Vec<String>,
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
#[utoipa::path(get, path = "/groups", params(GroupListParams), responses((status = OK, body = GroupListView)))]
pub(super) async fn groups(
    user: RequestUser,
    Query(params): Query<GroupListParams>,
) -> Result<Json<GroupListView>> {
    let survey = ClusterSurvey::of_cluster(user.admin()).await?;
    let mut listed = survey.groups().await;
    let total = listed.len();
    // The sort is stable, so the IDs stay in order.
    listed.sort_by_key(|group| matches!(&*group.state, "Empty" | "Dead"));
    if let Some(text) = &params.search {
        listed = search(&survey, listed, text).await;
    }
    let matching = listed.len();
    let page = listed.into_iter().skip(params.offset.unwrap_or(0));
    let mut listed: Vec<_> = page.take(params.limit.unwrap_or(usize::MAX)).collect();
    listed.sort_by(|a, b| a.group_id.cmp(&b.group_id));
    let mut group_lags = Box::pin(survey.group_lags(&listed)).await;
    let errors = group_errors(&group_lags);
    let groups = listed.into_iter().map(|group| {
        let group_lag = group_lags.remove(&group.group_id).and_then(|it| it.ok());
        GroupSummaryView {
            members: group_lag.as_ref().map(|it| it.group.members.len()),
            facts: GroupFacts::new(group, group_lag.as_ref()),
        }
    });
    let lost = user.lost_coordinators(OFFSETS_TOPIC);
    Ok(Json(GroupListView {
        groups: groups.collect(),
        total,
        matching,
        errors,
        unreachable: UnreachedBroker::all([survey.unreached(), lost].concat()),
    }))
}

/// The groups whose ID contains the text, followed by the other groups that consume the topic of that name.
async fn search(survey: &ClusterSurvey, all: Vec<ListedGroup>, text: &str) -> Vec<ListedGroup> {
    let lowercase = text.to_lowercase();
    let is_named = |group: &ListedGroup| group.group_id.to_lowercase().contains(&lowercase);
    let (mut found, mut others): (Vec<_>, Vec<_>) = all.into_iter().partition(is_named);
    if survey.cluster().topics.contains_key(text) {
        let readers = survey.groups_of_topic(text).await.into_iter();
        let readers: BTreeSet<_> = readers.map(|group| group.group_id).collect();
        others.retain(|group| readers.contains(&group.group_id));
        found.append(&mut others);
    }
    found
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
