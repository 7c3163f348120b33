//! `kcli cluster doctor`: findings on health and configuration, each with a remedy.

use clap::Args;
use inspect::Look;

use super::checks::{self, Finding, Verdict};
use crate::context::Context;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{Cell, Page, Report, Rows, Tone, fact};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster doctor                      show problems and risks, with remedies
  kcli cluster doctor --all                also show the checks that passed
  kcli cluster doctor -o json | jq '.[] | select(.verdict==\"bad\")'

The exit code is 10 if any verdict is \"bad\", and 0 if there are only warnings.";

/// Judge the cluster's health and configuration, with a remedy for each finding.
#[derive(Debug, Args)]
pub(crate) struct Doctor {
    /// Also show the checks that passed
    #[arg(long)]
    all: bool,
}

/// Runs all checks and prints their findings.
pub(crate) async fn run(doctor: &Doctor, context: &Context) -> Result {
    let admin = context.admin().await?;
    let look = Look::take(&admin).await?;
    let findings = checks::all(&admin, &look, context).await;
    let is_shown = |finding: &&Finding| doctor.all || finding.verdict != Verdict::Ok;
    let table = rows().table(findings.iter().filter(is_shown));
    let is_bad = findings
        .iter()
        .any(|finding| finding.verdict == Verdict::Bad);
    if table.rows.is_empty() {
        context.remark(&format!("all {} checks passed", findings.len()));
    }
    let page = Page::unless_empty(table, &context.output);
    context
        .output
        .print(&Report::new(&rows().objects(&findings), page))?;
    match is_bad {
        true => Err(Failure::reported(Exit::Unhealthy)),
        false => Ok(()),
    }
}

fn rows<'a>() -> Rows<'a, Finding> {
    Rows::new(|finding: &Finding| finding.check.to_owned())
        .text("VERDICT", "verdict", |finding| {
            let (code, word, tone) = match finding.verdict {
                Verdict::Ok => ("ok", "ok", Tone::Good),
                Verdict::Warn => ("warn", "WARN", Tone::Warn),
                Verdict::Bad => ("bad", "BAD", Tone::Bad),
                Verdict::Unknown => ("unknown", "UNKNOWN", Tone::Warn),
            };
            fact(code).shown(Cell::toned(word, tone))
        })
        .text("CHECK", "check", |finding| fact(finding.check))
        .text("FINDING", "finding", |finding| fact(&finding.text))
        .text("REMEDY", "remedy", |finding| fact(&finding.remedy))
}
