//! `kafka-reassign-partitions`.

mod execute;
mod file;
mod generate;
mod log_dir_moves;
mod verify;

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Parser};
use client::Admin;

use super::cluster::CompatBootstrapArgs;
use super::options;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{note_hints, print_text};
use file::{ReassignmentPlan, joined};

/// Reassign partitions to other brokers.
#[derive(Debug, Parser)]
#[command(name = "kafka-reassign-partitions")]
#[command(group = ArgGroup::new("action").required(true).args(["generate", "execute", "verify", "cancel", "list"]))]
struct Options {
    #[command(flatten)]
    cluster: CompatBootstrapArgs,
    /// Print the current assignment and propose a new one
    #[arg(long, requires_all = ["topics_to_move_json_file", "broker_list"])]
    generate: bool,
    /// Start the reassignment
    #[arg(long, requires = "reassignment_json_file")]
    execute: bool,
    /// Show whether the reassignment is complete, and remove the throttles if it is
    #[arg(long, requires = "reassignment_json_file")]
    verify: bool,
    /// Cancel the reassignment and remove the throttles
    #[arg(long, requires = "reassignment_json_file")]
    cancel: bool,
    /// List the active reassignments
    #[arg(long)]
    list: bool,
    /// The plan: {"version": 1, "partitions": [{"topic": "cities", "partition": 0, "replicas": [2, 3]}]}
    #[arg(long, value_name = "FILE", conflicts_with_all = ["generate", "list"])]
    reassignment_json_file: Option<PathBuf>,
    /// With --generate, the topics: {"version": 1, "topics": [{"topic": "cities"}]}
    #[arg(long, value_name = "FILE", conflicts_with_all = NOT_GENERATE)]
    topics_to_move_json_file: Option<PathBuf>,
    /// With --generate, the ids of the target brokers, separated by commas
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = options::broker_id, conflicts_with_all = NOT_GENERATE)]
    broker_list: Vec<i32>,
    /// With --generate, ignore racks
    #[arg(long, conflicts_with_all = NOT_GENERATE)]
    disable_rack_aware: bool,
    /// With --execute, limit replication to this many bytes per second; -1 sets no throttle
    #[arg(long, value_name = "BYTES", conflicts_with_all = NOT_EXECUTE)]
    throttle: Option<i64>,
    /// With --execute, start although another reassignment is active, or change its throttle
    #[arg(long, conflicts_with_all = NOT_EXECUTE)]
    additional: bool,
    /// With --execute, reject a change of the replication factor
    #[arg(long, conflicts_with_all = NOT_EXECUTE)]
    disallow_replication_factor_change: bool,
    /// With --verify or --cancel, keep the throttles
    #[arg(long, conflicts_with_all = ["generate", "execute", "list"])]
    preserve_throttles: bool,
    /// With --execute, limit moves between log directories to this many bytes per second; -1 sets no throttle
    #[arg(long, value_name = "BYTES", conflicts_with_all = NOT_EXECUTE)]
    replica_alter_log_dirs_throttle: Option<i64>,
    /// The longest wait for a new replica whose log directory the plan names [default: 10000]
    #[arg(long, value_name = "MS", conflicts_with_all = ["generate", "verify", "list"])]
    timeout: Option<u64>,
}

const NOT_GENERATE: [&str; 4] = ["execute", "verify", "cancel", "list"];
const NOT_EXECUTE: [&str; 4] = ["generate", "verify", "cancel", "list"];

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    match options.act() {
        // Kafka's tool prints its errors on standard output.
        Err(failure) if !failure.is_reported => {
            print_text(&format!("Error: {failure}\n"))?;
            note_hints(&failure);
            Err(CommandFailure::reported(ExitReason::Failed))
        }
        outcome => outcome,
    }
}

impl Options {
    fn act(&self) -> Result {
        // Throttles and the assignments of topics are read from brokers.
        let needs_brokers = !(self.list || self.cancel && self.preserve_throttles);
        if needs_brokers && self.cluster.is_to_controllers() {
            return Err(CommandFailure::usage(
                "--bootstrap-controller works only with --list, and with --cancel --preserve-throttles",
            ));
        }
        if let Some(path) = &self.topics_to_move_json_file {
            let topics = file::read_topics(path)?;
            let is_rack_aware = !self.disable_rack_aware;
            return self.cluster.work(async |admin| {
                generate::run(admin, &topics, &self.broker_list, is_rack_aware).await
            });
        }
        let Some(path) = &self.reassignment_json_file else {
            return self.cluster.work(list);
        };
        let plan = ReassignmentPlan::read(path)?;
        self.cluster.work(async |admin| {
            if self.verify {
                verify::verify(admin, &plan, self.preserve_throttles).await
            } else if self.cancel {
                verify::cancel(admin, &plan, self.preserve_throttles).await
            } else {
                let options = execute::ExecuteOptions {
                    is_additional: self.additional,
                    keeps_replication_factor: self.disallow_replication_factor_change,
                    throttle: self.throttle.and_then(|rate| u64::try_from(rate).ok()),
                    log_dir_throttle: self
                        .replica_alter_log_dirs_throttle
                        .and_then(|rate| u64::try_from(rate).ok()),
                    timeout: Duration::from_millis(self.timeout.unwrap_or(10_000)),
                };
                execute::run(admin, &plan, options).await
            }
        })
    }
}

async fn list(admin: &Admin) -> Result {
    let active = admin.list_reassignments(None).await?;
    if active.is_empty() {
        return print_text("No partition reassignments found.\n");
    }
    let mut text = "Current partition reassignments:\n".to_owned();
    for moving in active {
        text += &format!(
            "{}: replicas: {}.",
            moving.partition,
            joined(&moving.replicas)
        );
        for (label, ids) in [("adding", &moving.adding), ("removing", &moving.removing)] {
            if !ids.is_empty() {
                text += &format!(" {label}: {}.", joined(ids));
            }
        }
        text.push('\n');
    }
    print_text(&text)
}
