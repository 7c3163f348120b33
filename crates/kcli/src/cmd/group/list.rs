//! `kcli group list`.

use clap::Args;
use client::admin::{GroupFilter, GroupType, ListedGroup};

use crate::context::CommandContext;
use crate::enum_names::known_state;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, RowFields, TableCell, fact, note};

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

/// List consumer groups.
#[derive(Debug, Args)]
pub(crate) struct GroupListArgs {
    /// List only groups in these states, such as stable, empty or reconciling
    #[arg(long, value_name = "STATE", value_delimiter = ',', num_args = 0..=1, value_parser = state)]
    state: Vec<String>,
    /// List only groups of these types: classic, consumer, share, streams
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',', num_args = 0..=1, value_parser = group_type)]
    group_type: Vec<GroupType>,
}

/// Lists them.
pub(crate) async fn run(list: GroupListArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let filter = GroupFilter {
        states: list.state,
        types: list.group_type,
    };
    let listing = admin.list_groups(&filter).await?;
    let rows = RowFields::new(|group: &ListedGroup| group.group_id.clone())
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
    context.output.print(&rows.report(&listing.groups))?;
    for (node_id, error) in &listing.failed {
        note(&format!(
            "error: groups of broker {node_id} are missing: {error}"
        ));
    }
    match listing.failed.is_empty() {
        true => Ok(()),
        false => Err(CommandFailure::reported(ExitReason::Failed)),
    }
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
