//! The groups that a command names, with "did you mean" for unknown ones.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{GroupFilter, GroupType};
use client::{Admin, Error};
use inspect::groups::describe_one;
use types::ErrorCode;

use crate::complete;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::partial::{self, MissingBrokerData};

/// The groups of a command.
#[derive(Debug, Args)]
pub(super) struct GroupIdArgs {
    /// The group IDs
    #[arg(value_name = "GROUP", add = ArgValueCompleter::new(complete::groups))]
    groups: Vec<String>,
    /// Kafka's option for the groups
    #[arg(long = "group", value_name = "GROUP", hide = true)]
    kafkas: Vec<String>,
    /// Select all groups in the cluster
    #[arg(long, visible_alias = "all-groups")]
    pub(super) all: bool,
}

impl GroupIdArgs {
    /// Checks that groups are named, before any request is sent.
    pub(super) fn check(&self) -> Result {
        match self.all || !self.groups.is_empty() || !self.kafkas.is_empty() {
            true => Ok(()),
            false => Err(CommandFailure::usage("no group specified")
                .hint("see `kcli group list`, or add --all")),
        }
    }

    /// The names without duplicates, in the order given. With `--all`, all groups of the cluster.
    ///
    /// # Errors
    /// With `--all`, the groups of a broker are missing.
    pub(super) async fn names(&self, admin: &Admin) -> Result<Vec<String>> {
        // Only this client notices the groups whose coordinator has no successor.
        let (names, missing) = self.available_names(&partial::reader(admin)).await?;
        match missing.into_iter().next() {
            Some(missing) => Err(CommandFailure {
                exit: ExitReason::Unreachable,
                ..missing.into()
            }),
            None => Ok(names),
        }
    }

    /// As [`GroupIdArgs::names`], with the brokers whose groups are missing.
    pub(super) async fn available_names(
        &self,
        admin: &Admin,
    ) -> Result<(Vec<String>, Vec<MissingBrokerData>)> {
        if self.all {
            let listing = admin.list_groups(&GroupFilter::default()).await?;
            partial::warn_of_unlisted_groups(admin).await;
            let names = listing.groups.into_iter().map(|group| group.group_id);
            let missing = MissingBrokerData::all("groups", &listing.failed);
            return Ok((names.collect(), missing));
        }
        let mut names: Vec<String> = Vec::new();
        for name in self.groups.iter().chain(&self.kafkas) {
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
        Ok((names, Vec::new()))
    }

    /// Whether exactly one group is named.
    pub(super) fn is_single(&self) -> bool {
        !self.all && self.groups.len() + self.kafkas.len() == 1
    }
}

/// The group of a command that takes only one, as an argument or with Kafka's `--group`.
pub(super) fn one(given: Option<&String>, kafkas: Option<&String>) -> Result<String> {
    match (given, kafkas) {
        (Some(name), None) | (None, Some(name)) => Ok(name.clone()),
        (Some(_), Some(_)) => Err(CommandFailure::usage("the group is specified twice")),
        (None, None) => {
            Err(CommandFailure::usage("no group specified").hint("see `kcli group list`"))
        }
    }
}

/// Fails unless the group exists and is a share group.
pub(super) async fn require_share_group(admin: &Admin, name: &str) -> Result {
    match describe_one(admin, name).await {
        Ok(group) if group.group_type == GroupType::Share => Ok(()),
        Ok(group) => Err(not_a_share_group(name, &group.group_type)),
        Err(error) => Err(explain(admin, name, error).await),
    }
}

pub(super) fn not_a_share_group(name: &str, group_type: &GroupType) -> CommandFailure {
    CommandFailure::failed(format!(
        "group {name} is a {group_type} group, not a share group"
    ))
}

/// An error about a group as a failure. If the group is unknown, with the nearest names as a hint.
pub(super) async fn explain(admin: &Admin, name: &str, error: Error) -> CommandFailure {
    let code = error.code();
    let mut failure = match error {
        Error::Refused(_) => CommandFailure::from(error),
        _ => CommandFailure::from(error).at(&format!("the coordinator of group {name}")),
    };
    match code {
        Some(ErrorCode::GroupIdNotFound) => {
            if let Ok(listing) = admin.list_groups(&GroupFilter::default()).await {
                let known = listing.groups.iter().map(|group| group.group_id.as_str());
                failure.hints.extend(did_you_mean(name, known));
            }
            failure.hints.push("see `kcli group list`".to_owned());
        }
        Some(ErrorCode::NonEmptyGroup) => {
            let hint = format!("stop its members first; to list them: kcli group describe {name}");
            failure.hints.push(hint);
        }
        _ => {}
    }
    failure
}
