//! `kcli cluster health`: the exit code says whether the cluster is healthy.

use std::time::Duration;

use clap::Args;
use inspect::ClusterSnapshot;
use tokio::time::Instant;

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, OutputFormat, note};
use crate::time_spec;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster health                         exit with 0 if healthy, 10 if not
  kcli cluster health --wait 60s              wait up to a minute, even if it is not yet reachable
  kcli cluster health --wait 5m --min-brokers 3
                                              also wait for all brokers of a new cluster
  kcli cluster health --watch                 print a line at each change, until Ctrl-C
  kcli cluster health -o json | jq .reasons";

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Check the cluster's health; exit with 10 if it is unhealthy.
#[derive(Debug, Args)]
pub(crate) struct ClusterHealthArgs {
    /// Wait up to this time for the cluster to become healthy
    #[arg(long, value_name = "TIME", value_parser = time_spec::duration)]
    wait: Option<Duration>,
    /// Fail unless at least this many brokers are up; a new cluster does not know of brokers that have not registered yet
    #[arg(long, value_name = "COUNT", conflicts_with = "watch")]
    min_brokers: Option<usize>,
    /// Repeat the check at this interval, and print a line when the result changes
    #[arg(
        long,
        value_name = "EVERY",
        value_parser = time_spec::duration,
        num_args = 0..=1,
        default_missing_value = "2s",
        require_equals = true,
        conflicts_with = "wait"
    )]
    watch: Option<Duration>,
}

/// Checks the cluster, again while `--wait` has time left, and prints the result.
pub(crate) async fn run(health: &ClusterHealthArgs, context: &CommandContext) -> Result {
    if let Some(every) = health.watch {
        return watch(every, context).await;
    }
    let until = Instant::now() + health.wait.unwrap_or_default();
    let health = loop {
        let is_last = Instant::now() + LOOK_EVERY >= until;
        let pause = match snapshot(context, health.min_brokers).await {
            Ok((health, _)) if health.is_healthy || is_last => break health,
            Ok((_, pause)) => pause.min(until.saturating_duration_since(Instant::now())),
            // A cluster that is still starting does not answer yet.
            Err(failure) if is_last || failure.exit != ExitReason::Unreachable => {
                return Err(failure);
            }
            Err(_) => Duration::ZERO,
        };
        tokio::time::sleep(pause.max(LOOK_EVERY)).await;
    };
    let word = if health.is_healthy {
        "healthy\n"
    } else {
        "unhealthy\n"
    };
    context
        .output
        .print(&CommandReport::new(&health, word.to_owned()))?;
    for (level, reasons) in [("error", &health.reasons), ("warning", &health.warnings)] {
        for reason in reasons {
            note(&format!("{level}: {}", reason.message));
            if let Some(remedy) = &reason.remedy {
                note(&format!("  hint: {remedy}"));
            }
        }
    }
    if health.is_healthy {
        Ok(())
    } else {
        Err(CommandFailure::reported(ExitReason::Unhealthy))
    }
}

/// The result, and the least pause before the next look.
async fn snapshot(
    context: &CommandContext,
    brokers: Option<usize>,
) -> Result<(inspect::ClusterHealth, Duration)> {
    let admin = context.admin().await?;
    let snapshot = ClusterSnapshot::take(&admin).await?;
    let mut health = inspect::ClusterHealth::of(&snapshot, context.now_ms());
    health.expect_brokers(brokers.unwrap_or(0));
    Ok((health, pause_after(&snapshot)))
}

/// A look costs its broker about 2 µs for each partition. Ten times as long a pause keeps that from slowing it down.
fn pause_after(snapshot: &ClusterSnapshot) -> Duration {
    let count = u32::try_from(snapshot.partitions().len()).unwrap_or(u32::MAX);
    Duration::from_micros(20).saturating_mul(count)
}

/// Prints a line whenever the result changes.
async fn watch(every: Duration, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let mut told = None;
    loop {
        let snapshot = ClusterSnapshot::take(&admin).await;
        let pause = snapshot
            .as_ref()
            .map_or(every, |snapshot| pause_after(snapshot).max(every));
        let (json, line) = judge(snapshot, context);
        if told.as_ref() != Some(&line) {
            match context.output.format {
                OutputFormat::Json | OutputFormat::Jsonl => {
                    crate::output::write_stdout(format!("{json}\n").as_bytes())?;
                }
                _ => {
                    let now = time_spec::strftime(context.now_ms(), "%H:%M:%S");
                    crate::output::write_stdout(format!("{now} {line}\n").as_bytes())?;
                }
            }
            told = Some(line);
        }
        tokio::time::sleep(pause).await;
    }
}

fn judge(
    snapshot: client::Result<ClusterSnapshot>,
    context: &CommandContext,
) -> (serde_json::Value, String) {
    match snapshot {
        Err(error) => {
            let failure = CommandFailure::from(error);
            let json = serde_json::json!({ "isHealthy": false, "error": failure.to_json() });
            (json, format!("unhealthy: {failure}"))
        }
        Ok(snapshot) => {
            let health = inspect::ClusterHealth::of(&snapshot, context.now_ms());
            let json = serde_json::json!(health);
            let line = match health.reasons.as_slice() {
                [] => match health.warnings.first() {
                    None => "healthy".to_owned(),
                    Some(warning) => format!("healthy; warning: {}", warning.message),
                },
                [one] => format!("unhealthy: {}", one.message),
                [first, others @ ..] => {
                    format!("unhealthy: {}, and {} more", first.message, others.len())
                }
            };
            (json, line)
        }
    }
}
