//! `kcli mirror failover`.

use clap::Args;
use mirror::failover::{FailoverRequest, MovedOffset, fail_over};
use mirror::settings::{FlowConfig, MirrorSettings, NameFilter};

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, RowFields, fact, note};
use crate::time_spec;

/// The arguments of `kcli mirror failover`.
#[derive(Debug, Args)]
pub(crate) struct MirrorFailoverArgs {
    #[command(flatten)]
    flows: MirrorFlowArgs,
    /// The group to fail over; may be repeated
    #[arg(
        short,
        long,
        value_name = "GROUP",
        required_unless_present = "all_groups"
    )]
    group: Vec<String>,
    /// Fail over every group that the flow selects
    #[arg(long, conflicts_with = "group")]
    all_groups: bool,
}

/// Commits the offsets, and shows them.
pub(super) async fn run(arguments: &MirrorFailoverArgs, context: &CommandContext) -> Result {
    let settings = arguments.flows.read(context)?;
    let (flow, back) = direction(&arguments.flows, &settings)?;
    let named = (!arguments.all_groups).then(|| NameFilter::of_names(&arguments.group));
    let order = FailoverRequest {
        flow,
        back,
        groups: named.transpose().map_err(CommandFailure::usage)?,
        is_dry_run: context.is_dry_run,
    };
    let outcome = fail_over(&order).await?;
    if let Some(error) = &outcome.source_error {
        note(&format!("warning: {error}"));
        note(
            "warning: the latest checkpoints are used instead, so records consumed after them \
             will be read again",
        );
    }
    let (mut moved, mut failures) = (Vec::new(), Vec::new());
    if arguments.all_groups && outcome.source_error.is_some() && !flow.is_enabled {
        let (from, to) = (&flow.source.alias, &flow.target.alias);
        failures.push(format!(
            "groups may be left out: {from} cannot list them all, and {from}->{to} writes no checkpoints; run this again \
             when {from} is healthy"
        ));
    }
    let unknown = arguments
        .group
        .iter()
        .filter(|name| !outcome.groups.contains_key(*name));
    failures.extend(
        unknown.map(|name| format!("group {name} has no known offsets in a mirrored topic")),
    );
    for (name, result) in outcome.groups {
        match result {
            Ok(offsets) => moved.extend(offsets.into_iter().map(|it| (name.clone(), it))),
            Err(error) => failures.push(format!("group {name}: {error}")),
        }
    }
    failures.extend(outcome.problems);
    context.output.print(&rows(context).report(&moved))?;
    super::print_warnings(&outcome.warnings);
    if moved.iter().any(|(_, offset)| offset.is_share) {
        context.remark(
            "note: a share group resumes at the first unfinished record of each partition, and \
             receives the finished records after it again",
        );
    }
    for failure in &failures {
        note(&format!("error: {failure}"));
    }
    if !failures.is_empty() {
        return Err(CommandFailure::reported(ExitReason::Failed));
    }
    context.remark(&match (moved.is_empty(), context.is_dry_run) {
        (true, _) => "no group has offsets in a mirrored topic".to_owned(),
        (false, true) => "nothing was committed (--dry-run)".to_owned(),
        (false, false) => format!(
            "start the consumers on cluster {}, with the topics above",
            flow.target.alias
        ),
    });
    Ok(())
}

/// The flow from the cluster that the groups leave, and the enabled one in the other direction.
fn direction<'s>(
    flows: &MirrorFlowArgs,
    settings: &'s MirrorSettings,
) -> Result<(&'s FlowConfig, Option<&'s FlowConfig>)> {
    let back_of = |flow: &FlowConfig| {
        let mut enabled = settings.flows.iter().filter(|it| it.is_enabled);
        enabled
            .find(|it| it.source.alias == flow.target.alias && it.target.alias == flow.source.alias)
    };
    let is_named = flows.from.is_some() || flows.to.is_some();
    let chosen = settings.flows.iter().filter(|flow| flows.has(flow));
    let possible: Vec<&FlowConfig> = chosen
        .filter(|it| it.is_enabled || (is_named && back_of(it).is_some()))
        .collect();
    match possible[..] {
        [flow] => Ok((flow, back_of(flow))),
        [] => Err(CommandFailure::usage(
            "no flow is enabled between these clusters",
        )),
        _ => Err(CommandFailure::usage("the file has several flows")
            .hint("choose the direction of the failover with --from ALIAS --to ALIAS")),
    }
}

fn rows(context: &CommandContext) -> RowFields<'_, (String, MovedOffset)> {
    RowFields::new(|(group, _): &(String, MovedOffset)| group.clone())
        .text("GROUP", "group", |(group, _)| fact(group))
        .text("TOPIC", "topic", |(_, it)| fact(&*it.partition.topic))
        .number("PARTITION", "partition", |(_, it)| {
            fact(it.partition.partition)
        })
        .number("FROM", "from", |(_, it)| fact(it.from))
        .number("TO", "to", |(_, it)| fact(it.to))
        .text("BASIS", "basis", |(_, it)| match it.checkpoint_ms {
            _ if it.is_kept => fact("kept").shown("kept the target's later offset"),
            Some(at_ms) => {
                let age = time_spec::age(at_ms, context.now_ms());
                fact("checkpoint")
                    .shown(format!("checkpoint, {age} old"))
                    .toned(ColorTone::Warn)
            }
            None if it.is_share => fact("commit").shown("its start offset"),
            None => fact("commit").shown("its last commit"),
        })
}
