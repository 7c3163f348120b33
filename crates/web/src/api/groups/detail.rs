//! One group: its members, and its lag in each partition.

use std::cmp::Reverse;
use std::collections::HashMap;

use axum::Json;
use axum::extract::State;
use client::admin;
use client::{IsolationLevel, OffsetSpec};
use inspect::groups::{GroupLag, PartitionProgress, host};
use inspect::offsets::known;
use inspect::survey::ClusterSurvey;
use serde::Serialize;
use types::{TimestampMs, TopicPartition};
use utoipa::ToSchema;

use super::find;
use super::list::GroupFacts;
use crate::api::UnreachedBroker;
use crate::api::group_name::{GroupName, GroupNameParams};
use crate::records::timestamps;
use crate::{AppState, RequestUser, Result};

/// Lag in seconds takes a record of each partition. It is told of so many, those with the most lag.
const AGED_COUNT_MAX: usize = 1000;

/// A group with its members and partitions.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct GroupDetail {
    #[serde(flatten)]
    facts: GroupFacts,
    /// The partition assignor. Empty if the group has no members.
    assignor: String,
    /// Null for classic groups.
    #[schema(required)]
    group_epoch: Option<i32>,
    /// Null for classic groups.
    #[schema(required)]
    assignment_epoch: Option<i32>,
    /// The largest known time lag of any partition. Null rather than 0 if a partition has unknown lag, or lag of
    /// unknown age.
    #[schema(required)]
    lag_seconds: Option<f64>,
    members: Vec<GroupMemberView>,
    partitions: Vec<GroupPartition>,
    unreachable: Vec<UnreachedBroker>,
}

/// A member of a group.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = GroupMember)]
struct GroupMemberView {
    member_id: String,
    client_id: String,
    host: String,
    #[schema(required)]
    instance_id: Option<String>,
    /// In a streams group, the input partitions of the active tasks.
    partitions: Vec<AssignedPartition>,
    /// Null unless the group is a streams group.
    #[schema(required)]
    tasks: Option<MemberTasksView>,
}

/// The process and the tasks of a member of a streams group. A task ID such as `0_3` is a subtopology and a partition.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = MemberTasks)]
struct MemberTasksView {
    process_id: String,
    /// The member's `application.server`.
    #[schema(required)]
    endpoint: Option<String>,
    active: Vec<String>,
    standby: Vec<String>,
    warmup: Vec<String>,
}

/// A partition that is assigned to a member.
#[derive(Debug, Serialize, ToSchema)]
struct AssignedPartition {
    topic: String,
    partition: i32,
}

/// A group's committed offset and lag in a partition, and the member to which the partition is assigned.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct GroupPartition {
    topic: String,
    partition: i32,
    /// Always null for a share group.
    #[schema(required)]
    committed: Option<i64>,
    /// The offset below which a share group has finished all records. Null for other groups.
    #[schema(required)]
    start_offset: Option<i64>,
    /// The number of members to which the partition is assigned. If several share it, the member's fields are null.
    member_count: usize,
    #[schema(required)]
    log_end: Option<i64>,
    #[schema(required)]
    lag: Option<i64>,
    /// The age of the oldest unconsumed record. Null if the user is not authorized to read the topic, or the record was
    /// not fetched within a second.
    #[schema(required)]
    lag_seconds: Option<f64>,
    #[schema(required)]
    client_id: Option<String>,
    #[schema(required)]
    host: Option<String>,
    #[schema(required)]
    member_id: Option<String>,
    #[schema(required)]
    instance_id: Option<String>,
    #[schema(required)]
    leader_epoch: Option<i32>,
    #[schema(required)]
    metadata: Option<String>,
}

/// Describes a group with its members and its lag in each partition.
#[utoipa::path(
    get, path = "/groups/{group}", params(("group" = String, Path), GroupNameParams),
    responses((status = OK, body = GroupDetail))
)]
pub(super) async fn group(
    State(app): State<AppState>,
    user: RequestUser,
    GroupName(name): GroupName,
) -> Result<Json<GroupDetail>> {
    let survey = ClusterSurvey::of_cluster(user.admin()).await?;
    let (listed, group_lag) = Box::pin(find::group_lag(&user, &survey, &name)).await?;
    let unread = oldest_unread(&survey, &group_lag).await;
    let now_ms = app.clock().wall_ms();
    let partitions = group_lag.partitions.iter().map(|progress| {
        let age_ms = match progress.lag() {
            Some(0) => Some(0),
            _ => unread
                .get(&progress.partition)
                .map(|ms| (now_ms - ms).max(0)),
        };
        partition(progress, group_lag.reader(progress), age_ms)
    });
    let partitions: Vec<_> = partitions.collect();
    let largest = partitions
        .iter()
        .filter_map(|it| it.lag_seconds)
        .reduce(f64::max);
    let total = group_lag.total_lag();
    let may_be_behind = total.known > Some(0) || total.unknown_count > 0;
    let members = group_lag.group.members.iter();
    let members = members.map(|one| member(one, group_lag.tasks.get(&one.member_id)));
    Ok(Json(GroupDetail {
        facts: GroupFacts::new(listed, Some(&group_lag)),
        lag_seconds: largest.filter(|_| !may_be_behind || !unread.is_empty()),
        members: members.collect(),
        assignor: group_lag.group.assignor,
        group_epoch: group_lag.group.group_epoch,
        assignment_epoch: group_lag.group.assignment_epoch,
        partitions,
        unreachable: UnreachedBroker::all(survey.unreached()),
    }))
}

/// The timestamp of the oldest record that the group has not read, in partitions with lag.
async fn oldest_unread(
    survey: &ClusterSurvey,
    group_lag: &GroupLag,
) -> HashMap<TopicPartition, TimestampMs> {
    let all = group_lag.partitions.iter();
    let mut behind: Vec<_> = all.filter(|it| it.lag() > Some(0)).collect();
    behind.sort_by_key(|it| Reverse(it.lag()));
    behind.truncate(AGED_COUNT_MAX);
    let keys = behind.iter().map(|it| it.partition.clone()).collect();
    let any = IsolationLevel::ReadUncommitted;
    let starts = survey.offsets(&keys, OffsetSpec::Earliest, any).await;
    let wanted = behind.iter().filter_map(|it| {
        let offset = it.position()?;
        Some((
            it.partition.clone(),
            offset.max(known(&starts, &it.partition)?),
        ))
    });
    let wanted: Vec<_> = wanted.collect();
    let mut found = timestamps(survey, &wanted).await;
    // Records without a timestamp have -1.
    found.retain(|_, ms| *ms >= 0);
    found
}

fn partition(
    progress: &PartitionProgress,
    reader: Option<&admin::GroupMember>,
    age_ms: Option<i64>,
) -> GroupPartition {
    let committed = progress.committed.as_ref();
    GroupPartition {
        topic: progress.partition.topic.to_string(),
        partition: progress.partition.partition,
        committed: committed.map(|it| it.offset),
        start_offset: progress.start_offset(),
        member_count: progress.member_count(),
        log_end: progress.log_end,
        lag: progress.lag(),
        lag_seconds: age_ms.map(|ms| ms as f64 / 1000.0),
        client_id: reader.map(|it| it.client_id.clone()),
        host: reader.map(|it| host(&it.client_host).to_owned()),
        member_id: reader.map(|it| it.member_id.clone()),
        instance_id: reader.and_then(|it| it.instance_id.clone()),
        leader_epoch: committed
            .map(|it| it.leader_epoch)
            .filter(|epoch| *epoch >= 0),
        metadata: committed.map(|it| it.metadata.clone()),
    }
}

fn member(member: &admin::GroupMember, tasks: Option<&admin::MemberTasks>) -> GroupMemberView {
    let ids = |ids: &[admin::StreamsTaskId]| ids.iter().map(ToString::to_string).collect();
    let partitions = member.assignment.iter().map(|key| AssignedPartition {
        topic: key.topic.to_string(),
        partition: key.partition,
    });
    GroupMemberView {
        member_id: member.member_id.clone(),
        client_id: member.client_id.clone(),
        host: host(&member.client_host).to_owned(),
        instance_id: member.instance_id.clone(),
        partitions: partitions.collect(),
        tasks: tasks.map(|tasks| MemberTasksView {
            process_id: tasks.process_id.clone(),
            endpoint: tasks.endpoint.clone(),
            active: ids(&tasks.active),
            standby: ids(&tasks.standby),
            warmup: ids(&tasks.warmup),
        }),
    }
}
