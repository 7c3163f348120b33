//! `kcli group delete-offsets`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::groups::committed;
use types::{ErrorCode, TopicPartition};

use super::names;
use super::reset::scope::{TopicPartitionSelection, topic_part};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

/// Delete a group's committed offsets for topics that it is not consuming.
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
        value_parser = topic_part,
        add = ArgValueCompleter::new(complete::topics)
    )]
    topic: Vec<TopicPartitionSelection>,
}

/// Asks, and deletes them.
pub(crate) async fn run(delete: GroupDeleteOffsetsArgs, context: &CommandContext) -> Result {
    let group = names::one(delete.group.as_ref(), delete.kafkas.as_ref())?;
    let admin = context.admin().await?;
    let found = committed(&admin, &[&group]).await?.remove(&group);
    let offsets = match found.unwrap_or_else(|| Ok(std::collections::BTreeMap::new())) {
        Ok(offsets) if !offsets.is_empty() => offsets,
        Ok(_) => {
            let code = ErrorCode::GroupIdNotFound.to_wire();
            return match admin.describe_groups(&[&group]).await?.remove(&group) {
                Some(Ok(_)) => Err(CommandFailure::failed(format!(
                    "group {group} has no offsets"
                ))),
                Some(Err(error)) => Err(names::explain(&admin, &group, error).await),
                None => {
                    let error = client::Error::refused(code, None, format!("group {group}"));
                    Err(names::explain(&admin, &group, error).await)
                }
            };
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
                CommandFailure::failed(text),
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
