//! `/partitions`: leaders and replicas across topics.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Query;
use inspect::PartitionHealth;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::unreached_broker::UnreachedBroker;
use crate::user_session::SnapshotFreshness;
use crate::{ApiError, RequestUser, Result};

const LIMIT_DEFAULT: usize = 200;
const LIMIT_MAX: usize = 10_000;

/// Which partitions are wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(super) struct PartitionListParams {
    /// Filters by a comma-separated list of topics.
    topic: Option<String>,
    /// Includes the partitions of internal topics.
    internal: Option<bool>,
    /// Returns only offline and under-replicated partitions.
    trouble: Option<bool>,
    /// Sorts by state, from worst to best, before the limit applies.
    worst_first: Option<bool>,
    /// A comma-separated list of broker IDs. Lists those partitions first that would keep the fewest in-sync replicas
    /// if these brokers failed.
    failing: Option<String>,
    /// The maximum number of partitions: 200 by default, at most 10,000.
    limit: Option<usize>,
}

/// Partitions, sorted by topic name unless the request selects another order.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PartitionList)]
pub(super) struct PartitionListView {
    partitions: Vec<PartitionOfTopic>,
    /// The total number of partitions, including those omitted from the list.
    total: usize,
    unreachable: Vec<UnreachedBroker>,
}

/// A partition with its leader and replicas.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct PartitionOfTopic {
    topic: String,
    partition: i32,
    /// The ID of the leader; -1 if there is none.
    leader: i32,
    leader_epoch: i32,
    replicas: Vec<i32>,
    in_sync_replicas: Vec<i32>,
    offline_replicas: Vec<i32>,
    state: PartitionHealth,
}

/// Lists partitions with their leaders.
#[utoipa::path(get, path = "/partitions", params(PartitionListParams), responses((status = OK, body = PartitionListView)))]
pub(super) async fn partitions(
    user: RequestUser,
    Query(params): Query<PartitionListParams>,
) -> Result<Json<PartitionListView>> {
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    let is_internal = |name: &str| {
        snapshot
            .topics
            .topics
            .get(name)
            .is_some_and(|it| it.is_internal)
    };
    let is_wanted = |name: &str| match &params.topic {
        Some(names) => names.split(',').any(|it| it.trim() == name),
        None => params.internal == Some(true) || !is_internal(name),
    };
    let mut all = snapshot.partitions();
    all.retain(|(topic, _, state)| {
        (params.trouble != Some(true) || *state != PartitionHealth::Ok) && is_wanted(topic)
    });
    // The snapshot lists internal topics last, but this route is documented to sort by name.
    all.sort_by_key(|(topic, _, _)| *topic);
    if params.worst_first == Some(true) {
        all.sort_by_key(|(_, _, state)| *state);
    }
    if let Some(ids) = &params.failing {
        let failing: Result<BTreeSet<i32>, _> = ids.split(',').map(str::parse).collect();
        let failing = failing.map_err(|error| {
            ApiError::bad_input(format!("`failing` must list broker IDs: {error}"))
        })?;
        all.sort_by_cached_key(|(_, partition, state)| {
            let remaining = partition
                .isr
                .iter()
                .filter(|id| !failing.contains(id))
                .count();
            let is_unaffected = *state == PartitionHealth::Ok && remaining == partition.isr.len();
            (is_unaffected, remaining)
        });
    }
    let limit = params.limit.unwrap_or(LIMIT_DEFAULT).min(LIMIT_MAX);
    let listed = all
        .iter()
        .take(limit)
        .map(|(topic, it, state)| PartitionOfTopic {
            topic: (*topic).to_owned(),
            partition: it.index,
            leader: it.leader,
            leader_epoch: it.leader_epoch,
            replicas: it.replicas.clone(),
            in_sync_replicas: it.isr.clone(),
            offline_replicas: it.offline_replicas.clone(),
            state: *state,
        });
    Ok(Json(PartitionListView {
        partitions: listed.collect(),
        total: all.len(),
        unreachable: UnreachedBroker::of(&snapshot),
    }))
}
