//! `kcli group delete-offsets`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::groups::{GroupOffsetKind, describe_one};
use types::{ErrorCode, TopicPartition};

use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::nearest::did_you_mean;
use crate::notation::PartitionSelector;
use crate::topics::partition_hint;

/// Delete a group's offsets for topics that it is not consuming. A share group must have no members.
#[derive(Debug, Args)]
pub(crate) struct GroupDeleteOffsetsArgs {
    /// The group ID
    #[arg(value_name = "GROUP", add = ArgValueCompleter::new(complete::groups))]
    group: Option<String>,
    /// Kafka's option for the group
    #[arg(long = "group", value_name = "GROUP", hide = true)]
    kafkas: Option<String>,
    /// A topic, or some of its partitions; may be repeated
    #[arg(
        long,
        alias = "topics",
        required = true,
        value_name = "TOPIC[:N,N]",
        value_parser = PartitionSelector::parse,
        add = ArgValueCompleter::new(complete::topics)
    )]
    topic: Vec<PartitionSelector>,
}

/// Asks, and deletes them.
pub(crate) async fn run(delete: GroupDeleteOffsetsArgs, context: &CommandContext) -> Result {
    let group = names::one(delete.group.as_ref(), delete.kafkas.as_ref())?;
    let admin = context.admin().await?;
    let kind = GroupOffsetKind::of_group(&admin, &group).await?;
    let is_share = kind == GroupOffsetKind::ShareStart;
    if is_share && delete.topic.iter().any(|part| part.partitions.is_some()) {
        return Err(CommandFailure::usage(
            "the offsets of a share group can be deleted only for whole topics",
        ));
    }
    let offsets = match kind.deletable(&admin, &group).await {
        Ok(offsets) if is_share || !offsets.is_empty() => offsets,
        Ok(_) => {
            return Err(match describe_one(&admin, &group).await {
                Ok(_) => CommandFailure::failed(format!("group {group} has no offsets")),
                Err(error) => names::explain(&admin, &group, error).await,
            });
        }
        Err(error) => return Err(names::explain(&admin, &group, error).await),
    };
    let (mut wanted, mut items) = (Vec::new(), Vec::new());
    for part in &delete.topic {
        let topic = part.topic.as_str();
        let mut selected: Vec<_> = match &part.partitions {
            Some(indexes) => indexes
                .iter()
                .map(|index| TopicPartition::new(topic, *index))
                .collect(),
            None => offsets
                .keys()
                .filter(|key| part.contains(key))
                .cloned()
                .collect(),
        };
        if selected.is_empty() {
            let noun = if is_share {
                "offsets"
            } else {
                "committed offsets"
            };
            let failure =
                CommandFailure::failed(format!("group {group} has no {noun} for topic {topic}"))
                    .hint_if(did_you_mean(topic, offsets.keys().map(|key| &*key.topic)))
                    .hint_if(partition_hint(topic));
            items.push(ItemResult::failed(topic, failure));
        }
        // A share group has one result for each topic.
        if is_share {
            selected.truncate(1);
        }
        wanted.append(&mut selected);
    }
    wanted.sort();
    wanted.dedup();
    let name = |key: &TopicPartition| {
        if is_share {
            key.topic.to_string()
        } else {
            key.to_string()
        }
    };
    let done = |key: &TopicPartition, result| {
        let item = ItemResult::done(name(key), result);
        if is_share {
            return item;
        }
        item.with("COMMITTED", offsets.get(key).copied().flatten())
    };
    if context.is_dry_run {
        items.extend(wanted.iter().map(|key| done(key, "would be deleted")));
    } else if !wanted.is_empty() {
        let question = if is_share {
            let topics: Vec<_> = wanted.iter().map(name).collect();
            format!(
                "delete the offsets and the delivery state of group {group} in {}",
                topics.join(", ")
            )
        } else {
            let plural = if wanted.len() == 1 { "" } else { "s" };
            format!("delete {} offset{plural} of group {group}", wanted.len())
        };
        context.confirm(&question).await?;
        let deleted = match kind.delete(&admin, &group, &wanted).await {
            Ok(deleted) => deleted,
            Err(error) => return Err(names::explain(&admin, &group, error).await),
        };
        items.extend(deleted.into_iter().map(|(key, result)| match result {
            Ok(()) => done(&key, "deleted"),
            Err(error) => ItemResult::failed(name(&key), explain(&group, error)),
        }));
    }
    items::finish(
        context,
        if is_share { "TOPIC" } else { "PARTITION" },
        &items,
    )
}

fn explain(group: &str, error: client::Error) -> CommandFailure {
    let is_read = error.code() == Some(ErrorCode::GroupSubscribedToTopic);
    let failure = CommandFailure::from(error);
    match is_read {
        true => failure.hint(format!(
            "members of {group} are subscribed to that topic: kcli group describe {group} \
             --section members"
        )),
        false => failure,
    }
}
