//! `kafka-share-groups`.
//!
//! Like `kafka-consumer-groups`, Kafka's tool prints most errors on standard output and ends with exit code 0.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser};
use client::Admin;
use client::admin::{GroupDescription, GroupFilter, GroupType, ListedGroup};
use inspect::groups::GroupOffsetKind;

use super::cluster::CompatConnectionArgs;
use super::columns::{self, or_dash, row};
use super::consumer_groups::{CompatResetOffsetsArgs, assignment, report_deletions};
use super::message::{self, refused_with_class as refused};
use super::options;
use crate::enum_names::known_state;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text, printable};
use crate::partial::{self, MissingBrokerData};

const STATES: &[&str] = &["Stable", "Dead", "Empty"];

/// List, describe and delete share groups, and reset their offsets.
#[derive(Debug, Parser)]
#[command(name = "kafka-share-groups")]
struct Options {
    /// The bootstrap servers, separated by commas
    #[arg(long, value_name = "HOST:PORT")]
    bootstrap_server: String,
    /// A properties file with client configs
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// How long to wait for responses, in milliseconds
    #[arg(long, value_name = "MS")]
    timeout: Option<u64>,
    #[command(flatten)]
    action: Action,
    /// A share group; may be repeated with --describe and --delete
    #[arg(long, conflicts_with = "list")]
    group: Vec<String>,
    /// Describe or delete all share groups
    #[arg(long, conflicts_with_all = ["list", "group", "reset_offsets", "delete_offsets"])]
    all_groups: bool,
    /// A topic; with --reset-offsets also some of its partitions: jobs:0,1
    #[arg(long, value_name = "TOPIC[:N,N]", conflicts_with_all = ["list", "describe", "delete"])]
    topic: Vec<String>,
    #[command(flatten)]
    shown: ShareGroupDisplayArgs,
    #[command(flatten)]
    reset: CompatResetOffsetsArgs,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Action {
    /// List share groups
    #[arg(long)]
    list: bool,
    /// Show the offsets, members or state of share groups
    #[arg(long)]
    describe: bool,
    /// Delete share groups and their delivery state
    #[arg(long, conflicts_with = "dry_run")]
    delete: bool,
    /// Reset the start offsets of a share group
    #[arg(long)]
    reset_offsets: bool,
    /// Delete a share group's start offsets for topics
    #[arg(long, conflicts_with = "dry_run")]
    delete_offsets: bool,
}

#[derive(Debug, Args)]
struct ShareGroupDisplayArgs {
    /// Show the group state; with --list, optionally filter by states, separated by commas
    #[arg(long, value_name = "STATES", num_args = 0..=1, default_missing_value = "")]
    state: Option<String>,
    /// With --describe, show the members of the group
    #[arg(long, requires = "describe", conflicts_with_all = ["state", "offsets"])]
    members: bool,
    /// With --describe, show the start offsets and the lag (the default)
    #[arg(long, requires = "describe", conflicts_with = "state")]
    offsets: bool,
    /// With --describe, show more columns
    #[arg(long, requires = "describe")]
    verbose: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    if !options.action.list && !options.all_groups && options.group.is_empty() {
        return Err(CommandFailure::usage(
            "no group specified: add --group NAME or --all-groups",
        ));
    }
    let cluster = CompatConnectionArgs {
        bootstrap_server: options.bootstrap_server.clone(),
        command_config: options.command_config.clone(),
    };
    let timeout = options.timeout.map(Duration::from_millis);
    cluster.work_within(timeout, async |admin| {
        match Box::pin(options.carry_out(admin)).await {
            Err(failure) if failure.kafka.is_some() => print_text(&format!(
                "\nError: Executing share group command failed due to {failure}\n"
            )),
            done => done,
        }
    })
}

impl Options {
    async fn carry_out(&self, admin: &Admin) -> Result {
        if self.action.list {
            return list(self.shown.state.as_deref(), admin).await;
        }
        let (mut groups, mut missing) = (self.group.clone(), Vec::new());
        if self.all_groups {
            let listed;
            (listed, missing) = share_groups(admin, Vec::new()).await?;
            groups.extend(listed.into_iter().map(|group| group.group_id));
        }
        let names: Vec<&str> = groups.iter().map(String::as_str).collect();
        if self.action.describe {
            self.shown.describe(&names, admin).await?;
            return partial::finish(missing);
        }
        partial::finish(missing)?;
        if self.action.delete {
            return delete(&names, admin).await;
        }
        let [group] = names[..] else {
            return Err(CommandFailure::usage(
                "this action takes a single group: specify --group NAME once",
            ));
        };
        if self.action.delete_offsets {
            return delete_offsets(group, &self.topic, admin).await;
        }
        let kind = GroupOffsetKind::ShareStart;
        self.reset
            .run(kind, &groups, &self.topic, true, admin)
            .await
    }
}

/// The share groups, and the brokers whose groups are missing.
async fn share_groups(
    admin: &Admin,
    states: Vec<String>,
) -> Result<(Vec<ListedGroup>, Vec<MissingBrokerData>)> {
    let filter = GroupFilter {
        states,
        types: vec![GroupType::Share],
    };
    let listing = partial::reader(admin)
        .list_groups(&filter)
        .await
        .map_err(refused)?;
    partial::warn_of_unlisted_groups(admin).await;
    Ok((
        listing.groups,
        MissingBrokerData::all("groups", &listing.failed),
    ))
}

async fn list(states: Option<&str>, admin: &Admin) -> Result {
    let wanted = states.unwrap_or_default().split(',').map(str::trim);
    let wanted = wanted.filter(|state| !state.is_empty());
    let wanted = wanted.map(|state| known_state(STATES, state).map_err(CommandFailure::usage));
    let (groups, missing) = share_groups(admin, wanted.collect::<Result<_>>()?).await?;
    let lines = if states.is_some() {
        let mut rows = vec![row(["GROUP", "STATE"])];
        rows.extend(groups.iter().map(|it| row([&it.group_id, &it.state])));
        columns::lines(&[15, 0], &rows)
    } else {
        let names = groups.iter().map(|group| printable(&group.group_id, &[]));
        names.map(|name| name.to_string()).collect()
    };
    print_text(
        &lines
            .into_iter()
            .map(|line| line + "\n")
            .collect::<String>(),
    )?;
    partial::finish(missing)
}

/// The title and the least width of a column, and whether it needs `--verbose`.
type ColumnSpec = (&'static str, usize, bool);

impl ShareGroupDisplayArgs {
    async fn describe(&self, names: &[&str], admin: &Admin) -> Result {
        if names.is_empty() {
            return Ok(());
        }
        let described = admin.describe_share_groups(names).await.map_err(refused)?;
        let described: Result<Vec<_>, _> = described.into_values().collect();
        for group in described.map_err(refused)? {
            if !self.members && self.state.is_none() {
                self.print_offsets(&group.group_id, admin).await?;
                continue;
            }
            if group.members.is_empty() {
                let name = &group.group_id;
                note(&format!("\nShare group '{name}' has no active members."));
            }
            if self.state.is_some() {
                self.print_state(&group, admin)?;
            } else if !group.members.is_empty() {
                self.print_members(&group)?;
            }
        }
        Ok(())
    }

    async fn print_offsets(&self, group: &str, admin: &Admin) -> Result {
        let found = admin.share_offsets(&[group]).await.map_err(refused)?;
        let found = found.into_values().next().transpose().map_err(refused)?;
        let mut rows = Vec::new();
        for (key, offset) in found.into_iter().flatten() {
            let offset = offset.unwrap_or_default();
            rows.push(vec![
                group.to_owned(),
                key.topic.to_string(),
                key.partition.to_string(),
                or_dash(offset.start_offset.and(offset.leader_epoch)),
                or_dash(offset.start_offset),
                or_dash(offset.lag),
            ]);
        }
        if rows.is_empty() {
            return print_text(&format!(
                "\nShare group '{group}' has no offset information.\n"
            ));
        }
        let columns = [
            ("GROUP", 15, false),
            ("TOPIC", 15, false),
            ("PARTITION", 10, false),
            ("LEADER-EPOCH", 13, true),
            ("START-OFFSET", 13, false),
            ("LAG", 0, false),
        ];
        self.print(&columns, rows)
    }

    fn print_state(&self, group: &GroupDescription, admin: &Admin) -> Result {
        let cluster = admin.client().cluster();
        let coordinator = group.coordinator.and_then(|id| cluster.brokers.get(&id));
        let columns = [
            ("GROUP", 15, false),
            ("COORDINATOR (ID)", 25, false),
            ("STATE", 15, false),
            ("GROUP-EPOCH", 12, true),
            ("ASSIGNMENT-EPOCH", 17, true),
            ("#MEMBERS", 0, false),
        ];
        let values = vec![
            group.group_id.clone(),
            or_dash(coordinator.map(|broker| format!("{}  ({})", broker.address, broker.id))),
            group.state.clone(),
            or_dash(group.group_epoch),
            or_dash(group.assignment_epoch),
            group.members.len().to_string(),
        ];
        self.print(&columns, vec![values])
    }

    fn print_members(&self, group: &GroupDescription) -> Result {
        let columns = [
            ("GROUP", 15, false),
            ("CONSUMER-ID", 15, false),
            ("HOST", 15, false),
            ("CLIENT-ID", 15, false),
            ("#PARTITIONS", 12, false),
            ("MEMBER-EPOCH", 13, true),
            ("ASSIGNMENT", 0, false),
        ];
        let rows = group.members.iter().map(|member| {
            vec![
                group.group_id.clone(),
                member.member_id.clone(),
                member.client_host.clone(),
                member.client_id.clone(),
                member.assignment.len().to_string(),
                or_dash(member.epoch),
                assignment(&member.assignment),
            ]
        });
        let mut rows: Vec<_> = rows.collect();
        rows.sort();
        self.print(&columns, rows)
    }

    /// Prints a table below an empty line.
    fn print(&self, all: &[ColumnSpec], mut rows: Vec<Vec<String>>) -> Result {
        let is_shown = |(.., is_verbose): &ColumnSpec| self.verbose || !is_verbose;
        rows.insert(0, all.iter().map(|column| column.0.to_owned()).collect());
        for cells in &mut rows {
            let mut columns = all.iter();
            cells.retain(|_| columns.next().is_some_and(is_shown));
        }
        let shown = all.iter().filter(|column| is_shown(column));
        let widths: Vec<_> = shown.map(|column| column.1).collect();
        let lines = columns::lines(&widths, &rows);
        print_text(&format!("\n{}\n", lines.join("\n")))
    }
}

/// Deletes the groups that are share groups. `DeleteGroups` itself would delete a group of any type.
async fn delete(names: &[&str], admin: &Admin) -> Result {
    let (listed, missing) = share_groups(admin, Vec::new()).await?;
    let is_share = |name: &&str| listed.iter().any(|group| group.group_id == *name);
    let (deletable, others): (Vec<&str>, Vec<&str>) = names.iter().copied().partition(is_share);
    if !others.is_empty() {
        partial::finish(missing)?;
    }
    let mut results = BTreeMap::new();
    for name in others {
        let why =
            format!("java.lang.IllegalArgumentException: Group '{name}' is not a share group.");
        results.insert(name.to_owned(), Err(why));
    }
    if !deletable.is_empty() {
        for (name, result) in admin.delete_groups(&deletable).await.map_err(refused)? {
            results.insert(name, result.map_err(|error| message::with_class(&error)));
        }
    }
    report_deletions("share", results)
}

async fn delete_offsets(group: &str, topics: &[String], admin: &Admin) -> Result {
    if topics.is_empty() {
        return Err(CommandFailure::usage(
            "no topic specified: add --topic NAME",
        ));
    }
    let mut topics: Vec<&str> = topics.iter().map(String::as_str).collect();
    topics.sort_unstable();
    topics.dedup();
    let results = admin.delete_share_offsets(group, &topics).await;
    if let Err(error) = &results {
        print_text(&format!("\nError: {}\n", message::of(error)))?;
    }
    let mut rows = vec![row(["TOPIC", "STATUS"])];
    for topic in topics {
        let error = match &results {
            Ok(results) => results.get(topic).and_then(|result| result.as_ref().err()),
            Err(error) => Some(error),
        };
        let status = error.map(|error| format!("Error: {}", message::of(error)));
        rows.push(row([topic, status.as_deref().unwrap_or("Successful")]));
    }
    let lines = columns::lines(&[15, 0], &rows);
    print_text(&format!("\n{}\n", lines.join("\n")))
}
