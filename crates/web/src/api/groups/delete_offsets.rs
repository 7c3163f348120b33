//! Deletes a group's offsets in one topic.

use axum::Json;
use axum::extract::Query;
use inspect::groups::GroupOffsetKind;
use inspect::survey::{ClusterSurvey, within};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::find;
use crate::api::group_name::{GroupName, GroupNameParams};
use crate::changes::{CHANGE_WITHIN, carry_out, refuse_if_all_failed};
use crate::{ApiError, RequestUser, Result};

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DeleteOffsetsParams {
    /// The topic whose offsets to delete.
    topic: String,
}

/// The result for each partition in which the group had an offset.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct DeletedOffsets {
    partitions: Vec<DeletedOffset>,
}

/// The result for one partition.
#[derive(Debug, Serialize, ToSchema)]
struct DeletedOffset {
    topic: String,
    partition: i32,
    /// Why the offset was not deleted.
    #[schema(required)]
    error: Option<String>,
}

/// Deletes a group's offsets in a topic to which no member is subscribed.
///
/// A share group must have no members, and also loses its delivery state in the topic. If no offset is deleted, the
/// response is the error of the first partition.
#[utoipa::path(
    delete, path = "/groups/{group}/offsets", params(("group" = String, Path), GroupNameParams, DeleteOffsetsParams),
    responses((status = OK, body = DeletedOffsets))
)]
pub(super) async fn delete_topic_offsets(
    user: RequestUser,
    GroupName(name): GroupName,
    Query(DeleteOffsetsParams { topic }): Query<DeleteOffsetsParams>,
) -> Result<Json<DeletedOffsets>> {
    let group = find::listed(
        &user,
        &ClusterSurvey::of_cluster(user.admin()).await?,
        &name,
    )
    .await?;
    let (kind, name) = (GroupOffsetKind::of_type(&group.group_type), name.as_str());
    let offsets = Box::pin(kind.deletable(user.admin(), name));
    let mut offsets = within(CHANGE_WITHIN, "fetch the group's offsets", offsets).await?;
    offsets.retain(|key, _| *key.topic == *topic);
    let partitions = &Vec::from_iter(offsets.into_keys());
    if partitions.is_empty() {
        return Err(ApiError::not_found(format!(
            "group {name} has no offsets for topic {topic}"
        )));
    }
    let delete = |admin: client::Admin| async move { kind.delete(&admin, name, partitions).await };
    let results = carry_out(&user, delete).await?;
    refuse_if_all_failed(results.values())?;
    let partitions = results.into_iter().map(|(key, result)| DeletedOffset {
        topic: key.topic.to_string(),
        partition: key.partition,
        error: result.err().map(|error| error.to_string()),
    });
    Ok(Json(DeletedOffsets {
        partitions: partitions.collect(),
    }))
}
