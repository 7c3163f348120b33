//! `kcli partition status`.

use clap::Args;
use inspect::reassignments::{ReassignmentProgress, in_progress};

use super::list::text;
use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::output::{RowFields, TableCell, TableColumn, fact};

/// Show the progress of partition reassignments.
#[derive(Debug, Args)]
pub(crate) struct PartitionStatusArgs {}

/// Shows them.
pub(crate) async fn run(_status: PartitionStatusArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let moving = controllers::wait_for(&admin, Box::pin(in_progress(&admin))).await?;
    if moving.is_empty() {
        context.remark("no reassignment is in progress");
    }
    let bytes = |count: Option<i64>| fact(count).shown(TableCell::bytes(count));
    let rows = RowFields::new(|row: &ReassignmentProgress| text(&row.reassignment.partition))
        .json_only("topic", |row| fact(&*row.reassignment.partition.topic))
        .json_only("partition", |row| {
            fact(row.reassignment.partition.partition)
        })
        .column_only(TableColumn::new("PARTITION"), |row| {
            TableCell::from(text(&row.reassignment.partition))
        })
        .text("REPLICAS", "replicas", |row| {
            fact(&row.reassignment.replicas)
        })
        .text("ADDING", "adding", |row| fact(&row.reassignment.adding))
        .text("REMOVING", "removing", |row| {
            fact(&row.reassignment.removing)
        })
        .json_only("target", |row| fact(row.reassignment.target()))
        .number("COPIED", "copiedBytes", |row| bytes(row.copied_bytes))
        .number("TOTAL", "totalBytes", |row| bytes(row.total_bytes))
        .column_only(TableColumn::number("DONE"), |row| {
            let sizes = row.copied_bytes.zip(row.total_bytes);
            let percent = sizes.and_then(|(copied, total)| (copied * 100).checked_div(total));
            TableCell::optional(percent.map(|percent| format!("{percent} %")))
        });
    context.output.print(&rows.report(&moving))
}
