//! `kcli broker connections`.

use std::time::Duration;

use clap::Args;
use inspect::connections::{ClusterConnections, MeasuredConnection};
use inspect::{quantity, time_spec};

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{FieldValue, RowFields, TableCell, fact, note};
use crate::partial::{self, MissingBrokerData};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli broker connections | head                   find the clients that cause the most traffic
  kcli broker connections --interval 30s -o wide   measure for longer, and show listeners and totals

IN is what the broker receives, and OUT is what it sends. Each broker lists at most 5,000 connections: those that \
have transferred the most bytes. The command requires Describe on the cluster. Apache Kafka does not support it.";

/// In a shorter interval, the duration of the requests would dominate the rates.
const INTERVAL_MIN: Duration = Duration::from_millis(100);

/// List the client connections of all brokers.
#[derive(Debug, Args)]
pub(crate) struct BrokerConnectionsArgs {
    /// How long to measure the rates, at least 100ms
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = time_spec::duration)]
    interval: Duration,
}

/// Measures the connections, and prints them.
pub(crate) async fn run(command: &BrokerConnectionsArgs, context: &CommandContext) -> Result {
    if command.interval < INTERVAL_MIN {
        return Err(CommandFailure::usage("--interval must be at least 100ms"));
    }
    let admin = partial::admin(context).await?;
    let time = quantity::duration(command.interval);
    context.remark(&format!("measuring the traffic for {time}"));
    let measured = ClusterConnections::measure(&admin, command.interval).await?;
    let report = rows().report(&measured.connections);
    let missing = MissingBrokerData::unheard("the connections", &measured.unheard);
    context.output.print(&report)?;
    let (listed, total) = (measured.connections.len(), measured.total);
    if listed < total {
        note(&format!(
            "warning: only {listed} of {total} connections are listed; brokers omit those with the fewest bytes"
        ));
    }
    partial::finish(missing)
}

fn rows<'a>() -> RowFields<'a, MeasuredConnection> {
    RowFields::new(|row: &MeasuredConnection| row.address.clone())
        .number("BROKER", "broker", |row| fact(row.broker))
        .text("ADDRESS", "address", |row| fact(&row.address))
        .text("PRINCIPAL", "principal", |row| fact(&row.principal))
        .text("CLIENT ID", "clientId", |row| fact(&row.client_id))
        .text("SOFTWARE", "softwareName", |row| fact(&row.software_name))
        .text("VERSION", "softwareVersion", |row| {
            fact(&row.software_version)
        })
        .number("REQUESTS/S", "requestsPerSecond", |row| {
            fact(row.requests_per_second)
        })
        .number("IN/S", "bytesInPerSecond", |row| {
            bytes(row.bytes_in_per_second)
        })
        .number("OUT/S", "bytesOutPerSecond", |row| {
            bytes(row.bytes_out_per_second)
        })
        .wide("LISTENER", "listener", |row| fact(&row.listener))
        .wide("OPENED", "openedAt", |row| {
            fact(row.opened_at).shown(time_spec::display(row.opened_at))
        })
        .wide("REQUESTS", "requests", |row| fact(row.requests))
        .wide("IN", "bytesIn", |row| bytes(Some(row.bytes_in)))
        .wide("OUT", "bytesOut", |row| bytes(Some(row.bytes_out)))
}

fn bytes(count: Option<u64>) -> FieldValue {
    let signed = count.and_then(|count| i64::try_from(count).ok());
    fact(count).shown(TableCell::bytes(signed))
}
