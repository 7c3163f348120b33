//! Deletes the oldest records of a topic, or all of them.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Request};
use client::{Error, IsolationLevel, OffsetSpec};
use inspect::numbers::natural;
use inspect::offsets::{LogPoint, OffsetLookupResults};
use inspect::survey::ClusterSurvey;
use inspect::topics::{chosen, keys};
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use types::{Offset, TopicPartition};
use utoipa::ToSchema;

use super::detail::configs;
use super::list::{CLEANUP_POLICY, value};
use crate::changes::{carry_out, refuse_if_all_failed};
use crate::json_body::{BODY_BYTES_MAX, read_json};
use crate::{ApiError, RequestUser, Result};

/// The records to delete.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = Purge)]
pub(super) struct PurgeTopicRequest {
    /// The partitions to purge. The default is all partitions.
    partitions: Option<Vec<i32>>,
    /// The first record to keep: an offset, `@` followed by milliseconds since the Unix epoch, or `end` (the default)
    /// to keep none.
    before: Option<String>,
    /// Reports what would be deleted without deleting it.
    #[serde(default)]
    dry_run: bool,
}

/// The records that were deleted or, in a dry run, would be deleted.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Purged)]
pub(super) struct PurgeTopicResponse {
    partitions: Vec<PurgedPartition>,
    is_applied: bool,
}

/// The log start offset of a partition before and after a purge.
#[derive(Debug, Serialize, ToSchema)]
struct PurgedPartition {
    partition: i32,
    #[schema(required)]
    before: Option<i64>,
    /// Null if there is an error.
    #[schema(required)]
    after: Option<i64>,
    #[schema(required)]
    error: Option<String>,
}

/// Deletes the records of a topic before an offset or a time, or all of them.
#[utoipa::path(
    post, path = "/topics/{topic}/purge", params(("topic" = String, Path)), request_body = PurgeTopicRequest,
    responses((status = OK, body = PurgeTopicResponse))
)]
pub(super) async fn purge_records(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<PurgeTopicResponse>> {
    // A dry run needs no more than `Describe`.
    let rights = user.rights()?;
    rights.authorize(Operation::Describe, ResourceKind::Topic, &name)?;
    let (purge, _reservation) =
        read_json::<PurgeTopicRequest>(&user, request, BODY_BYTES_MAX).await?;
    let point = first_kept(purge.before.as_deref().unwrap_or("end"))?;
    let (survey, topic) = ClusterSurvey::of_topic(user.admin(), &name).await?;
    let keys = keys(&topic, &chosen(&topic, purge.partitions.as_deref())?);
    let configs = configs(user.admin(), &name).await;
    if value(&configs, CLEANUP_POLICY).is_some_and(|policy| !policy.contains("delete")) {
        let refusal = ApiError::bad_input(format!("topic {name} has cleanup.policy=compact"));
        return Err(refusal.hint("records can be purged only if cleanup.policy contains delete"));
    }
    let (starts, mut after) = plan(&survey, &keys, point).await?;
    refuse_if_all_failed(after.values())?;
    // Also where the leader has nothing to delete: an earlier deletion may not have reached all replicas.
    let orders = after
        .iter()
        .filter_map(|(key, it)| Some((key.clone(), *it.as_ref().ok()?)));
    let orders: Vec<_> = orders.filter(|(_, offset)| *offset > 0).collect();
    if !purge.dry_run && !orders.is_empty() {
        let orders = &orders;
        let done = carry_out(
            &user,
            |admin| async move { admin.delete_records(orders).await },
        );
        let done = done.await?;
        refuse_if_all_failed(done.values())?;
        after.extend(done);
    }
    let partitions = after.into_iter().map(|(key, after)| PurgedPartition {
        partition: key.partition,
        before: inspect::offsets::known(&starts, &key),
        error: after.as_ref().err().map(Error::to_string),
        after: after.ok(),
    });
    Ok(Json(PurgeTopicResponse {
        partitions: partitions.collect(),
        is_applied: !purge.dry_run,
    }))
}

fn first_kept(text: &str) -> Result<LogPoint> {
    let point = match text.strip_prefix('@') {
        Some(ms) => natural(ms).map(LogPoint::Time),
        None if text == "end" => Some(LogPoint::End),
        None => natural(text).map(LogPoint::At),
    };
    point.ok_or_else(|| ApiError::bad_input("before must be an offset, @MILLISECONDS or end"))
}

/// The log start offsets now, and after the purge.
async fn plan(
    survey: &ClusterSurvey,
    keys: &BTreeSet<TopicPartition>,
    point: LogPoint,
) -> Result<(OffsetLookupResults, OffsetLookupResults)> {
    let (starts, ends) = survey.bounds(keys).await;
    // A slip of the finger must not delete everything.
    if let (LogPoint::At(offset), Some(last)) = (point, ends.values().flatten().max())
        && offset > *last
    {
        let error = ApiError::bad_input(format!(
            "offset {offset} is beyond the end of every partition: the last offset is {last}"
        ));
        return Err(error.hint("to delete all records, set before to end"));
    }
    let by_time = match point {
        LogPoint::Time(ms) => {
            let place = OffsetSpec::Timestamp(ms);
            survey
                .offsets(keys, place, IsolationLevel::ReadUncommitted)
                .await
        }
        _ => OffsetLookupResults::new(),
    };
    let planned = starts
        .iter()
        .zip(ends.into_values())
        .map(|((key, start), end)| {
            let after = || -> client::Result<Offset> {
                let found = by_time.get(key).cloned().transpose()?;
                Ok(point.resolve(found, start.clone()?, end?))
            };
            (key.clone(), after())
        });
    let planned = planned.collect();
    Ok((starts, planned))
}
