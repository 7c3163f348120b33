//! `kcli broker list`.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::Admin;
use client::admin::{ClusterDescription, DescribedBroker};
use client::metadata::Cluster;
use futures_util::future::{join, join_all};
use inspect::QueryFailure;
use inspect::brokers::{draining, leads, replicas};
use inspect::controllers::ControllerAvailability;
use serde_json::Value;

use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::output::{ColorTone, RowFields, TableCell, TableColumn, TextTable, fact, note};
use crate::partial;

/// Lists brokers.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let description = admin.describe_cluster().await?;
    let topics = admin.client().all_topics().await?;
    let status = Box::pin(BrokerStatus::query(&admin, &description));
    let (broker_status, availability) = join(status, controllers::availability(&admin)).await;
    let topics = match availability {
        ControllerAvailability::Silent(silent) => Arc::new(silent.corrected(&topics)),
        ControllerAvailability::Decide(_) | ControllerAvailability::Unknown => topics,
    };
    let report = rows(&topics, &broker_status).report(&description.brokers);
    context.output.print(&report)
}

/// The state of live brokers beyond what the metadata says.
#[derive(Debug)]
pub(crate) struct BrokerStatus {
    /// Whether each broker drains. Brokers that do not answer are missing.
    drains: BTreeMap<i32, bool>,
    /// Brokers that do not respond, but are not fenced.
    silent: Vec<i32>,
}

impl BrokerStatus {
    /// Queries the brokers that are not fenced, and warns of each one that does not respond.
    pub(crate) async fn query(admin: &Admin, description: &ClusterDescription) -> Self {
        let unfenced = description
            .brokers
            .iter()
            .filter(|described| described.is_fenced != Some(true));
        let probes = unfenced.map(|described| async move {
            let id = described.broker.id;
            let failure = QueryFailure::from(admin.api_versions(Some(id)).await.err()?);
            failure.is_silent.then_some((id, failure.why))
        });
        let (drains, probed) = join(draining(admin, description), join_all(probes)).await;
        let mut silent = Vec::new();
        for (id, why) in probed.into_iter().flatten() {
            note(&format!("warning: {why}"));
            silent.push(id);
        }
        Self { drains, silent }
    }
}

/// The broker's state as the controller sees it.
pub(super) fn status(broker: &DescribedBroker, drains: Option<bool>) -> TableCell {
    match (broker.is_fenced, drains) {
        (Some(true), _) => TableCell::toned("fenced", ColorTone::Bad),
        (_, Some(true)) => TableCell::toned("draining", ColorTone::Warn),
        _ => TableCell::toned("up", ColorTone::Good),
    }
}

/// The fields of a broker's row.
fn rows<'a>(
    topics: &'a Cluster,
    broker_status: &'a BrokerStatus,
) -> RowFields<'a, DescribedBroker> {
    let drains = |it: &DescribedBroker| broker_status.drains.get(&it.broker.id).copied();
    let is_silent = |it: &DescribedBroker| broker_status.silent.contains(&it.broker.id);
    RowFields::new(|it: &DescribedBroker| it.broker.id.to_string())
        .number("BROKER", "id", |it| fact(it.broker.id))
        .json_only("host", |it| fact(&it.broker.address.host))
        .json_only("port", |it| fact(it.broker.address.port))
        .column_only(TableColumn::new("ADDRESS"), |it| {
            TableCell::from(it.broker.address.to_string())
        })
        .json_only("isFenced", |it| fact(it.is_fenced))
        .json_only("isDraining", move |it| fact(drains(it)))
        .json_only("isSilent", move |it| fact(is_silent(it)))
        .column_only(TableColumn::new("STATUS"), move |it| match is_silent(it) {
            true => TableCell::toned("no answer", ColorTone::Bad),
            false => status(it, drains(it)),
        })
        .number("LEADS", "leads", |it| fact(leads(topics, it.broker.id)))
        .number("REPLICAS", "replicas", |it| {
            fact(replicas(topics, it.broker.id))
        })
        .text("RACK", "rack", |it| fact(&it.broker.rack))
}

/// Brokers for people.
pub(crate) fn table(
    description: &ClusterDescription,
    topics: &Cluster,
    broker_status: &BrokerStatus,
) -> TextTable {
    rows(topics, broker_status).table(&description.brokers)
}

/// Brokers for programs.
pub(crate) fn json(
    description: &ClusterDescription,
    topics: &Cluster,
    broker_status: &BrokerStatus,
) -> Vec<Value> {
    rows(topics, broker_status).objects(&description.brokers)
}
