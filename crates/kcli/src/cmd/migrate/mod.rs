//! `kcli migrate`: from Apache Kafka to Raudal, while it runs or from its disks.

mod live;
mod plan;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::context::Context;
use crate::failure::Result;
use crate::{compat, when};

/// Verbs of a migration.
#[derive(Debug, Subcommand)]
#[command(
    after_help = "A cluster that runs:  kcli -b raudal:9092 migrate plan --from kafka:9092\n\
                        A node that is stopped, in place:  kcli migrate plan --data server.properties"
)]
pub(crate) enum Command {
    /// What would move, and what stands in the way; changes nothing
    Plan(PlanOptions),
    /// Copy a cluster that runs, and end with a cut-over; or adopt the data of a stopped node
    Run(Run),
    /// Take a cut-over back: Kafka's topics take records again
    Reopen(Live),
}

/// What would move, and what stands in the way; changes nothing
#[derive(Debug, Args)]
pub(crate) struct PlanOptions {
    #[command(flatten)]
    origin: Origin,
    /// Plan a cut-over that does not close Kafka's topics, and so needs no permission to alter them
    #[arg(long, conflicts_with = "data")]
    leave_open: bool,
}

/// The Kafka that is left.
#[derive(Debug, Args)]
pub(crate) struct Origin {
    #[command(flatten)]
    live: Live,
    /// The configuration of a stopped Kafka node on this machine, whose data directories Raudal takes over
    #[arg(long, value_name = "server.properties", conflicts_with = "Live")]
    data: Option<PathBuf>,
}

/// A Kafka cluster that runs.
#[derive(Debug, Args)]
pub(crate) struct Live {
    /// Kafka's brokers. -b names Raudal's
    #[arg(long, value_name = "HOST:PORT")]
    from: Option<String>,
    /// A client's properties file for Kafka, with what it needs to log in
    #[arg(long, value_name = "FILE")]
    from_config: Option<PathBuf>,
    /// Only these topics: regular expressions, with commas between them [default: all]
    #[arg(long, value_name = "PATTERNS")]
    topics: Option<String>,
    /// Not these topics
    #[arg(long, value_name = "PATTERNS")]
    exclude_topics: Option<String>,
    /// Only these groups [default: all that have offsets in the topics]
    #[arg(long, value_name = "PATTERNS")]
    groups: Option<String>,
    /// Do not copy ACLs
    #[arg(long)]
    without_acls: bool,
}

/// Copy a cluster that runs, or adopt the data of a stopped node.
///
/// Without --cut-over it copies until Ctrl-C, and Kafka's clients notice nothing. It resumes where it stopped.
#[derive(Debug, Args)]
pub(crate) struct Run {
    #[command(flatten)]
    origin: Origin,
    /// End the move: compare both clusters, wait until Kafka's clients have stopped, close its topics, and move
    /// offsets, settings, quotas and ACLs
    #[arg(long, conflicts_with = "data")]
    cut_over: bool,
    /// Producers count as stopped when no record has come for this long
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = when::duration, requires = "cut_over")]
    quiet_for: Duration,
    /// Change nothing in Kafka. A record that it takes after the cut-over stays there
    #[arg(long, requires = "cut_over")]
    leave_open: bool,
    /// Do not compare all records of both clusters. Compacted topics are still checked once for deleted keys
    #[arg(long, requires = "cut_over")]
    no_compare: bool,
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::Plan(plan) => show_plan(&plan.origin, plan.leave_open, context).await,
        Command::Run(run) if context.is_dry_run => {
            show_plan(&run.origin, run.leave_open, context).await
        }
        Command::Run(run) => match &run.origin.data {
            Some(config) => {
                let what = format!(
                    "turn the data directories of {} into Raudal's",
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

async fn show_plan(origin: &Origin, leaves_open: bool, context: &Context) -> Result {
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
    compat::become_server(&words)
}
