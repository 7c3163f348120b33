//! Creates, deletes and changes topics.
//!
//! A page looks again as soon as a change is answered, perhaps through a broker that has not
//! replayed it yet. So each route waits a moment until the user's connection shows the change.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::StatusCode;
use axum::response::Response;
use client::admin::{self, Resource};
use client::metadata::Topic;
use inspect::topics::wait_until;
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use utoipa::ToSchema;

use crate::api::config::{AlterConfigsBody, SHOWN_WITHIN, alter_configs, without_units};
use crate::api::config_preview::ConfigPreviewView;
use crate::changes::{carry_out, only};
use crate::json_body::{BODY_BYTES_MAX, CONFIG_COUNT_MAX, entries_at_most, read_json};
use crate::{RequestUser, Result};

/// A topic to create. Omitted fields take the broker's defaults.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = NewTopic)]
pub(super) struct CreateTopicRequest {
    name: String,
    partitions: Option<i32>,
    replication_factor: Option<i16>,
    /// Durations and sizes may have units, such as `7d` and `1GiB`.
    #[serde(
        default,
        deserialize_with = "entries_at_most::<_, _, _, CONFIG_COUNT_MAX>"
    )]
    configs: BTreeMap<String, String>,
    /// Validates the request without applying it.
    #[serde(default)]
    dry_run: bool,
}

/// A topic that was created or, in a dry run, would be created.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Created)]
pub(super) struct CreateTopicResponse {
    name: String,
    partitions: i32,
    replication_factor: i16,
}

/// A request to add partitions to a topic.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = MorePartitions)]
pub(super) struct AddPartitionsRequest {
    /// The new total number of partitions.
    to: i32,
    /// Validates the request without applying it.
    #[serde(default)]
    dry_run: bool,
}

/// Creates a topic.
#[utoipa::path(post, path = "/topics", request_body = CreateTopicRequest, responses(
    (status = CREATED, body = CreateTopicResponse),
    (status = OK, body = CreateTopicResponse, description = "The dry run succeeded."),
))]
pub(super) async fn create_topic(
    user: RequestUser,
    request: Request,
) -> Result<(StatusCode, Json<CreateTopicResponse>)> {
    user.rights()?.authorize_topic_creation()?;
    let (new, _reservation) =
        read_json::<CreateTopicRequest>(&user, request, BODY_BYTES_MAX).await?;
    let wanted = [admin::NewTopic {
        name: new.name,
        partition_count: new.partitions,
        replication_factor: new.replication_factor,
        assignment: Vec::new(),
        configs: without_units(new.configs)?,
    }];
    let (wanted, is_dry) = (&wanted, new.dry_run);
    let create =
        |admin: client::Admin| async move { only(admin.create_topics(wanted, is_dry).await?) };
    let made = carry_out(&user, create).await?;
    let mut status = StatusCode::OK;
    if !is_dry {
        until_shown(&user, &made.name, |topic| topic.is_some()).await;
        status = StatusCode::CREATED;
    }
    let created = CreateTopicResponse {
        name: made.name,
        partitions: made.partition_count,
        replication_factor: made.replication_factor,
    };
    Ok((status, Json(created)))
}

/// Deletes a topic with all its records.
#[utoipa::path(delete, path = "/topics/{topic}", params(("topic" = String, Path)), responses((status = NO_CONTENT)))]
pub(super) async fn delete_topic(
    user: RequestUser,
    Path(name): Path<String>,
) -> Result<StatusCode> {
    let names = std::slice::from_ref(&name);
    carry_out(&user, |admin| async move {
        only(admin.delete_topics(names).await?)
    })
    .await?;
    until_shown(&user, &name, |topic| topic.is_none()).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Sets configs of a topic, or resets them to their defaults.
#[utoipa::path(
    patch, path = "/topics/{topic}/configs", params(("topic" = String, Path)), request_body = AlterConfigsBody,
    responses((status = NO_CONTENT), (status = OK, body = ConfigPreviewView))
)]
pub(super) async fn change_topic_configs(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response> {
    let rights = user.rights()?;
    rights.authorize(Operation::AlterConfigs, ResourceKind::Topic, &name)?;
    alter_configs(&user, &Resource::topic(&name), request).await
}

/// Adds partitions to a topic. This changes the mapping of keys to partitions.
#[utoipa::path(
    post, path = "/topics/{topic}/partitions", params(("topic" = String, Path)), request_body = AddPartitionsRequest,
    responses((status = NO_CONTENT))
)]
pub(super) async fn add_partitions(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<StatusCode> {
    let rights = user.rights()?;
    rights.authorize(Operation::Alter, ResourceKind::Topic, &name)?;
    let (more, _reservation) =
        read_json::<AddPartitionsRequest>(&user, request, BODY_BYTES_MAX).await?;
    let (name, AddPartitionsRequest { to, dry_run }) = (name.as_str(), more);
    let add =
        |admin: client::Admin| async move { admin.create_partitions(name, to, dry_run).await };
    carry_out(&user, add).await?;
    if !dry_run {
        let has_last =
            |topic: Option<&Topic>| topic.is_some_and(|it| it.partition(to - 1).is_some());
        until_shown(&user, name, has_last).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

async fn until_shown(user: &RequestUser, name: &str, is_so: impl Fn(Option<&Topic>) -> bool) {
    let shown = wait_until(user.admin().client(), name, is_so);
    let _is_shown = timeout(SHOWN_WITHIN, shown).await;
}
