//! `kcli mirror verify`.

use clap::Args;
use mirror::verify::{VerificationFindings, VerifiedPartition, skipping_groups, verify};
use mirror::{ClusterPair, hidden_resources};

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, FieldValue, RowFields, fact, note};
use crate::progress::ProgressLine;

/// Compare mirrored topics with their source topics: the key, value, headers and timestamp of every record mirrored
/// so far. For a compacted topic, only the latest record of each key is compared.
#[derive(Debug, Args)]
#[command(
    after_help = "The exit code is 11 if a mirrored topic lacks a record that has not expired, or has a key that the source has \
                  deleted. It is 10 if a partition is stalled, is not copied yet, cannot be compared, or has lost uncopied records \
                  in the last hour. Other records found only in the target are counted, because MirrorMaker 2 writes duplicates \
                  after a crash. With preserve.offsets, they cause exit code 11, unless a forced promotion has left them behind."
)]
pub(crate) struct MirrorVerifyArgs {
    #[command(flatten)]
    flows: MirrorFlowArgs,
    /// Verify only this topic; may be repeated
    #[arg(short, long, value_name = "TOPIC", value_delimiter = ',')]
    topic: Vec<String>,
}

/// Reads both clusters, and shows a row for each partition.
pub(super) async fn run(arguments: &MirrorVerifyArgs, context: &CommandContext) -> Result {
    let settings = arguments.flows.read(context)?;
    let is_wanted =
        |name: &str| arguments.topic.is_empty() || arguments.topic.iter().any(|it| it == name);
    let (mut all, mut skipped, line) = (Vec::new(), Vec::new(), ProgressLine::new(context));
    let mut warnings = Vec::new();
    for flow in arguments.flows.enabled(&settings)? {
        let name = flow.name();
        let progress =
            |done, count| line.show(&format!("{name}: {done} of {count} partitions compared"));
        let pair = ClusterPair::connect(flow).await?;
        warnings.extend(hidden_resources::warnings(&pair).await);
        let verified = verify(&pair, is_wanted, progress).await?;
        let groups = skipping_groups(&pair, is_wanted).await;
        skipped
            .push(groups.map_err(|error| format!("{name}: the groups cannot be checked: {error}")));
        all.extend(verified.into_iter().map(|it| (name.clone(), it)));
    }
    drop(line);
    super::print_warnings(&warnings);
    let is_seen = |name: &&String| {
        all.iter()
            .any(|(_, it)| *it.partition.topic == ***name || it.remote == **name)
    };
    if let Some(unknown) = arguments.topic.iter().find(|name| !is_seen(name)) {
        return Err(CommandFailure::failed(format!(
            "no flow mirrors topic {unknown}"
        )));
    }
    context.output.print(&rows().report(&all))?;
    let findings = || all.iter().map(|(_, it)| it.findings.as_ref());
    let mut skipping = skipped.iter().flatten().flatten().peekable();
    let is_wrong = |it: &VerificationFindings| {
        it.missing.is_some() || it.wrong_key_count > 0 || it.wrong_record_count > 0
    };
    let is_broken = skipping.peek().is_some() || findings().flatten().any(is_wrong);
    for (_, verified) in &all {
        if let Ok(VerificationFindings {
            problem: Some(problem),
            ..
        }) = &verified.findings
        {
            note(&format!("error: {}: {problem}", verified.partition));
        }
    }
    for reason in skipping.chain(skipped.iter().filter_map(|groups| groups.as_ref().err())) {
        note(&format!("error: {reason}"));
    }
    if is_broken {
        return Err(CommandFailure::reported(ExitReason::Broken));
    }
    if skipped.iter().all(std::result::Result::is_ok)
        && findings().all(|it| it.is_ok_and(|it| !it.is_uncopied && it.problem.is_none()))
    {
        Ok(())
    } else {
        Err(CommandFailure::reported(ExitReason::Unhealthy))
    }
}

fn rows<'a>() -> RowFields<'a, (String, VerifiedPartition)> {
    fn found((_, verified): &(String, VerifiedPartition)) -> Option<&VerificationFindings> {
        verified.findings.as_ref().ok()
    }
    RowFields::new(|(_, it): &(String, VerifiedPartition)| it.partition.to_string())
        .text("FLOW", "flow", |(flow, _)| fact(flow))
        .text("TOPIC", "topic", |(_, it)| fact(&*it.partition.topic))
        .number("PARTITION", "partition", |(_, it)| {
            fact(it.partition.partition)
        })
        .text("COMPARED", "compared", |row| {
            fact(found(row).map(|it| if it.is_by_key { "keys" } else { "records" }))
        })
        .number("SAME", "same", |row| {
            fact(found(row).map(|it| it.same_count))
        })
        .number("EXTRA", "extra", |row| {
            fact(found(row).map(|it| it.extra_count))
        })
        .number("LAG", "lag", |row| fact(found(row).map(|it| it.lag)))
        .text("RESULT", "result", |(_, it)| result(it))
        .json_only("missingOffset", |row| {
            fact(found(row).and_then(|it| it.missing))
        })
        .json_only("error", |(_, it)| {
            fact(it.findings.as_ref().err().map(ToString::to_string))
        })
}

fn result(verified: &VerifiedPartition) -> FieldValue {
    match &verified.findings {
        Err(error) => fact("unknown")
            .shown(error.to_string())
            .toned(ColorTone::Warn),
        Ok(VerificationFindings {
            missing: Some(offset),
            ..
        }) => fact("missing")
            .shown(format!("lacks offset {offset}"))
            .toned(ColorTone::Bad),
        Ok(findings) if findings.wrong_key_count > 0 => {
            fact("more").shown("has deleted keys").toned(ColorTone::Bad)
        }
        Ok(findings) if findings.wrong_record_count > 0 => fact("more")
            .shown("has extra records")
            .toned(ColorTone::Bad),
        Ok(findings) if findings.is_uncopied => fact("uncopied")
            .shown("not copied yet")
            .toned(ColorTone::Warn),
        Ok(findings) if findings.problem.is_some() => {
            fact("unknown").shown("incomplete").toned(ColorTone::Warn)
        }
        Ok(findings) if findings.extra_count > 0 => fact("more")
            .shown("complete, with extra records")
            .toned(ColorTone::Warn),
        Ok(_) => fact("same").toned(ColorTone::Good),
    }
}
