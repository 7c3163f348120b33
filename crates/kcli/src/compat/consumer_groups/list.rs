//! `--list`.

use clap::Args;
use client::Admin;
use client::admin::{GroupFilter, GroupType, ListedGroup};

use crate::compat::columns;
use crate::compat::message::refused_with_class as refused;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;
use crate::partial::{self, MissingBrokerData};

const STATES: [&str; 7] = [
    "Dead",
    "Stable",
    "CompletingRebalance",
    "Assigning",
    "Reconciling",
    "PreparingRebalance",
    "Empty",
];
/// How much wider than the longest name the first column is.
const MARGIN: usize = 10;

/// What `--list` and `--describe` show.
#[derive(Debug, Args)]
pub(super) struct GroupDisplayArgs {
    /// Show the group state; with --list, optionally filter by states, separated by commas
    #[arg(long, value_name = "STATES", num_args = 0..=1, default_missing_value = "")]
    pub(super) state: Option<String>,
    /// With --list, show the group type and optionally filter by it: classic,consumer
    #[arg(long = "type", value_name = "TYPES", num_args = 0..=1, default_missing_value = "", requires = "list")]
    kind: Option<String>,
    /// With --describe, show the members of the group
    #[arg(long, requires = "describe")]
    pub(super) members: bool,
    /// With --describe, show the committed offsets and the lag (the default)
    #[arg(long, requires = "describe")]
    pub(super) offsets: bool,
    /// With --describe, show more columns
    #[arg(long, requires = "describe")]
    pub(super) verbose: bool,
}

/// Lists groups: names alone, or with the columns that are asked for.
pub(super) async fn run(shown: &GroupDisplayArgs, admin: &Admin) -> Result {
    let filter = GroupFilter {
        states: wanted(shown.state.as_deref(), |text| {
            STATES
                .into_iter()
                .find(|state| state.eq_ignore_ascii_case(text))
                .map(str::to_owned)
        })?,
        types: wanted(shown.kind.as_deref(), |text| {
            let known = [GroupType::Classic, GroupType::Consumer];
            known
                .into_iter()
                .find(|kind| kind.name().eq_ignore_ascii_case(text))
        })?,
    };
    let (groups, missing) = consumers(admin, &filter).await?;
    print(shown, &groups)?;
    partial::finish(missing)
}

fn print(shown: &GroupDisplayArgs, groups: &[ListedGroup]) -> Result {
    if shown.state.is_none() && shown.kind.is_none() {
        let names: String = groups
            .iter()
            .map(|group| format!("{}\n", crate::output::printable(&group.group_id, &[])))
            .collect();
        return print_text(&names);
    }
    let row = |name: &str, kind: &str, state: &str| {
        let optional = [(&shown.kind, kind), (&shown.state, state)];
        let optional = optional
            .into_iter()
            .filter(|(is_shown, _)| is_shown.is_some());
        [name]
            .into_iter()
            .chain(optional.map(|(_, text)| text))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let mut rows = vec![row("GROUP", "TYPE", "STATE")];
    rows.extend(groups.iter().map(|group| {
        row(
            &group.group_id,
            &titled(group.group_type.name()),
            &group.state,
        )
    }));
    let longest = groups
        .iter()
        .map(|group| group.group_id.len())
        .max()
        .unwrap_or(0);
    let lines = columns::lines(&[longest.max(15) + MARGIN, 20, 20], &rows);
    print_text(&format!("{}\n", lines.join("\n")))
}

/// Groups of consumers by name, without those of Kafka Connect and the like, and the brokers whose groups are missing.
pub(super) async fn consumers(
    admin: &Admin,
    filter: &GroupFilter,
) -> Result<(Vec<ListedGroup>, Vec<MissingBrokerData>)> {
    let listing = admin.list_groups(filter).await.map_err(refused)?;
    partial::warn_of_unlisted_groups(admin).await;
    let mut groups = listing.groups;
    groups.retain(|group| match group.group_type {
        GroupType::Consumer => true,
        GroupType::Classic => matches!(&*group.protocol_type, "" | "consumer"),
        _ => false,
    });
    Ok((groups, MissingBrokerData::all("groups", &listing.failed)))
}

/// The values in a list with commas between.
fn wanted<T>(list: Option<&str>, parse: impl Fn(&str) -> Option<T>) -> Result<Vec<T>> {
    let words = list
        .unwrap_or_default()
        .split(',')
        .map(str::trim)
        .filter(|word| !word.is_empty());
    let parsed = words.map(|word| {
        let unknown = || CommandFailure::usage(format!("{word}: no such state or type"));
        parse(word).ok_or_else(|| {
            unknown().hint(format!(
                "states are {}; types are classic and consumer",
                STATES.join(", ")
            ))
        })
    });
    parsed.collect()
}

/// `classic` as `Classic`.
fn titled(word: &str) -> String {
    let (first, rest) = word.split_at_checked(1).unwrap_or_default();
    first.to_uppercase() + rest
}
