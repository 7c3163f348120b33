//! `kcli group describe`.

use std::io::{IsTerminal as _, Write as _};
use std::time::Duration;

use clap::{Args, ValueEnum};
use client::Admin;
use inspect::groups::{
    AnyGroupDescription, BlockedShareGroup, GroupLag, describe, lags_of_described,
};
use serde_json::{Value, json};
use types::ErrorCode;

use super::list::{named, state_cell};
use super::names::{self, GroupIdArgs};
use super::{lag, members};
use crate::context::CommandContext;
use crate::controllers;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, ObjectFields, ReportPage, TableCell, closed_pipe, fact, note,
};
use crate::partial;
use crate::time_spec;

const EXAMPLES: &str = "\
Examples:
  kcli group describe teams                         show the state, lag and members
  kcli group describe teams --section lag --watch   refresh every two seconds until Ctrl-C
  kcli group describe teams --section members -o wide";

/// The escape codes that clear a terminal and move the cursor to its upper left corner.
const CLEAR: &[u8] = b"\x1b[H\x1b[2J";

/// Show the state, lag and members of groups.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GroupDescribeArgs {
    #[command(flatten)]
    groups: GroupIdArgs,
    /// Show only these sections
    #[arg(long, value_name = "PART", value_delimiter = ',')]
    section: Vec<Part>,
    /// Refresh the output at this interval until Ctrl-C
    #[arg(
        long,
        value_name = "EVERY",
        value_parser = time_spec::duration,
        num_args = 0..=1,
        default_missing_value = "2s",
        require_equals = true
    )]
    watch: Option<Duration>,
    /// Kafka's options for --section
    #[command(flatten)]
    kafkas: Kafkas,
}

#[derive(Debug, Args)]
struct Kafkas {
    #[arg(long, hide = true)]
    members: bool,
    #[arg(long, hide = true)]
    state: bool,
    #[arg(long, hide = true)]
    offsets: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    State,
    #[value(alias = "offsets")]
    Lag,
    Members,
}

/// Describes them, once or again and again.
pub(crate) async fn run(args: GroupDescribeArgs, context: &CommandContext) -> Result {
    args.groups.check()?;
    let admin = partial::admin(context).await?;
    let Some(every) = args.watch else {
        return args.once(&admin, context).await;
    };
    loop {
        if std::io::stdout().is_terminal() && !context.output.format.is_json() {
            std::io::stdout()
                .write_all(CLEAR)
                .map_err(|error| closed_pipe(&error))?;
        }
        match args.once(&admin, context).await {
            // A partial result has been printed, and the next one may be complete.
            Err(failure) if failure.is_reported && failure.exit == ExitReason::Failed => {}
            result => result?,
        }
        tokio::time::sleep(every).await;
    }
}

impl GroupDescribeArgs {
    async fn once(&self, admin: &Admin, context: &CommandContext) -> Result {
        let (names, missing) = self.groups.available_names(admin).await?;
        let ids: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut described = Box::pin(describe(admin, &ids)).await?;
        let lags = Box::pin(lags_of_described(admin, described.clone(), None));
        let mut lags = controllers::wait_for(admin, lags).await?;
        let (mut page, mut json, mut failures) = (ReportPage::default(), Vec::new(), Vec::new());
        let (mut shown, mut blocked) = (Vec::new(), None);
        for (name, result) in names.iter().filter_map(|name| lags.remove_entry(name)) {
            match result {
                Ok(group_lag) => {
                    if group_lag.is_share() && blocked.is_none() {
                        blocked = Some(blocked_groups(admin).await);
                    }
                    let blocked = blocked.as_deref().unwrap_or_default();
                    page = page.followed_by(self.page(&group_lag, blocked, true));
                    json.push(to_json(&group_lag, blocked));
                    shown.push(group_lag);
                }
                Err(error) => {
                    let failure = names::explain(admin, &name, error).await;
                    let mut object = json!({ "group": name });
                    // A coordinator knows the members even while it cannot return the offsets.
                    if let Some(Ok(AnyGroupDescription { group, tasks })) = described.remove(&name)
                    {
                        let partitions = Vec::new();
                        let group_lag = GroupLag {
                            group,
                            tasks,
                            partitions,
                        };
                        page = page.followed_by(self.page(&group_lag, &[], false));
                        object = to_json(&group_lag, &[]);
                        for unknown in ["partitions", "unknownPartitions", "blockedBy"] {
                            object[unknown] = Value::Null;
                        }
                    } else if self.groups.is_single() || self.watches_unknown_group(&failure) {
                        return Err(failure);
                    }
                    object["error"] = failure.to_json();
                    json.push(object);
                    failures.push(failure);
                }
            }
        }
        partial::print(CommandReport::of_rows(json, page), &missing, context)?;
        lag::finish(&shown, missing, failures)
    }

    /// A watch outlasts an outage, but not a mistyped name.
    fn watches_unknown_group(&self, failure: &CommandFailure) -> bool {
        self.watch.is_some()
            && !self.groups.all
            && failure.code() == Some(ErrorCode::GroupIdNotFound)
    }

    fn shows(&self, part: Part) -> bool {
        let kafkas = [
            (Part::State, self.kafkas.state),
            (Part::Lag, self.kafkas.offsets),
            (Part::Members, self.kafkas.members),
        ];
        let asked = |part| self.section.contains(&part) || kafkas.contains(&(part, true));
        let is_all = [Part::State, Part::Lag, Part::Members]
            .into_iter()
            .all(|part| !asked(part));
        is_all || asked(part)
    }

    fn page(
        &self,
        group_lag: &GroupLag,
        blocked: &[BlockedShareGroup],
        has_offsets: bool,
    ) -> ReportPage {
        let group = &group_lag.group;
        let mut page = ReportPage::default();
        if self.shows(Part::State) {
            let title = format!("group {}", group.group_id);
            page = page
                .title(title)
                .facts(facts(group_lag, blocked).into_parts().1);
        }
        let is_empty_table_wanted = has_offsets && !self.section.is_empty();
        if self.shows(Part::Lag) && (!group_lag.partitions.is_empty() || is_empty_table_wanted) {
            page = page.table(lag::table(group_lag));
        }
        if self.shows(Part::Members) && (!group.members.is_empty() || !self.section.is_empty()) {
            page = page.table(members::table(group_lag));
        }
        page
    }
}

/// A failure is only a warning, because the rest of the description does not depend on the partition leaders.
async fn blocked_groups(admin: &Admin) -> Vec<BlockedShareGroup> {
    const WARNING: &str = "warning: cannot check for blocked share groups";
    match Box::pin(BlockedShareGroup::list(admin)).await {
        Ok((blocked, unheard)) => {
            for broker in unheard {
                note(&format!(
                    "{WARNING} on broker {}: {}",
                    broker.node, broker.why
                ));
            }
            blocked
        }
        Err(error) => {
            note(&format!("{WARNING}: {error}"));
            Vec::new()
        }
    }
}

/// The state of a group. For people the epoch is left out if the group has none.
fn facts(group_lag: &GroupLag, blocked: &[BlockedShareGroup]) -> ObjectFields {
    let group = &group_lag.group;
    let total_lag = group_lag.total_lag();
    let named = |name: &str| fact(name).shown(named(name));
    let state = fact(&group.state).shown(state_cell(&group.state));
    let facts = ObjectFields::default()
        .json_only("group", fact(&group.group_id))
        .with("state", "state", state)
        .with("type", "type", named(group.group_type.name()))
        .with("protocol", "protocolType", named(&group.protocol_type))
        .with("assignor", "assignor", named(&group.assignor))
        .with("coordinator", "coordinator", fact(group.coordinator))
        .shown_only("members", group.members.len().to_string())
        .with(
            "total lag",
            "totalLag",
            fact(total_lag.known).shown(lag::total_cell(total_lag)),
        )
        .json_only("unknownPartitions", fact(total_lag.unknown_count));
    let epoch = fact(group.group_epoch);
    let mut facts = match group.group_epoch {
        Some(_) => facts.with("epoch", "groupEpoch", epoch),
        None => facts.json_only("groupEpoch", epoch),
    };
    let own = blocked.iter().filter(|entry| entry.group == group.group_id);
    let causes: Vec<_> = own.map(|entry| &entry.cause).collect();
    for &cause in &causes {
        facts = facts.shown_only("blocked", TableCell::toned(cause, ColorTone::Bad));
    }
    if !causes.is_empty() {
        facts = facts.shown_only("remedy", BlockedShareGroup::REMEDY.to_owned());
    }
    facts
        .json_only("assignmentEpoch", fact(group.assignment_epoch))
        .json_only("blockedBy", fact(&causes))
}

fn to_json(group_lag: &GroupLag, blocked: &[BlockedShareGroup]) -> Value {
    let partitions = fact(lag::partitions_json(group_lag));
    let members = fact(members::json(group_lag));
    facts(group_lag, blocked)
        .json_only("partitions", partitions)
        .json_only("members", members)
        .into_parts()
        .0
}
