//! Version 3: consumer groups with their members, assignments and lag.

use std::cmp::Reverse;

use axum::Json;
use axum::extract::Path;
use client::admin::{GroupDescription, GroupMember, GroupType, ListedGroup};
use inspect::groups::GroupLag;
use inspect::survey::ClusterSurvey;
use serde::Deserialize;
use serde_json::{Value, json};
use types::{ErrorCode, TopicPartition};
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;

use super::v3::RestCluster;
use crate::AppState;
use crate::api::find_group;
use crate::routing::routes;
use crate::service::{RestError, Result};

const GROUPS: &str = "consumer-groups";

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list_consumer_groups))
        .routes(routes!(get_consumer_group))
        .routes(routes!(list_consumers))
        .routes(routes!(get_consumer))
        .routes(routes!(list_consumer_assignments))
        .routes(routes!(get_consumer_assignment))
        .routes(routes!(list_consumer_lags))
        .routes(routes!(get_consumer_lag))
        .routes(routes!(get_lag_summary))
}

/// The path of a group.
#[derive(Debug, Deserialize, IntoParams)]
struct GroupPath {
    #[expect(dead_code, reason = "for the description; `Cluster` checks it")]
    cluster: String,
    group: String,
}

/// The path of a partition below a group.
#[derive(Debug, Deserialize, IntoParams)]
struct PartitionPath {
    topic: String,
    partition: i32,
}

impl PartitionPath {
    fn is(&self, key: &TopicPartition) -> bool {
        *key.topic == *self.topic && key.partition == self.partition
    }
}

/// The path of a member below a group.
#[derive(Debug, Deserialize, IntoParams)]
struct ConsumerPath {
    /// The member id.
    consumer: String,
}

/// The lag of a group in a partition in which it has committed an offset.
struct CommittedLag<'s> {
    key: &'s TopicPartition,
    member: Option<&'s GroupMember>,
    current_offset: i64,
    log_end_offset: i64,
    lag: i64,
}

impl CommittedLag<'_> {
    /// The member id, instance id and client id. The API has empty strings for a partition without a member.
    fn member_ids(&self) -> (&str, Option<&str>, &str) {
        self.member.map_or(("", None, ""), |member| {
            let instance_id = member.instance_id.as_deref();
            (
                member.member_id.as_str(),
                instance_id,
                member.client_id.as_str(),
            )
        })
    }
}

/// Groups of Kafka Connect and share groups are left out, as by Java's `listConsumerGroups`.
fn is_consumer_group(group: &ListedGroup) -> bool {
    matches!(group.protocol_type.as_str(), "" | "consumer")
}

async fn find(cluster: &RestCluster, id: &str) -> Result<(ListedGroup, GroupLag)> {
    let survey = ClusterSurvey::of_cluster(cluster.user.admin()).await?;
    let (listed, group_lag) = Box::pin(find_group(&cluster.user, &survey, id)).await?;
    if !is_consumer_group(&listed) {
        return Err(RestError::new(
            404,
            format_args!("Group {id} is not a consumer group"),
        ));
    }
    Ok((listed, group_lag))
}

fn member<'s>(group_lag: &'s GroupLag, id: &str) -> Result<&'s GroupMember> {
    let mut members = group_lag.group.members.iter();
    let found = members.find(|member| member.member_id == id);
    found.ok_or_else(|| RestError::new(404, format_args!("The group has no consumer {id}")))
}

/// Fails if a log end offset is unknown, because a total without it would understate the lag.
fn lags(
    group_lag: &GroupLag,
    is_wanted: impl Fn(&TopicPartition) -> bool,
) -> Result<Vec<CommittedLag<'_>>> {
    let mut lags = Vec::new();
    for progress in &group_lag.partitions {
        let key = &progress.partition;
        let committed = progress.committed.as_ref();
        let Some(committed) = committed.filter(|_| !progress.is_gone && is_wanted(key)) else {
            continue;
        };
        let Some((log_end_offset, lag)) = progress.log_end.zip(progress.lag()) else {
            let message = format!("The leader of {key} did not report its log end offset");
            return Err(RestError::new(50003, message));
        };
        lags.push(CommittedLag {
            key,
            member: group_lag.reader(progress),
            current_offset: committed.offset,
            log_end_offset,
            lag,
        });
    }
    Ok(lags)
}

fn no_offsets() -> RestError {
    RestError::new(404, "The group has no committed offset for this partition")
}

/// Turns `PreparingRebalance` into `PREPARING_REBALANCE`.
fn constant_case(name: &str) -> String {
    let mut constant = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !constant.is_empty() {
            constant.push('_');
        }
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}

fn group_json(cluster: &RestCluster, listed: &ListedGroup, group: &GroupDescription) -> Value {
    let id = group.group_id.as_str();
    let is_classic = group.group_type == GroupType::Classic;
    let is_classic_member = |member: &GroupMember| member.is_modern == Some(false);
    let fields = json!({
        "consumer_group_id": id,
        "is_simple": is_classic && group.protocol_type.is_empty(),
        "partition_assignor": group.assignor,
        "state": constant_case(&group.state),
        "type": group.group_type.to_string().to_ascii_uppercase(),
        "is_mixed_consumer_group": !is_classic && group.members.iter().any(is_classic_member),
        "coordinator": cluster.related(&["brokers", &listed.coordinator.to_string()]),
        "consumers": cluster.related(&[GROUPS, id, "consumers"]),
        "lag_summary": cluster.related(&[GROUPS, id, "lag-summary"]),
    });
    cluster.object("KafkaConsumerGroup", &[GROUPS, id], fields)
}

fn consumer_json(cluster: &RestCluster, group: &str, member: &GroupMember) -> Value {
    let id = member.member_id.as_str();
    let fields = json!({
        "consumer_group_id": group,
        "consumer_id": id,
        "instance_id": member.instance_id,
        "client_id": member.client_id,
        "assignments": cluster.related(&[GROUPS, group, "consumers", id, "assignments"]),
    });
    cluster.object("KafkaConsumer", &[GROUPS, group, "consumers", id], fields)
}

fn assignment_json(
    cluster: &RestCluster,
    group: &str,
    consumer: &str,
    key: &TopicPartition,
) -> Value {
    let (topic, index) = (&*key.topic, key.partition.to_string());
    let fields = json!({
        "consumer_group_id": group,
        "consumer_id": consumer,
        "topic_name": topic,
        "partition_id": key.partition,
        "partition": cluster.related(&["topics", topic, "partitions", &index]),
        "lag": cluster.related(&[GROUPS, group, "lags", topic, "partitions", &index]),
    });
    let path = [
        GROUPS,
        group,
        "consumers",
        consumer,
        "assignments",
        topic,
        "partitions",
        &index,
    ];
    cluster.object("KafkaConsumerAssignment", &path, fields)
}

fn lag_json(cluster: &RestCluster, group: &str, lag: &CommittedLag<'_>) -> Value {
    let (topic, index) = (&*lag.key.topic, lag.key.partition.to_string());
    let (consumer_id, instance_id, client_id) = lag.member_ids();
    let fields = json!({
        "consumer_group_id": group,
        "topic_name": topic,
        "partition_id": lag.key.partition,
        "consumer_id": consumer_id,
        "instance_id": instance_id,
        "client_id": client_id,
        "current_offset": lag.current_offset,
        "log_end_offset": lag.log_end_offset,
        "lag": lag.lag,
    });
    let path = [GROUPS, group, "lags", topic, "partitions", &index];
    cluster.object("KafkaConsumerLag", &path, fields)
}

/// Lists the consumer groups that the user may describe.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups", params(("cluster" = String, Path)),
    responses((status = OK, body = Object)))]
async fn list_consumer_groups(cluster: RestCluster) -> Result<Json<Value>> {
    let survey = ClusterSurvey::of_cluster(cluster.user.admin()).await?;
    let mut listed = survey.groups().await;
    let lost = cluster.user.lost_coordinators(types::OFFSETS_TOPIC);
    if let Some((node_id, reason)) = [survey.unreached(), lost].concat().first() {
        let message = format!("The groups of broker {node_id} cannot be listed: {reason}");
        return Err(RestError::new(50003, message));
    }
    listed.retain(is_consumer_group);
    let ids: Vec<_> = listed.iter().map(|group| group.group_id.as_str()).collect();
    let mut described = Box::pin(survey.admin().describe_groups(&ids)).await?;
    let mut groups = Vec::new();
    for group in &listed {
        match described.remove(&group.group_id) {
            Some(Ok(description)) => groups.push(group_json(&cluster, group, &description)),
            // A group may be deleted meanwhile, and `Describe` on the cluster lists groups that cannot be described.
            Some(Err(error))
                if !matches!(
                    error.code(),
                    Some(ErrorCode::GroupIdNotFound | ErrorCode::GroupAuthorizationFailed)
                ) =>
            {
                return Err(error.into());
            }
            _ => {}
        }
    }
    Ok(cluster.list("KafkaConsumerGroupList", &[GROUPS], groups.into_iter()))
}

/// Describes a consumer group.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}", params(GroupPath),
    responses((status = OK, body = Object)))]
async fn get_consumer_group(
    cluster: RestCluster,
    Path(at): Path<GroupPath>,
) -> Result<Json<Value>> {
    let (listed, group_lag) = find(&cluster, &at.group).await?;
    Ok(Json(group_json(&cluster, &listed, &group_lag.group)))
}

/// Lists the members of a consumer group.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}/consumers", params(GroupPath),
    responses((status = OK, body = Object)))]
async fn list_consumers(cluster: RestCluster, Path(at): Path<GroupPath>) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let members = group_lag.group.members.iter();
    let consumers = members.map(|member| consumer_json(&cluster, &at.group, member));
    let path = [GROUPS, &at.group, "consumers"];
    Ok(cluster.list("KafkaConsumerList", &path, consumers))
}

/// Describes a member of a consumer group.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}/consumers/{consumer}",
    params(GroupPath, ConsumerPath), responses((status = OK, body = Object)))]
async fn get_consumer(
    cluster: RestCluster,
    Path(at): Path<GroupPath>,
    Path(ConsumerPath { consumer }): Path<ConsumerPath>,
) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let member = member(&group_lag, &consumer)?;
    Ok(Json(consumer_json(&cluster, &at.group, member)))
}

/// Lists the partitions that are assigned to a member.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}/consumers/{consumer}/assignments",
    params(GroupPath, ConsumerPath), responses((status = OK, body = Object)))]
async fn list_consumer_assignments(
    cluster: RestCluster,
    Path(at): Path<GroupPath>,
    Path(ConsumerPath { consumer }): Path<ConsumerPath>,
) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let keys = member(&group_lag, &consumer)?.assignment.iter();
    let assignments = keys.map(|key| assignment_json(&cluster, &at.group, &consumer, key));
    let path = [GROUPS, &at.group, "consumers", &consumer, "assignments"];
    Ok(cluster.list("KafkaConsumerAssignmentList", &path, assignments))
}

/// Describes the assignment of one partition to a member.
#[utoipa::path(get,
    path = "/v3/clusters/{cluster}/consumer-groups/{group}/consumers/{consumer}/assignments/{topic}/partitions/{partition}",
    params(GroupPath, ConsumerPath, PartitionPath), responses((status = OK, body = Object)))]
async fn get_consumer_assignment(
    cluster: RestCluster,
    Path(at): Path<GroupPath>,
    Path(ConsumerPath { consumer }): Path<ConsumerPath>,
    Path(wanted): Path<PartitionPath>,
) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let mut keys = member(&group_lag, &consumer)?.assignment.iter();
    let key = keys.find(|key| wanted.is(key));
    let key =
        key.ok_or_else(|| RestError::new(404, "The partition is not assigned to this consumer"))?;
    Ok(Json(assignment_json(&cluster, &at.group, &consumer, key)))
}

/// Lists the lag of a group in each partition in which it has committed an offset.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}/lags", params(GroupPath),
    responses((status = OK, body = Object)))]
async fn list_consumer_lags(
    cluster: RestCluster,
    Path(at): Path<GroupPath>,
) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let mut lags = lags(&group_lag, |_key| true)?;
    if lags.is_empty() {
        return Err(no_offsets());
    }
    lags.sort_by_key(|lag| Reverse(lag.lag));
    let lags = lags.iter().map(|lag| lag_json(&cluster, &at.group, lag));
    Ok(cluster.list("KafkaConsumerLagList", &[GROUPS, &at.group, "lags"], lags))
}

/// Describes the lag of a group in one partition.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}/lags/{topic}/partitions/{partition}",
    params(GroupPath, PartitionPath), responses((status = OK, body = Object)))]
async fn get_consumer_lag(
    cluster: RestCluster,
    Path(at): Path<GroupPath>,
    Path(wanted): Path<PartitionPath>,
) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let lags = lags(&group_lag, |key| wanted.is(key))?;
    let lag = lags.first().ok_or_else(no_offsets)?;
    Ok(Json(lag_json(&cluster, &at.group, lag)))
}

/// Reports the total lag of a group, and the partition with the most.
#[utoipa::path(get, path = "/v3/clusters/{cluster}/consumer-groups/{group}/lag-summary", params(GroupPath),
    responses((status = OK, body = Object)))]
async fn get_lag_summary(cluster: RestCluster, Path(at): Path<GroupPath>) -> Result<Json<Value>> {
    let (_listed, group_lag) = find(&cluster, &at.group).await?;
    let lags = lags(&group_lag, |_key| true)?;
    let max = lags.iter().min_by_key(|lag| Reverse(lag.lag));
    let max = max.ok_or_else(no_offsets)?;
    let (group, topic) = (at.group.as_str(), &*max.key.topic);
    let (consumer_id, instance_id, client_id) = max.member_ids();
    let fields = json!({
        "consumer_group_id": group,
        "max_lag_consumer_id": consumer_id,
        "max_lag_instance_id": instance_id,
        "max_lag_client_id": client_id,
        "max_lag_topic_name": topic,
        "max_lag_partition_id": max.key.partition,
        "max_lag": max.lag,
        "total_lag": group_lag.total_lag().known,
        "max_lag_consumer": cluster.related(&[GROUPS, group, "consumers", consumer_id]),
        "max_lag_partition": cluster.related(&["topics", topic, "partitions", &max.key.partition.to_string()]),
    });
    let path = [GROUPS, group, "lag-summary"];
    Ok(Json(cluster.object(
        "KafkaConsumerGroupLagSummary",
        &path,
        fields,
    )))
}
