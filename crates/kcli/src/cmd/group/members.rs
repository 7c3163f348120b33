//! The members of a group with their partitions and, in a streams group, their tasks.

use std::collections::BTreeMap;

use client::admin::{GroupDescription, GroupMember, GroupType, MemberTasks, StreamsTaskId};
use inspect::groups::{GroupLag, host};
use serde_json::{Value, json};
use types::TopicPartition;

use crate::output::{RowFields, TableCell, TableColumn, TextTable, fact};

/// The fields of a member's row.
fn rows(group_lag: &GroupLag) -> RowFields<'_, GroupMember> {
    let group = &group_lag.group;
    let rows = RowFields::new(|member: &GroupMember| member.member_id.clone())
        .text("MEMBER", "memberId", |member| fact(&member.member_id))
        .text("CLIENT ID", "clientId", |member| fact(&member.client_id))
        .text("HOST", "host", |member| fact(host(&member.client_host)))
        .text("INSTANCE", "instanceId", |member| fact(&member.instance_id))
        .column_only(TableColumn::number("COUNT"), |member| {
            TableCell::from(member.assignment.len().to_string())
        })
        .text("PARTITIONS", "assignment", |member| {
            fact(partitions(&member.assignment))
                .shown(TableCell::list(&by_topic(&member.assignment)))
        })
        .json_only("topics", |member| fact(&member.topics))
        .json_only("topicRegex", |member| fact(&member.topic_regex))
        .column_only(TableColumn::wide("SUBSCRIBED"), |member| {
            TableCell::list(&subscriptions(member))
        })
        .wide("RACK", "rack", |member| fact(&member.rack))
        .wide("EPOCH", "epoch", |member| fact(member.epoch))
        .wide("TARGET", "target", |member| {
            let target = member.target.as_deref();
            fact(target.map(partitions))
                .shown(TableCell::list(&by_topic(target.unwrap_or_default())))
        })
        .wide("PROTOCOL", "protocol", |member| {
            fact(protocol(group, member))
        });
    if group.group_type != GroupType::Streams {
        return rows;
    }
    let tasks = |member: &GroupMember| group_lag.tasks.get(&member.member_id);
    let of_role = |role: fn(&MemberTasks) -> &[StreamsTaskId]| {
        move |member: &GroupMember| {
            let ids = tasks(member).map(role).unwrap_or_default();
            let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
            fact(&ids).shown(TableCell::list(&ids))
        }
    };
    rows.text("ACTIVE", "activeTasks", of_role(|tasks| &tasks.active))
        .text("STANDBY", "standbyTasks", of_role(|tasks| &tasks.standby))
        .wide("WARMUP", "warmupTasks", of_role(|tasks| &tasks.warmup))
        .wide("PROCESS", "processId", move |member| {
            fact(tasks(member).map(|tasks| &tasks.process_id))
        })
        .wide("ENDPOINT", "endpoint", move |member| {
            fact(tasks(member).and_then(|tasks| tasks.endpoint.as_ref()))
        })
}

/// The members for people.
pub(super) fn table(group_lag: &GroupLag) -> TextTable {
    rows(group_lag).table(&group_lag.group.members)
}

/// The members for programs.
pub(super) fn json(group_lag: &GroupLag) -> Vec<Value> {
    rows(group_lag).objects(&group_lag.group.members)
}

fn partitions(all: &[TopicPartition]) -> Vec<Value> {
    all.iter()
        .map(|p| json!({ "topic": &*p.topic, "partition": p.partition }))
        .collect()
}

/// Partitions by topic: `topic:0,1`.
fn by_topic(partitions: &[TopicPartition]) -> Vec<String> {
    let mut topics: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for partition in partitions {
        let indexes = topics.entry(&partition.topic).or_default();
        indexes.push(partition.partition.to_string());
    }
    let written = topics.into_iter();
    written
        .map(|(topic, indexes)| format!("{topic}:{}", indexes.join(",")))
        .collect()
}

fn subscriptions(member: &GroupMember) -> Vec<String> {
    let pattern = member.topic_regex.iter().map(|regex| format!("/{regex}/"));
    member.topics.iter().cloned().chain(pattern).collect()
}

/// The member's protocol. A consumer group may have members of both protocols.
fn protocol<'a>(group: &'a GroupDescription, member: &GroupMember) -> Option<&'a str> {
    match member.is_modern {
        Some(true) => Some("consumer"),
        Some(false) => Some("classic"),
        None => Some(group.group_type.name()).filter(|name| !name.is_empty()),
    }
}
