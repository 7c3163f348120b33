//! Deletes the oldest records of a topic, or all of them.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Request};
use client::{Error, IsolationLevel, OffsetSpec};
use inspect::numbers::natural;
use inspect::offsets::{Offsets, Point};
use inspect::survey::Survey;
use inspect::topics::{chosen, keys};
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use types::{Offset, TopicPartition};
use utoipa::ToSchema;

use super::detail::configs;
use super::list::{CLEANUP_POLICY, value};
use crate::changes::{carry_out, refuse_if_all_failed};
use crate::json_body::{BODY_BYTES_MAX, read_json};
use crate::{ApiError, Result, Viewer};

/// The records to delete.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Purge {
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
pub(super) struct Purged {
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
    post, path = "/topics/{topic}/purge", params(("topic" = String, Path)), request_body = Purge,
    responses((status = OK, body = Purged))
)]
pub(super) async fn purge_records(
    viewer: Viewer,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<Purged>> {
    // A dry run needs no more than `Describe`.
    let rights = viewer.rights()?;
    rights.authorize(Operation::Describe, ResourceKind::Topic, &name)?;
    let (purge, _reservation) = read_json::<Purge>(&viewer, request, BODY_BYTES_MAX).await?;
    let point = first_kept(purge.before.as_deref().unwrap_or("end"))?;
    let (survey, topic) = Survey::of_topic(viewer.admin(), &name).await?;
    let keys = keys(&topic, &chosen(&topic, purge.partitions.as_deref())?);
    let configs = configs(viewer.admin(), &name).await;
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
        let done = carry_out(&viewer, |admin| async move {
            admin.delete_records(orders).await
        });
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
    Ok(Json(Purged {
        partitions: partitions.collect(),
        is_applied: !purge.dry_run,
    }))
}

fn first_kept(text: &str) -> Result<Point> {
    let point = match text.strip_prefix('@') {
        Some(ms) => natural(ms).map(Point::Time),
        None if text == "end" => Some(Point::End),
        None => natural(text).map(Point::At),
    };
    point.ok_or_else(|| ApiError::bad_input("before must be an offset, @MILLISECONDS or end"))
}

/// The log start offsets now, and after the purge.
async fn plan(
    survey: &Survey,
    keys: &BTreeSet<TopicPartition>,
    point: Point,
) -> Result<(Offsets, Offsets)> {
    let (starts, ends) = survey.bounds(keys).await;
    // A slip of the finger must not delete everything.
    if let (Point::At(offset), Some(last)) = (point, ends.values().flatten().max())
        && offset > *last
    {
        let refusal = ApiError::bad_input(format!(
            "offset {offset} is beyond the end of every partition: the last offset is {last}"
        ));
        return Err(refusal.hint("to delete all records, set before to end"));
    }
    let by_time = match point {
        Point::Time(ms) => {
            let place = OffsetSpec::Timestamp(ms);
            survey
                .offsets(keys, place, IsolationLevel::ReadUncommitted)
                .await
        }
        _ => Offsets::new(),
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
