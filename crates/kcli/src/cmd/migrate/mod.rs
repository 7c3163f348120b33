//! `kcli migrate`: from Apache Kafka to Raudal, while it runs or from its disks.

mod live;
mod plan;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::context::CommandContext;
use crate::failure::Result;
use crate::{server_binary, time_spec};

/// Verbs of a migration.
#[derive(Debug, Subcommand)]
#[command(
    after_help = "From a running cluster:  kcli -b raudal:9092 migrate plan --from kafka:9092\n\
                        From a stopped node, in place:  kcli migrate plan --data server.properties"
)]
pub(crate) enum Command {
    /// Show what would be migrated and what blocks the migration, without changing anything
    Plan(PlanOptions),
    /// Copy a running Kafka cluster and cut over to Raudal, or adopt the data of a stopped node
    ///
    /// Without --cut-over, the command copies until Ctrl-C and does not affect Kafka's clients. It
    /// resumes where it stopped.
    Run(MigrateRunArgs),
    /// Roll back a cut-over, so that Kafka's topics accept records again
    Reopen(LiveSourceArgs),
}

/// Show what would be migrated and what blocks the migration, without changing anything.
#[derive(Debug, Args)]
pub(crate) struct PlanOptions {
    #[command(flatten)]
    origin: MigrationSourceArgs,
    /// Plan a cut-over that leaves Kafka's topics writable, and so needs no permission to alter them
    #[arg(long, conflicts_with = "data")]
    leave_open: bool,
}

/// The Kafka that is left.
#[derive(Debug, Args)]
pub(crate) struct MigrationSourceArgs {
    #[command(flatten)]
    live: LiveSourceArgs,
    /// The configuration file of a stopped Kafka node on this machine, whose data directories Raudal adopts
    #[arg(
        long,
        value_name = "server.properties",
        conflicts_with = "LiveSourceArgs"
    )]
    data: Option<PathBuf>,
}

/// A Kafka cluster that runs.
#[derive(Debug, Args)]
pub(crate) struct LiveSourceArgs {
    /// The bootstrap servers of the Kafka cluster. Use -b for those of the Raudal cluster
    #[arg(long, value_name = "HOST:PORT")]
    from: Option<String>,
    /// A client properties file with the authentication settings for the Kafka cluster
    #[arg(long, value_name = "FILE")]
    from_config: Option<PathBuf>,
    /// Migrate only topics that match these comma-separated regular expressions [default: all]
    #[arg(long, value_name = "PATTERNS")]
    topics: Option<String>,
    /// Exclude topics that match these patterns
    #[arg(long, value_name = "PATTERNS")]
    exclude_topics: Option<String>,
    /// Migrate only groups that match these patterns [default: all with offsets in the migrated topics]
    #[arg(long, value_name = "PATTERNS")]
    groups: Option<String>,
    /// Do not copy ACLs
    #[arg(long)]
    without_acls: bool,
}

/// The arguments of `kcli migrate run`.
#[derive(Debug, Args)]
pub(crate) struct MigrateRunArgs {
    #[command(flatten)]
    origin: MigrationSourceArgs,
    /// Complete the migration: compare both clusters, wait until Kafka's clients have stopped, close Kafka's topics
    /// to writes, and copy offsets, configs, quotas and ACLs
    #[arg(long, conflicts_with = "data")]
    cut_over: bool,
    /// Consider the producers stopped when no record has arrived for this long
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = time_spec::duration, requires = "cut_over")]
    quiet_for: Duration,
    /// Leave Kafka unchanged and its topics writable. Records produced to Kafka after the cut-over are not migrated
    #[arg(long, requires = "cut_over")]
    leave_open: bool,
    /// Skip the record-by-record comparison of the clusters. Compacted topics are still checked once for deleted
    /// keys
    #[arg(long, requires = "cut_over")]
    no_compare: bool,
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Plan(plan) => show_plan(&plan.origin, plan.leave_open, context).await,
        Command::Run(run) if context.is_dry_run => {
            show_plan(&run.origin, run.leave_open, context).await
        }
        Command::Run(run) => match &run.origin.data {
            Some(config) => {
                let what = format!(
                    "convert the data directories of {} to Raudal's format",
                    config.display()
                );
                context.confirm(&what).await?;
                adopt(config, &[])
            }
            None => live::run(&run, context).await,
        },
        Command::Reopen(live) => live::reopen(&live, context).await,
    }
}

async fn show_plan(
    origin: &MigrationSourceArgs,
    leaves_open: bool,
    context: &CommandContext,
) -> Result {
    match &origin.data {
        Some(config) => adopt(config, &["--check"]),
        None => {
            let migration = live::connect(&origin.live, context).await?;
            plan::show(&Box::pin(migration.plan(!leaves_open)).await?, context)
        }
    }
}

/// Only the server knows its formats, so it takes the place of this process.
fn adopt(config: &Path, options: &[&str]) -> Result {
    let mut words: Vec<OsString> = vec!["adopt".into(), "--config".into(), config.into()];
    words.extend(options.iter().map(OsString::from));
    server_binary::become_server(&words)
}
