//! `kcli topic delete`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use types::ErrorCode;

use crate::complete;
use crate::context::Context;
use crate::failure::Result;
use crate::items::{self, Item};
use crate::topics;

/// The topic with the committed offsets of all groups.
const OFFSETS: &str = "__consumer_offsets";

/// Delete topics and all their records.
#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// The topics to delete
    #[arg(required = true, value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    topics: Vec<String>,
    /// Do not fail if a topic does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Asks, and deletes them.
pub(crate) async fn run(delete: Delete, context: &Context) -> Result {
    let admin = context.admin().await?;
    if context.is_dry_run {
        let mut items = Vec::new();
        for name in delete.topics {
            items.push(match topics::find(admin.client(), &name).await {
                Ok(topic) => {
                    Item::done(name, "would be deleted").with("PARTITIONS", topic.partitions.len())
                }
                Err(failure) if delete.if_exists && is_absent(failure.code()) => {
                    Item::done(name, "absent")
                }
                Err(failure) => Item::failed(name, failure),
            });
        }
        return items::finish(context, "TOPIC", &items);
    }
    let plural = if delete.topics.len() == 1 {
        "topic"
    } else {
        "topics"
    };
    // `__consumer_offsets` is named with its content, since deleting it affects all groups.
    let loss = match delete.topics.iter().any(|name| name == OFFSETS) {
        true => " and the committed offsets of all consumer groups in this cluster",
        false => " with all records",
    };
    let names = delete.topics.join(", ");
    context
        .confirm(&format!("delete {plural} {names}{loss}"))
        .await?;
    let mut items = Vec::new();
    for (name, result) in admin.delete_topics(&delete.topics).await? {
        items.push(match result {
            Ok(()) => {
                topics::wait_until(admin.client(), &name, |topic| topic.is_none()).await;
                Item::done(name, "deleted")
            }
            Err(error) if delete.if_exists && is_absent(error.code()) => Item::done(name, "absent"),
            Err(error) => {
                let failure = topics::explain(admin.client(), &name, error).await;
                Item::failed(name, failure)
            }
        });
    }
    items::finish(context, "TOPIC", &items)
}

fn is_absent(code: Option<ErrorCode>) -> bool {
    code == Some(ErrorCode::UnknownTopicOrPartition)
}
