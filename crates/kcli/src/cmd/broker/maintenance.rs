//! `kcli broker maintenance`.

use std::time::Duration;

use clap::Args;
use client::Admin;
use client::admin::{AlterOp, Resource};
use inspect::{BrokerCondition, RAUDAL_VERSION, time_spec};
use tokio::time::{Instant, sleep};
use types::{Clock as _, SystemClock, TimestampMs};

use super::find::{BrokerIdArgs, find};
use super::{drain, host_maintenance};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli broker maintenance 2             no write waits for broker 2 during the next 10 minutes
  kcli broker maintenance 2 --for 1h    begin a longer maintenance, or change the end of the current one
  kcli broker resume 2                  end it early";

const MAINTENANCE_KEY: &str = "raudal.broker.maintenance.until.ms";
const MAINTENANCE_LEVEL: i16 = 14;
const DURATION_MIN: Duration = Duration::from_secs(10);
const DURATION_MAX: Duration = Duration::from_hours(7 * 24);
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// An ISR that the broker has not left after this time without progress cannot spare it.
const SETTLE_TIME: Duration = Duration::from_secs(4);

/// A broker to put into maintenance.
#[derive(Debug, Args)]
pub(crate) struct BrokerMaintenanceArgs {
    #[command(flatten)]
    broker: BrokerIdArgs,
    /// How long the maintenance lasts, from 10s to 7d
    #[arg(long = "for", value_name = "TIME", default_value = "10m", value_parser = duration_ms)]
    duration_ms: i64,
    /// Keep running on the broker's VM, and hold a maintenance while Google Cloud's metadata server at this URL announces a live migration or a preemption
    #[arg(long, value_name = "URL", conflicts_with = "duration_ms", value_parser = host_maintenance::metadata_url)]
    on_google_notice: Option<String>,
}

fn duration_ms(text: &str) -> Result<i64, String> {
    Some(time_spec::duration(text)?)
        .filter(|duration| (DURATION_MIN..=DURATION_MAX).contains(duration))
        .and_then(|duration| duration.as_millis().try_into().ok())
        .ok_or_else(|| "a maintenance lasts from 10s to 7d".to_owned())
}

pub(super) async fn begin(args: &BrokerMaintenanceArgs, context: &CommandContext) -> Result {
    let id = args.broker.id;
    if let Some(url) = &args.on_google_notice {
        return host_maintenance::watch(id, url, context).await;
    }
    let admin = context.admin().await?;
    find(&admin, id).await?;
    require_support(&admin).await?;
    let until_ms = cluster_time_ms(&admin, id).await? + args.duration_ms;
    let item = |result| {
        ItemResult::done(id.to_string(), result).with("UNTIL", time_spec::display(until_ms))
    };
    if context.is_dry_run {
        return items::finish(context, "BROKER", &[item("would be in maintenance")]);
    }
    alter(&admin, id, AlterOp::Set(until_ms.to_string())).await?;
    let (partitions, is_active) = tokio::select! {
        left = wait_until_spared(&admin, id) => left?,
        () = context.interrupt.cancelled() => return Err(CommandFailure::reported(ExitReason::Interrupted)),
    };
    items::finish(
        context,
        "BROKER",
        &[item("in maintenance").with("ISRS", partitions.len())],
    )?;
    if is_active {
        context.remark(
            "note: the node is still the active controller, because no other voter has taken over",
        );
    }
    if !partitions.is_empty() {
        let shown = partitions[..partitions.len().min(5)].join(", ");
        context.remark(&format!(
            "warning: writes to {shown} can still wait for broker {id}, because an ISR keeps \
             min.insync.replicas members, and at least two"
        ));
    }
    drain::require_no_leaderships(id, &drain::leads(&*admin.client().all_topics().await?, id))
}

/// Ends the broker's maintenance, unless this is a dry run. Returns whether it had one.
pub(super) async fn end(admin: &Admin, id: i32, context: &CommandContext) -> Result<bool> {
    if !is_supported(admin).await? {
        return Ok(false);
    }
    let reports = other_brokers(admin, id).await?;
    if !context.is_dry_run {
        alter(admin, id, AlterOp::Delete).await?;
    }
    Ok(reports
        .iter()
        .any(|report| report.reports_maintenance_of(id)))
}

pub(super) async fn require_support(admin: &Admin) -> Result {
    if is_supported(admin).await? {
        return Ok(());
    }
    let message =
        format!("maintenance needs Raudal with level {MAINTENANCE_LEVEL} of {RAUDAL_VERSION}");
    Err(CommandFailure::failed(message).hint("upgrade all nodes, and run `kcli cluster upgrade`"))
}

/// When the broker's maintenance ends, by its own metadata.
pub(super) async fn end_ms(admin: &Admin, id: i32) -> Result<Option<TimestampMs>> {
    let configs = admin.describe_configs(&Resource::broker(id), false).await?;
    let config = configs.iter().find(|config| config.name == MAINTENANCE_KEY);
    Ok(config.and_then(|config| config.value.as_ref()?.parse().ok()))
}

async fn is_supported(admin: &Admin) -> Result<bool> {
    let features = admin.api_versions(None).await?.finalized_features;
    Ok(features.get(RAUDAL_VERSION) >= Some(&MAINTENANCE_LEVEL))
}

pub(super) async fn alter(admin: &Admin, id: i32, change: AlterOp) -> Result {
    let changes = [(MAINTENANCE_KEY.to_owned(), change)];
    Ok(admin
        .alter_configs_through_any_broker(&Resource::broker(id), &changes)
        .await?)
}

/// The reports of the other live brokers, or of this one if there is no other.
async fn other_brokers(admin: &Admin, id: i32) -> Result<Vec<BrokerCondition>> {
    let mut brokers = admin.describe_cluster().await?.brokers;
    brokers.retain(|described| described.is_fenced != Some(true));
    let others =
        (brokers.iter()).filter(|described| described.broker.id != id || brokers.len() == 1);
    let queries = others.map(|described| BrokerCondition::query(admin, described, QUERY_TIMEOUT));
    let reports = futures_util::future::join_all(queries).await;
    Ok(reports.into_iter().flatten().collect())
}

/// The maintenance ends by the cluster time, from which this machine's clock may differ.
pub(super) async fn cluster_time_ms(admin: &Admin, id: i32) -> Result<TimestampMs> {
    let reports = other_brokers(admin, id).await?;
    let mut clocks: Vec<_> = reports.iter().map(|report| report.wall_ms).collect();
    if clocks.len().is_multiple_of(2) {
        clocks.push(SystemClock::default().wall_ms());
    }
    clocks.sort_unstable();
    Ok(clocks[clocks.len() / 2])
}

/// Returns the partitions whose ISR keeps the broker, and whether its node is still the active controller.
async fn wait_until_spared(admin: &Admin, id: i32) -> Result<(Vec<String>, bool)> {
    let (mut fewest, mut progress_at) = (usize::MAX, Instant::now());
    loop {
        let (cluster, mut left) = (admin.client().all_topics().await?, Vec::new());
        for topic in cluster.topics.values() {
            let kept = (topic.partitions.iter()).filter(|partition| partition.isr.contains(&id));
            left.extend(kept.map(|partition| format!("{}/{}", topic.name, partition.index)));
        }
        let is_active = admin.describe_quorum().await?.leader_id == id;
        if left.len() < fewest {
            (fewest, progress_at) = (left.len(), Instant::now());
        }
        if (left.is_empty() && !is_active) || progress_at.elapsed() >= SETTLE_TIME {
            left.sort();
            return Ok((left, is_active));
        }
        sleep(POLL_INTERVAL).await;
    }
}
