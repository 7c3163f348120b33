//! `kcli balance status`.

use balance::queries::{BalanceStatus, BrokerBalance, DirectoryBalance, OngoingMove};
use inspect::quantity::size;

use super::summary::{self, bytes};
use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::output::{
    ColorTone, CommandReport, ReportPage, RowFields, TableCell, TableColumn, TextTable, fact,
};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli balance status
  kcli config set broker/default raudal.balance.mode=auto      let the controller carry out its plan";

const BAR_CELLS: usize = 20;

/// Prints the status.
pub(super) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    super::require(&admin).await?;
    let status = controllers::wait_for(&admin, Box::pin(inspect::balancer::status(&admin))).await?;
    let (limit, rate) = (status.disk_percent, status.bytes_per_second);
    let (json, facts) = summary::fields(&status)
        .with(
            "Pinned partitions",
            "pinnedCount",
            fact(status.pinned_count),
        )
        .with("Mode", "mode", fact(status.mode))
        .with(
            "Disk limit",
            "diskPercent",
            fact(limit).shown(format!("{limit} %")),
        )
        .with(
            "Throttle",
            "bytesPerSecond",
            fact(rate).shown(format!("{}/s per broker", size(rate))),
        )
        .json_only("brokers", fact(&status.brokers))
        .json_only("moves", fact(&status.moves))
        .into_parts();
    let mut page = ReportPage::default().facts(facts).table(brokers(&status));
    // `--columns` selects from the table of brokers.
    if context.output.columns.is_none() {
        page = page.table(disks(&status));
        if !status.moves.is_empty() {
            page = page
                .title(summary::title(
                    "Moves",
                    status.moves.len(),
                    status.move_count,
                ))
                .table(moves(&status));
        }
    }
    context.output.print(&CommandReport::new(
        &json,
        page.followed_by(summary::obstacles(&status)),
    ))
}

fn brokers(status: &BalanceStatus) -> TextTable {
    // A broker without directories has not reported its load.
    let reported = |broker: &BrokerBalance, count| {
        if broker.directories.is_empty() {
            fact(())
        } else {
            bytes(count)
        }
    };
    RowFields::new(|broker: &BrokerBalance| broker.id.to_string())
        .number("BROKER", "id", |broker| fact(broker.id))
        .text("RACK", "rack", |broker| fact(&broker.rack))
        .text("ROLE", "role", |broker| fact(broker.role))
        .number("REPLICAS", "replicas", |broker| fact(broker.replicas))
        .number("LEADERS", "leaders", |broker| fact(broker.leaders))
        .number("SIZE", "bytes", |broker| reported(broker, broker.bytes))
        .number("IN/S", "bytesIn", |broker| {
            reported(broker, broker.bytes_in)
        })
        .number("OUT/S", "bytesOut", |broker| {
            reported(broker, broker.bytes_out)
        })
        .table(&status.brokers)
}

fn disks(status: &BalanceStatus) -> TextTable {
    let mut table = TextTable::new(vec![
        TableColumn::number("BROKER"),
        TableColumn::new("DISK USAGE"),
        TableColumn::number("CAPACITY"),
        TableColumn::new("DIRECTORY"),
    ]);
    for broker in &status.brokers {
        for dir in &broker.directories {
            let (bar, tone) = usage_bar(dir, status.disk_percent);
            let capacity = i64::try_from(dir.capacity_bytes)
                .ok()
                .filter(|bytes| *bytes > 0);
            let suffix = if dir.is_cordoned { " (cordoned)" } else { "" };
            let cells = vec![
                broker.id.to_string().into(),
                TableCell::toned(bar, tone),
                TableCell::bytes(capacity),
                format!("{}{suffix}", dir.path).into(),
            ];
            table.push(&dir.path, cells);
        }
    }
    table
}

fn usage_bar(dir: &DirectoryBalance, limit_percent: u8) -> (String, ColorTone) {
    if dir.capacity_bytes == 0 {
        return ("-".to_owned(), ColorTone::Plain);
    }
    // Rounded up, so that a disk above the limit never shows the limit itself.
    let percent = (u128::from(dir.used_bytes) * 100).div_ceil(dir.capacity_bytes.into());
    let percent = usize::try_from(percent).unwrap_or(100).min(100);
    let filled = "█".repeat(percent * BAR_CELLS / 100);
    let tone = if percent > usize::from(limit_percent) {
        ColorTone::Bad
    } else {
        ColorTone::Good
    };
    (format!("{filled:░<BAR_CELLS$} {percent:3} %"), tone)
}

fn moves(status: &BalanceStatus) -> TextTable {
    let name = |ongoing: &OngoingMove| format!("{}/{}", ongoing.topic, ongoing.partition);
    RowFields::new(name)
        .text("PARTITION", "partition", |ongoing| fact(name(ongoing)))
        .text("FROM", "from", |ongoing| fact(&ongoing.from))
        .text("TO", "to", |ongoing| {
            ongoing
                .directory
                .as_ref()
                .map_or_else(|| fact(&ongoing.to), fact)
        })
        .number("COPIED", "copiedBytes", |ongoing| {
            bytes(ongoing.copied_bytes)
        })
        .number("SIZE", "bytes", |ongoing| bytes(ongoing.bytes))
        .text("REASON", "reason", |ongoing| fact(&ongoing.reason))
        .table(&status.moves)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_usage_bar_turns_red_above_the_limit_and_needs_a_capacity() {
        for (used_bytes, capacity_bytes, text, tone) in [
            (800, 1000, "████████████████░░░░  80 %", ColorTone::Good),
            (801, 1000, "████████████████░░░░  81 %", ColorTone::Bad),
            (u64::MAX, 1, "████████████████████ 100 %", ColorTone::Bad),
            (5, 0, "-", ColorTone::Plain),
        ] {
            let dir = DirectoryBalance {
                capacity_bytes,
                used_bytes,
                ..DirectoryBalance::default()
            };
            assert_eq!(usage_bar(&dir, 80), (text.to_owned(), tone));
        }
    }
}
