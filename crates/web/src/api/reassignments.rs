//! `/reassignments`: plans, starts, lists and cancels partition reassignments.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Request};
use client::{Admin, Error};
use inspect::reassignments::placement::PlacementSnapshot;
use inspect::reassignments::plan::PlannedReassignment;
use inspect::reassignments::{self, ReplicaSizes};
use inspect::topics::{chosen, keys};
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use types::TopicPartition;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use super::UnreachedBroker;
use crate::changes::{carry_out, refuse_if_all_failed};
use crate::json_body::{BODY_BYTES_MAX, at_most, read_json};
use crate::routing::routes;
use crate::{ApiError, AppState, RequestUser, Result};

/// The most partitions in one plan, so that the plan fits into the body of the request that starts it.
const PARTITION_COUNT_MAX: usize = 4000;
/// How long a query that needs the active controller may take.
const CONTROLLER_WITHIN: Duration = Duration::from_secs(5);

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list_reassignments))
        .routes(routes!(plan_reassignments))
        .routes(routes!(start_reassignments, cancel_reassignments))
}

/// The reassignments in progress.
#[derive(Debug, Serialize, ToSchema)]
struct ReassignmentListView {
    reassignments: Vec<ReassignmentView>,
    /// The brokers that take part in a reassignment and are down.
    unreachable: Vec<UnreachedBroker>,
}

/// A partition that is being reassigned.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ReassignmentView {
    topic: String,
    partition: i32,
    /// The original replicas, which remain if the reassignment is cancelled.
    from: Vec<i32>,
    /// The target replicas, preferred leader first.
    to: Vec<i32>,
    /// The bytes that the new replicas have; null if one of their brokers does not respond, or the total is unknown.
    #[schema(required)]
    copied_bytes: Option<i64>,
    /// The bytes that the new replicas will have; null if the size of the partition is unknown.
    #[schema(required)]
    total_bytes: Option<i64>,
}

/// The goal of a plan.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct ReassignmentPlanRequest {
    /// The number of replicas of each partition.
    replication_factor: usize,
    /// The partitions to reassign. The default is all partitions.
    partitions: Option<Vec<i32>>,
    /// The brokers that must not have a replica of these partitions.
    #[serde(default)]
    exclude: Vec<i32>,
}

/// The reassignments that would reach the goal. Partitions that need no change are omitted.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ReassignmentPlanView {
    partitions: Vec<PartitionReplicaChange>,
    /// The bytes that the new replicas would copy; null if the size of a partition is unknown.
    #[schema(required)]
    copy_bytes: Option<i64>,
}

/// The replicas of a partition before and after a reassignment, preferred leader first.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PartitionReplicaChange {
    partition: i32,
    from: Vec<i32>,
    to: Vec<i32>,
}

/// The reassignments to start or to cancel; at most 4,000.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReassignmentsRequest {
    #[serde(deserialize_with = "at_most::<_, _, PARTITION_COUNT_MAX>")]
    partitions: Vec<PartitionReplicaChange>,
}

/// The result for each partition.
#[derive(Debug, Serialize, ToSchema)]
struct ReassignmentResults {
    partitions: Vec<ReassignmentResultView>,
    /// Why the throttle of a cancelled reassignment may remain.
    warnings: Vec<String>,
}

/// Whether the reassignment of a partition was started or cancelled.
#[derive(Debug, Serialize, ToSchema)]
struct ReassignmentResultView {
    topic: String,
    partition: i32,
    #[schema(required)]
    error: Option<String>,
}

/// Lists the partition reassignments in progress.
#[utoipa::path(get, path = "/reassignments", responses((status = OK, body = ReassignmentListView)))]
async fn list_reassignments(user: RequestUser) -> Result<Json<ReassignmentListView>> {
    user.rights()?.check_describe_cluster("reassignments are")?;
    let list = |admin: Admin| async move {
        let moving = reassignments::in_progress(&admin).await?;
        Ok((moving, admin.client().cluster()))
    };
    let (moving, live) = user.query_controller(CONTROLLER_WITHIN, list).await?;
    let involved = moving.iter().flat_map(|moved| &moved.reassignment.replicas);
    let down: BTreeSet<_> = involved
        .filter(|id| !live.brokers.contains_key(*id))
        .map(|id| (*id, "it is fenced".to_owned()))
        .collect();
    let views = moving.iter().map(|moved| ReassignmentView {
        topic: moved.reassignment.partition.topic.to_string(),
        partition: moved.reassignment.partition.partition,
        from: moved.reassignment.origin(),
        to: moved.reassignment.target(),
        copied_bytes: moved.copied_bytes,
        total_bytes: moved.total_bytes,
    });
    Ok(Json(ReassignmentListView {
        reassignments: views.collect(),
        unreachable: UnreachedBroker::all(down.into_iter().collect()),
    }))
}

/// Plans a change of the replication factor, or a move off some brokers. This changes nothing.
#[utoipa::path(
    post, path = "/topics/{topic}/reassignments/plan", params(("topic" = String, Path)), request_body = ReassignmentPlanRequest,
    responses((status = OK, body = ReassignmentPlanView))
)]
async fn plan_reassignments(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<ReassignmentPlanView>> {
    let rights = user.rights()?;
    rights.check_describe_cluster("reassignments are")?;
    rights.authorize(Operation::Describe, ResourceKind::Topic, &name)?;
    let (goal, _reservation) =
        read_json::<ReassignmentPlanRequest>(&user, request, BODY_BYTES_MAX).await?;
    let factor = NonZeroUsize::new(goal.replication_factor)
        .ok_or_else(|| ApiError::bad_input("the replication factor must be at least 1"))?;
    let admin = user.admin();
    let topic = admin.client().fresh_topic(&name).await?;
    let partitions = keys(&topic, &chosen(&topic, goal.partitions.as_deref())?);
    if partitions.len() > PARTITION_COUNT_MAX {
        let message = format!("a plan can have at most {PARTITION_COUNT_MAX} partitions");
        return Err(
            ApiError::bad_input(message).hint("use `kcli partition set-replication-factor`")
        );
    }
    let cluster = admin.describe_cluster().await?;
    let known: BTreeSet<i32> = cluster.brokers.iter().map(|b| b.broker.id).collect();
    if let Some(id) = goal.exclude.iter().find(|id| !known.contains(*id)) {
        return Err(ApiError::bad_input(format!("there is no broker {id}")));
    }
    let brokers = Box::pin(reassignments::brokers(admin, &cluster, &goal.exclude)).await;
    let snapshot = |admin: Admin| async move { PlacementSnapshot::snapshot(&admin).await };
    let now = user.query_controller(CONTROLLER_WITHIN, snapshot).await?;
    let changes = now
        .resize(&partitions, &brokers, factor)
        .map_err(ApiError::conflict)?
        .changes;
    let copy_bytes = Box::pin(bytes_to_copy(admin, &changes)).await;
    let partitions = changes.into_iter().map(|change| PartitionReplicaChange {
        partition: change.partition.partition,
        from: change.from,
        to: change.to,
    });
    Ok(Json(ReassignmentPlanView {
        partitions: partitions.collect(),
        copy_bytes,
    }))
}

async fn bytes_to_copy(admin: &Admin, changes: &[PlannedReassignment]) -> Option<i64> {
    let copying = changes.iter().filter(|change| !change.adding().is_empty());
    let copying: Vec<_> = copying.collect();
    let sources = copying.iter().flat_map(|change| &change.from);
    let sources: BTreeSet<i32> = sources.copied().collect();
    let sizes = ReplicaSizes::measure(admin, sources.into_iter()).await;
    let bytes = copying.iter().map(|change| {
        let count = i64::try_from(change.adding().len()).ok()?;
        let size = sizes.largest(&change.partition, &change.from)?;
        size.checked_mul(count)
    });
    bytes.sum()
}

/// Starts reassignments without a throttle. If a partition is no longer on the brokers in `from`, none is started.
#[utoipa::path(
    post, path = "/topics/{topic}/reassignments", params(("topic" = String, Path)), request_body = ReassignmentsRequest,
    responses((status = OK, body = ReassignmentResults))
)]
async fn start_reassignments(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<ReassignmentResults>> {
    let rights = user.rights()?;
    rights.authorize(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    rights.authorize(Operation::Describe, ResourceKind::Topic, &name)?;
    let (plan, _reservation) =
        read_json::<ReassignmentsRequest>(&user, request, BODY_BYTES_MAX).await?;
    if plan.partitions.is_empty() {
        return Err(ApiError::bad_input("no partition is specified"));
    }
    let topic = user.admin().client().fresh_topic(&name).await?;
    let changes = plan.partitions.into_iter();
    let changes = changes.map(|change| PlannedReassignment {
        partition: TopicPartition::new(topic.name.clone(), change.partition),
        from: change.from,
        to: change.to,
    });
    let changes: Vec<_> = changes.collect();
    let start = |admin: Admin| async move {
        let now = PlacementSnapshot::snapshot(&admin).await?;
        if let Some(outdated) = changes.iter().find_map(|change| now.check(change).err()) {
            let hint = "no reassignment was started: make a new plan";
            return Ok(Err(ApiError::conflict(outdated).hint(hint)));
        }
        let changes: Vec<_> = changes.iter().collect();
        // A replica is replaced only if the user excluded its broker. The pin keeps the balancer from moving it back.
        if changes
            .iter()
            .any(|change| !change.adding().is_empty() && !change.removing().is_empty())
        {
            return reassignments::start(&admin, &changes).await.map(Ok);
        }
        reassignments::start_planned(&admin, &changes).await.map(Ok)
    };
    results(carry_out(&user, start).await??, Vec::new())
}

/// Cancels reassignments, so that the partitions keep the replicas in `from`, and removes their throttles. If a partition is
/// being reassigned with other replicas than those in `from` and `to`, none is cancelled.
#[utoipa::path(
    delete, path = "/topics/{topic}/reassignments", params(("topic" = String, Path)), request_body = ReassignmentsRequest,
    responses((status = OK, body = ReassignmentResults))
)]
async fn cancel_reassignments(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<ReassignmentResults>> {
    let rights = user.rights()?;
    rights.authorize(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    let (shown, _reservation) =
        read_json::<ReassignmentsRequest>(&user, request, BODY_BYTES_MAX).await?;
    if shown.partitions.is_empty() {
        return Err(ApiError::bad_input("no partition is specified"));
    }
    let topic: Arc<str> = name.into();
    let cancel = |admin: Admin| async move {
        let mut moving = BTreeMap::new();
        for moved in admin.list_reassignments(None).await? {
            moving.insert(moved.partition.clone(), moved);
        }
        let mut orders = Vec::new();
        for change in shown.partitions {
            let key = TopicPartition::new(Arc::clone(&topic), change.partition);
            // A reassignment that has completed gets an error of its own, and does not keep the others running.
            if let Some(now) = moving.get(&key)
                && (now.origin() != change.from || now.target() != change.to)
            {
                let message = format!("the reassignment of {topic}/{} has changed", key.partition);
                let hint = "no reassignment was cancelled: check the list again";
                return Ok(Err(ApiError::conflict(message).hint(hint)));
            }
            orders.push((key, None));
        }
        let cancelled = admin.alter_reassignments(&orders).await?;
        let moving = moving.into_values().collect();
        let removal =
            reassignments::throttle::remove_for_cancelled(&admin, moving, &cancelled, false).await;
        Ok(Ok((cancelled, removal.warnings)))
    };
    let (cancelled, warnings) = carry_out(&user, cancel).await??;
    results(cancelled, warnings)
}

fn results(
    all: Vec<(TopicPartition, Result<(), Error>)>,
    warnings: Vec<String>,
) -> Result<Json<ReassignmentResults>> {
    refuse_if_all_failed(all.iter().map(|(_, result)| result))?;
    let views = all.into_iter().map(|(key, result)| ReassignmentResultView {
        topic: key.topic.to_string(),
        partition: key.partition,
        error: result.err().map(|error| error.to_string()),
    });
    Ok(Json(ReassignmentResults {
        partitions: views.collect(),
        warnings,
    }))
}
