//! Resets the offsets of groups, and deletes groups.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use inspect::groups::{
    GroupOffsetKind, OffsetChange, OffsetLookup, ResetTarget, is_due_to_members, plan_reset,
};
use inspect::survey::ClusterSurvey;
use inspect::topics::{chosen, keys};
use serde::{Deserialize, Serialize};
use types::{TimestampMs, TopicPartition};
use utoipa::ToSchema;

use super::find;
use crate::api::group_name::{GroupName, GroupNameParams};
use crate::changes::{carry_out, only, refuse_if_all_failed};
use crate::json_body::{BODY_BYTES_MAX, read_json};
use crate::service::excerpt;
use crate::{ApiError, AppState, RequestUser, Result};

/// A request to reset a group's offsets.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = Reset)]
pub(super) struct ResetOffsetsRequest {
    /// The target, as in `kcli group reset --to`: `start`, `end`, `current`, an offset, `+10` or `-10` relative to the
    /// committed offset, `@` followed by a time, or `group:` followed by another group.
    to: String,
    /// The topics to reset. The default is all partitions in which the group, or the group to copy from, has a
    /// committed offset.
    topics: Option<Vec<ResetTopic>>,
    /// Reports what would change without changing it.
    #[serde(default)]
    dry_run: bool,
}

/// A topic, or some of its partitions.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ResetTopic {
    topic: String,
    /// The partitions to reset. The default is all partitions.
    partitions: Option<Vec<i32>>,
}

/// The offsets that were reset or, in a dry run, would be reset.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = ResetDone)]
pub(super) struct ResetOffsetsResponse {
    partitions: Vec<ResetPartition>,
    is_applied: bool,
    /// Whether the group has members, in which case only a dry run is possible.
    has_members: bool,
}

/// The committed offset of a partition before and after a reset.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ResetPartition {
    topic: String,
    partition: i32,
    #[schema(required)]
    before: Option<i64>,
    /// Always within the log. Null if there is an error.
    #[schema(required)]
    after: Option<i64>,
    #[schema(required)]
    log_end: Option<i64>,
    /// Why the offset was not reset.
    #[schema(required)]
    error: Option<String>,
}

/// Resets the committed offsets of a group that has no members.
///
/// For a share group, it sets the start offsets and discards the delivery state.
#[utoipa::path(
    post, path = "/groups/{group}/reset", params(("group" = String, Path), GroupNameParams), request_body = ResetOffsetsRequest,
    responses((status = OK, body = ResetOffsetsResponse))
)]
pub(super) async fn reset_offsets(
    State(app): State<AppState>,
    user: RequestUser,
    GroupName(name): GroupName,
    request: Request,
) -> Result<Json<ResetOffsetsResponse>> {
    // Finding the group first rejects a user who may not describe it before the body is parsed.
    let survey = ClusterSurvey::of_cluster(user.admin()).await?;
    let (_, group_lag) = Box::pin(find::group_lag(&user, &survey, &name)).await?;
    let (reset, _reservation) =
        read_json::<ResetOffsetsRequest>(&user, request, BODY_BYTES_MAX).await?;
    let target = target(&reset.to, app.clock().wall_ms())?;
    let has_members = !group_lag.group.members.is_empty();
    if has_members && !reset.dry_run {
        return Err(is_active(&name));
    }
    if let ResetTarget::Group(other) = &target {
        find::listed(&user, &survey, other).await?;
    }
    let kind = GroupOffsetKind::of_type(&group_lag.group.group_type);
    let selected = reset
        .topics
        .map(|topics| named(&survey, &topics))
        .transpose()?;
    let plan = plan_reset(
        OffsetLookup::Survey(&survey),
        &name,
        kind,
        &target,
        selected,
    );
    let plan = Box::pin(plan).await?;
    let mut planned = BTreeMap::new();
    planned.extend(
        plan.errors
            .into_iter()
            .map(|(key, error)| (key, Err(error.to_string()))),
    );
    planned.extend(
        plan.changes
            .into_iter()
            .map(|change| (change.partition.clone(), Ok(change))),
    );
    if planned.is_empty() {
        let error = ApiError::bad_input("there are no offsets to reset");
        return Err(error.hint("specify the topics whose offsets to reset"));
    }
    if !reset.dry_run {
        commit(&user, kind, &name, &mut planned).await?;
    }
    let partitions = planned.into_iter().map(|(key, change)| ResetPartition {
        topic: key.topic.to_string(),
        partition: key.partition,
        before: plan.before.get(&key).copied(),
        after: change.as_ref().ok().map(|it| it.after),
        log_end: plan.ends.get(&key).copied(),
        error: change.err(),
    });
    Ok(Json(ResetOffsetsResponse {
        partitions: partitions.collect(),
        is_applied: !reset.dry_run,
        has_members,
    }))
}

/// Deletes a group without members, with all its offsets.
#[utoipa::path(
    delete, path = "/groups/{group}", params(("group" = String, Path), GroupNameParams),
    responses((status = NO_CONTENT))
)]
pub(super) async fn delete_group(
    user: RequestUser,
    GroupName(name): GroupName,
) -> Result<StatusCode> {
    find::listed(
        &user,
        &ClusterSurvey::of_cluster(user.admin()).await?,
        &name,
    )
    .await?;
    let name = name.as_str();
    carry_out(&user, |admin| async move {
        only(admin.delete_groups(&[name]).await?)
    })
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Files are kcli's alone: here they would be the server's.
fn target(text: &str, now_ms: TimestampMs) -> Result<ResetTarget> {
    match ResetTarget::parse(text, now_ms) {
        Ok(ResetTarget::File(..)) | Err(_) => {
            let error =
                ApiError::bad_input(excerpt(format_args!("a group cannot be reset to {text:?}")));
            Err(error.hint("use start, end, current, 42, +10, -10, @TIME or group:OTHER"))
        }
        Ok(target) => Ok(target),
    }
}

fn is_active(name: &str) -> ApiError {
    ApiError::conflict(format!("group {name} has members: nothing was changed")).hint(
        "a running consumer would overwrite the offsets: stop all consumers of the group first",
    )
}

fn named(survey: &ClusterSurvey, topics: &[ResetTopic]) -> Result<BTreeSet<TopicPartition>> {
    let (mut all, mut whole) = (BTreeSet::new(), BTreeSet::new());
    for ResetTopic { topic, partitions } in topics {
        let missing = || ApiError::not_found(format!("there is no topic {topic}"));
        let known = survey.cluster().topics.get(&**topic).ok_or_else(missing)?;
        // A body may name a topic of 10,000 partitions a million times.
        if partitions.is_some() || whole.insert(topic) {
            all.extend(keys(known, &chosen(known, partitions.as_deref())?));
        }
    }
    Ok(all)
}

/// Commits the changes, and replaces those that are refused with the reason.
async fn commit(
    user: &RequestUser,
    kind: GroupOffsetKind,
    name: &str,
    planned: &mut BTreeMap<TopicPartition, Result<OffsetChange, String>>,
) -> Result<()> {
    let moved = planned.values().flatten().filter(|it| it.is_change());
    let orders = moved.map(|it| (it.partition.clone(), it.after));
    let orders = &orders.collect::<Vec<_>>();
    if orders.is_empty() {
        return Ok(());
    }
    let alter = |admin: client::Admin| async move { kind.write(&admin, name, orders).await };
    let results = carry_out(user, alter).await?;
    if results
        .values()
        .any(|it| it.as_ref().is_err_and(is_due_to_members))
    {
        return Err(is_active(name));
    }
    refuse_if_all_failed(results.values())?;
    for (key, result) in results {
        if let Err(error) = result {
            planned.insert(key, Err(error.to_string()));
        }
    }
    Ok(())
}
