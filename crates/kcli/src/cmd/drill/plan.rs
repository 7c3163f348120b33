//! The plan of a drill, which the user confirms.

use serde_json::json;

use super::args::LoadArgs;
use super::cluster_state::DrillClusterState;
use super::preflight::{PreflightReport, PreflightSeverity};
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{ColorTone, CommandReport, ReportPage, TableCell, note};

/// Labels and texts, one pair for each line.
pub(super) type DrillPlan = Vec<(&'static str, String)>;

/// The label that people see. JSON keeps the labels of released versions.
pub(super) fn readable(label: &'static str) -> &'static str {
    match label {
        "strike" => "fault",
        "proof" => "check",
        other => other,
    }
}

/// The lines about the load and its topic.
pub(super) fn load_lines(args: &LoadArgs, cluster_state: &DrillClusterState) -> DrillPlan {
    let load = format!(
        "{} records/s of {} bytes to {} partition(s) of {}, acks={}",
        args.rate,
        args.size,
        cluster_state.partitions.len(),
        cluster_state.topic,
        args.acks_name()
    );
    let topic = match cluster_state.is_own {
        true => "created for this drill, and deleted afterwards".to_owned(),
        false => format!(
            "the records remain in {}, and its consumers will read them",
            cluster_state.topic
        ),
    };
    vec![("load", load), ("topic", topic)]
}

/// Prints the plan and asks. `false` with `--dry-run`.
///
/// # Errors
/// The plan was not confirmed.
pub(super) async fn confirm(
    plan: &DrillPlan,
    preflight: &PreflightReport,
    context: &CommandContext,
) -> Result<bool> {
    if context.is_dry_run {
        let lines = plan
            .iter()
            .map(|(label, text)| json!({ "label": label, "text": text }));
        let json = json!({
            "plan": lines.collect::<Vec<_>>(),
            "expected": preflight,
            "summary": preflight.sentence(),
        });
        context
            .output
            .print(&CommandReport::new(&json, page(plan, preflight)))?;
        return Ok(false);
    }
    // The plan must be visible before the question, even with `--quiet`.
    if !(context.is_quiet && context.is_confirmed) {
        text(plan, preflight).iter().for_each(|line| note(line));
    }
    context.confirm("run the drill").await?;
    Ok(true)
}

fn mark(weight: PreflightSeverity) -> (&'static str, ColorTone) {
    match weight {
        PreflightSeverity::Good => ("ok", ColorTone::Good),
        PreflightSeverity::Note => ("note", ColorTone::Plain),
        PreflightSeverity::Stops => ("stops", ColorTone::Warn),
        PreflightSeverity::MayLose => ("may lose", ColorTone::Bad),
    }
}

fn text(plan: &DrillPlan, preflight: &PreflightReport) -> Vec<String> {
    let mut lines = vec!["plan".to_owned()];
    lines.extend(
        plan.iter()
            .map(|(label, text)| format!("  {:8}  {text}", readable(label))),
    );
    lines.push("expected".to_owned());
    let findings = preflight.findings.iter();
    lines.extend(findings.map(|it| format!("  {:8}  {}", mark(it.weight).0, it.text)));
    lines.push(format!("  {:8}  {}", "summary", preflight.sentence()));
    lines
}

/// The plan as a page.
pub(super) fn page(plan: &DrillPlan, preflight: &PreflightReport) -> ReportPage {
    let planned = plan
        .iter()
        .map(|(label, text)| (readable(label), TableCell::from(text.as_str())));
    let findings = preflight.findings.iter().map(|it| {
        let (word, tone) = mark(it.weight);
        (word, TableCell::toned(it.text.as_str(), tone))
    });
    let expected = findings.chain([("summary", TableCell::from(preflight.sentence()))]);
    ReportPage::default()
        .title("plan")
        .facts(planned.collect())
        .title("expected")
        .facts(expected.collect())
}
