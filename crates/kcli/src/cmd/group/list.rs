//! `kcli group list`.

use std::cmp::Reverse;
use std::collections::HashMap;

use clap::{Args, ValueEnum};
use client::Admin;
use client::admin::{GroupFilter, GroupType, ListedGroup};
use inspect::groups::{TotalLag, group_lags};
use types::ErrorCode;

use super::lag::total_cell;
use crate::context::CommandContext;
use crate::enum_names::known_state;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, RowFields, TableCell, fact};
use crate::partial::{self, MissingBrokerData};

/// States as Kafka writes them.
const STATES: &[&str] = &[
    "Stable",
    "Empty",
    "PreparingRebalance",
    "CompletingRebalance",
    "Assigning",
    "Reconciling",
    "NotReady",
    "Dead",
];

/// List consumer, share and streams groups.
#[derive(Debug, Args)]
pub(crate) struct GroupListArgs {
    /// List only groups in these states, such as stable, empty or reconciling
    #[arg(long, value_name = "STATE", value_delimiter = ',', num_args = 0..=1, value_parser = state)]
    state: Vec<String>,
    /// List only groups of these types: classic, consumer, share, streams
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',', num_args = 0..=1, value_parser = group_type)]
    group_type: Vec<GroupType>,
    /// Add columns for the members and the total lag, and list the largest lag first
    #[arg(long, value_name = "BY")]
    sort: Option<GroupOrder>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum GroupOrder {
    Lag,
}

/// Lists them.
pub(crate) async fn run(list: GroupListArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let filter = GroupFilter {
        states: list.state,
        types: list.group_type,
    };
    let mut listing = admin.list_groups(&filter).await?;
    partial::warn_of_unlisted_groups(&admin).await;
    let missing = MissingBrokerData::all("groups", &listing.failed);
    let mut failures = Vec::new();
    let lags = match list.sort {
        Some(GroupOrder::Lag) => {
            Some(Box::pin(lags(&admin, &listing.groups, &mut failures)).await?)
        }
        None => None,
    };
    let mut rows = RowFields::new(|group: &ListedGroup| group.group_id.clone())
        .text("GROUP", "group", |group| fact(&group.group_id))
        .text("TYPE", "type", |group| fact(group.group_type.name()))
        .text("STATE", "state", |group| {
            fact(&group.state).shown(state_cell(&group.state))
        })
        .text("PROTOCOL", "protocolType", |group| {
            fact(&group.protocol_type).shown(named(&group.protocol_type))
        })
        .number("COORDINATOR", "coordinator", |group| {
            fact(group.coordinator)
        });
    if let Some(lags) = &lags {
        let total = move |group: &ListedGroup| lags.get(&group.group_id).map(|(_, total)| *total);
        let known = move |group: &ListedGroup| total(group).and_then(|total| total.known);
        listing.groups.sort_by_key(|group| Reverse(known(group)));
        rows = rows
            .number("MEMBERS", "members", move |group| {
                fact(lags.get(&group.group_id).map(|(members, _)| members))
            })
            .number("LAG", "totalLag", move |group| {
                fact(known(group)).shown(total_cell(total(group).unwrap_or_default()))
            })
            .json_only("unknownPartitions", move |group| {
                fact(total(group).map(|total| total.unknown_count))
            });
    }
    context.output.print(&rows.report(&listing.groups))?;
    partial::finish(
        missing
            .into_iter()
            .map(CommandFailure::from)
            .chain(failures),
    )
}

/// The number of members and the total lag of each group that can be described. Adds to `failures` for the others.
async fn lags(
    admin: &Admin,
    groups: &[ListedGroup],
    failures: &mut Vec<CommandFailure>,
) -> Result<HashMap<String, (usize, TotalLag)>> {
    let names: Vec<String> = groups.iter().map(|group| group.group_id.clone()).collect();
    let mut lags = HashMap::new();
    for (name, result) in group_lags(admin, &names).await? {
        match result {
            Ok(lag) => {
                lags.insert(name, (lag.group.members.len(), lag.total_lag()));
            }
            // The group was deleted after it was listed, or is of an unknown type.
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {}
            Err(error) => failures.push(CommandFailure::failed(format!(
                "the lag of group {name} is unknown: {error}"
            ))),
        }
    }
    Ok(lags)
}

/// A group's state in colour: yellow during a rebalance.
pub(super) fn state_cell(state: &str) -> TableCell {
    match state {
        "" => TableCell::from("-"),
        "Stable" => TableCell::toned(state, ColorTone::Good),
        "Empty" => TableCell::from(state),
        _ => TableCell::toned(state, ColorTone::Warn),
    }
}

/// A name, or `-` if it is empty.
pub(super) fn named(name: &str) -> TableCell {
    TableCell::optional((!name.is_empty()).then_some(name))
}

/// Parses a state in any spelling: `preparing-rebalance`.
fn state(text: &str) -> Result<String, String> {
    known_state(STATES, text)
}

fn group_type(text: &str) -> Result<GroupType, String> {
    match text.to_lowercase().as_str() {
        "classic" => Ok(GroupType::Classic),
        "consumer" => Ok(GroupType::Consumer),
        "share" => Ok(GroupType::Share),
        "streams" => Ok(GroupType::Streams),
        _ => Err("expected classic, consumer, share or streams".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_may_be_written_in_any_way() {
        for text in [
            "PreparingRebalance",
            "preparing-rebalance",
            "preparingrebalance",
        ] {
            assert_eq!(state(text).as_deref(), Ok("PreparingRebalance"));
        }
        assert!(state("sleeping").is_err_and(|text| text.contains("stable, empty")));
    }
}
