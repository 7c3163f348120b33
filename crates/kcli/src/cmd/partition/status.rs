//! `kcli partition status`.

use clap::Args;
use client::admin::Reassignment;

use super::list::text;
use super::moves::ReplicaSizes;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, TableCell, TableColumn, fact};

/// Show the progress of partition reassignments.
#[derive(Debug, Args)]
pub(crate) struct PartitionStatusArgs {}

/// Shows them.
pub(crate) async fn run(_status: PartitionStatusArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let moving = admin.list_reassignments(None).await?;
    let live = admin.client().all_topics().await?;
    let involved = moving.iter().flat_map(|m| &m.replicas).copied();
    let sizes =
        ReplicaSizes::measure(&admin, involved.filter(|id| live.brokers.contains_key(id))).await;
    if moving.is_empty() {
        context.remark("no reassignment is in progress");
    }
    let copied = |moved: &Reassignment| progress(moved, &sizes).0;
    let total = |moved: &Reassignment| progress(moved, &sizes).1;
    let bytes = |count: i64| fact(count).shown(TableCell::bytes(Some(count)));
    let rows = RowFields::new(|moved: &Reassignment| text(&moved.partition))
        .json_only("topic", |moved| fact(&*moved.partition.topic))
        .json_only("partition", |moved| fact(moved.partition.partition))
        .column_only(TableColumn::new("PARTITION"), |moved| {
            TableCell::from(text(&moved.partition))
        })
        .text("REPLICAS", "replicas", |moved| fact(&moved.replicas))
        .text("ADDING", "adding", |moved| fact(&moved.adding))
        .text("REMOVING", "removing", |moved| fact(&moved.removing))
        .json_only("target", |moved| fact(moved.target()))
        .number("COPIED", "copiedBytes", |moved| bytes(copied(moved)))
        .number("TOTAL", "totalBytes", |moved| bytes(total(moved)))
        .column_only(TableColumn::number("DONE"), |moved| {
            let percent = (copied(moved) * 100).checked_div(total(moved));
            TableCell::optional(percent.map(|percent| format!("{percent} %")))
        });
    context.output.print(&rows.report(&moving))
}

/// The bytes that the new replicas have, and will have.
fn progress(moved: &Reassignment, sizes: &ReplicaSizes) -> (i64, i64) {
    let of = |id: &i32| sizes.get(&moved.partition, *id);
    let is_old = |id: &&i32| !moved.adding.contains(id);
    let one = moved
        .replicas
        .iter()
        .filter(is_old)
        .filter_map(of)
        .max()
        .unwrap_or(0);
    let copied = moved
        .adding
        .iter()
        .map(|id| of(id).unwrap_or(0).min(one))
        .sum();
    let count = i64::try_from(moved.adding.len()).unwrap_or(i64::MAX);
    (copied, one.saturating_mul(count))
}
