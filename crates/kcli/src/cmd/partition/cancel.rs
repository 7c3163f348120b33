//! `kcli partition cancel`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::reassignments::throttle::remove_for_cancelled;

use super::list::text;
use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;
use crate::output::note;

/// Cancel partition reassignments, keep the original replicas, and remove their throttles.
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
    if wanted.is_empty() && !context.is_dry_run {
        context.remark("no reassignment is in progress");
        return items::finish(context, "PARTITION", &[]);
    }
    let (results, done, removed) = if context.is_dry_run {
        let results = wanted.into_iter().map(|name| (name, Ok(())));
        (results.collect(), "would be cancelled", "would be removed")
    } else {
        let orders: Vec<_> = wanted.into_iter().map(|name| (name, None)).collect();
        let results = admin.alter_reassignments(&orders).await?;
        (results, "cancelled", "was removed")
    };
    let removal = remove_for_cancelled(&admin, moving, &results, context.is_dry_run).await;
    if !removal.removed.is_empty() {
        let resources = removal.removed.join(", ");
        context.remark(&format!("the replication throttle {removed}: {resources}"));
    }
    for warning in &removal.warnings {
        note(&format!(
            "warning: {warning}; see `kcli partition unthrottle`"
        ));
    }
    let items = results.into_iter().map(|(name, result)| match result {
        Ok(()) => ItemResult::done(text(&name), done),
        Err(error) => ItemResult::failed(text(&name), error.into()),
    });
    items::finish(context, "PARTITION", &items.collect::<Vec<_>>())
}
