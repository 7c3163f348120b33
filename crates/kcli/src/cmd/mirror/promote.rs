//! `kcli mirror promote`.

use std::cell::RefCell;
use std::time::Duration;

use clap::Args;
use mirror::FlowNotice;
use mirror::same_offsets::{
    DEFAULT_GAP, PromoteOptions, PromotionOutcome, forced_losses, promote, promote_by_force,
};

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, ObjectFields, ReportPage, fact, note};
use crate::progress::ProgressLine;
use crate::time_spec;

/// The topics of a promotion or a reversal.
#[derive(Debug, Args)]
pub(crate) struct PromotedTopicArgs {
    #[command(flatten)]
    pub(super) flows: MirrorFlowArgs,
    /// The topic; may be repeated
    #[arg(
        short,
        long,
        alias = "topics",
        value_name = "TOPIC",
        value_delimiter = ',',
        required_unless_present = "all_topics"
    )]
    topic: Vec<String>,
    /// Select all topics of the flow
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    /// How long each step waits for the mirror, for transactions, and for the members of groups to stop
    #[arg(long, value_name = "DURATION", default_value = "2m", value_parser = time_spec::duration)]
    wait: Duration,
}

impl PromotedTopicArgs {
    pub(super) fn options(&self, context: &CommandContext) -> PromoteOptions {
        PromoteOptions {
            topics: self.topic.clone(),
            timeout: self.wait,
            is_dry_run: context.is_dry_run,
            leaves_open: false,
        }
    }

    /// The topics in a question.
    pub(super) fn description(&self) -> String {
        if self.all_topics {
            "all topics".to_owned()
        } else {
            self.topic.join(", ")
        }
    }
}

/// The arguments of `kcli mirror promote`.
#[derive(Debug, Args)]
pub(crate) struct MirrorPromoteArgs {
    #[command(flatten)]
    topics: PromotedTopicArgs,
    /// Promote without the source, and give up the records that are not copied yet
    #[arg(long)]
    force: bool,
    /// The offsets that --force leaves unused in each partition; they must exceed its lag [default: 16777216]
    #[arg(long, value_name = "COUNT", requires = "force", value_parser = clap::value_parser!(i32).range(1..))]
    gap: Option<i32>,
    /// Do not close the source's topics; wait until no record has arrived for 10 seconds
    #[arg(long, conflicts_with = "force")]
    leave_open: bool,
}

/// Promotes the topics, and shows what has moved.
pub(super) async fn run(arguments: &MirrorPromoteArgs, context: &CommandContext) -> Result {
    let settings = arguments.topics.flows.read(context)?;
    let flow = arguments.topics.flows.single(&settings)?;
    let options = PromoteOptions {
        leaves_open: arguments.leave_open,
        ..arguments.topics.options(context)
    };
    let (topics, source, target) = (
        arguments.topics.description(),
        &flow.source.alias,
        &flow.target.alias,
    );
    if arguments.force {
        let finding = Box::pin(forced_losses(flow, &options));
        let losses = context.interrupt.run_until_cancelled(finding).await;
        let interrupted = || CommandFailure::new(ExitReason::Interrupted, "nothing was promoted");
        super::print_warnings(&losses.ok_or_else(interrupted)??);
    }
    if !context.is_dry_run {
        let question = if arguments.force {
            format!("open {topics} in {target} without the records that only {source} has")
        } else if arguments.leave_open {
            format!(
                "open {topics} in {target}, while {source} still accepts records that nothing copies"
            )
        } else {
            format!("close {topics} in {source}, and open the copies in {target}")
        };
        context.confirm(&question).await?;
    }
    let line = ProgressLine::new(context);
    let printed = RefCell::new(Vec::new());
    let listener = |notice| match notice {
        FlowNotice::News(reason) => line.show(&format!("waiting: {reason}")),
        FlowNotice::Warning(warning) => {
            line.suspend(|| super::print_warnings(std::slice::from_ref(&warning)));
            printed.borrow_mut().push(warning);
        }
    };
    let promoting = async {
        if arguments.force {
            Box::pin(promote_by_force(
                flow,
                &options,
                arguments.gap.unwrap_or(DEFAULT_GAP),
            ))
            .await
        } else {
            Box::pin(promote(flow, &options, &listener)).await
        }
    };
    let promotion = context.interrupt.run_until_cancelled(promoting).await;
    drop(line);
    let interrupted = || {
        CommandFailure::new(
            ExitReason::Interrupted,
            "the promotion is not complete; run it again",
        )
    };
    let mut promotion = promotion.ok_or_else(interrupted)??;
    promotion
        .warnings
        .retain(|warning| !printed.borrow().contains(warning));
    if promotion.topics.is_empty() && promotion.problems.is_empty() {
        super::print_warnings(&promotion.warnings);
        return Err(CommandFailure::failed(format!(
            "{} has no mirror topics",
            flow.name()
        )));
    }
    context.output.print(&report(&promotion))?;
    super::print_warnings(&promotion.warnings);
    for problem in &promotion.problems {
        note(&format!("error: {problem}"));
    }
    if !promotion.problems.is_empty() {
        return Err(CommandFailure::reported(ExitReason::Failed));
    }
    context.remark(&if context.is_dry_run {
        "nothing was promoted (--dry-run)".to_owned()
    } else {
        format!(
            "start the clients on cluster {target}; `kcli mirror reverse` makes {source} the copy"
        )
    });
    Ok(())
}

fn report(promotion: &PromotionOutcome) -> CommandReport {
    let names = |was_promoted: bool| {
        let topics = promotion
            .topics
            .iter()
            .filter(|(_, was)| **was == was_promoted);
        Vec::from_iter(topics.map(|(name, _)| name.clone()))
    };
    let pause_ms = promotion
        .pause
        .and_then(|pause| u64::try_from(pause.as_millis()).ok());
    let (json, shown) = ObjectFields::default()
        .with("promoted", "topics", fact(names(false)))
        .with("promoted before", "promotedBefore", fact(names(true)))
        .with("groups", "groups", fact(&promotion.groups))
        .with("closed to writes (ms)", "pauseMs", fact(pause_ms))
        .into_parts();
    CommandReport::new(&json, ReportPage::default().facts(shown))
}
