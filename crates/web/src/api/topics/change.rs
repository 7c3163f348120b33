//! Creates, deletes and changes topics.
//!
//! A page looks again as soon as a change is answered, perhaps through a broker that has not
//! replayed it yet. So each route waits a moment until the user's connection shows the change.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::StatusCode;
use client::admin::{self, AlterOp, ConfigEntry, ConfigSource};
use client::metadata::Topic;
use inspect::topics::wait_until;
use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};
use utoipa::ToSchema;

use super::detail::{configs, resource};
use crate::changes::{carry_out, only};
use crate::json_body::{BODY_BYTES_MAX, CONFIG_COUNT_MAX, at_most, entries_at_most, read_json};
use crate::{RequestUser, Result};

const SHOWN_WITHIN: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A topic to create. Omitted fields take the broker's defaults.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = NewTopic)]
pub(super) struct CreateTopicRequest {
    name: String,
    partitions: Option<i32>,
    replication_factor: Option<i16>,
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

/// Changes to a topic's configs, which are applied atomically.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = ConfigChanges)]
pub(super) struct AlterTopicConfigsRequest {
    #[serde(
        default,
        deserialize_with = "entries_at_most::<_, _, _, CONFIG_COUNT_MAX>"
    )]
    set: BTreeMap<String, String>,
    /// The configs to reset to their defaults.
    #[serde(default, deserialize_with = "at_most::<_, _, CONFIG_COUNT_MAX>")]
    unset: Vec<String>,
    /// Validates the request without applying it.
    #[serde(default)]
    dry_run: bool,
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
        configs: new.configs,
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
    patch, path = "/topics/{topic}/configs", params(("topic" = String, Path)), request_body = AlterTopicConfigsRequest,
    responses((status = NO_CONTENT))
)]
pub(super) async fn change_topic_configs(
    user: RequestUser,
    Path(name): Path<String>,
    request: Request,
) -> Result<StatusCode> {
    let rights = user.rights()?;
    rights.authorize(Operation::AlterConfigs, ResourceKind::Topic, &name)?;
    let (asked, _reservation) =
        read_json::<AlterTopicConfigsRequest>(&user, request, BODY_BYTES_MAX).await?;
    let set = asked
        .set
        .into_iter()
        .map(|(key, value)| (key, AlterOp::Set(value)));
    let unset = asked.unset.into_iter().map(|key| (key, AlterOp::Delete));
    let changes: Vec<_> = set.chain(unset).collect();
    let (resource, changes, is_dry) = (resource(&name), &changes, asked.dry_run);
    let alter =
        |admin: client::Admin| async move { admin.alter_configs(&resource, changes, is_dry).await };
    carry_out(&user, alter).await?;
    let shown = async {
        while !is_dry && !shows(&configs(user.admin(), &name).await, changes) {
            sleep(POLL_INTERVAL).await;
        }
    };
    let _is_shown = timeout(SHOWN_WITHIN, shown).await;
    Ok(StatusCode::NO_CONTENT)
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

fn shows(configs: &[ConfigEntry], changes: &[(String, AlterOp)]) -> bool {
    changes.iter().all(|(key, change)| {
        let mut named = configs.iter().filter(|it| it.name == *key);
        named.all(|it| match change {
            AlterOp::Set(value) => it.value.as_ref() == Some(value),
            _ => it.source != ConfigSource::Topic,
        })
    })
}
