//! `kcli drill verify`, and the reading back at the end of every drill.

use std::collections::HashMap;
use std::io::IsTerminal as _;
use std::path::PathBuf;

use clap::Args;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lab::check::claims::{ClaimsVerdict, PartitionClaims, judge};
use lab::ledger::{SendLedger, SendOutcome};
use lab::load::numbered::{LiveReads, NumberedReader, ReadBackError};
use serde_json::json;
use tokio::time::Instant;

use super::outcome::ReportedClaims;
use super::report::verdict_facts;
use crate::cmd::dev;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, ReportPage, note};
use crate::text_file::{self, NonUnicodePolicy};

/// Verify that the records acknowledged in an earlier drill can still be read.
#[derive(Debug, Args)]
pub(crate) struct DrillVerifyArgs {
    /// The JSON report written by `drill … --report F.json`
    #[arg(value_name = "F.json")]
    report: PathBuf,
    #[command(flatten)]
    pub(super) place: dev::DevClusterDir,
}

/// Reads the records back and counts failures.
pub(crate) async fn run(verify: &DrillVerifyArgs, context: &CommandContext) -> Result {
    let name = verify.report.display();
    let text =
        text_file::read(&verify.report, NonUnicodePolicy::Refuse).map_err(CommandFailure::usage)?;
    let (claimed, run) = ReportedClaims::parse(text.as_bytes())
        .map_err(|error| CommandFailure::usage(format!("{name}: {error}")))?;
    if claimed.is_topic_deleted {
        let message = format!("{name}: the drill has deleted its topic, {}", claimed.topic);
        return Err(CommandFailure::failed(message).hint(
            "the drill has already read all records back; run it with --topic to keep the \
                 records",
        ));
    }
    let admin = context.admin().await?;
    let cluster = admin.describe_cluster().await?;
    if cluster.cluster_id != claimed.cluster_id {
        let message = format!(
            "the report is for cluster {}, but this is cluster {}",
            claimed.cluster_id, cluster.cluster_id
        );
        return Err(CommandFailure::usage(message));
    }
    let starts = claimed
        .partitions
        .iter()
        .map(|it| (it.partition, it.start_offset));
    let reader = NumberedReader {
        client: admin.client().clone(),
        settings: context.settings.clone(),
        topic: claimed.topic.clone(),
        starts: starts.collect(),
        run,
        zero: Instant::now(),
    };
    let mut found = all(&reader, context).await?;
    let mut verdict = ClaimsVerdict::default();
    for partition in claimed.partitions {
        let claims = PartitionClaims {
            partition: partition.partition,
            acked: partition.acknowledged,
            ..PartitionClaims::default()
        };
        let read_back = found.remove(&claims.partition).unwrap_or_default();
        verdict.add(judge(&claims, &read_back));
    }
    let json = json!({ "topic": claimed.topic, "run": claimed.run, "verification": verdict });
    let page = ReportPage::default().facts(verdict_facts(&verdict));
    context.output.print(&CommandReport::new(&json, page))?;
    verdict
        .samples
        .iter()
        .for_each(|sample| note(&format!("error: {sample}")));
    match (verdict.is_clean(), verdict.acknowledged) {
        (false, _) => Err(CommandFailure::reported(ExitReason::Broken)),
        (true, 0) => {
            note("error: nothing was proved: the report has no acknowledged record");
            Err(CommandFailure::reported(ExitReason::Unhealthy))
        }
        (true, _) => Ok(()),
    }
}

/// Reads all records of the drill back, and compares them with the ledger and with what the reader received during
/// the drill.
pub(super) async fn read_back(
    reader: &NumberedReader,
    ledger: &SendLedger,
    live: &LiveReads,
    context: &CommandContext,
) -> Result<ClaimsVerdict> {
    context.remark("reading back");
    let mut found = all(reader, context).await?;
    let mut verdict = ClaimsVerdict::default();
    for (partition, ledger) in ledger {
        let answers = (0..).zip(&ledger.entries);
        let offsets = answers.filter_map(|(sequence, entry)| match entry.send_outcome {
            SendOutcome::Acked { offset, .. } => Some((sequence, offset)),
            SendOutcome::None | SendOutcome::Failed { .. } => None,
        });
        let seen = live.by_partition.get(partition);
        let seen = seen.map(|all| all.iter().map(|it| it.seen).collect());
        let claims = PartitionClaims {
            partition: *partition,
            acked: ledger.acked_ranges(),
            offsets: offsets.collect::<HashMap<_, _>>(),
            seen: seen.unwrap_or_default(),
        };
        let read_back = found.remove(partition).unwrap_or_default();
        verdict.add(judge(&claims, &read_back));
    }
    Ok(verdict)
}

async fn all(
    reader: &NumberedReader,
    context: &CommandContext,
) -> Result<std::collections::BTreeMap<i32, Vec<lab::check::claims::NumberedRecord>>> {
    let bar = ProgressBar::new(0);
    if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} read back") {
        bar.set_style(style);
    }
    if context.is_quiet || !std::io::stderr().is_terminal() {
        bar.set_draw_target(ProgressDrawTarget::hidden());
    }
    let progress = |read, total| {
        bar.set_length(total);
        bar.set_position(read);
    };
    let found = reader.all(progress).await;
    bar.finish_and_clear();
    found.map_err(unread)
}

fn unread(error: ReadBackError) -> CommandFailure {
    let message = error.to_string();
    match error {
        ReadBackError::Deleted { .. } => CommandFailure::failed(message)
            .hint("raise retention.ms and retention.bytes of the topic"),
        ReadBackError::Stalled { why } => {
            CommandFailure::new(ExitReason::Unreachable, message).hint_if(why)
        }
        ReadBackError::Client(error) => error.into(),
    }
}
