//! `kcli mirror status`.

use std::collections::BTreeMap;

use mirror::status::{FlowRunner, FlowStatus, PartitionStatus, status};
use serde_json::json;
use types::TimestampMs;

use super::file::MirrorFlowArgs;
use super::plan::{with_reasons, with_schemas};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, FieldValue, ObjectFields, ReportPage, RowFields, fact,
};
use crate::time_spec;

/// Shows each flow. Fails if one of them has a problem.
pub(super) async fn run(flows: &MirrorFlowArgs, context: &CommandContext) -> Result {
    let settings = flows.read(context)?;
    let (mut all, mut page, mut is_healthy) = (Vec::new(), ReportPage::default(), true);
    for flow in flows.enabled(&settings)? {
        let status = status(flow).await?;
        super::print_warnings(&status.warnings);
        is_healthy &= status.problems.is_empty();
        let rows = rows();
        let (json, shown) = facts(flow.name(), &status, context)
            .json_only("partitions", fact(rows.objects(&status.partitions)))
            .into_parts();
        all.push(json);
        page = page.facts(shown).table(rows.table(&status.partitions));
    }
    context
        .output
        .print(&CommandReport::new(&json!(all), page))?;
    match is_healthy {
        true => Ok(()),
        false => Err(CommandFailure::reported(ExitReason::Unhealthy)),
    }
}

fn facts(name: String, status: &FlowStatus, context: &CommandContext) -> ObjectFields {
    let runner = match status.runner {
        Some(FlowRunner::Raudal) => fact("raudal").shown("Raudal").toned(ColorTone::Good),
        Some(FlowRunner::MirrorMaker) => fact("mirrormaker")
            .shown("MirrorMaker 2")
            .toned(ColorTone::Good),
        None if !status.is_runner_known => fact("unknown").toned(ColorTone::Warn),
        None => fact(()).shown("no process").toned(ColorTone::Bad),
    };
    let source = match &status.source_error {
        Some(error) => fact(error.to_string()).toned(ColorTone::Bad),
        None => fact(()).shown("reachable"),
    };
    let lag: Option<i64> = status.partitions.iter().map(|it| it.lag).sum();
    // With a problem, the list of partitions may be empty because it could not be read.
    let lag = lag.filter(|_| status.problems.is_empty() || !status.partitions.is_empty());
    let checkpoints = status.checkpoints.as_ref().map_or_else(
        || fact(()).shown("unknown").toned(ColorTone::Warn),
        |times| checkpoint_times(times, context),
    );
    let facts = ObjectFields::default()
        .with("flow", "flow", fact(name))
        .with("run by", "runBy", runner)
        .with("source", "sourceError", source)
        .with("lag", "lag", fact(lag))
        .with("checkpoints", "checkpoints", checkpoints);
    let facts = with_schemas(facts, status.schemas.as_ref());
    let facts = facts.json_only("warnings", fact(&status.warnings));
    with_reasons(facts, "problem", "problems", &status.problems)
}

fn checkpoint_times(times: &BTreeMap<String, TimestampMs>, context: &CommandContext) -> FieldValue {
    let newest = times.values().max().map(|at_ms| {
        let (count, age) = (times.len(), time_spec::age(*at_ms, context.now_ms()));
        format!("groups: {count}; the newest is {age} old")
    });
    let times = times
        .iter()
        .map(|(group, at_ms)| json!({"group": group, "time": time_spec::display(*at_ms)}));
    fact(times.collect::<Vec<_>>()).shown(newest.unwrap_or_else(|| "none".to_owned()))
}

fn rows<'a>() -> RowFields<'a, PartitionStatus> {
    RowFields::new(|it: &PartitionStatus| it.partition.to_string())
        .text("TOPIC", "topic", |it| fact(&*it.partition.topic))
        .number("PARTITION", "partition", |it| fact(it.partition.partition))
        .text("COPY", "copy", |it| fact(&it.remote))
        .number("COPIED TO", "copiedEnd", |it| fact(it.copied_end))
        .number("END", "sourceEnd", |it| fact(it.source_end))
        .number("LAG", "lag", |it| fact(it.lag))
        .text("TROUBLE", "trouble", |it| match &it.trouble {
            Some(why) => fact(why).toned(ColorTone::Bad),
            None => fact(()),
        })
}
