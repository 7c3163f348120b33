//! `kcli cluster cost`.

use std::time::Duration;

use clap::Args;
use inspect::cost::{CloudPrices, CostEstimate, CostItem, CostItemKind, CostSavingKind};
use inspect::{quantity, time_spec};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, ReportPage, TableCell, TableColumn, TextTable, note};
use crate::partial;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster cost                      estimate a month from the last hour
  kcli cluster cost --window 1d          include the quiet hours
  kcli cluster cost --disk-price 0.17    use the price of another disk type

The default prices are Google Cloud's list prices in us-central1, in US dollars. Machines are not included. The \
command requires Describe on the cluster. Apache Kafka does not support it.";

/// Estimate the monthly cloud bill.
#[derive(Debug, Args)]
pub(crate) struct ClusterCostArgs {
    /// The time over which traffic is averaged, from 1m to 1d
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = time_spec::duration)]
    window: Duration,
    /// The price of one GiB between two zones
    #[arg(long, value_name = "PRICE", default_value_t = CloudPrices::LIST.zone_price)]
    zone_price: f64,
    /// The price of one GiB of disk for a month
    #[arg(long, value_name = "PRICE", default_value_t = CloudPrices::LIST.disk_price)]
    disk_price: f64,
    /// The price of one GiB in the bucket for a month
    #[arg(long, value_name = "PRICE", default_value_t = CloudPrices::LIST.bucket_price)]
    bucket_price: f64,
    /// The price of a million writes to the bucket
    #[arg(long, value_name = "PRICE", default_value_t = CloudPrices::LIST.write_price)]
    write_price: f64,
    /// The price of a million reads from the bucket
    #[arg(long, value_name = "PRICE", default_value_t = CloudPrices::LIST.read_price)]
    read_price: f64,
    /// For how many days the bucket keeps deleted objects
    #[arg(long, value_name = "DAYS", default_value_t = CloudPrices::LIST.soft_delete_days)]
    soft_delete_days: f64,
}

/// Prints the bill and the settings that would lower it.
pub(crate) async fn run(command: &ClusterCostArgs, context: &CommandContext) -> Result {
    if !(Duration::from_mins(1)..=Duration::from_hours(24)).contains(&command.window) {
        return Err(CommandFailure::usage("--window must be between 1m and 1d"));
    }
    let prices = CloudPrices {
        zone_price: command.zone_price,
        disk_price: command.disk_price,
        bucket_price: command.bucket_price,
        write_price: command.write_price,
        read_price: command.read_price,
        soft_delete_days: command.soft_delete_days,
    };
    prices.check().map_err(CommandFailure::usage)?;
    let admin = partial::admin(context).await?;
    let (estimate, unheard) = CostEstimate::take(&admin, command.window, prices).await?;
    context
        .output
        .print(&CommandReport::new(&estimate, page(&estimate)))?;
    if estimate.window_seconds < 60 {
        note("warning: a broker has just started, so its rates say little about a month");
    }
    if estimate.zone_count == 0 {
        note("warning: traffic between zones is not included, because no broker has a broker.rack");
    } else if estimate.zone_count > 1 && estimate.unknown_zone_percent >= 1.0 {
        note(&format!(
            "warning: {:.0} % of the traffic has an unknown zone, and is assumed to be spread evenly; see raudal.client.rack.dns.enable and raudal.client.rack.ranges",
            estimate.unknown_zone_percent
        ));
    }
    for broker in &unheard {
        note(&format!(
            "error: the estimate lacks broker {}: {}",
            broker.node, broker.why
        ));
    }
    if unheard.is_empty() {
        Ok(())
    } else {
        Err(CommandFailure::reported(ExitReason::Failed))
    }
}

fn page(estimate: &CostEstimate) -> ReportPage {
    let mut table = TextTable::new(vec![
        TableColumn::new("ITEM"),
        TableColumn::number("QUANTITY"),
        TableColumn::new("UNIT"),
        TableColumn::number("PRICE"),
        TableColumn::number("COST"),
    ]);
    for CostItem {
        kind,
        quantity,
        price,
        cost,
    } in &estimate.items
    {
        let (name, unit) = name_and_unit(*kind);
        let cells = [
            name.to_owned(),
            format!("{quantity:.1}"),
            unit.to_owned(),
            price.to_string(),
            format!("{cost:.2}"),
        ];
        table.push(name, cells.map(TableCell::from).into());
    }
    let window = quantity::duration(Duration::from_secs(estimate.window_seconds));
    let mut facts = vec![
        (
            "per month",
            format!("{:.2}, without machines", estimate.total).into(),
        ),
        ("measured over", window.into()),
    ];
    for (index, saving) in estimate.savings.iter().enumerate() {
        let text = format!(
            "up to {:.0}: {} {}",
            saving.saving,
            place(saving.kind),
            saving.setting
        );
        facts.push((
            if index == 0 {
                "saves most"
            } else {
                "also saves"
            },
            text.into(),
        ));
    }
    let consumers = &estimate.not_redirected;
    if !consumers.clients.is_empty() {
        let text = format!(
            "{:.2} for consumers whose library is not known to return to the leader: {}",
            consumers.cost,
            consumers.clients.join(", ")
        );
        facts.push(("not redirected", text.into()));
    }
    ReportPage::default().table(table).facts(facts)
}

const fn name_and_unit(kind: CostItemKind) -> (&'static str, &'static str) {
    match kind {
        CostItemKind::Produce => ("producers across zones", "GiB"),
        CostItemKind::Replication => ("replication across zones", "GiB"),
        CostItemKind::Fetch => ("consumers across zones", "GiB"),
        CostItemKind::Disks => ("disks", "GiB"),
        CostItemKind::Bucket => ("bucket", "GiB"),
        CostItemKind::SoftDelete => ("soft delete", "GiB"),
        CostItemKind::BucketWrites => ("bucket writes", "million"),
        CostItemKind::BucketReads => ("bucket reads", "million"),
    }
}

const fn place(kind: CostSavingKind) -> &'static str {
    match kind {
        CostSavingKind::LocalReads => "on the brokers, set",
        CostSavingKind::Tiering => "use smaller disks, and on large topics set",
        CostSavingKind::BucketReplication => "on busy topics that tolerate 0.5 s of latency, set",
        CostSavingKind::LocalWrites => "on Java producers without keys, set",
        CostSavingKind::NoSoftDelete => "if deleted objects need no protection, run",
    }
}
