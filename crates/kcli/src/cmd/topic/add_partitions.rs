//! `kcli topic add-partitions`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::metadata::Topic;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::topics;

/// Add partitions to a topic. Records with a given key may then go to a different partition than before.
#[derive(Debug, Args)]
pub(crate) struct TopicAddPartitionsArgs {
    /// The topic
    #[arg(value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    topic: String,
    /// The new total number of partitions
    #[arg(
        long,
        alias = "partitions",
        value_name = "TOTAL",
        conflicts_with = "by"
    )]
    to: Option<usize>,
    /// The number of partitions to add
    #[arg(long, value_name = "MORE")]
    by: Option<usize>,
    /// Rejected, because the number could mean the total or the increase
    #[arg(hide = true)]
    bare: Option<String>,
}

/// Adds partitions.
pub(crate) async fn run(add: TopicAddPartitionsArgs, context: &CommandContext) -> Result {
    if let Some(bare) = add.bare {
        return Err(CommandFailure::usage(format!(
            "{bare} is ambiguous: it could be the new total or the number of partitions to add"
        ))
        .hint(format!("specify --to {bare} or --by {bare}")));
    }
    let admin = context.admin().await?;
    let topic = topics::find(admin.client(), &add.topic).await?;
    let before = topic.partitions.len();
    let after = match (add.to, add.by) {
        (Some(total), _) => total,
        (None, Some(more)) => before + more,
        (None, None) => {
            return Err(
                CommandFailure::usage("no partition count specified").hint(format!(
                    "{} has {before}; specify --to TOTAL or --by MORE",
                    add.topic
                )),
            );
        }
    };
    let total = i32::try_from(after)
        .map_err(|_e| CommandFailure::usage("the partition count is too large"))?;
    admin
        .create_partitions(&add.topic, total, context.is_dry_run)
        .await?;
    if !context.is_dry_run {
        let has_grown = |topic: Option<&Topic>| topic.is_some_and(|t| t.partitions.len() >= after);
        topics::wait_until(admin.client(), &add.topic, has_grown).await;
    }
    let result = if context.is_dry_run {
        "would grow"
    } else {
        "grown"
    };
    let item = ItemResult::done(add.topic, result)
        .with("BEFORE", before)
        .with("AFTER", after);
    items::finish(context, "TOPIC", &[item])?;
    context.remark("note: records with a key may now go to a different partition than before");
    Ok(())
}
