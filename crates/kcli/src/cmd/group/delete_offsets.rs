//! `kcli group delete-offsets`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use inspect::groups::{GroupOffsetKind, committed, describe_one};
use types::{ErrorCode, TopicPartition};

use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;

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
    if GroupOffsetKind::of_group(&admin, &group).await? == GroupOffsetKind::ShareStart {
        return of_share_group(&admin, &group, &delete.topic, context).await;
    }
    let found = committed(&admin, &[&group]).await?.remove(&group);
    let offsets = match found.unwrap_or_else(|| Ok(std::collections::BTreeMap::new())) {
        Ok(offsets) if !offsets.is_empty() => offsets,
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
        let mut of_part: Vec<TopicPartition> = match &part.partitions {
            Some(indexes) => indexes
                .iter()
                .map(|i| TopicPartition::new(part.topic.as_str(), *i))
                .collect(),
            None => offsets
                .keys()
                .filter(|key| *key.topic == *part.topic)
                .cloned()
                .collect(),
        };
        if of_part.is_empty() {
            let text = format!(
                "group {group} has no committed offsets for topic {}",
                part.topic
            );
            items.push(ItemResult::failed(
                part.topic.as_str(),
                CommandFailure::failed(text).hint_if(crate::topics::partition_hint(&part.topic)),
            ));
        }
        wanted.append(&mut of_part);
    }
    let before = |key: &TopicPartition| offsets.get(key).map(|committed| committed.offset);
    if context.is_dry_run {
        let planned = wanted.iter().map(|key| {
            ItemResult::done(key.to_string(), "would be deleted").with("COMMITTED", before(key))
        });
        items.extend(planned);
        return items::finish(context, "PARTITION", &items);
    }
    if !wanted.is_empty() {
        let plural = if wanted.len() == 1 {
            "offset"
        } else {
            "offsets"
        };
        context
            .confirm(&format!(
                "delete {} {plural} of group {group}",
                wanted.len()
            ))
            .await?;
        let deleted = match admin.delete_offsets(&group, &wanted).await {
            Ok(deleted) => deleted,
            Err(error) => return Err(names::explain(&admin, &group, error).await),
        };
        for (key, result) in deleted {
            items.push(match result {
                Ok(()) => {
                    ItemResult::done(key.to_string(), "deleted").with("COMMITTED", before(&key))
                }
                Err(error) => ItemResult::failed(key.to_string(), explain(&group, error)),
            });
        }
    }
    items::finish(context, "PARTITION", &items)
}

/// Deletes start offsets and delivery state, which is possible only for whole topics.
async fn of_share_group(
    admin: &Admin,
    group: &str,
    parts: &[PartitionSelector],
    context: &CommandContext,
) -> Result {
    if parts.iter().any(|part| part.partitions.is_some()) {
        return Err(CommandFailure::usage(
            "the offsets of a share group can be deleted only for whole topics",
        ));
    }
    let found = admin.share_offsets(&[group]).await?.remove(group);
    let offsets = found.transpose()?.unwrap_or_default();
    let (mut topics, mut items) = (Vec::new(), Vec::new());
    for topic in parts.iter().map(|part| part.topic.as_str()) {
        if !offsets.keys().any(|key| *key.topic == *topic) {
            let text = format!("group {group} has no offsets for topic {topic}");
            items.push(ItemResult::failed(topic, CommandFailure::failed(text)));
        } else if context.is_dry_run {
            items.push(ItemResult::done(topic, "would be deleted"));
        } else if !topics.contains(&topic) {
            topics.push(topic);
        }
    }
    if !topics.is_empty() {
        let list = topics.join(", ");
        let question =
            format!("delete the offsets and the delivery state of group {group} in {list}");
        context.confirm(&question).await?;
        let deleted = match admin.delete_share_offsets(group, &topics).await {
            Ok(deleted) => deleted,
            Err(error) => return Err(names::explain(admin, group, error).await),
        };
        items.extend(deleted.into_iter().map(|(topic, result)| match result {
            Ok(()) => ItemResult::done(topic, "deleted"),
            Err(error) => ItemResult::failed(topic, error.into()),
        }));
    }
    items::finish(context, "TOPIC", &items)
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
