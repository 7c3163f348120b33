//! `kcli partition elect-unclean`: elects leaders for offline partitions, and accepts the loss of records that replicas report.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::Election;
use client::metadata::{Cluster, Partition};
use inspect::brokers;
use inspect::data_loss::data_loss;
use inspect::loss_preview::LossPreview;
use types::{ErrorCode, Offset, TopicPartition};

use super::list::text;
use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;
use crate::output::note;

/// How long a broker may take to report its lost records.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);

/// Run an unclean leader election: accept the loss of records in offline or damaged partitions.
#[derive(Debug, Args)]
pub(crate) struct ElectUncleanArgs {
    /// The topics or partitions to hold the election for
    #[arg(required = true, value_name = "TOPIC[/N]", value_parser = PartitionSelector::parse, add = ArgValueCompleter::new(complete::partitions))]
    names: Vec<PartitionSelector>,
}

/// Shows what would be given up, asks, and holds the elections.
pub(crate) async fn run(elect: ElectUncleanArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    // This can lose records, so a missing topic `orders-2` must not select a partition of `orders`.
    for name in &elect.names {
        crate::topics::find(admin.client(), &name.topic).await?;
    }
    let (cluster, partitions) = names::resolve(&admin, &elect.names).await?;
    let losses = ReportedLosses::find(&admin, &cluster, &partitions).await?;
    for (name, preview) in &losses.previews {
        note(&format!("warning: {}: {}", text(name), describe(preview)));
    }
    if context.is_dry_run {
        let items = partitions.iter().filter_map(|name| {
            if partition_of(&cluster, name)?.has_leader() {
                let item = || ItemResult::done(text(name), "loss would be accepted");
                let has_loss = losses.previews.contains_key(name);
                losses.refusal(name).or_else(|| has_loss.then(item))
            } else {
                Some(ItemResult::done(text(name), "would be elected"))
            }
        });
        return items::finish(context, "PARTITION", &items.collect::<Vec<_>>());
    }
    context.confirm(&question(&elect.names)).await?;
    let mut items = Vec::new();
    for (name, result) in admin
        .elect_leaders(Election::Unclean, Some(&partitions))
        .await?
    {
        let had_leader = partition_of(&cluster, &name).is_some_and(Partition::has_leader);
        let done = |result| ItemResult::done(text(&name), result);
        items.push(match result {
            Ok(()) if had_leader && losses.previews.contains_key(&name) => done("loss accepted"),
            Ok(()) => done("elected"),
            Err(error) if error.code() == Some(ErrorCode::ElectionNotNeeded) => {
                losses.refusal(&name).unwrap_or_else(|| done("not needed"))
            }
            Err(error) => ItemResult::failed(text(&name), error.into()),
        });
    }
    say_who_leads(&admin, &partitions, context).await;
    items::finish(context, "PARTITION", &items)
}

/// The selected partitions whose replicas report lost records.
struct ReportedLosses {
    previews: BTreeMap<TopicPartition, LossPreview>,
    needs_upgrade: bool,
}

impl ReportedLosses {
    /// Warns about each broker that has not reported.
    async fn find(admin: &Admin, cluster: &Cluster, partitions: &[TopicPartition]) -> Result<Self> {
        let described = admin.describe_cluster().await?;
        let loss = Box::pin(data_loss(admin, &described, cluster, REPORT_TIMEOUT)).await;
        for report in &loss.unchecked_brokers {
            note(&format!("warning: {}", report.message));
        }
        let live = described
            .brokers
            .iter()
            .filter(|broker| broker.is_fenced != Some(true));
        let live: BTreeSet<_> = live.map(|described| described.broker.id).collect();
        let previews = partitions.iter().filter_map(|name| {
            let preview = LossPreview::of(name, partition_of(cluster, name)?, &loss, &live)?;
            Some((name.clone(), preview))
        });
        Ok(Self {
            previews: previews.collect(),
            needs_upgrade: loss.needs_upgrade,
        })
    }

    /// The failure for a partition with a leader, if the feature level keeps its loss from being accepted.
    fn refusal(&self, name: &TopicPartition) -> Option<ItemResult> {
        (self.needs_upgrade && self.previews.contains_key(name)).then(|| {
            let message = format!(
                "{} has a leader, so its loss cannot be accepted at this level of raudal.version",
                text(name)
            );
            let failure = CommandFailure::failed(message).hint("run `kcli cluster upgrade` first");
            ItemResult::failed(text(name), failure)
        })
    }
}

fn partition_of<'a>(cluster: &'a Cluster, name: &TopicPartition) -> Option<&'a Partition> {
    cluster.topics.get(&name.topic)?.partition(name.partition)
}

fn describe(preview: &LossPreview) -> String {
    let inclusive = |range: &Range<Offset>| format!("{}-{}", range.start, range.end - 1);
    let mut clauses = Vec::new();
    if !preview.missing.is_empty() {
        let offsets: Vec<_> = preview.missing.iter().map(inclusive).collect();
        clauses.push(format!(
            "offsets {} would be given up, unless a live replica supplies them",
            offsets.join(", ")
        ));
    }
    clauses.extend(preview.discarded.iter().map(|range| {
        let offsets = inclusive(&(range.from_offset..range.end_offset));
        format!(
            "offsets {offsets} that broker {} has discarded would be given up",
            range.broker
        )
    }));
    if clauses.is_empty() {
        clauses.push(
            "a replica lacks records; any that no live replica supplies would be given up"
                .to_owned(),
        );
    }
    if !preview.unavailable.is_empty() {
        let ids = preview.unavailable.iter().copied().collect();
        clauses.push(format!(
            "unavailable replicas may still have them: {}",
            brokers::named(&ids)
        ));
    }
    clauses.join("; ")
}

fn question(names: &[PartitionSelector]) -> String {
    let all = names.iter().map(|name| match &name.partitions {
        Some(indexes) => {
            let indexes: Vec<String> = indexes.iter().map(ToString::to_string).collect();
            format!("{}/{}", name.topic, indexes.join(","))
        }
        None => name.topic.clone(),
    });
    format!(
        "run an unclean leader election for {}, which can LOSE ACKNOWLEDGED RECORDS; an offline partition is led by the \
         available replica with the most records, and records that no available replica has are given up",
        all.collect::<Vec<_>>().join(", ")
    )
}

/// Says which brokers lead now, and how many of the partitions.
async fn say_who_leads(admin: &Admin, named: &[TopicPartition], context: &CommandContext) {
    let Ok(cluster) = admin.client().all_topics().await else {
        return;
    };
    let mut counts = BTreeMap::new();
    for name in named {
        if let Some(partition) = partition_of(&cluster, name).filter(|found| found.has_leader()) {
            *counts.entry(partition.leader).or_insert(0) += 1;
        }
    }
    for (broker, count) in counts {
        context.remark(&format!("broker {broker} leads {count} of them"));
    }
}
