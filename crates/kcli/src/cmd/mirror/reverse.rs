//! `kcli mirror reverse`.

use clap::Args;
use mirror::same_offsets::{ReversedTopic, reverse};
use serde_json::json;

use super::promote::PromotedTopicArgs;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, RowFields, fact, note};

/// The arguments of `kcli mirror reverse`.
#[derive(Debug, Args)]
pub(crate) struct MirrorReverseArgs {
    #[command(flatten)]
    topics: PromotedTopicArgs,
    /// Delete the former source's topics that cannot be continued, so that they are copied again
    #[arg(long)]
    recreate: bool,
}

/// Reverses the flow for these topics, and lists the records that were not handed over.
pub(super) async fn run(arguments: &MirrorReverseArgs, context: &CommandContext) -> Result {
    let settings = arguments.topics.flows.read(context)?;
    let flow = arguments.topics.flows.single(&settings)?;
    let (topics, source, target) = (
        arguments.topics.description(),
        &flow.source.alias,
        &flow.target.alias,
    );
    let mut flows = settings.flows.iter();
    let back = flows.find(|back| (&back.source.alias, &back.target.alias) == (target, source));
    let back = back
        .ok_or_else(|| CommandFailure::usage(format!("the file has no flow {target}->{source}")))?;
    if !context.is_dry_run {
        let deletion = if arguments.recreate {
            ", and delete there those that cannot be continued"
        } else {
            ""
        };
        context
            .confirm(&format!(
                "make {topics} in {source} read-only copies of {target}{deletion}"
            ))
            .await?;
    }
    let options = arguments.topics.options(context);
    let reversing = Box::pin(reverse(flow, back, &options, arguments.recreate));
    let interrupted = || {
        CommandFailure::new(
            ExitReason::Interrupted,
            "the reversal is not complete; run it again",
        )
    };
    let reversed = context
        .interrupt
        .run_until_cancelled(reversing)
        .await
        .ok_or_else(interrupted)??;
    if reversed.is_empty() {
        return Err(CommandFailure::failed(format!(
            "{} has no promoted topics",
            flow.name()
        )));
    }
    context.output.print(&rows().report(&reversed))?;
    for topic in &reversed {
        for records in &topic.uncopied {
            let (name, first, last) = (&topic.name, records.offsets.start, records.offsets.end - 1);
            note(&format!(
                "warning: {target} lacks {} records that {source} had at offsets {first} to {last} of {name}-{}",
                records.count, records.partition
            ));
        }
        super::print_warnings(&topic.warnings);
    }
    context.remark(&if context.is_dry_run {
        "nothing was reversed (--dry-run)".to_owned()
    } else {
        format!("{} copies these topics now", back.name())
    });
    Ok(())
}

fn rows<'a>() -> RowFields<'a, ReversedTopic> {
    RowFields::new(|topic: &ReversedTopic| topic.name.clone())
        .text("TOPIC", "topic", |topic| fact(&topic.name))
        .number("UNCOPIED", "uncopied", |topic| {
            fact(topic.uncopied.iter().map(|records| records.count).sum::<u64>())
        })
        .text("RESULT", "result", |topic| match &topic.recopy_reason {
            Some(why) => fact("recreated").shown(format!("copied again: {why}")).toned(ColorTone::Warn),
            None => fact("continued"),
        })
        .json_only("reason", |topic| fact(&topic.recopy_reason))
        .json_only("partitions", |topic| {
            let partitions = topic.uncopied.iter().map(|it| {
                json!({"partition": it.partition, "start": it.offsets.start, "end": it.offsets.end, "count": it.count})
            });
            fact(Vec::from_iter(partitions))
        })
}
