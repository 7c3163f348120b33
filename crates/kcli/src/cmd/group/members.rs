//! The members of a group with their partitions.

use std::collections::BTreeMap;

use client::admin::{GroupDescription, GroupMember};
use inspect::groups::host;
use serde_json::{Value, json};
use types::TopicPartition;

use crate::output::{RowFields, TableCell, TableColumn, TextTable, fact};

/// The fields of a member's row.
fn rows(group: &GroupDescription) -> RowFields<'_, GroupMember> {
    RowFields::new(|member: &GroupMember| member.member_id.clone())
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
        })
}

/// The members for people.
pub(super) fn table(group: &GroupDescription) -> TextTable {
    rows(group).table(&group.members)
}

/// The members for programs.
pub(super) fn json(group: &GroupDescription) -> Vec<Value> {
    rows(group).objects(&group.members)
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
