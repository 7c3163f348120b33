//! `kafka-consumer-groups`.
//!
//! Kafka's tool ends with exit code 0 when a group is not there or cannot be changed, and tells it on standard output:
//! scripts look for the word "Error".

mod delete;
mod describe;
mod list;
mod reset;

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser};
use client::Admin;
use client::admin::GroupFilter;
use inspect::groups::GroupOffsetKind;
use regex::Regex;

use super::cluster::CompatConnectionArgs;
use super::options;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;
use crate::partial::{self, MissingBrokerData};
use list::GroupDisplayArgs;

pub(super) use delete::report_deletions;
pub(super) use describe::assignment;
pub(super) use reset::CompatResetOffsetsArgs;

/// List, describe and delete consumer groups, and reset their offsets.
#[derive(Debug, Parser)]
#[command(name = "kafka-consumer-groups")]
struct Options {
    /// The bootstrap servers, separated by commas
    #[arg(
        long,
        value_name = "HOST:PORT",
        required_unless_present = "validate_regex"
    )]
    bootstrap_server: Option<String>,
    /// A properties file with client configs
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// How long to wait for responses, in milliseconds
    #[arg(long, value_name = "MS")]
    timeout: Option<u64>,
    #[command(flatten)]
    action: Action,
    /// A consumer group; may be repeated
    #[arg(long, conflicts_with = "list")]
    group: Vec<String>,
    /// Apply to all consumer groups
    #[arg(long, conflicts_with_all = ["list", "group"])]
    all_groups: bool,
    /// A topic, or some of its partitions: cities:0,1
    #[arg(long, value_name = "TOPIC[:N,N]", conflicts_with_all = ["list", "describe", "delete"])]
    topic: Vec<String>,
    #[command(flatten)]
    shown: GroupDisplayArgs,
    #[command(flatten)]
    reset: CompatResetOffsetsArgs,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Action {
    /// List consumer groups
    #[arg(long)]
    list: bool,
    /// Show the offsets, lag or members of consumer groups
    #[arg(long)]
    describe: bool,
    /// Delete consumer groups and all their committed offsets
    #[arg(long, conflicts_with = "dry_run")]
    delete: bool,
    /// Reset the committed offsets of consumer groups
    #[arg(long)]
    reset_offsets: bool,
    /// Delete a group's committed offsets for topics
    #[arg(long, conflicts_with = "dry_run")]
    delete_offsets: bool,
    /// Check whether a regular expression is valid
    #[arg(long, value_name = "RE")]
    validate_regex: Option<String>,
}

/// Runs the tool.
pub(in crate::compat) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    if let Some(regex) = &options.action.validate_regex {
        let told = match Regex::new(regex) {
            Ok(_) => format!("The regular expression `{regex}` is valid.\n"),
            Err(error) => format!("The regular expression `{regex}` is invalid: {error}.\n"),
        };
        return print_text(&told);
    }
    let needs_group = !options.action.list && !options.all_groups;
    if needs_group && options.group.is_empty() {
        return Err(CommandFailure::usage(
            "no group specified: add --group NAME or --all-groups",
        ));
    }
    let cluster = CompatConnectionArgs {
        bootstrap_server: options.bootstrap_server.clone().unwrap_or_default(),
        command_config: options.command_config.clone(),
    };
    let timeout = options.timeout.map(Duration::from_millis);
    cluster.work_within(timeout, async |admin| options.carry_out(admin).await)
}

impl Options {
    async fn carry_out(&self, admin: &Admin) -> Result {
        let done = match &self.action {
            Action { list: true, .. } => list::run(&self.shown, &partial::reader(admin)).await,
            Action { describe: true, .. } => self.describe(&partial::reader(admin)).await,
            Action { delete: true, .. } => delete::groups(&self.groups(admin).await?, admin).await,
            Action {
                reset_offsets: true,
                ..
            } => {
                let is_export_of_one = self.group.len() == 1;
                let groups = self.groups(admin).await?;
                let kind = GroupOffsetKind::Committed;
                self.reset
                    .run(kind, &groups, &self.topic, is_export_of_one, admin)
                    .await
            }
            _ => delete::offsets(&self.groups(admin).await?, &self.topic, admin).await,
        };
        match done {
            Err(failure) if failure.kafka.is_some() => print_text(&format!(
                "\nError: Executing consumer group command failed due to {failure}\n"
            )),
            done => done,
        }
    }

    /// The names of the groups that the options are about.
    async fn groups(&self, admin: &Admin) -> Result<Vec<String>> {
        let (groups, missing) = self.available_groups(&partial::reader(admin)).await?;
        partial::finish(missing).map(|()| groups)
    }

    /// As [`Options::groups`], with the brokers whose groups are missing.
    async fn available_groups(
        &self,
        admin: &Admin,
    ) -> Result<(Vec<String>, Vec<MissingBrokerData>)> {
        if !self.all_groups {
            return Ok((self.group.clone(), Vec::new()));
        }
        let (groups, missing) = list::consumers(admin, &GroupFilter::default()).await?;
        let names = groups.into_iter().map(|group| group.group_id);
        Ok((names.collect(), missing))
    }

    async fn describe(&self, admin: &Admin) -> Result {
        let (mut groups, missing) = self.available_groups(admin).await?;
        groups.sort();
        groups.dedup();
        match &self.shown {
            GroupDisplayArgs {
                members: true,
                verbose,
                ..
            } => describe::members(&groups, *verbose, admin).await,
            GroupDisplayArgs {
                state: Some(_),
                offsets: false,
                verbose,
                ..
            } => describe::states(&groups, *verbose, admin).await,
            GroupDisplayArgs { verbose, .. } => describe::offsets(&groups, *verbose, admin).await,
        }?;
        partial::finish(missing)
    }
}
