//! The groups that read a topic: `kcli topic describe --section groups`.

use client::Admin;
use client::admin::GroupFilter;
use inspect::groups::{GroupLag, TopicScope, TotalLag, group_lags_in, list_of_topic};
use serde_json::Value;

use crate::failure::{CommandFailure, Result};
use crate::output::{RowFields, TextTable, fact};
use crate::partial::{self, MissingBrokerData};

/// A group with committed offsets or assigned partitions in a topic.
#[derive(Debug)]
pub(super) struct TopicConsumerGroup {
    group: String,
    state: String,
    member_count: usize,
    partition_count: usize,
    lag: TotalLag,
}

/// The progress of at least the groups that read these topics, in at least these topics. Adds to `missing` for the groups
/// that may read them, but are unavailable. That must be known before a topic is deleted. Each topic is given
/// by its name and its number of partitions.
pub(super) async fn of_topics(
    admin: &Admin,
    topics: &[(String, usize)],
    missing: &mut Vec<CommandFailure>,
) -> Result<Vec<GroupLag>> {
    let (listing, scope) = match topics {
        [] => return Ok(Vec::new()),
        [(name, partition_count)] => (
            list_of_topic(admin, name).await?,
            Some(TopicScope::new(name, *partition_count)),
        ),
        _ => (admin.list_groups(&GroupFilter::default()).await?, None),
    };
    partial::warn_of_unlisted_groups(admin).await;
    let unlisted = MissingBrokerData::all("groups", &listing.failed);
    missing.extend(unlisted.into_iter().map(CommandFailure::from));
    let names: Vec<_> = listing
        .groups
        .into_iter()
        .map(|group| group.group_id)
        .collect();
    let standings = group_lags_in(admin, &names, scope.as_ref()).await?;
    let mut all = Vec::new();
    for (name, group_lag) in standings {
        match group_lag {
            Ok(group_lag) => all.push(group_lag),
            Err(error) if error.is_unavailable() => {
                missing.push(CommandFailure::of_item(&format!("group {name}"), error));
            }
            // Groups that were deleted in between, and groups without consumers, read nothing.
            Err(_) => {}
        }
    }
    Ok(all)
}

/// The groups that read this topic.
pub(super) fn readers(topic: &str, all: &[GroupLag]) -> Vec<TopicConsumerGroup> {
    let reader = |group_lag: &GroupLag| {
        let parts = group_lag.in_topic(topic);
        let members = group_lag.group.members.iter();
        let reads = |member: &&client::admin::GroupMember| {
            member
                .assignment
                .iter()
                .any(|partition| *partition.topic == *topic)
        };
        (!parts.is_empty()).then(|| TopicConsumerGroup {
            group: group_lag.group.group_id.clone(),
            state: group_lag.group.state.clone(),
            member_count: members.filter(reads).count(),
            partition_count: parts.len(),
            lag: parts.into_iter().collect(),
        })
    };
    all.iter().filter_map(reader).collect()
}

fn rows(topic: &str) -> RowFields<'_, TopicConsumerGroup> {
    RowFields::new(move |_: &TopicConsumerGroup| topic.to_owned())
        .text("READ BY", "group", |reader| fact(&reader.group))
        .text("STATE", "state", |reader| fact(&reader.state))
        .number("MEMBERS", "members", |reader| fact(reader.member_count))
        .number("PARTITIONS", "partitions", |reader| {
            fact(reader.partition_count)
        })
        .number("LAG", "lag", |reader| fact(reader.lag.known))
        .number("UNKNOWN PARTITIONS", "unknownPartitions", |reader| {
            fact(reader.lag.unknown_count)
        })
}

/// For people.
pub(super) fn table(topic: &str, readers: &[TopicConsumerGroup]) -> TextTable {
    rows(topic).table(readers)
}

/// For programs.
pub(super) fn json(topic: &str, readers: &[TopicConsumerGroup]) -> Vec<Value> {
    rows(topic).objects(readers)
}
