//! `kcli topic delete`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use types::{ErrorCode, InternalTopic};

use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::items::{self, ItemResult};
use crate::topics;

/// Delete topics and all their records.
#[derive(Debug, Args)]
#[command(
    after_help = "With tiered storage, uploaded records stay in the bucket for raudal.remote.purge.delay.ms (one day), and `kcli topic restore` brings them back. All other records are deleted permanently."
)]
pub(crate) struct TopicDeleteArgs {
    /// The topics to delete
    #[arg(required = true, value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    topics: Vec<String>,
    /// Do not fail if a topic does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Asks, and deletes them.
pub(crate) async fn run(delete: TopicDeleteArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    if context.is_dry_run {
        let mut items = Vec::new();
        for name in delete.topics {
            items.push(match topics::find(admin.client(), &name).await {
                Ok(topic) => ItemResult::done(name, "would be deleted")
                    .with("PARTITIONS", topic.partitions.len()),
                Err(failure) if delete.if_exists && is_absent(failure.code()) => {
                    ItemResult::done(name, "absent")
                }
                Err(failure) => ItemResult::failed(name, failure),
            });
        }
        return items::finish(context, "TOPIC", &items);
    }
    context.confirm(&confirmation(&delete.topics)).await?;
    let mut items = Vec::new();
    for (name, result) in admin.delete_topics(&delete.topics).await? {
        items.push(match result {
            Ok(()) => {
                topics::wait_until(admin.client(), &name, |topic| topic.is_none()).await;
                ItemResult::done(name, "deleted")
            }
            Err(error) if delete.if_exists && is_absent(error.code()) => {
                ItemResult::done(name, "absent")
            }
            Err(error) => {
                let failure = topics::explain(admin.client(), &name, error).await;
                ItemResult::failed(name, failure)
            }
        });
    }
    items::finish(context, "TOPIC", &items)
}

/// The action to confirm. For internal topics it says what is lost, since that affects all clients of the cluster.
fn confirmation(topics: &[String]) -> String {
    let noun = if topics.len() == 1 { "topic" } else { "topics" };
    let names = topics.join(", ");
    let internal = topics.iter().filter_map(|name| InternalTopic::named(name));
    let contents: Vec<_> = internal.map(|topic| topic.contents).collect();
    if contents.is_empty() {
        format!("delete {noun} {names} with all records")
    } else {
        let contents = contents.join(" and ");
        format!("delete {noun} {names} and {contents} in this cluster")
    }
}

fn is_absent(code: Option<ErrorCode>) -> bool {
    code == Some(ErrorCode::UnknownTopicOrPartition)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_confirmation_says_what_is_lost_with_an_internal_topic() {
        assert_eq!(
            confirmation(&["orders".into()]),
            "delete topic orders with all records"
        );
        assert_eq!(
            confirmation(&["orders".into(), "__consumer_offsets".into()]),
            "delete topics orders, __consumer_offsets and the committed offsets of all consumer \
             groups in this cluster"
        );
        assert_eq!(
            confirmation(&["__transaction_state".into(), "_schemas".into()]),
            "delete topics __transaction_state, _schemas and the state of all transactions and \
             all registered schemas in this cluster"
        );
    }
}
