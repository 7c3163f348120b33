//! `kcli partition cancel`.

use clap::Args;
use clap_complete::ArgValueCompleter;

use super::list::text;
use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;

/// Cancel partition reassignments and keep the original replicas.
#[derive(Debug, Args)]
pub(crate) struct PartitionCancelArgs {
    /// The topics or partitions whose reassignments to cancel
    #[arg(value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
    /// Cancel all reassignments in progress
    #[arg(long, conflicts_with = "names")]
    all: bool,
}

/// Cancels them.
pub(crate) async fn run(mut cancel: PartitionCancelArgs, context: &CommandContext) -> Result {
    if cancel.names.is_empty() && !cancel.all {
        return Err(CommandFailure::usage("no partition specified")
            .hint("specify the partitions, or add --all"));
    }
    let admin = context.admin().await?;
    for name in &mut cancel.names {
        *name = name.resolved(admin.client()).await;
    }
    let moving = admin.list_reassignments(None).await?;
    // A topic's name selects those of its partitions that are being moved. A partition that is named itself and is
    // not being moved is an error.
    let mut wanted: Vec<_> = moving
        .iter()
        .map(|m| m.partition.clone())
        .filter(|p| cancel.all || cancel.names.iter().any(|name| name.contains(p)))
        .collect();
    for name in cancel.names.iter().filter(|name| name.partitions.is_some()) {
        let (_, named) = names::resolve(&admin, std::slice::from_ref(name)).await?;
        let missing: Vec<_> = named
            .into_iter()
            .filter(|partition| !wanted.contains(partition))
            .collect();
        wanted.extend(missing);
    }
    if context.is_dry_run {
        let items = wanted
            .iter()
            .map(|name| ItemResult::done(text(name), "would be cancelled"));
        return items::finish(context, "PARTITION", &items.collect::<Vec<_>>());
    }
    if wanted.is_empty() {
        context.remark("no reassignment is in progress");
        return items::finish(context, "PARTITION", &[]);
    }
    let orders: Vec<_> = wanted.into_iter().map(|name| (name, None)).collect();
    let results = admin.alter_reassignments(&orders).await?.into_iter();
    let items = results.map(|(name, result)| match result {
        Ok(()) => ItemResult::done(text(&name), "cancelled"),
        Err(error) => ItemResult::failed(text(&name), error.into()),
    });
    items::finish(context, "PARTITION", &items.collect::<Vec<_>>())
}
