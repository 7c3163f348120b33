//! `kcli drill power`: the [kill drill](super::kill) with a power cut of all its targets at once.

use std::time::Duration;

use clap::Args;
use client::Admin;
use client::admin::{ConfigEntry, Resource};
use config::topic::{BROKER_FLUSH_MESSAGES, FLUSH_MESSAGES};

use super::args::{LoadArgs, duration};
use super::cluster_state::DrillClusterState;
use super::kill::DrillKillArgs;
use super::method::{FaultMode, MethodArgs};
use super::preflight::{PreflightFinding, PreflightReport, PreflightSeverity};
use super::victim::DrillTarget;

/// Cut the power of nodes while producing, and count the lost records.
#[derive(Debug, Args)]
pub(crate) struct DrillPowerArgs {
    #[command(flatten)]
    load: LoadArgs,
    #[command(flatten)]
    pub(super) method: MethodArgs,
    /// The nodes that lose power: all, rack:NAME, broker:N, leader, controller, both, follower or random
    #[arg(long, value_name = "TARGET", default_value = "all", value_parser = parse_target)]
    target: DrillTarget,
    /// The total time for which records are produced
    #[arg(long, value_name = "TIME", default_value = "20s", value_parser = duration)]
    duration: Duration,
    /// How long to produce before the power cut [default: 5s, at most a quarter of --duration]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    before: Option<Duration>,
}

fn parse_target(text: &str) -> Result<DrillTarget, String> {
    if text == "all" {
        return Ok(DrillTarget::All);
    }
    DrillTarget::parse(text).map_err(|message| message.replacen("leader", "all, leader", 1))
}

impl From<DrillPowerArgs> for DrillKillArgs {
    fn from(args: DrillPowerArgs) -> Self {
        Self {
            load: args.load,
            method: args.method,
            target: args.target,
            mode: FaultMode::Reset,
            duration: args.duration,
            before: args.before,
            restore: true,
            share_group: false,
            is_power_cut: true,
        }
    }
}

/// Adds the predictions for the records that exist only on the targets, in the drill's topic and in all others.
pub(super) async fn predict_loss(
    admin: &Admin,
    cluster_state: &DrillClusterState,
    victims: &[i32],
    report: &mut PreflightReport,
) {
    let (weight, text) = match topics_at_risk(admin, cluster_state, victims).await {
        Ok(topics) if topics.is_empty() => (
            PreflightSeverity::Good,
            "all records are synced, or also on other nodes, before they are acknowledged"
                .to_owned(),
        ),
        Ok(topics) => (
            PreflightSeverity::MayLose,
            format!(
                "{FLUSH_MESSAGES} is above 1 for {}: the last acknowledged records are not synced, and replicated partitions may wait for an operator",
                topics.join(", ")
            ),
        ),
        Err(error) => (
            PreflightSeverity::MayLose,
            format!("it is unknown whether acknowledged records are synced: {error}"),
        ),
    };
    report.weight = report.weight.max(weight);
    report.findings.push(PreflightFinding { weight, text });
}

/// The topics that opt out of durability, and have a partition whose whole ISR is among the targets.
async fn topics_at_risk(
    admin: &Admin,
    cluster_state: &DrillClusterState,
    victims: &[i32],
) -> client::Result<Vec<String>> {
    let is_hit = |isr: &[i32]| isr.iter().all(|id| victims.contains(id));
    let opts_out = |configs: &[ConfigEntry], key: &str| {
        !configs
            .iter()
            .any(|config| config.name == key && config.value.as_deref() == Some("1"))
    };
    let all = admin.client().all_topics().await?;
    let hit = all.topics.values().filter(|topic| {
        topic
            .partitions
            .iter()
            .any(|partition| is_hit(&partition.isr))
    });
    let hit: Vec<String> = hit.map(|topic| topic.name.to_string()).collect();
    let mut at_risk = Vec::new();
    for (name, configs) in admin.topic_configs(&hit, &[FLUSH_MESSAGES]).await? {
        at_risk.extend(opts_out(&configs?, FLUSH_MESSAGES).then_some(name));
    }
    // The drill's own topic does not exist yet, and will have the brokers' default.
    if let Some((id, _)) = cluster_state.brokers.first()
        && cluster_state.is_own
        && cluster_state
            .partitions
            .iter()
            .any(|partition| is_hit(&partition.isr))
        && opts_out(
            &admin
                .describe_configs(&Resource::broker(*id), false)
                .await?,
            BROKER_FLUSH_MESSAGES,
        )
    {
        at_risk.push(cluster_state.topic.clone());
    }
    at_risk.sort();
    Ok(at_risk)
}
