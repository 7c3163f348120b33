//! `kcli debug listeners`: finds brokers that advertise an address which clients cannot reach, the most common
//! problem with Kafka's listeners.

use client::metadata::Broker;

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, CommandReport, ReportPage, RowFields, TableCell, fact, note};

/// A broker, and the result of connecting to its advertised address.
struct Probed<'a> {
    broker: &'a Broker,
    trouble: Option<String>,
    elapsed_ms: u64,
}

/// Connects to the advertised address of every broker.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let client = context.client().await?;
    let cluster = client.cluster();
    let mut probed = Vec::new();
    for broker in cluster.brokers.values() {
        let (trouble, elapsed) = match client.probe(&broker.address).await {
            Ok(elapsed) => (None, elapsed),
            Err(attempt) => (Some(attempt.reason), attempt.elapsed),
        };
        probed.push(Probed {
            broker,
            trouble,
            elapsed_ms: u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX),
        });
    }
    let rows = RowFields::new(|it: &Probed<'_>| it.broker.id.to_string())
        .number("BROKER", "broker", |it| fact(it.broker.id))
        .text("ADVERTISES", "advertised", |it| {
            fact(it.broker.address.to_string())
        })
        .json_only("isReachable", |it| fact(it.trouble.is_none()))
        .text("FROM HERE", "result", |it| match &it.trouble {
            None => fact("reachable").toned(ColorTone::Good),
            Some(trouble) => fact(trouble).toned(ColorTone::Bad),
        })
        .number("MS", "elapsedMs", |it| fact(it.elapsed_ms));
    let bootstrap = client.bootstrap_address().to_string();
    let page = ReportPage::default()
        .facts(vec![("bootstrap", TableCell::from(bootstrap))])
        .table(rows.table(&probed));
    context
        .output
        .print(&CommandReport::new(&rows.objects(&probed), page))?;
    let broken: Vec<_> = probed.iter().filter(|it| it.trouble.is_some()).collect();
    for Probed { broker, .. } in &broken {
        note(&format!(
            "error: broker {} advertises {}, which cannot be reached from here",
            broker.id, broker.address
        ));
    }
    if broken.is_empty() {
        return Ok(());
    }
    note("  hint: set advertised.listeners on these brokers to an address that clients can reach");
    Err(CommandFailure::reported(ExitReason::Unreachable))
}
