//! `kcli cluster doctor`: findings on health and configuration, each with a remedy.

use std::time::Duration;

use clap::Args;
use inspect::ClusterSnapshot;

use super::checks::{self, DoctorFinding, DoctorSeverity};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, CommandReport, ReportPage, RowFields, TableCell, fact};
use crate::partial;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster doctor                      show problems and risks, with remedies
  kcli cluster doctor --all                also show the checks that passed
  kcli cluster doctor -o json | jq '.[] | select(.verdict==\"bad\")'

The exit code is 10 if any verdict is \"bad\", and 0 if there are only warnings.";

/// The bounds of the time that a broker or the quorum may take to answer.
const SNAPSHOT_WAIT_MIN: Duration = Duration::from_secs(1);
const SNAPSHOT_WAIT_MAX: Duration = Duration::from_secs(5);

/// Judge the cluster's health and configuration, with a remedy for each finding.
#[derive(Debug, Args)]
pub(crate) struct ClusterDoctorArgs {
    /// Also show the checks that passed
    #[arg(long)]
    all: bool,
}

/// Runs all checks and prints their findings.
pub(crate) async fn run(doctor: &ClusterDoctorArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    // The other half of the timeout is left for the checks.
    let within =
        (context.settings.client.api_timeout / 2).clamp(SNAPSHOT_WAIT_MIN, SNAPSHOT_WAIT_MAX);
    let snapshot = ClusterSnapshot::take_within(&admin, within).await?;
    let findings = checks::all(&admin, &snapshot, context).await;
    let is_shown = |finding: &&DoctorFinding| doctor.all || finding.verdict != DoctorSeverity::Ok;
    let table = rows().table(findings.iter().filter(is_shown));
    let is_bad = findings
        .iter()
        .any(|finding| finding.verdict == DoctorSeverity::Bad);
    if table.rows.is_empty() {
        context.remark(&format!("all {} checks passed", findings.len()));
    }
    let page = ReportPage::unless_empty(table, &context.output);
    context
        .output
        .print(&CommandReport::new(&rows().objects(&findings), page))?;
    match is_bad {
        true => Err(CommandFailure::reported(ExitReason::Unhealthy)),
        false => Ok(()),
    }
}

fn rows<'a>() -> RowFields<'a, DoctorFinding> {
    RowFields::new(|finding: &DoctorFinding| finding.check.to_owned())
        .text("VERDICT", "verdict", |finding| {
            let (code, word, tone) = match finding.verdict {
                DoctorSeverity::Ok => ("ok", "ok", ColorTone::Good),
                DoctorSeverity::Warn => ("warn", "WARN", ColorTone::Warn),
                DoctorSeverity::Bad => ("bad", "BAD", ColorTone::Bad),
                DoctorSeverity::Unknown => ("unknown", "UNKNOWN", ColorTone::Warn),
            };
            fact(code).shown(TableCell::toned(word, tone))
        })
        .text("CHECK", "check", |finding| fact(finding.check))
        .text("FINDING", "finding", |finding| fact(&finding.text))
        .text("REMEDY", "remedy", |finding| fact(&finding.remedy))
}
